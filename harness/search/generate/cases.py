"""Draws a case from a seed: swarm testing (Groce, Zhang, Eide, Chen & Regehr, ISSTA 2012).

A run that does a little of everything rarely does much of anything. So each seed first draws what
takes part at all: which faults, which defects of the network, which settings; and then how much of it.
Half of the runs lose no message, half of them double none; some see one fault over and over, some all of
them, some none but crashes between two effects. Rare combinations occur because much is left out.

The seed decides the kind of case (`kinds.py`). Runs last a few seconds, with the bad luck packed densely.
Faults overlap, follow each other within
milliseconds, wait for notes, and know nothing of what a system can spare: promises of safety hold anyway.
(`splitbrain.faults.random_plan` draws the other kind of plan: one that leaves time to see a system serve.)

The same seed gives the same case for ever, as long as the system's own code, and thus its vocabulary,
is the same; a replay file spells the case out.
"""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import Disk, Environment, Network
from ...backends.sim.overrides import Address, CrashPoint, Override
from ...faults.targets import Cluster
from ...runner.spec import RunSpec, is_quick, places
from ...simulation.simulate import simulate
from .aimed import aim
from .distributions import CROWD, RUN, TIMEOUTS, Draws, Seed, draws
from .faults import draw_plan
from .kinds import kind_of
from .outages import has_blackouts
from .programs import PILOT_STEPS, fit, measure_time_scales
from .scenarios import draw_scenario
from .space import LARGE, Limits, Space, Vocabulary, learn, open_space

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...simulation.simulate import Outcome
    from .kinds import CaseKind

MILLISECOND = 1_000_000
PILOTS = 12
"""Runs from which the vocabulary is learnt: up to a few seconds of work."""

LASTING = 0.12
"""How often the faults of a pilot run stay on for as long as a system may need to make progress."""

SHORT, USUAL = (1.2, 6.0), (3.0, 7.0)
"""Seconds that pilot runs last, and dense ones. In fewer than three, a system hardly recovers twice."""

SOME = 3
"""Lasting faults leave a part of so many nodes, or of all that there may be, that could go on."""

SIZES = {1: 1.0, 2: 0.5, 3: 5.0, 4: 0.5, 5: 4.0}
"""How often these sizes are drawn; others as often as 2. Odd ones waste no vote, and small ones are cheap."""

LARGER: dict[CaseKind, float] = {"phases": 0.35, "stale": 0.25, "starved": 0.3}
"""How often a cluster is as large as may be; in other kinds 0.15. Of three nodes, a minority is one alone."""

SOUND = 0.5
"""How often the network just takes its time: what a sound one brings about, faults do to it."""

VARIED = (0.3, 0.7, 1.0)
"""The shares of the settings that vary; a case has one of these."""

CRASHES = ((0, 3.0), (1, 2.0), (3, 3.0), (8, 2.0))
"""How many crash points a case has, and how often."""

ASTRAY = ((0, 4.0), (1, 1.0), (3, 1.0), (8, 1.0))
"""How many single messages take a long time, and how often."""


def draw_case(system: str, bugs: tuple[str, ...], seed: Seed, *, limits: Limits | None = None) -> RunSpec:
    """Return the case of a seed for a system, by name or reference, with these seeded bugs.

    Raises:
        UsageError: something that it names does not exist.
    """
    return draw(surveyed(system, bugs, limits or Limits()), seed)


@lru_cache(maxsize=32)
def surveyed(system: str, bugs: tuple[str, ...], limits: Limits) -> Space:
    """Return the space of a system's cases as `survey` does, surveyed once for each name in a process.

    Raises:
        UsageError: something that it names does not exist.
    """
    return survey(system, bugs, limits)


def survey(system: str, bugs: tuple[str, ...], limits: Limits) -> Space:
    """Return the space of a system's cases, its vocabulary learnt from pilot runs without bugs.

    Raises:
        UsageError: something that it names does not exist.
    """
    space = open_space(system, bugs, limits)
    # A program runs only as the user said: with its workload, its arguments and its faults.
    pilots = open_space(system, (), limits if space.has_programs else Limits())
    scales = measure_time_scales(pilots, draw(pilots, 0)) if space.has_programs else (1,)
    outcomes = _pilot_runs(pilots.with_vocabulary(Vocabulary(time_scales=scales)))
    return space.with_vocabulary(learn(outcomes)._replace(time_scales=scales))


def _pilot_runs(space: Space) -> Iterator[Outcome]:
    steps = 0
    for seed in range(PILOTS):
        case = draw(space, seed)
        outcome = simulate(case, space.resolve(case), census=True, trace=True, keep="entries")
        yield outcome
        steps += outcome.steps
        if space.has_programs and steps > PILOT_STEPS:
            return


