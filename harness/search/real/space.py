"""The search space on real processes: the options that may vary, given the system and the user's choices."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

from splitbrain.systems.external import OWN_SOCKETS, External
from splitbrain.systems.program import Program

from ...backends.capabilities import ONE_WORKLOAD, OWN_CLIENT, UNDESCRIBED, any_can, can, is_adapter
from ...errors import UsageError
from ...faults.base import Fault, Room, check_size, check_usable
from ...faults.claims import WEATHER, implied_weather, implies_crash_stop, needs_of
from ...faults.kinds.connections import strikes_for
from ...faults.kinds.process import Blackout, CrashStop, Kill, PowerCut
from ...faults.lookup import find_fault
from ...faults.rooms import rooms_of
from ...faults.targets import split_aim
from ...plugins import registry
from ...runner.deployment import may_mount
from ...runner.plan_choice import implied_faults, planner_for
from ...runner.prepare import Prepared, RunOptions, prepare
from ...servers.faults.administration import Maintenance
from ...support.server_settings import names_running_system

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from random import Random

    from splitbrain.systems.system import System

    from ...faults.scenes.planner import Planner


OTHER_SIZE = 5
"""A cluster of three nodes in Python is also tried with this many, unless its role is `fixed`."""


@dataclass(frozen=True)
class RealSpace:
    """What a search on real processes may vary.

    `fixed` holds the options that the user gave, with `faults` and `plan` unset.
    """

    fixed: RunOptions
    system: type[System]
    workloads: tuple[str, ...]
    rooms: Mapping[str | None, Sequence[Room]]
    """The possible fault targets, by the value of `--nodes`. The first is the system's usual size."""
    variations: Mapping[str, Sequence[Any]]
    faults: Mapping[str, Fault]
    usual: Mapping[str, Prepared]
    """A run without faults of each workload, which has its usual rate and number of clients."""
    varies_load: bool
    may_mount: bool = False
    """Whether the faulty file system can be mounted, so that kills can aim at crash points too."""
    weather: Mapping[str, Fault] = field(default_factory=dict)
    """The faults, such as loss or delay, that may stay on all nodes for long.

    A search can pass without them.
    """
    final: Mapping[str, Fault] = field(default_factory=dict)
    """The fault `crash-stop`, if the system must survive it only because it tolerates `kill`.

    See `dead_nodes.py`. A search can pass without having tested this fault.
    """
    has_named_faults: bool = False
    """Whether the user chose the faults, so that none may be left out."""

    @property
    def has_own_ports(self) -> bool:
        """Whether the nodes choose their ports themselves, so that a run needs its hosts alone."""
        classes = self.usual[self.workloads[0]].resolved.classes.values()
        return is_adapter(self.system) or any_can(classes, OWN_SOCKETS)

    @property
    def has_own_io(self) -> bool:
        """Whether the nodes may use any file or port of this machine, as another cluster may too."""
        usual = self.usual[self.workloads[0]]
        wraps_code = any(issubclass(node, External | Program) for node in usual.resolved.classes.values())
        is_foreign = is_adapter(self.system) or usual.resolved.uses_maelstrom or wraps_code
        return is_foreign and not (
            usual.spec.is_of_compose_project or usual.spec.hosts or usual.spec.endpoints
        )

    def without(self, lacks: Collection[str]) -> RealSpace:
        """Return the space without the faults that need a capability which a host `lacks`."""
        faults = {**self.weather, **self.faults}
        gone = [name for name, fault in faults.items() if not needs_of(fault, self.system).isdisjoint(lacks)]
        return replace(self.without_faults(gone), may_mount=self.may_mount and "disks" not in lacks)

    def without_faults(self, names: Collection[str]) -> RealSpace:
        """Return the space without some faults."""
        faults = {name: fault for name, fault in self.faults.items() if name not in names}
        weather = {name: fault for name, fault in self.weather.items() if name not in names}
        return replace(self, faults=faults, weather=weather)

    @property
    def tasks(self) -> list[str]:
        """The names of the faults that are maintenance tasks, such as compaction."""
        return [name for name, fault in self.faults.items() if isinstance(fault, Maintenance)]

    @property
    def outage_faults(self) -> list[str]:
        """The names of the faults that only keep nodes away from the others, so that those fall behind."""
        return [name for name, fault in self.faults.items() if fault.makes_outage]

    @property
    def has_outages(self) -> bool:
        """Whether some nodes can be kept away for long, while the others serve."""
        return bool(self.outage_faults) and all(room.spare for room in next(iter(self.rooms.values())))

    @property
    def is_cluster(self) -> bool:
        """Whether the system is several nodes of one role."""
        return len(self.system.roles) == 1 and len(next(iter(self.rooms.values()))[0].nodes) > 1

    @property
    def pairs(self) -> list[frozenset[str]]:
        """The pairs of faults that can be on together, since one of the two lets others overlap it."""
        return [
            frozenset(pair)
            for pair in combinations(self.faults, 2)
            if any(self.faults[name].overlaps for name in pair)
        ]

    def planner(self, random: Random, nodes: str | None = None) -> Planner:
        """Return what the scenes of `splitbrain run` are drawn from, for some size or else the usual one."""
        spec = next(iter(self.usual.values())).spec
        planner = planner_for(self.system, spec, {**self.weather, **self.faults}, random)
        return replace(planner, rooms=self.rooms.get(nodes) or next(iter(self.rooms.values())))

    def title(self, fault: str) -> str:
        """Return the name of a fault for a reader, without the path of its file."""
        steering = fault.removeprefix(split_aim(fault)[0])
        return {**self.final, **self.weather, **self.faults}[fault].name + steering


