"""`splitbrain check FILE...`: checks history files and stored runs."""

from __future__ import annotations

import json
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from splitbrain.histories import HistoryError

from ..analysis import options as stored
from ..analysis.options import CheckOptions
from ..errors import MILDEST_TO_WORST, USAGE, VALID, UsageError
from ..report.check_progress import showing_steps, telling
from ..report.output_files import Files, with_context, write_files, write_junit
from ..verdict import Verdict, failed
from .check_options import check_options, file_options
from .help import OptionsByTopic
from .options import (
    FILE,
    PATH,
    add_to_job_summary,
    console,
    emit,
    is_verbose,
    jobs_option,
    typed_command,
    verbose_option,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..analysis.batch import Batch
    from ..report.card.parts import Card

MAX_FILES_WITH_PROGRESS = 50


@click.command(cls=OptionsByTopic)
@click.argument("files", nargs=-1, required=True, type=PATH)
@check_options
@file_options
@click.option(
    "--sensitivity",
    is_flag=True,
    help=(
        "Alter each valid history as typical bugs would have, and report how many of those the check catches."
    ),
)
@click.option("--junit", type=FILE, metavar="OUT.xml", help="Write the verdicts as JUnit XML.")
@click.option(
    "--remember",
    is_flag=True,
    help=(
        "Save the options that say how to read FILE, such as --map, and use them for all files of its folder."
    ),
)
@click.option(
    "--together", is_flag=True, help="Check the files as one history, such as one log for each client."
)
@click.option(
    "--show-reading",
    is_flag=True,
    help="Print what each field of the log is taken to mean, as a TOML file for --reading. Check nothing.",
)
@click.option(
    "--follow",
    "follows",
    is_flag=True,
    help="Check a file while it is being written, until a violation or an interrupt.",
)
@jobs_option
@verbose_option
@click.option("--json", "json_output", is_flag=True, help="Print one line of JSON for each file.")
def check(
    files: tuple[Path, ...],
    *,
    remember: bool,
    follows: bool,
    show_reading: bool,
    together: bool,
    certificate: Path | None,
    witness: Path | None,
    dot: Path | None,
    junit: Path | None,
    jobs: int | None,
    json_output: bool,
    **options: Any,
) -> int:
    """Check each FILE: a history, a run, or a folder of them.

    The format is detected from the content: splitbrain's, Jepsen's, Porcupine's, a table, and more;
    docs/histories.md has examples. To read standard input, give a dash as FILE.
    """
    written = Files(certificate, witness, dot, junit)
    asked = CheckOptions(**options, verbose=is_verbose() or any((certificate, witness, dot)))
    show = _as_json if json_output else _as_text
    if remember:
        stored.remember(files[0], asked)
    if show_reading:
        from ..analysis.shown_reading import shown_reading

        if len(files) > 1 or follows or json_output or written != Files():
            raise UsageError("--show-reading takes one file, and can't be combined with other output.")
        text, problem = shown_reading(_opened(files[0]), asked)
        click.echo(text)
        if problem is not None:
            raise problem
        return VALID
    if follows:
        from ..analysis.following import follow
        from ..analysis.pipeline import check_source

        if len(files) > 1 or written != Files():
            raise UsageError("--follow takes one file, and can't be combined with options that write files.")
        verdict = follow(_opened(files[0]), asked, check_source)
        emit(show(verdict))
        return verdict.exit_code
    from ..analysis.batch import find_histories

    batch = find_histories(files)
    if together and len(batch.paths) > 1:
        return _answer_together(batch, asked, written, show)
    if len(batch.paths) > 1:
        return _answer_many(batch, asked, written, jobs, json_output=json_output)
    return answer(batch.paths[0], asked, written, show, json_output=json_output)


def _as_json(verdict: Verdict) -> str:
    add_to_job_summary(lambda: _card_of(verdict), verdict.run)
    return json.dumps(verdict.to_json(), default=str)


def _card_of(verdict: Verdict, *, is_alone: bool = True) -> Card:
    from ..report.card.of_run import card_of

    return card_of(with_context(verdict).stored, typed_command() if is_alone else None)


def _as_text(verdict: Verdict) -> str:
    from ..report.card.of_run import card_of
    from ..report.verdict import render_verdict

    document = with_context(verdict).stored
    cycles = []
    if is_verbose() and verdict.violations and verdict.history is not None:
        from ..report.explanation import further_cycles
        from ..report.text import terminal_width

        cycles = further_cycles(document, verdict.history, terminal_width())
    card = card_of(document, typed_command())
    add_to_job_summary(lambda: card, verdict.run)
    return render_verdict(document, card, verbose=is_verbose(), further=cycles)


def _opened(path: Path) -> Path:
    return Path("/dev/stdin") if str(path) == "-" else path


def answer(
    path: Path, asked: CheckOptions, written: Files, show: Callable[[Verdict], str], *, json_output: bool
) -> int:
    """Check one file or run, print the verdict, write the requested files, and return the exit code."""
    from ..analysis.pipeline import check_source

    path = _opened(path)
    verdict = None
    if path.is_dir():
        from ..commands.which_code import say_which_code

        say_which_code(path, console(), as_it_was=True)
    try:
        written.refuse_mistakes([path])
        with showing_steps() if path.is_dir() else nullcontext():
            verdict = written.named_in(check_source(path, asked, telling))
        if any(result.offers for result in verdict.checks):
            from ..analysis.asking_by_file import ask_by_file

            verdict = ask_by_file(verdict, path)
        emit(show(verdict))
        write_files(written, verdict, path)
    except (UsageError, HistoryError) as error:
        click.echo(f"splitbrain: {error}", err=True)
        if json_output and verdict is None:
            emit(_as_json(failed(str(error), USAGE, str(path))))
        return USAGE
    return verdict.exit_code


def _answer_together(
    batch: Batch, asked: CheckOptions, written: Files, show: Callable[[Verdict], str]
) -> int:
    from ..analysis.several_files import check_together

    if written.certificate is not None:
        raise UsageError("A certificate is about one file: leave out --certificate, or join the files first.")
    written.refuse_mistakes(batch.paths[:1])
    verdict = written.named_in(check_together(batch, asked, telling))
    emit(show(verdict))
    write_files(written, verdict, batch.paths[0])
    return verdict.exit_code


def _answer_many(
    batch: Batch, asked: CheckOptions, written: Files, jobs: int | None, *, json_output: bool
) -> int:
    """Print a line for each file and a total; return the exit code of the worst verdict."""
    from ..analysis.batch import check_batch
    from ..analysis.several_files import OneRun
    from ..report.many import Summary

    def waiting(done: int) -> None:
        click.echo(f"checked {done} of {len(batch.paths)} files", err=True)

    written.refuse_mistakes(batch.paths)
    summary = Summary()
    watch = telling if len(batch.paths) <= MAX_FILES_WITH_PROGRESS else None
    verdicts = check_batch(batch, asked, watch=watch, waiting=waiting, certificates=False, jobs=jobs)
    one_run = OneRun(batch, asked)
    for path, alone in zip(batch.paths, verdicts, strict=True):
        if alone is None:
            summary.leave_out(str(path))
        else:
            verdict = one_run.doubting(alone)
            line = summary.add(str(path), verdict)
            emit(json.dumps(verdict.to_json(), default=str) if json_output else line)
            if verdict.exit_code != VALID:
                add_to_job_summary(partial(_card_of, verdict, is_alone=False), verdict.run)
    if not summary.codes:
        raise UsageError(f"None of the {len(batch.paths)} files is a history; check one alone to see why.")
    if not json_output:
        emit(summary.render())
    if written.junit is not None:
        write_junit(written.junit, summary.documents)
    return max(summary.codes, key=MILDEST_TO_WORST.index)
