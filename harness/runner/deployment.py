"""Turns the system of a real run into launches, and those into a cluster.

There are four sources of launches: nodes that our runtime steps, Maelstrom programs, the roles of an adapter,
and the endpoints of a running system. `source_of_launches` is the one place that tells them apart.
"""

from __future__ import annotations

import math
import os
import secrets
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from msgspec import structs

from splitbrain.systems.external import OWN_SOCKETS
from splitbrain.systems.program import Program

from ..backends.capabilities import (
    LOCAL,
    NAMESPACES,
    OWN_CLIENT,
    OWN_FILES,
    REMOTE,
    RUNNING_SYSTEM,
    SUPERVISED,
    any_can,
    can,
    has,
    is_simulated,
)
from ..errors import UsageError
from ..faults.base import capabilities_for
from ..faults.kinds.process import PowerCut
from ..maelstrom.system import check_executable, executable_of
from ..maelstrom.workloads import Converging, MaelstromWorkload
from ..plugins import registry
from ..plugins.allowed_code import admit_beside, admit_program
from ..plugins.siblings import siblings_of
from ..running.endpoints import Endpoint
from ..running.names import new_data_name
from ..servers import Servers
from ..servers.builds import AT, UPGRADE_TO, fetch_builds
from ..servers.checks import check_backend
from ..servers.disk_model import disk_model
from ..servers.faults.upgrade import Upgrade
from ..servers.launch import TIMEOUT_SHARE, Deployment, describe
from ..servers.local_files import adapter_files, files_beside, texts_of
from ..servers.role_sources import role_source
from ..servers.roles import roles_of
from ..servers.skip_idle import TRUE_TIME
from ..spec.members import read_settings

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from splitbrain.systems.system import System

    from ..agent.launch import Launch
    from ..backends.parts import Placement, Setup
    from ..backends.process_cluster import ProcessCluster
    from ..spec.resolve import Resolved
    from ..spec.run_spec import Place, RunSpec

OF_THE_SUPERVISOR = ("args", "latency", "latency_dist", "init_timeout")
"""Settings that take effect only where the supervisor runs programs directly."""
NEED_THE_RUNTIME = ("clock-skew", "clock-jump", "hostile-clients")
"""Faults that are injected through the Python runtime around a node."""


@dataclass
class SteppedNodes:
    """Nodes in our runtime, which steps them. It can also be around a library or a program."""

    resolved: Resolved
    spec: RunSpec

    def addresses(self) -> dict[str, str] | None:
        """Return the fixed addresses of some nodes if each needs one of its own, and None if they don't."""
        return None

    def placement(self, run: str) -> Placement:
        """Return where the nodes of the run with this name are."""
        return _placement(self.spec, run, self.addresses())

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        """Return the run with its builds named exactly, and the files beside the system that it runs.

        Raises:
            UsageError: the run can't work, or the user has not allowed what it would run.
        """
        spec, workload = self.spec, self.resolved.workload
        nodes = len(self.resolved.served(spec))
        if issubclass(workload, Converging) and spec.concurrency < nodes:
            raise UsageError(
                f"The workload {workload.name} ends with a read of every node, so --concurrency must be at "
                f"least {nodes}, not {spec.concurrency}."
            )
        return spec, ()

    def files_of_hosts(self, setup: Setup) -> tuple[Path, ...]:
        """Return the user's files that are not uploaded, so that a remote host runs its own copies."""
        from ..backends.hosts.user_code import command_files  # noqa: PLC0415  simulations don't need it

        if setup.config.get("is_shipped"):
            return ()
        named = [file for node in self.resolved.classes.values() for file in command_files(node)]
        return files_beside(named, map(str, named))

    def setup(self, placement: Placement) -> Setup:
        """Return what a cluster at that place runs."""
        from ..backends.process_cluster import stepped  # noqa: PLC0415  simulations don't need it

        del placement
        resolved, spec = self.resolved, self.spec
        shipment = registry.shipped(resolved.system, spec.system)
        watch = (*resolved.leader_notes, *resolved.workload.awaited_notes)
        return stepped(shipment, resolved.members(spec), spec.bugs, watch)


