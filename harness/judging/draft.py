"""A verdict in the making, to which the optional parts of a run add their checks and remarks.

`judge.py` fills a `Draft`, and passes it to each function that `amendments` yields. So the core needs to
import none of those parts, such as Maelstrom or the sweep.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .. import parts
from ..backends.capabilities import is_adapter
from ..verdict import ordered_violations
from .finished_run import FinishedRun

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from splitbrain.checkers.result import CheckResult, Violation

    from ..spec.record import RunRecord
    from ..store.directory import RunDirectory
    from ..verdict import SanityCheck


@dataclass(frozen=True, kw_only=True)
class StoredRun(FinishedRun):
    """What was read from a run's directory."""

    directory: RunDirectory
    record: RunRecord
    damaged: list[str] = field(default_factory=list)
    """How files differ from the record. That fails a sanity check."""
    edited: str = ""
    """The name of a file that was edited, which also voids violations."""


@dataclass
class Draft:
    """The fields of an unfinished verdict, which optional features such as the sweep may still change."""

    results: list[CheckResult]
    gates: list[SanityCheck]
    measurements: dict[str, Any]
    not_promised: str
    """A sentence on the faults that the system doesn't claim to survive."""
    context: dict[str, Any] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    """Remarks on possible harm to the user's system."""
    remarks: list[str] = field(default_factory=list)

    @property
    def violations(self) -> list[Violation]:
        """Every violation, in the order of the verdict."""
        return ordered_violations(self.results)


def amendments(run: StoredRun) -> Iterator[Callable[[StoredRun, Draft], None]]:
    """Yield a function for each optional feature that a run has used, which adds to the run's verdict."""
    if run.resolved.uses_maelstrom:
        yield parts.judge_programs
    if run.spec.plan.trials:
        yield parts.judge_trials
    if run.spec.endpoints:
        yield parts.judge_endpoints
    if is_adapter(run.resolved.system):
        yield parts.judge_idle_time
        yield parts.judge_roles
