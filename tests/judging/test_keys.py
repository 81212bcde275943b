"""What worked before the faults works after them: each key, and the final reads."""

import pytest
from msgspec.structs import replace

from splitbrain.judging.rules.keys import final_reads_answered
from splitbrain.runner.key_rounds import unused_keys
from splitbrain.support.server_records import ABANDONED
from tests.judging.excused import judge_keys
from tests.judging.stories import CONFLICT, ROT, asked, ending, facts, fault, ns, outcome

END = ending(final=10, read_back=10, keys=2)
OTHER_KEY = asked("n1 n2", 0, 40, key="good")
BEFORE = asked("n1 n2", 0, 5, key="bad")
THROUGH_N1 = asked("n1", 10, 11, functions="read", key="bad")


def refused(until=24, f="read", **more):
    return asked("n2", 10, until, "fail", f, key="bad", **more)


def judged(*attempts, **more):
    return outcome(judge_keys(facts(*attempts, **{"ending": END} | more)))


def test_a_key_that_one_node_keeps_refusing_is_unreadable_although_another_reads_it():
    (violation,) = judge_keys(facts(OTHER_KEY, BEFORE, THROUGH_N1, refused(), ending=END))
    assert violation.summary == (
        "The key bad can't be read through n2 any more: 28 attempts in 14.0 s failed while other keys were "
        "served, with refused."
    )
    assert [each["f"] for each in violation.evidence["cited_operations"]] == ["write", "read", "read"]


def test_a_key_gets_the_liveness_timeout():
    assert judged(OTHER_KEY, BEFORE, refused(23.5)) == "did-not-serve"
    assert judged(OTHER_KEY, BEFORE, refused(), asked("n2", 24, 25, key="bad")) == ""


def test_a_key_that_takes_no_write_is_unwritable():
    assert judged(OTHER_KEY, BEFORE, refused(f="write")) == "UNWRITABLE"


def test_so_is_one_that_takes_no_cas_or_on_which_every_transaction_aborts():
    other_key = asked("n1 n2", 0, 40, functions="cas txn", key="good")
    (violation,) = judge_keys(facts(other_key, BEFORE, refused(f="cas"), ending=END))
    assert (violation.kind, "can't be changed by cas" in violation.summary) == ("UNWRITABLE", True)
    assert judged(other_key, BEFORE, refused(30, "txn", error=CONFLICT)) == "UNWRITABLE"


def test_the_evidence_cites_the_last_write_and_the_node_that_was_asked_longest():
    writes = [asked("n1", at, at + 0.5, functions="write", key="bad", position=at) for at in (1, 2, 3, 4)]
    briefly = asked("n1", 20, 30, "fail", "read", key="bad", position=5)
    first = refused(10.5, position=6)
    last = asked("n2", 23.5, 24, "fail", "read", key="bad", position=7)
    between = asked("n2", 11, 12, "fail", "read", key="bad")
    (violation,) = judge_keys(facts(OTHER_KEY, *writes, briefly, first, between, last, ending=END))
    assert [each["position"] for each in violation.evidence["cited_operations"]] == [4, 6, 7]


@pytest.mark.parametrize("f", ["append", "write"])
def test_a_write_that_timed_out_removes_no_key(f):
    assert judged(OTHER_KEY, BEFORE, asked("n1", 7, 8, "info", f, key="bad"), refused()) == "UNREADABLE"


@pytest.mark.parametrize(("node", "f"), [("n3", "read"), ("n2", "write"), ("n2", "append")])
def test_only_the_same_operation_on_the_same_node_ends_the_excuse_of_damage(node, f):
    other = asked(node, 7, 8, functions=f, key="bad")
    rot = [fault(name="bit-rot", action=ROT)]
    assert judged(OTHER_KEY, BEFORE, other, refused(), faults=rot) == "beyond-fault-model"


def test_an_early_error_of_the_same_text_excuses_no_key():
    hiccup = asked("n2", 1, 1.5, "fail", "read", key="rare")
    assert judged(OTHER_KEY, BEFORE, THROUGH_N1, refused(), hiccup) == "UNREADABLE"


