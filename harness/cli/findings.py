"""`splitbrain findings`: lists, marks, merges, splits, shrinks and replays the findings of a store."""

from __future__ import annotations

import json
import shlex
from contextlib import contextmanager
from datetime import UTC, date, datetime
from time import process_time
from typing import TYPE_CHECKING, Any

import click

from ..errors import INVALID, UNKNOWN, VALID, UsageError
from ..findings.catalog import OPEN_STATES, SMALLEST, Finding, find, runs_of, split_off
from ..findings.catalog import findings as findings_of
from ..findings.marks import change_remark
from ..plugins.revisions import commit_of
from ..report import findings as report
from ..report.findings import state_of
from ..store.index import Index, Query
from ..support.typed_json import to_json
from .options import emit, json_option, store_option, time_option
from .runs import open_index
from .which_code import say_which_code

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


MAX_RUNS_LISTED = 10
DEFAULT_SHRINK_SECONDS = 30.0


@contextmanager
def open_findings(store: Path) -> Iterator[tuple[Index, list[Finding]]]:
    """Open the index of a store, and yield it with its findings.

    Raises:
        UsageError: there is no such folder, or its `findings.toml` is invalid.
    """
    with open_index(store) as index:
        yield index, findings_of(index, datetime.now(UTC).date())


def _find(store: Path, name: str) -> Finding:
    with open_findings(store) as (_, found):
        return find(found, name)


def _day(_context: click.Context, _parameter: click.Parameter, text: str) -> date:
    try:
        return date.fromisoformat(text)
    except ValueError as error:
        raise click.BadParameter(f"{text!r} is not a date like 2027-01-31") from error


@click.group(invoke_without_command=True)
@click.option("--system", metavar="NAME", help="Only this system's findings.")
@store_option
@json_option
def findings(store: Path, *, system: str | None, json_output: bool) -> None:
    """List the findings of a store. Failures with the same symptom are one finding.

    ID is a finding's name, or a unique part of it. Marks such as known and fixed are kept in the store's
    findings.toml, which you may edit.
    """
    if click.get_current_context().invoked_subcommand is not None:
        return
    with open_findings(store) as (index, found):
        damaged = index.find(Query(verdict="damaged", system=system))
    found = [each for each in found if system in (None, each.system)]
    if json_output:
        document = {
            "findings": [report.as_document(each) for each in found],
            "damaged": [{"run": each["path"], "reason": each["reason"]} for each in damaged],
        }
        emit(json.dumps(document))
    else:
        emit(report.render_findings(found, damaged, str(store)))


@findings.command()
@click.argument("name", metavar="ID")
@store_option
@json_option
def show(name: str, store: Path, *, json_output: bool) -> None:
    """Show the details of a finding, and the command that reproduces it."""
    with open_findings(store) as (index, found):
        finding = find(found, name)
        runs = runs_of(index, finding, MAX_RUNS_LISTED)
    if json_output:
        emit(json.dumps({**report.as_document(finding), "newest": [each["path"] for each in runs]}))
    else:
        emit(report.render_finding(finding, runs, str(store)))


@findings.command()
@click.argument("name", metavar="ID")
@click.option("--until", callback=_day, required=True, metavar="DATE", help="The last day, like 2027-01-31.")
@click.option(
    "--why", default="", show_default=False, metavar="TEXT", help="A note, such as a ticket number."
)
@store_option
def known(name: str, store: Path, *, until: date, why: str) -> None:
    """Mark a finding as known until a date. After that date it needs attention again."""
    _mark(store, _find(store, name), known_until=until, why=why, fixed_by=None, fixed_at=None)


@findings.command()
@click.argument("name", metavar="ID")
@click.option("--by", "revision", required=True, metavar="REV", help="The commit that fixed it.")
@store_option
def fixed(name: str, store: Path, *, revision: str) -> None:
    """Record which commit fixed a finding. It is reopened if it occurs in code that has that commit."""
    finding, commit = _find(store, name), commit_of(revision, store)
    if commit is None:
        click.echo(
            f"Git has no commit {revision} at {store}, so any later failure reopens the finding.", err=True
        )
    now = datetime.now(UTC).replace(microsecond=0)
    _mark(store, finding, fixed_by=commit or revision, fixed_at=now, known_until=None)


@findings.command()
@click.argument("name", metavar="ID")
@click.argument("others", metavar="ID...", nargs=-1, required=True)
@store_option
def merge(name: str, others: tuple[str, ...], store: Path) -> None:
    """Merge other findings into the first, because they have the same cause."""
    with open_findings(store) as (_, found):
        kept, *gone = [find(found, each) for each in (name, *others)]
    if kept in gone:
        raise UsageError(f"{kept.id} can't be merged with itself.")
    for finding in gone:
        for each in (finding.id, *finding.also):
            change_remark(store, each, same_as=kept.id)
    _show(store, kept.id)


