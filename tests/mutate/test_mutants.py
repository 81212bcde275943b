"""Which mutants a class has, and what they do."""

from collections import Counter

import pytest

from splitbrain.plugins import registry
from splitbrain.search.mutate.mutants import mutants_of
from splitbrain.systems import is_majority


class Base:
    def count(self):
        return 1


class Voter(Base):
    def __init__(self):
        self.term = 1
        self.votes = {"a"}
        self.written = []
        self.sent = []
        self.leader = None

    def persist(self, record):
        self.written.append(record)
        return len(self.written)

    def send(self, after):
        self.sent.append(after)

    def is_stale(self, term):
        assert term > 0
        return term < self.term

    def begin(self, term):
        if term == self.term:
            return
        self.term = term
        self.votes = set()
        self.persist(term)

    def announce(self):
        self.send(after=self.persist("vote"))

    def has_won(self):
        return is_majority(self.votes, "abc")

    @property
    def quorum(self):
        return 5 // 2 + 1

    def count(self):
        if self.term and super().count():
            return "both"
        return "not both"


def after(action, look, **state):
    def observe(voter):
        vars(voter).update(state)
        action(voter)
        return look(voter)

    return observe


CASES = {
    "`term < self.term` becomes `term <= self.term`": (lambda v: v.is_stale(1), False, True),
    "takes `term == self.term` to be false": (after(lambda v: v.begin(1), lambda v: v.written), [], [1]),
    "drops `self.votes = set()`": (after(lambda v: v.begin(2), lambda v: v.votes), set(), {"a"}),
    "drops `self.persist(term)`": (after(lambda v: v.begin(2), lambda v: v.written), [2], []),
    "does not wait for `self.persist('vote')`": (
        after(lambda v: v.announce(), lambda v: v.written + v.sent),
        ["vote", 1],
        ["vote", None],
    ),
    "`is_majority(self.votes, 'abc')` holds with one too few": (lambda v: v.has_won(), False, True),
    "`5 // 2` becomes `5 // 2 - 1`": (lambda v: v.quorum, 3, 2),
    "takes `self.term` to be true": (after(id, lambda v: v.count(), term=0), "not both", "both"),
    "takes `super().count()` to be true": (lambda v: v.count(), "both", "both"),
}


def test_assertions_and_the_initial_state_are_left_alone():
    assert [each.description for each in mutants_of([Voter])] == list(CASES)


@pytest.mark.parametrize("description", CASES)
def test_a_mutant_does_what_it_says_and_only_while_it_is_applied(description):
    observe, usual, mutated = CASES[description]
    (mutant,) = [each for each in mutants_of([Voter]) if each.description == description]
    with mutant.applied():
        assert observe(Voter()) == mutated
    assert observe(Voter()) == usual


def test_every_mutant_of_a_real_system_changes_its_code_and_none_is_of_the_framework():
    mutants = mutants_of(role.node for role in registry.find("systems", "paxos").value.roles.values())
    assert {each.method.partition(".")[0] for each in mutants} == {"Acceptor", "Learner", "Proposer"}
    assert len(Counter(each.operator for each in mutants)) == 5
    for each in mutants:
        original = each.function.__code__
        with each.applied():
            assert each.function.__code__.co_code != original.co_code
