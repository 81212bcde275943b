"""Marks each message with the evidence that the present trial's operation caused it.

A label alone can't tell the statement that finishes our job from the same statement of a periodic task. A
message point may therefore count only the messages with a mark. From the surest to the weakest:

    request-names-key   the request has the trial's key or one of its IDs (`owners.py`), or is our client's
    reply-names-key     the reply has, as when a poll fetches the trial's job
    reply-has-data      the reply is not empty, and names no other trial
    request-names-id    the request has a small number that the trial was just given, such as a serial ID
    request-is-new      no request with this label had these values before the trial
    follows-operation   its node has taken part in the trial

The last three are guesses: they aim a fault, and prove nothing. They are only made of requests that may
write. A request that seems to belong to another trial has `names-other-key`.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from ...faults.trials import (
    FOLLOWS_OPERATION,
    NAMES_OTHER_KEY,
    REPLY_HAS_DATA,
    REPLY_NAMES_KEY,
    REQUEST_IS_NEW,
    REQUEST_NAMES_ID,
    REQUEST_NAMES_KEY,
    Mark,
    MessagePoint,
)

if TYPE_CHECKING:
    from .labels.base import LabelledRequest, Reply
    from .log import Message

INHERITED: tuple[Mark, ...] = (REQUEST_NAMES_ID, REQUEST_IS_NEW)
"""The marks that a request inherits from the one before it in its transaction. A COMMIT has no values."""

_SMALL_NUMBER = re.compile(rb"(?<![\w.])(?<!\d[:-])\d{1,9}(?![\w.]|[:-]\d)")
"""A number by itself. It is no part of a date, and too short for a Unix time."""


class Marker:
    """Marks each message of a cluster with the evidence that the current trial's operation caused it.

    The values that it remembers for that are kept only in memory.
    """

    def __init__(self) -> None:
        self._trial: int | None = None
        self._taking_part: set[str] = set()
        self._given: set[bytes] = set()
        """The numbers in the replies to the present trial's messages."""
        self._first_used: dict[MessagePoint, dict[bytes, int | None]] = defaultdict(dict)
        """For each kind of request, the trial in which each number was first used."""
        self._digests: set[int] = set()
        self._new_digests: set[int] = set()
        """The digests first seen in the current trial.

        They stay new, since its operation may repeat a request.
        """

    def work_for(self, trial: int | None) -> None:
        """Start marking messages for this trial, or for no trial if it is None."""
        self._trial = trial
        self._taking_part = set()
        self._given = set()
        self._new_digests = set()

    def mark_request(
        self,
        message: Message,
        request: LabelledRequest,
        owner: int | None,
        server: str,
        previous: Message | None,
    ) -> None:
        """Add to a request the evidence that the current trial caused it, such as the trial's key in it.

        `owner` is the trial whose key the request names, and `server` is the node that it goes to. `previous`
        is the request before it in the same transaction.
        """
        if owner is not None:
            message.marks.append(REQUEST_NAMES_KEY if owner == self._trial else NAMES_OTHER_KEY)
        if request.may_write:
            inherited = [mark for mark in INHERITED if previous is not None and mark in previous.marks]
            message.marks += dict.fromkeys([*inherited, *self._guesses(message, request.values)])
        if message.names_key or message.node in self._taking_part:
            self._taking_part |= {message.node, server}

    def mark_reply(self, message: Message, reply: Reply, owner: int | None) -> None:
        """Add the marks that a message earns by its reply, such as that the reply names the trial's key.

        `owner` is the trial whose key the request and the reply name.
        """
        if NAMES_OTHER_KEY in message.marks or owner not in (None, self._trial):
            return
        if owner is not None and not message.names_key:
            message.marks.append(REPLY_NAMES_KEY)
        if reply.has_data and REPLY_HAS_DATA not in message.marks:
            message.marks.append(REPLY_HAS_DATA)
        if message.names_key:
            self._given.update(_SMALL_NUMBER.findall(reply.values))
        if message.names_key or reply.has_data:
            self._taking_part.add(message.node)

    def _guesses(self, message: Message, values: bytes) -> list[Mark]:
        marks: list[Mark] = []
        first_used = self._first_used[message.kind]
        numbers = _SMALL_NUMBER.findall(values)
        # A number that this statement has had before the trial is a constant, and no ID.
        fresh = {number for number in numbers if first_used.setdefault(number, self._trial) == self._trial}
        if not fresh.isdisjoint(self._given):
            marks.append(REQUEST_NAMES_ID)
        digest = hash((message.asked, message.label, values))  # a periodic task may move to another role
        if digest not in self._digests or digest in self._new_digests:
            self._digests.add(digest)
            if self._trial is not None:
                self._new_digests.add(digest)
            marks.append(REQUEST_IS_NEW)
        if message.node in self._taking_part:
            marks.append(FOLLOWS_OPERATION)
        return marks
