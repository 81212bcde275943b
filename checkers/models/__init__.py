"""Sequential models: the behaviour of a correct object when operations come one at a time.

Every model class of this package can be imported from here by name. Models are discovered automatically, so a
new one needs no registration.
"""

from __future__ import annotations

from typing import Any

from .base import (
    ILLEGAL,
    NOTHING,
    Access,
    Call,
    Model,
    ModelError,
    ModelMismatch,
)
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


def __getattr__(name: str) -> Any:
    """Return a built-in model by the name of its class."""
    for model in (*BUILT_IN, *WORKLOADS):
        if model.__name__ == name:
            return model
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