def open_space(options: RunOptions) -> RealSpace:
    """Return what a search on real processes may vary. Options that the user left unset are varied."""
    if names_running_system(options.settings):
        raise UsageError(
            "`explore` starts a new cluster for each run, so it can't have --at, which names a system that "
            "is already running. Use `splitbrain run` or a campaign."
        )
    fixed = replace(options, faults=None, plan=None)
    quiet = replace(fixed, faults=(), seed=0)
    first = prepare(quiet)
    system = first.resolved.system
    spec = first.spec
    is_program = can(system, ONE_WORKLOAD)
    workloads = (spec.workload,) if options.workload or is_program else system.workloads
    if options.bugs:  # the bug's own comes first
        workloads = tuple(dict.fromkeys((spec.workload, *workloads)))
    sizes = [options.nodes]
    if options.nodes is None and not is_program and not options.hosts:
        sizes += map(str, _other_sizes(system, len(spec.members)))
    clusters = {size: prepare(replace(quiet, nodes=size)) for size in sizes}
    usual = {name: prepare(replace(quiet, workload=name)) for name in workloads}
    # Workers have a pace of their own. More load would only be a backlog, for which each run has to wait.
    has_own_pace = is_program or any(run.resolved.workload.awaited_notes for run in usual.values())
    faults = _faults(options.faults, first)
    return RealSpace(
        fixed=replace(fixed, on=spec.on),
        system=system,
        workloads=tuple(workloads),
        rooms={
            size: rooms_of(prepared.resolved.cluster(prepared.spec), system.serves, system.clock_bound)
            for size, prepared in clusters.items()
        },
        variations={
            name: values
            for name, values in sorted(system.variations.items())
            if name in system.settings and name not in (*spec.settings, "preemption", "split_reads")
        },
        faults=faults,
        weather=_weather(faults, first, may_add=options.faults is None),
        final=_final(faults, first, usual) if options.faults is None else {},
        has_named_faults=options.faults is not None,
        usual=usual,
        varies_load=options.rate is None and options.concurrency is None and not has_own_pace,
        may_mount=may_mount(system, spec),
    )


def _faults(asked: Sequence[str] | None, run: Prepared) -> dict[str, Fault]:
    """Return the faults that were asked for, or else those that the system tolerates and that can work."""
    system = run.resolved.system
    faults = {}
    named = (*_claimed(system), *strikes_for(system, run.spec.on)) if asked is None else asked
    if asked is None and PowerCut.name in named and len(run.spec.members) > 1:
        named = (*named, Blackout.name)
    for name in (*named, *implied_faults(run.spec.settings)):
        found = find_fault(system, name, beside=system if asked is None else None)
        fault: Fault = found.make()
        try:
            check_usable(name, fault, run.spec.on, system)
            check_size(name, fault, len(run.spec.members))
        except UsageError:
            if asked is not None:
                raise
        else:
            faults[found.reference if found.file else name] = fault
    return faults


def _weather(faults: Mapping[str, Fault], run: Prepared, *, may_add: bool) -> dict[str, Fault]:
    """Return the faults that a case may keep on all nodes for a long time: loss, delay and slow disks.

    Such a fault is included if it is among `faults`. With `may_add`, it is also included if the system's
    claims imply that it is tolerated. A fault that is confined to some roles is left out.
    """
    system = run.resolved.system
    weather = {}
    for name in WEATHER:
        if name in faults or (may_add and name in implied_weather(system)):
            fault = find_fault(system, name).make()
            with suppress(UsageError):
                check_usable(name, fault, run.spec.on, system)
                check_size(name, fault, len(run.spec.members))
                if type(fault) is registry.find("faults", name).value:  # or it is confined to some roles
                    weather[name] = fault
    return weather


def _final(faults: Mapping[str, Fault], run: Prepared, usual: Mapping[str, Prepared]) -> dict[str, Fault]:
    """Return `{"crash-stop": fault}` if cases may end by killing a node for good, or else an empty dict.

    They may if the system tolerates `kill`, and under some workload that implies that it must also survive a
    node that never returns.
    """
    system = run.resolved.system
    is_implied = Kill.name in faults and implies_crash_stop(
        system,
        run.resolved.members(run.spec),
        has_final_operations=all(other.resolved.workload.has_final_operations() for other in usual.values()),
    )
    if not is_implied or CrashStop.name in faults or system.defaults.get("end_under_faults"):
        return {}
    return {CrashStop.name: find_fault(system, CrashStop.name).make()}


def _claimed(system: type[System]) -> tuple[str, ...]:
    usual = system.defaults.get("faults")
    if usual is not None and not usual and can(system, UNDESCRIBED):
        return ("partition",)  # nothing is known of an executable; this is the one fault that Maelstrom has
    return tuple(dict.fromkeys((*system.tolerated(), *(usual or ()))))


def _other_sizes(system: type[System], usual: int) -> Sequence[int]:
    """Return the numbers of nodes that a search tries besides the `usual` one.

    A server may be built for three nodes, and take any two for a majority. So its adapter has to name them.
    """
    if can(system, OWN_CLIENT):
        sizes = getattr(system, "other_sizes", ())
        if sizes and len(system.roles) > 1:
            raise UsageError(
                f"The `other_sizes` of {system.name} don't say which of its roles should grow. Remove them, "
                "and search another size with --nodes."
            )
        return [size for size in sizes if size != usual]
    is_resizable = usual == 3 and [role.fixed for role in system.roles.values()] == [False]
    return [OTHER_SIZE] if is_resizable else []
