"""Generates cases for situations that random faults rarely cause.

Examples are very old messages that arrive late, a protocol phase that reaches only some nodes, and nodes that
are removed for good.

Each case starts as a short case with many random faults. It then gets rules by which the simulated network
drops, delays or copies messages (`backends/sim/adversary.py`). Each message type is treated separately, so
one phase of a protocol fails repeatedly while the others work: elections succeed but nothing is replicated,
or Paxos promises arrive but proposals reach one node each. Some cases keep their random faults. Most replace
them with regularly repeated faults (`periodic_plans.py`), which gives the network's rules time to act.

No rule is specific to a protocol. Only faults that the system tolerates, or that the user named, are used.
"""

from __future__ import annotations

from statistics import median
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import CUES, Adversary, Cue, Disk, Interference, Network
from .distributions import MANY_CLIENTS, TIMEOUTS, draws
from .faults import possible
from .kinds import kind_of
from .periodic_plans import absences, changes, crashes, lasting_change, lost_answers, restarts

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ...faults.plan import PlannedFault
    from ...faults.targets import Cluster
    from ...spec.run_spec import RunSpec
    from .distributions import Draws, Seed
    from .kinds import CaseKind
    from .space import Space

    PeriodicPlan = Callable[[Space, Draws, Cluster, float], Iterable[PlannedFault]]


STALE: dict[CaseKind, float] = {"dense": 0.4, "scenario": 0.25, "crashes": 0.4, "phases": 0.85}
"""The share of cases in which old messages arrive late, by kind of case. It is 1 for other kinds."""

DURATION = (6.0, 10.0)
"""The range of seconds that a plan of regularly repeated faults lasts.

That is enough for a node to lead twice, with other leaders in between.
"""

KEEP_FAULTS_PROBABILITY = 0.2
"""The share of `stale` and `starved` cases that keep their random faults, instead of periodic ones."""

PERIODIC_PLANS: dict[CaseKind, tuple[tuple[PeriodicPlan | None, float], ...]] = {
    "phases": ((None, 5.0), (restarts, 2.0), (crashes, 3.0)),
    "stale": ((restarts, 3.0), (crashes, 1.0), (absences, 4.0)),
    "starved": ((None, 2.0), (restarts, 3.0), (crashes, 1.0), (absences, 1.0)),
    "crashes": ((crashes, 1.0),),
}
"""For each kind of case, the plans of regularly repeated faults to draw from, with their weights."""

SMALL_SETTINGS_PROBABILITY = 0.6
"""The share of cases with periodic faults that set short timeouts and low thresholds in the system."""

RETRYING = 0.25
"""The share of cases with periodic faults that lose replies and have clients that keep retrying."""

WITH_MANY_CLIENTS = 0.45
"""The share of cases with periodic faults, but no lost replies, that have many clients with short timeouts.

Work then continues while some operations are stuck.
"""

CUE_SETS: tuple[tuple[tuple[Cue, ...], float], ...] = (
    (("asks",), 3.0),
    (("echoes",), 2.0),
    (("speaks",), 1.5),
    (("turns", "anyone", "later"), 2.0),
    (("asks", "echoes", "speaks", "turns", "anyone", "later"), 2.0),
)
"""The sets of events on which the network may release the messages that it holds back, with weights.

A case uses one set.
"""

SAVED = 0.4
"""The probability that a partition delays some types of message instead of dropping them.

It applies only to the cases whose partitions cut protocol phases short.
"""

MUTED = 0.5
"""The share of cases with delayed old replies that also lose the current replies."""

NEXT_INCARNATION_PROBABILITY = 0.4
"""Share of cases with crashes in which some or all held messages wait for the node's next incarnation."""


