"""Where the roles and clients of a running system come from."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..backends.capabilities import LOCAL
from ..errors import UsageError
from ..servers.adapter import Servers
from ..servers.checks import check_methods
from ..servers.role_sources import RoleSource
from ..servers.roles import compose_files
from ..support.server_settings import CHECK, LOAD
from .clients import RunningClients, RunningLoad
from .settings import pinned
from .system import as_running_system

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.system import System

    from ..backends.parts import Clients
    from ..servers.launch import Deployment


class EndpointRoles(RoleSource):
    """The endpoints of a running system, as the nodes of one role."""

    may_mount_unasked = False

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:
        if not issubclass(self.system, Servers) or compose_files(self.system):
            raise UsageError(
                f"--at needs an adapter, such as postgresql or your own, and {self.system.name} is not an "
                "adapter."
            )
        if on not in (None, LOCAL):
            raise UsageError("A running system is tested from this machine, so leave out --on and --host.")
        return pinned(settings)

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:
        del roles
        return as_running_system(self.system, settings)

    def check_clients(self, workload: str, functions: Sequence[str]) -> None:
        if workload != "load":
            check_methods(self.system, workload, functions, needed=("connect",))

    def clients(self, options: Mapping[str, Any], deployment: Deployment) -> Clients:
        if deployment.workload != "load":
            return RunningClients(self.system, deployment)
        load = deployment.settings[LOAD]
        check = deployment.settings.get(CHECK, "")
        return RunningLoad(options["node"], load, check, deployment.timeout, awaits_setup=False)
