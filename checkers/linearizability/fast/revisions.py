"""Decides a store whose responses carry its revision, such as etcd, with any number of crashed calls.

*Responses determine the order.* A change takes the next revision, and any other call is served between two
revisions. So the completed calls have one order, except that reads of the same revision may be ordered by
invocation. That order must respect real time, and each response must be correct at its place.

*Gaps.* A revision that no completed change took was taken by a call of unknown outcome. Such a call can be
placed at revision r exactly if it was invoked before the earliest return of all later calls (its own return,
if any, is no limit). That limit only rises with r. So the history is refuted if, up to some gap, fewer calls
of unknown outcome can have begun than there are gaps.

*The call that fills each gap* is found by a search over the revisions, which backtracks when a response is
wrong. Four rules make backtracking rare, and none of them loses a solution:

- A response that gives a key's last modification shows which revisions didn't change the key, and what that
  revision wrote.
- An observed value with only one possible writer was written at the revision where it was observed.
- Calls that put unobserved values into the same key are interchangeable, so only the first invoked is tried.
- Keys whose next known version is higher than completed puts explain come first. (This only orders the
  choices.)

Failures are memoised by revision, store and remaining calls.

Conditions: each response gives its revision, and shows whether it changed anything. A call that returned
after all others had begun needs neither: it is placed in a gap, or at the end.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.etcd import ASSUMED, Store, agrees, takes_revision
from ...values import freeze
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Cut, Linearization, Outcome, Refutation, Undecided
from .revision_answers import Answers, KnownOrder, Rank, changes_named_keys_once, written

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from ...budget import Watch
    from ...models import Call

BASE_MAX_CHOICES = 20_000
"""The search gives up after this many choices, plus a few per call."""
MAX_EXPLAINED_STATES = 20
"""The number of states at the furthest revision that are kept for an explanation."""


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one store, or report why the algorithm doesn't apply."""
    timeline = _Timeline(calls, kinds)
    why = timeline.gather(watch)
    if why is not None:
        return why
    if (contradiction := timeline.contradiction(watch)) is not None:
        return contradiction
    if timeline.limits and not all(
        changes_named_keys_once(timeline.described[call]) for call in timeline.loose
    ):
        return Undecided("a call of unknown outcome deletes a range, or changes a key twice")
    return _Search(timeline, watch).run()


