"""Actions and their bound, with a backend that answers when the test says so."""

import itertools

import pytest

from splitbrain.backends.base import Kill, LinkCounters, Probe, Request
from splitbrain.backends.events import ActionDone
from splitbrain.faults.actions import ACTION_TIMEOUT_NS, Ask, Inquiry, Performer

SECOND = 1_000_000_000


class Silent:
    """Takes actions and answers none by itself."""

    def __init__(self):
        self._tickets = itertools.count(1)
        self.performed = []

    def perform(self, action):
        self.performed.append(action)
        return next(self._tickets)


class Asked:
    """A performer with one action under way, and what it was told became of it."""

    def __init__(self):
        self.backend = Silent()
        self.performer = Performer(self.backend)
        self.told = []
        self.performer.submit(Kill("n1"), lambda outcome, error, _now: self.told.append((outcome, error)), 0)


def test_an_action_that_is_never_answered_is_given_up_with_a_sentence_and_lets_the_next_one_go():
    asked = Asked()
    asked.performer.submit(Kill("n1"), lambda *_: None, 0)
    asked.performer.advance(ACTION_TIMEOUT_NS - 1)
    assert asked.told == []
    for _ in range(2):
        asked.performer.advance(ACTION_TIMEOUT_NS)
    assert asked.told == [({}, "Kill of n1 timed out after 30 s.")]
    assert asked.backend.performed == [Kill("n1"), Kill("n1")]


def test_an_answer_that_waited_while_the_controller_stood_still_is_heard_before_its_action_is_given_up():
    asked = Asked()
    asked.performer.advance(2 * ACTION_TIMEOUT_NS)
    assert asked.performer.next_wake() <= 2 * ACTION_TIMEOUT_NS
    asked.performer.deliver(ActionDone(1, {"pid": 7}, None), 2 * ACTION_TIMEOUT_NS)
    asked.performer.advance(2 * ACTION_TIMEOUT_NS + 1)
    assert asked.told == [({"pid": 7}, None)]
    assert asked.performer.idle


@pytest.mark.parametrize("action", [Request("n1", {"type": "turn"}), Probe("n1", "n2"), LinkCounters()])
def test_what_changes_no_node_waits_for_nothing_and_holds_up_nothing(action):
    asked = Asked()
    asked.performer.submit(action, lambda *_: None, 0)
    assert asked.backend.performed == [Kill("n1"), action]
    fresh = Performer(Silent())
    for each in (action, Kill("n1")):
        fresh.submit(each, lambda *_: None, 0)
    assert fresh._backend.performed == [action, Kill("n1")]


def test_the_oldest_open_action_is_the_first_to_be_given_up():
    asked = Asked()
    asked.performer.submit(Kill("n2"), lambda *_: None, 7)
    assert asked.performer.next_wake() == ACTION_TIMEOUT_NS
    asked.performer.deliver(ActionDone(1, {}, None), 8)
    assert asked.performer.next_wake() == ACTION_TIMEOUT_NS + 7
    asked.performer.deliver(ActionDone(2, {}, None), 9)
    assert asked.performer.next_wake() is None


# Asking until it is answered


class Answering:
    """A performer that answers by a script; `now` is when."""

    def __init__(self, *answers):
        self.answers = list(answers)
        self.asked = []

    def submit(self, action, done, now):
        self.asked.append(action)
        answer = self.answers.pop(0)
        outcome, error = ({}, answer) if isinstance(answer, str) else ({"answer": answer}, None)
        done(outcome, error, now)


def inquire(performer, *, until=10 * SECOND):
    told = []
    inquiry = Inquiry(
        Ask("leader", {"type": "turn"}, "turn_ok"),
        performer,
        lambda role: ["n2", "n1"],
        lambda outcome, error, now: told.append((dict(outcome), error, now)),
        now=0,
        until=until,
    )
    while inquiry.wake is not None:
        inquiry.advance(inquiry.wake)
    assert inquiry.over
    return told


def test_a_hint_to_a_node_that_can_not_be_asked_is_passed_over():
    performer = Answering({"type": "error", "code": 11, "leader": "n9"}, {"type": "turn_ok"})
    inquire(performer)
    assert [request.node for request in performer.asked] == ["n2", "n1"]


def test_an_answer_comes_with_who_gave_it_and_after_how_many_attempts():
    told = inquire(Answering(None, None, {"type": "turn_ok", "at": 5}))
    answer = {"answer": {"type": "turn_ok", "at": 5}, "node": "n2", "attempts": 3}
    assert told == [({**answer, "asked_at": 0, "answered_at": 0}, None, 0)]


def test_no_node_is_given_longer_than_there_is_time_left():
    performer = Answering(None, {"type": "turn_ok"})
    inquire(performer, until=SECOND // 2)
    assert performer.asked[0].within == 0.5


def test_a_request_that_can_not_be_made_ends_the_inquiry_with_its_error():
    ((outcome, error, _),) = inquire(Answering("there is no such action"))
    assert error == "there is no such action"
    assert outcome["answer"] is None


def test_an_inquiry_that_is_over_asks_no_more():
    performer = Answering({"type": "turn_ok"})
    inquire(performer)
    assert len(performer.asked) == 1
