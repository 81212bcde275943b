"""Minimises a refuted key to a few calls that are still not linearizable.

Plain delta debugging is unsound for histories: without its write, a read looks like a read of a value that
was never written. So only sound relaxations are used: if the relaxed history isn't linearizable, neither is
the original. Each of these turns a linearization of the original into one of the relaxed history:

- drop an observer: removing it changes no state.
- drop values: remove a set of mutators (of any status) whose written values no remaining call reads or
  compares with. The last mutator before a remaining call that needs a value wrote that value, so it is not in
  the set and is still the last. This requires every remaining call to be an access that needs one value or
  none: no call that compared unequal (it needs another state) and no append (it builds on any).
- drop pieces: the same with appends, if no remaining call needs a string that results from a dropped
  mutator, with or without further appends (a piece that occurs in no needed string; a string that is a prefix
  of none). From such a string only an overwrite leads to a needed one, and after the overwrite everything is
  as before. Appends stay legal if every written value, and the initial one, is a string or null.
  (`PrefixLens.hides` is a little sharper.)
- crash: a completed call that becomes optional can still stay in its place.
- forget the future and forget the past: restrict the key to a window (`window.py`).

Data types may add relaxations, which their modules in this folder prove.

The reduction starts from the conflicting calls that an algorithm reports, closed under the writers of the
values that they need. If that leaves many, it tries windows before the contradiction, narrowest first. Then
it drops ever smaller chunks (Zeller & Hildebrandt 2002, ddmin), deciding again each time. Work is counted in
calls visited, not in seconds, so that a history gives the same witness on every machine.

For registers and stores, the compiled search decides the candidates with yes or no (`compiled/subsets.py`).
The result is a draft of the witness, which still lacks its refutation. Only the last draft is decided like an
ordinary key.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...budget import Budget, with_grace
from ..calls import FOREVER, NONE, Calls, Kinds
from ..dispatch import decide
from ..outcome import Decided, Refutation, Within
from ..search.compiled.subsets import subsets_of
from .data_type import data_type_of
from .droppable import Dropping
from .earliest import end_of
from .window import Window, overwritten_with, states_left, windows
from .witness import CANDIDATE_CONFIGURATIONS, PRICING_CONFIGURATIONS, Completion, Witness, with_crashed

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...models import Model

MAX_VISITED_CALLS = 400_000
"""The most calls that may be visited while a witness is shrunk, summed over all attempts."""
MAX_VISITED_CALLS_AFTER_TIMEOUT = 10_000
"""Replaces `MAX_VISITED_CALLS` once the check's time has run out."""
SMALL_WITNESS_MAX_CALLS = 6
"""A witness of at most this many calls is not narrowed to a part of the history.

It is clearer with the writes of its values included.
"""
WINDOW_SEARCH_MIN_CALLS = 200
"""A witness of more calls than this is first narrowed to a part of the history, before calls are dropped.

A long chain of cas calls is an example.
"""
FINALISTS = 3
"""This many windows of similar width are minimised, and the smallest result is kept."""
STEPS_PER_CONFIGURATION = 8
"""This many steps of the compiled search count as one configuration."""
_DRAFT = Refutation("", ())


