"""Validation, builds and backend selection for runs of unmodified servers (`splitbrain.servers`)."""

from __future__ import annotations

import secrets
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from msgspec import structs

from ..backends.capabilities import LOCAL, NETNS
from ..errors import UsageError
from ..faults.kinds.process import PowerCut
from ..faults.kinds.upgrade import Upgrade
from ..plugins.allowed_code import admit_beside
from ..servers import Servers
from ..servers.builds import UPGRADE_TO, fetch_builds
from ..servers.checks import check_attributes, check_backend, check_methods
from ..servers.launch import Deployment, describe
from ..servers.local_files import adapter_files, files_beside, texts_of

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from splitbrain.systems.system import System

    from ..backends.base import Backend
    from .resolve import Resolved
    from .spec import RunSpec

TIMEOUT_SHARE = 0.9
"""A client library gets this share of the operation timeout, so that its own error is what is recorded."""


def usual_backend(system: type[System]) -> str:
    """Return where a system runs unless `--on` says otherwise."""
    return NETNS if issubclass(system, Servers) else LOCAL


def check_system(system: type[System]) -> None:
    """Check the attributes of an adapter, before a run is made of them. Other systems pass.

    Raises:
        UsageError: one of them is wrong.
    """
    if issubclass(system, Servers):
        check_attributes(system)


def with_builds(resolved: Resolved, spec: RunSpec) -> RunSpec:
    """Fetch the images of a run of servers, and return it with their digests. Other runs are unchanged.

    Raises:
        UsageError: a build was not allowed or can't be had, or an upgrade has none to move to.
    """
    if not issubclass(resolved.system, Servers):
        return spec
    builds = fetch_builds(resolved.system, spec.settings, over_ssh=bool(spec.hosts))
    if UPGRADE_TO not in builds and any(isinstance(each, Upgrade) for each in resolved.faults.values()):
        raise UsageError("The fault upgrade needs --upgrade-to, with a program, its folder or an image.")
    return structs.replace(spec, settings={**spec.settings, **builds})


def implied_faults(system: type[System], settings: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the faults that a run's settings ask for."""
    return (Upgrade.name,) if UPGRADE_TO in settings and issubclass(system, Servers) else ()


def check_servers(resolved: Resolved, spec: RunSpec) -> tuple[Path, ...]:
    """Check a run of servers, and return the files beside the adapter that it uses. Other runs pass.

    Raises:
        UsageError: the adapter is invalid, the user has not allowed one of those files, or the run uses a
            feature that servers don't support.
    """
    system, workload = resolved.system, resolved.workload
    if not issubclass(system, Servers):
        return ()
    from ..servers.described import Described  # noqa: PLC0415  it imports an HTTP client

    check_backend(system, spec.on, len(spec.members), len(spec.hosts))
    check_methods(system, workload.name, (*workload.functions, *workload.other_functions))
    for entry in spec.plan.faults:
        if entry.when is not None and not entry.when.on_disk:
            raise UsageError(
                f"{entry.id}: a trigger (`when`) can't see what {system.name} sends; use `at`, or wait for a "
                "call on its disk, such as `fsync *.log`."
            )
    nodes = [
        (each.name, each.role, f"10.0.0.{number}", f"/{each.name}")
        for number, each in enumerate(spec.members, start=1)
    ]
    deployment = replace(_deployment(resolved, spec), nodes=nodes)
    texts = [text for node in describe(system, deployment).values() for text in texts_of(node)]
    if isinstance(adapter := deployment.adapter(system), Described):
        texts += [word for node in deployment.cluster(system) for word in adapter.client_words(node)]
    adapters = adapter_files(system)
    if files := files_beside(adapters, texts):
        admit_beside(adapters[0], files)
    return files


def server_cluster(resolved: Resolved, spec: RunSpec, options: Mapping[str, Any]) -> Backend:
    """Return the backend for a run of servers; `options` are those of any cluster of processes."""
    from ..backends.netns.cluster import hosts_of  # noqa: PLC0415  simulations don't need these
    from ..backends.netns.network import Network  # noqa: PLC0415  as above
    from ..servers.cluster import ServerCluster, loopback_hosts  # noqa: PLC0415  as above

    network = Network(spec.names) if spec.on == NETNS else None
    if network is not None:
        hosts = hosts_of(network)
    elif spec.on == LOCAL:
        hosts = loopback_hosts(spec.names)
    else:
        from ..backends.hosts.ssh import reach  # noqa: PLC0415  as above

        hosts = list(reach(spec.hosts))
    needs = set(options["needs"])
    if any(isinstance(each, PowerCut) for each in resolved.faults.values()):
        needs.add("disks")  # only our file system knows what a server has not synced
    assert issubclass(resolved.system, Servers)
    return ServerCluster(
        resolved.system,
        resolved.members(spec),
        _deployment(resolved, spec),
        hosts=hosts,
        network=network,
        run=f"servers-{secrets.token_hex(6)}",
        **{**options, "needs": needs},
    )


def _deployment(resolved: Resolved, spec: RunSpec) -> Deployment:
    settings = {**resolved.system.settings, **spec.settings}
    timeout = TIMEOUT_SHARE * spec.operation_timeout
    return Deployment(spec.system, resolved.workload.name, settings, timeout, model=resolved.workload.model)
