"""Simple cases that a seed runs beside its usual one. Each tests one thing that many faults would mask.

    tiny            a few operations, a latency for each link, and several quick restarts in their midst
    distant node    no fault, but one node far from the others, under a steady load and low thresholds
    partial cut     a leader loses some of its links for longer than the system may take to recover
    administrators  members are changed through a new leader, and through the old one that doesn't know yet
    smallest        a tiny case on the smallest cluster that the system allows, which may be one node

The cases of `recoveries.py` also take their turns here. They replace machines, and end in ways that show
whether a node has really recovered.

None is specific to a protocol. Together they take a small part of a search's time.
"""

from __future__ import annotations

from itertools import permutations, product
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems import log_length
from splitbrain.systems.contract import MILLISECOND, SECOND
from splitbrain.systems.external import OWN_PROCESS

from ...backends.capabilities import any_can
from ...backends.sim.environment import Disk, Environment, Network, SlowLink
from ...backends.sim.overrides import CrashPoint
from ...faults.plan import Plan, PlannedFault
from ...judging.rules.thresholds import LIVENESS_TIMEOUT_FACTOR
from ...spec.run_spec import RunSpec, places
from . import recoveries
from .cases import MIN_SURVIVABLE_SIZE, draw_settings
from .distributions import TIMEOUTS, draws
from .faults import SLACK
from .scenarios import SETTLED

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .distributions import Draws
    from .space import Space

TINY_CASES, TINY_CASES_WITHOUT_PARTITIONS = 1, 10
"""How many cases with a few operations and quick restarts each seed has.

A system without partitions gets more, since hardly any other case then lets one node get messages late.
"""
SMALLEST_PERIOD = 3
PERIOD = 24
"""Each of the rarer kinds of extra case, such as a partial partition, comes once in this many seeds."""
NEAR_SECONDS, FAR_SECONDS = (0.0005, 0.01), (0.05, 0.28)
"""The ranges of latency of most links, and of the one or two slow links, in a tiny case.

A slow link takes about as long as a retry timer, and less than a usual timeout.
"""
CRASHING_KINDS, CRASHING_EFFECTS, FIRST_EFFECTS = 0.35, 0.4, 4
"""Which effects are followed by a crash in a tiny case.

A share `CRASHING_KINDS` of the kinds of effect is chosen. On each node, each of the first `FIRST_EFFECTS` of
such a kind leads to a crash with the probability `CRASHING_EFFECTS`.
"""
STEADY_SECONDS, STEADY_LOAD = 3.0, 3
"""How many seconds the case with one distant node lasts, and how many times the usual operations it has."""
ADMINISTRATOR_ROUNDS = 3
SUCCESSION_SECONDS = (0.4, 0.9)
"""The range of seconds after which most systems have replaced a leader that was cut off."""


def extra_cases(space: Space, seed: int) -> list[RunSpec]:
    """Return the extra cases of a seed. Whole programs have none, since they take too long to start."""
    system = space.described
    nodes = [role.node for role in space.described.roles.values()]
    is_cluster = sum(max(sizes) for sizes in space.sizes().values()) > 1
    if not is_cluster or space.has_python_programs or space.aimed or any_can(nodes, OWN_PROCESS):
        return []
    can_cut_leader = bool(system.leaders) and "partition" in space.faults
    kinds: list[Callable[[Space, RunSpec, Draws], RunSpec]] = []
    if space.vocabulary.messages and space.faults.keys() & {"kill", "power-cut"}:
        kinds += [_tiny] * (TINY_CASES if "partition" in space.faults else TINY_CASES_WITHOUT_PARTITIONS)
    if seed % PERIOD == 7 and can_cut_leader:
        kinds.append(_partial_cut)
    if seed % PERIOD == 13 and can_cut_leader and "membership" in space.faults:
        kinds.append(_administrators)
    if seed % PERIOD == 19 and system.bounded_log:
        kinds.append(_distant_node)
    if seed % SMALLEST_PERIOD == 0 and space.faults.keys() & {"kill", "power-cut"}:
        kinds.append(_smallest)
    kinds += recoveries.kinds_of(space, seed)
    cases = []
    for number, kind in enumerate(kinds):
        random = draws(seed, "extra", number)
        cases.append(space.with_mix(kind(space, _calm_case(space, seed, random), random)))
    return cases


def _calm_case(space: Space, seed: int, random: Draws) -> RunSpec:
    """Return a case without faults, on the smallest cluster that is more than a pair of nodes."""
    system = space.described
    sizes = space.sizes()
    wanted = MIN_SURVIVABLE_SIZE if len(sizes) == 1 or system.leaders else 2
    counts = {role: min(allowed, key=lambda size: abs(size - wanted)) for role, allowed in sizes.items()}
    return RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(system.members(counts)),
        workload=next(iter(space.workloads)),
        seed=seed,
        plan=Plan(random.getrandbits(32), SETTLED, recovery=0.0),
        probes=False,
        settings=space.settings,
        patience=LIVENESS_TIMEOUT_FACTOR * system.recovery,
        environment=Environment(Network(spread=MILLISECOND), Disk(spread=MILLISECOND)),
    )


