"""`splitbrain shrink RUN` for a run of servers."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from ..errors import INVALID, UNKNOWN
from ..replay.places import offering_this_machine
from ..report.real_search import SHRINKING, render_shrink_step, render_shrunk
from ..search.real.shrink_run import ShrinkStep, shrink_run
from ..search.reproduce_run import violated
from ..shrink.real import DEFAULT_TIME
from .options import emit

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..store.directory import RunDirectory


def shrink_real(directory: RunDirectory, options: Mapping[str, Any], *, json_output: bool) -> int:
    """Shrink the plan of a failing run and print the result; return the exit code."""
    seconds = options["seconds"] or (None if options["runs"] else DEFAULT_TIME)
    kind = violated(directory, options["kind"])
    with offering_this_machine():
        result = shrink_run(
            directory,
            kind,
            seconds=seconds,
            runs=options["runs"],
            output=options["output"],
            on=options.get("on"),
            progress=show_step,
        )
    plan = f"plan:   {result['plan']}\n" if result["plan"] else ""
    others = "".join(f"other bug: {path}\n" for path in result["other_runs"])
    paths = f"{others}{plan}repeat: {result['replay']}"
    emit(json.dumps(result) if json_output else f"{render_shrunk(result)}\n\n{paths}")
    return INVALID if result["repeated"] else UNKNOWN


def show_step(step: ShrinkStep) -> None:
    """Tell the user how one run of a shrink went."""
    if step.number == 1:
        click.echo(SHRINKING, err=True)
    click.echo(render_shrink_step(step), err=True)
