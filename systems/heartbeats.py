"""A heartbeat failure detector: a member is alive if it was heard from recently.

A slow or partitioned member looks like a dead one (Chandra & Toueg 1996). A protocol may therefore rely on
the detector for progress, but never for safety.
"""

from __future__ import annotations


class Heartbeats:
    """A failure detector: a member is alive if its last heartbeat is at most `patience` seconds old."""

    def __init__(self, patience: float) -> None:
        self.patience = patience
        self.heard: dict[str, float] = {}

    def hear(self, name: str, now: float) -> None:
        """Record a heartbeat."""
        self.heard[name] = now

    def alive(self, now: float) -> list[str]:
        """Return the members that are alive, in the order of their first heartbeats."""
        return [name for name, heard in self.heard.items() if now - heard <= self.patience]