class Programs(SteppedNodes):
    """Maelstrom programs, as children of the supervisor, which is their network and their services."""

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        if executable := executable_of(self.resolved.system):
            check_executable(executable)
            admit_program(executable, self.spec.settings.get("args", ()))
        return super().check()

    def setup(self, placement: Placement) -> Setup:
        from ..backends.client_connections import NodeClients  # noqa: PLC0415  as above
        from ..backends.parts import Setup  # noqa: PLC0415  as above

        resolved, spec, workload = self.resolved, self.spec, self.resolved.workload
        settings = _program_settings(resolved, {**resolved.system.settings, **spec.settings})
        classes: Any = resolved.classes
        launches: dict[str, Launch] = {
            name: {
                "name": name,
                "role": role,
                "protocol": "maelstrom",
                "startup": settings.get("init_timeout", 30),
                "start": [*map(str, classes[role].command), *settings.get("args", ())],
            }
            for name, role, _ in spec.members
        }
        shipment = registry.Shipment("", None)
        if spec.hosts and (file := executable_of(resolved.system)):
            siblings = siblings_of(file, file).values() if file.suffix == ".py" else ()
            shipment = registry.Shipment("", file, (*siblings,))
        config = {
            "names": list(placement.homes),
            "setup": _setup_requests(resolved, spec),
            "strict": issubclass(workload, MaelstromWorkload),
            "latency": settings.get("latency", 0) / 1000,
            "distribution": settings.get("latency_dist", "constant"),
            "is_shipped": shipment.source is not None,
        }
        return Setup(launches, NodeClients(), shipment, config)


@dataclass
class Roles(SteppedNodes):
    """The servers of an adapter, a TOML file or a compose file."""

    system: type[Servers]

    def addresses(self) -> dict[str, str]:
        roles = roles_of(self.system)
        return {name: address for name, role, _ in self.spec.members if (address := roles[role].address)}

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        from ..servers.described import Described  # noqa: PLC0415  it imports an HTTP client

        system, spec, workload = self.system, self.spec, self.resolved.workload
        builds = fetch_builds(system, spec.settings, over_ssh=bool(spec.hosts))
        if UPGRADE_TO not in (*builds, *spec.settings) and any(
            isinstance(fault, Upgrade) for fault in self.resolved.faults.values()
        ):
            raise UsageError("The fault upgrade needs --upgrade-to, with a program, its folder or an image.")
        spec = self.spec = structs.replace(spec, settings={**spec.settings, **builds})
        disk_model(spec.settings)
        if spec.skip_idle and spec.hosts:
            raise UsageError("Idle time can be skipped only on one machine; over ssh, use --skip-idle 0.")
        check_backend(system, spec.on, len(spec.members), len(spec.hosts))
        role_source(system).check_clients(workload.name, (*workload.functions, *workload.other_functions))
        for entry in spec.plan.faults:
            if entry.when is not None and not (entry.when.on_disk or entry.when.is_of_chase):
                raise UsageError(
                    f"{entry.id}: a trigger (`when`) can't see what {system.name} sends; use `at`, or wait "
                    "for a call on its disk, such as `fsync *.log`."
                )
        # The nodes have no hosts yet. Any addresses will do to see which files their commands name.
        deployment = self._deployment(
            {name: (f"10.0.0.{at}", f"/{name}") for at, name in enumerate(spec.names, 1)}
        )
        texts = [text for launch in describe(system, deployment).values() for text in texts_of(launch)]
        if isinstance(adapter := deployment.adapter(system), Described):
            texts += [word for node in deployment.cluster(system) for word in adapter.client_words(node)]
        adapters = role_source(system).visible_adapters()
        if files := files_beside(adapters, texts):
            admit_beside(adapters[0], files)
        return spec, files

    def setup(self, placement: Placement) -> Setup:
        from ..backends.hosts.placement import Hosts  # noqa: PLC0415  simulations don't need these
        from ..backends.parts import Setup  # noqa: PLC0415  as above

        assert isinstance(placement, Hosts)
        deployment = self._deployment({node: placement.place_for(node) for node in self.spec.names})
        clients = role_source(self.system).clients(self.spec.workload_options, deployment)
        config = {"watch": self.resolved.workload.awaited_notes, "disk_model": disk_model(self.spec.settings)}
        return Setup(describe(self.system, deployment), clients, registry.Shipment("", None), config)

    def files_of_hosts(self, setup: Setup) -> tuple[Path, ...]:
        texts = [text for launch in setup.launches.values() for text in texts_of(launch)]
        return files_beside(adapter_files(self.system), texts)

    def _deployment(self, places: dict[str, tuple[str, str]]) -> Deployment:
        spec, workload = self.spec, self.resolved.workload
        settings, timeout = {**self.system.settings, **spec.settings}, TIMEOUT_SHARE * spec.operation_timeout
        deployment = Deployment(spec.system, workload.name, settings, timeout, model=workload.model)
        return replace(deployment, nodes=[(name, role, *places[name]) for name, role, _ in spec.members])


UNLIMITED_RATE = 5_000
"""About the most operations a second that the clients of a running system can send."""


