"""Assertions about a history from any system. They agree with `splitbrain check`."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Unpack

from splitbrain.checkers.linearizability.check import UNSET

from ..analysis.loading import HistorySource, path_of
from ..analysis.options import CheckOptions, Initial
from ..analysis.pipeline import check_source
from ..errors import MISSED, VALID
from ..report.explanation import render_explanation
from ..store.directory import RunDirectory, is_run
from .failures import Inconclusive, NotConsistent, NotLinearizable, SimulationFailure

if TYPE_CHECKING:
    from splitbrain.checkers.models import Model
    from splitbrain.checkers.result import CheckResult

    from ..analysis.options import CommonKeywords, UntimedKeywords
    from ..verdict import Verdict

TIMEOUT = 60.0
WIDTH = 100


def assert_consistent(
    history: HistorySource,
    level: str | None = None,
    model: str | type[Model] | Model | None = None,
    *,
    timeout: float = TIMEOUT,
    **options: Unpack[UntimedKeywords],
) -> Verdict:
    """Fail unless a history has a consistency level, and show the operations that contradict each other.

    Args:
        history: a file in any format that `splitbrain check` reads, a `History`, or its entries as
            dictionaries: {"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 7}.
        level: such as "linearizable", "causal" or "snapshot-isolation"; by default the strongest.
        model: a name from `splitbrain models`, a class or an instance; by default what the operations fit.
        timeout: seconds that the check may take.
        **options: those of `splitbrain.check`.

    Raises:
        NotConsistent: the history does not have that level.
        SimulationFailure: it is a run that missed a bound of its `--require`.
        Inconclusive: it was not decided, or nothing was tested.
        UsageError: an option is wrong, or no model fits the history.
    """
    __tracebackhide__ = True
    asked = CheckOptions.of(model, **{"consistency": level, "timeout": timeout, **options})
    return _required(check_source(history, asked), NotConsistent)


def assert_linearizable(
    history: HistorySource,
    model: str | type[Model] | Model | None = None,
    *,
    initial: Any = UNSET,
    timeout: float = TIMEOUT,
    **options: Unpack[CommonKeywords],
) -> CheckResult:
    """Fail unless a history is linearizable. The arguments are those of `assert_consistent`.

    `initial` is the value with which each key begins, if that is not the model's usual one. If you pass the
    folder of a run, only its history is checked. To require that the run passed all its other checks too, use
    `assert_consistent`.

    Returns:
        The result of the check, with its certificate.

    Raises:
        NotLinearizable: no order of the operations explains what they returned.
        Inconclusive: it was not decided, or nothing was tested.
        UsageError: an option is wrong, or no model fits the history.
    """
    __tracebackhide__ = True
    asked = CheckOptions.of(model, consistency="linearizable", timeout=timeout, **options)
    if initial is not UNSET:
        asked = replace(asked, initial_values=(Initial(None, initial), *asked.initial_values))
    path = path_of(history)
    source = RunDirectory(path).history if path is not None and is_run(path) else history
    return _required(check_source(source, asked), NotLinearizable).checks[0]


def _required(verdict: Verdict, failure: type[NotConsistent]) -> Verdict:
    __tracebackhide__ = True
    if verdict.exit_code == VALID:
        return verdict
    text = render_explanation(verdict.stored, verdict.history, width=WIDTH, colour=False)
    if verdict.valid is False:
        raise failure(text, next(check for check in verdict.checks if check.valid is False))
    if verdict.exit_code == MISSED:
        raise SimulationFailure(text)
    raise Inconclusive(text)
