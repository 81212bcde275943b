"""`splitbrain check FILE...`: decide histories from anywhere, and runs of ours anew."""

from __future__ import annotations

import json
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from time import monotonic
from typing import TYPE_CHECKING, Any

import click

from splitbrain.checkers.budget import Budget, BudgetExceeded
from splitbrain.histories import HistoryError
from splitbrain.histories.errors import NoHistoryError
from splitbrain.histories.text_numbers import are_numbers_told_as_text
from splitbrain.histories.time_order import starts_over

from .. import registry
from ..errors import INVALID, UNKNOWN, USAGE, VALID, UsageError
from ..store.directory import RunDirectory, is_run
from ..verdict import Verdict, conclude, failed
from .deciding import Asked, deciding_options
from .many import Judged, answer_many, choose
from .options import emit
from .output_files import Decided, Files, file_options, write_files
from .readings import read_as_stated, stated_beginning, with_reading
from .remembered import recall, write_down
from .waiting import advice, telling

if TYPE_CHECKING:
    from collections.abc import Callable

    from splitbrain.checkers.beginnings import Beginning
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

FEW = 50
"""Of so many files each tells how far its check is; of more, the lines of those that are done do."""


@click.command()
@click.argument("files", nargs=-1, required=True, type=click.Path(path_type=Path))
@deciding_options
@file_options
@click.option(
    "--sensitivity",
    is_flag=True,
    help="Simulate bugs in each valid history, and tell how many of them would have been caught.",
)
@click.option(
    "--junit",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="OUT.xml",
    help="Write the verdicts as a test report for CI systems.",
)
@click.option(
    "--remember",
    is_flag=True,
    help="Write down beside the FILE how it is read, for all files of its folder.",
)
@click.option(
    "--follow",
    "follows",
    is_flag=True,
    help="Check a file that still grows, until a violation or an interrupt.",
)
@click.option("--json", "json_output", is_flag=True, help="Print one JSON object a file, each on one line.")
def check(
    files: tuple[Path, ...],
    *,
    remember: bool,
    follows: bool,
    certificate: Path | None,
    witness: Path | None,
    dot: Path | None,
    junit: Path | None,
    json_output: bool,
    **options: Any,
) -> int:
    """Check each FILE: a history, a run, or a folder of them.

    The format of a history is told by its content: splitbrain's, Jepsen's, Porcupine's, a table, and more;
    docs/histories.md has a recipe for each. - is standard input.
    """
    written = Files(certificate, witness, dot, junit)
    wanted = asked(options)
    if remember:
        write_down(files[0], wanted)
    if follows:
        from .follow import follow  # noqa: PLC0415  see the lazy imports below

        if len(files) > 1 or written != Files():
            raise UsageError("--follow takes one file, and writes none.")
        return follow(_opened(files[0]), wanted, json_output=json_output)

    def show(decided: Decided) -> str:
        from ..report.verdict import render_verdict  # noqa: PLC0415  not needed for --json

        return render_verdict(decided.verdict.to_json())

    chosen = choose(files)
    if len(chosen.paths) > 1:
        from splitbrain.checkers.linearizability import check as _  # noqa: F401, PLC0415  workers copy what is loaded

        few = len(chosen.paths) <= FEW
        judge = partial(_judged, asked=wanted, found=chosen.found, tells=few)
        return answer_many(chosen, judge, written, json_output=json_output)
    return answer(chosen.paths[0], wanted, written, None if json_output else show)


def asked(options: dict[str, Any]) -> Asked:
    """Return what the deciding options ask for."""
    return Asked(**options)


def answer(
    path: Path,
    asked: Asked,
    written: Files,
    show: Callable[[Decided], str] | None,
    document: Callable[[Verdict], dict[str, Any]] = Verdict.to_json,
) -> int:
    """Decide a file or run, show the verdict and write what was asked for; return the exit code.

    Without `show` the verdict is a line of JSON, its `document`.
    """
    written.refuse_mistakes([path])
    path = _opened(path)
    try:
        decided = _decide(path, asked, written.certificate)
    except (UsageError, HistoryError) as error:
        click.echo(f"splitbrain: {error}", err=True)
        if show is None:
            emit(json.dumps(failed(str(error), USAGE, str(path)).to_json()))
        return USAGE
    emit(json.dumps(document(decided.verdict), default=str) if show is None else show(decided))
    return _written(written, decided, path)


def _judged(path: Path, *, asked: Asked, found: frozenset[Path], tells: bool) -> Judged:
    """Decide one of many files."""
    try:
        verdict = _decide(path, asked, None, tells=tells).verdict
    except (UsageError, HistoryError) as error:
        is_history = not (path in found and isinstance(error, NoHistoryError))
        return Judged(str(path), failed(str(error), USAGE, str(path)).to_json(), USAGE, is_history)
    return Judged(str(path), verdict.to_json(), verdict.exit_code)


def _opened(path: Path) -> Path:
    return Path("/dev/stdin") if str(path) == "-" else path


def _written(written: Files, decided: Decided, path: Path) -> int:
    """Write the files that were asked for; return the exit code."""
    try:
        write_files(written, decided, path)
    except UsageError as error:
        click.echo(f"splitbrain: {error}", err=True)
        return USAGE
    return decided.verdict.exit_code


def exit_code(verdict: dict[str, Any]) -> int:
    """Map the document of a verdict to its exit code."""
    valid = verdict["valid"]
    return VALID if valid is True else INVALID if valid is False else UNKNOWN


