"""`PlanStatus`: how far each fault of a run has got. The nemesis keeps it, and its callers read it."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .occurrence import ACTIVE, Phase

if TYPE_CHECKING:
    from .crash_points import Series
    from .occurrence import FaultRecord, Occurrence


@dataclass
class PlanStatus:
    """The faults of one run. It is up to date whenever a method of the nemesis has returned."""

    occurrences: dict[str, Occurrence] = field(default_factory=dict)
    """By id, each planned fault and each strike of a series."""
    series: list[Series] = field(default_factory=list)
    strikes: list[Occurrence] = field(default_factory=list)
    """Those of the occurrences that chases have planned."""
    is_acting: bool = False
    """Whether an action on the cluster has yet to be answered."""
    settled: bool = True
    """Whether nothing is under way: no fault on, none about to end, no action open."""
    is_idle: bool = True
    """Whether it is settled, and nothing is planned for a later time. A trigger may still be armed."""

    def in_phase(self, *phases: Phase) -> list[Occurrence]:
        return [each for each in self.occurrences.values() if each.phase in phases]

    @property
    def active(self) -> list[str]:
        """The names of the faults that are on."""
        return [each.entry.fault for each in self.in_phase(*ACTIVE)]

    @property
    def is_done(self) -> bool:
        """Whether every fault that is planned so far is over."""
        return self.is_idle and not self.in_phase(Phase.ARMED)

    @property
    def records(self) -> list[FaultRecord]:
        """The record of each planned fault in plan order, followed by the strikes of series."""
        return [each.record() for each in self.occurrences.values()]
