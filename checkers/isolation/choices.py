"""Learns in which order things came from the cycles that other orders would make.

Each cycle that may not be excludes one combination of orders. If that is a single order, its opposite is
certain, and so on. What combinations are left after that is for a SAT solver (python-sat, the extra
`solver`): it names orders that nothing excludes so far, or says that there are none, and which cycles it
needed to know that.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

Pair = tuple[int, int]
"""Two things of which the first one came before the second."""
Reason = TypeVar("Reason")
MAX_PRUNED_COMBINATIONS = 30
"""Of more combinations, none is left out for the sake of a shorter proof."""


class SolverMissingError(Exception):
    """Combinations of orders are left, and python-sat is not installed."""


class NoOrderError(Exception, Generic[Reason]):
    """Every order is excluded, for these reasons."""

    def __init__(self, reasons: Collection[Reason]) -> None:
        super().__init__()
        self.reasons = reasons


class Choices(Generic[Reason]):
    """The combinations that are excluded, each with its reason."""

    def __init__(self, *, concise: bool = True) -> None:
        self._concise = concise
        self._excluded: list[tuple[frozenset[Pair], Reason]] = []
        self._certain: dict[Pair, frozenset[int]] = {}
        """Orders whose opposite is impossible, and the combinations from which that follows."""

    def copy(self) -> Choices[Reason]:
        """Return choices that can learn more while these stay as they are."""
        copied = Choices[Reason](concise=self._concise)
        copied._excluded, copied._certain = list(self._excluded), dict(self._certain)
        return copied

    def exclude(self, pairs: Collection[Pair], reason: Reason) -> None:
        """Learn that these orders can't all hold."""
        self._excluded.append((frozenset(pairs), reason))

    def decide(self) -> Collection[Pair]:
        """Return orders that nothing excludes so far.

        Raises:
            NoOrderError: there are none.
            SolverMissingError: to know them takes a solver.
        """
        while any(self._conclude(number) for number in range(len(self._excluded))):
            pass
        return self._solve() if any(self._left()) else self._certain

    def _conclude(self, number: int) -> bool:
        """Make certain what a combination leaves no choice about; tell whether that is new."""
        pairs, _ = self._excluded[number]
        unknown = [pair for pair in pairs if pair not in self._certain]
        if len(unknown) > 1 or any(_opposite(pair) in self._certain for pair in unknown):
            return False
        why = frozenset({number}).union(*(self._certain.get(pair, ()) for pair in pairs))
        if not unknown:
            raise NoOrderError(self._fewest(sorted(why)))
        self._certain[_opposite(unknown[0])] = why
        return True

    def _fewest(self, numbers: list[int]) -> list[Reason]:
        """Leave combinations out while the others exclude every order as well; return their reasons."""
        for number in numbers if self._concise and len(numbers) <= MAX_PRUNED_COMBINATIONS else ():
            without = Choices[Reason](concise=False)
            without._excluded = [self._excluded[each] for each in numbers if each != number]
            try:
                without.decide()
            except NoOrderError:
                numbers = [each for each in numbers if each != number]
        return [self._excluded[number][1] for number in numbers]

    def _left(self) -> Iterator[Collection[Pair]]:
        """Yield the combinations that are possible as far as is certain."""
        for pairs, _ in self._excluded:
            if not any(_opposite(pair) in self._certain for pair in pairs):
                yield pairs

    def _solve(self) -> Collection[Pair]:
        try:
            from pysat.solvers import Solver  # noqa: PLC0415  an extra
        except ImportError as error:
            raise SolverMissingError from error
        numbers: dict[Pair, int] = {}

        def literal(pair: Pair) -> int:
            if _opposite(pair) in numbers:
                return -numbers[_opposite(pair)]
            return numbers.setdefault(pair, len(self._excluded) + len(numbers) + 1)

        with Solver("glucose4") as solver:
            for number, (pairs, _) in enumerate(self._excluded, 1):
                solver.add_clause([-number, *(-literal(pair) for pair in pairs)])
            if not solver.solve(assumptions=range(1, len(self._excluded) + 1)):
                raise NoOrderError(self._fewest([number - 1 for number in solver.get_core()]))
            holds = set(solver.get_model())
        return [pair if number in holds else _opposite(pair) for pair, number in numbers.items()]


def _opposite(pair: Pair) -> Pair:
    return pair[1], pair[0]
