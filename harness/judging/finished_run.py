"""Defines `FinishedRun`, the input from which a verdict is computed, whether from files or from memory."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .second_runs import SecondRun

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories import History
    from splitbrain.systems.properties import NodeNote

    from ..spec.record import Outcome
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec


@dataclass(frozen=True, kw_only=True)
class FinishedRun:
    """A run that is over: its options, its history, the nodes' notes, and how it went."""

    spec: RunSpec
    resolved: Resolved
    outcome: Outcome
    history: History
    notes: Mapping[str, Sequence[NodeNote]]
    second_run: SecondRun = field(default_factory=SecondRun)
    lines: Sequence[Mapping[str, Any]] | None = None
    """The entries of the history, if it has no file."""
