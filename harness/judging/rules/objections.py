"""What the rules object to in a run: a violation makes it INVALID, and a `Doubt` makes it UNKNOWN.

A rule that finds a violation in silence or in an exit can't know whether the system is to blame. It returns a
`Charge`, which says what the violation rests on, and `excuses.apply_excuses` decides.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...steps import Step
    from ...verdict import Cause
    from .attempts import Attempt


class Doubt(NamedTuple):
    """A reason why a run can't pass although no violation is proved, so that its verdict is UNKNOWN.

    `step` is what the user can do about it. `is_open` is true if running for longer could still remove the
    doubt, or prove a violation. A `headline` is needed if `sentence` doesn't begin with the cause.
    """

    cause: Cause
    sentence: str
    step: Step
    is_open: bool = False
    headline: str = ""

    def as_result(self, checker: str, method: str) -> CheckResult:
        """Return the result of a check that is undecided for this doubt."""
        return CheckResult(
            checker,
            "unknown",
            method,
            self.sentence,
            cause=self.cause,
            headline=self.headline,
            steps=[self.step],
        )


class Excuse(NamedTuple):
    """Why something that looks like a violation may be none. `why` is a clause."""

    cause: Cause
    why: str
    step: Step | None = None
    """What the user can do about it, if that is not the usual step for its cause."""
    headline: str = ""
    """What a verdict opens with, if that is not the usual headline for its cause."""


class Silence(NamedTuple):
    """The grounds of a charge that something did not happen in time."""

    last_worked: int
    until: int
    nodes: Collection[str] = ()
    """The nodes that fail while others serve. It is empty if the whole system fails."""
    refusals: Sequence[Attempt] = ()
    """The failed operations, if clients saw the outage."""


class Exit(NamedTuple):
    """The grounds of a charge that a node's process, which ran from `started` to `ended`, has exited."""

    node: str
    started: int
    ended: int
    is_loop: bool = False
    """Whether it is the last of many that a restart policy has started."""


class Charge(NamedTuple):
    """A violation that stands unless it has an excuse."""

    violation: Violation
    grounds: Silence | Exit
    excuse: Excuse | None = None
    """An excuse that only the rule itself can know, such as that a lock may be refused."""


Objection: TypeAlias = Violation | Doubt
Finding: TypeAlias = Charge | Objection
"""What a rule returns, before any excuse is applied."""


def seconds(nanoseconds: int) -> str:
    """Format nanoseconds as seconds for a message, such as "2.5 s"."""
    return f"{nanoseconds / SECOND:,.1f} s"
