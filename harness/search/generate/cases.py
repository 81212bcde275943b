"""Draws a case from a seed by swarm testing (Groce, Zhang, Eide, Chen & Regehr, ISSTA 2012).

A run that uses every feature exercises none of them deeply. So each seed first draws which faults, network
defects and settings are enabled, and then their intensity. Half of the runs lose no message and half
duplicate none. Some repeat one fault, some use all faults, and some have only crashes between two effects.
Leaving features out makes rare combinations likely.

The seed decides the kind of case (`kinds.py`). Runs last a few seconds and are full of faults. Faults
overlap, follow each other within milliseconds, wait for notes, and may take down any number of nodes, since
safety must hold regardless. (`splitbrain.faults.random_plan` draws plans that leave a system time to serve.)

A seed always gives the same case while the system's code, and thus the kinds of its effects, is unchanged. A
replay file stores the whole case. The order of the draws within a stream is part of what a seed means.
"""

from __future__ import annotations

from functools import lru_cache, partial
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import Disk, Environment, Network
from ...backends.sim.overrides import Address, CrashPoint, Override
from ...faults.targets import Cluster
from ...judging.repeats.follow_up import as_on_processes
from ...judging.rules.thresholds import LIVENESS_TIMEOUT_FACTOR
from ...plugins.loaded_code import forget_on_reload
from ...simulation.simulate import simulate
from ...spec.run_spec import RunSpec, is_quick, places
from .aimed import aim
from .distributions import MANY_CLIENTS, RUN, TIMEOUTS, Draws, Seed, draws
from .faults import draw_plan, with_aims
from .kinds import kind_of
from .outages import has_blackouts
from .programs import PILOT_STEPS, fit, measure_time_scales
from .scenarios import draw_scenario
from .space import LARGE, Limits, Space, Vocabulary, learn, open_space

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...simulation.simulate import SimulatedOutcome
    from .kinds import CaseKind

MILLISECOND = 1_000_000
PILOTS = 12
"""How many pilot runs are made before a search, to learn the nodes' effects.

They take up to a few seconds.
"""

PILOT_RATE, PILOT_CLIENTS = 12.0, 4
"""The most operations a second, and the most clients, of a pilot run before a search.

A heavier load seldom shows a further kind of effect.
"""

LASTING_PILOT_PROBABILITY = 0.12
"""The probability that a pilot run's faults stay on for as long as a system may need to make progress."""

PILOT_SECONDS, USUAL_SECONDS = (1.2, 6.0), (3.0, 7.0)
"""The ranges of seconds that pilot runs and usual runs last. A system needs about three to recover twice."""

MIN_SURVIVABLE_SIZE = 3
"""Minimum nodes (or the system's usual size, if smaller) for part of a cluster to survive lasting faults."""

SIZE_WEIGHTS = {1: 1.0, 2: 0.5, 3: 5.0, 4: 0.5, 5: 4.0}
"""Weights of cluster sizes, 0.5 for others. Odd sizes waste no vote, and small ones are cheap."""

LARGEST_PROBABILITIES: dict[CaseKind, float] = {"phases": 0.35, "stale": 0.25, "starved": 0.3}
"""Probability of the largest cluster, 0.15 for other kinds. With three nodes a minority is a single node."""

LATENCY_ONLY_PROBABILITY = 0.5
"""The probability of a network that only has latency. Loss and the like then come only from faults."""

VARIED_SHARES = (0.3, 0.7, 1.0)
"""Each case draws one of these values, as the probability with which each setting is varied."""

CRASH_POINT_COUNTS = ((0, 3.0), (1, 2.0), (3, 3.0), (8, 2.0))
"""How many crash points a case has, as pairs of a count and its weight."""

DELAYED_MESSAGE_COUNTS = ((0, 4.0), (1, 1.0), (3, 1.0), (8, 1.0))
"""How many single messages a case delays, as pairs of a count and its weight."""


def draw_case(system: str, bugs: tuple[str, ...], seed: Seed, *, limits: Limits | None = None) -> RunSpec:
    """Return the case of a seed for a system (a name or reference) with these seeded bugs."""
    return draw(surveyed(system, bugs, limits or Limits()), seed)


@lru_cache(maxsize=32)
def surveyed(system: str, bugs: tuple[str, ...], limits: Limits) -> Space:
    """Return the search space of a system, with the effects that its nodes showed in a few pilot runs.

    This is `survey` with a cache, so that a process makes the pilot runs only once.
    """
    space = open_space(system, bugs, limits)
    if space.has_python_programs or (bugs, limits) == ((), Limits()):
        return survey(system, bugs, limits)
    # Its pilot runs have neither bugs nor limits, so all tests of the system share them.
    return space.with_vocabulary(surveyed(system, (), Limits()).vocabulary)


