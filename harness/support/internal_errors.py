"""Confines a bug of ours to the step that has it, so that a verdict or a report is not lost with it."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

Result = TypeVar("Result")


def internal_error(error: Exception) -> str:
    """Name an unexpected exception and the line that raised it, as part of a sentence."""
    place = ""
    traceback = error.__traceback__
    while traceback is not None:
        place = f", at {Path(traceback.tb_frame.f_code.co_filename).name}:{traceback.tb_lineno}"
        traceback = traceback.tb_next
    return f"an error in splitbrain ({type(error).__name__}: {error}{place})"


class OptionalSteps:
    """Runs steps on which no verdict depends, and catches their errors. `remarks` describes each failure."""

    def __init__(self) -> None:
        self.remarks: list[str] = []

    def take(self, what: str, step: Callable[[], Result]) -> Result | None:
        """Return the result of a step, or None if it raises. `what` names it at the start of a sentence."""
        try:
            return step()
        except Exception as error:  # noqa: BLE001  whatever it is, the verdict stands
            remark = f"{what} was left out because of {internal_error(error)}. Please report that."
            if isinstance(error, UsageError):  # the user's own model, say, or a full disk
                remark = f"{what} was left out: {error}"
            if remark not in self.remarks:
                self.remarks.append(remark)
            return None

    def sentences(self, what: str, step: Callable[[], Iterable[str]]) -> list[str]:
        """Return the sentences that a step yields, or none if it raises."""
        return self.take(what, lambda: list(step())) or []