def aim(space: Space, seed: Seed, case: RunSpec, cluster: Cluster) -> RunSpec:
    """Return `case` adapted to the kind of case that its seed selects (see `kinds.py`).

    Depending on the kind, the network gets rules that drop, delay or copy certain types of message, and the
    random faults may be replaced by regularly repeated ones.
    """
    these = draws(seed, "aim")
    kind = kind_of(seed)
    if (
        kind == "reconfigured"
        and {"membership", "partition", "kill"} <= space.faults.keys()
        and len(cluster.nodes) > 1
    ):
        return _with_faults(space, case, cluster, *lasting_change(these, cluster))
    phased = "partition" in space.faults and (space.vocabulary.chains() or these.sometimes(0.3))
    if kind == "reconfigured" or (kind == "phases" and not phased):
        kind = these.choice(["stale", "stale", "starved", "crashes"])
    talking = bool(space.vocabulary.messages) and len(cluster.nodes) > 1
    rules = []
    if talking and kind == "phases":
        rules = [*_phases(space, these), *_saved(space, these)]
    elif talking and kind == "starved":
        rules = _losses(space, these)
    if kind in PERIODIC_PLANS and not (
        kind in ("stale", "starved") and these.sometimes(KEEP_FAULTS_PROBABILITY)
    ):
        # A case without rules needs faults. Absences matter more with a leader, since they replace it.
        scale: dict[object, float] = {None: float(bool(rules)), absences: 2.5 if cluster.leaders else 0.7}
        periodic_plan = these.weighted(
            [(candidate, weight * scale.get(candidate, 1.0)) for candidate, weight in PERIODIC_PLANS[kind]]
        )
        case = _paced(space, case, cluster, periodic_plan, these)
    if talking and these.sometimes(STALE.get(kind, 1.0)):
        copied = kind not in ("stale", "starved") or these.sometimes(0.75)
        rules += stale_messages(
            space, these, copied=copied, crashing=bool(case.faults & {"kill", "power-cut"})
        )
    if talking and kind == "starved":
        rules += _delays(space, these)
    return with_adversary(case, rules, these)


def _paced(
    space: Space, case: RunSpec, cluster: Cluster, periodic_plan: PeriodicPlan | None, these: Draws
) -> RunSpec:
    """Return the case with its faults replaced by regularly repeated ones, and a load that suits those."""
    duration = these.uniform(*DURATION)
    faults = list(periodic_plan(space, these, cluster, duration)) if periodic_plan else []
    faults += changes(space, these, cluster, duration)
    retrying = bool(faults) and "partition" in space.faults and these.sometimes(RETRYING)
    if retrying:
        faults += list(lost_answers(these, cluster, faults[::2]))
    paced = _with_faults(space, case, cluster, faults, duration)
    if faults and not paced.plan.faults:
        return case
    # Crashes find most bugs during writes, and a slow disk nearly always has writes in flight.
    slow = these.sometimes(0.7 if periodic_plan is crashes else 0.2)
    sync = round(these.spread(0.01, 0.06) * SECOND) if slow else SECOND // 2000
    paced = replace(paced, environment=replace(paced.environment, disk=Disk(sync, sync)))
    if these.sometimes(SMALL_SETTINGS_PROBABILITY):
        paced = replace(
            paced, settings={**case.settings, **smallest_settings(space, these), **space.settings}
        )
    options = dict(case.workload_options)
    rate = round(space.workloads[case.workload].most_operations / duration, 2)
    if not retrying and these.sometimes(WITH_MANY_CLIENTS):
        # Transactions of many clients are slow to check, unless few of them conflict.
        options |= {"lifetime": 6} if "lifetime" in options else {}
        return replace(
            paced,
            concurrency=MANY_CLIENTS,
            operation_timeout=min(TIMEOUTS),
            rate=rate,
            workload_options=options,
        )
    # With one key, all rounds of the protocol decide about the same value, and so can conflict.
    options |= {"keys": 1} if "keys" in options and these.sometimes(0.7) else {}
    timeout = max(TIMEOUTS) if retrying else case.operation_timeout
    return replace(
        paced, concurrency=these.randint(3, 6), operation_timeout=timeout, rate=rate, workload_options=options
    )


def smallest_settings(space: Space, these: Draws) -> dict[str, Any]:
    """Return the lowest value to try for a random three quarters of the system's numeric settings.

    The values come from the system's `variations`. With short timeouts and low thresholds, more happens in a
    run.
    """
    numeric = {
        name: values
        for name, values in sorted(space.described.variations.items())
        if values and all(type(number) in (int, float) for value in values for number in _listed(value))
    }
    return {name: min(values, key=_listed) for name, values in numeric.items() if these.sometimes(0.75)}


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _phases(space: Space, these: Draws) -> list[Interference]:
    """Draw network rules by which the phases of a protocol often reach only a minority of the nodes.

    The first phase reaches a bare majority.
    """
    longest = round(these.spread(0.4, 1.2) * SECOND)
    chains = space.vocabulary.chains()
    if not chains or these.sometimes(0.1):
        return [Interference("minority", _rare(space, these), 0.7, longest=longest)]
    first, *later = these.choice(chains)
    shares = {kind: these.choice([0.1, 0.1, 0.3, 0.7]) for kind in later}
    shares[later[-1]] = these.choice([0.6, 0.8, 0.9])  # so that the first phase is needed again and again
    return [
        Interference("majority", first, 1.0, longest=longest),
        *(Interference("minority", kind, share, longest=longest) for kind, share in shares.items()),
    ]