forget_on_reload(surveyed.cache_clear)


def survey(system: str, bugs: tuple[str, ...], limits: Limits) -> Space:
    """Load a system, learn which effects its nodes have, and return the space from which its cases are drawn.

    The effects, such as the types of message that nodes send, are learnt from a few simulated runs without
    seeded bugs.
    """
    space = open_space(system, bugs, limits)
    # A program may work only with the workload, arguments and faults that the user gave.
    if space.has_python_programs:
        pilots = open_space(system, (), limits)
        scales = measure_time_scales(pilots, draw(pilots, 0))
    else:
        pilots = open_space(system, (), Limits())
        scales = (1,)
    outcomes = _pilot_runs(pilots.with_vocabulary(Vocabulary(time_scales=scales)))
    return space.with_vocabulary(learn(outcomes)._replace(time_scales=scales))


def _pilot_runs(space: Space) -> Iterator[SimulatedOutcome]:
    steps = 0
    for seed in range(PILOTS):
        case = draw(space, seed)
        outcome = _pilot_run(space, case)
        yield outcome
        steps += outcome.steps
        if space.has_python_programs and steps > PILOT_STEPS:
            return


def _pilot_run(space: Space, case: RunSpec) -> SimulatedOutcome:
    """Simulate a case only to learn which effects its nodes have.

    The run is not judged, so it needs few operations, and no long wait at its end.
    """
    run = partial(simulate, resolved=space.resolve(case), census=True, trace=True, keep="entries")
    if space.has_python_programs:  # a program may do nothing for a long time at first
        return run(case)
    end = (min(case.plan.duration, max(PILOT_SECONDS)) + 1) * SECOND
    is_over = False

    def watch(phase: str, now: int, interpreter: object, nemesis: object) -> None:
        nonlocal is_over
        del phase, interpreter, nemesis
        is_over = now > end

    light = replace(case, rate=min(case.rate, PILOT_RATE), concurrency=min(case.concurrency, PILOT_CLIENTS))
    return run(light, watch=watch, interrupted=lambda: is_over)


def draw(space: Space, seed: Seed) -> RunSpec:
    """Generate the case of a seed, within what the `space` allows."""
    # Pilot runs come before anything is known of the system's messages and effects, so they aim at none.
    is_pilot = not space.vocabulary.labels
    kind = None if is_pilot else kind_of(seed)
    shape = draws(seed, "shape")
    members = space.described.members(_sizes(space, seed, shape, kind))
    names = tuple(member.name for member in members)
    cluster = Cluster(members, tuple(space.described.leaders))
    workload = shape.choice(sorted(space.workloads))

    patience = LIVENESS_TIMEOUT_FACTOR * space.described.recovery
    is_lasting = _has_lasting_faults(space, shape, kind, len(members))
    duration = _duration(shape, patience, is_lasting=is_lasting, is_pilot=is_pilot)
    scenario = draw_scenario(space, seed, cluster)
    if scenario:
        plan = scenario.plan
    else:
        plan = draw_plan(space, seed, cluster, duration, patience=patience if is_lasting else None)

    case = RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(members),
        workload=workload,
        seed=seed if isinstance(seed, int) else seed[RUN],
        plan=plan,
        settings={**draw_settings(space.described.variations, draws(seed, "settings")), **space.settings},
        patience=patience,
    )
    case = _with_load(space, seed, case, has_many_clients=bool(scenario and scenario.needs_many_clients))
    if is_lasting or scenario:
        case = replace(case, environment=_calm(space, names, hurried=scenario is not None))
    else:
        case = replace(
            case,
            environment=_environment(space, seed, names),
            overrides=draw_overrides(space, seed, names),
            crash_points=draw_crash_points(space, seed, names),
        )
    if not is_lasting and not is_pilot:
        case = _settling(aim(space, seed, case, cluster))
    if space.aimed:
        case = replace(case, plan=with_aims(space, seed, case.plan, cluster))
    if space.has_python_programs:
        case = fit(space, case, lasting=is_lasting)
    case = space.with_mix(case)
    return as_on_processes(case, space.described) if is_lasting else case


def _has_lasting_faults(space: Space, shape: Draws, kind: CaseKind | None, nodes: int) -> bool:
    """Draw whether faults stay on for long enough to test that the system makes progress under them."""
    is_wanted = kind == "lasting" or (kind is None and shape.sometimes(LASTING_PILOT_PROBABILITY))
    largest = sum(max(sizes) for sizes in space.sizes().values())
    return is_wanted and nodes >= min(MIN_SURVIVABLE_SIZE, largest)


