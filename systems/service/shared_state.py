"""Notices when nodes keep state in an installed library, which all simulated processes share.

Such state would replicate itself and survive crashes. It is recognised as a container, in a module or in one
of its classes or objects, whose size changes in the steps of two processes, or as a variable there that both
set to a number or a text. Caches and a framework's own bookkeeping do that too, and are harmless: they are
told by their names, or by holding code or objects.
"""

from __future__ import annotations

import re
import sys
from collections import deque
from functools import partial
from operator import call, is_not
from types import ModuleType, NoneType
from typing import TYPE_CHECKING, Any

from ..library.patches import is_third_party
from .errors import Unsupported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

CONTAINERS = (dict, list, set, deque)
DATA = (str, int, float, bytes, tuple, list, dict)
SCALARS = (NoneType, str, int, float, bytes, tuple)
HARMLESS_NAME = re.compile(r"cache|memo|regist|intern|^__.*__$", re.IGNORECASE)


class SharedState:
    """The containers and plain variables of the installed modules that are loaded."""

    def __init__(self) -> None:
        self._modules: set[str] = set()
        self._containers: dict[str, Any] = {}
        self._sizes: list[int] = []
        self._variables: list[str] = []
        self._readers: list[Callable[[], Any]] = []
        self._values: list[Any] = []
        self._changed_by: dict[str, int] = {}

    def discover(self, is_shared: Callable[[str], bool]) -> None:
        """Begin to watch the containers of the installed modules that were imported since the last call.

        The sizes of all containers are then recorded anew, so that no node is blamed for what an import
        changed.
        """
        for name in sorted(sys.modules.keys() - self._modules):
            if type(sys.modules[name]) is ModuleType and is_third_party(name) and is_shared(name):
                for path, names, variable in _places(sys.modules[name], name):
                    if type(names[variable]) in SCALARS:
                        self._variables.append(path)
                        self._readers.append(partial(names.get, variable))
                    else:
                        self._containers[path] = names[variable]
            self._modules.add(name)
        self.before_step()

    def before_step(self) -> None:
        self._sizes = list(map(len, self._containers.values()))
        self._values = list(map(call, self._readers))

    def after_step(self, process: int) -> None:
        """Raise `Unsupported` if a process has changed a library's state that another one had changed."""
        if any(map(is_not, self._values, map(call, self._readers))):
            for name, read, before in zip(self._variables, self._readers, self._values, strict=True):
                value = read()
                if isinstance(value, DATA) and value is not before and value != before:
                    self._note_change(name, process)
        if self._sizes == list(map(len, self._containers.values())):
            return
        for (name, container), size in zip(self._containers.items(), self._sizes, strict=True):
            values = container.values() if isinstance(container, dict) else container
            is_data = any(isinstance(item, DATA) for item in container) and not any(map(callable, values))
            if len(container) != size and is_data:
                self._note_change(name, process)

    def _note_change(self, name: str, process: int) -> None:
        if self._changed_by.setdefault(name, process) != process:
            raise Unsupported(
                f"Nodes would share `{name}`, and keep it through crashes, because an installed library "
                f'is imported only once. Add "{name.partition(".")[0]}" to `packages`'
            )


def _places(owner: Any, path: str) -> Iterator[tuple[str, Mapping[str, Any], str]]:
    """Yield the full name, the namespace and the name of each container and plain variable of a module."""
    for name, value in list(vars(owner).items()):
        kind = value if issubclass(type(value), type) else type(value)
        if not isinstance(name, str) or HARMLESS_NAME.search(name):
            continue
        if issubclass(type(value), CONTAINERS) and type(value).__module__ in ("builtins", "collections"):
            yield f"{path}.{name}", vars(owner), name
        elif type(value) in SCALARS:
            if not name.isupper():  # which a constant is
                yield f"{path}.{name}", vars(owner), name
        elif type(owner) is ModuleType and vars(kind).get("__module__") == path and kind.__dictoffset__:
            yield from _places(value, f"{path}.{name}")


WATCHED = SharedState()
