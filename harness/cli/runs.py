"""`splitbrain runs`: the runs of a store: search them, compare two, and remove old ones."""

from __future__ import annotations

import json
import re
import shutil
import time
from contextlib import closing, contextmanager
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

import click

from ..errors import UsageError
from ..report import runs as report
from ..report.runs import describe, differences
from ..report.stored_story import read_story
from ..report.text import plural, render_table
from ..store.directory import RunDirectory, is_run
from ..store.findings.catalog import findings
from ..store.findings.index import VERDICTS, Index, Query
from ..store.findings.lookup import runs_of
from ..store.ignoring import is_store
from ..support.durations import seconds_in
from .options import (
    COUNT,
    PATH,
    ListingGroup,
    all_of,
    emit,
    json_option,
    refuse_options,
    share_option,
    store_option,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

SIZE_UNITS = {"MB": 10**6, "GB": 10**9, "TB": 10**12}
FORMATS = ("text", "json", "junit", "github")


def moment(_context: click.Context, _parameter: click.Parameter, text: str | None) -> str | None:
    """Parse a date, or a time ago such as "7d", as a click callback. Return it as ISO 8601 in UTC."""
    if text is None:
        return None
    # A bare number is refused: it may be a date such as 20261201, or be meant as days.
    seconds = None if text[-1:].isdigit() else seconds_in(text)
    try:
        if seconds is None:
            then = datetime.fromisoformat(text).astimezone(UTC)
        else:
            then = datetime.now(UTC) - timedelta(seconds=seconds)
    except (ValueError, OverflowError) as error:
        raise click.BadParameter(
            f"{text!r} is neither a date like 2026-12-01 nor a span like 12h, 7d or 4w"
        ) from error
    return then.isoformat(timespec="seconds")


def size(_context: click.Context, _parameter: click.Parameter, text: str | None) -> int | None:
    """Parse a size such as "10GB" into bytes, as a click callback."""
    if text is None:
        return None
    match = re.fullmatch(r"(\d{1,9}(?:\.\d+)?)\s*(MB|GB|TB)", text, re.IGNORECASE)
    if match is None:
        raise click.BadParameter(f"{text!r} is not a size like 500MB or 10GB")
    return round(float(match[1]) * SIZE_UNITS[match[2].upper()])


query_options: Callable[[Any], Any] = all_of(
    click.option("--system", metavar="NAME", help="Select only the runs of this system."),
    click.option("--verdict", type=click.Choice(VERDICTS), help="Select only the runs with this verdict."),
    click.option(
        "--kind", metavar="K", help="Select only the runs with this kind of violation, such as LIN."
    ),
    click.option("--workload", metavar="NAME", help="Select only the runs with this workload."),
    click.option("--fault", metavar="NAME", help="Select only the runs with this fault."),
    click.option("--bug", metavar="NAME", help="Select only the runs with this seeded bug."),
    click.option(
        "--since", callback=moment, metavar="WHEN", help="Runs since a date, or in the last 12h, 7d, 4w."
    ),
    click.option(
        "--text",
        metavar="WORDS",
        help="Runs with all these words in their path, title, reason, bugs or findings.",
    ),
)


def require_store(store: Path) -> None:
    """Raise `UsageError` if a store does not exist."""
    if not store.is_dir():
        raise UsageError(f"There is no store {store}; `splitbrain run` makes one, and --store names another.")


@contextmanager
def open_index(store: Path, *, rebuild: bool = False) -> Iterator[Index]:
    """Open the index of a store, up to date.

    Raises:
        UsageError: there is no such folder.
    """
    require_store(store)
    with closing(Index(store)) as index:
        index.refresh(time.time_ns(), rebuild=rebuild)
        yield index


@click.group(cls=ListingGroup, invoke_without_command=True)
@query_options
@store_option
@click.option("--limit", type=COUNT, default=30, help="Maximum runs to list.")
@click.option(
    "--format",
    "form",
    type=click.Choice(FORMATS),
    default="text",
    help="A table, JSON lines, JUnit XML, or GitHub annotations for the runs that did not pass.",
)
@click.option("--rebuild", is_flag=True, help="Read every run again instead of trusting the index.")
@click.option(
    "--exit-code",
    type=int,
    default=0,
    metavar="N",
    help="That of a job's tests. Unless it is 0, the JUnit XML has an error even if all runs passed.",
)
def runs(store: Path, *, limit: int, form: str, rebuild: bool, exit_code: int, **wanted: str | None) -> None:
    """List the runs of a store, the newest first.

    The exit code is 0, whatever the verdicts.
    """
    if click.get_current_context().invoked_subcommand is not None:
        return
    if form in ("junit", "github"):
        refuse_options(["--limit"], f"is not for --format {form}, which has all runs")
    query = Query(**wanted)
    with open_index(store, rebuild=rebuild) as index:
        everything = form in ("junit", "github")
        found = index.find(query, limit=-1 if everything else limit)
        counted = index.count(query, "verdict")
        if everything:
            found = _with_stories(index, found)
    counts = {verdict: counted.get((verdict,), 0) for verdict in VERDICTS}
    if form == "json":
        emit("\n".join(map(json.dumps, found)))
    elif form == "github":
        emit(report.render_annotations(found, store), commands=True)
    elif form == "junit":  # it says that it is UTF-8, which standard output may not be
        from ..report.junit_file import with_an_error
        from ..spec.sharing import secrets_to_withhold

        text = secrets_to_withhold(store).mask(report.render_junit(found, store))
        text = (
            with_an_error(text, "A step of the job failed. Its log says why.").rstrip() if exit_code else text
        )
        emit(text.encode("ascii", "xmlcharrefreplace").decode())
    else:
        emit(report.render_runs(found, counts, str(store)))


def _with_stories(index: Index, runs: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Give each failing run the short story of its finding if that was shrunk, and say if it is known."""
    stories: dict[str, str] = {}
    states: dict[str, set[str]] = {}
    for finding in findings(index, datetime.now(UTC).date()):
        paths = [run["path"] for run in runs_of(index, finding)]
        for path in paths:
            states.setdefault(path, set()).add(finding.state)
        if (story := read_story(finding.replay)) and story.brief:
            text = f"The smallest run of its finding, {finding.id}:\n\n{story.brief}\n\n{finding.command}"
            stories |= dict.fromkeys(paths, text)
    return [
        {**run, "story": stories.get(run["path"], ""), "is_known": states.get(run["path"]) == {"known"}}
        for run in runs
    ]


@runs.command()
@click.argument("one", metavar="RUN", type=PATH)
@click.argument("other", metavar="RUN", type=PATH)
@json_option
def compare(one: Path, other: Path, *, json_output: bool) -> None:
    """Show how two runs differ in settings, verdict and measurements."""
    described = []
    for path in (one, other):
        if not is_run(path):
            raise UsageError(f"{path} is not a run directory: it has no run.json.")
        directory = RunDirectory(path)
        described.append(describe(directory.read("run.json"), directory.read_verdict()))
    found = differences(*described)
    if json_output:
        released = {"failed sanity checks": "gates that failed"}
        emit(json.dumps({released.get(name, name): [there, here] for name, there, here in found}))
        return
    rows = [{"": name, "first": there, "second": here} for name, there, here in found]
    emit(render_table(rows, ("", "first", "second")) if rows else "Nothing differs.")


@runs.command()
@store_option
@share_option
@click.option(
    "--keep-committed",
    is_flag=True,
    help="Keep the values that are committed in a TOML or YAML file of this checkout. The jobs of"
    " `splitbrain ci` do that, so that the next night can replay.",
)
def mask(store: Path, shared: tuple[str, ...], *, keep_committed: bool) -> None:
    """Take private files and secrets out of a store before you pass it on, as in the artifact of a CI job.

    A run's logs and settings are masked when it ends. This also masks its history, its copy of your code, and
    the reports, and does so for runs that were killed or are of earlier releases. A file of a node's data
    that holds a secret is deleted, since masking would damage it.

    All else that the nodes were given goes too, unless it is known to be harmless: the values in settings,
    variables, commands and files.
    """
    from ..spec.sharing import mask_folder, secrets_to_withhold

    require_store(store)
    if not is_store(store):
        raise UsageError(f"{store} holds other files than runs, which would be changed too; name a store.")
    secrets = secrets_to_withhold(store, shared, keeps_committed=keep_committed)
    sentences = list(mask_folder(store, secrets).sentences())
    if secrets.committed:
        names = ", ".join(sorted(secrets.committed))
        sentences.append(f"Kept, because it is committed in this checkout: the value of {names}.")
    emit("\n".join(sentences) or f"{store} holds no known secret.")


@runs.command()
@store_option
@click.option("--only-scheduled", is_flag=True, help="Take no job that was started by hand for a night.")
@click.option(
    "--forget",
    type=click.IntRange(0),
    envvar="SPLITBRAIN_FORGET",
    metavar="N",
    help="Go on without the lost nights up to the run or pipeline N [default: $SPLITBRAIN_FORGET].",
)
def restore(store: Path, *, only_scheduled: bool, forget: int | None) -> None:
    """In a nightly CI job, check that the store continues the last night, and get what it lacks.

    The jobs of `splitbrain ci` do that. It asks GitHub or GitLab for the earlier nights, and downloads the
    artifacts of those that the store lacks. The exit code is 2 if the service can't be asked, or if the store
    of a night that failed is lost.
    """
    from ..campaign.ci.restore import restore as restore_store

    emit(restore_store(store, only_scheduled=only_scheduled, forget=forget or 0))


@runs.command()
@click.argument("archive", metavar="OUT.tar.gz", type=PATH)
@store_option
def pack(archive: Path, store: Path) -> None:
    """Write a small archive with what later nights need of a store: findings, counts and the baseline.

    It has a few runs of each finding, without the nodes' data. Run `splitbrain runs mask` first if it is to
    leave this machine.
    """
    from ..campaign.ci.packing import pack_findings

    with open_index(store) as index:
        kept = pack_findings(index, archive)
    emit(f"Wrote the findings of {store} to {archive}, with {plural(kept, 'run')}.")


@runs.command()
@store_option
@click.option(
    "--older-than",
    callback=moment,
    metavar="WHEN",
    help="Remove runs before a date, or older than 12h, 7d, 4w.",
)
@click.option(
    "--keep-size",
    callback=size,
    metavar="SIZE",
    help="Then remove the oldest until the store is this small, such as 10GB.",
)
@click.option("--dry-run", is_flag=True, help="Count the runs that would be removed, and remove none.")
def prune(store: Path, *, older_than: str | None, keep_size: int | None, dry_run: bool) -> None:
    """Remove old runs. Invalid, unreadable and unchecked ones stay, and so does each system's latest.

    Of a known finding, only the first and the last ten runs stay. The journals of old campaigns are reduced
    to counts. A removed run still counts for how often a finding shows.
    """
    if older_than is None and keep_size is None:
        raise UsageError("Choose the runs to remove with --older-than 30d, --keep-size 10GB, or both.")
    from ..campaign.journal import fold_journal
    from ..campaign.pruning import count_removed, plan_pruning

    with open_index(store) as index:
        stored = sum(index.count(Query(), "verdict").values())
        chosen = plan_pruning(index, older_than, keep_size)
        if not dry_run:
            for path in chosen.runs:  # first, since the journals need some room
                shutil.rmtree(store / path, ignore_errors=True)
            count_removed(index, [path for path in chosen.runs if not is_run(store / path)], store)
            for folder in chosen.journals:
                fold_journal(folder)
            index.refresh(time.time_ns())
    done = "would be removed" if dry_run else "were removed"
    summary = f"{len(chosen.runs):,} of {stored:,} stored runs {done}"
    if chosen.journals:
        summary += f", and {plural(len(chosen.journals), 'journal')} reduced to counts"
    summary += f", to free {chosen.freed / 10**6:,.0f} MB."
    emit(
        f"Cleaning up {store}: {summary if chosen.runs or chosen.freed else 'there is no old run to remove.'}"
    )
