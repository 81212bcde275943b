"""Where the roles and clients of a system come from: its own class, a compose project, or endpoints."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from .. import parts
from ..backends.capabilities import NETNS, RUNNING_SYSTEM, can
from ..plugins.local_files import adapter_files
from ..spec.roles import DeclaredRoles
from ..support.server_settings import AT, COMPOSE
from .checks import check_backend, check_methods
from .roles import compose_files

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from splitbrain.systems.system import System

    from ..backends.parts import Clients
    from .launch import Deployment


class RoleSource(DeclaredRoles):
    """An adapter that declares its roles itself."""

    may_mount_unasked: ClassVar[bool] = True
    """Whether its servers may get the faulty disk although no fault needs it."""

    def visible_adapters(self) -> Sequence[Path]:
        """Return the adapter's source files. Its servers may use other files from the same folders."""
        return adapter_files(self.system)

    def check_clients(self, workload: str, functions: Sequence[str]) -> None:
        """Raise `UsageError` unless its clients can perform each operation of a workload."""
        check_methods(self.system, workload, functions)

    def clients(self, options: Mapping[str, Any], deployment: Deployment) -> Clients:  # noqa: ARG002  as above
        """Return the clients of a run with these options of its workload."""
        from .clients import AdapterClients

        return AdapterClients(self.system, deployment)


class ProjectRoles(RoleSource):
    """The services of a compose project, as the roles of its system."""

    may_mount_unasked = False

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:
        from .compose.system import pin_project

        check_backend(self.system, on or NETNS)  # before anything is built
        return {COMPOSE: pin_project(self.system, settings)[COMPOSE]}

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:
        from .compose.system import with_services

        return with_services(self.system, settings, roles)

    def visible_adapters(self) -> Sequence[Path]:
        """Return none: a container sees only what the compose file mounts."""
        return ()


class ProjectWithoutAdapter(ProjectRoles):
    """A project whose clients are its own commands and health checks, or `--load`."""

    def check_clients(self, workload: str, functions: Sequence[str]) -> None:
        """Do nothing: a project offers only the workloads that it has commands for."""

    def clients(self, options: Mapping[str, Any], deployment: Deployment) -> Clients:
        clients: Clients = self.system.splitbrain_clients(options, deployment)
        return clients

    def defaults(
        self, workload: str, members: Sequence[Any], settings: Mapping[str, Any], seed: int
    ) -> dict[str, Any]:
        from .compose.system import load_options

        return load_options(self.system, workload, members, {**self.system.settings, **settings}, seed)


def role_source(system: type, settings: Collection[str] = ()) -> RoleSource:
    """Return the source of a system's roles. `settings` has the names of those of the run."""
    if AT in settings or can(system, RUNNING_SYSTEM):
        return parts.EndpointRoles(system)
    if not compose_files(system):
        return RoleSource(system)
    from .compose.system import Project

    if issubclass(system, Project):
        return ProjectWithoutAdapter(system)
    return ProjectRoles(system)