class Reduction:
    """Searches for a small witness of one refuted key."""

    def __init__(
        self,
        calls: Calls,
        kinds: Kinds,
        model: Model,
        initial: Any,
        budget: Budget,
        *,
        work: int = MAX_VISITED_CALLS,
    ) -> None:
        self.calls = calls
        self.data_type = data_type_of(model)
        self.elements = self.data_type.elements(calls, kinds)
        seen = self.data_type.view(calls, kinds)
        self._method = "configurations" if self.data_type.by_search else "auto"
        initial, kinds = initial if seen is kinds else seen.values[seen.initial], seen
        self._values = [*kinds.values]
        self.kinds = with_crashed(kinds)._replace(values=self._values)
        """The table of distinct calls, followed by a copy of each as a call that never returned."""
        self._dropping = Dropping(
            calls, self.kinds, model, self.elements, by_simulation=self.data_type.by_simulation
        )
        self.everything = Window(kinds.initial, overwritten_with(kinds, calls.kinds) | {kinds.initial})
        """The window that shows the whole key."""
        self._crash_shift = len(kinds.calls)
        self.model = model
        self.initial = initial
        self._budget = budget
        self._work = work
        self._most = MAX_VISITED_CALLS
        """Configurations that one search may visit at most."""
        self._decided_candidates: dict[Hashable, tuple[Decided, int]] = {}
        """Cached outcomes of candidates, with their work. Different chunks often leave the same calls."""
        self._subsets = subsets_of(calls, kinds, model, initial, budget)

    @property
    def explored(self) -> int:
        """How many configurations were visited so far."""
        return self._budget.spent

    def part(self, configurations: int) -> Budget:
        """Return a budget of at most `configurations` search steps, for a data type to find a witness."""
        return self._budget.part(configurations=min(configurations, self._most))

    def with_value(self, value: Any) -> int:
        """Add a state from which a witness may start to the table of values, and return its id."""
        self._values.append(value)
        return len(self._values) - 1

    def reduce(self, refutation: Refutation, algorithm: str) -> Witness:
        """Return the smallest witness found; if nothing else can be relaxed, only the future is dropped.

        A refutation is always explained, but with little effort if the time has run out.
        """
        if refutation.argument is not None:
            return self._of_argument(refutation, algorithm)
        self._hurry_if_late()
        work = self._work
        found = self._smallest(refutation, algorithm)
        if found.refutation is _DRAFT:
            self._subsets = None
            self._work = min(work, self._most)
            # The draft may be too hard for the other searches. Then they find a witness by themselves.
            found = self.attempt(set(found.members), found.window) or self._smallest(refutation, algorithm)
        completion = Completion(self.calls, self.kinds, self.model, self.initial, self._budget, self._most)
        return completion.complete(found)

    def _of_argument(self, refutation: Refutation, algorithm: str) -> Witness:
        """Return a witness of just the calls that a data type's own proof names, without shrinking it.

        The verifier checks that proof against the key's other calls.
        """
        members = sorted(refutation.core)
        numbers = {call: number for number, call in enumerate(members)}
        own = refutation._replace(core=[numbers[call] for call in refutation.core])
        return Witness(
            (), members, self.everything, self.calls.restricted(members), self.kinds, own, algorithm, 0
        )

    def _hurry_if_late(self) -> None:
        """If the budget is spent, replace it with a small fixed amount of work."""
        if not self._budget.ended:
            return
        if self._most == MAX_VISITED_CALLS_AFTER_TIMEOUT:  # the grace is spent too
            self._work = 0
            return
        self._work = min(self._work, MAX_VISITED_CALLS_AFTER_TIMEOUT)
        self._most = MAX_VISITED_CALLS_AFTER_TIMEOUT
        self._budget = with_grace(self._budget)

    def _smallest(self, refutation: Refutation, algorithm: str) -> Witness:
        best = None
        if refutation.within is not None and algorithm in ("priced", "by-number"):
            self._method = algorithm  # the walk has failed on this window
            best = self._of_window(refutation.within)
        best = best or self.data_type.witness(self, refutation, algorithm)
        if best is not None:
            return best
        best = self._of_values(refutation)
        if best is not None and len(best.members) <= WINDOW_SEARCH_MIN_CALLS:
            best = self.minimize(best)
        if best is None or len(best.members) > SMALL_WITNESS_MAX_CALLS:
            best = self._of_the_end(refutation, best)
        if best is not None and len(best.members) > WINDOW_SEARCH_MIN_CALLS:
            best = self.minimize(best)
        return best or self.cut_short(refutation, algorithm)

    def _of_window(self, within: Within) -> Witness | None:
        """Return the smallest witness found in the part of the history where the violation was detected."""
        calls = self.calls
        start = within.start
        initial = self.with_value(within.state)
        origins = self.everything.origins | {initial}
        window = Window(initial, origins, start, calls.invokes[start], calls.returns[start], within.end)
        whole = self.attempt(set(range(len(calls.kinds))), window, most=PRICING_CONFIGURATIONS)
        if whole is None or whole.explored > CANDIDATE_CONFIGURATIONS:  # no candidate would be decided
            return whole
        return self.minimize(whole)

    def _of_values(self, refutation: Refutation) -> Witness | None:
        """Return a witness made of the conflicting calls and the writes of the values that they read.

        Returns None if other writes can't be dropped soundly, or if the remaining calls show no violation.
        """
        if not self._dropping.flat(refutation.core) or self.data_type.by_search:
            return None
        everything = set(range(len(self.calls.kinds)))
        rest = everything - self._dropping.closure(refutation.core)
        dropped = self._dropping.droppable(everything, rest, self.everything)
        return self.attempt(everything - dropped, self.everything)

    def _of_the_end(self, refutation: Refutation, best: Witness | None) -> Witness | None:
        """Look for a witness that ends where the violation became visible, and return it or `best`.

        The smaller of the two is returned. `best` is the smallest witness so far, or None.
        """
        end = self.end_of(refutation)
        if end == FOREVER:
            return best
        best = self.smaller(best, self.through_windows(end))
        best = self.smaller(best, self.data_type.witness_within(self, self.everything._replace(end=end)))
        if best is None and refutation.within is not None:
            best = self._of_window(refutation.within)
        if best is not None:
            return best
        everything = set(range(len(self.calls.kinds)))
        most = CANDIDATE_CONFIGURATIONS if refutation.prices is None else PRICING_CONFIGURATIONS
        for window in (self.everything._replace(end=end), self.everything):
            best = best or self.attempt(everything, window, most=most)
        return None if best is None else self.minimize(best)

    def end_of(self, refutation: Refutation) -> int:
        """Return the position at which a violation became visible, or `FOREVER` if no call of it returned."""
        return end_of(self.calls, refutation)

    def earlier(self, best: Witness) -> Witness:
        """Return the witness `best` cut off at the earliest return at which it still shows a violation.

        Bisection finds that return, because a prefix that is not linearizable stays so when it is extended.
        """
        returns = sorted(self.calls.returns[call] for call in best.kept if self._completed(call))
        low = 0
        high = len(returns) - 1
        while low < high and self._work > 0:
            middle = (low + high) // 2
            found = self.attempt(set(best.members), best.window._replace(end=returns[middle]))
            if found is None:
                low = middle + 1
            else:
                best = found
                high = middle
        return best

    def through_windows(self, end: int) -> Witness | None:
        """Return a small witness from the shortest segment of the history before `end` that has a violation.

        Ever longer segments are tried. Returns None if none of them has a violation, or the work runs out.
        """
        states = states_left(self.calls, self.kinds, self.model, end)
        left = {call: self.with_value(state) for call, state in states.items()}
        for batch in windows(self.calls, self.kinds, end, left):
            found = []
            for window in batch.windows:
                witness = self.look(set(batch.calls), window)
                if witness is not None:
                    found.append(witness)
                # Only accesses can be dropped one by one. Of other calls, a wider window just has more.
                if self._work <= 0 or (found and window.start in left):
                    break
            found.sort(key=lambda witness: len(witness.members))
            best = None
            for witness in found[:FINALISTS]:
                best = self.smaller(best, self.minimize(witness))
            if best is not None or self._work <= 0:
                return best
        return None

    def look(self, chosen: set[int], window: Window) -> Witness | None:
        """Return a witness if the `chosen` calls within `window` are not linearizable, or else None.

        It first tries without the timed-out calls that seem unneeded, and without cas calls that compared
        unequal.
        """
        if self._is_refuted(chosen, window, CANDIDATE_CONFIGURATIONS) is False:
            return None
        calls = self.calls
        shown = {call for call in chosen if window.shows(calls.invokes[call], calls.returns[call])}
        excluding = {call for call in shown if self.kinds.differs[calls.kinds[call]] != NONE}
        crashed = {call for call in shown if not self._completed(call)}
        lean = shown - excluding
        lean -= self._dropping.droppable(lean, crashed, window)
        witness = self.attempt(lean, window)
        return self.attempt(shown, window) if witness is None and len(lean) < len(shown) else witness

    def cut_short(self, refutation: Refutation, algorithm: str) -> Witness:
        """Return an unshrunk witness: the key's calls up to the return at which the search got stuck.

        Calls that were running at that return are then treated as if they never returned. That is safe only
        for register accesses, whose effect doesn't depend on their result. A dequeue that returned 3 didn't
        take the 1, but one that never returned may have. So for other calls the whole key is returned. The
        same goes for a proof that puts prices on timed-out calls, since the running calls would become
        optional without having a price.
        """
        calls = self.calls
        cut = refutation.cut
        window = self.everything
        flat = all(map(self.kinds.flat.__getitem__, calls.kinds))
        if cut is not None and flat and refutation.prices is None:
            window = window._replace(end=calls.returns[cut.stuck])
        members = [call for call, invoked in enumerate(calls.invokes) if invoked <= window.end]
        crashed = {call for call in members if calls.returns[call] > window.end and self._completed(call)}
        shown = calls.restricted(members, crashed, self._crash_shift)
        return Witness(
            sorted(crashed), members, window, shown, self.kinds, refutation, algorithm, self.explored
        )

    def smaller(self, one: Witness | None, other: Witness | None) -> Witness | None:
        """Return whichever witness has fewer calls, or `one` if they are equal. Either may be None.

        The call from whose state a witness starts counts as one of its calls.
        """
        both = [witness for witness in (one, other) if witness is not None]
        return min(both, key=lambda each: len(each.members) + (each.window.start is not None), default=None)

    def _completed(self, call: int) -> bool:
        return self.calls.returns[call] != FOREVER

    def _is_refuted(self, chosen: set[int], window: Window, most: int) -> bool | None:
        """Return whether the `chosen` calls within `window` are not linearizable, using the compiled search.

        Returns None if that search is not available, or can't decide within the limit `most`.
        """
        if self._subsets is None:
            return None
        refuted, steps = self._subsets.refuted(
            chosen, window, min(most, self._most) * STEPS_PER_CONFIGURATION
        )
        if refuted is not None:
            self._work -= (len(chosen) + steps) // STEPS_PER_CONFIGURATION + 1
            self._hurry_if_late()
        return refuted

    def attempt(
        self,
        chosen: set[int],
        window: Window,
        *,
        method: str | None = None,
        most: int = CANDIDATE_CONFIGURATIONS,
    ) -> Witness | None:
        """Check the `chosen` calls within `window`, and return them as a witness if they are a violation.

        Returns None if they are linearizable, or can't be decided within `most` search steps.
        """
        refuted = self._is_refuted(chosen, window, most)
        if refuted is False:
            return None
        calls = self.calls
        observer = self.kinds.observer
        invokes, returns = calls.invokes, calls.returns
        shown = {call for call in chosen if window.shows(invokes[call], returns[call])}
        crashed = {
            call for call in shown if window.crashes(invokes[call], returns[call]) and self._completed(call)
        }
        # An observer without its result says nothing, and would only clutter the witness.
        useless = {call for call in crashed if observer[calls.kinds[call]]}
        crashed -= useless
        members = sorted(shown - useless)
        if refuted:
            return Witness(sorted(crashed), members, window, calls, self.kinds, _DRAFT, "", 0)
        restricted = calls.restricted(members, crashed, self._crash_shift)
        budget = self._budget.part(configurations=min(most, self._most))
        initial = self.initial if window.start is None else self.kinds.values[window.initial]
        kinds = self.kinds._replace(initial=window.initial)
        if self.elements is not None:
            initial = self.elements.initial(
                shown, lambda call: not window.shows(invokes[call], returns[call])
            )
            kinds = kinds._replace(values=[initial], initial=0)
        start = (window.start is None, window.initial)
        candidate = (tuple(members), frozenset(crashed), start, method, budget.remaining)
        # A container's initial contents depend on what was dropped, which the cache's key doesn't show.
        if candidate not in self._decided_candidates or self.elements is not None:
            decided = decide(restricted, kinds, self.model, initial, budget, method=method or self._method)
            self._decided_candidates[candidate] = decided, budget.spent
        (outcome, algorithm, _), spent = self._decided_candidates[candidate]
        self._work -= len(members) + spent
        self._hurry_if_late()
        # A data type's own argument is verified on the whole key, where that of a part may not hold.
        if not isinstance(outcome, Refutation) or outcome.argument is not None:
            return None
        return Witness(sorted(crashed), members, window, restricted, kinds, outcome, algorithm, spent)

    def minimize(self, best: Witness) -> Witness:
        """Shrink a witness by delta debugging: drop ever smaller chunks while it stays a violation."""
        parts = 2
        while len(best.members) > 1 and self._work > 0:
            size = -(-len(best.members) // parts)
            smaller = None
            for start in range(0, len(best.members), size):
                smaller = self._without(best, best.members[start : start + size])
                if smaller is not None or self._work <= 0:
                    break
            if smaller is not None:
                best = smaller
                parts = max(parts - 1, 2)
            elif size == 1:
                break
            else:
                parts = min(parts * 2, len(best.members))
        return best

    def _without(self, best: Witness, chunk: Sequence[int]) -> Witness | None:
        """Return the witness `best` without those calls of `chunk` that can be dropped soundly.

        It is also cut off after its last remaining return. Returns None if no call can be dropped, or if the
        rest is not shown to be a violation.
        """
        chosen = set(best.members)
        if self.elements is not None:
            chunk = sorted(self.elements.whole(chunk, chosen))
        # Each attempt drops only what a sound rule allows, so whatever is still refuted refutes the original.
        dropped = self._dropping.droppable(chosen, chunk, best.window)
        if not dropped:
            self._work -= len(chosen)
            return None
        chosen -= dropped
        returns = set(map(self.calls.returns.__getitem__, chosen.intersection(best.kept))) - {FOREVER}
        last = max(returns, default=-1)
        window = best.window
        return self.attempt(chosen, window if window.end <= last else window._replace(end=last))
