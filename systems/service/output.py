"""The log of a simulated program. It is kept out of the trace, since it may hold addresses."""

from __future__ import annotations

import os
import sys
from collections import deque
from typing import TYPE_CHECKING, Any

from ..crash import program_line, program_traceback

if TYPE_CHECKING:
    from collections.abc import Callable

    from .process import Process

SHOW_OUTPUT = "SPLITBRAIN_SHOW_OUTPUT"
"""If this environment variable is set, the log goes to the real standard error."""

KEPT_LINES, MAX_LOG_ENTRIES = 5, 10_000


class ProgramLog:
    """What all incarnations of a node logged."""

    def __init__(self) -> None:
        self.entries: deque[str] = deque(maxlen=MAX_LOG_ENTRIES)
        self.had_threads = False
        """Whether any incarnation started a thread besides its main one."""
        self.wrote_files = False


class Output:
    """The standard error and the log records of a process."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._shown_on = sys.stderr if os.environ.get(SHOW_OUTPUT) else None
        self._noted: set[tuple[str, str]] = set()
        self.last_lines: deque[str] = deque(maxlen=KEPT_LINES)

    def log_line(self, line: bytes | str) -> None:
        node = self._process.node
        if not self._process.scheduler.killed:
            text = line if isinstance(line, str) else line.decode(errors="replace")
            self.last_lines.append(text)
            node.program_log.entries.append(text)
            if self._shown_on is not None:
                self._shown_on.write(f"{node.name}: {text}\n")

    def log_record(self, origin: str, message: Any, arguments: Any, exception: Any) -> None:
        """Handle a record of `logging`."""
        if len(arguments) == 1 and isinstance(arguments[0], dict) and arguments[0]:
            arguments = arguments[0]  # as `logging` does, for "%(name)s"
        self._log(lambda: f"{origin}: {str(message) % arguments if arguments else message}")
        if exception and not isinstance(exception, BaseException):
            exception = (exception if isinstance(exception, tuple) else sys.exc_info())[1]
        if exception:
            self.survived(exception)

    def survived(self, error: BaseException) -> None:
        """Log an exception that did not end the program, as when it only ended a thread or a task.

        The traceback is logged only the first time for each type of exception and line of the program.
        """
        found = type(error).__name__, program_line(error)
        is_new = found not in self._noted
        self._noted.add(found)
        self._log(lambda: program_traceback(error).rstrip() if is_new else f"{found[0]}: {error}")
        if is_new and found[1]:
            self._process.note("exception", error=found[0], at=found[1])

    def ignored(self, option: str) -> None:
        """Note, once, that the program has set an option of its sockets that is not simulated."""
        if ("option", option) not in self._noted:
            self._noted.add(("option", option))
            self._process.note("ignored_option", option=option)

    def _log(self, text: Callable[[], str]) -> None:
        """Log the line that `text()` returns.

        That call may run the program's code, such as a `__str__`. It takes no simulated time, so that logging
        doesn't change the run.
        """
        from .threads import suspended

        scheduler = self._process.scheduler
        ticks = scheduler.ticks
        try:
            with suspended():
                line = text()
        except Exception as error:  # noqa: BLE001  `logging` reports such errors too, and goes on
            line = f"--- Logging error: {type(error).__name__} ---"
        scheduler.ticks = ticks
        self.log_line(line)
