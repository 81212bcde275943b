"""Adapters for the first release's API for systems, seeded bugs and checkers of notes.

A system had one `node` class and a number of `nodes` instead of roles, and `roles` identified the leader.
Checkers of notes were named in `invariants` and returned a whole result; they are promises now.
"""

from __future__ import annotations

import inspect
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems import system as current
from splitbrain.systems import topology
from splitbrain.systems.properties import Broken, Property, Run

from .forwarding import deprecated

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from splitbrain.systems.contract import BaseNode, Json

MICROSECOND, TIMEOUT, CRASH = 1_000, 0, 13
"""A unit of time and two error codes that the first release offered."""
ROLE = "server"
"""The one role that all nodes of such a system have today."""
RENAMED = {"bears": "tolerates", "one_sided": "tolerates_outsiders"}
REPLACED = {
    **RENAMED,
    **dict.fromkeys(("node", "nodes", "smallest"), "roles"),
    "availability": "serves",
    "invariants": "checked_properties",
}
"""Today's attribute for each old one. Those in `RENAMED` also keep their values."""


@dataclass(frozen=True)
class Role:
    """How to tell from notes which node plays a role; `splitbrain.systems.Leader` replaces it."""

    pattern: current.NotePattern
    rank_by: str | None = None


class Bug(current.Bug):
    """A seeded bug that names one subclass of the node."""

    def __init__(  # noqa: PLR0917  the first release's
        self,
        name: str,
        number: str,
        summary: str,
        source: str,
        verdicts: tuple[str, ...],
        node: type[BaseNode],
        plan: str = "",
        options: Mapping[str, Json] | None = None,
        needs: tuple[str, ...] = (),
    ) -> None:
        super().__init__(name, number, summary, source, verdicts, {ROLE: node}, plan, options or {}, needs)

    @property
    def node(self) -> type[BaseNode]:
        """The node class with the bug in it."""
        return self.changes[ROLE]


class System(current.System):
    """A system of equal nodes."""

    node: ClassVar[type[BaseNode]]
    nodes: ClassVar[int] = 5
    smallest: ClassVar[int] = 1
    availability: ClassVar[str] = "majority"
    one_sided: ClassVar[bool] = False
    invariants: ClassVar[tuple[str, ...]] = ()
    consistency: ClassVar[str] = "linearizable"
    bears: ClassVar[tuple[str, ...]] = current.System.tolerates
    roles: ClassVar[Mapping[str, Any]] = {}

    def __init_subclass__(cls) -> None:
        take_old_attributes(cls)
        super().__init_subclass__()


def add_old_attributes(system: Any) -> None:
    """Add the first release's attributes to a built-in system."""
    role = system.roles[ROLE]
    system.node = role.node
    system.nodes = role.count
    system.smallest = role.least
    system.availability = "majority" if role.count > 1 else "all"
    system.consistency, system.invariants = system.promises[0], system.promises[1:]
    for old, new in RENAMED.items():
        setattr(system, old, getattr(system, new))


def take_old_attributes(cls: Any) -> None:
    """Set today's attributes of a system from the old ones that its class states."""
    own = dict(vars(cls))
    # `roles` exists in both APIs, so only its values tell whether it means what `leaders` means today.
    has_old_roles = own.get("roles") and all(isinstance(role, Role) for role in own["roles"].values())
    if has_old_roles:
        cls.leaders = {
            name: current.Leader(role.pattern.kind, role.pattern.where, role.rank_by)
            for name, role in own["roles"].items()
        }
        del cls.roles
    # Where a class states both forms of an attribute, the new one holds.
    stated = [old for old, new in REPLACED.items() if old in own and (new not in own or has_old_roles)]
    if stated and not issubclass(cls, System):  # importing that class has warned already
        deprecated(f"System.{stated[0]}", f"System.{REPLACED[stated[0]]}", stacklevel=4)
    for old in stated:
        if old in RENAMED:
            setattr(cls, RENAMED[old], own[old])
    if "availability" in stated:
        cls.serves = staticmethod(attrgetter(f"members.{cls.availability}"))
    if "invariants" in stated:
        cls.checked_properties = (cls.consistency, *cls.invariants)
    if hasattr(cls, "node") and any(REPLACED[old] == "roles" for old in stated):
        # A subclass changes only what it states of the role that it inherits.
        role = cls.roles.get(ROLE) or topology.Role(cls.node, cls.nodes)
        fields = {"node": "node", "nodes": "count", "smallest": "least"}
        changes = {new: getattr(cls, old) for old, new in fields.items() if old in own or not cls.roles}
        cls.roles = {ROLE: replace(role, **changes)}


def mutated(system: type[current.System], names: tuple[str, ...]) -> type[BaseNode]:
    """Return the system's node class with the named bugs in it."""
    return current.node_classes(system, names)[ROLE]


def as_property(checker: Any) -> Any:
    """Wrap a checker of notes in a promise. Other classes are returned unchanged."""
    ours = any(base.__module__.startswith("splitbrain.") for base in checker.__mro__)
    if ours or not hasattr(checker, "name") or not callable(getattr(checker, "check", None)):
        return checker
    if "run" in inspect.signature(checker.check).parameters:
        return checker  # a promise without its base class, which is reported later
    deprecated(f"The checker of notes {checker.__qualname__}", "a subclass of splitbrain.systems.Promise")
    attributes = {
        "__module__": checker.__module__,
        "name": checker.name,
        "summary": (checker.__doc__ or checker.name).strip().partition("\n")[0],
        "checker": checker,
    }
    return type(checker.__name__, (_NotesProperty,), attributes)


class _NotesProperty(Property):
    """Calls an old checker of notes, and turns its result into violations that cite those notes."""

    checker: ClassVar[Any]

    def check(self, run: Run) -> Iterator[Broken]:
        result = self.checker().check(run.notes)
        for violation in result.violations:
            lines = violation.evidence.get("notes") or [violation.evidence]
            places = [(line.get("node"), line.get("line")) for line in lines if isinstance(line, dict)]
            notes = [note for own in run.notes.values() for note in own if (note.node, note.line) in places]
            yield Broken(violation.kind, violation.summary, tuple((note, "") for note in notes))
        if result.valid is False and not result.violations:
            yield Broken(self.name.upper(), result.reason, ())

    def check_so_far(self, run: Run) -> Iterator[Broken]:
        return self.check(run)

    def untested(self, run: Run) -> str:
        result = self.checker().check(run.notes)
        return "" if result.valid is True else str(result.reason).removesuffix(".")
