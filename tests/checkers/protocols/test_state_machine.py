"""State-machine safety: a replica may neither carry out another command than the others nor leave one out.

The verifier, which decides by code of its own, has to agree each time.
"""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.protocols.properties import decide
from splitbrain.checkers.protocols.state_machine import StateMachineSafety
from splitbrain.checkers.verifier import verify_notes
from splitbrain.systems.properties import NodeNote, Run


def noted(step):
    if isinstance(step, dict):
        return "snapshot-installed", step
    slot, value = (step, "c") if type(step) is int else step
    return "applied", {"slot": slot, "value": value}


def checked(**slots):
    """Check replicas that carried out the commands of these slots (or slot and command, or a snapshot)."""
    notes = {
        node: [NodeNote(node, line, line, *noted(step)) for line, step in enumerate(steps)]
        for node, steps in slots.items()
    }
    result = decide(StateMachineSafety(), Run(members=(), operations=(), notes=notes))
    verification = verify_notes(result.certificate, notes)
    assert verification.holds is True, verification.reason
    return result


def test_replicas_may_be_ahead_of_each_other():
    assert checked(a=[1, 2, 3], b=[1]).valid is True


def test_a_replica_may_begin_anew_after_a_crash_and_behind_a_snapshot():
    assert checked(a=[1, 2, 3, 2, 3, 4], b=[3, 4]).valid is True


@pytest.mark.parametrize("field", ["slot", "index"])
def test_a_replica_goes_on_behind_a_snapshot_that_it_has_installed(field):
    assert checked(a=[1, {field: 4}, 5]).valid is True


@pytest.mark.parametrize(
    ("slots", "sentence"),
    [
        ({"a": [1, 3]}, "a applied slot 3 but skipped slot 2."),
        ({"a": [1, {"slot": 3}, 5]}, "a applied slot 5 but skipped slot 4."),
        ({"a": [1, 3], "b": [1, {"slot": 2}]}, "a applied slot 3 but skipped slot 2."),
        ({"a": [1, 5]}, "a applied slot 5 but skipped slots 2 to 4."),
        ({"a": [(1, "x")], "b": [(1, "y")]}, 'a applied "x" in slot 1, but b applied "y".'),
    ],
)
def test_a_command_that_is_left_out_or_exchanged_is_found(slots, sentence):
    result = checked(**slots)
    assert result.valid is False
    assert [(each.kind, each.summary) for each in result.violations] == [("SMS", sentence)]


COMMAND = st.tuples(st.integers(1, 4), st.sampled_from("xy"))
SNAPSHOT = st.fixed_dictionaries({"slot": st.integers(1, 4) | st.none()})


@pytest.mark.costly
@given(st.lists(COMMAND, min_size=1, max_size=5), st.lists(COMMAND | SNAPSHOT, max_size=5))
def test_checker_and_verifier_agree_on_any_notes(commands, with_snapshots):
    checked(a=commands, b=with_snapshots)
