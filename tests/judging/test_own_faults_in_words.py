"""How a verdict names a user's own fault, and the nodes that it was about."""

from pathlib import Path
from types import SimpleNamespace

from splitbrain.faults.base import name_of_own_fault
from splitbrain.judging.context import _nodes_in_words


def test_a_fault_in_a_file_goes_by_its_own_name():
    file = Path(__file__).parents[2] / "docs" / "examples" / "reconfigure.py"
    assert name_of_own_fault(f"{file}:Reconfigure") == "reconfigure-at-random"
    assert (name_of_own_fault("./gone.py:Reconfigure"), name_of_own_fault("kill")) == ("", "")


def test_a_node_that_only_got_a_call_is_not_said_to_be_hit():
    evidence = [{"action": "Call", "node": "n3"}, {"action": "Kill", "node": "n1"}]
    assert _nodes_in_words(SimpleNamespace(nodes=("n1", "n3"), evidence=evidence)) == "n1, through n3"
