"""Shows the messages on a library's connections as the library sees them, not as the network carried them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.systems.library.connections import HEADER

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .events import Message

BROKEN = "the connection does not deliver it"


def as_delivered(messages: Iterable[Message]) -> list[Message]:
    """Return messages as the application saw them: without control segments, and retransmissions merged.

    A merged message is sent at the time of its first copy. It arrives once it and all earlier messages of its
    connection have arrived. Messages that belong to no connection are unchanged.
    """
    shown: list[Message] = []
    streams: dict[tuple[Any, ...], dict[int, list[Message]]] = {}
    for message in messages:
        header = message.body.get(HEADER)
        if header is None:
            shown.append(message)
        elif message.type != HEADER:
            stream = streams.setdefault((message.source, message.destination, *header[:2]), {})
            if header[2] not in stream:
                shown.append(message)
            stream.setdefault(header[2], []).append(message)
    for stream in streams.values():
        _deliver_in_order(stream)
    return shown


def _deliver_in_order(stream: dict[int, list[Message]]) -> None:
    """Work out when each message of one connection reached the application, or that it never did.

    `stream` has the copies of each message by sequence number. The result is stored in the first copy.
    """
    latest: tuple[int, int] | None = (0, 0)
    for number in sorted(stream):
        first, *_ = copies = stream[number]
        arrived = [(each.arrivals[0], each.ended_order) for each in copies if each.arrivals]
        latest = max(latest, min(arrived)) if latest is not None and arrived else None
        if latest is None:
            first.lost = first.lost or (BROKEN if first.arrivals else "")
            first.arrivals = []
        else:
            first.ended, first.ended_order = latest
            first.arrivals = [first.ended]
            first.lost = ""