def _duration(shape: Draws, patience: float, *, is_lasting: bool, is_pilot: bool) -> float:
    if is_lasting:
        seconds = (
            shape.uniform(1.4, 2.0) * patience
        )  # time for faults to begin, and then the liveness timeout
    elif is_pilot:
        seconds = shape.spread(*PILOT_SECONDS)
    else:
        seconds = shape.spread(*USUAL_SECONDS)
    return round(seconds, 3)


def _with_load(space: Space, seed: Seed, case: RunSpec, *, has_many_clients: bool) -> RunSpec:
    """Draw the clients, their rate and their timeout."""
    load = draws(seed, "load")
    workload = space.workloads[case.workload]
    # Many clients make a history expensive to check, so only a fifth of the cases have them.
    fewest, most = (2, 6) if load.sometimes(0.8) else (7, MANY_CLIENTS)
    concurrency = load.randint(fewest, most)
    rate = load.spread(10.0, 1.05 * workload.most_operations)
    timeout = load.spread(*TIMEOUTS)
    if has_many_clients:
        concurrency = MANY_CLIENTS
        rate = workload.most_operations
        timeout = min(TIMEOUTS)
    return replace(
        case,
        concurrency=concurrency,
        rate=round(min(rate, workload.most_operations / case.plan.duration), 2),
        operation_timeout=round(timeout, 3),
        workload_options=draw_workload_options(workload.options, load),
    )


def _sizes(space: Space, seed: Seed, shape: Draws, kind: CaseKind | None) -> dict[str, int]:
    """Draw how many nodes each role has in a case of this `kind`.

    `kind` is None for a pilot run, which only learns what the nodes do.
    """
    sizes = space.sizes()
    larger = draws(seed, "larger")
    growing = space.growing()
    counts = {
        role: shape.weighted([(size, SIZE_WEIGHTS.get(size, 0.5)) for size in allowed])
        for role, allowed in sizes.items()
    }
    if kind is None:
        return counts
    large = larger.sometimes(LARGEST_PROBABILITIES.get(kind, 0.15))
    if kind not in ("dense", "lasting"):
        counts = {
            role: max(counts[role], min(MIN_SURVIVABLE_SIZE, allowed[-1])) for role, allowed in sizes.items()
        }
    if large or kind == "reconfigured":
        counts = {role: allowed[-1] for role, allowed in sizes.items()}
    if large and growing:
        counts[larger.choice(growing)] = LARGE
    return counts


def _settling(case: RunSpec) -> RunSpec:
    """Return the case with its slow disks and network back to normal once its faults end.

    Otherwise often no operation would ever succeed.
    """
    if is_quick(case):
        return case
    return replace(case, environment=replace(case.environment, settles=round(case.plan.duration * SECOND)))


def draw_settings(variations: Mapping[str, tuple[Any, ...]], random: Draws) -> dict[str, Any]:
    """Draw the settings that vary in this run, and their values; the others keep their defaults."""
    share = random.choice(VARIED_SHARES)
    return {name: random.choice(variations[name]) for name in sorted(variations) if random.sometimes(share)}


