"""Describes the exceptions of a node, and locates them in the system's own code."""

from __future__ import annotations

import inspect
import re
import sys
import traceback
from pathlib import Path

FRAMEWORK_PREFIX = "splitbrain.systems."
"""Prefix of the framework's modules. The reference systems are subpackages under the same prefix."""

SIMULATOR_FILE = re.compile(
    r"(?:^|/)(?:splitbrain|harness)/(?:backends/sim|maelstrom)/|/systems/(?:service/|library/|node.py)"
)

PROGRAM_MARK = "__splitbrain_call__"
"""A global that marks the modules of a simulated program (`service/instrument.py`)."""


def describe_crash(error: BaseException) -> str:
    """Return the exception and its location, such as `KeyError: 'x' (mine.py, line 12, in serve_read)`.

    The location is the innermost frame in the system's own code, even if a function called from there raised.
    """
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    frames = list(traceback.walk_tb(error.__traceback__))
    own = [each for each in frames if PROGRAM_MARK in each[0].f_globals]
    own = own or [each for each in frames if is_authors(str(each[0].f_globals.get("__name__", "")))]
    if not own:
        return text
    code = own[-1][0].f_code
    line = own[-1][1]
    return f"{text} ({Path(code.co_filename).name}, line {line}, in {code.co_name})"


def program_line(error: BaseException) -> str:
    """Return the innermost line of a simulated program in an exception's traceback, as `node.py:12`."""
    places = [
        f"{Path(frame.f_code.co_filename).name}:{line}"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if PROGRAM_MARK in frame.f_globals
    ]
    return places[-1] if places else ""


def program_traceback(error: BaseException) -> str:
    """Return an exception as Python prints it, without the frames of the simulator."""
    top = traceback.TracebackException.from_exception(error)
    cause: traceback.TracebackException | None = top
    while cause is not None:
        cause.stack[:] = [frame for frame in cause.stack if not SIMULATOR_FILE.search(frame.filename)]
        cause = cause.__cause__ or cause.__context__
    return "".join(top.format())


def returned_nothing(machine: object) -> TypeError:
    """Return the error for a node or client whose `step` returned None."""
    code = inspect.unwrap(type(machine).step).__code__  # type: ignore[attr-defined]  # it was called just now
    where = f"{Path(code.co_filename).name}, line {code.co_firstlineno}"
    return TypeError(f"step returned None instead of a list of effects ({where})")


def is_authors(module: str) -> bool:
    """Return whether a module belongs to a system rather than to the framework or the standard library."""
    if module.startswith(FRAMEWORK_PREFIX):
        folder, _, rest = module.removeprefix(FRAMEWORK_PREFIX).partition(".")
        return bool(rest) and folder not in ("runtime", "library", "lockstep", "service")
    top = module.partition(".")[0]
    return top not in ("splitbrain", "__main__", "runpy") and top not in sys.stdlib_module_names
