"""A search for any model that expects the history to be valid. Compiled as a whole.

A call that timed out may take effect at any later time. An exact search has to keep all of those choices
open, and with a hundred timeouts it never ends. In a real history, though, most of them took effect soon or
never, and few are needed at any one place. An order that is found on that assumption is a proof all the same.

The search always continues the path whose progress, less the price of what it assumes, is greatest. That is
the stack algorithm of sequential decoding (Jelinek 1969). Prices are counted in returns, and are paid for:

- a timeout, the more the older it is, and less if a result soon shows it (`hints.py`);
- taking calls in another order than the results show them;
- going on in a stage that has had much work. Calls that don't commute have a state for each permutation, and
  if an earlier call was misplaced, all of those are dead ends.

Backtracking can't undo a timeout that was spent long ago, where another would have done. So a search that
stays stuck begins again at other prices, further back each time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import deque
from typing import TYPE_CHECKING, TypeAlias

from .graph import MAX_STATES, SAME, Graph, Opening, State
from .hints import QUEUE, STACK, Hints

if TYPE_CHECKING:
    from ....budget import Budget
    from .graph import Trail

    Visits: TypeAlias = dict[tuple[int, int, int], tuple[tuple[int, int], ...]]
    """By configuration, the cost and the used timeouts of its last visits."""

STEPS_PER_CHARGE = 256
PRICES = ((3, 6, 3, 2), (6, 12, 6, 0), (9, 3, 1, 3), (12, 24, 6, 1), (1, 3, 3, 3))
"""Each restart takes the next row. The columns are the prices of a timeout that shows soon, of the latest
other timeout, of each doubling of a timeout's age, and of taking a call before one that the results show
first."""
CROWD, CROWD_PRICE = 256, 2
"""From this many configurations in one stage on, each doubling puts the further ones off by that price."""
MAX_VISITS = 3
"""After a restart, a configuration is continued this often if other timeouts have led to it.

A limit is needed because a counter, for example, reaches one sum in countless ways.
"""
RETURNS_PER_CHECKPOINT = 32
RESTART_CHECKPOINTS = 4
"""A restart begins at this many points of the old path, since the last may be in a dead end."""
RESTART_STEPS = 20_000
"""The steps without progress after which the search first restarts. They grow by half with each restart.

