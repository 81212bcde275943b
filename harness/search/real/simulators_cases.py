"""Converts the simulator's cases so that they can run on real processes.

This works for nodes that run on splitbrain's own runtime, which reports their effects. The simulator's cases
find far more bugs than plans that wait for a recovery after each fault. Their clusters are small, their
thresholds low and their keys few, and their faults overlap or strike right after a rare message. All of that
works on processes too. The things that only a simulator can do are replaced by faults:

    a slow or lossy network, slow disks    a fault on all nodes for the whole run
    a crash point                          a fault with a trigger
    old messages that arrive again         duplicates and reordered messages that are seconds late
    a phase that reaches only a minority   a node is cut off right after the first message of the phase

A simulated node computes in no time, but a real one may fall behind for good under short client timeouts and
tiny batches. So such a case tests only safety. Some cases have the usual settings and a light load instead,
and must recover like any run.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND
from splitbrain.systems.external import External
from splitbrain.systems.program import Program

from ...backends.capabilities import FOREIGN, STEPS, can
from ...faults.base import faults_like
from ...faults.kinds.process import Blackout
from ...faults.plan import PlannedFault, Trigger, delayed
from ...faults.scenes.scene import Scene
from ...faults.targets import split_aim
from ..generate.cases import draw, surveyed
from ..generate.chases import draw_chase, has_chase
from ..generate.distributions import draws
from ..generate.space import Limits
from .cases import DENSE, Load, RealCase

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...backends.sim.environment import Interference
    from ...spec.run_spec import RunSpec
    from ..generate.distributions import Draws
    from .space import RealSpace

EXPENSIVE = frozenset({"clocks", "disks"})
"""The capabilities that make a run costly: they need a compiler, or a process for each disk.

That costs as much as all the rest of a run.
"""
EXPENSIVE_PERIOD = 4
"""Only one case in this many keeps the faults that need an `EXPENSIVE` capability."""
CALM_PERIOD, CALM_RATE, CALM_CLIENTS = 4, 30.0, 6
"""One case in `CALM_PERIOD` has the usual settings and a light load, and must show that the system serves.

It has at most `CALM_RATE` operations a second, and `CALM_CLIENTS` clients. Fewer clients could all stay with
followers.
"""
CALM_START = 2.0
"""A case that tests availability has no fault for this many seconds at first.

