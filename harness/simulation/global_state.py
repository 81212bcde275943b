"""Detects global state of nodes: in a module, a class or a default argument.

Simulated nodes run in one process, so they share such state and it survives their crashes. Real nodes each
have their own copy and lose it. Simulation results for such a node therefore don't carry over.

The state is found by comparing the contents of the nodes' modules before and after a run. The source line is
found by running again in a fresh process with `sys.settrace`, and comparing after each line. Values are
compared by their pickles, since a list that was changed in place is still equal to itself.
"""

from __future__ import annotations

import pickle
import sys
from inspect import isclass, isfunction, ismodule
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
    from types import FrameType

    from splitbrain.systems.contract import BaseNode

OURS = "splitbrain."
"""Prefix of the modules that are ignored: the harness and the runtime under the systems."""


class Place(NamedTuple):
    """A global: its module and its name there ("Store.seen", or "Store.add()" for default arguments)."""

    module: str
    name: str


def changed_by(run: Callable[[], object], classes: Iterable[type[BaseNode]]) -> list[Place]:
    """Call `run`, and return the globals of the nodes' modules that it changed."""
    modules = modules_of(classes)
    before = {place: _fingerprint(value) for place, value in _global_data(modules)}
    run()
    return [place for place, value in _global_data(modules) if before.get(place, b"") != _fingerprint(value)]


def changing_lines(run: Callable[[], object], places: Sequence[Place]) -> dict[Place, str]:
    """Call `run`, and return the source line that first changed each of some globals, as "file.py line 7"."""
    modules = sorted({place.module for place in places})
    files = {getattr(sys.modules[name], "__file__", None) for name in modules}
    fingerprints = {place: _fingerprint(value) for place, value in _global_data(modules) if place in places}
    lines: dict[Place, str] = {}

    def record_changes(file: str, line: int) -> None:
        for place, value in _global_data(modules):
            is_watched = place in fingerprints and place not in lines
            if is_watched and _fingerprint(value) != fingerprints[place]:
                lines[place] = f"{Path(file).name} line {line}"

    def trace_call(frame: FrameType, _event: str, _argument: Any) -> Callable[..., Any] | None:
        file = frame.f_code.co_filename
        last_line = frame.f_lineno
        if file not in files or len(lines) == len(fingerprints):
            return None

        def trace_line(inner: FrameType, _event: str, _argument: Any) -> Callable[..., Any]:
            nonlocal last_line
            record_changes(file, last_line)
            last_line = inner.f_lineno
            return trace_line

        return trace_line

    previous = sys.gettrace()
    sys.settrace(trace_call)
    try:
        run()
    finally:
        sys.settrace(previous)
    return lines


def modules_of(classes: Iterable[type[BaseNode]]) -> list[str]:
    """Return the modules that define the node classes and their bases, and their sibling modules."""
    own = {base.__module__ for node_class in classes for base in node_class.__mro__}
    own = {name for name in own if name in sys.modules and name not in {"abc", "builtins"}}
    packages = {name.rpartition(".")[0] for name in own if "." in name}
    siblings = {name for name in list(sys.modules) if name.rpartition(".")[0] in packages}
    return sorted(name for name in own | siblings if not name.startswith(OURS))


def _global_data(modules: Iterable[str]) -> Iterator[tuple[Place, Any]]:
    """Yield the data, as opposed to code, that modules hold."""
    for module in modules:
        yield from _values(module, "", dict(vars(sys.modules[module])))


def _values(module: str, prefix: str, names: Mapping[str, Any]) -> Iterator[tuple[Place, Any]]:
    """Yield each value in a module's or a class's namespace that could hold state, with its place.

    Those are plain values, default arguments of functions, and the same within the module's own classes.
    """
    for name, value in names.items():
        plain = value.__func__ if isinstance(value, staticmethod | classmethod) else value
        if isfunction(plain):
            if plain.__defaults__ or plain.__kwdefaults__:
                yield Place(module, f"{prefix}{name}()"), (plain.__defaults__, plain.__kwdefaults__)
        elif isclass(value):
            if value.__module__ == module and not prefix:
                yield from _values(module, f"{name}.", vars(value))
        elif not ismodule(value) and not name.startswith("__"):
            yield Place(module, f"{prefix}{name}"), value


def _fingerprint(value: Any) -> bytes:
    """Return a fingerprint of a value, or of its type if it can't be pickled."""
    try:
        return pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
    except Exception:  # noqa: BLE001  pickling a user's object may raise anything
        return repr(type(value)).encode()
