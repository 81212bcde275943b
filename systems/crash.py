"""What a node's own code raised, in one line that names the author's line."""

from __future__ import annotations

import inspect
import sys
import traceback
from pathlib import Path

GROUND = "splitbrain.systems."
"""Where the modules under every system stand; the systems of this package are folders beside them."""

PROGRAM_MARK = "__splitbrain_call__"
"""A global that only the own modules of a simulated program have (`service/instrument.py`)."""


def describe_crash(error: BaseException) -> str:
    """Return what was raised and where, such as `KeyError: 'x' (mine.py, line 12, in serve_read)`.

    The place is the innermost one in a system's own code: what it called there may have raised it.
    """
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    frames = list(traceback.walk_tb(error.__traceback__))
    own = [each for each in frames if PROGRAM_MARK in each[0].f_globals]
    own = own or [each for each in frames if is_authors(str(each[0].f_globals.get("__name__", "")))]
    if not own:
        return text
    code, line = own[-1][0].f_code, own[-1][1]
    return f"{text} ({Path(code.co_filename).name}, line {line}, in {code.co_name})"


def program_line(error: BaseException) -> str:
    """Return the innermost line of a simulated program that an exception passed, as `node.py:12`."""
    places = [
        f"{Path(frame.f_code.co_filename).name}:{line}"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if PROGRAM_MARK in frame.f_globals
    ]
    return places[-1] if places else ""


def returned_nothing(machine: object) -> TypeError:
    """Return what is wrong where the `step` of a node or client ended without a `return`."""
    code = inspect.unwrap(type(machine).step).__code__  # type: ignore[attr-defined]  # it was called just now
    where = f"{Path(code.co_filename).name}, line {code.co_firstlineno}"
    return TypeError(f"step returned None instead of a list of effects ({where})")


def is_authors(module: str) -> bool:
    """Tell whether a module belongs to a system, and not to what is under it."""
    if module.startswith(GROUND):
        folder, _, rest = module.removeprefix(GROUND).partition(".")
        return bool(rest) and folder not in ("runtime", "library", "lockstep", "service")
    top = module.partition(".")[0]
    return top not in ("splitbrain", "__main__", "runpy") and top not in sys.stdlib_module_names
