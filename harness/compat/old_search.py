"""What campaigns of earlier releases offered: their own cases (up to 0.9.0), and a digest of the code."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..search.real.progress import Progress
from ..search.real.random_cases import RandomCases
from ..spec.code_identity import identify

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from ..search.real.cases import RealCase
    from ..search.real.space import RealSpace

BLOCK_SEEDS = 100


def case_of(space: RealSpace, seed: int, seconds: float) -> RealCase:
    """Return the case of a seed, in a search without feedback that began with the seed's block."""
    earlier = seed % BLOCK_SEEDS
    source = RandomCases(space, seed - earlier, Progress())
    return [source.next_case(seconds, may_be_heavy=True) for _ in range(earlier + 1)][-1]


def code_digest(files: Iterable[Path]) -> str:
    """Return a digest of this package, of the user's `files`, and of the code that those import."""
    return identify([], files, with_splitbrain=True).digest
