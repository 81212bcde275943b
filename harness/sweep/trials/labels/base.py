"""The interface of a wire protocol's parser, and helpers that mask the values in keys and paths."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import ClassVar, NamedTuple

MAX_REQUEST_BYTES = 16 << 20
"""The longest request that is buffered. A greater length more likely means that the stream was misread."""

NAMES_WITH_DIGITS = (
    r"oauth[12]|auth0|saml2|fido2|2fa|x509|sha(?:1|256|512)|md5|crc32|base(?:32|64)|utf(?:8|16)|ipv[46]|http[23]"
    r"|i18n|l10n|k8s|ec2|s3|b2[bc]|p2p|e2e|mp[34]|web3|v\d"
)
"""Well-known names, such as `sha256`, whose digits must not be taken for a variable value."""

_NAME_PART = re.compile(r"[^/:{}|]+")
_NAME_WITH_DIGITS = re.compile(rf"(?<![^\W_])(?:{NAMES_WITH_DIGITS})(?![^\W_])", re.IGNORECASE)
_PLAIN_WORDS = re.compile(r"[_.-]?[A-Z]?[a-z]{1,16}(?:(?:[_.-]{1,2}|[A-Z](?=[a-z]{2}))[a-z]{1,16}){0,4}")
_HEXADECIMAL = re.compile(r"[a-f]{7,}")


class UnreadableError(ValueError):
    """The bytes are not of this protocol. The message is stored, so it must not quote them."""


class LabelledRequest(NamedTuple):
    """A request. Its `label` is the same whenever the same line of a program sends it."""

    label: str
    touches: frozenset[str] = frozenset()
    """The tables or key patterns that it uses, or `ANYTHING`. Operations that share none are not raced."""
    continues: bool = False
    """Whether it is in one transaction with the connection's previous request."""
    lease: float = 0.0
    """The seconds after which a lock that it takes expires."""
    may_write: bool = True
    """False only if it is known to change no data."""
    values: bytes = b""
    """Its arguments as text, in which keys and IDs are looked for. They are never stored."""
    sets_up: bool = False
    """Whether it only sets the connection up or checks it, as a login or a ping does. It is no step."""
    is_queued: bool = False
    """Whether the server only keeps it for a later request, as Redis does between MULTI and EXEC."""


ANYTHING = "*"
UNKNOWN_PROTOCOL = "an unknown protocol"
SET_UP = LabelledRequest("", may_write=False, sets_up=True)


class Reply(NamedTuple):
    """A parsed reply, with a short `summary` such as `1 row`.

    `has_data` says whether it returned any data, which tells a poll that found work from an empty one.
    """

    summary: str
    has_data: bool = False
    changed_nothing: bool = False
    """Whether it proves that the request had no effect, as `UPDATE 0` does."""
    values: bytes = b""
    body: bytes | None = None
    """The content from which the hash of the reply's form is computed, or None to use `values`."""
    is_whole: bool = True
    """False while its body is still to come. `Protocol.late_reply` then has the rest."""


class Protocol(ABC):
    """Reads one connection from its first byte. It gets the bytes of each direction in pieces of any size."""

    name: ClassVar[str]
    pushed = 0
    """How many messages the server has sent that answer no request."""
    late_reply: Reply | None = None
    """An earlier reply once more, if the latest bytes have brought more of its body."""

    @staticmethod
    @abstractmethod
    def recognises(start: bytes) -> bool:
        """Return whether a client that begins with these bytes, eight or more, speaks this protocol."""

    @abstractmethod
    def requests(self, data: bytes) -> list[LabelledRequest]:
        """Parse more bytes from the client, and return the requests that they complete.

        Raises:
            UnreadableError: the stream is malformed.
        """

    @abstractmethod
    def replies(self, data: bytes) -> list[Reply]:
        """Parse more bytes from the server, and return a reply for each request that they answer, in order.

        A request counts as answered once it has taken effect. A message that only asks the client to send
        more data is no answer.

        Raises UnreadableError if the stream is malformed, or switches to another protocol.
        """

    @property
    @abstractmethod
    def unfinished_bytes(self) -> int:
        """How many of the client's bytes are kept, because they are not a whole request yet."""


def without_values(name: bytes) -> str:
    """Return a key or a path with `?` for each part that is not plain words, as in `user:?:cart`."""

    def masked(part: re.Match[str]) -> str:
        words = _NAME_WITH_DIGITS.sub("word", part[0])
        if _PLAIN_WORDS.fullmatch(words) and not _HEXADECIMAL.search(words):
            return part[0]
        return "?"

    return _NAME_PART.sub(masked, name.decode("latin-1"))
