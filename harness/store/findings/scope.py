"""The scope of a known finding: the symptoms, faults and settings of the bug that the user has accepted.

A known finding covers a failure, which then doesn't fail a test. Failures are grouped coarsely, so that one
bug seldom has two findings. What is covered has to be narrower, or else a lost write after a kill would cover
every other lost write. A failure outside the scope is a finding of its own:

    mydb-lin-3f9a2c                         known: it needs a kill
    mydb-lin-3f9a2c-without-kill            the same symptom, in a run that had no kill
    mydb-lin-3f9a2c-with-unwritten-value    another symptom
    mydb-lin-3f9a2c-with-reads-strict       the same symptom, with settings that it was not accepted for

One fault can often take the place of another. A power cut also kills, and a lossy link also keeps messages
from a node. So a bug needs a group of faults, which is named after its plainest member. A fault
names its groups in `acts_like`, or else is a group by itself.

A known finding covers a violation, never a run. It also covers the consequences that its runs had when it was
declared known, such as the stale read after a second leader, but only in runs that have the finding too.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from splitbrain.checkers.values import listed

from ...plugins import registry
from ...support.finding_ids import slug
from .configuration import Configuration, as_part_of_id, in_words
from .shapes import UNWRITTEN_VALUE

if TYPE_CHECKING:
    from collections.abc import Iterable

WITH, WITHOUT = "-with-", "-without-"
_FAULTS_OF_ADAPTERS = {
    "stop": "splitbrain.faults.kinds.process:Stop",
    "upgrade": "splitbrain.servers.faults.upgrade:Upgrade",
}
"""Where to import the faults from that are not in the registry, since only server adapters have them."""

ANY: Final = "any"
Settings = tuple[Configuration, ...] | Literal["any"] | None
"""The configurations that a mark covers. None covers all, like `ANY`, but is not the user's decision."""

Need = tuple[str, ...]
"""A requirement of a bug: the run must have a fault from at least one of these groups of similar faults."""


def groups_of(faults: Iterable[str]) -> frozenset[str]:
    """Return the groups of interchangeable faults to which some faults belong.

    For example, a power cut also counts as a kill. Of `file.py:name@role`, only the name counts.
    """
    groups: set[str] = set()
    for fault in faults:
        name = slug(fault.rpartition(":")[2].partition("@")[0])
        groups.update(_acts_like(name) or [name])
    return frozenset(groups)


@cache
def _acts_like(name: str) -> tuple[str, ...]:
    """Return the faults that an installed fault can stand in for.

    Only installed faults are asked, since a stored run must not make us load a user's file.
    """
    reference = registry.registered_as("faults", name) or _FAULTS_OF_ADAPTERS.get(name)
    return tuple(registry.installed(reference).acts_like) if reference else ()


class Failure(NamedTuple):
    """The facts about one violation of a run that decide whether a known finding covers it."""

    finding: str
    """The ID of the violation's fingerprint."""
    symptom: str
    """`WRONG_ORDER` or `UNWRITTEN_VALUE` for a violation of linearizability, and otherwise empty."""
    faults: tuple[str, ...]
    """The faults that can have caused the violation."""
    may_follow: bool = False
    """Whether the violation may be a mere consequence of the first one in its run's verdict."""
    settings: Configuration | None = None
    """The configuration of its run. It is None for a run of an earlier release, which any mark may cover."""

    @property
    def as_consequence(self) -> str:
        """The name by which a known finding lists this violation as one of its `consequences`."""
        return self.finding + (WITH + UNWRITTEN_VALUE) * (self.symptom == UNWRITTEN_VALUE)


class Scope(NamedTuple):
    """Which failures a known finding covers: those with one of the `symptoms` that meet all the `needs`.

    The needs (("kill",), ("partition", "pause")) ask for a kill, and for a partition or a pause. Without
    `symptoms`, any symptom will do.
    """

    symptoms: tuple[str, ...] = ()
    needs: tuple[Need, ...] | None = None
    """None if not yet found out."""
    consequences: tuple[str, ...] | None = None
    """The IDs of further violations that the finding covers in its runs. None if not yet found out."""
    settings: Settings = None

    def covers(self, settings: Configuration | None) -> bool:
        """Return whether the known finding was accepted for a configuration."""
        return settings is None or not isinstance(self.settings, tuple) or settings in self.settings

    def explains(self, other: Failure) -> bool:
        """Return whether `other`, a further violation in a run with this known finding, is covered too.

        It is covered if it is listed in `consequences`. If those have not been determined, any violation is
        covered that may be a mere consequence of the run's main one.
        """
        return other.may_follow if self.consequences is None else other.as_consequence in self.consequences

    def difference(self, failure: Failure) -> str:
        """Return "" if the known finding covers `failure`, or else a suffix to append to the failure's ID.

        The suffix says how the failure differs, as in "-without-kill" or "-with-unwritten-value".
        """
        if not self.covers(failure.settings):
            return WITH + as_part_of_id(failure.settings or ())
        if self.symptoms and failure.symptom and failure.symptom not in self.symptoms:
            return f"{WITH}{failure.symptom}"
        groups = groups_of(failure.faults).union(failure.faults)  # a user's `needs` may name any fault
        lacking = next(filter(groups.isdisjoint, self.needs or ()), None)
        return f"{WITHOUT}{'-or-'.join(map(slug, lacking))}" if lacking else ""

    @property
    def sentence(self) -> str:
        """A sentence that tells the user in which runs a known finding with this scope covers its symptom."""
        also = f" In those runs, the same goes for {listed(self.consequences)}." if self.consequences else ""
        if self.needs:
            needs = ", and ".join(f"a fault like {listed(need, 'or')}" for need in self.needs)
            faults = f"This symptom is covered only in runs with {needs}.{also}"
        elif self.needs is None:
            faults = "The next search that has its runs finds out which faults the bug needs."
        else:
            faults = f"No fault was shown to be needed, so this symptom is covered under any fault.{also}"
        if self.settings is None and self.needs is None:
            return faults
        return f"{faults} The mark holds {self.settings_in_words}."

    @property
    def settings_in_words(self) -> str:
        """The configurations that are covered, as in "only with reads=stale"."""
        if not isinstance(self.settings, tuple):
            return "with any settings"
        return "only " + ", or ".join(f"with {in_words(settings)}" for settings in self.settings)
