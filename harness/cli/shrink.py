"""`splitbrain shrink RUN|FILE`: the smallest run that still shows the same kind of violation."""

from __future__ import annotations

import json
import shlex
import sys
from typing import TYPE_CHECKING, Any, Self

import click

from ..backends.capabilities import FOREIGN, can, is_simulated
from ..errors import INVALID, UsageError
from ..plugins.allowed_code import allowing
from ..replay.file import read_replay
from ..report.simulated_failure import keep_other_bugs, refuse_foreign_files, write_failure
from ..report.text import plural
from ..runner.signals import interrupts
from ..shrink.shrinker import DEFAULT_TIME, Shrunk, Size, processors
from ..shrink.shrinker import shrink as make_small
from ..spec.record import RUN, read_record
from ..spec.resolve import resolve
from ..store.directory import RunDirectory, is_run, without_latest
from ..store.recognise import RUN_SUFFIX
from ..support.terminal import overwrite_line
from ..support.typed_json import to_json
from .options import PATH, emit, json_option, time_option
from .run_flags import install_option
from .shrink_real import shrink_real
from .which_code import say_which_code

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ..spec.run_spec import RunSpec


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
    run = without_latest(run.parent if run.name == RUN else run)
    say_which_code(run)
    spec = read_record(RunDirectory(run)).spec if is_run(run) else None
    if spec and not is_simulated(spec.on) and can(resolve(spec).system, FOREIGN):
        return shrink_real(RunDirectory(run), options, json_output=json_output)
    case = case_to_shrink(run)
    if options["on"]:
        raise UsageError(f"--on is for a run of servers on SSH hosts, and {run} is simulated.")
    beside = None if run.is_dir() else run.with_name(f"{run.stem}.shrunk.json")
    if output := options["output"] or beside:
        refuse_foreign_files(output)
    seconds = options["seconds"] or (None if options["runs"] else DEFAULT_TIME)
    # What was found before an interrupt is worth keeping.
    with interrupts() as interrupted, Progress() as shown:
        shrunk = make_small(
            case,
            options["kind"],
            seconds=seconds,
            runs=options["runs"],
            workers=processors(),
            interrupted=interrupted,
            progress=shown,
        )
    return hand_over(shrunk, run, output or run / f"shrunk-{shrunk.kind}.json", json_output=json_output)


def case_to_shrink(run: Path) -> RunSpec:
    """Return the case of a run directory or of a replay file.

    Raises:
        UsageError: it is neither, or it is a run on real processes.
    """
    directory = RunDirectory(run.parent if run.name == RUN else run)
    if not is_run(directory.path):
        if run.is_dir():
            raise UsageError(f"{run} is not a run directory: it has no {RUN}.")
        if not run.exists():
            raise UsageError(f"{run} is neither a run directory nor a replay file: it does not exist.")
        return read_replay(run).case
    spec = read_record(directory).spec
    if is_simulated(spec.on):
        return spec
    raise UsageError(
        f"{directory.path} ran on real processes, whose timing can't be repeated; {how_to_shrink(directory)}"
    )


def how_to_shrink(directory: RunDirectory) -> str:
    """Return a sentence that names the command with which a run on real processes can be shrunk.

    Servers can't be simulated, so they get another command than systems that can.
    """
    spec = read_record(directory).spec
    path = shlex.quote(str(directory.path))
    if spec.plan.trials:
        return f"`splitbrain replay {path}` injects the same faults at the same requests again."
    if can(resolve(spec).system, FOREIGN):
        allowed = "".join(f" {shlex.quote(word)}" for word in allowing(spec.endpoints.values()))
        return f"`splitbrain shrink {path}{allowed}` finds the faults that its violation needs."
    return (
        f"`splitbrain replay {path} --on sim --search` looks for its violation in simulation and shrinks "
        "what it finds."
    )


def hand_over(shrunk: Shrunk, original: Path, output: Path, *, json_output: bool) -> int:
    """Write the shrunk case with its story and diagram, print the story, and return the exit code.

    Runs with other bugs go beside the `original` if that lies in a store, where they become findings.
    """
    replayed, story = write_failure(shrunk.case, output)
    is_in_store = original.is_dir() and original.resolve().parent.name == resolve(shrunk.case).system.name
    others = keep_other_bugs(shrunk.others, original.parent if is_in_store else output.parent)
    for other in others.values():
        click.echo(f"A smaller case showed another violation, and is kept in {other}.", err=True)
    written = [output, output.with_suffix(".txt"), output.with_suffix(".svg")]
    run = output.with_suffix(RUN_SUFFIX)
    command = shlex.join(["splitbrain", "replay", str(output)])
    how = "nothing simpler fails" if shrunk.complete else "stopped early, so a smaller one may exist"
    summary = f"{summarise(shrunk.before, shrunk.after)} ({shrunk.runs} runs; {how})"
    click.echo(summary, err=True)
    if json_output:
        document = {
            "kind": shrunk.kind,
            "title": replayed.title,
            "before": to_json(shrunk.before),
            "after": to_json(shrunk.after),
            "runs": shrunk.runs,
            "complete": shrunk.complete,
            "files": [str(path) for path in written],
            "run": str(run),
            "replay": command,
            "other_bugs": [str(other) for other in others.values()],
        }
        emit(json.dumps(document))
    else:
        emit(f"{story}\nstory:   {written[1]}\ndiagram: {written[2]}\nrun:     {run}\nrepeat:  {command}")
    return INVALID


def summarise(before: Size, after: Size) -> str:
    """Return the sizes before and after as "From 60 operations, 5 faults, ... to 4 operations, ..."."""
    if before == after:
        return f"{before}; found no smaller case"
    nodes = "" if before.nodes == after.nodes else f", and from {before.nodes} nodes to {after.nodes}"
    return f"From {before} to {after}{nodes}"


class Progress:
    """Shows the progress of a search or of shrinking on standard error, in one line on a terminal."""

    def __init__(self) -> None:
        self._shown = ""
        self._terminal = sys.stderr.isatty()

    def __call__(self, name: str, size: Size, runs: int) -> None:
        """Show the current size of the case that is being shrunk, whenever it has become smaller."""
        text = f"{size}, {plural(size.nodes, 'node')}"
        self._show_progress(f"{text}  (try {runs}, now working on: {name})", text)

    def searching(self, runs: int, kinds: Mapping[str, int]) -> None:
        """Show how many runs a search has made and which violations it has seen, every hundred runs."""
        seen = ", ".join(f"{kind} in {many}" for kind, many in kinds.items()) or "nothing yet"
        self._show_progress(f"{plural(runs, 'run')}, {seen}", str(runs // 100))

    def futures(self, futures: int, seconds: float) -> None:
        """Say how many reruns were made, every ten seconds."""
        self._show_progress(f"{plural(futures, 'rerun')} in {seconds:.0f} s", str(seconds // 10))

    def revisions(self, runs: int, left: int, seconds: float) -> None:
        """Say how many runs of revisions there were and how many commits are left, every ten seconds."""
        line = f"{plural(runs, 'run')} in {seconds:.0f} s, {plural(left, 'commit')} left"
        self._show_progress(line, f"{seconds // 10} {left}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        """Clear the line of a terminal."""
        if self._terminal:
            overwrite_line(sys.stderr)

    def _show_progress(self, line: str, news: str) -> None:
        if self._terminal:
            overwrite_line(sys.stderr, line)
        elif news != self._shown:
            click.echo(line, err=True)
        self._shown = news
