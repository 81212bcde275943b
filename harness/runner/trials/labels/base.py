"""What the reader of a protocol provides, and how values are taken out of names."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import ClassVar, NamedTuple

MAX_REQUEST_BYTES = 16 << 20
"""A reader keeps a request until it is whole. A length beyond this is more likely a misread stream."""

_NAME_PART = re.compile(r"[^/:{}|]+")
_PLAIN_WORDS = re.compile(r"v\d|[_.-]?[A-Z]?[a-z]{1,16}(?:(?:[_.-]{1,2}|[A-Z](?=[a-z]{2}))[a-z]{1,16}){0,4}")
_HEXADECIMAL = re.compile(r"[a-f]{7,}")


class UnreadableError(ValueError):
    """The bytes are not of this protocol. The message is stored, so it must not quote them."""


class Request(NamedTuple):
    """A request. Its `label` is the same whenever the same line of a program sends it."""

    label: str
    touches: frozenset[str] = frozenset()
    """The tables or key patterns that it uses, or `ANYTHING`. Operations that share none are not raced."""
    continues: bool = False
    """Whether it is in one transaction with the connection's previous request."""
    lease: float = 0.0
    """The seconds after which a lock that it takes expires."""


ANYTHING = "*"


class Reply(NamedTuple):
    """A reply in a few words, such as `1 row`. `has_data` tells a poll that found work from an empty one."""

    summary: str
    has_data: bool = False


class Protocol(ABC):
    """Reads one connection from its first byte. It gets the bytes of each direction in pieces of any size."""

    name: ClassVar[str]

    @staticmethod
    @abstractmethod
    def recognises(start: bytes) -> bool:
        """Return whether a client that begins with these bytes, eight or more, speaks this protocol."""

    @abstractmethod
    def requests(self, data: bytes) -> list[Request]:
        """Take the client's next bytes, and return the requests that they complete. Handshakes are left out.

        Raises:
            UnreadableError: the stream is malformed.
        """

    @abstractmethod
    def reply(self, data: bytes) -> Reply:
        """Describe the reply that begins with these bytes."""


def without_values(name: bytes) -> str:
    """Return a key or a path with `?` for each part that is not plain words, as in `user:?:cart`."""

    def masked(part: re.Match[str]) -> str:
        if _PLAIN_WORDS.fullmatch(part[0]) and not _HEXADECIMAL.search(part[0]):
            return part[0]
        return "?"

    return _NAME_PART.sub(masked, name.decode("latin-1"))
