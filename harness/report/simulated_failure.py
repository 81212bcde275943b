"""The two explanations of a simulated failure, each as text and as plain data."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Any, NamedTuple

from ..diagnosis.cause.locate import SECONDS, locate
from ..diagnosis.cause.search import DEFAULT_TIME, find_cause
from ..replay.file import Replay, write_replay
from ..replay.replay import record, repeat
from ..support.typed_json import replace_file
from ..verdict import conclude
from .cause import cause_to_json, render_cause
from .cause_page import render_cause_page
from .narrative.render import render_narrative
from .source_lines import located_to_json, render_located
from .spacetime.diagram import render_lamport

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ..spec.run_spec import RunSpec


class Explanation(NamedTuple):
    """The output of `explain` as text and JSON, and a function that renders its page."""

    text: str
    document: dict[str, Any]
    page: Callable[[], str] = str


def by_lines(case: RunSpec, file: Path, seconds: float | None) -> Explanation:
    """Return the story of a failure and the lines to look at; the document is a verdict with more fields."""
    located = locate(case, seconds=seconds or SECONDS)
    hint = f"When it became inevitable: splitbrain explain {shlex.quote(str(file))} --cause"
    verdict = conclude(located.assessment.checks).to_json()
    return Explanation(f"{render_located(located)}\n{hint}", {**verdict, **located_to_json(located)})


def by_cause(
    case: RunSpec, file: Path, seconds: float | None, progress: Callable[[int, float], object]
) -> Explanation:
    """Return the moments at which a failure was decided."""
    cause = find_cause(case, seconds=seconds or DEFAULT_TIME, progress=progress)
    hint = f"Step by step: splitbrain explain {shlex.quote(str(file))} --lines"
    return Explanation(
        f"{render_cause(cause)}\n{hint}", cause_to_json(cause), lambda: render_cause_page(cause, str(file))
    )


def write_failure(case: RunSpec, path: Path) -> tuple[Replay, str]:
    """Write a case as a replay file, with its story and its diagram beside it; return the first two."""
    replayed = record(case)
    write_replay(path, replayed)
    again = repeat(replayed)
    story = render_narrative(again.case, again.outcome, again.assessment)
    replace_file(path.with_suffix(".txt"), story)
    replace_file(path.with_suffix(".svg"), render_lamport(again.case, again.outcome, again.assessment))
    return replayed, story
