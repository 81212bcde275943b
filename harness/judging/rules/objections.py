"""What a rule finds: a violation, or a doubt that stands in the way of a pass."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from splitbrain.checkers.result import Violation
from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from ...verdict import Cause


class Doubt(NamedTuple):
    """A reason for UNKNOWN. It `is_open` while more time may still remove it, or make a violation of it."""

    cause: Cause
    sentence: str
    is_open: bool = False


class Excuse(NamedTuple):
    """Why something that looks like a violation may be none. `why` is a clause."""

    cause: Cause
    why: str


Objection: TypeAlias = Violation | Doubt


def unless(excuse: Excuse | None, violation: Violation) -> Objection:
    """Return a violation, or only a doubt if there is an excuse for it."""
    if excuse is None:
        return violation
    return Doubt(excuse.cause, f"{violation.summary} This is not counted as a violation: {excuse.why}.")


def seconds(nanoseconds: int) -> str:
    """Format nanoseconds as seconds for a message, such as "2.5 s"."""
    return f"{nanoseconds / SECOND:,.1f} s"