def draw(space: Space, seed: Seed) -> RunSpec:
    """Return the case of a seed in a space."""
    shape, pilot = draws(seed, "shape"), not space.vocabulary.labels
    kind = "dense" if pilot else kind_of(seed)
    members = space.described.members(_sizes(space, seed, shape, None if pilot else kind))
    usual = sum(max(each) for each in space.sizes().values())
    workload = shape.choice(sorted(space.workloads))
    lasting = (shape.sometimes(LASTING) if pilot else kind == "lasting") and len(members) >= min(SOME, usual)
    patience = 3 * space.described.recovery
    duration = round(
        shape.uniform(1.4, 2.0) * patience if lasting else shape.spread(*SHORT if pilot else USUAL), 3
    )
    names = tuple(each.name for each in members)
    cluster = Cluster(members, tuple(space.described.leaders))
    scenario = draw_scenario(space, seed, cluster)
    plan = (
        scenario.plan
        if scenario
        else draw_plan(space, seed, cluster, duration, patience=patience if lasting else None)
    )
    calm = lasting or scenario is not None
    load = draws(seed, "load")
    most = space.workloads[workload].most_operations
    concurrency = load.randint(2, 6) if load.sometimes(0.8) else load.randint(7, 12)
    rate, timeout = load.spread(10.0, 1.05 * most), load.spread(*TIMEOUTS)
    if scenario and scenario.crowded:
        concurrency, rate, timeout = CROWD, most, min(TIMEOUTS)
    case = RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(members),
        workload=workload,
        seed=seed if isinstance(seed, int) else seed[RUN],
        plan=plan,
        settings={**_settings(space.described.variations, draws(seed, "settings")), **space.settings},
        concurrency=concurrency,
        rate=round(min(rate, most / plan.duration), 2),
        operation_timeout=round(timeout, 3),
        patience=patience,
        workload_options=_workload_options(space.workloads[workload].options, load),
        environment=_calm(space, names, hurried=scenario is not None)
        if calm
        else _environment(space, seed, names),
        overrides=() if calm else draw_overrides(space, seed, names),
        crash_points=() if calm else draw_crash_points(space, seed, names),
    )
    case = case if lasting or pilot else _settling(aim(space, seed, case, cluster))
    return fit(space, case, lasting=lasting) if space.has_programs else case


def _sizes(space: Space, seed: Seed, shape: Draws, kind: CaseKind | None) -> dict[str, int]:
    """Draw how many members each role has, for a kind of case or (None) for a pilot run."""
    sizes, larger, growing = space.sizes(), draws(seed, "larger"), space.growing()
    counts = {
        role: shape.weighted([(size, SIZES.get(size, 0.5)) for size in each]) for role, each in sizes.items()
    }
    if kind is None:
        return counts
    large = larger.sometimes(LARGER.get(kind, 0.15))
    if kind not in ("dense", "lasting"):
        counts = {role: max(counts[role], min(SOME, each[-1])) for role, each in sizes.items()}
    if large or kind == "reconfigured":
        counts = {role: each[-1] for role, each in sizes.items()}
    if large and growing:
        counts[larger.choice(growing)] = LARGE
    return counts


def _settling(case: RunSpec) -> RunSpec:
    """Let slow disks and networks recover when the faults end: else often no operation ever succeeds."""
    if is_quick(case):
        return case
    return replace(case, environment=replace(case.environment, settles=round(case.plan.duration * SECOND)))


def _settings(variations: Mapping[str, tuple[Any, ...]], these: Draws) -> dict[str, Any]:
    """Draw the settings that vary in this run, and their values; the others keep their defaults."""
    share = these.choice(VARIED)
    return {name: these.choice(variations[name]) for name in sorted(variations) if these.sometimes(share)}


def _workload_options(options: Mapping[str, Any], load: Draws) -> dict[str, Any]:
    """Draw the number of keys, where the workload has keys: the fewer, the more operations meet.

    Groups of cells live shortly: deciding transactions takes far more than simulating them.
    """
    if type(options.get("lifetime")) is int:
        return {"lifetime": load.choice([6, 10, 20])}
    if type(options.get("keys")) is not int:
        return {}
    drawn = {"keys": load.weighted([(1, 2.0), (2, 2.0), (3, 1.0), (5, 1.0)])}
    if type(options.get("proposals")) is int:
        drawn["proposals"] = load.choice([4, 8, options["proposals"]])
    return drawn


def _calm(space: Space, names: tuple[str, ...], *, hurried: bool) -> Environment:
    """Return an environment that gives a system that makes no progress no excuse.

    If it is `hurried` all clocks run as fast as is borne: one that a fault slows is then furthest off.
    """
    bound = space.described.clock_bound
    rates = dict.fromkeys(names, round(1 + bound, 6)) if hurried and bound else {}
    return Environment(Network(spread=MILLISECOND), Disk(spread=MILLISECOND), rates=rates)