def _saved(space: Space, these: Draws) -> list[Interference]:
    """Draw network rules by which a partition delays some types of message instead of dropping them.

    Most cases get no such rules.
    """
    if "reorder" not in space.faults or not these.sometimes(SAVED):
        return []
    cues: tuple[Cue, ...] = these.choice([("turns",), ("turns", "anyone", "later")])
    share = these.choice([0.3, 1.0])
    kinds = [kind for kind, _ in space.vocabulary.messages if these.sometimes(0.6)]
    return [Interference("save", kind, share, cues=cues) for kind in kinds]


def with_adversary(case: RunSpec, rules: list[Interference], these: Draws) -> RunSpec:
    if not rules:
        return case
    pause = round(these.spread(0.06, 0.25) * SECOND)
    adversary = Adversary(tuple(rules), pause, round(case.plan.duration * SECOND))
    network = replace(case.environment.network, adversary=adversary)
    return replace(case, environment=replace(case.environment, network=network))


def _rare(space: Space, these: Draws) -> str:
    """Draw a type of message. Rare types are favoured, since they carry a protocol's decisions."""
    return these.weighted([(kind, most**-0.5) for kind, most in space.vocabulary.messages])


def _losses(space: Space, these: Draws) -> list[Interference]:
    """Draw a network rule that drops most messages of one type. The list may also be empty.

    If a common type is dropped, such as heartbeats, the system has to recover again and again. If a rare type
    is dropped, the protocol's decisions reach only a few nodes.
    """
    how = these.weighted([("common", 6.0), ("rare", 2.0), ("none", 2.0)])
    if how == "none" or "lossy" not in space.faults:
        return []
    if how == "common":
        kind = these.weighted([(kind, most**4) for kind, most in space.vocabulary.messages])
        return [Interference("drop", kind, these.choice([0.6, 0.85, 0.95]), by_round=True)]
    return [
        Interference("drop", _rare(space, these), round(these.uniform(0.5, 0.8), 2), these.sometimes(0.3))
    ]


def _delays(space: Space, these: Draws) -> list[Interference]:
    """Draw network rules that delay some types of message by about as long as a timeout.

    The protocol rounds that different nodes have started then overlap.
    """
    share = these.choice([0.0, 0.3, 0.6]) if "reorder" in space.faults else 0.0
    return [
        Interference("delay", kind, 1.0, these.sometimes(0.5), round(these.spread(0.03, 0.5) * SECOND))
        for kind, _ in space.vocabulary.messages
        if these.sometimes(share)
    ]


def stale_messages(space: Space, these: Draws, *, copied: bool, crashing: bool) -> list[Interference]:
    """Draw which types of message the network holds back, and on which events it delivers them.

    Rare types are favoured, since they carry a protocol's decisions.
    """
    if "reorder" not in space.faults:
        return []
    cues = these.weighted(CUE_SETS)
    if crashing and these.sometimes(NEXT_INCARNATION_PROBABILITY):
        cues = these.choice([("restarts",), CUES])
    copied = copied and "duplicate" in space.faults
    share = these.uniform(0.8, 1.0) if copied else these.uniform(0.15, 0.5)
    usual = median(most for _, most in space.vocabulary.messages)
    rules = [
        Interference(
            "copy" if copied else "hold", kind, round(share * min(1, usual / most) ** 0.5, 2), cues=cues
        )
        for kind, most in space.vocabulary.messages
        if these.sometimes(0.9)
    ]
    if "partition" in space.faults and these.sometimes(MUTED):
        share = these.choice([0.3, 0.6])
        longest = round(these.spread(0.2, 1.2) * SECOND)
        rules += [Interference("mute", rule.type, share, longest=longest) for rule in rules]
    return rules


def _with_faults(
    space: Space, case: RunSpec, cluster: Cluster, faults: list[PlannedFault], duration: float
) -> RunSpec:
    """Return the case with these faults in place of its own, on a fast network.

    Faults that the system or the cluster doesn't support are left out.
    """
    allowed = tuple(
        planned
        for planned in sorted(faults, key=lambda fault: fault.instant)
        if planned.fault in space.faults
        and space.faults[planned.fault].minimum_nodes <= len(cluster.nodes)
        and possible(space.faults[planned.fault], planned, cluster)
    )
    latency = min(case.environment.network.latency, SECOND // 200)
    most = space.workloads[case.workload].most_operations
    return replace(
        case,
        plan=replace(case.plan, duration=round(duration, 3), faults=allowed),
        rate=round(min(case.rate, most / duration), 2),
        environment=replace(case.environment, network=Network(latency, 2 * latency)),
        overrides=(),
        crash_points=(),
    )
