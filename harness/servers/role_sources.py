"""Where the roles of a system come from: its own class, or the services of a compose project."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from ..backends.capabilities import NETNS
from .builds import COMPOSE
from .checks import check_backend
from .local_files import adapter_files
from .roles import compose_files

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from splitbrain.systems.system import System


@dataclass(frozen=True)
class RoleSource:
    """A system that declares its roles itself."""

    system: Any
    may_mount_unasked: ClassVar[bool] = True
    """Whether its servers may get the faulty disk although no fault needs it."""

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:  # noqa: ARG002  for subclasses
        """Get what the roles are made of, and return the settings that name it. Raises UsageError."""
        return {}

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:  # noqa: ARG002  as above
        """Return the system with all its roles. `roles` has that of each node of a stored run."""
        system: type[System] = self.system
        return system

    def visible_adapters(self) -> Sequence[Path]:
        """Return the source files beside which its servers may use other files."""
        return adapter_files(self.system)


class ProjectRoles(RoleSource):
    """The services of a compose project, as the roles of its system."""

    may_mount_unasked = False

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:
        from .compose.system import pin_project  # noqa: PLC0415  few systems need it

        check_backend(self.system, on or NETNS, 0, 0)  # before anything is built
        return {COMPOSE: pin_project(self.system, settings)[COMPOSE]}

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:
        from .compose.system import with_services  # noqa: PLC0415  as above

        return with_services(self.system, settings, roles)

    def visible_adapters(self) -> Sequence[Path]:
        """Return none: a container sees only what the compose file mounts."""
        return ()


def role_source(system: type) -> RoleSource:
    """Return the source of a system's roles."""
    if not compose_files(system):
        return RoleSource(system)
    return ProjectRoles(system)
