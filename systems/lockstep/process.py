"""One process of a lockstep program: a line to its standard input, a line from its standard output."""

from __future__ import annotations

import os
import re
import select
import shlex
import signal
import subprocess
import tempfile
from contextlib import suppress
from typing import TYPE_CHECKING, NoReturn

from ..external import ExternalError
from ..json_text import encode, parse
from ..shortening import beginning_of, end_of_file
from .protocol import VERSION, read_effects

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ..contract import Effect, Json

LAUNCH_SECONDS = 15.0
"""How long a program may take to answer `hello`."""

EXIT_SECONDS = 5.0
"""How long a program may take to exit after its input or output was closed."""

MAX_LINE_BYTES = 64 << 20
SHOWN_CHARACTERS = 200
SHOWN_STDERR_LINES = 20
CAUSE = re.compile(r"panic|fatal|error|exception|assert", re.IGNORECASE)
"""Marks the line of standard error that most likely says why a program ended."""

UNANSWERED = "It must write one line for each line that it reads, and flush its output"


class Process:
    """A running program that has answered `hello`.

    Args:
        command: the program and its arguments.
        folder: its working directory.
        isolated: whether it gets a process group of its own, so that Ctrl-C doesn't look like a crash of it,
            and a file for its standard error. Otherwise it shares both with this process.

    Raises:
        ExternalError: it can't be started, or doesn't speak this version of the protocol.
    """

    def __init__(self, command: Sequence[str], folder: Path, *, isolated: bool = True) -> None:
        self.name = shlex.join(command)
        self.open_event: Mapping[str, Json] | None = None
        """The event that the program has not validly answered. If set, the process can't be reused."""
        self._stderr = tempfile.TemporaryFile("a+b", buffering=0) if isolated else None  # noqa: SIM115  see `kill`
        self._unread = b""
        try:
            self._child = subprocess.Popen(  # noqa: S603  the user's own program
                command,
                cwd=folder,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=self._stderr,
                bufsize=0,
                process_group=0 if isolated else None,
            )
        except OSError as error:
            if self._stderr is not None:
                self._stderr.close()
            raise ExternalError(f"{self.name} can't be started in {folder}: {error.strerror}") from None
        assert self._child.stdin is not None
        assert self._child.stdout is not None
        self._input, self._output = self._child.stdin, self._child.stdout
        try:
            self.reusable = self._greet()
            """Whether the program resets all state at a `start` event, so that another node can reuse it."""
        except BaseException:
            self.kill()
            raise

    def step(self, event: Mapping[str, Json], seconds: float | None = None) -> list[Effect]:
        """Send an event, and return the effects that the program answers with.

        Raises:
            ExternalError: it ended, gave an invalid answer, or gave none within `seconds`.
        """
        if event["event"] == "start" and self._stderr is not None:
            self._stderr.truncate(0)
        line = self._exchange(event, seconds)
        try:
            effects = read_effects(_parsed(line), event["step"])
        except ValueError as error:
            self._unexpected(line, str(error))
        self.open_event = None
        return effects

    def exits_at_end_of_input(self) -> bool:
        """Close the program's input, and return whether it then exits."""
        self._input.close()
        return self._exit_code() is not None

    def kill(self) -> None:
        """Kill the program and any processes that it started."""
        if self._child.returncode is None:
            with suppress(ProcessLookupError, PermissionError):
                (os.kill if self._stderr is None else os.killpg)(self._child.pid, signal.SIGKILL)
            self._child.wait()
        for file in (self._input, self._output, self._stderr):
            if file is not None:
                file.close()

    def _greet(self) -> bool:
        line = self._exchange({"event": "hello", "version": VERSION}, LAUNCH_SECONDS)
        answer = _parsed(line)
        if type(answer) is not dict or answer.get("version") != VERSION:
            self._unexpected(line, f'{{"version": {VERSION}}}')
        self.open_event = None
        return answer.get("reusable") is True

    def _exchange(self, event: Mapping[str, Json], seconds: float | None) -> bytes:
        self.open_event = event
        data = f"{encode(event)}\n".encode()
        with suppress(BrokenPipeError):  # its exit is detected on its output
            while data:
                data = data[self._input.write(data) :]
        line, newline, rest = self._unread.partition(b"\n")
        parts = [line]
        size = len(line)
        while not newline:
            line, newline, rest = self._read(seconds).partition(b"\n")
            parts.append(line)
            size += len(line)
            if size > MAX_LINE_BYTES:
                self._unexpected(b"".join(parts[:2]), f"a line of at most {MAX_LINE_BYTES >> 20} MiB")
        self._unread = rest
        return b"".join(parts)

    def _read(self, seconds: float | None) -> bytes:
        if seconds is not None:
            poller = select.poll()
            poller.register(self._output, select.POLLIN)
            if not poller.poll(seconds * 1000):
                self._fail(f"did not answer {self.event_name()} within {seconds:g} s. {UNANSWERED}")
        data = self._output.read(1 << 16)
        if not data:
            code = self._exit_code()
            how = "closed its standard output" if code is None else f"exited with code {code}"
            self._fail(
                f"{f'was killed by signal {-code}' if code and code < 0 else how} during {self.event_name()}"
            )
        return data

    def _exit_code(self) -> int | None:
        try:
            return self._child.wait(EXIT_SECONDS)
        except subprocess.TimeoutExpired:
            return None

    def event_name(self) -> str:
        """Describe the event that the program has not answered yet, as "the message event (vote from n2)"."""
        event = self.open_event or {"event": "next"}
        about = {
            "message": lambda: f" ({event['body'].get('type')} from {event['src']})",
            "timer": lambda: f" ({event['name']})",
        }
        return f"the {event['event']} event{about.get(event['event'], str)()}"

    def _unexpected(self, line: bytes, expected: str) -> NoReturn:
        shown = beginning_of(line.decode(errors="replace"), SHOWN_CHARACTERS)
        hint = "" if line.lstrip().startswith(b"{") else " (logs belong on standard error)"
        raise ExternalError(
            f"{self.name} answered {self.event_name()} with {shown!r}; expected {expected}{hint}"
        )

    def _fail(self, what: str) -> NoReturn:
        lines: list[str] = []
        if self._stderr is not None:
            lines = list(filter(str.strip, end_of_file(self._stderr, 1 << 14).splitlines()))
        # A stack trace is indented, and may come after the cause or before it.
        heads = [line for line in lines[-3 * SHOWN_STDERR_LINES :] if not line[0].isspace() and ": " in line]
        causes = list(filter(CAUSE.search, heads)) or lines
        cause = beginning_of(causes[-1], 2 * SHOWN_CHARACTERS) if causes else ""
        error = ExternalError(f"{self.name} {what}", cause)
        if lines:
            error.add_note("\n".join(["The end of its standard error:", *lines[-SHOWN_STDERR_LINES:]]))
        raise error


def _parsed(line: bytes) -> Json:
    """Return the value in a line, or None if it is not JSON."""
    try:
        return parse(line.decode())
    except (ValueError, RecursionError):
        return None
