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
    """The roles that a class declares. Those of a compose project or a running system are learnt later."""

    system: Any

    def pin(self, settings: Mapping[str, Any], on: str | None) -> dict[str, Any]:  # noqa: ARG002  for subclasses
        """Get what the roles are made of, and return the settings that name it. Raises UsageError."""
        return {}

    def complete(self, settings: Mapping[str, Any], roles: Sequence[str] = ()) -> type[System]:  # noqa: ARG002  as above
        """Return the system with all its roles. `roles` has that of each node of a stored run."""
        system: type[System] = self.system
        return system

    def defaults(
        self, workload: str, members: Sequence[Any], settings: Mapping[str, Any], seed: int
    ) -> dict[str, Any]:
        """Return the defaults of a run that depend on its nodes."""
        del workload, members, settings, seed
        return {}


def source_of_roles(system: type, settings: Collection[str] = ()) -> DeclaredRoles:
    """Return the source of a system's roles. `settings` has the names of those of the run."""
    if is_adapter(system) or AT in settings:
        return parts.role_source(system, settings)
    return DeclaredRoles(system)
