"""Marks the functions that change the state of the real interpreter for a simulation.

The simulator's watchdog raises an exception wherever the program happens to be. It waits for these functions
to return, so that they are not left half done. It also doesn't count their time as that of a node's step.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import CodeType, FrameType

Function = TypeVar("Function", bound=Callable[..., Any])

_marked: set[CodeType] = set()


def uninterrupted(function: Function) -> Function:
    """Mark a function, at no cost to its calls. It must not run a user's code, which may never end."""
    _marked.add(function.__code__)
    return function


def may_interrupt(stack: Iterable[FrameType]) -> bool:
    """Return whether none of these frames belongs to a marked function."""
    return _marked.isdisjoint(frame.f_code for frame in stack)
