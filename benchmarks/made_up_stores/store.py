"""What all stores share."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from random import Random

Line = dict[str, Any]

CLIENTS = 10
VALUES = 5
FAIL = {"type": "fail"}
UNAPPLIED = {"applied": False}


def call(f: str, value: Any = None, **more: Any) -> Line:
    """Return the fields of an invocation."""
    return {"f": f, "value": value, **more}


class Store:
    """Chooses operations, and answers them one at a time."""

    def __init__(self) -> None:
        self.held: dict[Any, Any] = {}

    def ask(self, random: Random, number: int) -> Line:
        raise NotImplementedError

    def serve(self, f: str, value: Any, line: Line) -> Line:
        """Apply an operation, and return the fields in which its completion differs from its invocation."""
        raise NotImplementedError

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        return deepcopy(self).serve(f, value, line)

    def last_calls(self) -> list[Line]:
        return []
