"""The kinds of case, and the order in which seeds take them.

Drawn at random, a kind could be missing from the first twenty seeds. In a fixed order, any few seeds in a row
differ in kind. A kind that does not apply to a system falls back on a more general one.

    dense         many faults of all kinds, in an uneven environment (`faults.py`)
    lasting       few faults, which stay on until a system should have made progress
    scenario      one kind of failure in an otherwise healthy cluster (`scenarios.py`)
    phases        each phase of the protocol reaches another majority or minority (`aimed.py`, as all below)
    stale         old messages arrive again, while nodes restart or leaders change
    starved       one type of message is mostly lost, and others are late
    crashes       nodes repeatedly crash right after one kind of effect
    reconfigured  nodes leave for good; then others restart, and the cluster splits
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, TypeAlias

if TYPE_CHECKING:
    from .distributions import Seed

CaseKind: TypeAlias = Literal[
    "dense", "lasting", "scenario", "phases", "stale", "starved", "crashes", "reconfigured"
]

ORDER: tuple[CaseKind, ...] = (
    *("dense", "phases", "stale", "scenario", "crashes", "phases", "lasting", "scenario", "stale"),
    *("dense", "phases", "reconfigured", "scenario", "starved", "phases", "stale", "scenario"),
)
"""The kinds of case in the order in which seeds take them.

The length is odd, so that runs sampled at every sixteenth seed are of all kinds.
"""


def kind_of(seed: Seed) -> CaseKind:
    """Return which kind of case is generated for a seed. The kinds take turns in a fixed order."""
    return ORDER[(seed if isinstance(seed, int) else seed["scenario"]) % len(ORDER)]
