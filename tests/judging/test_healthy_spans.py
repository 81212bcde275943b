from __future__ import annotations

from itertools import chain, combinations
from random import Random
from typing import ClassVar

import pytest

from splitbrain.backends.base import CLIENTS
from splitbrain.checkers.liveness import HealthySpan
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.judging.rules.healthy_spans import Serving, healthy_spans, membership_changes
from splitbrain.spec.reach import Reach
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.node import Node
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role, Up, members_of

SECOND = 1_000_000_000
NODES = ("n1", "n2", "n3")
BOTH = [("n1", "n2"), ("n2", "n1")]


class Majority(System):
    roles: ClassVar = {"server": Role(KvNode, 3)}
    tolerates_outsiders = True


class Strict(Majority):
    """Nodes that it can't reach must not be able to reach it."""

    tolerates_outsiders = False


class Everyone(Majority):
    @staticmethod
    def serves(up):
        return up.server.all


class Anyone(Majority):
    @staticmethod
    def serves(up):
        return up.server.any


def spans(*reaches, ended=20, least=5, system=Majority, **options):
    changes = [Reach(time * SECOND, *parts) for time, *parts in reaches]
    found = healthy_spans(changes, system.members(), system, ended * SECOND, least=least * SECOND, **options)
    return [(each.start // SECOND, each.end // SECOND, each.nodes) for each in found]


def test_an_undisturbed_cluster_is_healthy_all_along():
    assert spans((0, [], [])) == [(0, 20, NODES)]


def test_a_span_that_is_too_short_is_none():
    assert spans((0, [], []), ended=4) == []


def test_a_majority_is_healthy_while_the_minority_is_down():
    assert spans((0, ["n3"], []), (8, ["n1", "n2"], []), (10, [], [])) == [
        (0, 8, ("n1", "n2")),
        (10, 20, NODES),
    ]


def test_a_span_goes_on_while_those_that_were_healthy_throughout_are_enough():
    assert spans((0, [], []), (3, ["n3"], []), (6, [], [])) == [(0, 20, ("n1", "n2")), (6, 20, NODES)]
    assert spans((0, ["n3"], []), (8, ["n1"], [])) == [(0, 8, ("n1", "n2")), (8, 20, ("n2", "n3"))]
    assert spans((0, [], []), (3, [], [])) == [(0, 20, NODES)]


def test_a_span_of_just_the_least_length_counts():
    assert spans((0, [], []), ended=5) == [(0, 5, NODES)]
    assert spans((0, NODES, []), (15, [], [])) == [(15, 20, NODES)]
    assert spans((0, NODES, []), (16, [], [])) == []


def test_without_a_majority_that_is_whole_no_node_is_healthy():
    assert spans((0, ["n1", "n2"], [])) == []
    cut_off = [*BOTH, ("n1", "n3"), ("n2", "n3")]
    assert spans((0, [], cut_off)) == []


def test_a_one_way_cut_within_the_group_ends_its_health():
    assert spans((0, ["n3"], [("n1", "n2")])) == []


def test_clients_that_do_not_reach_a_node_are_an_excuse():
    assert spans((0, ["n3"], [(CLIENTS, "n1")])) == []
    assert spans((0, ["n3"], [("n2", CLIENTS)])) == []


def test_an_outsider_that_still_reaches_in_is_an_excuse_only_without_a_claim_to_tolerate_it():
    deaf = [("n1", "n3"), ("n2", "n3")]
    assert spans((0, [], deaf)) == [(0, 20, ("n1", "n2"))]
    assert spans((0, [], deaf), system=Strict) == []
    cut_off = [*deaf, ("n3", "n1"), ("n3", "n2")]
    assert spans((0, [], cut_off), system=Strict) == [(0, 20, ("n1", "n2"))]


def test_an_outsider_that_is_heard_late_is_an_excuse_for_any_system():
    slow = [("n1", "n3"), ("n3", "n1")]
    assert spans((0, [], slow, slow)) == []
    assert spans((0, ["n3"], slow, slow)) == [(0, 20, ("n1", "n2"))]
    assert spans((0, [], slow, [])) == [(0, 20, ("n1", "n2"))]


def test_all_nodes_are_needed_where_availability_needs_all():
    assert spans((0, ["n3"], []), system=Everyone) == []
    assert spans((0, ["n1", "n2"], []), system=Anyone) == [(0, 20, ("n3",))]


def test_a_change_of_membership_is_an_excuse():
    record = FaultRecord("m", "membership", began=6 * SECOND, cleared=9 * SECOND)
    other = FaultRecord("k", "kill", began=1, cleared=2)
    holes = membership_changes([record, other], 20 * SECOND)
    assert holes == [(0, 9 * SECOND)]
    assert spans((0, [], []), membership=holes) == [(9, 20, NODES)]


def test_an_unconfirmed_change_of_membership_may_have_happened():
    record = FaultRecord("m", "membership")
    assert membership_changes([record], 20 * SECOND) == [(0, 20 * SECOND)]
    between = [(6 * SECOND, 9 * SECOND)]
    assert spans((0, [], []), membership=between) == [(0, 6, NODES), (9, 20, NODES)]


def test_a_span_tells_its_nodes():
    (span,) = healthy_spans([Reach(0, (), ())], KvSystem.members(), KvSystem, 10, least=1)
    assert span == HealthySpan(0, 10, ("n1",))


def test_of_several_sets_that_serve_all_the_time_it_is_always_the_first_that_is_told():
    reaches = [Reach(0, (), BOTH)]
    for members in (Majority.members(), Majority.members()[::-1]):
        (span,) = healthy_spans(reaches, members, Majority, 10, least=1)
        assert set(span.nodes) == {"n1", "n3"}


def test_a_system_is_asked_once_about_each_set_of_members():
    asked = []

    class Counting(Majority):
        @staticmethod
        def serves(up):
            asked.append(up.names)
            return up.server.majority

    changes = [Reach(time, ("n3",) if time % 2 else (), BOTH if time % 3 else ()) for time in range(50)]
    healthy_spans(changes, Counting.members(), Counting, 60, least=1)
    assert len(asked) == len(set(asked)) <= 7


# Against a search through all subsets


class Silent(Node):
    """No client talks to it."""


def drawn_system(random):
    """Return a system with random roles and groups, and a random monotone claim to serve."""
    roles = {
        name: Role(random.choice([KvNode, Silent]), random.randint(1, 2), groups=random.choice([1, 1, 2]))
        for name in ("coordinator", "participant")[: random.randint(1, 2)]
    }
    names = [each.name for each in members_of(roles, {})]
    enough = [frozenset(random.sample(names, random.randint(1, len(names)))) for _ in range(3)]
    claims = random.choice(
        [
            lambda up: any(each <= up.names for each in enough),
            lambda up: up.members.majority,
            lambda up: all(getattr(up, role).any for role in roles),
        ]
    )
    return type(
        "Drawn",
        (System,),
        {
            "roles": roles,
            "serves": staticmethod(claims),
            "tolerates_outsiders": random.random() < 0.5,
        },
    )


def drawn_reach(random, names):
    """Return who is silent and what links are impaired, some of them by whole groups as a partition does."""
    silent = {name for name in names if random.random() < 0.15}
    links = [(one, other) for one in (*names, CLIENTS) for other in (*names, CLIENTS) if one != other]
    share = random.choice([0.0, 0.05, 0.3])
    impaired = {link for link in links if random.random() < share}
    side = {name for name in names if random.random() < random.choice([0.0, 0.4])}
    impaired |= {link for link in links if CLIENTS not in link and len(side.intersection(link)) == 1}
    strained = {link for link in impaired if random.random() < random.choice([0.0, 0.2])}
    return Reach(0, silent, impaired, strained)


def is_healthy(names, reach, members, system, *, certain):
    """Tell by the definition whether these members have no excuse."""
    alive = {each.name for each in members} - reach.silent
    if not names or not names <= alive:
        return False

    def links(one, other):
        return {(one, other), (other, one)}

    if any(links(name, CLIENTS) & reach.impaired for name in names & set(system.served_by(members))):
        return False
    if any(links(*pair) & reach.impaired for pair in combinations(names, 2)):
        return False
    for other in alive - names:
        between = set().union(*(links(name, other) for name in names))
        if certain and between & reach.strained:
            return False
        if not system.tolerates_outsiders and between & reach.impaired and not between <= reach.impaired:
            return False
    return True


@pytest.mark.parametrize("certain", [True, False])
@pytest.mark.slow
def test_the_sets_that_serve_are_those_that_a_search_through_all_subsets_finds(certain):
    random = Random(7)
    outcomes = set()
    for number in range(3000):
        system = drawn_system(random)
        members = system.members()
        reach = drawn_reach(random, [each.name for each in members])
        names = [each.name for each in members]
        subsets = chain.from_iterable(combinations(names, size) for size in range(1, len(names) + 1))
        serving = [
            each
            for each in map(frozenset, subsets)
            if is_healthy(each, reach, members, system, certain=certain) and system.serves(Up(members, each))
        ]
        largest = {each for each in serving if not any(each < other for other in serving)}
        found = Serving(members, system).sets(reach, certain=certain)
        assert set(found) == largest, (number, reach)
        outcomes.add((system.tolerates_outsiders, min(len(largest), 2)))
    assert len(outcomes) == 6
