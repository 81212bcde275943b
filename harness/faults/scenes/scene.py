"""A scene, and the entries that a row of scenes gives a plan.

    main         AAAAAAAAAAAA              DDDD
    second              BBBBBBBBB
    maintenance   mmmmmmmmmmmmmmmm         mmmmm

Each fault has some time to itself, in which it can be seen to take effect. Times are seconds.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from ..crash_points import as_series
from ..plan import delayed
from ..targets import split_aim

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ..base import Fault
    from ..plan import PlannedFault
    from ..targets import Cluster

QUIET_START_SECONDS = 1.0
"""The time before the first fault: long enough for a leader and some operations."""
GAP_SECONDS = 0.3
"""The time of undisturbed work before each scene, once the system serves."""
BLINK_SECONDS = 0.25
SHORTEST_SECONDS, SHORT_SECONDS = 1.0, 2.6
"""The range of how long a short fault lasts."""
ALONE_SECONDS = 0.6
"""For so long a fault is on before an overlapping one begins. By then it has been seen to take effect."""


@dataclass(frozen=True)
class Scene:
    """A main fault and those that overlap it. The main fault comes first, and times count from its start."""

    faults: tuple[PlannedFault, ...]
    name: str
    """What happens in it, such as "contest". One that a search has drawn is named by its length."""
    at_crash_points: bool = False
    """Whether the main fault is injected again and again at calls on the disk, instead of staying on."""
    points: tuple[list[str], ...] = ()
    """The crash points at which the main fault is preferably injected."""
    gap: float | None = None
    """The time without faults that follows it, if that is not `GAP_SECONDS`."""
    is_basic: bool = False
    """Whether a pass needs it (`basics.py`)."""

    @property
    def names(self) -> list[str]:
        """The names of its faults, each once."""
        return list(dict.fromkeys(fault.fault for fault in self.faults))

    @property
    def seconds(self) -> float:
        """The time from its start until its last fault ends."""
        return max(fault.planned_end for fault in self.faults)


def in_a_row(
    scenes: Iterable[Scene], kinds: Mapping[str, Fault], cluster: Cluster
) -> tuple[tuple[PlannedFault, ...], float]:
    """Return the entries of a plan that plays scenes one after another, and when the last one ends.

    The entries get their ids, such as kill-2, and `kill@worker` becomes `kill`.
    """
    entries = []
    numbers: Counter[str] = Counter()
    start = end = QUIET_START_SECONDS
    for place, scene in enumerate(scenes, 1):
        for fault in scene.faults:
            kind = kinds[fault.fault]
            numbers[kind.name] += 1
            entry = replace(
                delayed(fault, start),
                id=f"{kind.name}-{numbers[kind.name]}",
                fault=split_aim(fault.fault)[0],
                scene=(place, scene.name),
                basic=scene.is_basic or UNSET,
            )
            if scene.at_crash_points and fault is scene.faults[0]:
                entry = as_series(entry, kind, cluster, round(entry.planned_end, 3), scene.points)
            entries.append(entry)
        end = start + scene.seconds
        start = end + (scene.gap or GAP_SECONDS)
    return tuple(entries), round(end, 3)
