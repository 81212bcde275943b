"""Runs cases in parallel, each as a `splitbrain run` subprocess."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Any

from ...support.typed_json import to_json
from ...support.workers import cores

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...faults.plan import Plan
    from ...runner.prepare import RunOptions

OVERDUE_SECONDS = 300.0
"""How long after the end of its plan a run is stopped. Starting a cluster and checking come on top of it."""
SHUTDOWN_SECONDS = 30.0
SAMPLE_SECONDS = 3.0
SPARE_CORES = 0.6
"""One more cluster is started only if this much CPU was idle over the last `SAMPLE_SECONDS`."""


def run_words(options: RunOptions) -> Iterator[str]:
    """Yield the arguments of the `splitbrain` command that carries out a run with these options."""
    yield from ("run", options.system)
    for flag, value in (
        ("--on", options.on),
        ("--workload", options.workload),
        ("--faults", None if options.faults is None else ",".join(options.faults) or "none"),
        ("--plan", options.plan),
        ("--nodes", options.nodes),
        ("--time-limit", options.time_limit),
        ("--rate", options.rate),
        ("--concurrency", options.concurrency),
        ("--operation-timeout", options.operation_timeout),
        ("--seed", options.seed),
    ):
        if value is not None:
            yield from (flag, str(value))
    for flag, values in (
        ("--bug", options.bugs),
        ("--promise", options.promises),
        ("--setting", options.settings),
        ("--host", [each.line() for each in options.hosts]),
    ):
        for each in values:
            yield from (flag, each)


def write_plan(path: Path, plan: Plan) -> str:
    """Write a plan for `--plan`, and return its path."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(to_json(plan), indent=2) + "\n", encoding="utf-8")
    return str(path)


class RunProcess:
    """A run that is under way. `folder` is its store, and `seconds` the length of its plan."""

    def __init__(self, options: RunOptions, folder: Path, seconds: float) -> None:
        self.folder = folder
        self._output = folder / "output.json"
        self._deadline = monotonic() + seconds + OVERDUE_SECONDS
        self._log = folder / "stderr.log"
        with self._output.open("wb") as output, self._log.open("wb") as log:
            self._process = subprocess.Popen(  # noqa: S603  this very program
                [sys.executable, "-m", "splitbrain", *run_words(options), "--store", str(folder), "--json"],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=log,
                start_new_session=True,  # an interrupt is ours to pass on
            )

    def verdict(self) -> dict[str, Any] | None:
        """Return the run's verdict, or None while it goes on."""
        if self._process.poll() is None:
            if monotonic() < self._deadline:
                return None
            self.interrupt()
            self.wait()
        try:
            verdict = dict(json.loads(self._output.read_bytes().splitlines()[-1]))
        except (ValueError, IndexError):
            reason = f"The run printed no verdict, and ended with the status {self._process.returncode}."
            verdict = {"valid": "unknown", "reason": reason, "error": "harness"}
        if verdict.get("error") == "harness":
            last = self._log.read_text(encoding="utf-8", errors="replace").splitlines()[-3:]
            verdict["reason"] += f" Its output ends with: {' '.join(last)}"
        return verdict

    def interrupt(self) -> None:
        """Ask the run to end its faults and tear its cluster down."""
        self._process.terminate()

    def wait(self) -> None:
        """Wait for an interrupted run, and kill it if that takes too long."""
        try:
            self._process.wait(SHUTDOWN_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()


class Capacity:
    """Decides whether one more cluster may start: up to `jobs`, or else while there is CPU to spare."""

    def __init__(self, jobs: int | None) -> None:
        self._jobs = jobs
        self._since, self._idle = monotonic(), _idle_seconds()

    def has_room(self, running: int) -> bool:
        """Return whether another cluster may start beside the running ones."""
        if self._jobs is not None:
            return running < self._jobs
        now = monotonic()
        if running and now - self._since < SAMPLE_SECONDS:
            return False
        idle = _idle_seconds()
        spare = (idle - self._idle) / max(now - self._since, SAMPLE_SECONDS)
        self._since, self._idle = now, idle
        return not running or (running < 2 * cores() and spare >= SPARE_CORES)


def _idle_seconds() -> float:
    """Return the total idle time of this process's cores, or 0 if the OS does not report it."""
    try:
        lines = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    except OSError:
        return 0.0
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    return sum(int(each[4]) for each in lines if each and each[0] in ours) / os.sysconf("SC_CLK_TCK")
