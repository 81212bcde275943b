"""A member that stays behind its peers while no fault is on breaks the claim that members catch up."""

import pytest

from splitbrain.judging.catching_up import check_catching_up, position_in
from splitbrain.systems.contract import SECOND
from splitbrain.systems.multipaxos import MultiPaxos
from splitbrain.systems.properties import Disturbance, FaultSpan, NodeNote, Run


def applies(node, seconds):
    """Return the notes of a node that applies slot 1 at second 1, and so on."""
    return [NodeNote(node, slot, slot * SECOND, "applied", {"slot": slot}) for slot in range(1, seconds + 1)]


def receives(sizes):
    fields = ({"snapshot": 9, "received": size} for size in sizes)
    return [NodeNote("n3", at, at * SECOND, "snapshot-arriving", chunk) for at, chunk in enumerate(fields, 3)]


def verdict(of_n3, *, peers_until=30, certain=True, absent=(), **circumstances):
    notes = {"n1": applies("n1", peers_until), "n2": applies("n2", peers_until), "n3": of_n3}
    run = Run(MultiPaxos.members(), (), notes, ended=30 * SECOND, **circumstances)
    [result] = check_catching_up(MultiPaxos, run, absent, certain=certain)
    return result.valid


@pytest.mark.parametrize("certain", [True, False])
def test_a_member_that_stops_while_its_peers_go_on_is_a_violation(certain):
    assert verdict(applies("n3", 2), certain=certain) is False
    assert verdict(applies("n3", 30), certain=certain) is True


def test_the_violation_names_the_member_and_its_own_faults_before_the_stall():
    faults = [
        FaultSpan("kill-1", "kill", ("n3",), 2 * SECOND, 3 * SECOND),
        FaultSpan("pause-2", "pause", ("n1",), 4 * SECOND, 5 * SECOND),
        FaultSpan("kill-3", "kill", ("n3",), 25 * SECOND, 26 * SECOND),
    ]
    notes = {"n1": applies("n1", 30), "n2": applies("n2", 30), "n3": []}
    run = Run(MultiPaxos.members(), (), notes, ended=30 * SECOND, faults=faults)
    [result] = check_catching_up(MultiPaxos, run, (), certain=True)
    [violation] = result.violations
    assert violation.summary.startswith("n3 did not catch up")
    assert violation.summary.endswith("Before that, kill (until 3.0 s) had hit n3.")
    (peer,) = violation.evidence["notes"]
    last = max(position_in(note, MultiPaxos.catches_up) for note in notes["n1"] if note.time <= 25 * SECOND)
    assert f"n1 had reached {last:,} and" in violation.summary
    assert peer["says"] == f"its peer reaches position {last:,}"
    assert (violation.evidence["nodes"], violation.evidence["from"]) == (["n3"], 5 * SECOND)


def test_an_idle_cluster_is_not_behind():
    assert verdict(applies("n3", 2), peers_until=2) is True


def test_a_long_transfer_is_headway_but_one_that_starts_over_is_not():
    assert verdict(applies("n3", 2) + receives(range(1, 27))) is True
    assert verdict(applies("n3", 2) + receives([1, 2] * 13)) is False


def test_a_member_has_the_whole_liveness_timeout_after_the_last_fault():
    cut = [Disturbance(2 * SECOND, frozenset(), frozenset({("n1", "n3")}))]
    healed = Disturbance(22 * SECOND, frozenset(), frozenset())
    assert verdict(applies("n3", 12), disturbances=[cut[0]._replace(time=12 * SECOND), healed]) is True
    assert verdict(applies("n3", 2), disturbances=[*cut, healed._replace(time=20 * SECOND)]) is False
    assert (
        verdict(applies("n3", 12), faults=[FaultSpan("m", "membership", ("n3",), 12 * SECOND, None)]) is True
    )


def test_a_member_that_a_fault_left_out_need_not_catch_up():
    assert verdict(applies("n3", 2), absent={"n3"}) is True


def test_a_real_stall_that_a_busy_machine_could_explain_is_unknown():
    assert verdict(applies("n3", 2), peers_until=3, certain=False) == "unknown"
    assert verdict(applies("n3", 2), certain=False, margins={"n3": 1000}) == "unknown"
