"""Sensitivity: the share of simulated bugs that a check of this history would have caught.

A history may be valid because the system is correct, or because the workload could not have shown a bug: few
values that repeat, and many operations without an answer. So bugs are simulated in a valid history
(`sensitivity/mutations.py`), one at a time, and each changed history is checked.

What the number means, and what it doesn't:

- It is about this particular history: its operations, values, crashes and overlaps. It says nothing about
  faults that were never injected or about operations that were never tried.
- A bug may change no answer, as a lost write overwritten before any read. No check could catch that,
  so such bugs are counted apart. Many of them mean that the workload reads too seldom; where all bugs are
  such, the share is 0.
- *Caught is exact*: the changed history has no linearization. Of a long key only a window around the change
  is checked (`sensitivity/window.py`): if what is seen through it has no linearization, neither has the
  whole. *Not caught* may mean "not through this window" there, so the share of a long history is a lower
  bound.
- The kinds of bugs are tried in turn, however likely they are in reality. Compare histories by this number,
  not systems.

Everything is drawn from the generator that the caller passes in, and work is counted in calls and
configurations, so the same history gives the same score everywhere, unless the time limit is reached first.
"""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, replace
from functools import cache
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

from splitbrain.histories.history import INFO, NEVER, History

from ..budget import Budget, BudgetExceeded
from ..linearizability import dispatch
from ..linearizability.calls import FOREVER, Calls, KindTable
from ..linearizability.normalising import normalise
from ..linearizability.outcome import Outcome, Refutation, Undecided
from ..models.base import Possibilities, States
from ..models.variants import to_decide
from ..values import freeze, show
from .mutations import WAYS, Mutation, Replay
from .window import View

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence
    from random import Random

    from ..models import Call, Model

MUTATIONS = 200
"""The number of mutations to try."""
MAX_WORK = 100_000
"""The limit on calls and configurations visited over all mutations: about a second of plain Python."""
MAX_SECONDS = 3.0
"""The time limit. On a machine slow enough to reach it, the score depends on the machine."""
MAX_EXAMPLES = 5
"""The number of missed bugs that are described."""
MAX_OPERATIONS = 50_000
"""The number of leading operations of a history that are used."""
DRAWS_PER_MUTATION = 6
"""The number of draws per mutation, since a draw may yield none."""
MAX_FRUITLESS_TURNS = 20
"""A kind of bug that has yielded no mutation in this many turns is abandoned."""
MAX_CONFIGURATIONS_PER_MUTATION = 20_000
"""The limit on configurations for one mutated key, beyond which it is undecided."""


@dataclass
class Tally:
    """The results of one kind of simulated bug."""

    tried: int = 0
    """How many of the simulated bugs changed an answer."""
    caught: int = 0
    undecided: int = 0
    no_effect: int = 0
    """How many further simulated bugs changed no answer."""


@dataclass(frozen=True)
class Sensitivity:
    """The score by kinds of bugs, with examples of bugs that would have been missed, as sentences."""

    by_kind: Mapping[str, Tally]
    missed: Sequence[str] = ()
    operations: int = 0
    """How many operations of the history were used: all, or those at its beginning."""
    complete: bool = True
    """Whether as many mutations were tried as were wanted."""

    @property
    def bugs(self) -> int:
        """How many bugs were simulated, without those that changed no answer."""
        return sum(tally.tried for tally in self.by_kind.values())

    @property
    def no_effect(self) -> int:
        """How many simulated bugs changed no answer in the history, so that no check could catch them."""
        return sum(tally.no_effect for tally in self.by_kind.values())

    @property
    def share(self) -> float | None:
        """The fraction of the simulated bugs that a check would catch, or None if none could be simulated."""
        if self.bugs:
            return self.caught / self.bugs
        return 0.0 if self.no_effect else None

    @property
    def caught(self) -> int:
        """How many of the simulated bugs a check of the history would catch."""
        return sum(tally.caught for tally in self.by_kind.values())

    def to_json(self) -> dict[str, Any]:
        """Return the score in the format of a verdict's `coverage`."""
        return {
            "bugs": self.bugs,
            "caught": self.caught,
            "undecided": sum(tally.undecided for tally in self.by_kind.values()),
            "no_effect": self.no_effect,
            "share": None if self.share is None else round(self.share, 4),
            "by_kind": {
                way: vars(tally) for way, tally in self.by_kind.items() if tally.tried or tally.no_effect
            },
            "missed": list(self.missed),
            "operations": self.operations,
            "complete": self.complete,
        }


