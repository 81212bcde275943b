"""Detects that a competing operation is blocked by the held one, so that holding it longer is useless."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...faults.trials import REPLY_HAS_DATA
from .idle import unasked_roles

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .log import Message

BLOCKED_SECONDS = 0.4
"""An overdue rival that waits this long for one reply, or repeats one request, seems to wait for a lock."""
REPEATS_WHEN_BLOCKED = 3


def is_blocked(messages: Sequence[Message], now: int, *, on_one_node: bool = False) -> bool:
    """Return whether the competing operation is blocked: it waits for a database, or keeps polling it.

    On the node of the held operation it may also wait for a mutex or a thread, and then sends nothing.
    """
    # A service that is slow to answer may be at work. Pollers repeat themselves whatever the rival does.
    services = {message.asker for message in messages}
    pollers = unasked_roles(
        message for message in messages if message.side == "operation" or not has_work(message)
    )
    asked = [
        message
        for message in messages
        if message.side == "rival"
        and message.asked not in services
        and (has_work(message) or message.asker not in pollers)
    ]
    old = [message for message in asked if now - message.sent > BLOCKED_SECONDS * SECOND]
    if any(message.answered is None for message in old):
        return True
    if on_one_node and len(old) == len(asked):
        return True
    latest = asked[-REPEATS_WHEN_BLOCKED:]
    is_repeating = len(latest) == REPEATS_WHEN_BLOCKED and len({message.kind for message in latest}) == 1
    return is_repeating and any(message.kind == latest[0].kind for message in old)


def has_work(message: Message) -> bool:
    """Return whether a message names the trial's key or got a reply with data, unlike an empty poll."""
    return message.names_key or REPLY_HAS_DATA in message.marks
