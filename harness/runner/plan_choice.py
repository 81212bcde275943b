"""Chooses the fault plan of a run: the one that the user names, that of a seeded bug, or a random one."""

from __future__ import annotations

import contextlib
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND
from splitbrain.systems.system import Bug, System, find_bug

from .. import parts
from ..backends.capabilities import (
    OWN_CLIENT,
    OWN_FILES,
    STEPS,
    can,
    is_adapter,
    is_simulated,
)
from ..errors import UsageError
from ..faults.base import Fault, check_usable, not_tolerated
from ..faults.claims import default_faults, implied_weather, needs_of
from ..faults.crash_points import faults_at_crash_points
from ..faults.kinds.partition import Partition
from ..faults.lookup import find_fault, roles_to_hit
from ..faults.plan import Plan, read_plan, validate_plan
from ..faults.random_plan import draw_plan
from ..faults.rooms import rooms_of
from ..faults.scenes.planner import Abilities, Planner
from ..faults.steering import Timing, read_steering
from ..faults.targets import Cluster, split_aim
from ..judging.repeats.longer_faults import SLACK_SECONDS
from ..judging.rules.facts import EXACT, MEASURED, claims_to_serve
from ..plugins import registry
from ..plugins.source_files import source_of
from ..spec.record import read_record
from ..spec.resolve import resolve
from ..store.directory import RunDirectory, is_run
from ..support.server_settings import UPGRADE_TO
from .deployment import may_mount

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ..spec.options import RunOptions
    from ..spec.run_spec import RunSpec


@contextlib.contextmanager
def blaming_faults(faults: Mapping[str, Fault]) -> Iterator[None]:
    """Report an exception from a user-defined fault in this block as an error in that fault's code."""
    with contextlib.ExitStack() as stack:
        for fault in faults.values():
            stack.enter_context(registry.answering_for(type(fault)))
        yield


def named_bugs(system: type[System], names: Sequence[str]) -> list[Bug]:
    """Return the seeded bugs with these names or numbers, and any others that they need in order to show.

    Raises:
        UsageError: the system has no such bug.
    """
    named = [_bug(system, name) for name in names]
    # A bug that can't be exposed alone brings its companions: they form one target.
    needed = [_bug(system, name) for bug in named for name in bug.needs]
    return list({bug.name: bug for bug in [*named, *needed]}.values())


def _bug(system: type[System], name: str) -> Bug:
    """Return a seeded bug of a system.

    Raises:
        UsageError: it has no such bug. The message lists its bugs, and names the system that has this one.
    """
    try:
        return find_bug(system, name)
    except ValueError as error:
        owners = [owner for owner in registry.names("systems") if _has_bug(owner, name)]
        hint = f" {' and '.join(owners)} {'has' if len(owners) == 1 else 'have'} {name!r}." if owners else ""
        raise UsageError(f"{error}{hint}") from error


def _has_bug(system: str, name: str) -> bool:
    try:
        return any(name in (bug.name, bug.number) for bug in registry.find("systems", system).value.bugs)
    except UsageError:
        return False  # an unrelated installed system that fails to load


def _default_faults(
    system: type[System], spec: RunSpec, seconds: float, lacks: Collection[str]
) -> tuple[dict[str, Fault], dict[str, Fault]]:
    """Choose the faults for a run in which the user has named none: those that it must have, and may have."""
    nodes = len(spec.members)

    def possible(names: Sequence[str]) -> dict[str, Fault]:
        found = _named(system, names, beside=system).items()
        return {
            name: fault
            for name, fault in found
            if _possible(fault, system, spec.on, nodes) and needs_of(fault, system).isdisjoint(lacks)
        }

    if "faults" in system.defaults:
        return possible(system.defaults["faults"]), {}
    claimed = possible([*system.tolerated(), *implied_weather(system)])
    required, optional = default_faults(claimed, nodes=nodes, seconds=seconds, seed=spec.seed)
    return possible(required), possible(optional)


