"""Keeps a user's fault or workload from ending a run quietly, or from holding it up for ever.

Their code runs in the controller's own loop. A `sys.exit(0)` in it, as at the end of a helper script's
`main`, would end the command with the exit code of a pass. A call that never returns would leave the faults
on.
"""

from __future__ import annotations

from contextlib import contextmanager
from pathlib import Path
from traceback import walk_tb
from typing import TYPE_CHECKING

from splitbrain.systems.crash import is_authors

from ..backends.sim.watchdog import watching_calls
from ..errors import UserCodeError
from ..faults.base import Fault
from ..generators import Generator

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import FrameType

LEAST_SECONDS = 10.0
"""A call may take this long, or as long as a simulated step may. No operation is sent meanwhile."""


@contextmanager
def minding_user_code() -> Iterator[None]:
    """End the block with an error that names the place, if a fault or a workload exits or hangs in it.

    Raises:
        UserCodeError: it called `sys.exit`.
        StuckError: a call did not return.
    """
    try:
        with watching_calls(_name_of_call, LEAST_SECONDS):
            yield
    except SystemExit as ending:
        places = [
            f"{Path(frame.f_code.co_filename).name}, line {line}, in {frame.f_code.co_name},"
            for frame, line in walk_tb(ending.__traceback__)
            if is_authors(str(frame.f_globals.get("__name__", "")))
        ]
        where = places[-1] if places else "Your code"
        raise UserCodeError(
            f"{where} called sys.exit({ending.code!r}) during the run, so there is no verdict. Remove that."
        ) from ending


def _name_of_call(frame: FrameType) -> str:
    """Return words for a call of a fault or of a generator, and "" for any other."""
    method = frame.f_code.co_name
    if method not in ("begin", "op", "update") or not frame.f_code.co_argcount:
        return ""
    owner = frame.f_locals.get(frame.f_code.co_varnames[0])
    if isinstance(owner, Fault):
        return f"`{method}` of the fault {owner.name}"
    return "The workload's generator" if isinstance(owner, Generator) else ""
