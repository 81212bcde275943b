"""Simulates bugs in a valid history by computing the answers that clients would then have seen.

A valid history comes with a linearization. Replaying it through the model gives the state between any two
calls. A bug is injected into the replay at one call, and the answers of later calls are recomputed until the
state matches the original again:

- `stale`: a call answers from an earlier state, even if it is a mutator;
- `lost`: an acknowledged call has no effect (a dequeue whose effect is lost hands its element out twice);
- `repeated`: a call takes effect again a little later (a retried request is applied twice);
- `other-key`: an observer returns what the same operation found on another key;
- `swapped`: the answers of two nearby calls with the same arguments are exchanged.

A call keeps its answer if that is legal in the faulty state; otherwise it gets one that the model allows
there. Candidates are guessed (the state itself, the opposite answer, a nearby answer) and then tried, so this
works for any model. If none is legal, the mutation is dropped. If recomputation stops early, `until` is the
place in the order where it stopped.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from ..linearizability.calls import FOREVER, NONE, Calls, Kinds
from ..models import ILLEGAL
from ..values import same, show

if TYPE_CHECKING:
    from random import Random

    from ..models import Call, Model

WAYS = ("stale", "lost", "repeated", "other-key", "swapped")
MAX_RECOMPUTED_CALLS = 300
"""The most calls after a bug whose answers are recomputed."""
MAX_REPLAYED_CALLS = 2_000
"""If a key is more than a plain register, only this many calls from the start of its order are used."""
MAX_DISTANCE_CALLS = 8
"""How many neighbours' answers are tried, and the longest delay of a repeated effect, in calls."""
MAX_STALE_CHANGES = 16
"""The greatest age of a stale answer, in state changes."""
_PAIR, _TRIPLE = 2, 3


class Mutation(NamedTuple):
    """One bug in one key: the calls (indices within the key) whose answers differ, and their new answers.

    `call` is the location of the bug. `effect` describes it, as a phrase that follows the call's name.
    Answers from the place `until` of the order on were not recomputed (None: all were).
    """

    way: str
    call: int
    changed: Mapping[int, Call]
    effect: str
    until: int | None = None


