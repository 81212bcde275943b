import math
from collections import Counter
from itertools import pairwise
from statistics import median

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.errors import UsageError
from splitbrain.faults.plan import Plan, validate_plan
from splitbrain.faults.random_plan import draw_plan
from splitbrain.faults.slots import QUIET_START_SECONDS, SHORT_GAP, SHORT_WINDOW, STAGGER_SECONDS
from splitbrain.faults.targets import Cluster
from splitbrain.judging.rules.timeline import timeline_of
from splitbrain.plugins.registry import find
from splitbrain.plugins.registry import names as registered
from splitbrain.support.typed_json import from_json, to_json
from splitbrain.systems.node import Node
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role, members_of
from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from tests.judging.stories import facts

SECOND = 1_000_000_000
LEFT_OUT = ("move-shards", "crash-stop")
"""The first needs groups. The second neither recurs nor heals, and has tests of its own."""
EVERY = {name: find("faults", name).value() for name in registered("faults") if name not in LEFT_OUT}
USUAL = [EVERY[name] for name in ("partition", "kill", "pause")]

chosen_faults = st.lists(st.sampled_from(sorted(EVERY)), min_size=1, max_size=5, unique=True).map(
    lambda names: [EVERY[name] for name in names]
)


def cluster(size=5):
    return Cluster(members_of({"server": Role(Node, size)}, {}), ("leader",))


def draw(faults=USUAL, size=5, seed=1, duration=20.0, recovery=3.0, **more):
    return draw_plan(faults, cluster(size), duration=duration, recovery=recovery, seed=seed, **more)


def slots(plan):
    """Join windows that overlap: (start, end, entries)."""
    joined = []
    for entry in plan.faults:
        end = entry.at + entry.lasts
        if joined and entry.at < joined[-1][1]:
            start, last, entries = joined[-1]
            joined[-1] = (start, max(last, end), [*entries, entry])
        else:
            joined.append((entry.at, end, [entry]))
    return joined


@pytest.mark.slow
@given(chosen_faults, st.integers(2, 9), st.integers(0, 10**6), st.floats(40, 300), st.floats(0.5, 5))
@settings(max_examples=150, deadline=None)
def test_every_plan_places_each_fault_twice_with_quiet_between_and_ends_in_time(
    faults, size, seed, duration, recovery
):
    plan = draw(faults, size, seed, duration, recovery)
    counts = Counter(entry.fault for entry in plan.faults)
    assert set(counts) == {fault.name for fault in faults}
    assert min(counts.values()) >= 2
    assert max(counts.values()) - min(counts.values()) == 0
    assert plan.faults[0].at >= QUIET_START_SECONDS
    assert all(entry.at + entry.lasts <= duration for entry in plan.faults)
    assert all(entry.lasts >= SHORT_WINDOW for entry in plan.faults)
    rows = slots(plan)
    assert all(later[0] - earlier[1] >= SHORT_GAP - 0.01 for earlier, later in pairwise(rows))
    assert all(len(entries) <= 2 for _, _, entries in rows)
    assert len({entry.id for entry in plan.faults}) == len(plan.faults)
    assert plan.recovery > recovery


@pytest.mark.costly
@given(chosen_faults, st.integers(2, 9), st.integers(0, 10**6))
@settings(max_examples=100, deadline=None)
def test_every_plan_is_valid_and_survives_its_file(faults, size, seed):
    plan = draw(faults, size, seed, 60.0)
    validate_plan(plan, EVERY, cluster(size))
    assert from_json(Plan, to_json(plan), "The plan") == plan


@pytest.mark.costly
@given(chosen_faults, st.integers(2, 9), st.integers(0, 10**6))
@settings(max_examples=30, deadline=None)
def test_a_seed_always_draws_the_same_plan(faults, size, seed):
    assert draw(faults, size, seed, 60.0) == draw(faults, size, seed, 60.0)


def test_seeds_draw_different_plans():
    assert len({str(draw(seed=seed)) for seed in range(30)}) == 30


