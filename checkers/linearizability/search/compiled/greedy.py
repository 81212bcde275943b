"""Randomised greedy search for a linearization, for histories with very many concurrent calls.

With 100 busy clients on a few values, the exact searches have more configurations than fit into memory. But
such histories have many linearizations, and a single path with occasional backtracking finds one.

The search advances over the returns and parks calls as `walk.py` does, but with one configuration. When a
needed call returns, it takes the fewest open calls that lead to a state in which that call is legal. Calls
that are about to become unusable are taken at random. At a dead end it backtracks some returns, further the
more often it has failed there, and chooses again. Its random numbers are deterministic.

It never refutes, and it need not be trusted: `replays` verifies the order that it finds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled, mixed, plain, zeros
from splitbrain.kernels.runtime import kernel, part

from ...outcome import Linearization
from .memory import BLIND, CALL, CLASS, NIL, OBSERVER, OTHER, PARENT, RULE, STEP, WHEN, after
from .path import write_out

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ....budget import Budget
    from .memory import Problem

STAGE, STATE, OPEN, INVOKED, TAKEN, RANDOM, FURTHEST, FAILURES, SEARCHES, WORK = range(10)
"""Indices into `Path.now`."""
NOT_YET = 1 << 62
"""Placeholder for a stage that has not happened."""
SLICE_VISITS = 200_000
"""The number of open calls visited between two budget checks."""
VISITS_PER_CONFIGURATION = 100
"""Visiting this many open calls counts as one configuration of the other searches."""


class Path(NamedTuple):
    """The position of the search, and the data needed to backtrack."""

    now: Column
    open: Column
    settled: Column
    """By call, the stage in which it was parked or taken."""
    used: Column
    """By call, the stage in which it was taken."""
    trail: Column
    before: Column
    """By stage: the state, and how many calls were invoked and taken, when it began."""
    queue: Column
    seen: Column
    by: Column
    came: Column
    """These four are indexed by state, for the breadth-first search of `_lead_to`."""


class Greedy:
    """One search, which can be continued."""

    def __init__(self, problem: Problem, core: Column, initial: int, states: int) -> None:
        self._problem = problem
        self._core = core
        self._initial = initial
        calls = len(problem.kinds)
        now = zeros(WORK + 1)
        now[STATE] = initial
        self._path = Path(
            now=now,
            open=zeros(calls),
            settled=filled(calls, NOT_YET),
            used=filled(calls, NOT_YET),
            trail=zeros(calls * STEP),
            before=zeros(3 * len(problem.completed)),
            queue=zeros(states),
            seen=zeros(states),
            by=zeros(states),
            came=zeros(states),
        )

    @property
    def ordered(self) -> int:
        """The largest number of completed calls ordered so far."""
        return self._path.now[FURTHEST]

    def search(self, budget: Budget) -> Linearization:
        """Continue until a linearization is found.

        Raises:
            BudgetExceeded: the budget ended first.
        """
        problem = self._problem
        core = self._core
        path = self._path
        while not _advance(problem, core, path, SLICE_VISITS):
            budget.progress.completed = len(problem.completed)
            budget.progress.ordered = self.ordered
            budget.charge(path.now[WORK] // VISITS_PER_CONFIGURATION)
        calls = len(problem.kinds)
        order = zeros(calls)
        trail = column(path.trail)
        count = write_out(
            problem, core, trail, path.now[TAKEN] - 1, self._initial, zeros(calls), zeros(calls), order
        )
        # The search cuts corners, so only this replay stands between a mistake in it and a wrong VALID.
        if count < 0 or not replays(problem, core, self._initial, order[:count], zeros(calls)):
            raise AssertionError("the greedy search found an order that is no linearization")
        return Linearization(plain(order[:count]))


@kernel
def replays(problem: Problem, core: Column, state: int, order: Column, seen: Column) -> bool:
    """Return whether an order is legal, respects real time, and contains each completed call once."""
    latest = -1
    completed = 0
    for call in order:
        state = after(core, problem.kinds[call], state)
        latest = max(latest, problem.invokes[call])
        if state == NIL or seen[call] or problem.returns[call] < latest:
            return False
        seen[call] = 1
        completed += problem.returns[call] < problem.forever
    return completed == len(problem.completed)


@kernel
def _advance(problem: Problem, core: Column, path: Path, work: int) -> bool:
    """Continue for about `work` units; return whether all calls have returned."""
    now = path.now
    now[WORK] = 0
    while now[STAGE] < len(problem.completed) and now[WORK] < work:
        call = problem.completed[now[STAGE]]
        _invoke(problem, core, path, problem.returns[call])
        if _settle(problem, core, path, call):
            _close(path, call)
            now[STAGE] += 1
            if now[STAGE] > now[FURTHEST]:
                now[FURTHEST], now[FAILURES] = now[STAGE], 0
        else:
            now[FAILURES] += 1
            # The wrong choice may lie far back, so the jumps grow with each failure at the same place.
            back = _random(path, 8 + now[FAILURES])
            _go_back(problem, path, max(0, now[STAGE] - back))
    return now[STAGE] == len(problem.completed)


@part
def _random(path: Path, below: int) -> int:
    path.now[RANDOM] += 1
    return mixed(mixed(0, path.now[RANDOM]), 0) % below


@part
def _invoke(problem: Problem, core: Column, path: Path, until: int) -> None:
    """Begin a stage: save a checkpoint, and open the calls that begin before its return."""
    now = path.now
    row = 3 * path.now[STAGE]
    path.before[row] = now[STATE]
    path.before[row + 1] = now[INVOKED]
    path.before[row + 2] = now[TAKEN]
    while now[INVOKED] < len(problem.kinds) and problem.invokes[now[INVOKED]] < until:
        call = now[INVOKED]
        now[INVOKED] += 1
        if problem.kinds[call] != NIL:
            path.open[now[OPEN]] = call
            now[OPEN] += 1
            idle = (
                problem.returns[call] >= problem.forever
                or after(core, problem.kinds[call], now[STATE]) == now[STATE]
            )
            path.settled[call] = now[STAGE] if idle else NOT_YET
            path.used[call] = NOT_YET


@part
def _close(path: Path, call: int) -> None:
    place = 0
    while path.open[place] != call:
        place += 1
    path.now[OPEN] -= 1
    path.open[place] = path.open[path.now[OPEN]]
    path.now[WORK] += place + 1


@part
def _go_back(problem: Problem, path: Path, stage: int) -> None:
    """Return to the beginning of an earlier stage."""
    now = path.now
    for passed in range(stage, now[STAGE]):
        path.open[now[OPEN]] = problem.completed[passed]
        now[OPEN] += 1
    for step in range(path.before[3 * stage + 2], now[TAKEN]):
        if problem.returns[path.trail[step * STEP + CALL]] >= problem.forever:
            path.open[now[OPEN]] = path.trail[step * STEP + CALL]
            now[OPEN] += 1
    now[STAGE] = stage
    now[STATE] = path.before[3 * stage]
    now[INVOKED], now[TAKEN] = path.before[3 * stage + 1], path.before[3 * stage + 2]
    count = 0
    for place in range(now[OPEN]):
        call = path.open[place]
        if call < now[INVOKED]:
            path.open[count] = call
            count += 1
            path.settled[call] = path.settled[call] if path.settled[call] < stage else NOT_YET
            path.used[call] = path.used[call] if path.used[call] < stage else NOT_YET
    now[WORK] += now[OPEN] + 1
    now[OPEN] = count


@part
def _settle(problem: Problem, core: Column, path: Path, call: int) -> bool:
    """Park or take a returning call; return whether that was possible."""
    now = path.now
    kind = problem.kinds[call]
    if (
        path.settled[call] == NOT_YET
        and after(core, kind, now[STATE]) == NIL
        and not _lead_to(problem, core, path, call)
    ):
        return False
    has_effect = path.used[call] == NOT_YET and core[kind * RULE + CLASS] != OBSERVER
    if has_effect and (path.settled[call] == NOT_YET or _random(path, 4)):
        if core[kind * RULE + CLASS] == BLIND:
            _use_state(problem, core, path)
        _take(problem, core, path, call)
    return path.settled[call] != NOT_YET


@part
def _use_state(problem: Problem, core: Column, path: Path) -> None:
    """Before the state is overwritten, take most of the needed calls that depend on it."""
    for place in range(path.now[OPEN]):
        call = path.open[place]
        if (
            path.settled[call] == NOT_YET
            and core[problem.kinds[call] * RULE + CLASS] == OTHER
            and _random(path, 4)
        ):
            _take(problem, core, path, call)
    path.now[WORK] += path.now[OPEN]


@part
def _take(problem: Problem, core: Column, path: Path, call: int) -> None:
    """Take a call if it is unused and legal, and park what can be parked around it."""
    now = path.now
    state = after(core, problem.kinds[call], now[STATE])
    if state == NIL or path.used[call] != NOT_YET:
        return
    step = now[TAKEN] * STEP
    path.trail[step + CALL] = call
    path.trail[step + PARENT] = now[TAKEN] - 1
    path.trail[step + WHEN] = now[STAGE]
    now[TAKEN], now[STATE] = now[TAKEN] + 1, state
    path.used[call] = now[STAGE]
    path.settled[call] = min(path.settled[call], now[STAGE])
    if problem.returns[call] >= problem.forever:  # it would stay open for good, and slow down every stage
        _close(path, call)
    blind = core[problem.kinds[call] * RULE + CLASS] == BLIND
    for place in range(now[OPEN]):
        other = path.open[place]
        if path.settled[other] == NOT_YET:
            kind = problem.kinds[other]
            if after(core, kind, state) == state or (blind and core[kind * RULE + CLASS] == BLIND):
                path.settled[other] = now[STAGE]
    now[WORK] += now[OPEN]


@part
def _lead_to(problem: Problem, core: Column, path: Path, wanted: int) -> bool:
    """Take the fewest open calls that lead to a state in which a call is legal: breadth first over states."""
    now = path.now
    now[SEARCHES] += 1
    start = now[STATE]
    head = 0
    tail = 1
    path.queue[0] = start
    path.seen[start] = now[SEARCHES]
    while head < tail and after(core, problem.kinds[wanted], path.queue[head]) == NIL:
        tail = _expand(problem, core, path, path.queue[head], tail)
        head += 1
    if head == tail:
        return False
    state = path.queue[head]
    count = 0
    while state != start:  # the queue is free now, and takes the calls from the last one on
        path.queue[count] = path.by[state]
        state = path.came[state]
        count = count + 1
    if core[problem.kinds[path.queue[count - 1]] * RULE + CLASS] == BLIND:
        _use_state(problem, core, path)
    for place in range(count - 1, -1, -1):
        _take(problem, core, path, path.queue[place])
    return True


@part
def _expand(problem: Problem, core: Column, path: Path, state: int, tail: int) -> int:
    """Queue the states that one unused call leads to; of several calls, note the one that returns first."""
    for place in range(path.now[OPEN]):
        call = path.open[place]
        reached = after(core, problem.kinds[call], state) if path.used[call] == NOT_YET else NIL
        if reached in (NIL, state):
            continue
        if path.seen[reached] != path.now[SEARCHES]:
            path.seen[reached] = path.now[SEARCHES]
            path.by[reached] = call
            path.came[reached] = state
            path.queue[tail] = reached
            tail += 1
        elif (
            reached != path.now[STATE]
            and path.came[reached] == state
            and problem.returns[call] < problem.returns[path.by[reached]]
        ):
            path.by[reached] = call
    path.now[WORK] += path.now[OPEN]
    return tail