def measure_sensitivity(
    history: History,
    model: Model,
    proof: Mapping[str, Any],
    random: Random,
    *,
    mutations: int = MUTATIONS,
    work: int = MAX_WORK,
    timeout: float | None = MAX_SECONDS,
    budget: Budget | None = None,
) -> Sensitivity:
    """Simulate bugs in a valid history and count how many a check would have caught.

    `proof` is the certificate of its verdict (`linearizations`). The measurement stops at the first of three
    limits: `timeout` in seconds, `work` in calls and configurations, and an already running `budget`.
    """
    # Bugs are simulated in a linearization, and these proofs are none.
    if proof["kind"] in ("workload-valid", "execution"):
        return Sensitivity({way: Tally() for way in WAYS}, (), len(history), complete=False)
    budget = (budget or Budget()).sooner(timeout)
    beginning = _beginning(history)
    model = to_decide(model)
    initial = proof["initial"]
    model, initial = (Possibilities(model) if isinstance(initial, States) else model).starting(initial)
    try:
        columns = normalise(
            beginning,
            model,
            initial,
            keyed=proof["keyed"],
            nil_reads=proof["nil_reads"],
            failed_cas=proof["failed_cas"],
            budget=budget,
        )
    except BudgetExceeded:
        return Sensitivity({way: Tally() for way in WAYS}, (), len(beginning), complete=False)
    table = KindTable(model, initial)
    for call in columns.kinds.calls:
        table.add(call)
    # Keys that began with values of their own are left out: bugs look the same in the others.
    apart = {freeze(key) for key, _ in proof.get("initials", ())}
    orders = {
        freeze(each["key"]): each["order"] for each in proof["keys"] if freeze(each["key"]) not in apart
    }
    replays = [
        Replay(calls, _order_within(calls, orders[freeze(calls.key)]), columns.kinds, model, initial)
        for calls in columns.keys
        if freeze(calls.key) in orders
    ]
    checker = _MutationChecker(
        beginning,
        replays,
        table,
        random,
        model=model,
        initial=initial,
        loose=proof["nil_reads"] == "any",
        key_named=bool(proof["keyed"]),
    )
    return checker.run(mutations, work, budget)


def _beginning(history: History) -> History:
    """Return a history's first operations. Those still open at the cut get an unknown outcome."""
    if len(history) <= MAX_OPERATIONS:
        return history
    end = history.invoke[MAX_OPERATIONS]
    cut = range(MAX_OPERATIONS)
    over = [history.complete[index] >= end for index in cut]
    status = history.status[:MAX_OPERATIONS]
    complete = history.complete[:MAX_OPERATIONS]
    results = list(history.results[:MAX_OPERATIONS])
    for index in cut:
        if over[index]:
            status[index] = INFO
            complete[index] = NEVER
            results[index] = None
    return replace(
        history,
        process=history.process[:MAX_OPERATIONS],
        f=history.f[:MAX_OPERATIONS],
        key=history.key[:MAX_OPERATIONS],
        status=status,
        invoke=history.invoke[:MAX_OPERATIONS],
        complete=complete,
        time=history.time[:MAX_OPERATIONS],
        end_time=history.end_time[:MAX_OPERATIONS],
        values=history.values[:MAX_OPERATIONS],
        results=results,
        unapplied=frozenset(index for index in history.unapplied if index in cut and not over[index]),
        errors={index: error for index, error in history.errors.items() if index in cut},
        versions={index: versions for index, versions in history.versions.items() if index in cut},
        final=history.final.intersection(cut),
        unread={index: fields for index, fields in history.unread.items() if index in cut},
        written={index: original for index, original in history.written.items() if index in cut},
        actions=None,
    )


def _order_within(calls: Calls, order: Sequence[int]) -> list[int]:
    """Convert a linearization from positions in the history to indices of a key's `calls`.

    Calls that never returned are dropped from its end.
    """
    numbers = {position: number for number, position in enumerate(calls.invokes)}
    known = [numbers[position] for position in order if position in numbers]
    while known and calls.returns[known[-1]] == FOREVER:
        known.pop()
    return known