def _decide(path: Path, asked: Asked, certificate: Path | None, *, tells: bool = True) -> Decided:
    if is_run(path):
        return Decided(_judge(path, asked, certificate))
    asked = recall(path, asked)
    history = read_as_stated(path, asked)
    budget = Budget(asked.timeout, asked.max_memory)
    with telling(path, budget) if tells else nullcontext():
        return _decide_file(path, history, asked, budget, certificate)


def _decide_file(
    path: Path, history: History, asked: Asked, budget: Budget, certificate: Path | None
) -> Decided:
    began = monotonic()
    model, sensitivity = asked.model, None
    try:
        model = model or guess_model(history, path, budget)
    except BudgetExceeded as exceeded:
        result = _unguessed(history, exceeded, asked.method, monotonic() - began)
    else:
        result = decide_history(history, model, asked, budget)
        if result.valid is False and not is_run(path.parent):  # a run's record says how its history is read
            from .reconsider import reconsider  # noqa: PLC0415  only for convictions

            result = reconsider(result, history, model, asked, budget, decide=decide_history)
        elif result.valid is True and asked.order is None and starts_over(history):
            from .reconsider import confirm_by_time  # noqa: PLC0415  only for joined logs

            result = confirm_by_time(result, history, model, asked, budget, decide=decide_history)
        if result.valid == "unknown":
            result = replace(result, reason=f"{result.reason} {advice(result.reason)}".rstrip())
        result = with_reading(result, asked)
        if asked.sensitivity and result.valid is True:
            sensitivity = _sensitivity(history, model, result, budget)
    verdict = conclude(
        [result],
        file=str(path),
        model=model,
        operations=result.operations,
        certificates={result.checker: str(certificate)} if certificate and result.certificate else {},
        sensitivity=sensitivity,
        remarks=history.notes,
    )
    return Decided(verdict, result.certificate, history)


def _unguessed(history: History, exceeded: BudgetExceeded, method: str, seconds: float) -> CheckResult:
    """Return the verdict on a history whose data type took too long to guess."""
    from splitbrain.checkers.linearizability.check import undecided  # noqa: PLC0415  see the lazy imports below

    why = f"{exceeded} was reached while its data type was guessed (--model names it)"
    return undecided(history, why, method, seconds)


def _sensitivity(history: History, model: str, result: CheckResult, budget: Budget) -> dict[str, Any]:
    from splitbrain.checkers.sensitivity.score import measure_sensitivity  # noqa: PLC0415  only when asked for

    found = registry.find("models", model)
    assert result.certificate is not None
    with registry.answering_for(found.value):
        return measure_sensitivity(
            history, found.make(), result.certificate, Random(0), budget=budget
        ).to_json()


def _judge(path: Path, asked: Asked, certificate: Path | None) -> Verdict:
    from ..runner.judge import judge  # noqa: PLC0415  only a run needs it

    if asked != Asked(timeout=asked.timeout, max_memory=asked.max_memory, sensitivity=asked.sensitivity):
        raise UsageError(
            f"{path} is a run, which says itself what it is checked against; "
            f"to decide its history otherwise, give {path / 'history.jsonl'}."
        )
    if certificate is not None:
        raise UsageError(f"{path} is a run: its certificates lie in {path / 'certificates'}.")
    return judge(RunDirectory(path), timeout=asked.timeout, max_memory_mb=asked.max_memory)


def decide_history(
    history: History, model: str, asked: Asked, budget: Budget, start: Beginning | None = None
) -> CheckResult:
    """Run the checker of the data type as asked, with what objects held at first if `start` says it."""
    from splitbrain.checkers.decide import check_history  # noqa: PLC0415  as above
    from splitbrain.checkers.linearizability.check import UNSET  # noqa: PLC0415  as above
    from splitbrain.checkers.models.base import ModelError, ModelMismatch  # noqa: PLC0415  see the lazy imports above

    found = registry.find("models", model)
    try:
        with registry.answering_for(found.value):
            made = found.make()
            start = start or stated_beginning(history, made, asked, budget)
            states = None if start is None else start.states(history, made)
            return check_history(
                history,
                made,
                consistency=asked.consistency,
                assume=asked.assume,
                initial=UNSET if states is None else states.initial,
                initials=() if states is None else states.initials,
                nil_reads=asked.nil_reads,
                failed_cas=asked.failed_cas,
                keyed=asked.keyed,
                budget=budget,
                method=asked.method,
            )
    except (ModelMismatch, ModelError) as error:
        raise UsageError(f"{history.source}: {error}") from error


def guess_model(history: History, path: Path, budget: Budget) -> str:
    """Name the model that a history's operations fit (see `checkers/models/guess.py`).

    Raises:
        BudgetExceeded: the time or the memory is spent.
        UsageError: no model fits; the sentence names the first operation that is too much, and the models.
    """
    from splitbrain.checkers.models import ModelMismatch, choose  # noqa: PLC0415  see the lazy imports above

    try:
        return choose(history, budget)
    except ModelMismatch as mismatch:
        if are_numbers_told_as_text(history):
            raise UsageError(
                f"{path}: {mismatch} If texts stand for numbers: say --numbers text."
            ) from mismatch
        raise UsageError(
            f"{path}: {mismatch} Name a model with --model:"
            f" {', '.join(registry.names('models'))}, or ./file.py:Class."
        ) from mismatch
