"""Refuses the names that earlier releases had, since ignoring one of them would drop a check unnoticed.

The code of a stored run is migrated before it is loaded (`migrations/code.py`).
"""

from __future__ import annotations

from typing import NoReturn

RENAMED_ATTRIBUTES = {"promises": "checked_properties", "kept_words": "checked_invariants"}
RENAMED_CLASSES = {
    "splitbrain.systems": {"Promise": "Property", "Word": "Invariant", "Said": "Outgoing"},
    "splitbrain.servers": {"Node": "ServerNode"},
}


def refuse_class(package: str, name: str) -> NoReturn:
    """Raise the error for a name that a package lacks. It has the new name, if there is one."""
    if current := RENAMED_CLASSES[package].get(name):
        raise ImportError(f"`{name}` of {package} has been renamed. Write `{current}`.")
    raise AttributeError(f"module {package!r} has no attribute {name!r}")


class Renamed:
    """Stands where an attribute was, and tells its new name to code that still uses it."""

    def __set_name__(self, _owner: type, name: str) -> None:
        self._name = name

    def __get__(self, _instance: object, owner: type) -> NoReturn:
        raise AttributeError(_sentence(owner, self._name))


def refuse_attribute(owner: type, name: str) -> None:
    """Raise `ValueError` if a class has got an attribute under the `name` that it once had."""
    if hasattr(owner, name):
        raise ValueError(_sentence(owner, name))


def _sentence(owner: type, name: str) -> str:
    return f"`{name}` of {owner.__name__} has been renamed. Write `{RENAMED_ATTRIBUTES[name]}`."
