"""Guesses a history's built-in model from the names and shapes of its operations.

If several models fit a history, the choice is the one whose `is_meant` recognises the values, else the first
in `catalog.py`. So

- reads alone give a `cas-register`, unless they return lists (a `grow-set`) or objects (a `bank`);
- an acquire that returned an integer gives a `fenced-lock`; otherwise the weakest lock, `mutex`, is chosen,
  since a history that violates it violates all others. Stronger locks must be requested;
- the unordered `queue` must be requested as well;
- a workload that promises less than linearizability (`workloads.py`) is chosen if the test's own files name
  it, if reads are marked as final, or if no other model has its operations;
- transactions with predicates, and the tests of Jepsen's suites (`jepsen_tests.py`), are recognised by their
  values before all others.
"""

from __future__ import annotations

from itertools import compress, islice
from typing import TYPE_CHECKING, Any, TypeAlias

from splitbrain.histories.kafka import is_kafka

from ..budget import Budget, Watch
from ..values import show_name
from . import catalog
from .base import Call, Model, ModelMismatch
from .catalog import with_functions, with_name
from .predicates import ClosedPredicate

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.histories.history import History

    from .base import WorkloadModel

_Placed: TypeAlias = "tuple[int, Call]"
"""An operation and its position."""
_FAIL = 1
_READS = frozenset({"read", "final-read", "get", "dequeue", "final-dequeue", "pop", "peek"})
_OF_VALUES = ("register", "cas-register", "kv", "fifo-queue", "stack", "total-queue")
_OF_ELEMENTS = ("grow-set", "g-set", "broadcast")
"""Models whose reads return a value that was written, or a list of such values."""
SAMPLED_OPERATIONS = 100
"""The number of leading operations that usually narrows the choice to one model."""
JEPSEN_FORMATS = ("edn", "jepsen-log")


def choose(history: History, budget: Budget | None = None, *, sequential: bool = False) -> str:
    """Return the name of the most likely model for a history.

    Several models may fit the same operations. With `sequential=True`, a model that requires linearizability
    is preferred to a model that requires less. `splitbrain check` sets this option if you name a consistency
    level or an initial value.

    Raises:
        BudgetExceeded: the time or memory limit is reached.
        ModelMismatch: no model fits all operations. The message names the first operation that doesn't fit.
    """
    if history.actions is not None:
        return "list-append" if history.actions.lists else "rw-register"
    watch = Watch(budget or Budget())
    functions = {history.functions[f] for f in _happened(history) or range(len(history.functions))}
    recognised = _by_values(history, functions, watch, sequential=sequential)
    return recognised or _by_functions(history, functions, watch, sequential=sequential)


def _by_functions(history: History, functions: set[str], watch: Watch, *, sequential: bool) -> str:
    """Return the most likely of the models that have these functions, or raise `ModelMismatch`."""
    candidates = list(with_functions(catalog.GUESSED, functions))
    first = next((value for value in islice(history.values, SAMPLED_OPERATIONS) if value is not None), None)
    if isinstance(first, list) and first[:1] == [None] and _is_versioned(history, functions, watch):
        return "versioned-register"
    workload = _workload(history, functions, watch, has_other=bool(candidates), sequential=sequential)
    if workload is not None:
        return workload
    if candidates and (len(candidates) == 1 or not any("is_meant" in vars(model) for model in candidates)):
        return candidates[0].name
    head = list(islice(_calls(history, watch), SAMPLED_OPERATIONS))
    candidates = [model for model in candidates if _fits(model(), head, watch)]
    if len(candidates) == 1:  # it validates the remaining operations itself, and doing so twice is slow
        return candidates[0].name
    placed = list(_calls(history, watch))
    candidates = [model for model in candidates if _fits(model(), placed, watch)]
    calls = [call for _, call in placed]
    for model in (*(model for model in candidates if model.is_meant(calls)), *candidates):
        return model.name
    raise ModelMismatch(_none_fits(history, placed, watch))


def _is_versioned(history: History, functions: set[str], watch: Watch) -> bool:
    from .versioned_register import VersionedRegister

    return functions <= set(VersionedRegister.functions) and VersionedRegister.is_meant(
        [call for _, call in _calls(history, watch)]
    )


def _by_values(history: History, functions: set[str], watch: Watch, *, sequential: bool) -> str | None:
    """Return the model of a history with predicates, or of one of Jepsen's tests.

    Raises:
        ModelMismatch: writes don't say what they write, so no built-in model could explain a read.
    """
    if "txn" in functions and functions <= set(ClosedPredicate.functions):
        # Nothing else would accept such a transaction, so one anywhere decides.
        is_meant = ClosedPredicate.is_meant([call for _, call in _calls(history, watch)])
        return ClosedPredicate.name if is_meant else None
    test = None if sequential else jepsen_test(history, functions)
    if test and (history.format in JEPSEN_FORMATS or not test.is_ambiguous):
        return test.name
    is_blind = functions == {"read", "write"} and not any(value is not None for value in history.values)
    if is_blind and any(isinstance(result, dict) for result in history.results):
        raise ModelMismatch("No write says what it writes, so no built-in model can explain the reads.")
    return None


def jepsen_test(history: History, functions: set[str]) -> type[WorkloadModel] | None:
    """Return the model of the Jepsen test that the history seems to come from, or None.

    It is recognised by the values in the first few operations of each function.
    """
    tests = list(with_functions(catalog.JEPSEN_TESTS, functions))
    calls = []
    if tests:
        for name in functions:
            own = compress(range(len(history)), map(history.functions.index(name).__eq__, history.f))
            for index in islice(
                (index for index in own if history.status[index] != _FAIL), SAMPLED_OPERATIONS
            ):
                converted = history.values[index], history.results[index], history.status[index]
                value, result, status = history.written.get(index, converted)
                calls.append(Call(name, value, result, status == 0))
    return next(
        (test for test in tests if not any(map(test().complaint, calls)) and test.is_meant(calls)), None
    )


