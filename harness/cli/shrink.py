"""`splitbrain shrink RUN|FILE`: the smallest run that still shows the same kind of violation."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ..commands.shrink import KeptCase, ShrinkOptions
from ..commands.shrink import shrink as shrink_failure
from ..errors import INVALID, UNKNOWN
from ..report.card.of_shrinking import card_of_shrunk_plan, card_of_story
from ..report.card.parts import NextStep, Row
from ..report.card.text import as_text
from ..store.directory import RunDirectory
from .options import PATH, add_to_job_summary, as_json, console, emit, json_option, time_option, typed_command
from .run_flags import install_option

if TYPE_CHECKING:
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
        places = [Row("story", case.files[1]), Row("diagram", case.files[2]), Row("run", case.run)]
        card = card_of_story(RunDirectory(Path(case.run)).read_verdict().title, story)
        card = card._replace(places=places, steps=[NextStep(command=case.replay)])
    else:
        card = card_of_shrunk_plan(result, typed_command())
    add_to_job_summary(lambda: card)
    emit(as_json(result.case if isinstance(result, KeptCase) else result) if json_output else as_text(card))
    return INVALID if card.word == "INVALID" else UNKNOWN
