"""Finds calls of nondeterministic functions: clocks, global randomness and object addresses.

A run is profiled, and each such call is traced to the innermost line outside the standard library and the
harness. That is the line to fix. Profiling makes a run about three times as slow, so it is done only after
two traces have differed.
"""

from __future__ import annotations

import random
import sys
import sysconfig
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.crash import PROGRAM_MARK, is_authors

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FrameType

UNREPEATABLE = frozenset(
    {
        *("time.time", "time.time_ns", "time.monotonic", "time.monotonic_ns"),
        *("time.perf_counter", "time.perf_counter_ns", "time.process_time", "time.localtime"),
        *("datetime.now", "datetime.utcnow", "datetime.today", "date.today"),
        *("posix.urandom", "nt.urandom", "posix.getpid", "nt.getpid", "builtins.id", "builtins.hash"),
    }
)
"""C functions whose answers differ from process to process."""

MOST_SUSPECTS = 5
"""Maximum number of call sites reported."""


class Suspect(NamedTuple):
    """A call site of a nondeterministic function in the user's code."""

    function: str
    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.function}() is called at {Path(self.file).name} line {self.line}"


def watched(run: Callable[[], object]) -> list[Suspect]:
    """Call `run`, and return where the user's code called a clock, global randomness or the like.

    The places are in the order of their first calls.
    """
    suspects: dict[Suspect, None] = {}
    stdlib_folders = tuple(
        {sysconfig.get_path("stdlib"), sysconfig.get_path("platstdlib"), str(Path(random.__file__).parent)}
    )
    global_random = random.random.__self__  # type: ignore[attr-defined]  # the generator behind the module's functions

    def profile(frame: FrameType, event: str, called: Any) -> None:
        name = _name_of_call(called, global_random) if event == "c_call" else None
        if name is not None and (place := _find_users_line(frame, stdlib_folders)):
            suspects.setdefault(Suspect(name, *place))

    previous = sys.getprofile()
    sys.setprofile(profile)
    try:
        run()
    finally:
        sys.setprofile(previous)
    return list(suspects)[:MOST_SUSPECTS]


def _name_of_call(called: Any, global_random: object) -> str | None:
    """Return the name of a function if it is nondeterministic, otherwise None."""
    owner = getattr(called, "__self__", None)
    if owner is global_random:
        return f"random.{called.__name__}"
    if isinstance(owner, type):
        name = f"{owner.__name__}.{called.__name__}"
    else:
        name = f"{getattr(called, '__module__', None)}.{getattr(called, '__name__', '')}"
    return name if name in UNREPEATABLE else None


def _find_users_line(frame: FrameType | None, stdlib_folders: tuple[str, ...]) -> tuple[str, int] | None:
    """Return the file and line of the user's code that made the call in `frame`.

    Frames of the standard library are skipped. Returns None if the caller is splitbrain or an installed
    package.
    """
    while frame is not None:
        file = frame.f_code.co_filename
        module = "" if PROGRAM_MARK in frame.f_globals else frame.f_globals.get("__name__", "")
        is_ours = module == "__main__" or (module.startswith("splitbrain.") and not is_authors(module))
        if is_ours or "site-packages" in file or "dist-packages" in file:
            return None  # a library's `id` or clock is nothing that the user could change
        if not file.startswith(("<", *stdlib_folders)):
            return file, frame.f_lineno
        frame = frame.f_back
    return None
