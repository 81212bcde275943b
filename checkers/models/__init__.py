"""Write a model: the rules by which a correct object answers, if operations come one at a time.

Subclass `Model`, as docs/models.md shows. A state is a JSON value or anything hashable, and `step` must
not change it in place. `None` is a state like any other, so a `step` that forgets to return accepts
everything. If your `step` never returns, the check hangs despite any time limit.

Your model gets arguments and results exactly as the history's file has them. For the built-in models,
splitbrain first converts common notations, so that a compare-and-set of `{"old": 1, "new": 2}` becomes
`[1, 2]`. Set `takes_conventions = True` if you want that too.

You can also import a built-in model from here, such as `FifoQueue`, and subclass it. Give the subclass its
own `name`, and add any new operation to `functions`. The state of a register or a counter is its value. A
queue, stack or set has a tuple as its state, and a bank has a dictionary of balances.

For maintainers: `catalog.py` lists the model classes, and each is loaded on first use.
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