class _Timeline:
    """The calls on a store such as etcd, arranged by the revisions in their responses.

    For each revision, `takers` has the call that created it, and `looks` the calls that only read it. The
    `loose` calls have an unknown outcome, and may have created any revision.
    """

    def __init__(self, calls: Calls, kinds: Kinds) -> None:
        self.calls = calls
        self.described: list[Call] = [kinds.calls[kind] for kind in calls.kinds]
        self.start: Any = kinds.values[kinds.initial]
        self.first: int = self.start[0]
        self.last = self.first
        self.takers: dict[int, int] = {}
        self.looks: dict[int, list[int]] = {}
        self.loose: list[int] = []
        self.limits: dict[int, int] = {}
        """For each revision that no completed call created, the position by which its creator had begun.

        The revisions are in ascending order.
        """

    def gather(self, watch: Watch) -> Outcome | None:
        """Sort the calls by revision, or report why that is impossible."""
        returns = self.calls.returns
        last_invocation = max(self.calls.invokes, default=0)
        for call, each in enumerate(watch.over(self.described, "sorting the calls by revision")):
            revision = (each.result or {}).get("revision") if each.known else None
            if each.f == "revoke":
                return Undecided("it doesn't track which keys are attached to a lease")
            takes = takes_revision(each)
            if revision is None and (not each.known or (returns[call] > last_invocation and not each.result)):
                self.loose.append(call)
                continue
            if revision is None or takes is None or _hides_branch(each):
                return Undecided(f"the answer to a {each.f} lacks its revision or what it changed")
            self.last = max(self.last, revision)
            if not takes:
                self.looks.setdefault(revision, []).append(call)
            elif revision in self.takers:
                return Refutation("revision-twice", (self.takers[revision], call))
            else:
                self.takers[revision] = call
        early = [call for revision, call in self.takers.items() if revision <= self.first]
        early += [call for revision, some in self.looks.items() if revision < self.first for call in some]
        return Refutation("revision-before-first", (min(early),)) if early else None

    def contradiction(self, watch: Watch) -> Outcome | None:
        """Look for two simple contradictions among the revisions, and return the outcome if there is one.

        Either the revisions go backwards in real time, or too few calls with an unknown outcome had begun to
        account for the revisions that no completed call created.
        """
        invokes, returns = self.calls.invokes, self.calls.returns
        latest = -1
        for revision in watch.over(
            sorted({*self.takers, *self.looks}), "comparing the revisions with real time"
        ):
            for call in self._at(revision):
                if latest >= 0 and returns[call] < invokes[latest]:
                    return Refutation("revision-backwards", (call, latest))
                if latest < 0 or invokes[call] > invokes[latest]:
                    latest = call
        begun = [invokes[call] for call in self.loose]
        # Counting comes first: a wild revision would make the loop below run through billions of gaps.
        if self.last - self.first - len(self.takers) > len(begun):
            gaps = (each for each in range(self.first + 1, self.last) if each not in self.takers)
            return self._missing(next(islice(gaps, len(begun), None), self.last))
        # From the end, since a gap must be filled before any call with a later revision returns.
        limit = FOREVER
        limits = {}
        for revision in range(self.last, self.first, -1):
            limit = min([limit, *(returns[call] for call in self._at(revision))])
            if revision not in self.takers:
                limits[revision] = limit
        self.limits = dict(reversed(limits.items()))
        for number, (revision, limit) in enumerate(self.limits.items()):
            if bisect_left(begun, limit) <= number:
                return self._missing(revision)
        return None

    def _at(self, revision: int) -> list[int]:
        """Return the calls that report a revision: the change, followed by the reads."""
        taker = self.takers.get(revision)
        return [*([] if taker is None else [taker]), *self.looks.get(revision, ())]

    def first_to_report(self, revision: int) -> int:
        """Return the first call to return with this revision or a later one."""
        candidates = [call for each, call in self.takers.items() if each >= revision]
        candidates += [call for each, some in self.looks.items() if each >= revision for call in some]
        return min(candidates, key=self.calls.returns.__getitem__)

    def _missing(self, revision: int) -> Outcome:
        """Return the outcome for a revision that no call can have created.

        That is a refutation, unless the store was only assumed to be empty at the start, and no earlier
        revision was reported. Then the outcome is undecided.
        """
        if ASSUMED in self.start and revision < min([*self.takers, *self.looks]):
            return Undecided(
                f"no operation can have created revision {revision}, so the store was probably not empty at "
                "the start: give its contents with --initial, as a range response "
                f'({{"revision": 7, "kvs": [...]}})',
                ended=True,
            )
        return Refutation("revision-missing", (self.first_to_report(revision),))


class _Step(NamedTuple):
    """One level of the backtracking search: the choice of the call that created `revision`.

    `done` is the number of calls that were ordered before it. `left` has the calls still to try, the best
    last. `lacking` are calls that could have created this revision or a later one, had they not been used
    earlier.
    """

    revision: int
    done: int
    left: list[int]
    lacking: set[int]


