"""Identifies the messages that a cluster sends without any operation: while it starts, and while idle."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..backends.base import CLIENTS
from .trials.background import BACKGROUND_SECONDS
from .trials.idle import unasked_roles

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .trials.log import Message, TrialLog


def surely_at_rest(logs: Sequence[TrialLog], heard: Sequence[TrialLog]) -> list[Message]:
    """Return the messages that the cluster surely sends by itself, from the idle times of the runs `heard`.

    A request is left out if it may be the late work of a call. That is so if, in all `logs`, it came only
    soon after a trial, and never before the first trial or long after one.
    """
    patience = BACKGROUND_SECONDS * SECOND
    periodic = {
        (message.asked, message.label)
        for log in logs
        for message in (*log.idle, *(one for one in log.between if one.sent == 0))
        if not any(0 <= message.sent - record.ended < patience for record in log.trials)
    }
    return [message for log in heard for message in log.idle if (message.asked, message.label) in periodic]


class Rest:
    """The messages that a cluster sends by itself, without any operation, such as polls.

    They are those that came before the first operation in the `logs`, and those in `idle`.
    """

    def __init__(self, logs: Sequence[TrialLog], idle: Sequence[Message]) -> None:
        at_start = [message for log in logs for message in log.between if message.sent == 0]
        self._by_request: dict[tuple[str, str], list[Message]] = defaultdict(list)
        """The messages that the cluster sends by itself, by receiver and label, whichever role sends them.

        The same periodic task often runs in several roles, and only one gets its turn.
        """
        for message in (*at_start, *idle):
            if message.asker != CLIENTS:
                self._by_request[message.asked, message.label].append(message)
        self._polls = {message.kind for message in idle}
        in_trials = [message for log in logs for record in log.trials for message in record.messages]
        self.workers = unasked_roles([*in_trials, *idle]) & {message.asker for message in idle}
        """The roles that poll for work. No operation is taken to wait for their requests."""
        self.services = {message.asker for message in in_trials}
        """The roles that send requests to others. A request to such a role changes no data by itself."""

    def has(self, message: Message) -> bool:
        """Return whether the cluster has sent this request by itself."""
        return (message.asked, message.label) in self._by_request

    def like(self, message: Message, *, is_awaited: bool) -> Sequence[Message]:
        """Return the messages that the cluster sends by itself and that could be mistaken for `message`.

        If an operation waited for the message (`is_awaited`), only periodic requests count. One that a node
        sends only when it starts, such as a BEGIN, is unlikely to fall within an operation.
        """
        if is_awaited and message.kind not in self._polls:
            return ()
        return self._by_request.get((message.asked, message.label), ())
