"""`splitbrain bisect FINDING|RUN|REPLAY`: finds the commit that introduced a failure."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from msgspec.structs import replace

from ..backends.capabilities import is_simulated
from ..commands.shrink import case_to_shrink
from ..commands.which_code import say_which_code
from ..errors import UNKNOWN, VALID, UsageError
from ..report.bisect import bisection_to_json, render_bisection
from ..report.search_progress import SearchProgress
from ..runner.signals import interrupts
from ..search.diagnosis.bisect import real_search
from ..search.diagnosis.bisect.real_runs import real_revisions
from ..search.diagnosis.bisect.revision_runs import RevisionRuns
from ..search.diagnosis.bisect.search import DEFAULT_TIME, Answer, Bisection
from ..search.diagnosis.bisect.tree import commits_between, other_revisions, release_before
from ..search.reproduce_run import violated
from ..simulation.replay_file import read_replay, write_replay
from ..spec.record import RUN, stored_record
from ..store.directory import RunDirectory, is_run
from ..store.findings.fingerprint import fingerprint
from ..store.findings.lookup import look_up
from ..support.outputs import REPLAY_FILE, refuse_foreign
from .options import PATH, build_option, console, emit, jobs_option, json_option, store_option, time_option
from .run_flags import install_option

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..search.diagnosis.bisect.suspects import Suspects
    from ..store.findings.catalog import Finding


@click.command()
@click.argument("failure", metavar="FINDING|RUN|REPLAY")
@click.option(
    "--good",
    metavar="REV",
    help="A revision that doesn't have the failure [default: the last tag, or else the first commit].",
)
@click.option(
    "--bad", default="HEAD", metavar="REV", help="A later revision than --good, which has the failure."
)
@build_option
@time_option("Time limit in seconds [default: 600, on real processes 1800].")
@click.option(
    "--output",
    type=PATH,
    metavar="FILE",
    help=(
        "Where to write a new replay file that fails with the guilty commit and passes before it, if "
        "REPLAY doesn't."
    ),
)
@jobs_option
@install_option
@store_option
@json_option
def bisect(failure: str, store: Path, *, json_output: bool, **options: Any) -> int:
    """Find the commit that introduced a failure in your system, even an intermittent one.

    Revisions between --good and --bad are tried in a separate working tree. A simulated failure is replayed
    and varied. For one on real processes each revision is built, and its fault plan is run as often as the
    failure's rate requires. The search ends when one commit has a probability of 99 %, and prints two
    commands that confirm it. Exit code 2 means that the time ran out first.
    """
    path, finding = _failure(failure, store)
    is_real = is_run(path) and not is_simulated(stored_record(RunDirectory(path)).spec.on)
    unfit = "output" if is_real else "build"
    if options[unfit]:
        raise UsageError(
            f"--{unfit} is not for a {'real' if is_real else 'simulated'} failure; leave it out."
        )
    answer, top, path = (_on_processes if is_real else _in_simulation)(path, finding, options)
    more = ["--build", options["build"]] if options["build"] else []
    document = bisection_to_json(answer, top, path, more)
    emit(json.dumps(document) if json_output else render_bisection(answer, top, path, more))
    return VALID if answer.commit is not None else UNKNOWN


def _in_simulation(
    path: Path, finding: Finding | None, options: Mapping[str, Any]
) -> tuple[Answer, Path, Path]:
    """Bisect a simulated failure, and return the result, the repository's root and a replay's path.

    If a commit was found, that replay fails with the commit and passes before it.
    """
    case = case_to_shrink(path)
    seconds = options["seconds"] or DEFAULT_TIME
    kinds = () if path.is_dir() else read_replay(path).expect.kinds
    wanted = {finding.id, *finding.also} if finding else {*kinds}
    say_which_code(path, console())
    with (
        other_revisions(case) as (tree, moved),
        interrupts() as interrupted,
        SearchProgress(console().stream) as shown,
    ):
        revision_runs = RevisionRuns(tree, moved)
        suspects = _suspects(tree.top, options)
        answer = Bisection(
            revision_runs, suspects, wanted, seconds, interrupted, shown.revisions, options["jobs"]
        ).find()
        if answer.commit is not None and answer.replay is not None:
            name = f"{path.stem}-{answer.commit[:12]}.json"
            path = options["output"] or (path / name if path.is_dir() else path.with_name(name))
            refuse_foreign(path, REPLAY_FILE)
            write_replay(path, replace(answer.replay, case=tree.original(answer.replay.case)))
    return answer, tree.top, path


def _on_processes(
    path: Path, finding: Finding | None, options: Mapping[str, Any]
) -> tuple[Answer, Path, Path]:
    """Bisect a real run's failure, and return the result, the repository's root and the run's path."""
    directory = RunDirectory(path)
    seconds = options["seconds"] or real_search.DEFAULT_TIME
    kind = violated(directory, finding.kind if finding else None)
    shown_by_run = [each for each in directory.read_verdict().found if each.kind == kind]
    wanted = finding or fingerprint("", shown_by_run)
    with (
        real_revisions(directory, options["build"]) as revisions,
        interrupts() as interrupted,
        SearchProgress(console().stream) as shown,
    ):
        top = revisions.tree.top
        search = real_search.RealBisection(
            revisions, _suspects(top, options), wanted, seconds, interrupted, shown.revisions
        )
        return search.find(), top, directory.path


def _suspects(top: Path, options: Mapping[str, Any]) -> Suspects:
    good = options["good"]
    if good is None:
        good = release_before(top, options["bad"])
        click.echo(f"Taking {good} as the good revision; --good names another.", err=True)
    return commits_between(top, good, options["bad"])


def _failure(name: str, store: Path) -> tuple[Path, Finding | None]:
    """Return the replay file or run that `name` refers to, and the finding if `name` is a finding's ID."""
    path = Path(name)
    if path.exists():
        return (path.parent if path.name == RUN else path), None
    if name.endswith(".json") or "/" in name:
        raise UsageError(f"{name} does not exist. Name a finding, a run directory or a replay file.")
    if not store.is_dir():
        raise UsageError(
            f"{name} is not a file, and there is no store {store} to look it up in as a finding."
        )
    finding = look_up(store, name, datetime.now(UTC))
    smallest = None if finding.is_simulated else finding.replay / f"shrunk-{finding.kind}"
    return (smallest if smallest and is_run(smallest) else finding.replay), finding
