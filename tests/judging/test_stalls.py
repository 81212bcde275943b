"""What a busy machine excuses, whose refusals count, and the outages that a run can't prove."""

import pytest
from msgspec.structs import replace

from splitbrain.judging.rules.cut_off import judge_cut_off
from splitbrain.judging.rules.missed_claims import judge_stalls
from splitbrain.judging.second_runs import SecondRun
from tests.judging.excused import judge_rates, judge_service, judge_staying_up
from tests.judging.stories import (
    Store,
    asked,
    ending,
    facts,
    fault,
    incarnation,
    killed,
    node,
    ns,
    outcome,
    worker,
)

ALL = "n1 n2 n3"
AT_FIRST = asked(ALL, 0, 5)
FOLLOWERS = asked("n2 n3", 0, 45, "fail")


def at_once(attempts):
    return [replace(attempt, ended=attempt.invoked + ns(0.01)) for attempt in attempts]


@pytest.mark.parametrize(
    ("later", "story", "expected"),
    [
        (asked(ALL, 6, 45, "info"), {}, "busy-machine"),
        (asked(ALL, 6, 45, "info"), {"second_run": SecondRun(served_beside=True)}, "LIVE"),
        (at_once(asked(ALL, 6, 45, "fail")), {}, "LIVE"),
        (at_once(asked(ALL, 6, 9, "fail") + asked(ALL, 42, 45, "fail")), {}, "busy-machine"),
        (
            at_once(asked(ALL, 6, 45, "fail")),
            {"changed": [node("d1", killed(), incarnation(6, up=False))]},
            "busy-machine",
        ),
        (asked("n1 n3", 6, 45) + asked("n2", 6, 45, "info"), {}, "LIVE"),
        (asked("n1 n3", 6, 45) + asked("n2", 6, 45, "info"), {"has_hosts": True}, "busy-machine"),
    ],
    ids=["timeouts", "a control", "refusals", "a frozen machine", "a slow start", "one node", "its own host"],
)
def test_a_busy_machine_excuses_only_slowness(later, story, expected):
    assert (
        outcome(judge_service(facts(AT_FIRST, later, ending=ending(starved="no core"), **story))) == expected
    )


@pytest.mark.parametrize(("status", "expected"), [("ok", "CRASH"), ("info", "busy-machine")])
def test_a_busy_machine_excuses_no_crash_loop_while_the_other_nodes_serve(status, expected):
    looping = worker(killed(), *(incarnation(at, at + 1, restarts=True) for at in range(6, 45, 2)))
    story = facts(AT_FIRST, asked(ALL, 6, 45, status), changed=[looping], ending=ending(starved="no core"))
    assert outcome(judge_staying_up(story, 0)) == expected


def test_an_outage_is_told_by_the_operations_of_the_node_that_can_serve():
    (violation,) = judge_service(facts(FOLLOWERS, asked("n1", 0, 5), asked("n1", 6, 45, "info")))
    assert violation.evidence["nodes"] == ["n1"]
    assert "156 attempts failed" in violation.summary


@pytest.mark.parametrize(("status", "expected"), [("ok", []), ("info", [(["n1"], ["read"])])])
def test_followers_may_refuse_while_their_leader_is_maintained(status, expected):
    leader = asked("n1", 0, 5) + asked("n1", 5, 45, functions="write") + asked("n1", 5, 45, status, "read")
    story = facts(
        FOLLOWERS,
        at_once(leader),
        faults=[fault(5, 44, "n1", "compact", silent=())],
        system=type("Compacted", (Store,), {"tolerates": ("compact",)}),
    )
    assert [(each.evidence["nodes"], each.evidence["refused"]) for each in judge_rates(story)] == expected


@pytest.mark.parametrize(("until", "expected"), [(22, ""), (26, "did-not-serve")])
def test_a_stall_that_outlasts_the_claim_is_told_although_it_ended(until, expected):
    leader = asked("n1", 0, 20) + asked("n1", 20, until, "info", "read") + asked("n1", until, 45)
    assert outcome(judge_stalls(facts(FOLLOWERS, leader))) == expected


@pytest.mark.parametrize(
    ("name", "cleared", "cut_at", "is_outage"),
    [("kill", 6, 8, False), ("kill", 6, 12, True), ("kill", 20, 20, False), ("lossy", 20, 20, True)],
)
def test_a_run_that_is_cut_off_tells_of_a_silence_that_no_fault_explains(name, cleared, cut_at, is_outage):
    faults = [fault(5, cleared, name=name, silent=tuple(ALL.split()))]
    assert any(judge_cut_off(facts(AT_FIRST, asked(ALL, 5, cut_at, "info"), faults=faults))) is is_outage


@pytest.mark.parametrize(("back_until", "expected"), [(6, "busy-machine"), (8, "LIVE")])
def test_on_a_busy_machine_restarted_servers_may_refuse_until_they_have_served(back_until, expected):
    restarted = [node(name, killed(), incarnation(6)) for name in ALL.split()]
    later = asked(ALL, 6, back_until), at_once(asked(ALL, back_until, 45, "fail"))
    story = facts(AT_FIRST, *later, changed=restarted, ending=ending(starved="no core"))
    assert outcome(judge_service(story)) == expected
