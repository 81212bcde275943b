"""Where the roles and clients of a running system come from.

A running system is one that somebody else has started. The user names its endpoints as URLs with `--at`,
and an adapter (a subclass of `Servers`) knows how to talk to them. Every run asks a `RoleSource` for its
nodes and clients. The usual one takes them from the adapter's own roles, and this one from the endpoints.

The workload "load" is special: the user's own commands take the place of the adapter's operations.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...backends.capabilities import LOCAL
from ...errors import UsageError
from ...support.server_settings import CHECK, LOAD
from ..adapter import Servers
from ..checks import check_methods
from ..role_sources import RoleSource
from ..roles import compose_files
from .clients import RunningClients, RunningLoad
from .settings import pinned
from .system import as_running_system

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.system import System

    from ...backends.parts import Clients
    from ..launch import Deployment


class EndpointRoles(RoleSource):
    """The endpoints of a running system, as the nodes of one role."""

    may_mount_unasked = False  # we don't start these servers, so they can't be given our faulty disk

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:
        """Check the options, and return the settings to store in place of those that were typed."""
        if not issubclass(self.system, Servers) or compose_files(self.system):
            raise UsageError(
                f"--at needs an adapter, such as postgresql or your own, and {self.system.name} is not an "
                "adapter."
            )
        if on not in (None, LOCAL):
            raise UsageError("A running system is tested from this machine, so leave out --on and --host.")
        return pinned(settings)

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:
        """Return the adapter as a system whose nodes are the endpoints in `settings`."""
        del roles
        return as_running_system(self.system, settings)

    def check_clients(self, workload: str, functions: Sequence[str]) -> None:
        """Raise `UsageError` unless the adapter can connect, and perform each function of the workload."""
        if workload != "load":
            check_methods(self.system, workload, functions, needed=("connect",))

    def clients(self, options: Mapping[str, Any], deployment: Deployment) -> Clients:
        """Return clients that call the adapter, or that run the user's load and check commands."""
        if deployment.workload != "load":
            return RunningClients(self.system, deployment)
        load = deployment.settings[LOAD]
        check = deployment.settings.get(CHECK, "")
        return RunningLoad(options["node"], load, check, deployment.timeout, awaits_setup=False)
