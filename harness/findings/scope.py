"""The scope of a known mark: the symptoms and the faults of the bug that it was made for.

Findings are grouped coarsely, so that one bug seldom has two. A mark has to be narrower, or else a lost write
after a kill would excuse every other lost write. A failure outside the scope is a finding of its own:

    mydb-lin-3f9a2c                         known: it needs a kill
    mydb-lin-3f9a2c-without-kill            the same symptom, in a run that had no kill
    mydb-lin-3f9a2c-with-unwritten-value    another symptom

One fault can often take the place of another. A power cut also kills, and a lossy link also keeps messages
from a node. So a bug needs a *group* of faults, which is named after its plainest member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.values import listed

from ..support.finding_ids import slug

if TYPE_CHECKING:
    from collections.abc import Iterable

WITH, WITHOUT = "-with-", "-without-"
_POWER_CUTS = ("power-cut", "blackout", "strict-power-cut", "lost-sync")
_RESTARTS = ("kill", "stop", "upgrade", "bit-rot", "disk-error", "full-disk", "truncated-file", "wiped-disk")
GROUPS = {
    "power-cut": _POWER_CUTS,
    "kill": (*_RESTARTS, *_POWER_CUTS),
    "partition": ("partition", "lossy", "slow", "reorder", "duplicate", "lost-reply", "connection-reset"),
    "pause": ("pause", "slow-disk"),
    "clock-skew": ("clock-skew", "clock-jump"),
}
"""Any other fault is a group by itself."""

Need = tuple[str, ...]
"""Groups of faults, of which a bug needs at least one."""


def groups_of(faults: Iterable[str]) -> frozenset[str]:
    """Return the groups to which some faults belong. A fault may be named with its file or its role."""
    groups: set[str] = set()
    for fault in faults:
        name = slug(fault.rpartition(":")[2].partition("@")[0])
        groups.update([group for group, members in GROUPS.items() if name in members] or [name])
    return frozenset(groups)


class Failure(NamedTuple):
    """What a mark asks of one violation of a run."""

    finding: str
    """The ID of its fingerprint."""
    symptom: str
    faults: tuple[str, ...]
    """The faults that can have caused it."""


class Scope(NamedTuple):
    """A failure is within it if it has one of the `symptoms`, and meets each of the `needs`."""

    symptoms: tuple[str, ...] = ()
    needs: tuple[Need, ...] = ()

    def difference(self, failure: Failure) -> str:
        """Return what is added to the ID of a failure outside the scope, or "" for one within it."""
        if self.symptoms and failure.symptom and failure.symptom not in self.symptoms:
            return f"{WITH}{failure.symptom}"
        groups = groups_of(failure.faults).union(failure.faults)  # a mark by hand may name any fault
        lacking = next(filter(groups.isdisjoint, self.needs), None)
        return f"{WITHOUT}{'-or-'.join(map(slug, lacking))}" if lacking else ""

    @property
    def sentence(self) -> str:
        """Say which runs a mark with this scope excuses."""
        if not self.needs:
            return "No fault was shown to be needed, so the mark excuses every run with this symptom."
        needs = ", and ".join(f"a fault like {listed(need, 'or')}" for need in self.needs)
        return f"The mark excuses only runs that have this symptom, and {needs}."
