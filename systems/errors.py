"""The error codes of an answer (Maelstrom's), and which of them say that nothing happened."""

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
"""The codes that say: this request did not and will not take effect. Any other leaves it in doubt."""

DECISIONS = frozenset({ABORT, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, CONFLICT})
"""The codes with which a system that serves decides against a request: a transaction conflicts, say."""


def refusal(code: Json, src: str, text: Json) -> str:
    """Return the reason that a client's session gives for an operation that was refused."""
    return f"error {code} from {src}: {text}"


def was_decided(reason: Json) -> bool:
    """Tell whether such a reason is a decision of the system, and not that it could not serve."""
    return isinstance(reason, str) and reason.startswith(tuple(f"error {code} from " for code in DECISIONS))


def error_body(code: int, text: str, **fields: Json) -> dict[str, Json]:
    """Return the body of an error answer."""
    return {"type": "error", "code": code, "text": text, **fields}