class RunningSystem(Roles):
    """The endpoints of a running system. Nothing is launched."""

    def check(self) -> tuple[RunSpec, tuple[Path, ...]]:
        from ..running.settings import admit, endpoints_of  # noqa: PLC0415  few runs need it

        system, spec, workload = self.system, self.spec, self.resolved.workload
        admit(spec.settings)
        if spec.plan.trials or len(spec.members) != sum(role.count for role in roles_of(system).values()):
            raise UsageError("A running system has a node for each --at, and can't have --nodes or trials.")
        for endpoint in endpoints_of(spec.settings) if workload.name != "load" else ():
            schemes = {endpoint.scheme, endpoint.scheme.partition("+")[0]}  # as in postgresql+psycopg://
            if system.schemes and schemes.isdisjoint(system.schemes):
                raise UsageError(
                    f"{endpoint} is no URL of {system.name}, which begins with {'://, '.join(system.schemes)}://."
                )
        role_source(system).check_clients(workload.name, (*workload.functions, *workload.other_functions))
        return spec, ()

    def placement(self, run: str) -> Placement:
        from ..running.placement import Endpoints  # noqa: PLC0415  as above
        from ..running.undo import UndoRecord  # noqa: PLC0415  as above

        del run
        spec = self.spec
        settings = {**self.system.settings, **spec.settings}
        record = UndoRecord(new_data_name(), spec.system, [*spec.endpoints.values()], settings)
        return Endpoints(spec.names, record, {entry.fault for entry in spec.plan.faults})

    def setup(self, placement: Placement) -> Setup:
        from ..backends.parts import Setup  # noqa: PLC0415  as above
        from ..running.placement import Endpoints  # noqa: PLC0415  as above

        assert isinstance(placement, Endpoints)
        hosts = {node: Endpoint.parse(url).host for node, url in self.spec.endpoints.items()}
        deployment = self._deployment({node: (hosts.get(node, ""), "") for node in self.spec.names})
        spec = self.spec
        deployment = replace(
            deployment,
            data_name=placement.record.data_name,
            clients_per_node=math.ceil(spec.concurrency / len(hosts)),
            operations=round((spec.rate or UNLIMITED_RATE) * (spec.plan.duration + spec.plan.recovery)),
        )
        launches: dict[str, Launch] = {
            node.name: {
                "name": node.name,
                "role": node.role,
                "protocol": "own",
                "startup": self.system.startup,
                "up_when": "attached",
                "port": node.port,
            }
            for node in deployment.cluster(self.system)
        }
        clients = role_source(self.system).clients(self.spec.workload_options, deployment)
        return Setup(launches, clients, registry.Shipment("", None), {})


def with_roles(system: Any, settings: Sequence[str], on: str | None) -> tuple[type[System], dict[str, Any]]:
    """Return a system with all its roles, and the settings that fix them. `settings` are as typed.

    Only those of a compose project or a running system are not known yet. Raises UsageError if it can't be
    read or built.
    """
    typed = {name: text for name, _, text in (word.partition("=") for word in settings)}
    source = role_source(system, typed)
    pinned = source.pin(typed, on)
    if not pinned:
        return system, {}
    if AT in pinned:  # the settings are read once the system is known to be a running one
        return source.complete({**typed, **pinned}), pinned
    return source.complete({**read_settings(system, settings, ""), **pinned}), pinned


def with_project(spec: RunSpec) -> RunSpec:
    """Return a run whose compose project, if it has one, is on this machine. It is built only if allowed."""
    pinned = role_source(registry.find("systems", spec.system).value).pin(spec.settings, spec.on)
    return structs.replace(spec, settings={**spec.settings, **pinned})


def load_defaults(
    system: Any, workload: str, members: Sequence[Place], settings: Mapping[str, Any], seed: int
) -> dict[str, Any]:
    """Return the defaults of a run that depend on its nodes: the commands of a compose project."""
    return role_source(system).defaults(workload, members, settings, seed)


def source_of_launches(resolved: Resolved, spec: RunSpec) -> SteppedNodes:
    """Return what checks and launches the nodes of a run.

    Raises:
        UsageError: the run needs programs to be run directly, and its nodes or faults don't allow that.
    """
    system = resolved.system
    if issubclass(system, Servers):
        return (RunningSystem if can(system, RUNNING_SYSTEM) else Roles)(resolved, spec, system)
    why_not, needy = _why_not_direct(resolved, spec), _needs_the_supervisor(resolved, spec)
    if why_not and needy:
        raise UsageError(f"{needy} {why_not}.")
    # A class is evaluated on its host if it can be, since its command may name that host's own paths.
    return (SteppedNodes if why_not or (spec.hosts and not needy) else Programs)(resolved, spec)


