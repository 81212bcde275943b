"""`splitbrain bisect FINDING|REPLAY --good REV`: finds the commit that introduced a failure."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from ..diagnosis.bisect.search import Bisection
from ..diagnosis.bisect.tree import commits_between, other_revisions
from ..diagnosis.bisect.trials import RevisionRuns
from ..errors import UNKNOWN, VALID, UsageError
from ..findings.catalog import look_up
from ..replay.file import read_replay, write_replay
from ..report.bisect import bisection_to_json, render_bisection
from ..runner.run import interrupts
from .options import PATH, emit, json_option, store_option, time_option
from .shrink import Progress, case_to_shrink
from .which_code import say_which_code

if TYPE_CHECKING:
    from ..spec.run_spec import RunSpec


@click.command()
@click.argument("failure", metavar="FINDING|REPLAY")
@click.option("--good", required=True, metavar="REV", help="A revision that doesn't have the failure.")
@click.option("--bad", default="HEAD", metavar="REV", help="A later revision that has it.")
@time_option("Time limit in seconds.", default=600.0)
@click.option(
    "--output",
    type=PATH,
    metavar="FILE",
    help="Where to write a replay file that tells the two revisions apart, if REPLAY doesn't.",
)
@store_option
@json_option
def bisect(
    failure: str, store: Path, *, good: str, bad: str, seconds: float, output: Path | None, json_output: bool
) -> int:
    """Find the commit that introduced a failure in your system, even an intermittent one.

    The replay, and variations of it, are simulated on revisions between --good and --bad, in a separate
    working tree. The search ends when one commit has a probability of 99 %, and prints two commands that
    confirm it. Exit code 2 means that the time ran out first.
    """
    path, case, wanted = _failure(failure, store)
    say_which_code(path)
    with other_revisions(case) as (tree, moved), interrupts() as interrupted, Progress() as shown:
        top, trials, suspects = tree.top, RevisionRuns(tree, moved), commits_between(tree.top, good, bad)
        answer = Bisection(trials, suspects, {*wanted}, seconds, interrupted, shown.revisions).find()
        if answer.commit is not None and answer.replay is not None:
            name = f"{path.stem}-{answer.commit[:12]}.json"
            path = output or (path / name if path.is_dir() else path.with_name(name))
            write_replay(path, replace(answer.replay, case=tree.original(answer.replay.case)))
    document = bisection_to_json(answer, top, path)
    emit(json.dumps(document) if json_output else render_bisection(answer, top, path))
    return VALID if answer.commit is not None else UNKNOWN


def _failure(name: str, store: Path) -> tuple[Path, RunSpec, tuple[str, ...]]:
    """Return the replay of a failure, its case, and the findings or kinds of violations that it shows."""
    path = Path(name)
    if path.exists():
        return path, case_to_shrink(path), () if path.is_dir() else read_replay(path).expect.kinds
    if name.endswith(".json") or "/" in name:
        raise UsageError(f"{name} does not exist.")
    if not store.is_dir():
        raise UsageError(
            f"{name} is not a file, and there is no store {store} to look it up in as a finding."
        )
    finding = look_up(store, name, datetime.now(UTC))
    return finding.replay, case_to_shrink(finding.replay), (finding.id, *finding.also)
