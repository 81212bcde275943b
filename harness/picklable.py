"""A base for exceptions with arguments of their own, so that they can leave a pool of processes.

The module is in the lowest package, since the readers of histories raise such exceptions too.
"""

from __future__ import annotations

from typing import Any


class PicklableError(Exception):
    """An exception that is unpickled without its `__init__`, which Python would call with `args` alone."""

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[PicklableError], args: tuple[Any, ...]) -> PicklableError:
    error = kind.__new__(kind)
    error.args = args
    return error
