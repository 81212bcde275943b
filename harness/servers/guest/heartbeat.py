"""Shows `splitbrain clean` on any machine that a run is alive, by a key that changes once a second."""

from __future__ import annotations

import time
from contextlib import suppress
from itertools import count, cycle
from typing import TYPE_CHECKING

from ..adapter import Servers
from ..sessions import Caller, Session

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..adapter import ServerNode

BEAT_SECONDS, RETRY_SECONDS = 1.0, 0.2


def has_heartbeat(system: type[Servers]) -> bool:
    """Return whether an adapter can write a heartbeat, and `clean` can find and remove its data."""

    def has_own(method: str) -> bool:
        return getattr(system, method, None) is not getattr(Servers, method, None)

    can_write = any(map(has_own, ("write_guest_heartbeat", "write", "put")))
    return can_write and has_own("guest_names") and has_own("remove_guest")


def beat(adapter: Servers, nodes: Sequence[ServerNode]) -> None:
    """Write heartbeats for ever over one connection, through whichever endpoint takes writes."""
    call = Caller(adapter.timeout)
    numbers = count(1)
    for tried, node in enumerate(cycle(nodes), start=1):
        session = Session(adapter, node, call)
        with suppress(Exception):  # a replica, or a fault
            while True:
                call(adapter.write_guest_heartbeat, session.db(), next(numbers))
                time.sleep(BEAT_SECONDS)
        session.disconnect()
        time.sleep(RETRY_SECONDS if tried % len(nodes) else BEAT_SECONDS)