def cluster_for(
    resolved: Resolved, spec: RunSpec, directory: Path, more: Collection[str] = ()
) -> ProcessCluster:
    """Return the cluster of a checked run. `directory` gets the nodes' files; `more` are further needs."""
    from ..backends.process_cluster import ProcessCluster  # noqa: PLC0415  as above

    needs = {*capabilities_for(spec.plan, resolved.faults), *more}
    if can(resolved.system, OWN_FILES) and any(
        isinstance(fault, PowerCut) for fault in resolved.faults.values()
    ):
        needs.add("disks")  # only our file system knows what a process has not synced
    if any_can(resolved.classes.values(), OWN_SOCKETS):
        needs.add(OWN_SOCKETS)
    source = source_of_launches(resolved, spec)
    placement = source.placement(directory.parent.name)
    setup = source.setup(placement)
    if spec.hosts:
        from ..backends.hosts.user_code import user_code  # noqa: PLC0415  as above

        placement.user_code = user_code(resolved.classes, source.files_of_hosts(setup))
    else:  # agents on this machine save large files where they belong, instead of sending them
        setup = setup._replace(config={**setup.config, "nodes_folder": str(directory.absolute())})
    return ProcessCluster(
        placement,
        setup,
        directory=directory,
        seed=spec.seed,
        needs=needs,
        skippable=0 if spec.settings.get(TRUE_TIME) else spec.skip_idle,
    )


def may_mount(system: type[System], spec: RunSpec) -> bool:
    """Return whether servers can have the faulty disk, although no fault asks for it.

    Of other hosts that is not known before the run. Without root, only `--on netns` is sure to have the
    namespace that it needs.
    """
    from ..agent.disk.mounts import device_problem  # noqa: PLC0415  only servers need it

    is_root = has(spec.on, NAMESPACES) or (not has(spec.on, REMOTE) and os.geteuid() == 0)
    return (
        can(system, OWN_CLIENT)
        and role_source(system).may_mount_unasked
        and is_root
        and device_problem() is None
    )


def _placement(spec: RunSpec, run: str, addresses: Mapping[str, str] | None) -> Placement:
    from ..backends.hosts.placement import Hosts  # noqa: PLC0415  simulations don't need these
    from ..backends.hosts.ssh import reach  # noqa: PLC0415  as above
    from ..backends.local.placement import Local  # noqa: PLC0415  as above
    from ..backends.netns.placement import Namespaces, on_loopback  # noqa: PLC0415  as above

    if has(spec.on, REMOTE):  # runs of two stores may have one name, and share hosts
        return Hosts(spec.names, reach(spec.hosts), f"{run}-{secrets.token_hex(4)}")
    if has(spec.on, NAMESPACES):
        return Namespaces(spec.names, addresses)
    if spec.on != LOCAL:
        raise UsageError(f"There is no backend {spec.on!r} for a real run; use local, netns or ssh.")
    return Local(spec.names) if addresses is None else on_loopback(spec.names)


def _why_not_direct(resolved: Resolved, spec: RunSpec) -> str:
    """Return why the supervisor can't run these nodes directly, or "" if it can."""
    if is_simulated(spec.on):
        return ""  # the simulator has all that the supervisor has
    for node in resolved.classes.values():
        is_plain = (
            issubclass(node, Program)
            and isinstance(getattr(node, "command", None), tuple | list)
            and all(getattr(node, name) is getattr(Program, name) for name in ("__init__", "step", "launch"))
        )
        if not is_plain:
            return "needs nodes that are all programs, with no Python code of their own"
    return next((f"can't have the fault {name}" for name in NEED_THE_RUNTIME if name in spec.faults), "")


def _needs_the_supervisor(resolved: Resolved, spec: RunSpec) -> str:
    """Name the part of a run that works only where the supervisor runs the programs directly."""
    if can(resolved.system, OWN_FILES):
        return f"The executable {resolved.system.name}"
    if _setup_requests(resolved, spec):
        return f"The workload {resolved.workload.name}"
    changed = _program_settings(resolved, spec.settings)
    return next((f"The setting {name}" for name in OF_THE_SUPERVISOR if name in changed), "")


def _setup_requests(resolved: Resolved, spec: RunSpec) -> Any:
    workload = resolved.workload
    if not issubclass(workload, MaelstromWorkload):
        return ()
    return workload.setup(spec.names, workload().settle(spec.workload_options))


def _program_settings(resolved: Resolved, settings: Any) -> Any:
    """Return the settings if they are Maelstrom's: a custom system may use these names for something else."""
    return settings if can(resolved.system, SUPERVISED) else {}