def _environment(space: Space, seed: Seed, names: tuple[str, ...]) -> Environment:
    """Draw network, disks and clocks."""
    disks = draws(seed, "disk")
    # Where the power fails for all, what is not yet written counts: slow disks have more of it.
    slow = disks.sometimes(0.7 if has_blackouts(seed) else 0.3)
    sync = _nanoseconds(disks.spread(10.0, 200.0) if slow else disks.spread(0.05, 10.0))
    clocks = draws(seed, "clock")
    bound = space.described.clock_bound
    drifting = bound > 0 and clocks.sometimes(0.5)
    return Environment(
        network=_network(space.faults, draws(seed, "network")),
        disk=Disk(sync=sync, spread=int(sync * disks.choice([0.0, 1.0, 4.0]))),
        rates=_rates(clocks, names, bound) if drifting else {},
        boot=_nanoseconds(disks.spread(1.0, 300.0)),
    )


def _rates(clocks: Draws, names: tuple[str, ...], bound: float) -> dict[str, float]:
    """Draw how fast each clock runs: anyhow, or one against all others, at the worst that is borne."""
    if clocks.sometimes(0.5):
        return {name: round(1 + clocks.uniform(-bound, bound), 6) for name in names}
    odd, drift = clocks.choice(names), clocks.choice([-bound, bound])
    return {name: round(1 + (drift if name == odd else -drift), 6) for name in names}


def _network(bears: Mapping[str, Any], these: Draws) -> Network:
    """Draw the network: how slow, how uneven, and which of its defects it has."""
    if these.sometimes(SOUND):
        latency = these.spread(0.1, 10.0)
        return Network(_nanoseconds(latency), _nanoseconds(latency * these.choice([0.5, 1.0, 3.0])))
    latency = these.spread(0.1, 30.0)
    tail = these.sometimes(0.5)
    return Network(
        latency=_nanoseconds(latency),
        spread=_nanoseconds(latency * these.choice([0.0, 0.5, 2.0, 5.0])),
        tail=round(these.spread(0.005, 0.2), 4) if tail else 0.0,
        tail_latency=_nanoseconds(these.spread(20.0, 800.0)) if tail else 0,
        loss=_share(these, 0.002, 0.15) if "lossy" in bears else 0.0,
        duplicate=_share(these, 0.01, 0.3) if "duplicate" in bears else 0.0,
        reorder=_share(these, 0.01, 0.6) if "reorder" in bears else 0.0,
    )


def _share(these: Draws, low: float, high: float) -> float:
    present, share = these.sometimes(0.5), these.spread(low, high)
    return round(share, 4) if present else 0.0


def _nanoseconds(milliseconds: float) -> int:
    return round(milliseconds * MILLISECOND)


def draw_crash_points(space: Space, seed: Seed, nodes: tuple[str, ...]) -> tuple[CrashPoint, ...]:
    """Return where nodes crash right after an effect: any label, early ordinals most often."""
    ways = [name == "power-cut" for name in ("kill", "power-cut") if name in space.faults]
    if not ways or not space.vocabulary.labels:
        return ()
    these = draws(seed, "crashes")
    count = these.weighted(CRASHES)
    points = {}
    for number in range(count):
        own = draws(seed, "crash", number)
        # The rare effects are the decisions: votes, truncations, snapshots.
        label, most = own.weighted([(each, each[1] ** -0.5) for each in space.vocabulary.labels])
        point = CrashPoint(
            own.choice(nodes),
            label,
            own.ordinal(most),
            own.choice(ways) or own.choice(ways),
            round(own.spread(0.001, 0.6) * SECOND),
            own.getrandbits(32),
        )
        points[point.node, point.label, point.ordinal] = point
    return tuple(points.values())


def draw_overrides(space: Space, seed: Seed, nodes: tuple[str, ...]) -> tuple[Override, ...]:
    """Return single messages that take their time, alone or as a second copy, past all that follow."""
    types = space.vocabulary.messages
    if "reorder" not in space.faults or not types or len(nodes) < 2:
        return ()
    these = draws(seed, "astray")
    overrides = {}
    for number in range(these.weighted(ASTRAY)):
        own = draws(seed, "astray", number)
        source, destination = own.sample(nodes, 2)
        kind, most = own.choice(types)
        late = round(own.spread(0.05, 3.0) * SECOND)
        address = Address(source, destination, kind, own.ordinal(most))
        if own.sometimes(0.5):
            overrides[address] = Override(address, late)
        else:
            overrides[address] = Override(address, round(own.spread(0.0005, 0.05) * SECOND), late)
    return tuple(overrides.values())
