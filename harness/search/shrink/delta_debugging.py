"""Delta debugging of lists, written as generators.

A pass of the shrinker is a generator. It yields candidates, simplest first, and is sent the index of the
first one that still fails, or None. The caller runs the candidates, possibly in parallel. Items are removed
in the order of Zeller and Hildebrandt's ddmin (Simplifying and Isolating Failure-Inducing Input, 2002),
without its tests of subsets: everything at once, then halves, quarters and so on. Each round starts from the
end, since what comes after a failure did not cause it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from itertools import compress
from typing import Any, TypeAlias, TypeVar

from msgspec.structs import replace

from ...spec.run_spec import RunSpec

Steps: TypeAlias = Generator[Iterable[RunSpec], int | None, None]
"""Yields candidates; is sent the index of the first that fails, or None."""

Choice: TypeAlias = Generator[Iterable[RunSpec], int | None, RunSpec]
Item = TypeVar("Item")


def thin(items: Sequence[Item], rebuild: Callable[[Sequence[Item]], RunSpec], *, least: int = 1) -> Steps:
    """Yield cases built from ever fewer `items`, and keep each removal after which the case still fails.

    Items are removed in ever smaller chunks, down to chunks of `least` items.
    """
    kept = list(items)
    size = len(kept)
    while kept and size >= least:
        end = len(kept)
        while end > 0:
            spans = [(max(0, stop - size), stop) for stop in range(end, 0, -size)]
            found = yield (rebuild([*kept[:start], *kept[stop:]]) for start, stop in spans)
            if found is None:
                break
            end, stop = spans[found]
            del kept[end:stop]
        size = (size + 1) // 2 if size > 1 else 0


def thinning(part: str, group: Callable[[Any], object] | None = None) -> Callable[[RunSpec, object], Steps]:
    """Return a shrinking pass that removes items from the list `part` of a case, such as its operations.

    With `group`, items with the same group are removed together. The remaining items keep their order.
    """

    def steps(case: RunSpec, _facts: object) -> Steps:
        items = getattr(case, part) or ()
        groups = [group(item) for item in items] if group else range(len(items))

        def rebuild(kept: Sequence[object]) -> RunSpec:
            return replace(case, **{part: tuple(compress(items, map(set(kept).__contains__, groups)))})

        if group is None or len(set(groups)) > 1:
            yield from thin(list(dict.fromkeys(groups)), rebuild)

    return steps


def first_failing(case: RunSpec, candidates: Iterable[RunSpec]) -> Choice:
    """Try candidates, and return the first that still fails, or else the case itself."""
    cases = list(candidates)
    found = yield cases
    return case if found is None else cases[found]


def descend(case: RunSpec, simpler: Callable[[RunSpec], Iterable[RunSpec]]) -> Choice:
    """Repeatedly move to the first of `simpler(case)` that still fails, and return the case that is left."""
    while (found := (yield from first_failing(case, simpler(case)))) is not case:
        case = found
    return case


def reseeded(case: RunSpec, number: int) -> RunSpec:
    """Return the case under another seed. Seeds are small, so that the shrunk case has a small one."""
    return replace(case, seed=number if number < case.seed else number + 1)


def under_seeds(cases: Iterable[RunSpec], seeds: int) -> Iterator[RunSpec]:
    """Yield each case, followed by itself under that many other seeds."""
    for case in cases:
        yield case
        for number in range(seeds):
            yield reseeded(case, number)


def with_other_seeds(steps: Steps, seeds: int) -> Steps:
    """Wrap a pass so that it also tries each candidate under other seeds.

    A removed item may have been what made two messages race. Another seed can restore such a race.
    """
    try:
        batch = next(steps)
        while True:
            found = yield under_seeds(batch, seeds)
            batch = steps.send(None if found is None else found // (seeds + 1))
    except StopIteration:
        return
