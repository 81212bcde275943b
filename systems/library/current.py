"""The simulated node whose code this thread is running, if any. The stand-ins act on its behalf."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .stand_ins import SimulatedMachine


class _Current(threading.local):
    node: SimulatedMachine | None = None


current = _Current()