@dataclass(eq=False)
class _MutationChecker:
    """Draws mutations and checks each."""

    _history: History
    _replays: Sequence[Replay]
    _table: KindTable
    _random: Random
    _: KW_ONLY
    model: Model
    initial: Any
    loose: bool
    key_named: bool

    def __post_init__(self) -> None:
        self._view_of = cache(View)
        self._kinds: dict[Hashable, int] = {}
        self._seen: set[Hashable] = set()
        self._work = 0
        self._tallies = {way: Tally() for way in WAYS}
        self._missed: dict[str, list[str]] = {way: [] for way in WAYS}

    def run(self, mutations: int, work: int, budget: Budget) -> Sensitivity:
        """Try the kinds of bugs in turn until there are enough mutations, or a limit is reached."""
        able = {way: self._able(way) for way in WAYS}
        complete = True
        try:
            for turn in range(mutations):
                for way, keys in able.items():
                    if keys and (turn < MAX_FRUITLESS_TURNS or self._tallies[way].tried):
                        budget.check()
                        self._one(way, keys, budget)
                if self._work >= work:
                    complete = False
                    break
                if sum(tally.tried for tally in self._tallies.values()) >= mutations:
                    break
        except BudgetExceeded:
            complete = False
        missed = [each for row in zip_longest(*self._missed.values()) for each in row if each]
        return Sensitivity(self._tallies, missed[:MAX_EXAMPLES], len(self._history), complete)

    def _able(self, way: str) -> list[int]:
        """Return the numbers of the keys on which a bug of the kind `way` can be simulated.

        A key is listed once for each suitable call, so that a random choice from the list is weighted by
        those.
        """
        keys = []
        for number, replay in enumerate(self._replays):
            calls = replay.mutators if way in ("lost", "repeated") else replay.observers
            if way == "stale":
                calls = replay.answering
            if way == "swapped":
                calls = replay.order
            if way == "other-key" and len(self._replays) == 1:
                continue
            keys += [number] * len(calls)
        return keys

    def _one(self, way: str, able: Sequence[int], budget: Budget) -> None:
        """Draw a new mutation of this kind and check it. Give up after `DRAWS_PER_MUTATION` draws."""
        for _ in range(DRAWS_PER_MUTATION):
            number = self._random.choice(able)
            mutation = self._replays[number].corrupt(way, self._random, self._replays)
            self._work += 1
            if mutation is None or not self._is_new(number, mutation):
                continue
            if mutation.changed:
                self._count(number, mutation, budget)
                return
            self._tallies[way].no_effect += 1

    def _is_new(self, number: int, mutation: Mutation) -> bool:
        """Return whether this mutation is new for the key. A short history soon runs out of them."""
        changed = tuple((call, *answer) for call, answer in mutation.changed.items())
        identity = freeze((number, mutation.way, mutation.call, changed))
        known = identity in self._seen
        self._seen.add(identity)
        return not known

    def _count(self, number: int, mutation: Mutation, budget: Budget) -> None:
        outcome = self._outcome(self._view_of(self._replays[number]), mutation, budget)
        tally = self._tallies[mutation.way]
        tally.tried += 1
        if isinstance(outcome, Refutation):
            tally.caught += 1
        elif isinstance(outcome, Undecided):
            tally.undecided += 1
        elif len(self._missed[mutation.way]) < MAX_EXAMPLES:
            self._missed[mutation.way].append(self._describe(self._replays[number], mutation))

    def _outcome(self, view: View, mutation: Mutation, budget: Budget) -> Outcome:
        """Check a key with the answers that a simulated bug has changed, and return the outcome.

        Of a long key, only the part around the changed calls is checked.
        """
        changed = {number: self._kind(call) for number, call in mutation.changed.items()}
        kinds = self._table.build()
        window = view.window(changed, kinds, mutation.until)
        calls = view.through(window, changed, kinds, self._crashed)
        initial = self.initial if window.start is None else kinds.values[window.initial]
        kinds = kinds._replace(initial=window.initial)
        part = budget.part(MAX_CONFIGURATIONS_PER_MUTATION)
        outcome = dispatch.decide(calls, kinds, self.model, initial, part).outcome
        self._work += len(calls.kinds) + part.spent
        if isinstance(outcome, Undecided):
            budget.check()
        return outcome

    def _kind(self, call: Call) -> int:
        """Return the number of `call` in the table of distinct calls, adding it if it is new."""
        identity = freeze(tuple(call))
        kind = self._kinds.get(identity)
        if kind is None:
            loosened = self.model.loosen(call) if self.loose else call
            kind = self._kinds[identity] = self._table.add(loosened)
        return kind

    def _crashed(self, kind: int) -> int:
        """Return the number, in the table of distinct calls, of the call `kind` without its answer."""
        call = self._table.build().calls[kind]
        return self._kind(call._replace(result=None, known=False, applied=True))

    def _describe(self, replay: Replay, mutation: Mutation) -> str:
        operation = self._history[replay.calls.indices[mutation.call]]
        shown = operation.result if operation.value is None else operation.value
        on = f" on key {show(replay.calls.key)}" if self.key_named else ""
        where = f"(process {operation.process}, position {operation.invoke})"
        return (
            f"This test would not have noticed if {operation.f} {show(shown)}{on} {where} {mutation.effect}."
        )
