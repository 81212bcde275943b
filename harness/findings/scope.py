"""The scope of a known finding: the symptoms and the faults of the bug that the user has accepted.

A known finding *excuses* a failure, which then doesn't fail a test. Failures are grouped coarsely, so that
one bug seldom has two findings. What is excused has to be narrower, or else a lost write after a kill would
excuse every other lost write. A failure outside the scope is a finding of its own:

    mydb-lin-3f9a2c                         known: it needs a kill
    mydb-lin-3f9a2c-without-kill            the same symptom, in a run that had no kill
    mydb-lin-3f9a2c-with-unwritten-value    another symptom

One fault can often take the place of another. A power cut also kills, and a lossy link also keeps messages
from a node. So a bug needs a *group* of faults, which is named after its plainest member. A fault
names its groups in `acts_like`, or else is a group by itself.

A known finding excuses a violation, never a run. It also excuses the *consequences* that its runs had when it
was declared known, such as the stale read after a second leader, but only in runs that have the finding too.
"""

from __future__ import annotations

from functools import cache
from pkgutil import resolve_name
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.values import listed

from ..plugins import registry
from ..support.finding_ids import slug

if TYPE_CHECKING:
    from collections.abc import Iterable

WITH, WITHOUT = "-with-", "-without-"
WRONG_ORDER, UNWRITTEN_VALUE = "wrong-order", "unwritten-value"
_FAULTS_OF_ADAPTERS = {
    "stop": "splitbrain.faults.kinds.process:Stop",
    "upgrade": "splitbrain.servers.faults.upgrade:Upgrade",
}
"""These are not registered, since only adapters of servers have them."""

Need = tuple[str, ...]
"""Groups of faults, of which a bug needs at least one."""


def groups_of(faults: Iterable[str]) -> frozenset[str]:
    """Return the groups to which some faults belong. Of `file.py:name@role`, only the name counts."""
    groups: set[str] = set()
    for fault in faults:
        name = slug(fault.rpartition(":")[2].partition("@")[0])
        groups.update(_acts_like(name) or [name])
    return frozenset(groups)


@cache
def _acts_like(name: str) -> tuple[str, ...]:
    """Ask an installed fault for its groups. A stored run must not make us load a user's file."""
    reference = registry.registered_as("faults", name) or _FAULTS_OF_ADAPTERS.get(name)
    return tuple(resolve_name(reference).acts_like) if reference else ()


class Failure(NamedTuple):
    """The facts about one violation of a run that are compared with a `Scope`."""

    finding: str
    """The ID of its fingerprint."""
    symptom: str
    """`WRONG_ORDER` or `UNWRITTEN_VALUE` for a violation of linearizability, and otherwise empty."""
    faults: tuple[str, ...]
    """The faults that can have caused it."""
    may_follow: bool = False
    """Whether the leading violation of its run may have caused it."""

    @property
    def as_consequence(self) -> str:
        """Its name among the consequences of another finding."""
        return self.finding + (WITH + UNWRITTEN_VALUE) * (self.symptom == UNWRITTEN_VALUE)


class Scope(NamedTuple):
    """A failure is within it if it has one of the `symptoms`, and meets each of the `needs`.

    The needs (("kill",), ("partition", "pause")) ask for a kill, and for a partition or a pause. Without
    `symptoms`, any symptom will do.
    """

    symptoms: tuple[str, ...] = ()
    needs: tuple[Need, ...] = ()
    consequences: tuple[str, ...] | None = None
    """None if they have yet to be found out."""

    def explains(self, other: Failure) -> bool:
        """Return whether a further violation of a run within the scope belongs to the same finding."""
        return other.may_follow if self.consequences is None else other.as_consequence in self.consequences

    def difference(self, failure: Failure) -> str:
        """Return what is added to the ID of a failure outside the scope, or "" for one within it."""
        if self.symptoms and failure.symptom and failure.symptom not in self.symptoms:
            return f"{WITH}{failure.symptom}"
        groups = groups_of(failure.faults).union(failure.faults)  # a user's `needs` may name any fault
        lacking = next(filter(groups.isdisjoint, self.needs), None)
        return f"{WITHOUT}{'-or-'.join(map(slug, lacking))}" if lacking else ""

    @property
    def sentence(self) -> str:
        """Say in which runs a known finding with this scope is excused."""
        also = f" In those runs, the same goes for {listed(self.consequences)}." if self.consequences else ""
        if not self.needs:
            return f"No fault was shown to be needed, so this symptom is excused in every run.{also}"
        needs = ", and ".join(f"a fault like {listed(need, 'or')}" for need in self.needs)
        return f"This symptom is excused only in runs with {needs}.{also}"
