"""Sequential models: the behaviour of a correct object when operations come one at a time.

Every model class of this package can be imported from here by name. `catalog.py` lists them, and each is
loaded on first use.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .base import (
    ILLEGAL,
    NOTHING,
    Access,
    Call,
    Model,
    ModelError,
    ModelMismatch,
    WorkloadModel,
)
from .catalog import ALL, NOT_SEQUENTIAL, SEQUENTIAL, with_name

if TYPE_CHECKING:
    from .guess import choose, fitting

    BUILT_IN: tuple[type[Model], ...]
    """The sequential models, in the order in which they are guessed."""
    WORKLOADS: tuple[type[WorkloadModel], ...]
    """The models that are not sequential."""

__all__ = [
    "BUILT_IN",
    "ILLEGAL",
    "NOTHING",
    "WORKLOADS",
    "Access",
    "Call",
    "Model",
    "ModelError",
    "ModelMismatch",
    "choose",
    "fitting",
]


def built_in(name: str) -> type[Model] | None:
    """Return the built-in sequential model of this name, if there is one."""
    return with_name(SEQUENTIAL, name)


def is_built_in(kind: type) -> bool:
    """Return whether this is the class of a built-in sequential model."""
    return any(entry.module == kind.__module__ and entry.load() is kind for entry in SEQUENTIAL)


def __dir__() -> list[str]:
    """Include the public names that are not loaded yet."""
    return sorted({*globals(), *__all__})


def __getattr__(name: str) -> Any:
    """Load a list of models, a function of `guess`, or a model by the name of its class."""
    if name in ("BUILT_IN", "WORKLOADS"):
        entries = SEQUENTIAL if name == "BUILT_IN" else NOT_SEQUENTIAL
        return globals().setdefault(name, tuple(entry.load() for entry in entries))
    if name in __all__:
        return getattr(import_module(".guess", __name__), name)
    for entry in ALL:
        if entry.class_name == name:
            return entry.load()
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
