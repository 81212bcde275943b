"""Delays packets without netem: each waits in the packet queue (`packet_queue.py`) until it is due."""

from __future__ import annotations

import random
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from .link_policy import NO_POLICY, LinkPolicy

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .packet_queue import Packet


@dataclass
class DelayedLink:
    """The packets from one node that are being delayed, in order.

    Each is kept with its time of arrival, and the random fraction of the jitter that it gets.
    """

    policy: LinkPolicy = NO_POLICY
    waiting: deque[tuple[Packet, int, float]] = field(default_factory=deque)
    busy_until: int = 0

    def admit(self, packet: Packet, now: int) -> None:
        self.waiting.append((packet, now, random.random()))

    def due(self) -> int | None:
        """Return when the next packet may go on, None if none waits or all are held."""
        if not self.waiting or self.policy.hold:
            return None
        _, arrived, share = self.waiting[0]
        due = arrived + round((self.policy.delay + share * self.policy.jitter) * SECOND)
        return max(due, self.busy_until) if self.policy.rate else due

    def take(self, now: int) -> Iterator[Packet]:
        """Remove and yield the packets that are due."""
        while (due := self.due()) is not None and due <= now:
            packet, _, _ = self.waiting.popleft()
            if self.policy.rate:
                self.busy_until = due + round(packet.size / self.policy.rate * SECOND)
            yield packet