@findings.command()
@click.argument("name", metavar="ID")
@click.argument("what", metavar="RUN|ID...", nargs=-1, required=True)
@store_option
def split(name: str, what: tuple[str, ...], store: Path) -> None:
    """Move some runs of a finding into a new one, or undo a merge."""
    with open_findings(store) as (index, found):
        for each in split_off(index, found, name, what):
            emit(f"{each} is now a separate finding.")


@findings.command()
@click.argument("names", metavar="[ID]...", nargs=-1)
@time_option("Processor seconds per finding.", default=DEFAULT_SHRINK_SECONDS)
@store_option
def shrink(names: tuple[str, ...], store: Path, *, seconds: float) -> None:
    """Shrink the replay files of findings [default: all that need attention].

    Only simulated findings can be shrunk. The results are in the folder `findings` of the store, and each is
    printed with its story and its handlers.
    """
    with open_findings(store) as (_, found):
        chosen = [find(found, each) for each in names] or [
            each for each in found if each.state in OPEN_STATES
        ]
    for finding in chosen:
        if finding.is_simulated:
            try:
                emit(report.render_shrunk(finding, shrink_finding(store, finding, seconds)))
            except UsageError as error:
                if names:
                    raise
                click.echo(f"{finding.id}: {error}", err=True)  # it may have been fixed
        elif names:
            raise UsageError(
                f"{finding.id} was seen on real processes only; "
                f"`splitbrain replay {shlex.quote(str(finding.replay))} --on sim --search` "
                "looks for it in simulation."
            )


@findings.command()
@click.argument("names", metavar="[ID]...", nargs=-1)
@store_option
@json_option
def replay(names: tuple[str, ...], store: Path, *, json_output: bool) -> int:
    """Replay findings on today's code, as a campaign does first [default: all that are open].

    Exit 1: one that needs attention fails. 2: none fails, but one could not be shown to be gone. 0: all are
    gone, or expected.
    """
    from ..campaign.retests import Retest, Tried, is_worth_replaying, replay_finding  # noqa: PLC0415  it simulates

    with open_findings(store) as (_, found):
        chosen = [find(found, each) for each in names] or list(filter(is_worth_replaying, found))
    nights, tried = [], Tried()
    for finding in chosen:
        say_which_code(finding.replay)
        night = replay_finding(store, Retest(finding), tried=tried)
        nights += [night] if night else []
        if not json_output:
            emit(
                f"{finding.id}: {night.words}. {night.reason}"
                if night
                else f"{finding.id}: {state_of(finding)}"
            )
    failed = {name for night in nights for name in (*night.showed, *[night.finding] * night.is_failing)}
    with open_findings(store) as (_, found):
        wanting = {name for each in found if each.state in OPEN_STATES for name in (each.id, *each.also)}
    if json_output:
        emit(json.dumps({"findings": to_json(nights)}))
    elif not chosen:
        emit("No finding is open.")
    if failed & wanting:
        return INVALID
    return UNKNOWN if any(night.finding in wanting for night in nights) else VALID


def shrink_finding(store: Path, finding: Finding, seconds: float) -> Path:
    """Make the replay of a finding that was seen in simulation smaller; return where it is.

    `seconds` are processor time, so that a busy machine gets as far as an idle one.

    Raises:
        UsageError: it doesn't show the finding any more.
    """
    from ..report.simulated_failure import write_failure  # noqa: PLC0415  only shrinking simulates
    from ..shrink.shrinker import shrink as make_small  # noqa: PLC0415  as above
    from .shrink import case_to_shrink  # noqa: PLC0415  as above

    output, case = store / SMALLEST / f"{finding.id}.json", case_to_shrink(finding.replay)
    shrunk = make_small(case, finding.kind, alike=True, seconds=seconds, clock=process_time)
    write_failure(shrunk.case, output)
    if not shrunk.complete:
        again = shlex.join(["splitbrain", "findings", "shrink", finding.id, "--store", str(store)])
        click.echo(f"Stopped after {seconds:g} s; `{again}` continues.", err=True)
    return output


def _mark(store: Path, finding: Finding, **marks: Any) -> None:
    change_remark(store, finding.id, **marks)
    _show(store, finding.id)


def _show(store: Path, name: str) -> None:
    finding = _find(store, name)
    emit(f"{finding.id}: {state_of(finding)}")