@pytest.mark.costly
@given(st.integers(3, 9), st.integers(0, 10**6), st.sampled_from([System.serves, bool]))
@settings(max_examples=100, deadline=None)
def test_the_first_occurrence_of_each_fault_leaves_the_system_what_it_needs(size, seed, needs):
    spare = (size - 1) // 2 if needs is System.serves else size - 1
    plan = draw(USUAL, size, seed, 60.0, serves=lambda up: needs(up if needs is System.serves else up.names))
    cost = {"leader": 1, None: 1, "one": 1, "minority": (size - 1) // 2}
    shape_cost = {"leader-alone": 1, "one-node": 1, "halves": (size - 1) // 2}
    seen = set()
    for _, _, entries in slots(plan):
        first = [entry for entry in entries if entry.fault not in seen]
        seen.update(entry.fault for entry in entries)
        if len(first) == len(entries):
            assert spare >= sum(
                shape_cost[entry.parameters["shape"]] if entry.fault == "partition" else cost[entry.target]
                for entry in entries
            )


def test_twenty_seconds_of_the_usual_faults_can_hold_the_system_to_its_claim():
    for seed in range(200):
        plan = draw(seed=seed)
        assert Counter(entry.fault for entry in plan.faults) == {"partition": 2, "kill": 2, "pause": 2}
        rows = slots(plan)
        assert any(len(entries) == 2 for _, _, entries in rows)
        assert any(later[0] - earlier[1] > 3.5 for earlier, later in pairwise(rows))
        long_enough = {
            entry.fault
            for start, end, entries in rows
            if end - start - 2 * STAGGER_SECONDS > 3.0
            for entry in entries
        }
        assert long_enough == {"partition", "kill", "pause"}


def test_targets_mix_the_leader_with_random_nodes_and_wild_ones_occur():
    plans = [draw(seed=seed, duration=duration) for seed in range(100) for duration in (20.0, 120.0)]
    entries = [entry for plan in plans for entry in plan.faults]
    kills = Counter(entry.target for entry in entries if entry.fault == "kill")
    assert kills["leader"] > kills["all"] > 0
    assert kills["minority"] > 0
    shapes = Counter(entry.parameters["shape"] for entry in entries if entry.fault == "partition")
    assert set(shapes) == {"leader-alone", "halves", "one-node", "one-way", "bridge", "majorities-ring"}


def test_three_nodes_are_never_hit_by_two_faults_at_once():
    for seed in range(50):
        assert all(len(entries) == 1 for _, _, entries in slots(draw(size=3, seed=seed)))


def test_a_fault_that_another_could_hide_overlaps_none():
    kinds = [EVERY[name] for name in ("lost-sync", "kill", "partition", "pause")]
    plans = [draw(kinds, seed=seed, duration=40.0) for seed in range(60)]
    rows = [entries for plan in plans for _, _, entries in slots(plan)]
    assert any(len(entries) == 2 for entries in rows)
    assert all(len(entries) == 1 for entries in rows if "lost-sync" in [entry.fault for entry in entries])


def test_drawn_drifts_keep_to_the_bound_that_the_system_gives():
    def drifts(bound):
        plans = [draw([EVERY["clock-skew"]], seed=seed, clock_bound=bound) for seed in range(30)]
        return [entry.parameters.get("drift", 0.0) for plan in plans for entry in plan.faults]

    assert set(drifts(0.0)) == {0.0}
    assert 0.04 < max(map(abs, drifts(0.05))) <= 0.05


def test_a_time_that_is_too_short_names_the_least_that_will_do():
    with pytest.raises(UsageError, match="--time-limit of at least") as caught:
        draw(duration=3.0)
    least = float(str(caught.value).rsplit(" ", 1)[1].rstrip("."))
    assert len(draw(duration=least).faults) == 6
    with pytest.raises(UsageError):
        draw(duration=math.nextafter(least - 0.1, 0))


def test_a_partition_of_one_node_is_refused():
    with pytest.raises(UsageError, match="at least 2 nodes"):
        draw(size=1)


def test_faults_keep_the_names_under_which_they_were_asked_for():
    plan = draw({"./mine.py:Kill": EVERY["kill"]})
    assert next((entry.id, entry.fault) for entry in plan.faults) == ("kill-1", "./mine.py:Kill")


def test_every_kind_of_fault_takes_turns_over_the_roles():
    members = TwoPhaseCommit.members()
    for leaders, duration in (((), 20.0), (("primary",), 100.0)):
        there = Cluster(members, leaders)
        for seed in range(50):
            plan = draw_plan(
                USUAL, there, duration=duration, recovery=2.0, seed=seed, serves=TwoPhaseCommit.serves
            )
            validate_plan(plan, EVERY, there)
            hit = {fault.name: Counter() for fault in USUAL}
            for entry in plan.faults:
                hit[entry.fault][str(entry.target).rpartition(" ")[2]] += 1
            # Some partitions are of no node in particular.
            for kind in ("kill", "pause"):
                assert hit[kind]["coordinator"] > 0
                assert hit[kind]["participant"] > 0


def elect(scene, term):
    """Let a node that runs and is linked to a majority lead, if the leader does not; return the term."""
    cluster = scene.cluster

    def serves(node):
        linked = [
            other
            for other in cluster.nodes
            if other == node
            or (
                cluster.runs(other)
                and not cluster.link(node, other).cut
                and not cluster.link(other, node).cut
            )
        ]
        return cluster.runs(node) and len(linked) > len(cluster.nodes) / 2

    able = [node for node in cluster.nodes if serves(node)]
    if not able or scene.leader in [(node, cluster.processes[node].pid) for node in able]:
        return term
    leader = cluster.leader = able[term % len(able)]
    scene.leader = (leader, cluster.processes[leader].pid)
    cluster.note(leader, "role", role="leader", term=term + 1)
    return term + 1


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 2, 3, 5, 7])
def test_random_plans_bite_and_heal_on_a_cluster_that_elects_leaders(stage, size):
    # This cluster makes no system calls that could fail; tests/servers has that fault on a real disk.
    kinds = [fault for name, fault in EVERY.items() if fault.minimum_nodes <= size and name != "disk-error"]
    for seed in range(12):
        faults = kinds if seed % 2 else [fault for fault in USUAL if fault in kinds]
        usual = 20.0 if size >= 5 else 50.0
        plan = draw(faults, size, seed, 120.0 if seed % 2 else usual)
        scene = stage(plan, size)
        scene.leader = None
        term = 0
        for tick in range(round(plan.duration * 5)):
            term = elect(scene, term)
            for node in scene.cluster.nodes:
                scene.cluster.write(node)
            scene.run((tick + 1) / 5)
        scene.heal()
        assert scene.whole
        for record in scene.nemesis.status.records:
            assert (record.took_effect, record.has_ended, record.error) == (True, True, None), (seed, record)
        story = {"faults": scene.nemesis.status.records, "now": scene.cluster.clock / SECOND + 4}
        every = timeline_of(facts(system=RaftSystem, members=cluster(size).members, **story))
        held = [each for each in every if each.is_claimed and each.end - each.start > 3e9]
        assert any(not each.faults for each in held)
        assert size < 3 or any(each.faults for each in held)