class Replay:
    """The calls of one key in their order, with the object's states between them."""

    def __init__(self, calls: Calls, order: Sequence[int], kinds: Kinds, model: Model, initial: Any) -> None:
        self.calls = calls
        self.model = model
        self._kinds = kinds
        flat = all(map(kinds.flat.__getitem__, calls.kinds))
        self.whole = flat or len(order) <= MAX_REPLAYED_CALLS
        self.everything = order
        """The key's whole linearization, of which `order` may be only the beginning."""
        self.order = list(order if self.whole else order[:MAX_REPLAYED_CALLS])
        """The calls in order, or as many as are used."""
        self.places = {call: place for place, call in enumerate(self.order)}
        self.states = self._flat_states(initial) if flat else self._states(initial)
        """The state before each call of the order, and after the last."""
        self.changes = [
            place for place in range(len(self.order)) if not same(self.states[place], self.states[place + 1])
        ]
        """The places at which the state changes."""
        completed = [call for call in self.order if calls.returns[call] != FOREVER]
        self.observers = [call for call in completed if kinds.observer[calls.kinds[call]]]
        informative = {
            call.f
            for call in map(self.call, completed)
            if not call.applied or (call.result is not None and not same(call.result, call.value))
        }
        self.answering = [
            number
            for number in completed
            if kinds.observer[calls.kinds[number]] or self.call(number).f in informative
        ]
        """The calls whose answers reveal something about the state, including mutators."""
        changing = set(self.changes)
        self.mutators = [call for call in completed if self.places[call] in changing]
        self._completed = completed

    @cached_property
    def _alike(self) -> dict[tuple[str, str], list[int]]:
        """The completed calls, grouped by their request. Computed on demand, as most keys don't need it."""
        alike: dict[tuple[str, str], list[int]] = {}
        for call in self._completed:
            alike.setdefault(self._question(call), []).append(call)
        return alike

    def call(self, number: int) -> Call:
        """Return a call as the model sees it."""
        return self._kinds.calls[self.calls.kinds[number]]

    def _question(self, number: int) -> tuple[str, str]:
        call = self.call(number)
        return call.f, repr(call.value)

    def _flat_states(self, initial: Any) -> list[Any]:
        states = [initial]
        values = self._kinds.values
        writes = self._kinds.writes
        for call in self.order:
            written = writes[self.calls.kinds[call]]
            states.append(states[-1] if written == NONE else values[written])
        return states

    def _states(self, initial: Any) -> list[Any]:
        states = [initial]
        for call in self.order:
            states.append(self.model.step(states[-1], self.call(call)))
        return states

    def corrupt(self, way: str, random: Random, others: Sequence[Replay]) -> Mutation | None:
        """Simulate one bug of the kind `way`, such as "stale", at a random call of this key.

        Returns the answers that it changes, or None if the bug could not be simulated there.
        """
        if way == "stale":
            return self._stale(random)
        if way == "lost":
            return self._lost(random)
        if way == "repeated":
            return self._repeated(random)
        if way == "swapped":
            return self._swapped(random)
        return self._other_key(random, others)

    def _stale(self, random: Random) -> Mutation | None:
        call = random.choice(self.answering)
        before = bisect_left(self.changes, self.places[call])
        changes = self.changes[max(0, before - MAX_STALE_CHANGES) : before]
        if not changes:
            return None
        state = self.states[random.choice(changes)]
        answer = self._answer(call, state)
        if answer is None or answer == self.call(call):
            return None
        # An observer must not become a mutator.
        if self.model.is_observer(self.call(call)) and not self.model.is_observer(answer):
            return None
        return Mutation("stale", call, {call: answer}, f"had {_answer_text(answer)}, from an earlier state")

    def _lost(self, random: Random) -> Mutation | None:
        call = random.choice(self.mutators)
        place = self.places[call]
        return self._from(place + 1, self.states[place], "lost", call, "had been acknowledged and lost")

    def _repeated(self, random: Random) -> Mutation | None:
        call = random.choice(self.mutators)
        place = min(self.places[call] + 1 + random.randrange(MAX_DISTANCE_CALLS), len(self.order))
        state = self.states[place]
        # The request is applied again, and its second answer is not observed.
        after = self.model.step(state, self.call(call)._replace(result=None, known=False, applied=True))
        if after is ILLEGAL or same(after, state):
            return None
        return self._from(place, after, "repeated", call, "had taken effect a second time")

    def _swapped(self, random: Random) -> Mutation | None:
        call = random.choice(self.order)
        alike = self._alike.get(self._question(call), [])
        if call not in alike:
            return None
        at = self._place_among(alike, call)
        one = self.call(call)
        for other in alike[at + 1 : at + 1 + MAX_DISTANCE_CALLS]:
            two = self.call(other)
            if not same(one.result, two.result):
                changed = {call: one._replace(result=two.result), other: two._replace(result=one.result)}
                if all(self.model.complaint(each) is None for each in changed.values()):
                    answers = f"{show(two.result)} and {show(one.result)}"
                    effect = f"and a later one had swapped their results, returning {answers}"
                    return Mutation("swapped", call, changed, effect)
                return None
        return None

    def _other_key(self, random: Random, others: Sequence[Replay]) -> Mutation | None:
        call = random.choice(self.observers)
        elsewhere = random.choice(others)
        one = self.call(call)
        if elsewhere is self or not elsewhere.observers:
            return None
        found = elsewhere.call(random.choice(elsewhere.observers))
        if found.f != one.f or found.applied != one.applied or same(found.result, one.result):
            return None
        answer = one._replace(result=found.result)
        if self.model.complaint(answer) is not None:
            return None
        effect = f"had {_answer_text(answer)}, which another key held"
        return Mutation("other-key", call, {call: answer}, effect)

    def _from(self, place: int, state: Any, way: str, call: int, effect: str) -> Mutation | None:
        """Replay the calls from the index `place` of the order, starting in the faulty `state`.

        Returns a `Mutation` with the answers that change, or None if some call has no legal answer.
        """
        changed: dict[int, Call] = {}
        end = min(place + MAX_RECOMPUTED_CALLS, len(self.order))
        for at in range(place, end):
            if same(state, self.states[at]):
                return Mutation(way, call, changed, effect)
            number = self.order[at]
            completed = self.calls.returns[number] != FOREVER
            answer = self._answer(number, state) if completed else self.call(number)
            if answer is None:
                return None
            after = self.model.step(state, answer)
            if after is not ILLEGAL:  # a crashed call that has become impossible did nothing
                state = after
            if answer != self.call(number):
                changed[number] = answer
        complete = end == len(self.order) and self.whole
        return Mutation(way, call, changed, effect, None if complete else end)

    def _place_among(self, calls: Sequence[int], call: int) -> int:
        return bisect_left(calls, self.places[call], key=self.places.__getitem__)

    def _answer(self, number: int, state: Any) -> Call | None:
        """Return the call with an answer that is legal in a state, preferring its original answer."""
        for answer in self._answers(number, state):
            if self.model.complaint(answer) is None and self.model.step(state, answer) is not ILLEGAL:
                return answer
        return None

    def _answers(self, number: int, state: Any) -> Iterator[Call]:
        call = self.call(number)
        yield call
        for result in _held(state, call):
            yield call._replace(result=result)
        yield call._replace(applied=not call.applied)
        for result in _opposites(call.result):
            yield call._replace(result=result)
        alike = self._alike[self._question(number)]
        at = self._place_among(alike, number)
        for distance in range(1, MAX_DISTANCE_CALLS + 1):
            for near in (at + distance, at - distance):
                if 0 <= near < len(alike):
                    yield call._replace(result=self.call(alike[near]).result)
        yield call._replace(result=call.value)
        yield call._replace(result=None)


def _held(state: Any, call: Call) -> Iterator[Any]:
    """Yield the values that a call might return if it reads the object in `state`.

    They are the state's elements as a list, or a transaction with its reads filled in, and the state itself.
    """
    if isinstance(state, (set, frozenset)):
        yield sorted(state, key=repr)
    elif isinstance(state, tuple):
        yield list(state)
    elif isinstance(state, Mapping) and isinstance(call.value, (list, tuple)):
        yield _filled_in(state, call.value)
    yield state


def _filled_in(cells: Mapping[Any, Any], actions: Sequence[Any]) -> list[Any]:
    """Return a transaction with its reads filled in from some cells."""
    held = dict(cells)
    filled = []
    for action in actions:
        if not isinstance(action, (list, tuple)) or len(action) != _TRIPLE:
            return list(actions)
        f, cell, value = action
        if f in ("write", "w"):
            held[cell] = value
        filled.append([f, cell, held.get(cell)])
    return filled


def _opposites(result: Any) -> Iterator[Any]:
    if isinstance(result, bool):
        yield not result
    elif isinstance(result, (list, tuple)) and len(result) == _PAIR and isinstance(result[1], bool):
        yield [result[0], not result[1]]


def _answer_text(answer: Call) -> str:
    return f"answered {show(answer.result)}" if answer.applied else "compared unequal"