@pytest.mark.parametrize(("redirections", "expected"), [(0, "UNREADABLE"), (2, "did-not-serve"), (3, "")])
def test_where_nodes_turn_away_the_keys_of_others_any_one_will_do(redirections, expected):
    before = [*asked("n1", 0, 5, key="bad"), *asked("n2", 1, 1 + redirections / 2, "fail", "read", key="bad")]
    assert judged(OTHER_KEY, before, THROUGH_N1, refused()) == expected
    assert judged(OTHER_KEY, before, refused()) == "UNREADABLE"


def test_a_node_that_had_no_key_at_first_need_not_have_all_at_the_end():
    assert judged(asked("n1", 0, 5, key="bad"), asked("n2", 6, 40, key="good"), THROUGH_N1, refused()) == ""


def test_time_in_which_the_whole_node_was_out_does_not_count_against_a_key():
    assert judged(BEFORE, refused()) == ""
    assert judged(BEFORE, refused(), asked("n2", 20, 40, key="good")) == "did-not-serve"
    assert judged(BEFORE, refused(), asked("n2", 10, 12, key="good")) == "did-not-serve"


@pytest.mark.parametrize(
    ("at", "status", "expected"),
    [(7, "ok", ""), (1, "info", ""), (1, "ok", "UNREADABLE"), (7, "fail", "UNREADABLE")],
)
def test_a_key_that_may_have_been_deleted_may_fail(at, status, expected):
    assert (
        judged(OTHER_KEY, BEFORE, asked("n1", at, at + 1, status, "delete", key="bad"), refused()) == expected
    )


def test_a_delete_excuses_no_write_and_no_read_that_another_node_serves():
    delete = asked("n1", 7, 8, "info", "delete", key="bad")
    assert judged(OTHER_KEY, BEFORE, delete, refused(f="write")) == "UNWRITABLE"
    assert judged(OTHER_KEY, BEFORE, delete, refused(), THROUGH_N1) == "UNREADABLE"


def test_a_key_that_was_never_written_may_fail():
    assert judged(OTHER_KEY, asked("n1", 0, 1, functions="cas", key="bad", applied=False), refused()) == ""
    assert judged(OTHER_KEY, asked("n1", 0, 1, "info", key="bad"), refused()) == ""


def test_damage_excuses_a_key_until_that_key_was_read_again():
    rot = [fault(name="bit-rot", action=ROT)]
    assert judged(OTHER_KEY, BEFORE, refused(), faults=rot) == "beyond-fault-model"
    assert (
        judged(OTHER_KEY, BEFORE, asked("n1", 7, 8, key="bad"), refused(), faults=rot) == "beyond-fault-model"
    )
    assert judged(OTHER_KEY, BEFORE, asked("n2", 7, 8, key="bad"), refused(), faults=rot) == "UNREADABLE"


def test_a_reply_that_the_adapter_cannot_parse_proves_no_violation_and_the_verdict_says_what_to_mend():
    unread = refused(is_adapters_mistake=True, error="Mine.read (mine.py, line 3) failed: KeyError.")
    (doubt,) = judge_keys(facts(OTHER_KEY, BEFORE, unread, ending=END))
    assert doubt.cause == "set-up"
    assert "mine.py, line 3" in doubt.sentence
    assert "raise `Failed`" in doubt.sentence


def test_a_request_that_an_interrupt_abandoned_is_no_refusal_and_hides_none():
    abandoned = [replace(refused(10.5)[0], status="info", error=ABANDONED, ended=ns(10.1))]
    assert judged(OTHER_KEY, BEFORE, abandoned) == ""
    assert judged(OTHER_KEY, BEFORE, refused(), abandoned) == "UNREADABLE"
    assert judged(OTHER_KEY, BEFORE, refused(12), abandoned) == "did-not-serve"


def test_no_key_is_blamed_under_a_fault():
    assert judged(OTHER_KEY, BEFORE, refused(), ending=ending(healed=None, read_back=10)) == ""


def answered(*attempts, **more):
    return [
        (sanity_check.held, sanity_check.observed)
        for sanity_check in final_reads_answered(facts(*attempts, **more))
    ]