def _happened(history: History) -> set[int]:
    """Return the functions of which some operation didn't fail."""
    happened: set[int] = set()
    for f, status in zip(history.f, history.status, strict=True):
        if status != _FAIL and f not in happened:
            happened.add(f)
            if len(happened) == len(history.functions):
                break
    return happened


def _workload(
    history: History, functions: set[str], watch: Watch, *, has_other: bool, sequential: bool
) -> str | None:
    """Return the name of the model that the test's own files state, or of a workload that the history fits.

    Such a workload promises less than linearizability. The result is None if neither applies. `functions` are
    those of the operations that didn't fail, and `has_other` says whether a linearizable model has those
    functions too.
    """
    stated = None if history.tested is None or sequential else history.tested.model
    tested = with_name(catalog.ALL, stated)
    if tested is not None and _fits(tested(), list(_calls(history, watch)), watch):
        return stated
    named = set(history.functions)  # even failed broadcasts identify the workload
    workloads = list(with_functions(catalog.WEAKER, named if has_other else functions))
    has_final_reads = bool(history.final) or "final-read" in named
    is_marked = has_final_reads and named <= {"add", "read", "final-read"} and not sequential
    is_other = any(with_functions(catalog.GUESSED, named))
    if not workloads or (is_other and not is_marked and not is_kafka(history)):
        return None
    calls = list(_calls(history, watch))
    # If none fits, the first says what is wrong with an operation.
    return next((model for model in workloads if _fits(model(), calls, watch)), workloads[0]).name


def poor_fit(history: History, model: Model) -> str:
    """Return why a guessed model is probably about something else, or "".

    A broken store returns wrong values, but values like those that it was given. If it is given only numbers
    and returns only lists, the operations merely share their names with the model's.
    """
    written: set[str] = set()
    read: set[str] = set()
    if model.name in _OF_VALUES + _OF_ELEMENTS:
        for operation in history:
            if operation.f in _READS:
                found = operation.result
                read.update(
                    map(_shape, found if model.name in _OF_ELEMENTS and isinstance(found, list) else [found])
                )
            else:
                is_pair = operation.f == "cas" and isinstance(operation.value, list)
                written.update(map(_shape, operation.value if is_pair else [operation.value]))
                if model.name in _OF_ELEMENTS and isinstance(operation.value, list):
                    written.update(map(_shape, operation.value))  # it may be a key and an element
            if (written & read) - {""}:
                return ""
    written = written - {""}
    read = read - {""}
    if not written or not read:
        return ""
    test = jepsen_test(history, set(history.functions))
    return (
        f"The history is no valid {model.name}, but that model was guessed and fits badly: only"
        f" {' and '.join(sorted(written))} were written, and only {' and '.join(sorted(read))} were read."
    ) + (f" It has the shape of Jepsen's test {test.name}: --model {test.name} checks that." if test else "")


def _shape(value: Any) -> str:
    if isinstance(value, list | dict):
        return "lists" if isinstance(value, list) else "objects"
    return "" if value is None else "single values"


def fitting(history: History, budget: Budget | None = None) -> list[str]:
    """Return the names of all models that accept the shape of every operation that didn't fail.

    Raises:
        BudgetExceeded: the time or memory limit is reached.
    """
    watch = Watch(budget or Budget())
    calls = list(_calls(history, watch))
    return [entry.name for entry in catalog.SEQUENTIAL if _fits(entry.load()(), calls, watch)]


def _calls(history: History, watch: Watch) -> Iterator[_Placed]:
    """Yield each operation that could be evidence, with its index."""
    functions, unapplied = history.functions, history.unapplied
    every = watch.over(range(len(history)), "scanning the operations")
    columns = (history.f, history.status, history.values, history.results)
    for index, f, status, value, result in zip(every, *columns, strict=True):
        if status != _FAIL:
            yield index, Call(functions[f], value, result, status == 0, index not in unapplied)


def _fits(model: Model, calls: Sequence[_Placed], watch: Watch) -> bool:
    return all(model.complaint(call) is None for _, call in watch.over(calls, f"tried {model.name}"))


def _none_fits(history: History, calls: Sequence[_Placed], watch: Watch) -> str:
    """Describe the operation that ruled out the last models, and what it would fit."""
    models: list[Model] = [entry.load()() for entry in catalog.GUESSED]
    for index, call in watch.over(calls, "finding the operation that fits no model"):
        left = [model for model in models if model.complaint(call) is None]
        if left:
            models = left
            continue
        where = f"The operation at {history[index].place} fits no model"
        name = show_name(call.f)
        alone = [entry.name for entry in catalog.SEQUENTIAL if entry.load()().complaint(call) is None]
        if len(models) < len(catalog.GUESSED):
            before = ", ".join(model.name for model in models)
            hint = f"; by itself it would fit {', '.join(alone)}" if alone else ""
            return (
                f"{where} that the earlier operations fit ({before}): {name} "
                f"{models[0].complaint(call)}{hint}."
            )
        closest = [model for model in models if call.f in model.functions]
        if not closest:
            return f"{where}: none has the operation {name}."
        # A model that takes the invocation objects only to the result, which is then what is wrong.
        asked = call._replace(result=None, known=False)
        best = next((model for model in closest if model.complaint(asked) is None), closest[0])
        return f"{where}; {best.name} comes closest, but {name} {best.complaint(call)}."
    return "The history has no operations."