def implied_faults(settings: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the faults that a run's settings imply: `upgrade` if they name a version to upgrade to."""
    return ("upgrade",) if UPGRADE_TO in settings else ()


def _named(system: type[System], names: Sequence[str], beside: type | None = None) -> dict[str, Fault]:
    found = {name: find_fault(system, name, beside=beside) for name in names}
    return {entry.reference if entry.file else name: entry.make() for name, entry in found.items()}


def _possible(fault: Fault, system: type[System], on: str, nodes: int) -> bool:
    if fault.minimum_nodes > nodes:
        return False
    try:
        check_usable(fault.name, fault, on, system)
    except UsageError:
        return False
    return True


def check_all_usable(faults: Mapping[str, Fault], on: str, system: type[System]) -> None:
    for name, fault in sorted(faults.items()):
        check_usable(name, fault, on, system)


def choose_plan(
    options: RunOptions,
    system: type[System],
    bugs: Sequence[Bug],
    spec: RunSpec,
    *,
    time_limit: float,
    lacks: Collection[str],
) -> Plan:
    """Return a run's fault plan: the one that `--plan` names, or its seeded bug's, or else a random one."""
    if options.plan is not None:
        if options.faults is not None or options.time_limit is not None:
            raise UsageError("A plan sets the faults and the duration; leave out --faults and --time-limit.")
        return named_plan(system, options.plan)
    if bugs and options.faults is None:
        plan = plan_of(system, bugs[0])
        if options.nodes is not None:
            _check_fits(plan, bugs[0], spec)
        return plan if options.time_limit is None else replace(plan, duration=options.time_limit)
    if options.faults is None:
        faults, optional = _default_faults(system, spec, time_limit, lacks)
    else:
        faults, optional = _named(system, options.faults), {}
    faults |= _named(system, implied_faults(spec.settings))
    if not faults:
        return Plan(seed=spec.seed, duration=time_limit, recovery=0.0)
    check_all_usable(faults, spec.on, system)
    planner = planner_for(system, spec, faults | optional, Random(f"plan/{spec.seed}"))
    if "disks" in lacks:
        planner.abilities = planner.abilities._replace(at_crash_points=())
    planner.timings = _timings(planner.faults, options.fault_interval)
    ends_under_faults = system.defaults.get("end_under_faults")
    with blaming_faults(faults):
        is_paced = claims_to_serve(system) and not ends_under_faults
        plan = draw_plan(planner, duration=time_limit, seed=spec.seed, paced=is_paced, optional=optional)
    if options.faults is None and "faults" not in system.defaults:
        unclaimed = plan.fault_names & {*optional, *implied_weather(system)}
        plan = replace(plan, unclaimed=tuple(sorted(unclaimed)) or UNSET)
    return _ending_under_a_fault(plan) if ends_under_faults else plan


def planner_for(system: type[System], spec: RunSpec, faults: Mapping[str, Fault], random: Random) -> Planner:
    """Return what the scenes of a run are drawn from. Only roles that tolerate some fault are hit."""
    cluster = Cluster(spec.members_of(system), tuple(system.leaders))
    rooms = rooms_of(cluster, system.serves, system.clock_bound)
    roles = roles_to_hit(system)
    rooms = [room for room in rooms if not (roles and room.aim) or room.aim in roles] or rooms
    # A run has few occurrences of each fault, so consecutive seeds begin with consecutive roles.
    first = spec.seed % len(rooms)
    has_disks = can(system, OWN_FILES)
    timing = EXACT if is_simulated(spec.on) else MEASURED
    abilities = Abilities(
        are_servers=can(system, OWN_CLIENT),
        report_effects=can(system, STEPS),
        hold_messages=_possible(Partition(hold=True), system, spec.on, len(spec.members)),
        at_crash_points=faults_at_crash_points(faults, may_mount=may_mount(system, spec))
        if has_disks
        else (),
        untolerated=not_tolerated(system, faults),
        start_together=not is_adapter(system) or parts.roles_start_together(system),
        serving=system.served_by(cluster.members),
        seconds_to_prove=system.recovery + timing.liveness_timeout(system.recovery) / SECOND + SLACK_SECONDS,
    )
    return Planner(faults, [*rooms[first:], *rooms[:first]], system.recovery, random, abilities)


def _timings(names: Iterable[str], interval: float | None) -> dict[str, Timing]:
    """Return for how long each fault is on and off, if its name or `--fault-interval` says so."""
    own = {name: read_steering(name).timing for name in names}
    timings = {name: Timing(on or interval, off or interval) for name, (on, off) in own.items()}
    return {name: timing for name, timing in timings.items() if any(timing)}


def _ending_under_a_fault(plan: Plan) -> Plan:
    """Let a plan's last fault stay on to its end. Later operations could repair what only a retry should."""
    *others, last = plan.faults
    if last.when is None:
        last = replace(last, lasts=round(plan.duration - last.instant, 3), until_served=UNSET)
    elif last.when.until is not UNSET:
        last = replace(last, when=replace(last.when, until=plan.duration))
    return replace(plan, recovery=0.0, faults=(*others, last))


def _check_fits(plan: Plan, bug: Bug, spec: RunSpec) -> None:
    """Raise UsageError if the fault plan of a seeded bug doesn't fit the number of nodes that the user chose.

    The user has not seen that plan, so the message says where it comes from.
    """
    planned = replace(spec, plan=plan)
    resolved = resolve(planned)
    try:
        validate_plan(plan, resolved.faults, resolved.cluster(planned))
    except UsageError as error:
        raise UsageError(
            f"The plan of {bug.name} doesn't fit {len(spec.members)} nodes ({str(error).removesuffix('.')}); "
            "leave out --nodes, or name --faults."
        ) from error


def named_plan(system: type[System], name: str) -> Plan:
    """Return the plan that `--plan` names: a file, a run or `bug:NAME`."""
    return _read_plan(_plan_path(system, name), system)


def _read_plan(path: Path, system: type[System]) -> Plan:
    """Read a plan from a file or a run's directory. References to faults in files are made absolute."""
    if is_run(path):
        return read_record(RunDirectory(path)).spec.plan
    plan = read_plan(path, system.name)
    faults = []
    for entry in plan.faults:
        if split_aim(entry.fault)[1] is not None:
            raise UsageError(
                f"{entry.id}: in a plan, a fault is aimed by its `target` or `links`, not by `@`."
            )
        found = find_fault(system, entry.fault, beside=path)
        faults.append(replace(entry, fault=found.reference) if found.file else entry)
    return replace(plan, faults=tuple(faults))


def plan_of(system: type[System], bug: Bug) -> Plan:
    """Return the fault plan that exposes a bug.

    Raises:
        UsageError: it comes with none.
    """
    return _read_plan(_plan_path(system, f"bug:{bug.name}"), system)


def _plan_path(system: type[System], name: str) -> Path:
    if not name.startswith("bug:"):
        return Path(name)
    bug = _bug(system, name.removeprefix("bug:"))
    if not bug.plan:
        raise UsageError(
            f"The bug {bug.name} of {system.name} comes with no fault plan; choose faults with --faults or "
            "--plan."
        )
    # An inherited bug has its plan beside the base class.
    paths = [Path(source_of(base)).parent / "plans" / bug.plan for base in system.__mro__]
    return next((path for path in paths if path.is_file()), paths[0])
