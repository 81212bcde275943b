"""The topology of a system: roles, groups, members, and which members are up.

    roles = {"coordinator": Role(Coordinator, 1), "participant": Role(Participant, 3)}

creates the members `coordinator`, `participant1`, `participant2` and `participant3`. The members of a system
with a single role are `n1`, `n2` and so on. With `groups=2` a role has two groups of `count` members each,
`n1-1` to `n2-3`. Each group decides independently: quorums are counted within groups.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .contract import BaseNode, Json, Member

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence, Sized


@dataclass(frozen=True)
class Role:
    """A kind of node: its class, how many there usually are (`count`), and the fewest that work (`least`).

    A `fixed` role always has `count` members. `settings` are added to the system's own.
    """

    node: type[BaseNode]
    count: int = 1
    groups: int = 1
    least: int = 1
    fixed: bool = False
    settings: Mapping[str, Json] = field(default_factory=dict)


def members_of(
    roles: Mapping[str, Role], settings: Mapping[str, Json], counts: Mapping[str, int] | None = None
) -> tuple[Member, ...]:
    """Return the members of a system. `counts` overrides the number of members per group, by role.

    Raises:
        ValueError: there is no such role, or it can't have that many members.
    """
    counts = counts or {}
    for name, count in counts.items():
        if name not in roles:
            known = ", ".join(roles)
            raise ValueError(f"there is no role {name!r}; there {'are' if len(roles) > 1 else 'is'} {known}")
        role = roles[name]
        if role.fixed and count != role.count:
            raise ValueError(f"the role {name!r} has a fixed size of {role.count}")
        if count < role.least:
            least = "a member" if role.least == 1 else f"{role.least} members"
            raise ValueError(f"the role {name!r} needs at least {least}, not {count}")
    members = []
    single = {name for name, role in roles.items() if counts.get(name, role.count) == role.groups == 1}
    for name, role in roles.items():
        stem = "n" if len(roles) == 1 else name
        count = counts.get(name, role.count)
        # The second member of `worker` must not have the name of the role `worker2`.
        while count > 1 and len(roles) > 1 and not single.isdisjoint(f"{stem}{n + 1}" for n in range(count)):
            stem += "-"
        for group in range(1, role.groups + 1):
            for number in range(1, count + 1):
                member = stem if len(roles) > 1 and count == role.groups == 1 else f"{stem}{number}"
                if role.groups > 1:
                    member = f"{stem}{group}-{number}"
                group_name = f"{name}{group}" if role.groups > 1 else ""
                members.append(Member(member, name, group_name, {**settings, **role.settings}))
    return tuple(members)


class Part:
    """The members of one role, or of the whole system, that are up.

    It counts as true if any of them is up. `all` and `majority` say whether all or most are up, in every
    group if the role has several. `settings` are those of the role.
    """

    def __init__(self, members: Sequence[Member], up: Collection[str]) -> None:
        self.settings = members[0].settings
        self._total = Counter((member.role, member.group) for member in members)
        self._up = Counter((member.role, member.group) for member in members if member.name in up)

    def __bool__(self) -> bool:
        return bool(self._up)

    @property
    def count(self) -> int:
        """The number of members that are up."""
        return self._up.total()

    @property
    def missing(self) -> int:
        """The number of members that are down."""
        return self._total.total() - self._up.total()

    @property
    def any(self) -> bool:
        """Whether some member of each group is up."""
        return all(self._up[group] for group in self._total)

    @property
    def all(self) -> bool:
        """Whether every member is up."""
        return self._up == self._total

    @property
    def majority(self) -> bool:
        """Whether more than half of the members of each group are up."""
        return all(2 * self._up[group] > total for group, total in self._total.items())


class Up:
    """The nodes that are up and connected. `System.serves` gets it, and says whether they are enough.

    It has an attribute for each role. For a role called `server`, `up.server.majority` says whether most
    servers are up, `up.server.all` whether all are, and `up.server.count` how many are. `up.members` answers
    the same questions for all roles together. `up.names` has the names of the nodes that are up.
    """

    def __init__(self, members: Sequence[Member], names: Collection[str]) -> None:
        self._roles = {member.role for member in members}
        self._by_role = members
        self.names = frozenset(names)
        self.members = Part(members, self.names)

    def __getattr__(self, role: str) -> Part:
        if role.startswith("_") or role not in self._roles:
            known = ", ".join(sorted(self._roles))
            raise AttributeError(f"there is no role {role!r}; the roles are: {known}")
        return Part([member for member in self._by_role if member.role == role], self.names)


def is_majority(some: Sized, of: Sized) -> bool:
    """Return whether `some` is more than half the size of `of`."""
    return 2 * len(some) > len(of)


def changed(node: type[BaseNode], changes: Sequence[tuple[str, type[BaseNode]]]) -> type[BaseNode]:
    """Return a node class that combines several bugs, given as pairs of a bug's name and its subclass.

    Raises:
        ValueError: two of them override the same method, so that one would be lost.
    """
    owners: dict[str, str] = {}
    for bug, changed_class in changes:
        for name in _overridden(changed_class, node):
            if owners.setdefault(name, bug) != bug:
                both = f"{owners[name]} and {bug}"
                raise ValueError(f"{both} can't be combined: both bugs change {node.__name__}.{name}")
    bases = tuple(dict.fromkeys(subclass for _, subclass in changes))
    if not bases:
        return node
    return bases[0] if len(bases) == 1 else type("_".join(base.__name__ for base in bases), bases, {})


def _overridden(changed_class: type[Any], node: type[Any]) -> set[str]:
    """Return the names that a subclass, or a class between it and the node, defines itself."""
    line = changed_class.__mro__
    between = line[: line.index(node)] if node in line else ()
    return {name for ancestor in between for name in vars(ancestor) if not name.startswith(("__", "_abc_"))}
