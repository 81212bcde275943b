"""Crashed calls, counted by kind and used only where a completed call needs them.

A crashed call never returned, so it may take effect at any time after its invocation, or never. To try every
subset of them in every order would be hopeless. `Supply` narrows that down in two steps. `useful` picks the
kinds that can matter to an open call. `runs` then searches breadth-first for sequences of such calls, and
keeps a sequence only if no other reaches the same state with a subset of its calls.

Calls of one kind have the same function and arguments, so they are interchangeable and form a `Group`. For
example, a register holds 0, `read -> 2` is open, and `write 1`, `cas [1, 2]` and `write 3` have crashed. The
cas is useful because it writes 2, and `write 1` because the cas needs 1. The runs are [write 1] and
[write 1, cas].

`search/configuration_graph.py` proves that this loses no linearization (symmetry, demand, unnamed values).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..calls import FOREVER, NONE, Calls, Kinds
from .transitions import IMPOSSIBLE, Transitions

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...budget import Budget


class Group(NamedTuple):
    """Interchangeable calls that never returned, in the order of their invocations.

    In a bit mask of the crashed calls that were used, the i-th of them is bit `offset + i`.
    """

    kind: int
    calls: tuple[int, ...]
    offset: int


class CrashedInARow(NamedTuple):
    """A sequence of `calls` that never returned, taken one after another, and the `state` after them.

    `used` is the bit mask of all such calls that have been taken so far, including those before this
    sequence.
    """

    state: int
    used: int
    calls: tuple[int, ...]


class Supply:
    """Tracks the calls on one key that never returned, which the search may use to explain other calls.

    Identical calls form a group, and `invoke` counts how many of each group have been invoked so far.

    A set of used calls is a bit mask with one bit for each call. Within a group only the lowest bits are set,
    since the oldest calls are taken first, and never more of them than have been invoked. With groups of 3
    and 2 calls, 0b01_011 uses two of the first group and one of the second.

    `flat` says that every call only accesses one register. `kinds` then has, for each distinct call, the
    value that it must find (`reads`), must not find (`differs`), and leaves (`writes`).
    """

    def __init__(self, calls: Calls, kinds: Kinds, *, flat: bool) -> None:
        members: dict[int, list[int]] = {}
        for call, (kind, returned) in enumerate(zip(calls.kinds, calls.returns, strict=True)):
            if returned == FOREVER:
                members.setdefault(kind, []).append(call)
        self.groups: list[Group] = []
        offset = 0
        for kind, crashed in members.items():
            self.groups.append(Group(kind, tuple(crashed), offset))
            offset += len(crashed)
        self.size = offset
        self._kinds = kinds
        self._flat = flat
        self._invoked = [0] * len(self.groups)
        self._available: list[int] = []
        """The groups of which some call has been invoked, in the order in which the first one was."""
        self._group_of = {group.kind: number for number, group in enumerate(self.groups)}
        self._writers: dict[int, list[int]] = {}
        """By value, the groups that write it."""
        for number, group in enumerate(self.groups):
            self._writers.setdefault(kinds.writes[group.kind], []).append(number)

    def invoke(self, kind: int) -> None:
        """Make one more call that never returned available to the search. `kind` says which call it is."""
        number = self._group_of[kind]
        self._invoked[number] += 1
        if self._invoked[number] == 1:
            self._available.append(number)

    def withdraw(self, kind: int) -> None:
        """Undo the last `invoke(kind)`, so that the search has one such call fewer to use."""
        number = self._group_of[kind]
        self._invoked[number] -= 1
        if not self._invoked[number]:
            self._available.remove(number)

    def useful(self, open_kinds: Iterable[int]) -> list[int]:
        """Return the groups of never-returned calls that could affect a call which is running now.

        For a register, those are the groups that write a value which a running call has to find. If such a
        group is a cas, the groups that write its expected value are included too. If a running call only
        requires that the register does not hold some value, all groups are returned, as they are for models
        other than registers.
        """
        available = self._available
        if not available or not self._flat:
            return available
        reads = self._kinds.reads
        differs = self._kinds.differs
        writers = self._writers
        values_to_supply = []
        for kind in open_kinds:
            if differs[kind] != NONE:
                return available
            if reads[kind] != NONE:
                values_to_supply.append(reads[kind])
        needed = set(values_to_supply)
        chosen: list[int] = []
        while values_to_supply:
            for number in writers.get(values_to_supply.pop(), ()):
                if self._invoked[number]:
                    chosen.append(number)
                    value = reads[self.groups[number].kind]
                    if value != NONE and value not in needed:
                        needed.add(value)
                        values_to_supply.append(value)
        return chosen

    def runs(
        self, state: int, used: int, useful: Sequence[int], transitions: Transitions, budget: Budget
    ) -> list[CrashedInARow]:
        """Return the sequences of `useful` crashed calls that lead to another state, shortest first.

        A sequence is left out if another reaches the same state with a subset of its calls.
        """
        uses_by_state: dict[int, list[int]] = {}
        runs: list[CrashedInARow] = []
        current_runs = [CrashedInARow(state, used, ())]
        while current_runs:
            longer_runs: list[CrashedInARow] = []
            for run in current_runs:
                for number in useful:
                    kind, members, offset = self.groups[number]
                    bits_of_group = (run.used >> offset) & ((1 << len(members)) - 1)
                    taken = bits_of_group.bit_length()  # the oldest are taken first, so this counts them
                    if taken >= self._invoked[number]:
                        continue
                    budget.spend()
                    after = transitions.step(kind, run.state)
                    # A run that comes back to a state it started from has used up calls for nothing.
                    if after in (run.state, state) or after < 0:  # `IMPOSSIBLE` is negative
                        continue
                    use = run.used | (1 << (offset + taken))
                    if not dominated(use, uses_by_state.setdefault(after, [])):
                        uses_by_state[after].append(use)
                        longer_runs.append(CrashedInARow(after, use, (*run.calls, members[taken])))
            runs += longer_runs
            current_runs = longer_runs
        return runs


def dominated(used: int, others: Iterable[int]) -> bool:
    """Return whether one of the `others` is a subset of `used`. All are bit masks of crashed calls."""
    return any(other & ~used == 0 for other in others)


def demanded(alone: int, after_run: int) -> bool:
    """Return whether taking crashed calls before a call makes it legal, or changes the state after it.

    `alone` is the state after the call without the crashed calls, and `after_run` the state with them.
    """
    return after_run not in (IMPOSSIBLE, alone)
