"""`Summary`, the verdict on many runs. Invalid outranks unknown, which outranks valid."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec import Struct

from splitbrain.checkers.result import Valid

from ..errors import INVALID, UNKNOWN, VALID
from .doubts import Doubt, doubts_about

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from .tally import Tally


class Summary(Struct, frozen=True, kw_only=True):
    """The verdict on many runs, and one sentence why. The doubts are kept also beside a violation."""

    valid: Valid
    reason: str
    runs: int
    doubts: tuple[Doubt, ...] = ()
    interrupted: bool = False

    @property
    def exit_code(self) -> int:
        """The exit code of a command that ends with this verdict."""
        return VALID if self.valid is True else INVALID if self.valid is False else UNKNOWN

    def to_json(self, remark: str = "") -> dict[str, Any]:
        """Return the fields that every such command prints with `--json`. `remark` follows the reason."""
        return {
            "valid": self.valid,
            "reason": f"{self.reason} {remark}".rstrip(),
            "runs": self.runs,
            "doubts": [doubt.sentence for doubt in self.doubts],
            "causes": sorted({doubt.cause.value for doubt in self.doubts}) if self.valid == "unknown" else [],
            "interrupted": self.interrupted,
        }


def conclude(
    tally: Tally,
    *,
    passed: str = "",
    violated: str = "",
    bugs: Sequence[str] = (),
    doubts: Iterable[Doubt] = (),
    leading: Iterable[Doubt] = (),
    unit: str = "run",
) -> Summary:
    """Return the verdict on some runs.

    Args:
        tally: their sums.
        passed: the reason for a pass.
        violated: the reason if a run had a violation.
        bugs: the seeded bugs that the runs should have shown.
        doubts: those that only this command has.
        leading: those of its own that explain the common ones, and so come before them.
        unit: what the command calls a run, such as "trial".
    """
    all_doubts = (*leading, *doubts_about(tally, bugs, unit), *doubts)
    return summary_of(
        tally.runs,
        passed,
        violated if tally.findings else unrepeated_crash(tally),
        all_doubts,
        is_violated=bool(tally.findings or tally.crashes),
        interrupted=tally.interrupted,
    )


def unrepeated_crash(tally: Tally) -> str:
    """Tell of the first crash that did not come back, or return "". It has no run that could be kept."""
    if not tally.crashes:
        return ""
    seed = min(tally.crashes)
    return f"A node crashed with seed {seed}, though not when that run was repeated: {tally.crashes[seed]}"


def summary_of(
    runs: int, passed: str, violated: str, doubts: Sequence[Doubt], *, is_violated: bool, interrupted: bool
) -> Summary:
    """Return the verdict of a command that consists of several searches, given the doubts about each."""
    valid: Valid = False if is_violated else "unknown" if doubts else True
    reason = violated if is_violated else doubts[0].sentence if doubts else passed
    return Summary(valid=valid, reason=reason, runs=runs, doubts=tuple(doubts), interrupted=interrupted)
