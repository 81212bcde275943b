"""The entry point of a node process.

Exit status: 0 when the supervisor sends `stop` or is gone, 128 + the signal after SIGTERM or SIGINT, and 1
when the node can't start or continue. The reason goes to the log (standard error) and to the control channel:
as `raised` for a crash in the node's own code, and as `failed` for a host error.
"""

from __future__ import annotations

import gc
import os
import signal
import stat
import sys
import time
import traceback
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ..crash import describe_crash
from ..external import ExternalError
from ..program_protocol import ProgramError
from .config import ConfigError, build_node, read_config
from .control import CommandChannel
from .log import DiskError
from .loop import Runtime

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType


class NodeLog:
    """The node's human-readable log: lines on standard error, with wall time and name."""

    def __init__(self) -> None:
        self.name = "node"

    def __call__(self, text: str) -> None:
        """Write one line. Its time has milliseconds, so that a story can place it among the faults."""
        seconds, milliseconds = divmod(time.time_ns() // 1_000_000, 1000)
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds))
        sys.stderr.write(f"{stamp}.{milliseconds:03}Z {self.name}: {text}\n")
        sys.stderr.flush()


def main() -> int:
    """Run one incarnation of a node and return the exit status."""
    signal.signal(signal.SIGTERM, _ended)
    signal.signal(signal.SIGINT, _ended)
    journal = NodeLog()
    control = CommandChannel(os.dup(0), os.dup(1), journal)
    os.dup2(2, 1)  # a node's prints go to its log, never to the control channel
    sys.stdout = sys.stderr
    try:
        runtime = _prepare(control, journal)
        runtime.wake_on(_pipe_of_signals())
        runtime.run()
    except (ConfigError, DiskError, OSError) as error:
        sentence = f"{error}." if isinstance(error, OSError) else str(error)
        _say(journal, sentence)
        control.report("failed", sentence)
    except Exception as error:  # noqa: BLE001 - a crash of the node under test ends its process, whatever it is
        # For an external program, our traceback would only bury its last output.
        if not isinstance(error, ProgramError | ExternalError):
            _say(traceback.print_exception, error)
        control.report("raised", describe_crash(error))
    else:
        return 0
    control.flush()
    return 1


def _say(write: Callable[[Any], None], what: object) -> None:
    """Write to the log, ignoring errors: it may be on the full disk."""
    with suppress(OSError):
        write(what)


def _prepare(control: CommandChannel, journal: NodeLog) -> Runtime:
    if stat.S_ISREG(os.fstat(control.commands).st_mode):
        raise ConfigError("Standard input is a file; a node reads its commands from a pipe or a terminal.")
    config = read_config(control.first_line())
    journal.name = config.name
    node = build_node(config)
    try:
        runtime = Runtime(node, config, control, journal)
    except OSError as error:
        why = f"{error.strerror} ({error.filename})" if error.filename else error.strerror
        raise ConfigError(f"Node {config.name} can't be set up in {config.directory}: {why}.") from error
    # Objects that exist by now last as long as the process, so the collector can skip them.
    gc.collect()
    gc.freeze()
    return runtime


def _pipe_of_signals() -> int:
    """Return a pipe that gets a byte for each signal.

    Python runs a handler only between bytecodes, so a signal that comes just before a wait would not end it.
    """
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    signal.set_wakeup_fd(writer)
    return reader


def _ended(number: int, _frame: FrameType | None) -> None:
    raise SystemExit(128 + number)
