"""Online linearizability checker for a history that is still growing.

*Soundness.* A history is linearizable if its completed operations, and some of the open ones, have a legal
order that respects real time (Herlihy & Wing 1990, definition 3.1). Cutting a linearization of the whole
history after the last operation that returned within a prefix gives a linearization of that prefix, in which
open operations are optional. So if a prefix has none, no continuation has one, and a later check of the whole
history also finds a violation.

*Cost.* Linearizability is local, so `look` only revisits keys on which an operation has completed since the
last call, and each resumes where it stopped (`growing.py`). Time and memory depend on the new operations, not
on the length of the history.

*Explanations* come from the ordinary checker, run on the operations since the object last had a single known
state that depended on no running or crashed call.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from splitbrain.histories.builder import NEMESIS
from splitbrain.histories.builder_fast_path import STATUS_OF_TYPE
from splitbrain.histories.errors import HistoryError
from splitbrain.histories.history import NO_TIME, Draft, History
from splitbrain.histories.history import OK as ENDED
from splitbrain.histories.keys import identity

from ..budget import Budget, BudgetExceeded
from ..models.variants import to_decide
from ..result import Violation
from ..values import show, show_name
from .check import KIND, UNSET, check_linearizable
from .growing import CRASHED, FAILED, OK, RUNNING, GrowingObject, Running
from .idle_objects import IdleObjects

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ..models import Model

MAX_RUNNING_LINES = 20_000
"""An operation that is still running after this many lines is treated as crashed."""
MAX_EXPLAINED_OPERATIONS = 5_000
"""The maximum number of operations kept per object for an explanation."""


@dataclass(slots=True)
class _Object:
    """The operations on one key, and those since the state was last known, for an explanation."""

    key: Any
    growing: GrowingObject
    known: Any
    since: list[Running] | None = field(default_factory=list)


class Stream:
    """A growing history: `add` its lines in order, and `look` for a violation so far.

    Each key is a separate object. Lines without a key belong to one object.
    """

    def __init__(
        self, model: Model | type[Model], *, initial: Any = UNSET, source: str = "the history so far"
    ) -> None:
        """Take the model, the initial state of each object, and the history's name in error messages."""
        model = to_decide(model)
        self._model, self._initial = model.starting(model.initial if initial is UNSET else initial)
        self._source = source
        self._objects: dict[Hashable, _Object] = {}
        self._running: dict[int, tuple[Hashable, Running]] = {}
        self._changed: dict[Hashable, None] = {}
        self._idle = IdleObjects()
        self._slow: set[Hashable] = set()
        self.lines = 0
        """How many lines were added."""
        self.completed = 0
        """How many operations completed with ok."""

    def add(self, line: Mapping[str, Any]) -> None:
        """Append the next line of the history.

        Raises:
            HistoryError: the line is malformed or inconsistent with earlier lines.
        """
        position = self.lines
        self.lines += 1
        process = line.get("process")
        kind = line.get("type")
        if process == NEMESIS:
            return
        if type(process) is not int or not (kind == "invoke" or kind in STATUS_OF_TYPE):
            raise self._error('needs an integer "process" and a "type": invoke, ok, fail or info')
        if kind == "invoke":
            self._invoke(position, process, line)
        else:
            self._complete(position, process, line)

    def _invoke(self, position: int, process: int, line: Mapping[str, Any]) -> None:
        if process in self._running:
            _, open_one = self._running[process]
            raise self._error(
                f"process {process} invokes an operation while its {show_name(open_one.f)} from position "
                f"{open_one.invoked} is still open"
            )
        if not isinstance(line.get("f"), str):
            raise self._error('needs "f", the name of a function')
        name = identity(line.get("key"))
        operation = Running(position, process, line["f"], line.get("value"))
        self._running[process] = name, operation
        held = self._objects.get(name)
        if held is None:
            known, state = self._idle.take(name)
            state = state if known else self._initial
            held = self._objects[name] = _Object(line.get("key"), GrowingObject(self._model, state), state)
        held.growing.operations.append(operation)
        if held.since is not None:
            held.since.append(operation)

    def _complete(self, position: int, process: int, line: Mapping[str, Any]) -> None:
        if process not in self._running:
            raise self._error(f"process {process} completes an operation that it never invoked")
        name, operation = self._running.pop(process)
        if operation.status != RUNNING:
            return  # it was given up, and what it says now is ignored
        if line["type"] != "ok":
            operation.status = FAILED if line["type"] == "fail" else CRASHED
            return
        operation.status = OK
        operation.returned = position
        operation.result = line.get("value")
        operation.applied = line.get("applied", True) is not False
        self.completed += 1
        self._changed[name] = None

    def _error(self, message: str) -> HistoryError:
        return HistoryError(self._source, self.lines, message)

    def look(self, *, timeout: float | None = None) -> Violation | None:
        """Return a violation if some object's operations so far have no linearization.

        `timeout` is in seconds per object. An object that times out is checked again once more of its
        operations have completed.

        Raises:
            ModelMismatch: an operation has a shape that the model doesn't know.
        """
        for _, operation in self._running.values():
            # The walk can't pass a running call, so one that hangs would make memory grow without end.
            if operation.invoked < self.lines - MAX_RUNNING_LINES and operation.status == RUNNING:
                operation.status = CRASHED
        while self._changed:
            name = next(iter(self._changed))
            del self._changed[name]
            held = self._objects[name]
            try:
                stuck = held.growing.decide(self.lines, Budget(timeout))
            except BudgetExceeded:
                self._slow.add(name)
                continue
            self._slow.discard(name)
            if stuck is not None:
                return self._violation(held, *stuck)
            self._remember(name, held)
        return None

    @property
    def undecided(self) -> int:
        """The number of objects whose last check timed out."""
        return len(self._slow)

    def _remember(self, name: Hashable, held: _Object) -> None:
        """Update what is kept of an object for explaining a later violation.

        If its state is certain, the operations before now are forgotten. If too many have piled up since the
        state was last certain, they are dropped, and can no longer be used in an explanation.
        """
        states = held.growing.state
        if len(states) == 1 and held.growing.is_idle:
            del self._objects[name]
            self._idle.put(name, states[0])
        elif len(states) == 1:
            held.known = states[0]
            held.since = [*held.growing.operations]
        elif held.since is not None and len(held.since) > MAX_EXPLAINED_OPERATIONS:
            held.since = None

    def _violation(self, held: _Object, stuck: Running, states: Sequence[Any]) -> Violation:
        """Explain a violation by checking the operations since the state was last known."""
        if held.since is not None:
            result = check_linearizable(
                self._history(held),
                self._model,
                initial=held.known,
                keyed="no" if held.key is None else "yes",
            )
            if result.violations:
                return result.violations[0]
        where = "The history is" if held.key is None else f"Key {show(held.key)} is"
        operation_text = (
            f"{show_name(stuck.f)} {show(stuck.result)} (process {stuck.process}, position {stuck.invoked})"
        )
        summary = (
            f"{where} not linearizable: {operation_text} has a result that is impossible in any order of "
            "the earlier operations."
        )
        return Violation(
            KIND, summary, {"key": held.key, "stuck": stuck.invoked, "states": list(states)[:10]}
        )

    def _history(self, held: _Object) -> History:
        """Return the operations since the state was last known, at their positions in the file."""
        draft = Draft()
        operations = [*held.growing.lost(), *(held.since or ())]
        for each in sorted(operations, key=lambda operation: operation.invoked):
            if each.status == FAILED:
                continue
            draft.lines.count = each.invoked + 1
            draft.begin(each.process, each.f, held.key, each.value, NO_TIME)
            if each.status == OK:
                draft.status[-1] = ENDED
                draft.complete[-1] = each.returned
                draft.results[-1] = each.result
                if not each.applied:
                    draft.unapplied.add(len(draft.f) - 1)
        return draft.history(self._source)
