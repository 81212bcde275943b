"""Sequential models: the behaviour of a correct object when operations come one at a time.

Every model class of this package can be imported from here by name. Models are discovered automatically, so a
new one needs no registration. They are loaded on demand: all of them would take a twentieth of a small check.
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

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .guess import BUILT_IN, WORKLOADS, choose, fitting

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

_MOST_USED = ("register", "kv")
"""The modules that are searched for a model before any other is loaded."""


def built_in(name: str) -> type[Model] | None:
    """Return the built-in sequential model of this name, if there is one."""
    return next((model for model in _candidates() if model.name == name), None)


def is_built_in(kind: type) -> bool:
    """Return whether this is the class of a built-in sequential model."""
    return any(kind is model for model in _candidates())


def sequential_models_in(module: str) -> Iterator[type[Model]]:
    """Yield the named sequential models that a module of this package defines."""
    defining = import_module(f".{module}", __name__)
    for value in vars(defining).values():
        if isinstance(value, type) and issubclass(value, Model) and value.__module__ == defining.__name__:
            is_public = vars(value).get("name") and not value.__name__.startswith("_")
            if is_public and not issubclass(value, WorkloadModel):
                yield value


def _candidates() -> Iterator[type[Model]]:
    for module in _MOST_USED:
        yield from sequential_models_in(module)
    yield from import_module(".guess", __name__).BUILT_IN


def __dir__() -> list[str]:
    """Include the public names that are not loaded yet."""
    return sorted({*globals(), *__all__})


def __getattr__(name: str) -> Any:
    """Return what needs all models to be loaded: a name of `guess`, or a model by the name of its class."""
    guess = import_module(".guess", __name__)
    if name in __all__:
        return getattr(guess, name)
    for model in (*guess.BUILT_IN, *guess.WORKLOADS):
        if model.__name__ == name:
            return model
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
