"""A Hypothesis strategy that generates cases, and a wrapper of `explore` for code from earlier releases."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from hypothesis import strategies as st

from .explore import explore as search
from .extent import states_of
from .generate.cases import draw
from .generate.distributions import PARTS

if TYPE_CHECKING:
    from ..spec.run_spec import RunSpec
    from .generate.space import Space
    from .tally import SearchResult
    from .task import Task

LARGEST = 2**16 - 1
"""The largest number that a part of a case is drawn from. Hypothesis varies small numbers more."""

features = states_of


def cases(space: Space) -> st.SearchStrategy[RunSpec]:
    """Return a Hypothesis strategy for cases. Each part of a case, such as its load, has its own seed."""
    numbers = st.fixed_dictionaries({part: st.integers(0, LARGEST) for part in PARTS})
    return numbers.map(lambda seeds: draw(space, seeds))


def explore(task: Task, **options: Any) -> tuple[SearchResult, dict[int, RunSpec]]:
    """Return the result of `search.explore`, and the cases that did not pass."""
    result = search(task, **options)
    failing = sorted({*(run.seed for run in result.findings), *result.unrepeated, *result.undecided})
    return result, {seed: result.case(seed) for seed in failing}
