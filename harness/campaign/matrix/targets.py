"""Lists the seeded bugs that `bugs --matrix` looks for, and the backends on which each can be found."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...backends.capabilities import is_simulated
from ...errors import UsageError
from ...plugins import registry

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from splitbrain.systems.system import Bug, System

ONLY_SIMULATED = ("LIVE",)
"""Kinds of violation that a run of real processes can't prove."""


class Target(NamedTuple):
    """A seeded bug to search for, together with any other seeded bugs that it needs in order to show."""

    system: str
    bugs: tuple[Bug, ...]

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the bugs."""
        return tuple(bug.name for bug in self.bugs)

    @property
    def verdicts(self) -> tuple[str, ...]:
        """The kinds of violation that count as detecting the bug."""
        return tuple(dict.fromkeys(kind for bug in self.bugs for kind in bug.verdicts))

    @property
    def is_faithful(self) -> bool:
        """Whether the "bug" changes no code, but runs a correct protocol under faults beyond its claims."""
        return not any(bug.changes for bug in self.bugs)

    def can_be_found_on(self, backend: str) -> bool:
        """Return whether the bug can show on a backend. Some need a simulation."""
        is_provable = not set(self.verdicts).issubset(ONLY_SIMULATED)
        is_allowed = all(bug.options.get("on", backend) == backend for bug in self.bugs)
        return is_simulated(backend) or (is_provable and is_allowed)


def targets(systems: Sequence[str], only: Collection[str] = ()) -> list[Target]:
    """Return the seeded bugs of these systems, or if `only` is given, those with these names or numbers.

    Raises:
        UsageError: there is no such system, or none of them has such a bug.
    """
    found: dict[tuple[str, frozenset[str]], Target] = {}
    missing = set(only)
    names = []
    for name in systems:
        system: type[System] = registry.find("systems", name).value
        known = {bug.name: bug for bug in system.bugs}
        for bug in system.bugs:
            names.append(bug.name)
            if only and not {bug.name, bug.number} & set(only):
                continue
            missing -= {bug.name, bug.number}
            target = Target(name, (bug, *(known[other] for other in bug.needs)))
            found.setdefault((name, frozenset(target.names)), target)
    if missing:
        raise UsageError(f"There is no bug {min(missing)!r}; known are {', '.join(names) or 'none'}.")
    return list(found.values())