class _Search:
    """Searches revision by revision, and backtracks when a response is wrong."""

    def __init__(self, timeline: _Timeline, watch: Watch) -> None:
        self._timeline = timeline
        self._watch = watch
        self._store = Store(timeline.start)
        gaps = [*timeline.limits]
        loose = timeline.loose if gaps else []
        record = KnownOrder(timeline.described, timeline.takers, loose, gaps, timeline.start[1])
        self._answers = Answers(record, watch)
        self._done: list[tuple[int, Mapping[str, Any]]] = []
        """Each call in order, with what it replaced."""
        self._used: set[int] = set()
        self._failed: dict[tuple[int, Hashable], list[frozenset[int]]] = {}
        """By revision and store: sets of calls of which at least one must still be unused."""
        self._kinds = [self._kind(call) for call in loose]
        self._stuck = (timeline.first - 1, -1)
        self._states: list[Any] = []

    def run(self) -> Outcome:
        """Return a linearization, or a refutation at the furthest revision reached."""
        timeline = self._timeline
        store = self._store
        watch = self._watch
        steps: list[_Step] = []
        most = BASE_MAX_CHOICES + 4 * len(timeline.described)
        watch.begin("replaying the revisions", timeline.last - timeline.first)
        right = self._look(store.revision)
        while True:
            watch.turn()
            if right and store.revision >= timeline.last:
                return self._finish()
            if right:
                steps.append(self._begin(store.revision + 1))
            while steps and not steps[-1].left:
                if self._fail(steps.pop(), steps[-1].lacking if steps else set()):
                    return self._refutation()
            if not steps:
                return self._refutation()
            most -= 1
            if not most:
                return Undecided("too many calls of unknown outcome may have taken the missing revisions")
            step = steps[-1]
            self._go_back(step.done)
            call = step.left.pop()
            self._used.add(call)
            right = self._take(call) and store.revision == step.revision and self._look(step.revision)

    def _begin(self, revision: int) -> _Step:
        """Return the search's next level, with the calls that may have created `revision`."""
        step = _Step(revision, len(self._done), [], set())
        if self._failed:
            for lacking in self._failed.get((revision, self._visible()), ()):
                # This store failed before for want of these calls, and they are all used up again.
                if lacking <= self._used:
                    step.lacking.update(lacking)
                    return step
        taker = self._timeline.takers.get(revision)
        if taker is not None:
            step.left.append(taker)
            return step
        step.left.extend(self._fitting(revision, step.lacking))
        if not step.left:
            self._note(self._timeline.first_to_report(revision))
        return step

    def _fail(self, step: _Step, lacking: set[int]) -> bool:
        """Record that no call fits at a level of the search, and return whether the whole search can stop.

        It can if every other choice at the earlier levels would lead to the same dead end.
        """
        self._go_back(step.done)
        reason = frozenset(step.lacking & self._used)
        lacking |= reason
        # What a transaction saw before its change is part of what is known, but has not been compared yet.
        taker = self._timeline.takers.get(step.revision)
        is_compared = taker is None or self._timeline.described[taker].f != "txn"
        if not reason and is_compared and self._answers.is_known(step.revision - 1, self._store.cells):
            return True
        self._failed.setdefault((step.revision, self._visible()), []).append(reason)
        return False

    def _take(self, call: int) -> bool:
        """Apply a call to the store; return whether its response is correct."""
        each = self._timeline.described[call]
        store = self._store
        answer = store.serve(each.f, each.value)
        if answer is not None and (not each.known or agrees(each.result, answer)):
            self._done.append((call, store.replaced))
            return True
        store.undo(store.replaced)
        self._note(call)
        return False

    def _note(self, call: int) -> None:
        """Record the store in which a call failed, if this is the furthest revision reached."""
        stuck = self._store.revision, call
        if stuck[0] > self._stuck[0]:
            self._stuck = stuck
            self._states = []
        if stuck == self._stuck and len(self._states) < MAX_EXPLAINED_STATES:
            self._states.append(self._store.state())

    def _look(self, revision: int) -> bool:
        return all(map(self._take, self._timeline.looks.get(revision, ())))

    def _go_back(self, done: int) -> None:
        while len(self._done) > done:
            call, replaced = self._done.pop()
            self._store.undo(replaced)
            self._used.discard(call)

    def _kind(self, call: int) -> Hashable:
        """Return a key that is equal for calls of unknown outcome whose effects look the same."""
        each = self._timeline.described[call]
        answers = self._answers
        put = tuple((key, answers.is_reported(key, value) and freeze(value)) for key, value in written(each))
        if each.f == "txn":
            return put, freeze(each.value.get("compare")), freeze(_without_values(each.value))
        return (put, each.value.get("lease", 0)) if put else freeze(each.value)

    def _visible(self) -> Hashable:
        """Return the still observable state of the keys that loose calls may have changed."""
        cells = self._store.cells
        answers = self._answers
        revision = self._store.revision + 1
        return frozenset(answers.visible(key, cells[key], revision) for key in answers.keys if key in cells)

    def _fitting(self, revision: int, lacking: set[int]) -> list[int]:
        """Return the calls with an unknown outcome that may have created `revision`, the most likely last.

        Of calls with the same effect, only the oldest unused one is returned. If all of them are used, they
        are added to `lacking`.
        """
        timeline = self._timeline
        limit = self._timeline.limits[revision]
        ranked = []
        tried = set()
        used: dict[Hashable, list[int]] = {}
        settled = self._answers.settled.get(revision)
        for call, kind in zip(timeline.loose, self._kinds, strict=True):
            if timeline.calls.invokes[call] >= limit:
                break
            # Of calls with the same effect the oldest is enough: it fits wherever a younger one does.
            if kind in tried or settled not in (None, call):
                continue
            if call in self._used:
                used.setdefault(kind, []).append(call)
                continue
            tried.add(kind)
            rank = self._rank(call, revision)
            if rank is not None:
                ranked.append((rank, call))
        lacking.update(call for kind, calls in used.items() if kind not in tried for call in calls)
        ranked.sort(reverse=True)
        return [call for _, call in ranked]

    def _rank(self, call: int, revision: int) -> Rank | None:
        """Rank `call` as the possible creator of `revision`, lowest best. Return None if it can't be."""
        each = self._timeline.described[call]
        store = self._store
        answers = self._answers
        self._watch.turn()
        store.serve(each.f, each.value)
        replaced = store.replaced
        ranks = [answers.rank(key, held, store.cells.get(key), revision) for key, held in replaced.items()]
        store.undo(replaced)
        if not ranks or not answers.changed_keys.get(revision, set()) <= replaced.keys():
            return None
        return None if None in ranks else max(rank for rank in ranks if rank is not None)

    def _finish(self) -> Outcome:
        """Complete the linearization with the calls that returned without a revision and are not ordered yet.

        Returns `Undecided` if one of them is not legal at the end.
        """
        timeline = self._timeline
        for call in timeline.loose:
            if timeline.calls.returns[call] != FOREVER and call not in self._used and not self._take(call):
                return Undecided("a completed call fits nowhere after the other calls")
        return Linearization([call for call, _ in self._done])

    def _refutation(self) -> Refutation:
        """Return a refutation that blames the call which no order explains, with the states before it."""
        invokes, returns = self._timeline.calls.invokes, self._timeline.calls.returns
        _, stuck = self._stuck
        begun = bisect_left(invokes, returns[stuck])
        running = [call for call in range(begun) if returns[stuck] <= returns[call] != FOREVER]
        return Refutation("revision-answer", range(begun), Cut(stuck, tuple(self._states), tuple(running)))


def _hides_branch(call: Call) -> bool:
    """Return whether the answer to a transaction leaves open whether its comparisons held."""
    return bool(call.value.get("compare")) and call.result.get("succeeded") is None


def _without_values(asked: Mapping[str, Any]) -> Any:
    return [
        [
            {f: {name: each for name, each in what.items() if name != "value"} for f, what in part.items()}
            for part in asked.get(branch, ())
        ]
        for branch in ("success", "failure")
    ]
