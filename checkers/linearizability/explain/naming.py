"""Formats operations, values and states for explanations."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from itertools import chain, compress, count, islice
from typing import TYPE_CHECKING, Any

from splitbrain.histories.history import FAIL as FAILED
from splitbrain.histories.history import History, Operation
from splitbrain.histories.keys import UnequalCas

from ...values import freeze, listed, micro_operations, name_of_key, same, show
from ..calls import NONE, Kinds

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.base import Call
    from .data_type import DataType
    from .witness import Witness

_STATES_NAMED = 5

_LOOKS = ("read", "get", "contains")


class Names:
    """Puts the calls, values and states of a witness into words, for the explanation of a violation.

    A call is given by its index in the witness's `calls`, and a value by its id in `kinds`. If two calls in
    `shown` would get the same name, their positions are added.
    """

    def __init__(
        self,
        history: History,
        kinds: Kinds,
        witness: Witness,
        shown: Sequence[int],
        data_type: DataType,
        *,
        key_named: bool,
    ) -> None:
        self.data_type = data_type
        self.calls = witness.calls
        self.kinds = kinds
        self._history = history
        self.operations: list[Operation] = [history[index] for index in witness.calls.indices]
        self.members = range(len(witness.members))
        self._key_named = key_named
        self.flat = all(kinds.flat[kind] for kind in self.calls.kinds)
        looking = {self.calls.kinds[number] for number in self.members}
        sought = {*(kinds.reads[kind] for kind in looking), *(kinds.differs[kind] for kind in looking)}
        self._sought = [kinds.values[value] for value in sorted(sought - {NONE} | {kinds.initial})]
        self._shown = {show(value) for value in self._sought}
        written = {kinds.writes[kind] for kind in looking} - {NONE}
        self.unsought = [kinds.values[value] for value in sorted(written - sought - {kinds.initial})]
        counted = Counter(map(self.short, shown))
        self._repeated = {short for short, times in counted.items() if times > 1}

    def others(self, number: int) -> Iterator[Operation]:
        """Yield the operations outside the witness on a call's key, which began before that call ended."""
        history = self._history
        subject = self.operations[number]
        named = set(self.calls.indices)
        for index in range(bisect_left(history.invoke, subject.complete or history.invoke[-1] + 1)):
            if index not in named and (
                not self._key_named or history.key[index] == history.key[subject.index]
            ):
                yield history[index]

    def after(self, number: int) -> Iterator[Operation]:
        """Yield the operations of the whole history on a call's key, which began after that call began."""
        history = self._history
        subject = self.operations[number]
        for index in range(subject.index + 1, len(history)):
            if not self._key_named or history.key[index] == history.key[subject.index]:
                yield history[index]

    def lacks_writes(self) -> bool:
        """Return whether a register's witness omits a write that may have taken effect within its span."""
        behind = self.operations[len(self.members) :]
        since = min((each.invoke for each in behind), default=-1)
        last = max(self.members, key=lambda number: self.operations[number].complete or 0)
        return self.flat and any(
            each.f not in _LOOKS
            and each.status != "fail"
            and (each.status != "ok" or (each.complete or 0) > since)
            for each in self.others(last)
        )

    # Calls.

    def call(self, number: int) -> Call:
        """Return a call as the model sees it."""
        return self.kinds.calls[self.calls.kinds[number]]

    def may_change(self, call: int) -> bool:
        """Return whether a call may do more than look at the state."""
        return self.operations[call].f not in _LOOKS

    def refused(self, call: int, value: Any) -> Operation | None:
        """Return an operation on the call's key that would have written this value, but was refused."""
        history = self._history
        failed = compress(count(), map(FAILED.__eq__, history.status))
        return self._first_writer(chain(failed, sorted(history.unapplied)), call, value)

    def is_written_later(self, call: int, value: Any) -> bool:
        """Return whether an operation that began after the call may write this value. A witness omits it."""
        history = self._history
        later = range(self.calls.indices[call] + 1, len(history))
        possible = (
            each for each in later if history.status[each] != FAILED and each not in history.unapplied
        )
        return value is not None and self._first_writer(possible, call, value) is not None

    def written_elsewhere(self, call: int, value: Any) -> Operation | None:
        """Return the operation that wrote `value` to another key, and so may be where `call` got it from.

        Returns None unless it is the only write of that value in the history, and began before `call`
        returned.
        """
        history = self._history
        if value is None or not self._key_named:
            return None
        writers = list(islice(self._writers(range(len(history)), value), 2))
        if len(writers) != 1 or history.key[writers[0]] == history.key[self.calls.indices[call]]:
            return None
        writer = history[writers[0]]
        return writer if writer.invoke < self.calls.returns[call] else None

    def may_be_written_between(self, first: int, last: int, value: Any) -> bool:
        """Return whether some operation may have stored this value after one call and before another."""
        since = self.operations[first].invoke
        return any(
            other.status != "fail"
            and other.applied
            and (other.status != "ok" or (other.complete or 0) > since)
            and other.index in self._writers([other.index], value)
            for other in self.others(last)
        )

    def _first_writer(self, indices: Iterable[int], call: int, value: Any) -> Operation | None:
        history = self._history
        key = history.key[self.calls.indices[call]]
        on_key = (index for index in indices if history.key[index] == key)
        return next((history[index] for index in self._writers(on_key, value)), None)

    def _writers(self, indices: Iterable[int], value: Any) -> Iterator[int]:
        history = self._history
        for index in indices:
            asked = history.values[index]
            if history.functions[history.f[index]] == "cas" and isinstance(asked, (list, tuple)):
                asked = asked[-1]
            if same(asked, value) and history.functions[history.f[index]] not in _LOOKS:
                yield index

    def name(self, number: int) -> str:
        """Return a call in words, such as "read 7 (process 3, position 12)"."""
        operation = self.operations[number]
        return f"{self.short(number)} ({operation.by}, {operation.place})"

    def brief(self, number: int) -> str:
        """Return a short name for a call, such as "write 7", with its position if that is ambiguous."""
        short = self.short(number)
        return f"{short} ({self.operations[number].place})" if short in self._repeated else short

    def short(self, number: int) -> str:
        """Return what a call did, such as "write 7", or "put x: 7" where the key isn't named before."""
        operation = self.operations[number]
        description = self.data_type.model.describe(self.call(number))
        if description is not None:
            return description
        if isinstance(operation.value, UnequalCas):
            words = [" -> ".join(map(show, operation.value.asked)), f"that found {show(operation.value[0])}"]
        else:
            words = self._words(operation, self.call(number), number)
        if self._key_named or operation.key is None:
            return " ".join([operation.f, *words])
        of_key = f"{operation.f} {name_of_key(operation.key)}"
        return f"{of_key}: {' '.join(words)}" if words else of_key

    def _words(self, operation: Operation, call: Call, number: int) -> list[str]:
        """Return the words after the function's name: the argument and the result."""
        found = operation.result
        if operation.f == "delete":
            return []
        worded_result = self.data_type.result(operation, call)
        if worded_result is not None:
            return worded_result
        seen = found if call.known else operation.value
        if operation.f == "txn":
            return [micro_operations(seen) or show(seen)]
        if operation.f in ("read", "get"):
            return [show(seen)]
        returned = call.known and freeze(found) != freeze(operation.value)
        if operation.value is None:
            empty = call.known and self.kinds.observer[self.calls.kinds[number]]
            return [show(found)] if returned else ["(found nothing)"] if empty else []
        unequal = "" if call.applied else ", unequal"
        answer = f" -> {show(found)}" if returned and found is not None else ""
        value = operation.value
        is_swap = operation.f == "cas" and isinstance(value, (list, tuple)) and len(value) == 2
        return [" -> ".join(map(show, value)) + unequal if is_swap else f"{show(value)}{unequal}{answer}"]

    # Values and states.

    def value(self, identifier: int) -> str:
        """Return a value in words."""
        value = self.kinds.values[identifier]
        return self.data_type.state(self, value) or show(value)

    def key_of(self, number: int) -> str:
        """Return " to key x" for a call's key, or "" if it has no key or the key was already named."""
        key = self.operations[number].key
        return "" if self._key_named or key is None else f" to key {name_of_key(key)}"

    def states(self, states: Sequence[Any]) -> str:
        """Return some states in words: "1, 2 or 3"."""
        names = list(dict.fromkeys(map(self.state, states)))
        more = len(names) - _STATES_NAMED
        return listed(names if more <= 1 else [*names[:_STATES_NAMED], f"{more} others"], "or")

    def state(self, state: Any) -> str:
        """Return a state of the object in words.

        The search may have merged the states that no call looks for. Such a merged state is "some other
        value".
        """
        if not self._is_sought(state):
            unsought = self.data_type.unsought_state(self, state)
            if unsought is not None:
                return unsought
            if self.flat and len(self.unsought) == 1:
                (state,) = self.unsought
                return self.data_type.state(self, state) or show(state)
        if self._is_sought(state):
            return self.data_type.state(self, state) or show(state)
        if self.is_hidden(state):
            return "some other value"
        if isinstance(state, dict) and [*state] == ["balances"]:
            return show(state["balances"])
        return show(state)

    def is_hidden(self, state: Any) -> bool:
        """Return whether the search has merged this state with others that no call can tell from it."""
        if self.data_type.knows_every_state or self._is_sought(state):
            return False
        if self.flat:
            return len(self.unsought) != 1
        calls = (self.kinds.calls[kind] for kind in self.calls.kinds)
        return isinstance(state, str) and self.data_type.model.lens(calls) is not None

    def is_looked_for(self, state: Any) -> bool:
        """Return whether the state is initial, or a call reads or compares with it."""
        return show(state) in self._shown

    def _is_sought(self, state: Any) -> bool:
        """Return whether some call in the witness looks for this state, or it is the initial state.

        With appends, a string also counts if it is a prefix of a string that some call looks for.
        """
        prefix = isinstance(state, str) and not self.flat
        return self.is_looked_for(state) or (
            prefix and any(isinstance(value, str) and value.startswith(state) for value in self._sought)
        )