They show which nodes serve, so that a standby isn't blamed later.
"""
SLOW_NETWORK, SLOW_DISK = SECOND // 200, SECOND // 100
"""Simulated latencies below these need no fault, since real processes take about that long anyway."""
MAX_ADDED, ADDED_SECONDS = 2, 1.0
"""A case gets up to `MAX_ADDED` faults that its search has yet to test, each for `ADDED_SECONDS`."""
LATENESS = (0.1, 3.0)
"""The range of seconds by which old messages may be late."""


def has_simulators_cases(space: RealSpace) -> bool:
    """Return whether the simulator's cases can be run on a system's real processes.

    The nodes must be node classes that run on splitbrain's own runtime, not external programs, so that a
    fault can be triggered by one of their effects.
    """
    system = space.system
    is_plain = not any(issubclass(role.node, External | Program) for role in system.roles.values())
    is_aimed = any(split_aim(name)[1] for name in space.faults)
    return (
        can(system, STEPS) and not can(system, FOREIGN) and is_plain and bool(space.faults) and not is_aimed
    )


def calmed(space: RealSpace, case: RealCase) -> RealCase:
    """Return a case with its rate lowered to `CALM_RATE`, if the search may vary the load.

    At the usual rate, the case would cost as much as ten of the simulator's cases.
    """
    usual = space.usual[case.workload].spec.rate
    return dataclasses.replace(case, rate=CALM_RATE) if space.varies_load and usual > CALM_RATE else case


class SimulatorsCases:
    """Converts the simulator's case of any seed into a case for real processes.

    It first simulates a few runs, to learn which effects the nodes have.
    """

    def __init__(self, space: RealSpace) -> None:
        fixed = space.fixed
        self._faults = {**space.weather, **space.faults}
        limits = Limits(
            fixed.nodes,
            fixed.workload,
            # The simulator's cases have power cuts of all nodes anyway.
            tuple(name for name in self._faults if name != Blackout.name or space.has_named_faults),
            fixed.promises,
            fixed.settings,
            fixed.workload_options,
        )
        self._simulated = surveyed(fixed.system, (), limits)
        # A seeded bug brings the settings under which its own plan works. A search doesn't know them.
        usual = space.usual[space.workloads[0]].spec
        self._timeout = usual.operation_timeout
        self._defaults = {
            name: value for name, value in space.system.settings.items() if name in usual.settings
        }

    def case(self, seed: int, seconds: float, wanted: Sequence[str] = ()) -> RealCase:
        """Return the case of a seed, cut to at most `seconds`, with some of the `wanted` faults added."""
        simulated = self._simulated
        random = draws(seed, "processes")
        is_chase = has_chase(simulated, seed)
        spec = draw_chase(simulated, seed) if is_chase else draw(simulated, seed)
        is_calm = seed % CALM_PERIOD == CALM_PERIOD - 1
        start = min(CALM_START, seconds / 2) if is_calm else 0.0
        duration = round(min(spec.plan.duration, seconds - start), 3)
        faults = [*spec.plan.faults, *_crash_points(spec), *self._environment(spec, random)]
        kept = [
            replace(fault, when=_until(fault.when, duration))
            for fault in faults
            if fault.instant < duration and self._may_have(fault.fault, seed, len(spec.members))
        ]
        possible = [name for name in wanted if self._faults[name].minimum_nodes <= len(spec.members)]
        for name in random.sample(possible, min(len(possible), MAX_ADDED)):
            at = round(random.uniform(0.1, 0.6) * duration, 3)
            kept.append(PlannedFault("", name, round(min(ADDED_SECONDS, duration - at), 3), at))
        if all(fault.when for fault in kept) and (plain := self._cheapest(len(spec.members))):
            # Their triggers may never fire, and a run without any fault tests nothing.
            kept.append(PlannedFault("", plain, round(0.1 * duration, 3), round(0.9 * duration, 3)))
        kept.sort(key=lambda fault: fault.instant)
        if is_calm:
            kept = [delayed(fault, start) for fault in kept]
        load = Load(
            round(start + duration, 3),
            spec.rate,
            spec.concurrency,
            spec.operation_timeout,
            spec.workload_options,
            is_harsh=True,
        )
        settings = {**self._defaults, **spec.settings}
        if is_calm:
            rate = min(spec.rate, CALM_RATE)
            load = load._replace(
                rate=rate, concurrency=CALM_CLIENTS, operation_timeout=self._timeout, is_harsh=False
            )
            settings = {**self._defaults, **simulated.settings}
        sizes = Counter(member.role for member in spec.members)
        return RealCase(
            seed,
            spec.workload,
            ",".join(
                f"{role}={sizes[role] // definition.groups}"
                for role, definition in simulated.described.roles.items()
            ),
            settings,
            is_heavy=False,
            scenes=(Scene(tuple(kept), DENSE),) if kept else (),
            load=load,
        )

    def _cheapest(self, nodes: int) -> str | None:
        outages = faults_like(self._faults, "kill", "pause", "partition")
        return next((name for name in outages if self._may_have(name, 0, nodes)), None)

    def _may_have(self, name: str, seed: int, nodes: int) -> bool:
        fault = self._faults.get(name)
        if fault is None or fault.minimum_nodes > nodes:
            return False
        return EXPENSIVE.isdisjoint(fault.asks) or seed % EXPENSIVE_PERIOD == 1

    def _environment(self, spec: RunSpec, random: Draws) -> Iterator[PlannedFault]:
        network = spec.environment.network
        disk = spec.environment.disk
        duration = spec.plan.duration
        rules: Sequence[Interference] = network.adversary.rules if network.adversary else ()
        actions = {rule.action for rule in rules}

        def throughout(fault: str, **parameters: Any) -> PlannedFault:
            return PlannedFault("", fault, duration, 0.0, target="all", parameters=parameters)

        if network.latency > SLOW_NETWORK or "delay" in actions:
            delay = max(network.latency / SECOND, random.spread(0.005, 0.05))
            yield throughout("slow", delay=round(delay, 4), jitter=round(delay, 4))
        if network.loss or "drop" in actions:
            yield throughout("lossy", loss=network.loss or round(random.uniform(0.1, 0.4), 2))
        # A duplicate that comes late is out of order too.
        late = {"lateness": round(random.spread(*LATENESS), 3)} if "reorder" in self._faults else {}
        if network.duplicate or "copy" in actions:
            yield throughout("duplicate", probability=round(random.uniform(0.3, 1.0), 2), **late)
        if network.reorder or spec.overrides or actions & {"hold", "save"}:
            yield throughout("reorder", probability=round(random.spread(0.05, 0.4), 2), **late)
        if disk.sync >= SLOW_DISK:
            yield throughout("slow-disk", delay=round(disk.sync / SECOND, 4))
        if phases := [rule for rule in rules if rule.action == "minority"]:
            yield from _interrupted_phases(phases, random, duration)


def _crash_points(spec: RunSpec) -> Iterator[PlannedFault]:
    for point in spec.crash_points:
        if point.label != "sync":  # only the simulator can stop between a sync and its report
            when = Trigger(point.label, node=point.node, skip=point.ordinal)
            fault = "power-cut" if point.power else "kill"
            yield PlannedFault("", fault, round(point.lasts / SECOND, 4), when=when, target="triggered")


def _interrupted_phases(
    phases: Sequence[Interference], random: Draws, duration: float
) -> Iterator[PlannedFault]:
    """Yield partitions that each cut a node off just after it has sent a message of a protocol phase."""
    at = random.uniform(0.0, 0.5)
    while at < duration:
        rule = random.weighted([(candidate, candidate.share) for candidate in phases])
        lasts = round(rule.longest / SECOND * random.uniform(0.5, 1.0), 4)
        when = Trigger(f"send {rule.type}", after=round(at, 4), skip=random.randrange(2))
        yield PlannedFault("", "partition", lasts, None, when, "triggered", {"shape": "one-node"})
        at += lasts * random.uniform(0.5, 1.5)


def _until(when: Trigger | None, end: float) -> Trigger | None:
    return replace(when, until=min(when.until, end)) if when and when.until else when