@pytest.mark.parametrize(("duration", "kinds", "long_ones"), [(30, 1, 1), (45, 3, 1), (20, 3, 0), (12, 1, 0)])
def test_a_plan_too_short_for_the_claim_gives_one_fault_half_its_time_if_it_can(duration, kinds, long_ones):
    plan = draw(USUAL[:kinds], size=3, duration=duration, recovery=35.0, paced=True)
    assert sum(fault.lasts >= duration / 2 for fault in plan.faults) == long_ones
    assert min(Counter(fault.fault for fault in plan.faults).values()) >= 2


@pytest.mark.costly
@pytest.mark.parametrize("paced", [False, True])
def test_the_last_of_eight_hours_has_faults_as_many_and_as_long_as_five_minutes_have(paced):
    short = [entry.lasts for entry in draw(duration=300.0, paced=paced).faults]
    plan = draw(duration=8 * 3600.0, paced=paced)
    last_hour = [entry.lasts for entry in plan.faults if entry.at > 7 * 3600]
    assert len(last_hour) == pytest.approx(12 * len(short), rel=0.05)
    assert median(last_hour) == pytest.approx(median(short), rel=0.15)
    assert sum(seconds >= 3.5 for seconds in last_hour) >= 11 * len(USUAL)
    assert plan.faults[-1].planned_end <= plan.duration


def test_a_run_that_would_have_too_many_faults_is_refused():
    with pytest.raises(UsageError, match=r"limit on faults in a plan is 25,000, not .*--time-limit"):
        draw(duration=1_000_000.0)
