"""Constraints on the version order, learned from forbidden cycles.

Each forbidden cycle excludes one combination of ordered pairs of writes: a clause. Unit propagation settles
most pairs. A SAT solver (python-sat, the extra `solver`) handles the remaining clauses. It returns an
assignment, or an unsatisfiable core that becomes the proof. Without the solver, a few pairs are tried both
ways, which decides small histories.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

Pair = tuple[int, int]
"""Two writes, of which the first is the older."""
Reason = TypeVar("Reason")
MAX_PRUNED_COMBINATIONS = 30
"""A contradiction among more constraints than this is reported as it is, without being minimized."""
MAX_GUESSES = 200
"""How many guesses at the order of two writes are made if the SAT solver is not installed."""


class SolverMissingError(Exception):
    """The clauses need more than `MAX_GUESSES`, and python-sat is not installed."""


class NoOrderError(Exception, Generic[Reason]):
    """Raised when no order of the writes is possible. `reasons` says why each candidate is ruled out."""

    def __init__(self, reasons: Collection[Reason]) -> None:
        super().__init__()
        self.reasons = reasons


class _ConflictError(Exception):
    """Raised when the constraints numbered in `clauses` contradict each other, given the current guesses."""

    def __init__(self, clauses: frozenset[int]) -> None:
        super().__init__()
        self.clauses = clauses


class Choices(Generic[Reason]):
    """A set of constraints on the order of writes, and a solver for them.

    A pair (a, b) means that write a comes before write b. Each constraint says that some pairs can't all
    hold, and carries a reason, which is reported if the constraints turn out to be unsatisfiable.
    """

    def __init__(self, *, concise: bool = True) -> None:
        self._concise = concise
        self._excluded: list[tuple[frozenset[Pair], Reason]] = []
        self._certain: dict[Pair, frozenset[int]] = {}
        """The orderings of two writes that are known to hold, each with the constraints that imply it."""

    def copy(self) -> Choices[Reason]:
        copied = Choices[Reason](concise=self._concise)
        copied._excluded = list(self._excluded)
        copied._certain = dict(self._certain)
        return copied

    def exclude(self, pairs: Collection[Pair], reason: Reason) -> None:
        """Add the constraint that the orderings in `pairs` can't all hold. (a, b) means a before b."""
        self._excluded.append((frozenset(pairs), reason))

    def decide(self) -> Collection[Pair]:
        """Return orderings of writes, as pairs (earlier, later), that satisfy all the constraints.

        Raises:
            NoOrderError: the constraints are unsatisfiable.
            SolverMissingError: they are too hard to solve without the SAT solver, which is not installed.
        """
        try:
            self._propagate()
            return self._solve() if any(self._left()) else self._certain
        except _ConflictError as conflict:
            raise NoOrderError(self._fewest(sorted(conflict.clauses))) from None

    def _propagate(self) -> None:
        while any(self._conclude(number) for number in range(len(self._excluded))):
            pass

    def _conclude(self, number: int) -> bool:
        """Apply unit propagation to the constraint `number`, and return whether that fixed a new ordering.

        If all but one of the orderings that it forbids together are certain, the last must be the other way
        round.
        """
        pairs, _ = self._excluded[number]
        unknown = [pair for pair in pairs if pair not in self._certain]
        if len(unknown) > 1 or any(_opposite(pair) in self._certain for pair in unknown):
            return False
        why = frozenset({number}).union(*(self._certain.get(pair, ()) for pair in pairs))
        if not unknown:
            raise _ConflictError(why)
        self._certain[_opposite(unknown[0])] = why
        return True

    def _fewest(self, numbers: list[int]) -> list[Reason]:
        """Return the reasons of the unsatisfiable constraints in `numbers`, without those that aren't needed.

        Unneeded constraints are removed only if there are few enough to try leaving out each one.
        """
        if self._concise and len(numbers) <= MAX_PRUNED_COMBINATIONS:
            for number in numbers:
                without = Choices[Reason](concise=False)
                without._excluded = [self._excluded[each] for each in numbers if each != number]
                try:
                    without.decide()
                except NoOrderError:
                    numbers = [each for each in numbers if each != number]
        return [self._excluded[number][1] for number in numbers]

    def _left(self) -> Iterator[Collection[Pair]]:
        """Yield the constraints that are not yet satisfied by the orderings which are known to be certain."""
        for pairs, _ in self._excluded:
            if not any(_opposite(pair) in self._certain for pair in pairs):
                yield pairs

    def _backtrack(self, guesses: Iterator[int]) -> Collection[Pair]:
        """Solve the constraints by backtracking: try both orders of an undecided pair of writes, and recurse.

        Each guess takes one item from `guesses`. `SolverMissingError` is raised when they run out.
        """
        self._propagate()
        pair = next((pair for pairs in self._left() for pair in pairs if pair not in self._certain), None)
        if pair is None:
            return self._certain
        core = frozenset[int]()
        for order in (_opposite(pair), pair):
            if next(guesses, None) is None:
                raise SolverMissingError
            guessed = self.copy()
            guessed._certain[order] = frozenset()  # noqa: SLF001  a copy of this object
            try:
                return guessed._backtrack(guesses)  # noqa: SLF001  as above
            except _ConflictError as conflict:
                core |= conflict.clauses
        raise _ConflictError(core)

    def _solve(self) -> Collection[Pair]:
        try:
            from pysat.solvers import Solver
        except ImportError:
            return self._backtrack(iter(range(MAX_GUESSES)))
        numbers: dict[Pair, int] = {}

        def literal(pair: Pair) -> int:
            if _opposite(pair) in numbers:
                return -numbers[_opposite(pair)]
            return numbers.setdefault(pair, len(self._excluded) + len(numbers) + 1)

        with Solver("glucose4") as solver:
            for number, (pairs, _) in enumerate(self._excluded, 1):
                # Each clause has a switch among the assumptions, so that the solver's core names the clauses.
                solver.add_clause([-number, *(-literal(pair) for pair in pairs)])
            if not solver.solve(assumptions=range(1, len(self._excluded) + 1)):
                raise NoOrderError(self._fewest([number - 1 for number in solver.get_core()]))
            holds = set(solver.get_model())
        return [pair if number in holds else _opposite(pair) for pair, number in numbers.items()]


def _opposite(pair: Pair) -> Pair:
    return pair[1], pair[0]
