"""Maelstrom's error codes, and which of them are definite."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .contract import Json

NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
MALFORMED_REQUEST = 12
CRASH = 13
ABORT = 14
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22
CONFLICT = 30

DEFINITE = frozenset({1, 10, 11, 12, 14, 20, 21, 22, 30})
"""Codes that mean the request did not and will not take effect. Any other code leaves it in doubt."""

DECISIONS = frozenset({ABORT, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, CONFLICT})
"""Codes with which an available system rejects a request, for example a conflicting transaction."""
_DECIDED = tuple(f"error {code} from " for code in DECISIONS)


def refusal(code: Json, src: str, text: Json) -> str:
    """Return the error text that a client session records for a refused operation."""
    return f"error {code} from {src}: {text}"


def was_decided(reason: Json) -> bool:
    """Return whether an operation's error text shows that the system refused it on its merits.

    That is so for the codes in `DECISIONS`, and not if the system was merely unavailable.
    """
    return isinstance(reason, str) and reason.startswith(_DECIDED)


def error_body(code: int, text: str, **fields: Json) -> dict[str, Json]:
    """Return the body of an error answer."""
    return {"type": "error", "code": code, "text": text, **fields}