A short key gets two for each return, and at least a quarter of these.
"""
STEPS_PER_RETURN = 8
"""What a restart counts for each return that it has to pass again."""
MAX_RESTARTS = 16
"""The search gives up after this many restarts without progress, by when it has run for minutes."""
SOON_RETURNS = 48
"""A timeout that a result shows within this many returns is tried first."""
MAX_IN_A_ROW = 3
RESERVED_TIERS = 3
"""For this many tiers, a timeout is saved for the later result that shows it."""
KEPT_RETURNS = 1_000
"""What lies this far behind the best path is dropped. Only a restart goes back further."""
ONWARD, LAST_CHANCE, FIRST_TIER = 0, -1, 1
"""What is to be tried from a path: to pass returns, to take the returning call although it is parked, or the
timeouts of a tier. The first tier has those that show soon, the second the latest, and each next twice as
many."""


class Path:
    """A partial order: its state, the open calls that it needs and has taken, and the timeouts it used."""

    def __init__(self, state: State, stage: int, needed: int, taken: int, used: int) -> None:
        self.state = state
        self.stage = stage
        self.needed = needed
        self.taken = taken
        self.used = used
        self.trail: Trail = None
        self.cost = 0
        self.tier = ONWARD

    def copy(self, cost: int) -> Path:
        new: Path = Path(self.state, self.stage, self.needed, self.taken, self.used)
        new.trail = self.trail
        new.cost = cost
        return new


class Finder:
    """One search, which can be paused and continued."""

    def __init__(self, graph: Graph) -> None:
        self._graph = graph
        self.furthest = 0
        """The most returns that a path has passed."""
        self._queue: dict[int, deque[Path]] = {}
        """The paths to continue, by their cost less their stage."""
        self._least = 0
        self._visits: dict[int, Visits] = {}
        """By stage, the configurations that were continued."""
        # Most histories without timeouts need no hints.
        self._hints: Hints | None = Hints(graph) if graph.timeouts else None
        self._checkpoints: list[Path] = []
        self._restart_steps = min(RESTART_STEPS, max(RESTART_STEPS // 4, 2 * len(graph.by_return)))
        self._restarts = 0
        self._stuck = 0
        """The restarts since `furthest` last grew."""
        self._stalled = 0
        """The steps since the last progress of this attempt."""
        self._given_up = 0
        """The steps of the attempts that were given up since `furthest` last grew."""
        self._soon_price, self._timeout_price, self._age_price, self._order_price = PRICES[0]
        if graph.by_return:
            if not graph.open:
                graph.add_stage()
            self._checkpoints.append(Path(graph.initial, 0, graph.fresh[0], 0, 0))
            self._begin_at(0)

    def run(self, budget: Budget, patience: int) -> list[int] | None:
        """Return an order, or None after `patience` steps without progress, or when it has given up.

        Raises:
            BudgetExceeded: a limit is reached.
            ModelError: the model contradicts itself.
        """
        graph: Graph = self._graph
        if not graph.by_return:
            return []
        budget.progress.completed = len(graph.by_return)
        while self._given_up + self._stalled < patience and self._stuck <= MAX_RESTARTS:
            budget.charge(STEPS_PER_CHARGE)
            self._stalled += STEPS_PER_CHARGE
            last: Path | None = self._take_steps()
            if last is not None:
                return graph.order_of(last.trail)
            budget.progress.advance(graph.calls.returns, self.furthest)
            if self._hints is None and self._stalled > 2 * STEPS_PER_CHARGE:
                self._hints = Hints(graph)
                self._begin_at(self.furthest - KEPT_RETURNS)
            elif not self._queue or self._stalled > self._restart_steps * 1.5**self._stuck:
                self._restart()
            if len(graph.states) > MAX_STATES + self._stalled:
                graph.forget()
                for priority in [each for each in self._queue if each > self._least + KEPT_RETURNS]:
                    del self._queue[priority]
        return None

    def _restart(self) -> None:
        self._restarts += 1
        self._stuck += 1
        prices = PRICES[self._restarts % len(PRICES)]
        self._soon_price, self._timeout_price, self._age_price, self._order_price = prices
        back = min(self.furthest, 2 * RETURNS_PER_CHECKPOINT << self._stuck)
        self._given_up += STEPS_PER_RETURN * back
        self._begin_at(self.furthest - back)

    def _begin_at(self, stage: int) -> None:
        here: Path
        self._queue = {}
        self._visits = {}
        self._least = 0
        self._given_up += self._stalled
        self._stalled = 0
        del self._checkpoints[max(1, stage // RETURNS_PER_CHECKPOINT) :]
        for here in self._checkpoints[-RESTART_CHECKPOINTS:]:
            self._push(here.copy(0), 0)

    def _push(self, here: Path, cost: int) -> None:
        priority = cost - here.stage
        paths = self._queue.get(priority)
        if paths is None:
            paths = self._queue[priority] = deque()
        # Depth first; but the path that was likeliest without timeouts is the first to get them.
        if here.tier >= FIRST_TIER:
            paths.appendleft(here)
        else:
            paths.append(here)
        self._least = min(self._least, priority)

    def _take_steps(self) -> Path | None:
        """Continue the best paths for a while. Return one that has passed the last return."""
        for _ in range(STEPS_PER_CHARGE):
            if not self._queue:
                break
            while self._least not in self._queue:
                self._least += 1
            paths = self._queue[self._least]
            here: Path = paths.pop()
            if not paths:
                del self._queue[self._least]
            if here.tier == LAST_CHANCE:
                self._branch(here)
            elif here.tier != ONWARD:
                self._try_tier(here)
            elif self._passes_all(here):
                return here
        return None

    def _passes_all(self, here: Path) -> bool:
        """Pass the returns that need no choice, and queue the choices. Return whether none is left."""
        graph: Graph = self._graph
        while True:
            graph.look(here.state, here.stage, here.taken)
            here.needed &= ~here.state.parked
            wanted: Opening = graph.open[here.stage][0]
            if here.needed & wanted.bit:
                self._branch(here)
                return False
            if not here.taken & wanted.bit and not graph.observer[wanted.kind]:
                last_chance: Path = here.copy(here.cost)
                last_chance.needed |= wanted.bit
                last_chance.tier = LAST_CHANCE
                price = 0 if wanted.kind in graph.has_moved else self._timeout_price
                self._push(last_chance, here.cost + price)
            here.taken &= ~wanted.bit
            here.stage += 1
            if here.stage == len(graph.by_return):
                return True
            if here.stage == len(graph.open):
                graph.add_stage()
            here.needed |= graph.fresh[here.stage]
            if here.stage == RETURNS_PER_CHECKPOINT * len(self._checkpoints):
                self._checkpoints.append(here.copy(0))
                self._stalled = 0
            if here.stage > self.furthest:
                self.furthest = here.stage
                self._stalled = self._given_up = self._stuck = 0

    def _branch(self, here: Path) -> None:
        """Queue the paths that take one more call, unless this configuration was reached more cheaply."""
        graph: Graph = self._graph
        opening: Opening
        visits = self._visits.get(here.stage)
        if visits is None:
            visits = self._visits[here.stage] = {}
            self._visits.pop(here.stage - KEPT_RETURNS, None)
        key = (here.state.number, here.needed, here.taken)
        earlier = visits.get(key, ())
        delay = CROWD_PRICE * (len(visits) // CROWD).bit_length()
        for cost, used in earlier:
            if cost <= here.cost:
                if not self._stuck or len(earlier) >= MAX_VISITS or used & here.used == used:
                    return
                delay += self._timeout_price
        visits[key] = ((here.cost, here.used), *earlier[: MAX_VISITS - 1])
        if graph.begun[here.stage]:
            here.tier = FIRST_TIER
            self._push(here, here.cost + min(self._soon_price, self._timeout_price) + delay)
        moves: list[Opening] = graph.moves(here.state, here.stage, here.needed, here.taken)
        if self._hints is not None and self._hints.discipline == QUEUE:
            self._take_as_in_a_queue(here, moves, self._hints, delay)
        elif self._hints is not None and self._hints.discipline == STACK:
            self._take_as_in_a_stack(here, moves, self._hints, delay)
        else:
            for opening in reversed(moves):
                self._take(here, opening, here.cost, delay)

    def _take_as_in_a_stack(self, here: Path, moves: list[Opening], hints: Hints, delay: int) -> None:
        """Queue the moves so that those without an argument go first, and then the one that lies lowest.

        A call lies below another if it returns before that one can show, and shows only after it.
        """
        opening: Opening
        lowest: Opening = self._graph.open[here.stage][0]
        never = len(self._graph.by_return)
        for opening in moves:
            is_later = hints.shown.get(opening.call, never) > hints.shown.get(lowest.call, never)
            if is_later and opening.rank < hints.asked_for.get(lowest.call, never):
                lowest = opening
        for opening in reversed(moves):
            if opening.call not in hints.naming:
                lowest = opening
        for opening in reversed(moves):
            if opening is not lowest:
                self._take(here, opening, here.cost + self._order_price, delay)
        if lowest in moves:
            self._take(here, lowest, here.cost, delay)

    def _take_as_in_a_queue(self, here: Path, moves: list[Opening], hints: Hints, delay: int) -> None:
        """Queue the moves so that a call that shows before the returning one goes first."""
        graph: Graph = self._graph
        opening: Opening | None
        wanted: Opening = graph.open[here.stage][0]
        due = hints.asked_for.get(wanted.call, here.stage) - 0.5
        choices: list[tuple[float, int, Opening | None]] = []
        for opening in moves:
            when = due if opening is wanted else hints.shown.get(opening.call, max(opening.rank, due))
            choices.append((when, opening.rank, opening))
        for shown, number in hints.awaited(here.stage):
            if here.stage <= shown < due + 1 and self._is_left(here, number):
                choices.append((shown, -number - 1, None))
        choices.sort(reverse=True)
        for _, rank, opening in choices:
            if opening is None:
                self._assume(here, -rank - 1, here.cost, delay)
            elif opening.call in hints.shown and opening is not choices[-1][2]:
                self._take(here, opening, here.cost + self._order_price, delay)
            else:
                self._take(here, opening, here.cost, delay)

    def _is_left(self, here: Path, number: int) -> bool:
        """Return whether the timeout with this number has begun, and the path has not used it."""
        return number < self._graph.begun[here.stage] and not here.used >> number & 1

    def _take(self, here: Path, opening: Opening, cost: int, delay: int) -> None:
        new: Path = here.copy(cost)
        new.state = self._graph.entered(here.state, opening.kind)
        new.needed &= ~opening.bit
        new.taken |= opening.bit
        new.trail = (opening.call, here.stage, here.trail)
        self._push(new, cost + delay)

    def _assume(self, here: Path, number: int, cost: int, delay: int) -> Path | None:
        """Queue and return the path on which a timeout takes effect now, if it has any."""
        graph: Graph = self._graph
        call = graph.timeouts[number]
        kind = graph.calls.kinds[call]
        after = graph.after(here.state, kind)
        if after is None or after is SAME:
            return None
        new: Path = here.copy(cost)
        new.state = graph.entered(here.state, kind)
        new.used |= 1 << number
        new.trail = (call, here.stage, here.trail)
        self._push(new, cost + delay)
        return new

    def _assume_in_a_row(self, here: Path, number: int, cost: int, hints: Hints) -> None:
        """Assume a timeout, and for little more also the equal ones before it.

        Two jobs in a row may have gone to workers that timed out. At the full price for each, the search
        would first try all that is cheaper.
        """
        new: Path | None = here
        for further in range(MAX_IN_A_ROW):
            assert new is not None
            new = self._assume(new, number, cost + further, 0)
            number = hints.equal_before[number]
            while number >= 0 and here.used >> number & 1:
                number = hints.equal_before[number]
            if new is None or number < 0:
                break

    def _try_tier(self, here: Path) -> None:
        """Queue the timeouts of the path's tier, and the path itself for the next tier."""
        hints: Hints | None = self._hints
        assert hints is not None
        chosen: list[int] = []
        is_last = here.tier > FIRST_TIER + RESERVED_TIERS
        cost = here.cost + self._timeout_price + self._age_price * (here.tier - FIRST_TIER - 1)
        next_cost = cost + self._age_price
        if here.tier == FIRST_TIER:
            cost = here.cost + self._soon_price
            for shown, number in hints.awaited(here.stage):
                if 0 <= shown - here.stage < SOON_RETURNS and self._is_left(here, number):
                    chosen.append(number)
        else:
            for numbers in hints.timeouts_by_function:
                is_last = self._choose_latest(here, numbers, hints, chosen) and is_last
        for number in reversed(chosen):
            self._assume_in_a_row(here, number, cost, hints)
        if not is_last:
            here.tier += 1
            self._push(here, next_cost)

    def _choose_latest(self, here: Path, numbers: list[int], hints: Hints, chosen: list[int]) -> bool:
        """Append one function's timeouts of the path's tier to `chosen`. Return whether no older is left."""
        graph: Graph = self._graph
        tier = here.tier - FIRST_TIER
        count = 1 << (tier - 1)
        seen: set[int] = set()
        place = bisect_left(numbers, graph.begun[here.stage])
        while place and len(seen) < count:
            place -= 1
            number = numbers[place]
            call = graph.timeouts[number]
            kind = graph.calls.kinds[call]
            if kind in seen or here.used >> number & 1:
                continue
            if tier <= RESERVED_TIERS and hints.shown.get(call, -1) >= here.stage:
                if tier == RESERVED_TIERS:
                    chosen.append(number)
                continue
            seen.add(kind)
            # The first half was in the tier before, unless that left out the reserved ones.
            if len(seen) > count // 2 or tier == RESERVED_TIERS + 1:
                chosen.append(number)
        return not place
