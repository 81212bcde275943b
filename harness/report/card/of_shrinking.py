"""The cards of `shrink`: of a small simulated run, and of the small fault plan of a real one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...search.shrink.real import DEFAULT_TIME
from ...steps import LEFT_OUT, MORE_TIME
from ...store.findings.titles import BY_KIND, capitalized
from ...support.durations import seconds_in
from ..shrunk_plans import (
    MAX_FAULTS_LISTED,
    fault_in_words,
    on_ext4,
    size_in_words,
    what_is_needed,
    which_files,
)
from ..text import plural
from .commands import Typed, longer, next_step
from .parts import Card, NextStep, Row, rows_of
from .sentences import without_its_word

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...search.real.results import Shrunk


def card_of_story(title: str, story: str) -> Card:
    """Return the top of the card of a simulated failure, which is told step by step."""
    return Card("INVALID", f"{capitalized(title).removesuffix('.')}.", story=without_its_word(story))


def card_of_shrunk_plan(shrunk: Shrunk, asked: Typed | None = None) -> Card:
    """Return the card of shrinking a real run."""
    title = BY_KIND.get(shrunk.kind, shrunk.kind) if shrunk.kind != "LIN" else "violation of linearizability"
    places = [*rows_of("plan", [shrunk.plan]), *rows_of("other", shrunk.other_runs)]
    if not shrunk.repeated:
        headline = (
            f"The failure ({title}) did not recur in {plural(shrunk.runs, 'run')}, so nothing was shrunk."
        )
        more = asked and asked.changed(
            "--runs",
            LEFT_OUT,
            "--time-limit",
            longer(seconds_in(asked.value_of("--time-limit")) or DEFAULT_TIME),
        )
        return Card("UNKNOWN", headline, steps=[next_step(MORE_TIME, more)], places=places)
    headline = f"{capitalized(title)}, with {size_in_words(shrunk.after, shrunk.faults)}."
    rows = list(plan_rows(shrunk, "--time-limit"))
    return Card("INVALID", headline, rows, [NextStep(command=shrunk.replay)], places)


def plan_rows(shrunk: Shrunk, option: str) -> Iterator[Row]:
    """Yield what shrinking a plan has shown. `option` is the flag that gives it more time."""
    runs = plural(shrunk.runs, "run")
    if not shrunk.repeated:
        yield Row("shrunk", f"no: it did not recur in {runs}; try a longer {option}")
        return
    outlook = (
        "no smaller plan failed reliably" if shrunk.complete else f"a longer {option} may find a smaller plan"
    )
    before = size_in_words(shrunk.before)
    after = size_in_words(shrunk.after, shrunk.faults)
    yield Row(
        "shrunk",
        f"{f'from {before} to {after}' if shrunk.reduced else f'no, still {before}'} ({runs}; {outlook})",
    )
    rate = f"in {shrunk.failed} of {shrunk.of} runs" if shrunk.of else "no time was left to measure how often"
    failed, tried = shrunk.original
    yield Row("fails", rate + f"; the original plan in {failed} of {tried}" * bool(tried and shrunk.reduced))
    unlisted = len(shrunk.faults) - MAX_FAULTS_LISTED
    yield from rows_of("fault", map(fault_in_words, shrunk.faults[:MAX_FAULTS_LISTED]))
    yield from rows_of("fault", [f"and {unlisted} more"] * (unlisted > 0))
    yield from rows_of("needs", [what_is_needed(shrunk)])
    about_files = which_files(shrunk)
    if shrunk.on_ext4 and not about_files:  # only a plan with power cuts is tried on ext4
        about_files = f"No file's lost data was shown to cause the violation. A longer {option} may find one."
    yield from rows_of("disk", [about_files, on_ext4(shrunk)])
