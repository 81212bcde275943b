"""The results of the rules that judge a run: a violation makes it INVALID, and a `Doubt` makes it UNKNOWN."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from splitbrain.checkers.result import Violation
from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from ...verdict import Cause


class Doubt(NamedTuple):
    """A reason why a run can't pass although no violation is proved, so that its verdict is UNKNOWN.

    `is_open` is true if running for longer could still remove the doubt, or prove a violation.
    """

    cause: Cause
    sentence: str
    is_open: bool = False


class Excuse(NamedTuple):
    """Why something that looks like a violation may be none. `why` is a clause."""

    cause: Cause
    why: str


Objection: TypeAlias = Violation | Doubt


def unless(excuse: Excuse | None, violation: Violation) -> Objection:
    """Return `violation`, or if there is an `excuse`, a `Doubt` that only makes the run UNKNOWN."""
    if excuse is None:
        return violation
    return Doubt(excuse.cause, f"{violation.summary} This is not counted as a violation: {excuse.why}.")


def seconds(nanoseconds: int) -> str:
    """Format nanoseconds as seconds for a message, such as "2.5 s"."""
    return f"{nanoseconds / SECOND:,.1f} s"