def draw_workload_options(options: Mapping[str, Any], load: Draws) -> dict[str, Any]:
    """Draw the number of keys, if the workload has keys. Fewer keys cause more conflicts.

    If the workload's groups of cells have a `lifetime`, a short one is drawn instead, because checking
    transactions costs far more than simulating them.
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
    """Return a fast and reliable environment, which can't explain a lack of progress.

    With `hurried`, all clocks run at the fastest tolerated rate, which maximises the skew of a slowed clock.
    """
    bound = space.described.clock_bound
    rates = dict.fromkeys(names, round(1 + bound, 6)) if hurried and bound else {}
    return Environment(Network(spread=MILLISECOND), Disk(spread=MILLISECOND), rates=rates)


def _environment(space: Space, seed: Seed, names: tuple[str, ...]) -> Environment:
    """Draw network, disks and clocks."""
    disks = draws(seed, "disk")
    # A blackout loses unsynced writes, and slow disks have more of them.
    slow = disks.sometimes(0.7 if has_blackouts(seed) else 0.3)
    sync = _nanoseconds(disks.spread(10.0, 200.0) if slow else disks.spread(0.05, 10.0))
    clocks = draws(seed, "clock")
    bound = space.described.clock_bound
    drifting = bound > 0 and clocks.sometimes(0.5)
    return Environment(
        network=_network(space.faults, draws(seed, "network")),
        disk=Disk(sync=sync, spread=int(sync * disks.choice([0.0, 1.0, 4.0]))),
        rates=draw_rates(clocks, names, bound) if drifting else {},
        boot=_nanoseconds(disks.spread(1.0, 300.0)),
    )


def draw_rates(clocks: Draws, names: tuple[str, ...], bound: float) -> dict[str, float]:
    """Draw the speed of each node's clock, within `bound` of 1.

    Either each speed is drawn independently, or one clock is as fast or as slow as `bound` allows and all
    others are at the opposite extreme.
    """
    if clocks.sometimes(0.5):
        return {name: round(1 + clocks.uniform(-bound, bound), 6) for name in names}
    odd = clocks.choice(names)
    drift = clocks.choice([-bound, bound])
    return {name: round(1 + (drift if name == odd else -drift), 6) for name in names}


def _network(tolerated: Mapping[str, Any], random: Draws) -> Network:
    """Draw the network: how slow, how uneven, and which of its defects it has."""
    if random.sometimes(LATENCY_ONLY_PROBABILITY):
        latency = random.spread(0.1, 10.0)
        return Network(_nanoseconds(latency), _nanoseconds(latency * random.choice([0.5, 1.0, 3.0])))
    latency = random.spread(0.1, 30.0)
    tail = random.sometimes(0.5)
    return Network(
        latency=_nanoseconds(latency),
        spread=_nanoseconds(latency * random.choice([0.0, 0.5, 2.0, 5.0])),
        tail=round(random.spread(0.005, 0.2), 4) if tail else 0.0,
        tail_latency=_nanoseconds(random.spread(20.0, 800.0)) if tail else 0,
        loss=_share(random, 0.002, 0.15) if "lossy" in tolerated else 0.0,
        duplicate=_share(random, 0.01, 0.3) if "duplicate" in tolerated else 0.0,
        reorder=_share(random, 0.01, 0.6) if "reorder" in tolerated else 0.0,
    )


def _share(random: Draws, low: float, high: float) -> float:
    present = random.sometimes(0.5)
    share = random.spread(low, high)
    return round(share, 4) if present else 0.0


def _nanoseconds(milliseconds: float) -> int:
    return round(milliseconds * MILLISECOND)


def draw_crash_points(space: Space, seed: Seed, nodes: tuple[str, ...]) -> tuple[CrashPoint, ...]:
    """Draw the moments at which nodes crash in a case, such as right after a node has sent its second vote.

    The first occurrences of an effect are chosen more often than later ones.
    """
    crashes = [name for name in ("kill", "power-cut") if name in space.faults]
    if not crashes or not space.vocabulary.labels:
        return ()
    # Rare effects weigh more, because they are a protocol's decisions: votes, truncations, snapshots.
    effects = [((label, seen), seen**-0.5) for label, seen in space.vocabulary.labels]
    points = {}
    for number in range(draws(seed, "crashes").weighted(CRASH_POINT_COUNTS)):
        random = draws(seed, "crash", number)
        label, seen = random.weighted(effects)
        node = random.choice(nodes)
        ordinal = random.ordinal(seen)
        # With two draws, three crashes in four are power cuts, which also test what was synced.
        loses_power = random.choice(crashes) == "power-cut" or random.choice(crashes) == "power-cut"
        down_for = round(random.spread(0.001, 0.6) * SECOND)
        points[node, label, ordinal] = CrashPoint(
            node, label, ordinal, loses_power, down_for, random.getrandbits(32)
        )
    return tuple(points.values())


def draw_overrides(space: Space, seed: Seed, nodes: tuple[str, ...]) -> tuple[Override, ...]:
    """Draw single messages that are delayed, or get a late duplicate, so that later ones overtake them."""
    types = space.vocabulary.messages
    if "reorder" not in space.faults or not types or len(nodes) < 2:
        return ()
    overrides = {}
    for number in range(draws(seed, "astray").weighted(DELAYED_MESSAGE_COUNTS)):
        random = draws(seed, "astray", number)
        source, destination = random.sample(nodes, 2)
        kind, seen = random.choice(types)
        long_delay = round(random.spread(0.05, 3.0) * SECOND)
        address = Address(source, destination, kind, random.ordinal(seen))
        if random.sometimes(0.5):
            overrides[address] = Override(address, long_delay)
        else:  # the message is on time, and a copy of it comes late
            usual_delay = round(random.spread(0.0005, 0.05) * SECOND)
            overrides[address] = Override(address, usual_delay, long_delay)
    return tuple(overrides.values())
