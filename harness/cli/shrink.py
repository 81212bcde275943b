"""`splitbrain shrink RUN|FILE`: the smallest run that still shows the same kind of violation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from ..commands.shrink import KeptCase, ShrinkOptions
from ..commands.shrink import shrink as shrink_failure
from ..errors import INVALID, UNKNOWN
from ..report.real_search import render_shrunk
from .options import PATH, as_json, console, emit, json_option, time_option
from .run_flags import install_option

if TYPE_CHECKING:
    from pathlib import Path

    from ..search.real.results import Shrunk


@click.command()
@click.argument("run", metavar="RUN|FILE", type=PATH)
@click.option("--kind", metavar="K", help="The kind of violation to keep [default: the first of RUN].")
@time_option("Time limit in seconds [default without --runs: 60, for servers 300].")
@click.option(
    "--runs",
    type=click.IntRange(min=1),
    metavar="N",
    help="Stop shrinking after this many runs, instead of after a time limit.",
)
@click.option("--output", type=PATH, metavar="FILE", help="Where to write the smaller replay file or plan.")
@click.option(
    "--on",
    type=click.Choice(["local", "netns"]),
    help="Shrink a run of servers on this machine, in place of its SSH hosts.",
)
@install_option
@json_option
def shrink(run: Path, *, json_output: bool, **options: Any) -> int:
    """Reduce a failing RUN or replay FILE to the smallest one with the same kind of violation.

    From a simulated run it removes nodes, operations, faults and irregular message timing. The result is a
    replay file, with its story and its diagram. The same --runs give the same result.

    A run of servers or Maelstrom programs is repeated with fewer and shorter faults. The result is the
    smallest plan that still fails, and how often it does.
    """
    return show_shrunk(shrink_failure(run, ShrinkOptions(**options), console()), json_output=json_output)


def show_shrunk(result: KeptCase | Shrunk, *, json_output: bool) -> int:
    """Print the result of shrinking, and return the exit code."""
    if isinstance(result, KeptCase):
        case, story = result
        paths = (
            f"story:   {case.files[1]}\ndiagram: {case.files[2]}\nrun:     {case.run}\nrepeat:  {case.replay}"
        )
        emit(as_json(case) if json_output else f"{story}\n{paths}")
        return INVALID
    plan = f"plan:   {result.plan}\n" if result.plan else ""
    others = "".join(f"other bug: {path}\n" for path in result.other_runs)
    paths = f"{others}{plan}repeat: {result.replay}"
    emit(as_json(result) if json_output else f"{render_shrunk(result)}\n\n{paths}")
    return INVALID if result.repeated else UNKNOWN
