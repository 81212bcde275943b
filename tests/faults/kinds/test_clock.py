"""Clocks: set, seen to be as they were set, and set right again; several faults on one node add up."""

import random

import pytest

from splitbrain.backends.base import SetClock
from splitbrain.errors import UsageError
from splitbrain.faults.base import Room
from splitbrain.faults.evidence import Observation, observation_to_json
from splitbrain.faults.kinds.clock import too_small
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.faults.targets import Cluster, ClusterView
from splitbrain.systems.clock import Clocks
from splitbrain.systems.raft import RaftSystem

NODES = ("n1", "n2", "n3", "n4", "n5")
CLUSTER = Cluster(RaftSystem.members(), ("leader",))


def fault(kind, target=None, *, name="c", at=1.0, lasts=1.0, **parameters):
    return PlannedFault(name, kind, lasts, at=at, target=target, parameters=parameters)


def plan(*faults):
    return Plan(seed=3, duration=20.0, recovery=3.0, faults=faults)


def begin(faults, planned, bound=0.0):
    return (
        faults[planned.fault]
        .with_parameters(planned)
        .begin(planned, ClusterView(CLUSTER, clock_bound=bound), random.Random(1))
    )


def test_skewed_clocks_of_several_nodes_go_opposite_ways(faults):
    injection = begin(faults, fault("clock-skew", ("n1", "n2", "n3"), drift=0.25, offset=2.0))
    assert injection.begin == (
        SetClock("n1", 1.25, 2.0),
        SetClock("n2", 0.75, -2.0),
        SetClock("n3", 1.25, 2.0),
    )
    assert injection.end == (SetClock("n1"), SetClock("n2"), SetClock("n3"))


def test_a_skew_goes_the_way_that_its_sign_says(faults):
    assert begin(faults, fault("clock-skew", ("n4",), drift=-0.5, offset=-3)).begin == (
        SetClock("n4", 0.5, -3.0),
    )


def test_no_clock_stands_still_or_runs_backwards_however_much_its_neighbour_drifts(faults):
    settings = begin(faults, fault("clock-skew", "all", drift=9.0)).begin
    assert [round(setting.rate, 6) for setting in settings] == [10.0, 0.1, 10.0, 0.1, 10.0]


def test_a_skew_that_names_nothing_moves_the_wall_clock_alone(faults):
    (setting,) = begin(faults, fault("clock-skew", ("n1",))).begin
    assert setting.rate == 1.0
    assert setting.offset != 0


def test_a_drift_within_the_bound_costs_no_node_and_a_larger_one_all_that_it_hits(faults):
    planned = fault("clock-skew", ("n1", "n2"), drift=0.05)
    assert begin(faults, planned, bound=0.05).lost == ()
    assert begin(faults, planned, bound=0.04).lost == ("n1", "n2")
    assert begin(faults, fault("clock-skew", ("n1",), offset=100.0)).lost == ()
    assert begin(faults, fault("clock-jump", "all", by=-100.0)).lost == ()


def test_a_jump_moves_the_wall_clocks_all_the_same_way_and_leaves_their_rates(faults):
    assert begin(faults, fault("clock-jump", ("n1", "n2"), by=-7.5)).begin == (
        SetClock("n1", 1.0, -7.5),
        SetClock("n2", 1.0, -7.5),
    )


def test_drawn_jumps_range_from_milliseconds_to_hours_and_the_first_is_large(faults):
    dice = random.Random(7)
    first, second = (
        [
            faults["clock-jump"].draw(dice, Room(CLUSTER, "", NODES, 2, turn)).parameters["by"]
            for _ in range(300)
        ]
        for turn in (0, 1)
    )
    assert min(map(abs, first)) >= 10
    assert min(first) < -7200 < 7200 < max(first)
    assert 0.001 <= min(map(abs, second)) < 0.005


@pytest.mark.parametrize("bound", [0.0, 0.001, 0.2])
def test_drawn_drifts_keep_to_the_bound_and_are_none_where_the_system_tolerates_none(faults, bound):
    dice = random.Random(7)
    drawn = [faults["clock-skew"].draw(dice, Room(CLUSTER, "", NODES, 2, 0, bound)) for _ in range(300)]
    drifts = [draw.parameters.get("drift", 0.0) for draw in drawn]
    assert all(abs(drift) <= bound for drift in drifts)
    assert all(draw.parameters["offset"] for draw in drawn)
    assert {draw.target for draw in drawn} == {"one", "minority"}
    if bound:
        assert min(drifts) < -bound / 2
        assert max(drifts) > bound / 2


