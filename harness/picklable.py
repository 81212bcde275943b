"""A base class that lets exceptions with their own constructor arguments be pickled.

That is needed to raise them in a pool of worker processes. The module is in the lowest package, since the
readers of histories raise such exceptions too.
"""

from __future__ import annotations

from typing import Any


class PicklableError(Exception):
    """An exception that can be unpickled whatever arguments its constructor takes.

    Python would call `__init__` with `args` alone. This class skips `__init__`, and restores the attributes.
    """

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[PicklableError], args: tuple[Any, ...]) -> PicklableError:
    error = kind.__new__(kind)
    error.args = args
    return error
