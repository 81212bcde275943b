"""Searches for an interleaving of register sessions in which every operation is legal.

With repeated values a read does not identify its write, and sequential consistency is NP-complete (Gibbons &
Korach 1997). The search is depth first, and remembers the states that it has left. Two rules lose no
solution:

- An operation that changes nothing is taken as soon as it is legal.
- A write that timed out is taken only when the next operation of some session can observe it.

Real histories mostly have an interleaving close to real time. So a window of a given size lets an operation
go only if it was invoked at most that many positions after the oldest pending one returned. Only a search
without a window refutes a history.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..budget import Budget

NO_VALUE = -1
"""The `compares` of an `Access` that reads nothing, or the `writes` of one that writes nothing."""


class Access(NamedTuple):
    """An operation on a register. Values are numbered from 0, which is the initial one."""

    invoke: int
    returned: float
    """Infinite if the operation timed out: it may take effect after its session's earlier ones, or never."""
    process: int
    register: int
    compares: int
    equal: bool
    """True if the operation found the value `compares`, and False if it found any other value."""
    writes: int

    def is_legal(self, held: int) -> bool:
        """Return whether this operation's result is possible if the register holds the value `held`."""
        return self.compares == NO_VALUE or (self.compares == held) == self.equal

    @property
    def is_observer(self) -> bool:
        """Whether this operation leaves the register unchanged, as a read does."""
        return self.writes in (NO_VALUE, self.compares)


class _State(NamedTuple):
    done: tuple[int, ...]
    """For each client, how many of its completed operations are already in the order."""
    held: tuple[int, ...]
    used: frozenset[int]
    """The positions of the timed-out operations that are already in the order."""


def find_interleaving(accesses: Sequence[Access], budget: Budget, window: float = inf) -> list[int] | None:
    """Search for an order of the operations that is legal and keeps each client's own order.

    Returns the operations' positions in that order, or None if there is none. A finite `window` limits the
    search to orders near real time: an operation must have been invoked at most that many positions after the
    return of the oldest operation that is not yet ordered.

    Raises:
        BudgetExceeded: the time, the memory or the work is spent.
    """
    search = _Search(accesses, window)
    visited: set[_State] = set()
    stack = [search.start()]
    placed: list[list[int]] = []
    while stack:
        move = next(stack[-1], None)
        if move is None:
            stack.pop()
            del placed[-1:]
            continue
        budget.spend()
        state, positions = move
        if state.done == search.lengths:
            return [position for each in (*placed, positions) for position in each]
        if state not in visited:
            visited.add(state)
            placed.append(positions)
            stack.append(search.moves(state))
    return None


class _Search:
    def __init__(self, accesses: Sequence[Access], window: float) -> None:
        self._window = window
        sessions = {each.process: list[Access]() for each in accesses}
        numbers = {process: number for number, process in enumerate(sessions)}
        self._registers = 1 + max((each.register for each in accesses), default=0)
        self._optional: list[tuple[Access, int, int]] = []
        """Each timed-out write, with its session and the number of that session's operations before it."""
        for each in accesses:
            if each.returned != inf:
                sessions[each.process].append(each)
            elif not each.is_observer:
                self._optional.append((each, numbers[each.process], len(sessions[each.process])))
        self._sessions = list(sessions.values())
        self.lengths = tuple(map(len, self._sessions))

    def start(self) -> Iterator[tuple[_State, list[int]]]:
        yield self._observed([0] * len(self._sessions), [0] * self._registers, frozenset(), [])

    def moves(self, state: _State) -> Iterator[tuple[_State, list[int]]]:
        """Yield each search state that follows from `state` by ordering one more write.

        Each comes with the positions of the operations that it adds to the order.
        """
        heads = sorted(
            (session[done].returned, number, session[done])
            for number, (session, done) in enumerate(zip(self._sessions, state.done, strict=True))
            if done < len(session)
        )
        horizon = heads[0][0] + self._window
        # By return: real histories are nearly linearizable, so the first choice is mostly right.
        for _, number, head in heads:
            if head.invoke <= horizon and head.is_legal(state.held[head.register]):
                done = list(state.done)
                done[number] += 1
                yield self._after(head, done, state, state.used)
        ready: dict[tuple[int, ...], Access] = {}
        for each, number, preceding in self._optional:
            if each.invoke <= horizon and each.invoke not in state.used and state.done[number] >= preceding:
                ready.setdefault(each[3:], each)  # equal ones are interchangeable
        observers = [each for each in (*(head for *_, head in heads), *ready.values()) if each.compares >= 0]
        for each in ready.values():
            held = state.held[each.register]
            if each.writes != held and each.is_legal(held):
                on_register = (other for other in observers if other.register == each.register)
                if any(other.is_legal(each.writes) for other in on_register):
                    yield self._after(each, list(state.done), state, state.used | {each.invoke})

    def _after(
        self, write: Access, done: list[int], state: _State, used: frozenset[int]
    ) -> tuple[_State, list[int]]:
        held = list(state.held)
        held[write.register] = write.writes
        return self._observed(done, held, used, [write.invoke])

    def _observed(
        self, done: list[int], held: list[int], used: frozenset[int], positions: list[int]
    ) -> tuple[_State, list[int]]:
        """Append to the order each read-only operation that is next for its client and legal now.

        Returns the new search state, and `positions` with those operations added.
        """
        for number, session in enumerate(self._sessions):
            while done[number] < len(session):
                head = session[done[number]]
                if not head.is_observer or not head.is_legal(held[head.register]):
                    break
                positions.append(head.invoke)
                done[number] += 1
        return _State(tuple(done), tuple(held), used), positions
