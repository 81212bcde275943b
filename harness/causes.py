"""`Cause`: why a verdict is unknown, and what a user can do about each cause."""

from __future__ import annotations

from enum import StrEnum

from . import steps
from .steps import Step, Then


class Cause(StrEnum):
    """Why a verdict is unknown. It is stored, so that rewording a message changes no result."""

    TESTED_TOO_LITTLE = "tested-too-little"
    """A sanity check found the test too weak, for example because a fault had no effect."""
    NOT_DECIDED = "not-decided"
    """The check of the history ran out of time or memory."""
    BUSY_MACHINE = "busy-machine"
    """Something was late while the machine was short of processor time, memory or disk speed."""
    DID_NOT_SERVE = "did-not-serve"
    """Something was silent or down, but that was not shown to be a violation."""
    BEYOND_FAULT_MODEL = "beyond-fault-model"
    """The failure may come from damage to a disk that the system need not survive."""
    NOT_CHECKED = "not-checked"
    """A property or a model lacked the evidence that it needs."""
    NEVER_CAME_UP = "never-came-up"
    """A node exited or stayed silent before it had ever worked."""
    SET_UP = "set-up"
    """An adapter, a model or a property has a mistake."""
    MALFORMED_REPLY = "malformed-reply"
    """A node gave a reply that its protocol doesn't allow, so the outcome of an operation is unknown."""
    HARNESS_ERROR = "harness-error"
    """splitbrain itself, or its machine, failed."""
    INTERRUPTED = "interrupted"
    """The run was cut short."""


USUAL_STEPS = {
    Cause.INTERRUPTED: steps.TO_ITS_END,
    Cause.SET_UP: steps.CORRECT_IT,
    Cause.NEVER_CAME_UP: steps.READ_THE_LOGS,
    Cause.HARNESS_ERROR: Step("remove that cause, and run it again"),
    Cause.MALFORMED_REPLY: Step("correct the reply, or the code that reads it, and run it again"),
    Cause.BUSY_MACHINE: Step("repeat it on an idle machine"),
    Cause.BEYOND_FAULT_MODEL: Step("search with the faults that the system claims to survive", Then.SEARCH),
    Cause.DID_NOT_SERVE: steps.SETTLE,
    Cause.NOT_DECIDED: Step("check it again with a higher --time-limit or --max-memory", Then.CHECK),
    Cause.TESTED_TOO_LITTLE: steps.MORE_TIME,
    Cause.NOT_CHECKED: Step("give the check more operations to look at", Then.MORE_LOAD),
}
"""The step for an undecided check that has none of its own, as in the verdicts of earlier releases.

The most basic cause comes first: it may have brought about those that follow.
"""


def depth_of(cause: Cause) -> int:
    """Return a key that sorts the most basic cause to the front."""
    return list(USUAL_STEPS).index(cause)
