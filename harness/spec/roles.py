"""Finds out where the roles of a system come from. Most systems declare them in their class."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from .. import parts
from ..backends.capabilities import is_adapter
from ..support.server_settings import AT

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.systems.system import System


@dataclass(frozen=True)
class DeclaredRoles:
    """Supplies the roles of nodes for a system that declares them in its class.

    Subclasses find out those of a compose project or a running system.
    """

    system: Any

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:  # noqa: ARG002  for subclasses
        """Return the settings that record where the roles were found, such as a compose project's ID.

        Roles that are declared in a class need no such settings. A subclass may raise `UsageError`.
        """
        return {}

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:  # noqa: ARG002  as above
        """Return the system with all its roles. For a stored run, `roles` has the role of each node."""
        system: type[System] = self.system
        return system

    def defaults(
        self, workload: str, members: Sequence[Any], settings: Mapping[str, Any], seed: int
    ) -> dict[str, Any]:
        """Return the defaults of a run that depend on its nodes."""
        del workload, members, settings, seed
        return {}


def source_of_roles(system: type, settings: Collection[str] = ()) -> DeclaredRoles:
    """Return the object that supplies a system's roles. `settings` are the names of the run's settings."""
    if is_adapter(system) or AT in settings:
        return parts.role_source(system, settings)
    return DeclaredRoles(system)
