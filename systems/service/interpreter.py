"""Sets up the real interpreter while any simulated process exists: patches, garbage collection, signals."""

from __future__ import annotations

import gc
import signal
import sys
import threading
import warnings
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any

from ..interruptions import uninterrupted
from ..library import stand_ins as of_libraries
from . import refusals, stand_ins
from .errors import Unsupported
from .threads import call_outside, suspended

if TYPE_CHECKING:
    from collections.abc import Callable

STOPPING_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGALRM)
"""The signals that stop a simulation: Ctrl-C, the termination of a worker, and the watchdog's alarm."""

_processes: list[object] = []
_undo = ExitStack()


@uninterrupted
def acquire(process: object) -> None:
    """Set the interpreter up for a process, until `release`. If that fails, nothing has changed.

    Raises:
        Unsupported: something else has removed the patches that an earlier process installed.
    """
    try:
        if not _processes:
            _set_up()
        _check_patches()
        _processes.append(process)
    except BaseException:
        release(process)
        raise


def _check_patches() -> None:
    missing = of_libraries.PATCHES.missing() + stand_ins.PATCHES.missing()
    if missing:
        raise Unsupported(
            f"The program would use the real {missing[0]}, because something put it back during the "
            "simulation. Start and stop mocks of it outside the simulation"
        )


def _set_up() -> None:
    refusals.install_audit_hook()
    for patches in (of_libraries.PATCHES, stand_ins.PATCHES):
        patches.adopt()
        patches.install()
        _undo.callback(patches.uninstall)
    # A finalizer must not run at a moment that depends on earlier runs.
    if gc.isenabled():
        _undo.callback(gc.enable)
        gc.disable()
    # Whether a warning is an error, or was given before, differs between processes.
    _undo.enter_context(warnings.catch_warnings())
    warnings.simplefilter("ignore")
    _undo.callback(setattr, sys, "unraisablehook", sys.unraisablehook)
    sys.unraisablehook = lambda _error: None
    if threading.current_thread() is threading.main_thread():
        for number in STOPPING_SIGNALS:
            _handle_outside(number)


def is_last(process: object) -> bool:
    return _processes == [process]


@uninterrupted
def release(process: object) -> None:
    if process in _processes:
        _processes.remove(process)
    if not _processes:
        _undo.close()


def _handle_outside(number: int) -> None:
    """Wrap the current handler of a signal, so that it runs outside the simulated program's threads.

    The program's `except:` then can't catch what the handler raises.
    """
    handler: Any = signal.getsignal(number)
    if not callable(handler):
        return

    def forward(_number: int, _frame: object) -> None:
        call_outside(partial(_call_with_frame, handler, number))

    def restore() -> None:
        if signal.getsignal(number) is forward:
            signal.signal(number, handler)

    _undo.callback(restore)
    signal.signal(number, forward)


def _call_with_frame(handler: Callable[..., object], number: int) -> None:
    with suspended():
        handler(number, sys._getframe(1))