def test_every_key_has_to_be_read_and_a_write_is_no_read():
    assert answered(OTHER_KEY, THROUGH_N1, ending=END) == [(True, {"keys": 2, "of": 2})]
    written = asked("n1", 10, 11, functions="write", key="bad")
    assert answered(OTHER_KEY, written, refused(), ending=END) == [(False, {"keys": 1, "of": 2})]


@pytest.mark.parametrize("f", ["final-read", "final-dequeue"])
def test_each_node_that_serves_has_to_answer_a_final_read_and_no_standby(f):
    usual = [*asked("n1 n2", 0, 8), *asked("n3", 0, 7), *asked("n3", 7, 8, "fail")]
    finals = [*asked("n1", 9, 10, functions=f), *asked("n2 n3", 9, 10, "fail", f)]
    assert answered(usual, finals) == [(False, {"answered": 1, "of": 2, "missing": ["n2"]})]
    assert answered(usual) == []


def test_a_hiccup_at_the_end_does_not_make_a_standby_of_a_node():
    usual = [*asked("n1", 0, 8), *asked("n2", 0, 7.5), *asked("n2", 7.5, 8, "fail")]
    finals = [*asked("n1", 9, 10, functions="final-read"), *asked("n2", 9, 10, "fail", "final-read")]
    assert answered(usual, finals) == [(False, {"answered": 1, "of": 2, "missing": ["n2"]})]


def test_where_a_follower_answers_the_final_read_a_former_leader_has_to():
    usual = [*asked("n1", 6, 8), *asked("n2 n3", 6, 8, "fail")]
    finals = [*asked("n1 n3", 9, 10, functions="final-read"), *asked("n2", 9, 10, "info", "final-read")]
    led = asked("n2", 0, 5)
    assert answered(led, usual, finals) == [(False, {"answered": 2, "of": 3, "missing": ["n2"]})]
    assert answered(usual, finals) == [(True, {"answered": 2, "of": 2})]


def test_the_lead_may_move_just_before_the_final_read():
    usual = [*asked("n1", 0, 7), *asked("n2", 0, 7, "fail"), *asked("n2", 7, 8)]
    refusal = asked("n1", 9, 10, "fail", "final-read")
    assert answered(usual, refusal, asked("n2", 9, 10, functions="final-read"))[0][0] is True
    assert answered(usual, refusal)[0][0] is False


def test_a_replica_that_has_to_converge_must_answer_a_final_read_whatever_it_did():
    assert answered(must_converge=["n1"], ending=ending(healed=None)) == [
        (False, {"answered": 0, "of": 1, "missing": ["n1"]})
    ]


def test_more_answers_than_were_required_do_no_harm():
    assert answered(OTHER_KEY, THROUGH_N1, ending=ending(read_back=10, keys=1))[0][0] is True
    finals = asked("n1 n2", 9, 10, functions="final-read")
    assert answered(finals, must_converge=["n1"], ending=ending(healed=None)) == [
        (True, {"answered": 1, "of": 1})
    ]


def test_a_delete_that_ends_as_a_write_begins_may_come_after_it():
    assert judged(OTHER_KEY, BEFORE, asked("n1", 4, 4.5, functions="delete", key="bad"), refused()) == ""


def test_a_key_that_was_not_tried_again_once_its_node_served_is_a_doubt():
    attempts = [*asked("n2", 10, 11.5, "fail", "read", key="bad", error="down"), *refused(12)[-1:]]
    (doubt,) = judge_keys(facts(BEFORE, attempts, asked("n2", 13, 14, key="good"), ending=END))
    assert "1 attempt in 0.5 s failed while other keys were served, with refused." in doubt.sentence


def test_a_key_that_is_new_has_to_be_writable_too_but_need_not_be_readable():
    (violation,) = judge_keys(facts(OTHER_KEY, refused(f="write"), ending=END))
    assert violation.summary.startswith("The new key bad can't be written: 28 attempts")
    assert judged(OTHER_KEY, refused()) == ""


def test_new_keys_are_those_that_the_workload_would_have_used_next():
    assert unused_keys(["k0", "k3", "k1"], 2) == ["k2", "k4"]
    assert unused_keys(["hot/9"], 1) == ["hot/10"]
    assert (unused_keys([0, 1], 1), unused_keys(["queue"], 1)) == ([2], [])
