"""One search for a seeded bug, in a process of its own.

The matrix covers every system, and one that hangs or crashes must cost only a line in the table. So a search
runs the command that a user would type (`explore --bug`, `run --bug`) with a time limit, and its result is
the verdict that the command printed.

In simulation a search explores random seeds. On local processes it repeats the bug's own plan with new seeds,
since real processes interleave differently each time. A control is the same command without the bug.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Any

from msgspec import Struct, field

if TYPE_CHECKING:
    from collections.abc import Sequence

SEEDS_BETWEEN_TRIES = 1_000_000
"""Seeds between the first ones of two tries: more than a try can run."""

GRACE = 90.0
"""Seconds beyond its time that a search may take: for imports, pilot runs, and a run that is still judged."""

SHUTDOWN_GRACE_SECONDS = 30.0
"""Seconds that a command gets to end in order once it was interrupted."""


class Search(Struct, frozen=True, kw_only=True):
    """A search for a seeded bug, or the control of one: then `bugs` is empty.

    `faults` are those to draw from, None for the usual ones. `plan_of` is the bug whose plan a control on
    local processes carries out. `number` counts the tries, and `seeds`
    is how many runs one may take.
    """

    system: str
    bugs: tuple[str, ...] = ()
    on: str
    faults: tuple[str, ...] | None = None
    plan_of: str = ""
    number: int = 1
    seconds: float
    seeds: int | None = None


class BugSearchResult(Struct, frozen=True, kw_only=True):
    """The result of a search.

    `kinds` are the violations of the first failing run, and `replay` is the command that repeats it.
    `error` explains why the search could not do its work.
    """

    search: Search
    runs: int = 0
    seconds: float = 0.0
    kinds: tuple[str, ...] = ()
    summary: str = ""
    replay: str = ""
    error: str = field(default="", name="trouble")
    coverage: Mapping[str, Any] = {}


def carry_out(search: Search, store: Path, jobs: int) -> BugSearchResult:
    """Execute a search. Returns even if the system hangs or crashes."""
    return _explore(search, store, jobs) if search.on == "sim" else _run(search, store)


def _explore(search: Search, store: Path, jobs: int) -> BugSearchResult:
    words = [
        *("explore", search.system, *_bugs(search), *_faults(search)),
        *(
            "--seed",
            str((search.number - 1) * SEEDS_BETWEEN_TRIES),
            "--time",
            f"{search.seconds:g}",
            "--jobs",
            str(jobs),
        ),
        *(() if search.seeds is None else ("--seeds", str(search.seeds))),
        *(() if search.bugs else ("--keep-going",)),
    ]
    verdict, late = command(words, store, search.seconds + GRACE)
    if "runs" not in verdict:
        return BugSearchResult(search=search, error=_error(verdict, late=late))
    violations = verdict["violations"]
    return BugSearchResult(
        search=search,
        runs=verdict["runs"],
        seconds=verdict["seconds"],
        kinds=tuple(each["kind"] for each in violations),
        summary=violations[0]["summary"] if violations else "",
        replay=violations[0]["replay"] or "" if violations else "",
        error=_error(verdict, late=late) if late or verdict["divergence"] else "",
        coverage={} if search.bugs else verdict["coverage"],
    )


def _run(search: Search, store: Path) -> BugSearchResult:
    """Run until a violation was found or the time is up; a control runs once."""
    begun, runs = monotonic(), 0
    plan = ("--plan", f"bug:{search.plan_of}") if search.plan_of and search.faults is None else ()
    while True:
        seed = (search.number - 1) * SEEDS_BETWEEN_TRIES + runs + 1
        words = ["run", search.system, *_bugs(search), *plan, *_faults(search)]
        left = search.seconds - (monotonic() - begun)
        verdict, late = command(
            [*words, "--on", search.on, "--seed", str(seed), "--fail-fast"], store, max(left, 1.0) + GRACE
        )
        runs += 1
        seconds = monotonic() - begun
        violations = verdict.get("violations", ())
        if verdict.get("error") or late:
            error = _error(verdict, late=late)
            return BugSearchResult(search=search, runs=runs, seconds=seconds, error=error)
        if violations:
            return BugSearchResult(
                search=search,
                runs=runs,
                seconds=seconds,
                kinds=tuple(dict.fromkeys(each["kind"] for each in violations)),
                summary=violations[0]["summary"],
                replay=verdict["replay"] or "",
            )
        _forget(verdict, store)
        if not search.bugs or seconds >= search.seconds or runs == search.seeds:
            return BugSearchResult(search=search, runs=runs, seconds=seconds)


def _bugs(search: Search) -> list[str]:
    return [word for bug in search.bugs for word in ("--bug", bug)]


def _faults(search: Search) -> tuple[str, ...]:
    return () if search.faults is None else ("--faults", ",".join(search.faults) or "none")


def _forget(verdict: Mapping[str, Any], store: Path) -> None:
    """Remove a run that found nothing: a matrix makes hundreds."""
    run = verdict.get("run")
    if run and Path(run).resolve().is_relative_to(store.resolve()):
        shutil.rmtree(run, ignore_errors=True)


def _error(verdict: Mapping[str, Any], *, late: bool) -> str:
    reason = str(verdict.get("reason") or "It printed no verdict.")
    return f"It did not end in time. {reason}" if late else reason


def command(words: Sequence[str], store: Path, limit: float) -> tuple[dict[str, Any], bool]:
    """Run a `splitbrain` command; return its verdict, and whether it was stopped after `limit` seconds."""
    process = subprocess.Popen(  # noqa: S603  this very program
        [sys.executable, "-m", "splitbrain", *words, "--store", str(store), "--json"],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        start_new_session=True,  # an interrupt is ours to pass on, and its workers end with it
    )
    late = False
    try:
        out, _ = process.communicate(timeout=limit)
    except subprocess.TimeoutExpired:
        out, late = _end(process), True
    except BaseException:
        _end(process)
        raise
    lines = out.splitlines()
    try:
        verdict = json.loads(lines[-1]) if lines else {}
    except ValueError:
        verdict = {}
    return verdict, late


def _end(process: subprocess.Popen[str]) -> str:
    """Interrupt a command, and kill it with all that it started if that is not enough."""
    process.terminate()  # where a shell started us in the background, SIGINT is ignored
    try:
        return process.communicate(timeout=SHUTDOWN_GRACE_SECONDS)[0]
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        return process.communicate()[0]
