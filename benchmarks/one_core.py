"""Long measurements as many pieces, each on one core, in processes that are started once."""

from __future__ import annotations

import gc
from concurrent.futures import ProcessPoolExecutor, as_completed
from dataclasses import replace
from multiprocessing import get_context
from time import process_time
from typing import TYPE_CHECKING, TypeVar

from splitbrain.search.explore import explore, search_task
from splitbrain.search.generate.space import Limits

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from splitbrain.search.tally import SearchResult

Piece = TypeVar("Piece")
Result = TypeVar("Result")


def side_by_side(work: Callable[[Piece], Result], pieces: Iterable[Piece], jobs: int) -> Iterator[Result]:
    """Yield what the pieces came to, as they end. They are begun in order; after an interrupt no more are."""
    pool = ProcessPoolExecutor(jobs, get_context("spawn"))
    try:
        for done in as_completed([pool.submit(work, piece) for piece in pieces]):
            yield done.result()
    finally:
        pool.shutdown(cancel_futures=True)


def search(system: str, bugs: tuple[str, ...], first: int, seeds: int) -> SearchResult:
    """Explore so many seeds; with bugs, only until one is convicted.

    The result's seconds are those of the processor, so other work on the machine hardly changes them.
    """
    task = replace(search_task(system, (), Limits(), sample=0), bugs=bugs)
    gc.disable()  # as in the workers of a search: garbage is collected between runs
    begun = process_time()
    done = explore(
        task,
        first=first,
        seeds=seeds,
        keep_going=not bugs,
        progress=lambda _tally: gc.collect(0),
    )
    if done.interrupted:
        raise KeyboardInterrupt  # half a search must not count as one that found nothing
    return replace(done, seconds=process_time() - begun)
