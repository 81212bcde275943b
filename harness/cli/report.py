"""`splitbrain report RUN...`: a run or a history as a page for a browser."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from splitbrain.histories import HistoryError
from splitbrain.histories.directories import holds_history

from ..analysis.options import CheckOptions
from ..commands.which_code import say_which_code
from ..errors import USAGE, VALID, UsageError
from ..plugins.allowed_code import CODE
from ..report.history_report import write_history_report
from ..report.issue.folder import ISSUE, write_issue
from ..report.run_page import write_report
from ..store.directory import RunDirectory
from ..store.recognise import is_run
from .check_options import check_options
from .help import OptionsByTopic
from .options import PATH, console, emit, refuse_options, share_option

if TYPE_CHECKING:
    from pathlib import Path


@click.command(cls=OptionsByTopic)
@click.argument("runs", nargs=-1, required=True, metavar="RUN...", type=PATH)
@check_options
@click.option(
    "--issue",
    type=PATH,
    metavar="DIR",
    help="Write a bug report for the system's maintainers into DIR instead: Markdown, and the files"
    " that reproduce the bug.",
)
@click.option("--kind", metavar="K", help="The kind of violation that --issue is about [default: the first].")
@share_option
@click.option("--json", "json_output", is_flag=True, help="Print one line of JSON for each run.")
def report(
    runs: tuple[Path, ...],
    *,
    issue: Path | None,
    kind: str | None,
    shared: tuple[str, ...],
    json_output: bool,
    **options: Any,
) -> int:
    """Write report.html into the directory of each RUN: one file that opens in a browser, with no network.

    It holds the verdict and its proof, sanity checks, measurements, and a timeline of operations, faults,
    leaders and notes. The exit code is 0 if it was written, whatever the verdict.

    RUN may also be a Jepsen store or a history file, which is checked first, with the options of `check`.
    The page of a file is written beside it, as FILE.report.html.
    """
    asked = CheckOptions(**options)
    if asked != CheckOptions() and (stored_run := next(filter(is_run, runs), None)):
        raise UsageError(
            f"{stored_run} is a run, which records how it is checked; those options are for a history."
        )
    if issue is not None:
        if len(runs) > 1:
            raise UsageError("--issue takes one run: a report is about one bug.")
        withheld = write_issue(RunDirectory(runs[0]), issue, kind, shared, partial(click.echo, err=True))
        for sentence in withheld.sentences():
            click.echo(sentence, err=True)
        if any(name.startswith(f"{CODE}/") for name in withheld.left_out):
            click.echo(f"To pass such a file on, copy it to its place in {issue}.", err=True)
        path = issue / ISSUE
        document = {"run": str(runs[0]), "report": str(path), "valid": False}
        emit(json.dumps(document) if json_output else str(path))
        return VALID
    if kind is not None:
        raise UsageError("--kind is for --issue; the page shows every violation.")
    refuse_options(["--share"], "is for --issue; the page stays on this machine")
    code = VALID
    for run in runs:
        say_which_code(run, console(), as_it_was=True)
        try:
            is_history = not is_run(run) and (run.is_file() or (run.is_dir() and holds_history(run)))
            path, verdict = (
                write_history_report(run, asked) if is_history else write_report(RunDirectory(run))
            )
        except (UsageError, HistoryError) as error:
            code = USAGE
            click.echo(f"splitbrain: {error}", err=True)
            continue
        document = {"run": str(run), "report": str(path), "valid": verdict["valid"]}
        emit(json.dumps(document) if json_output else str(path))
    return code
