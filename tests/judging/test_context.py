"""The context of a verdict: nodes, times and faults."""

import json

import pytest

from splitbrain.checkers.result import Violation
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.histories import build_history, read_history
from splitbrain.judging.context import context_of


def both_ways(*links):
    return [*links, *((target, source) for source, target in links)]


@pytest.mark.parametrize(
    ("links", "effect"),
    [
        (both_ways(("n3", "n1"), ("n3", "n2")), "n3 cut off from n1 and n2"),
        (both_ways(("a", "b"), ("c", "d")), "a cut off from b; c cut off from d"),
        ([("n1", "n3"), ("n2", "n3")], "n1 and n2 can't send to n3"),
    ],
)
def test_a_partition_is_told_by_its_links(links, effect):
    faults = [FaultRecord("p-1", "partition", impaired=tuple(links), began=10**9), FaultRecord("p-2", "kill")]
    (fault,) = context_of([], build_history([]), faults=faults)["faults"]
    assert (fault["effect"], fault["began"], fault["ended"]) == (effect, 1.0, None)


def test_a_fault_begins_when_its_injection_does():
    begin = {"id": "kill-1", "phase": "begin"}
    history = build_history(
        [{"process": "nemesis", "type": "info", "f": "kill", "value": begin, "time": 10**9}]
    )
    (fault,) = context_of([], history, faults=[FaultRecord("kill-1", "kill", began=2 * 10**9)])["faults"]
    assert (fault["id"], fault["began"]) == ("kill-1", 1.0)


def test_the_node_of_an_operation_is_read_from_its_completion(tmp_path):
    lines = [
        {"process": 0, "type": "invoke", "f": "write", "value": 1, "time": 10**9},
        {"process": 0, "type": "ok", "f": "write", "value": 1, "time": 2 * 10**9, "node": "n2"},
    ]
    (tmp_path / "a.jsonl").write_text("\n\n".join(map(json.dumps, lines)))
    violation = Violation("LIN", "", {"operations": [{"position": 0}]})
    context = context_of([violation], read_history(tmp_path / "a.jsonl"))
    assert context["operations"] == [{"position": 0, "node": "n2", "time": 1.0, "end_time": 2.0}]
