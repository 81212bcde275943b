"""`Request`, by which a node names a client's request, and its return from a message or a record."""

from __future__ import annotations

from typing import Any, NamedTuple


class Request(NamedTuple):
    """Names a client's request, so that a node can answer it later.

    As a field of a message or a record, it reaches the handler with the same attributes, and is still equal
    to the original. Inside another value, such as a list of entries, it arrives as a plain list. `answer`
    takes that too, and `Request(*request)` restores the attributes.
    """

    client: str
    msg_id: int
    type: str


class ReturnedRequest(list[Any]):
    """A request that came as a field of a message or a record, and can be used like the `Request`.

    It is a list, since that is what JSON makes of it, and nodes may compare it with the lists of requests
    that came inside other values.
    """

    __slots__ = ()

    client = property(lambda self: self[0])
    msg_id = property(lambda self: self[1])
    type = property(lambda self: self[2])

    def __hash__(self) -> int:  # type: ignore[override]  # it is a key of dictionaries, as a `Request` is
        return hash(tuple(self))

    def __eq__(self, other: object) -> bool:
        return tuple(self) == other if isinstance(other, tuple) else super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        return not self == other


def restored(value: list[Any]) -> list[Any]:
    """Return a list from a message or a record, as a `ReturnedRequest` if it has the form of a request."""
    if len(value) == 3 and type(value[1]) is int and type(value[0]) is str and type(value[2]) is str:
        return ReturnedRequest(value)
    return value


def advice_on_crash(status: str) -> str:
    """Return what to do if a node has crashed because it took a plain list for a `Request`, or ""."""
    if not any(f"'list' object has no attribute '{name}'" in status for name in Request._fields):
        return ""
    return (
        "A Request inside another value of a message or record becomes a list: give it a field of its own, "
        "or restore it with Request(*request)."
    )
