"""Runs the user's shell commands on this machine: those that begin and end a fault, and `--load`.

A fault may also have a probe, a command whose output the fault should change. The probe is first run
repeatedly for three seconds without a fault. If its output changes in that time, as that of a clock or a
counter does, the probe is not used. A probe that changes more slowly is noticed between faults (`rules.py`),
most easily in a short run.

The probe's output must change within 1 s after the command that begins the fault has returned. Commands also
get these variables:

    SPLITBRAIN_HOST, SPLITBRAIN_PORT, SPLITBRAIN_URL
                         those of the endpoint. The URL has no password
    SPLITBRAIN_NODE, SPLITBRAIN_NUMBER
                         its name and number: `n1` and 1 for the first `--at`
    SPLITBRAIN_PASSWORD  its password. Don't write that into a command, since commands are stored
    SPLITBRAIN_GUEST     the name with which the run's tables and keys begin
"""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
import time
from contextlib import suppress
from threading import Event, Thread
from typing import TYPE_CHECKING, Any

from splitbrain.systems.shortening import end_of

from ...agent.node_process import describe_exit
from ..endpoints import HIDDEN, PASSWORD

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from pathlib import Path

    from .settings import Commands

MAX_OUTPUT_CHARACTERS = 2_000
"""How much of the end of a command's output is kept in the run's record. The log has all of it."""
POLL_SECONDS = 0.01
PROBE_SECONDS, PROBE_PAUSE_SECONDS = 1.0, 0.25
"""For how long, and at what intervals, a probe is run again while its output is unchanged.

The command that begins a fault may return before it has an effect.
"""
BASELINE_SECONDS = 3 * PROBE_SECONDS
"""How long the probes are watched before the first fault. One that changes by itself more seldom than that
looks like a fault's effect at most one time in three."""


class Shell:
    """Runs commands in a folder, with some more variables. `scrub` takes passwords out of their output."""

    def __init__(
        self,
        folder: str,
        environment: Mapping[str, str],
        password: str,
        scrub: Callable[[object], str],
        log: Path | None,
    ) -> None:
        self._folder = folder
        self._scrub = scrub
        self._log = log
        inherited = {name: value for name, value in os.environ.items() if name != HIDDEN}
        self._environment = {**inherited, **environment, **({PASSWORD: password} if password else {})}

    def run(self, command: str, timeout: float, cancelled: Event | None = None) -> dict[str, Any]:
        """Return a command's exit `code`, `status` in words and `output`.

        The code is None if it timed out, was cancelled or could not start.
        """
        # A file, since what the command starts in the background may keep its output open.
        with tempfile.TemporaryFile() as output:
            try:
                process = subprocess.Popen(  # noqa: S603  the user's own command
                    ["/bin/sh", "-c", command],
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    cwd=self._folder,
                    env=self._environment,
                    start_new_session=True,  # Ctrl-C must not stop it half way
                )
            except (OSError, ValueError) as error:
                return {"code": None, "status": f"the error {error}", "output": ""}
            code = _wait(process, timeout, cancelled)
            output.seek(0)
            text = self._scrub(output.read().decode(errors="replace")).strip()
        if code is not None:
            status = describe_exit(code)
        elif cancelled is not None and cancelled.is_set():
            status = "the end of the run"
        else:
            status = f"a timeout of {timeout:g} s"
        if self._log is not None:
            with suppress(OSError), self._log.open("a", encoding="utf-8") as log:
                log.write(f"{time.strftime('%FT%T')} $ {command}\n{text}".rstrip() + f"\n({status})\n")
        return {"code": code, "status": status, "output": end_of(text, MAX_OUTPUT_CHARACTERS)}


def _wait(process: subprocess.Popen[bytes], timeout: float, cancelled: Event | None) -> int | None:
    deadline = time.monotonic() + timeout
    try:
        while (
            process.poll() is None and time.monotonic() < deadline and not (cancelled and cancelled.is_set())
        ):
            time.sleep(POLL_SECONDS)
        return process.poll()
    finally:
        if process.returncode is None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


class ProbeBaseline:
    """Runs the faults' probe commands before the first fault, to find those whose output changes anyway."""

    def __init__(self, probes: Mapping[str, Commands], shell: Shell, cancelled: Event) -> None:
        self._shell = shell
        self._cancelled = cancelled
        self._is_needed = Event()
        self._unsteady: set[str] = set()
        self.threads = [Thread(target=self._watch, args=each, daemon=True) for each in probes.items()]
        for thread in self.threads:
            thread.start()

    def is_steady(self, name: str) -> bool:
        """Return whether the output of the fault's probe stayed the same before any fault began.

        The first call ends the period in which the probes are watched.
        """
        self._is_needed.set()
        for thread in self.threads:
            thread.join()
        return name not in self._unsteady

    def _watch(self, name: str, commands: Commands) -> None:
        first = ask(commands, self._shell, self._cancelled)
        began = time.monotonic()
        while not self._cancelled.wait(PROBE_PAUSE_SECONDS):
            watched = time.monotonic() - began
            if ask(commands, self._shell, self._cancelled) != first:
                self._unsteady.add(name)
                return
            if watched >= BASELINE_SECONDS and self._is_needed.is_set():
                return


def ask(commands: Commands, shell: Shell, cancelled: Event) -> str:
    """Run a fault's probe command, and return its output, with its exit status if it failed."""
    assert commands.probe is not None
    outcome = shell.run(commands.probe, commands.timeout, cancelled)
    output: str = outcome["output"]
    return output if outcome["code"] == 0 else f"{outcome['status']}: {output}".removesuffix(": ")


def begin(commands: Commands, shell: Shell, cancelled: Event, *, is_steady: bool) -> dict[str, Any]:
    """Run the command that begins a fault, and return its exit code, status and output.

    If the fault has a probe command, the result also has the probe's output `before` the fault, its `answer`
    afterwards, and whether that has `changed`. If the probe's output changes even without a fault, the result
    has only `unsteady` in their place.
    """
    has_probe = commands.probe is not None and is_steady
    before = ask(commands, shell, cancelled) if has_probe else ""
    if cancelled.is_set():
        return {"code": None, "status": "the end of the run", "output": ""}
    outcome = shell.run(commands.begin, commands.timeout, cancelled)
    if not has_probe:
        return outcome if is_steady else outcome | {"unsteady": True}
    deadline = time.monotonic() + PROBE_SECONDS
    while (answer := ask(commands, shell, cancelled)) == before and time.monotonic() < deadline:
        time.sleep(PROBE_PAUSE_SECONDS)
    return outcome | {
        "before": before,
        "answer": answer,
        "changed": answer != before and not cancelled.is_set(),
    }


def end(commands: Commands, shell: Shell) -> dict[str, Any]:
    """Run the command that ends a fault, which can't be cancelled, and return its outcome.

    If the fault has no such command, the outcome has `lasts` set.
    """
    if commands.end is None:
        return {"code": 0, "status": "nothing to undo", "output": "", "lasts": True}
    return shell.run(commands.end, commands.timeout)


def failure_of(command: str, outcome: Mapping[str, Any]) -> str:
    """Say how a command failed, without a full stop."""
    return f"`{command}` ended with {outcome['status']}: {outcome['output']}".rstrip(":. ")
