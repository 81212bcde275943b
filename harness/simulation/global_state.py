"""State that nodes keep outside themselves: in a module, a class or a default argument.

All nodes of a simulated run live in one process, so they share such state, and it outlives their crashes. Of
real nodes each has its own, and loses it. So what simulation shows of such a node holds nowhere else.

It is found by comparing what the nodes' modules hold before and after a run, and the line by running once
more, in a process in which nothing has happened yet, and looking after each line.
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
"""The modules of the harness, and of the layer under the systems, are not looked at."""


class Place(NamedTuple):
    """Where something is kept: the module, and its name there ("Store.seen", "Store.add()" for defaults)."""

    module: str
    name: str


def changed_by(run: Callable[[], object], classes: Iterable[type[BaseNode]]) -> list[Place]:
    """Run something; return the places outside the nodes that hold something else afterwards."""
    modules = modules_of(classes)
    before = {place: _print_of(value) for place, value in _held(modules)}
    run()
    return [place for place, value in _held(modules) if before.get(place, b"") != _print_of(value)]


def changing_lines(run: Callable[[], object], places: Sequence[Place]) -> dict[Place, str]:
    """Run something; return for each place the line that was the first to change it, as "file.py line 7"."""
    modules = sorted({place.module for place in places})
    files = {getattr(sys.modules[name], "__file__", None) for name in modules}
    prints = {place: _print_of(value) for place, value in _held(modules) if place in places}
    found: dict[Place, str] = {}

    def look(file: str, line: int) -> None:
        for place, value in _held(modules):
            if place in prints and place not in found and _print_of(value) != prints[place]:
                found[place] = f"{Path(file).name} line {line}"

    def enter(frame: FrameType, _event: str, _argument: Any) -> Callable[..., Any] | None:
        file, last = frame.f_code.co_filename, frame.f_lineno
        if file not in files or len(found) == len(prints):
            return None

        def step(inner: FrameType, _event: str, _argument: Any) -> Callable[..., Any]:
            nonlocal last
            look(file, last)
            last = inner.f_lineno
            return step

        return step

    previous = sys.gettrace()
    sys.settrace(enter)
    try:
        run()
    finally:
        sys.settrace(previous)
    return found


def modules_of(classes: Iterable[type[BaseNode]]) -> list[str]:
    """Return the modules in which node classes and their bases stand, and those beside them in a package."""
    own = {base.__module__ for each in classes for base in each.__mro__}
    own = {name for name in own if name in sys.modules and name not in {"abc", "builtins"}}
    packages = {name.rpartition(".")[0] for name in own if "." in name}
    beside = {name for name in list(sys.modules) if name.rpartition(".")[0] in packages}
    return sorted(name for name in own | beside if not name.startswith(OURS))


def _held(modules: Iterable[str]) -> Iterator[tuple[Place, Any]]:
    """Yield what modules hold that is no code."""
    for module in modules:
        names = vars(sys.modules[module])
        yield from _values(module, "", dict(names))


def _values(module: str, prefix: str, names: Mapping[str, Any]) -> Iterator[tuple[Place, Any]]:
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


def _print_of(value: Any) -> bytes:
    """Return bytes that are others once the value has changed; of what can't be told only its type."""
    try:
        return pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
    except Exception:  # noqa: BLE001  anyone's object may refuse in its own way
        return repr(type(value)).encode()
