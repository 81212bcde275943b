"""No lapse of the whole system may be longer than it claims, unless the run has other evidence."""

import pytest
from msgspec.structs import replace

from splitbrain.checkers.result import Violation
from splitbrain.judging.rules.attempts import Attempt
from splitbrain.judging.rules.missed_claims import missed_claims
from splitbrain.judging.rules.roles import standbys_of
from splitbrain.judging.rules.waiting import has_shown_service
from tests.judging.excused import judge_service
from tests.judging.stories import Store, asked, ending, facts, fault, ns, outcome

ALL = "n1 n2 n3"
AT_FIRST = asked(ALL, 0, 5)
LEADER = [*asked("n1", 0, 5), *asked("n2 n3", 0, 5, "fail")]


def missed(*attempts, **more):
    """Return the kind and the seconds of each missed claim. The claim is 4 s, and a kill ends at 6 s."""
    return [
        (each.outage.kind, each.outage.length / ns(1)) for each in missed_claims(facts(*attempts, **more))
    ]


def one(start, end, status="ok", f="read", node="n1"):
    return [Attempt(node=node, f=f, invoked=ns(start), ended=ns(end), status=status)]


@pytest.mark.parametrize(("until", "expected"), [(9.5, []), (14, [("write", 8.5)])])
def test_an_outage_begins_before_the_first_success_of_its_interval(until, expected):
    writes = asked(ALL, 5, until, "fail", "write"), asked(ALL, until, 30, functions="write")
    assert missed(AT_FIRST, asked(ALL, 5, 30, functions="read"), *writes) == expected


@pytest.mark.parametrize(("until", "expected"), [(13, []), (20, [(None, 10)])])
def test_an_outage_counts_in_the_middle_of_a_tolerated_fault(until, expected):
    attempts = asked(ALL, 0, 10), asked(ALL, 10, until, "info"), asked(ALL, until, 40)
    assert missed(*attempts, faults=[fault(5, 30)]) == expected


@pytest.mark.parametrize("refusing", ["n2 n3", ALL])
def test_a_kind_that_keeps_failing_is_an_outage_whoever_was_asked(refusing):
    """The examiner asks each node once a kind fails, so a node that would serve gets its turn."""
    leader = asked("n1", 0, 30, functions="read"), asked("n1", 0, 10, functions="write")
    refused = asked(refusing, 10, 20, "fail", "write")
    assert missed(*leader, refused, asked("n1", 20, 30, functions="write")) == [("write", 10.0)]


def test_a_node_that_was_not_asked_for_a_kind_stands_by_if_another_kind_has_standbys():
    def standbys_for_writes(status):
        before = asked("n1", 0, 5), one(1, 1.01, status, node="n2")
        return standbys_of(facts(*before, asked("n2", 6, 40, "fail")), "write")

    assert (standbys_for_writes("fail"), standbys_for_writes("ok")) == ({"n2"}, set())


@pytest.mark.parametrize(
    ("name", "has_ended", "is_violation"),
    [("move-shards", True, True), ("move-shards", False, False), ("membership", True, False)],
)
def test_an_unanswered_request_to_move_shards_excuses_no_outage(name, has_ended, is_violation):
    unanswered = fault(name=name, silent=(), error="No node answered.", has_ended=has_ended)
    (objection,) = judge_service(facts(AT_FIRST, asked(ALL, 5, 40, "fail"), faults=[unanswered]))
    assert isinstance(objection, Violation) is is_violation


def test_prompt_refusals_are_no_slowness_although_answers_take_longer():
    refused = [attempt for start in range(10, 20) for attempt in one(start, start + 0.001, "fail")]
    answered = [attempt for start in (*range(10), *range(20, 30)) for attempt in one(start, start + 0.002)]
    assert [kind for kind, _ in missed(refused, answered)] == [None]


def test_a_rare_kind_whose_requests_were_lost_early_has_no_outage():
    lost = [attempt for start in (5.8, 5.9, 6.1) for attempt in one(start, start + 5, "info", "write")]
    reads = asked(ALL, 5, 30, functions="read")
    assert missed(AT_FIRST, reads, lost, one(20, 20.1, f="write")) == []
    assert missed(AT_FIRST, reads, lost, one(15, 16, "info", "write"), one(20, 20.1, f="write")) != []


@pytest.mark.parametrize(
    ("took", "next_took", "is_missed"),
    [(2, 2, False), (2, 0.1, True), (0.1, 2, True), (5, 5, True)],
    ids=["slow", "it stood still", "it was down", "slower than its claim"],
)
def test_timeouts_are_cleared_by_longer_waiting_clients_that_are_answered(took, next_took, is_missed):
    answers = one(11, 11 + took), one(11.1 + took, 11.1 + took + next_took), one(25, 25.1)
    assert bool(missed(AT_FIRST, asked("n1", 6, 11, "info", "read"), *answers)) is is_missed


def test_clients_that_still_wait_at_followers_after_the_last_request_are_no_outage():
    waiting = [attempt for start in (19.1, 19.2, 19.3) for attempt in one(start, 30, "fail", node="n2")]
    assert missed(AT_FIRST, asked("n1", 5, 20), waiting, one(30, 30.1), ending=ending(final=30)) == []


def test_a_follower_whose_first_client_was_still_retrying_is_a_standby_for_every_kind():
    retrying = one(0.1, 5.5, "fail", node="n2"), asked("n2", 6, 40, "fail")
    assert standbys_of(facts(asked("n1", 0, 40), *retrying), "write") == {"n2"}


def test_an_outage_begins_at_the_last_success_of_a_leader_that_is_dead_by_now():
    killed_for_good = [fault(5, 6, "n1", dead=("n1",))]
    (violation,) = judge_service(facts(LEADER, asked("n2 n3", 5, 40, "fail"), faults=killed_for_good))
    assert "succeeded after 5.0 s" in violation.summary
    assert violation.evidence["time"] >= violation.evidence["last_success"] == ns(5)


@pytest.mark.parametrize(("unasked", "expected"), [((), "LIVE"), (("n3",), "did-not-serve")])
def test_a_leader_that_had_no_client_may_have_served(unasked, expected):
    attempts = asked("n1", 0, 5), asked("n2", 0, 40, "fail"), asked("n1", 6, 40, "fail")
    assert outcome(judge_service(facts(*attempts, unasked=unasked))) == expected


def test_an_error_of_our_own_is_quoted():
    story = facts(AT_FIRST, asked(ALL, 6, 40, "fail"), faults=[fault(error="n2 did not come up.")])
    assert judge_service(story)[0].sentence.endswith("had an error (kill-5: n2 did not come up).")


@pytest.mark.parametrize(
    ("later", "has_shown"),
    [
        (asked(ALL, 6, 8), True),
        ([], False),
        (asked(ALL, 6, 8, "info"), False),
        (asked("n1 n3", 6, 8) + asked("n2", 6, 8, "fail"), False),
        (asked(ALL, 6, 8, functions="read") + asked(ALL, 6, 8, "fail", "write"), False),
    ],
    ids=["served", "not asked", "dead", "one node", "one kind"],
)
def test_a_short_run_shows_service_only_if_nothing_is_still_failing(later, has_shown):
    generous = type("Generous", (Store,), {"recovery": 60})
    keyed = [replace(attempt, key="x") for attempt in later]
    assert has_shown_service(facts(AT_FIRST, keyed, system=generous, now=8)) is has_shown