@pytest.mark.parametrize(
    ("planned", "words"),
    [
        (fault("clock-skew", drift=0), "can't both be 0"),
        (fault("clock-skew", drift=-0.95), "at least -0.9"),
        (fault("clock-skew", offset=float("nan")), "offset"),
        (fault("clock-jump", by=0), "`by` can't be 0"),
        (fault("clock-jump", offset=1), "no parameter 'offset'"),
    ],
)
def test_a_clock_fault_that_says_nothing_or_too_much_is_refused(faults, planned, words):
    with pytest.raises(UsageError, match=words):
        faults[planned.fault].with_parameters(planned).check(planned, CLUSTER)


@pytest.mark.parametrize("planned", [fault("clock-skew", "all", drift=0.1), fault("clock-jump", "minority")])
def test_clocks_that_are_as_they_were_set_are_the_evidence(stage, planned):
    scene = stage(plan(planned)).run(1.5)
    assert set(scene.cluster.clocks.values()) != {(1.0, 0.0)}
    record = scene.run(4).record("c")
    assert (record.took_effect, record.has_ended) == (True, True)
    assert scene.whole


def test_a_clock_that_is_not_as_it_was_set_had_no_effect(stage):
    scene = stage(plan(fault("clock-jump", ("n1",), by=5.0)))
    scene.cluster._set_clock = lambda ticket, _action: scene.cluster.done(
        ticket, {"rate": 1.0, "offset": 0.0}
    )
    record = scene.run(4).record("c")
    assert (record.took_effect, record.has_ended) == (False, True)


def test_a_jump_amid_a_skew_adds_to_it_and_takes_only_itself_back(stage):
    scene = stage(
        plan(
            fault("clock-skew", ("n1",), name="s", at=1.0, lasts=4.0, drift=0.5, offset=2.0),
            fault("clock-jump", ("n1",), name="j", at=2.0, lasts=1.0, by=10.0),
        )
    )
    seen = [scene.run(at).cluster.clocks["n1"] for at in (1.5, 2.5, 3.5, 5.5)]
    assert seen == [(1.5, 2.0), (1.5, 12.0), (1.5, 2.0), (1.0, 0.0)]
    assert all(
        (record.took_effect, record.has_ended) == (True, True)
        for record in scene.run(6).nemesis.status.records
    )


def test_the_final_heal_sets_every_clock_right(stage):
    faults = [
        fault("clock-skew", "all", name=f"s{at}", at=float(at), lasts=15.0, drift=0.1) for at in range(1, 4)
    ]
    assert stage(plan(*faults)).run(5).heal().whole


def test_a_true_clock_is_never_hit(faults):
    cluster = Cluster(Clocks.members())
    view = ClusterView(cluster, triggered="reference")
    for kind in ("clock-skew", "clock-jump"):
        for target in (None, "all", "one", "triggered"):
            hit = faults[kind].begin(fault(kind, target), view, random.Random(1)).nodes
            assert hit, target
            assert "reference" not in hit
        with pytest.raises(UsageError, match="reference"):
            faults[kind].check(fault(kind, ("reference",)), cluster)
        room = Room(cluster, "reference", ("reference",), 1, 0, 0.01)
        assert "reference" not in faults[kind].draw(random.Random(1), room).target


@pytest.mark.parametrize(
    ("settings", "negligible"),
    [([(1.0, 0.001), (1.0, -0.1)], 2), ([(1.0, 0.001), (1.0, -60.0)], 0), ([(1.01, 0.0)], 0), ([], 0)],
)
def test_clock_faults_are_no_evidence_for_a_server_if_all_of_a_kind_are_tiny(settings, negligible):
    lines = [observation_to_json(Observation("begin", SetClock("n1", *each), {})) for each in settings]
    records = [
        FaultRecord(f"f{number}", "clock-skew", took_effect=True, evidence=(line,))
        for number, line in enumerate(lines)
    ]
    assert len(too_small(records)) == negligible
