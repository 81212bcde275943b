"""Tells whether a run of an operation did something that none of its scenarios has.

A step is identified by its label and its occurrence, which is its round if it is in a loop. Its mark doesn't
count, since that may differ between runs. A step that merely followed the operation (`FOLLOWS_OPERATION`) may
be a timer's, and is ignored.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, TypeAlias

from ...faults.trials import FOLLOWS_OPERATION, REQUEST_IS_NEW, REQUEST_NAMES_ID, MessagePoint

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .operation_runs import Steps

READ_ROUNDS, WRITE_ROUNDS = 3, 20
"""How many rounds of a loop are steps."""

Round: TypeAlias = tuple[MessagePoint, int]
Way: TypeAlias = frozenset[MessagePoint]
"""The kinds of request that a role sent before a write."""


class KnownSteps:
    """The steps of an operation's scenarios so far."""

    def __init__(self, steps: Steps) -> None:
        self._sent: set[Round] = set()
        self._ways: dict[Round, list[Way]] = defaultdict(list)
        """The rounds that wrote, each with the ways by which it was reached."""
        self.add(steps)

    def add(self, steps: Steps) -> None:
        self._sent.update(_round(point) for point in steps if point.only != FOLLOWS_OPERATION)
        for point, way in _writes(steps):
            self._ways[_round(point)].append(way)

    def new_steps(self, steps: Steps) -> list[MessagePoint]:
        """Return the steps of the first `READ_ROUNDS` rounds that are new, or new as writes."""
        return [
            point
            for point, writes in steps.items()
            if point.only != FOLLOWS_OPERATION and point.occurrence <= READ_ROUNDS
            if _round(point) not in (self._ways if writes else self._sent)
        ]

    def new_writes(self, steps: Steps) -> list[MessagePoint]:
        """Return the writes of any round that are not known as writes."""
        return [point for point, _ in _writes(steps) if _round(point) not in self._ways]

    def skips_earlier_request(self, steps: Steps) -> bool:
        """Return whether a known write came without something that led to it before, such as a lock."""
        return any(
            not any(known <= way for known in self._ways[_round(point)])
            for point, way in _writes(steps)
            if _round(point) in self._ways
        )


def _round(point: MessagePoint) -> Round:
    return point.kind, point.occurrence


def _writes(steps: Steps) -> Iterator[tuple[MessagePoint, Way]]:
    """Yield each write with the way to it. A step that was guessed is part of no way."""
    sent: dict[str, Way] = defaultdict(frozenset)
    for point, writes in steps.items():
        if writes and point.only != FOLLOWS_OPERATION:
            yield point, sent[point.asker]
        if point.only not in (FOLLOWS_OPERATION, REQUEST_IS_NEW, REQUEST_NAMES_ID):
            sent[point.asker] |= {point.kind}
