"""Chooses between the simulator's classes as they are written and their compiled copies.

The build translates the definitions that `COMPILED` names into one extension module, in which the classes
have typed attributes and call each other directly (`kernel_build/simulator.py`). The modules themselves stay
plain Python. The copies are used only if they are known to do the same: no source file has changed since the
build, and nothing in them is patched. SPLITBRAIN_UNCOMPILED=1 switches them off, as it does the kernels.

A compiled class takes only compiled instances where its annotations name a compiled class. So the parts of
one cluster all come from one call of `chooser`.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar
from zlib import crc32

from splitbrain.histories import columns

from ...kernels.runtime import is_compiled

if TYPE_CHECKING:
    from collections.abc import Callable

_Definition = TypeVar("_Definition")

COMPILED = {
    "splitbrain.backends.sim.clients": ["Clients"],
    "splitbrain.backends.sim.event_queue": ["EventQueue"],
    "splitbrain.backends.sim.host": ["SimulatedClock", "SimulatedDisk", "Host"],
    "splitbrain.backends.sim.json_copy": ["json_copy", "_copy", "read_record"],
    "splitbrain.backends.sim.latency": ["Order", "Lane", "Schedule"],
    "splitbrain.backends.sim.link_policies": ["Links", "end"],
    "splitbrain.backends.sim.network": ["Network"],
    "splitbrain.backends.sim.processes": ["Processes", "_as_it_is"],
    "splitbrain.backends.sim.trace": ["Trace", "_line_of"],
    "splitbrain.support.random_streams": ["number", "below"],
    "splitbrain.runner.client_threads": ["ClientThreads"],
    "splitbrain.runner.interpreter": ["Interpreter", "_line"],
    "splitbrain.runner.loop": ["drive", "_Run"],
    "splitbrain.systems.outbox": ["Outbox", "label"],
}
"""The classes and functions that are compiled, by module. The build reads this table."""


def chooser() -> Callable[[_Definition], _Definition]:
    """Return a function from a definition in `COMPILED` to the one to use: its copy, or itself."""
    extension = _extension() if is_compiled(columns.largest) else None
    if extension is None or _is_patched(extension):
        return lambda written: written
    for module, name, symbol in extension.GLOBALS:
        setattr(extension, symbol, getattr(_module(module), name))
    return lambda written: getattr(extension, written.__name__)  # type: ignore[attr-defined]  # it has a name


@cache
def _extension() -> Any:
    """Return the extension module, if there is one that was built from today's source."""
    try:
        extension = import_module(f"{__package__}._kernels")
        found = {name: crc32(Path(_module(name).__file__).read_bytes()) for name in COMPILED}
    except (ImportError, OSError):
        return None
    return extension if found == extension.SOURCES else None


def _is_patched(extension: Any) -> bool:
    """Tell whether a compiled function or method, or a name by which one is used, means other code now."""
    for module, path in extension.FUNCTIONS:
        try:
            found = attrgetter(path)(_module(module))
            code = getattr(found, "fget", found).__code__
        except AttributeError:
            return True
        if code.co_qualname != path or code.co_filename not in _files():
            return True
    return False


@cache
def _module(name: str) -> Any:
    return import_module(name)


@cache
def _files() -> frozenset[str]:
    return frozenset(_module(name).__file__ for name in COMPILED)