def _with_slow_links(case: RunSpec, seconds: dict[tuple[str, str], float], duration: float) -> RunSpec:
    """Return the case with these latencies on its links for `duration` seconds.

    After that the links are fast again, and the system has to serve.
    """
    links = tuple(SlowLink(*link, round(delay * SECOND)) for link, delay in seconds.items())
    network = replace(case.environment.network, slow_links=links)
    environment = replace(case.environment, network=network, settles=round(duration * SECOND))
    return replace(case, environment=environment, plan=replace(case.plan, duration=round(duration, 3)))


def _tiny(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case with a few operations, in which nodes crash and restart right after their first messages.

    The crashes are so early that they all fall within one operation.
    """
    duration = random.uniform(0.3, 0.6) + (SETTLED if space.described.leaders else 0.0)
    links = {link: random.spread(*NEAR_SECONDS) for link in permutations(case.names, 2)}
    links |= {link: random.uniform(*FAR_SECONDS) for link in random.sample(list(links), random.randint(1, 2))}
    varied = draw_settings(space.described.variations, random) if random.sometimes(0.3) else {}
    options = space.workloads[case.workload].options
    # After a message, others act on what a crashed node has said.
    sends = [f"send {message}" for message, _ in space.vocabulary.messages]
    return replace(
        _with_slow_links(case, links, duration),
        settings={**varied, **space.settings},
        workload_options={"keys": 1} if type(options.get("keys")) is int else {},
        concurrency=random.randint(1, 2),
        rate=round(random.randint(2, 5) / duration, 2),
        operation_timeout=max(TIMEOUTS),
        crash_points=tuple(_early_crashes(space, case.names, sends, random)),
    )


def _smallest(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case on the smallest cluster that the system allows, with crashes early in the run.

    A node crashes and restarts right after one of its first effects. That may be any kind of effect, such as
    a write to disk, since a cluster of one node sends no messages.
    """
    members = space.described.members({role: sizes[0] for role, sizes in space.sizes().items()})
    case = replace(case, members=places(members))
    duration = SETTLED + random.uniform(0.3, 1.5)
    effects = [label for label, _ in space.vocabulary.labels]
    return replace(
        case,
        plan=replace(case.plan, duration=round(duration, 3)),
        settings={**draw_settings(space.described.variations, random), **space.settings},
        concurrency=random.randint(1, 3),
        rate=round(random.randint(5, 20) / duration, 2),
        crash_points=tuple(_early_crashes(space, case.names, effects, random)),
    )


def _early_crashes(
    space: Space, nodes: tuple[str, ...], effects: Sequence[str], random: Draws
) -> Iterator[CrashPoint]:
    """Yield random crashes of nodes early in a run.

    Some kinds of effect are picked from `effects`. A node may crash right after each of its first
    `FIRST_EFFECTS` effects of a picked kind.
    """
    crashes = [name for name in ("kill", "power-cut") if name in space.faults]
    for effect in effects:
        if not random.sometimes(CRASHING_KINDS):
            continue
        for node, ordinal in product(nodes, range(FIRST_EFFECTS)):
            if random.sometimes(CRASHING_EFFECTS):
                power = random.choice(crashes) == "power-cut"
                lasts = round(random.spread(0.001, 0.05) * SECOND)
                yield CrashPoint(node, effect, ordinal, power, lasts, random.getrandbits(32))


def _distant_node(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case in which slow links keep one node behind the others all the time.

    The log that the others retain for that node must not grow without limit.
    """
    distant = random.choice(case.names)
    delay = random.uniform(0.03, 0.15)
    links = {link: delay for link in permutations(case.names, 2) if distant in link}
    return replace(
        _with_slow_links(case, links, STEADY_SECONDS),
        settings=recoveries.lowest_settings(space, log_length.SETTINGS),
        rate=round(STEADY_LOAD * space.workloads[case.workload].most_operations / STEADY_SECONDS, 2),
    )


def _partial_cut(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case in which a leader can only send, or only receive.

    If the system claims to tolerate that, the other nodes must go on without the leader.
    """
    leader = random.choice(sorted(space.described.leaders))
    lasts = round(SLACK * case.patience, 3)
    how = {"shape": "one-way", "direction": random.choice(["in", "out"])}
    cut = PlannedFault("partition-1", "partition", lasts, SETTLED, target=leader, parameters=how)
    return replace(case, plan=replace(case.plan, duration=round(SETTLED + lasts, 3), faults=(cut,)))


def _administrators(space: Space, case: RunSpec, random: Draws) -> RunSpec:
    """Return a case that changes the membership through both a new leader and the cut-off old one.

    In each round the leader is cut off, its successor is asked to remove a node, and the old leader to add
    it.
    """
    leader = next(iter(space.described.leaders))
    faults = []
    for number in range(1, ADMINISTRATOR_ROUNDS + 1):
        at = round(SETTLED + (number - 1) * 1.5, 3)
        asked_at = round(at + random.uniform(*SUCCESSION_SECONDS), 3)
        lasts = round(random.uniform(0.01, 0.04), 3)
        how = {"add_through": "cut-off"}
        faults += [
            PlannedFault(f"partition-{number}", "partition", 1.2, at, None, leader, {"shape": "one-node"}),
            PlannedFault(f"membership-{number}", "membership", lasts, asked_at, None, "one", how),
        ]
    # In a cluster of three, the removal could not be committed without the old leader.
    largest = space.described.members({role: sizes[-1] for role, sizes in space.sizes().items()})
    plan = replace(case.plan, duration=round(at + 1.5, 3), faults=tuple(faults))
    return replace(case, members=places(largest), plan=plan)
