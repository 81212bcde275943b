"""Chooses the model of a history, and runs its checker once."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.isolation.level_names import BETWEEN, LevelError, decide_between
from splitbrain.checkers.linearizability.check import UNSET
from splitbrain.checkers.models import built_in, is_built_in
from splitbrain.checkers.models.base import Model, ModelError, ModelMismatch
from splitbrain.checkers.models.catalog import SEQUENTIAL
from splitbrain.checkers.values import show_name
from splitbrain.histories.answers import TRANSFER
from splitbrain.histories.errors import HOW_TO_CONVERT
from splitbrain.histories.function_names import obstacle

from ..errors import UsageError
from ..verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

    from .interpretations.initial_state import InitialState
    from .options import CheckOptions


class HistoryToDecide(NamedTuple):
    """A history with everything that its verdict depends on."""

    history: History
    model: Model
    options: CheckOptions
    budget: Budget
    initial: InitialState | None = None
    """Overrides the initial state in the options."""

    def at_level(self, consistency: str) -> HistoryToDecide:
        return self._replace(options=replace(self.options, consistency=consistency))


def choose_model(history: History, options: CheckOptions, budget: Budget) -> tuple[str, Model]:
    """Return the model that the options name, or else the one that the operations fit, with its name.

    Raises:
        BudgetExceeded: the time or the memory is spent.
        UsageError: there is no such model, or none fits.
    """
    if options.own_model is None and not options.model:
        options = replace(options, model=_guess(history, options, budget))
    return stated_model(options)


def stated_model(options: CheckOptions) -> tuple[str, Model]:
    """Return the model that the options name, with its name. Raises `UsageError` if there is none such."""
    user_model = options.own_model
    name = options.model or ""
    if user_model is None and (ours := built_in(name)):
        return name, ours()
    from ..plugins import registry

    if user_model is None:
        return name, registry.find("models", name).make()
    model = (
        registry.made(user_model)
        if isinstance(user_model, type) and issubclass(user_model, Model)
        else user_model
    )
    if not isinstance(model, Model):
        raise UsageError(
            f"The model must be a name, a subclass of Model or an instance of one, not {user_model!r}."
        )
    return model.name or type(model).__name__, model


def answering_for(model: Model) -> AbstractContextManager[None]:
    """Report exceptions of a user-defined model as an error message with file and line."""
    if is_built_in(type(model)):
        return nullcontext()
    from ..plugins import registry

    return registry.answering_for(type(model))


def _guess(history: History, options: CheckOptions, budget: Budget) -> str:
    from splitbrain.checkers.models.guess import choose

    # These options make sense only for a sequential model.
    sequential = options.states_initial or bool(
        options.stated(("consistency", "nil_reads", "method", "max_staleness"))
    )
    try:
        return choose(history, budget, sequential=sequential)
    except ModelMismatch as mismatch:
        _refuse_misnamed(history, [entry.load() for entry in SEQUENTIAL], mismatch)
        from .interpretations.values import are_numbers_text

        if are_numbers_text(history):
            advice = "If the strings stand for numbers, use --numbers text."
        else:
            advice = (
                "Name one of `splitbrain models` with --model, or a model of your own as ./file.py:Class."
                " If only an operation's name differs from a model's, use --rename YOURS=OURS."
            )
            advice += _how_to_read(history)
        raise UsageError(f"{history.source}: {mismatch} {advice}") from mismatch


def _how_to_read(history: History) -> str:
    """Return advice for a log of another tool whose operations fit no model, or "" for other histories."""
    if history.log is None:
        return ""
    transfers = (operation.value for operation in history if operation.f == "transfer")
    if all(isinstance(value, dict) and value.keys() >= {*TRANSFER} for value in transfers):
        return f" {HOW_TO_CONVERT}"
    naming = "If your log has other names for these, use --map from=FIELD,to=FIELD,amount=FIELD."
    return f" A transfer has two accounts and an amount. {naming} {HOW_TO_CONVERT}"


def _refuse_misnamed(history: History, models: Sequence[type[Model]], mismatch: ModelMismatch) -> None:
    """Raise `UsageError` for an operation whose function is not known to `models`, even as a synonym.

    This gives a better message than `mismatch`, which could blame a mere synonym such as `Put`. If there is
    no such operation, nothing is raised.
    """
    name = obstacle(history.functions, [each.functions for each in models])
    place = next((each.place for each in history if each.f == name), None) if name else None
    if name is None or place is None:
        return
    kind = f"the model {models[0].name}" if len(models) == 1 else "the model that fits the other operations"
    raise UsageError(
        f"{history.source}: The operation at {place} is called {show_name(name)}, and {kind} has no such"
        " function. Name another model with --model, or correct the operation's name with --rename."
    ) from mismatch


def search_options(case: HistoryToDecide) -> dict[str, Any]:
    """Return what a search for a linearization assumes of a history, as the keywords of its check."""
    history, model, options, budget, initial = case
    if initial is None and options.states_initial:
        from .interpretations.initial_state import stated_state

        initial = stated_state(history, model, options, budget)
    states = None if initial is None else initial.states(history, model)
    return {
        "initial": UNSET if states is None else states.initial,
        "initials": () if states is None else states.initials,
        "nil_reads": options.nil_reads,
        "failed_cas": options.failed_cas,
        "keyed": options.keyed,
        "method": options.method,
    }


def decide(case: HistoryToDecide) -> CheckResult:
    """Run the checker of the model.

    Raises:
        UsageError: the history does not fit the model, or the model does not have the consistency level.
    """
    history, model, options, budget, _ = case
    try:
        with answering_for(model):
            assumed = search_options(case)

            def at_level(level: str | None) -> CheckResult:
                return check_history(
                    history,
                    model,
                    consistency=level,
                    assume=options.assume,
                    max_staleness=options.max_staleness,
                    budget=budget,
                    **assumed,
                )

            level = options.consistency
            result = decide_between(level, at_level) if level in BETWEEN else at_level(level)
            is_limited = result.valid == "unknown" and not result.cause and budget.ended
            return replace(result, cause=Cause.NOT_DECIDED) if is_limited else result
    except (ModelMismatch, ModelError, LevelError) as error:
        if isinstance(error, ModelMismatch) and is_built_in(type(model)):
            _refuse_misnamed(history, [type(model)], error)
        advice = _how_to_read(history) if isinstance(error, ModelMismatch) else ""
        raise UsageError(f"{history.source}: {error}{advice}") from error
