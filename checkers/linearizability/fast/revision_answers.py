"""Infers from the responses of a store with revisions when each key was changed, and by which call.

`fast/revisions.py` uses this to find and rank the calls of unknown outcome that may have taken a revision.

- An observation records that at some revision a key was present and last modified at another one, or was
  absent. A comparison that held, and a read by a change before it changed anything, are observations of the
  revision before.
- A call is *settled* if it is the only possible writer of an observed value: it wrote the value at the
  revision that the observation names. Its comparisons are then observations as well.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING, Any, NamedTuple

from ...values import freeze

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

    from ...budget import Watch
    from ...models import Call
    from ...models.etcd import Cell

_SHARED = -1
"""Placeholder for a writer: there are several, or the value is initial."""


class Rank(NamedTuple):
    """How likely a change is the one that took a revision. The lowest rank is tried first."""

    group: int
    turn: int = 0


NEEDED, UNOBSERVED, OVERWRITTEN = range(3)
"""How a change of a key fits the later responses, the best first.

A response needs the change, or no response shows it, or another change must follow before the key is seen.
"""


class _Observation(NamedTuple):
    """An observation of a key at a revision; `modified` is 0 if it was absent. The rest is optional."""

    at: int
    modified: int
    value: Hashable = None
    version: int | None = None
    created: int | None = None


class _Action(NamedTuple):
    """One action that a call performed or may have performed, and its response if known."""

    f: str
    asked: Mapping[str, Any]
    answer: Mapping[str, Any]


class KnownOrder(NamedTuple):
    """What the responses of a store with revisions, such as etcd, show about the order of its calls.

    `takers` maps each revision to the completed call that created it. `gaps` are the other revisions, in
    ascending order. They must have been created by the `loose` calls, whose outcome is unknown. `described`
    has all calls, and `held` is the initial content of the store.
    """

    described: Sequence[Call]
    takers: Mapping[int, int]
    loose: Sequence[int]
    gaps: Sequence[int]
    held: Iterable[Sequence[Any]]


class Answers:
    """What the responses show about each key that a call with an unknown outcome may have changed."""

    def __init__(self, record: KnownOrder, watch: Watch) -> None:
        described, loose = record.described, record.loose
        self._observations: dict[str, list[_Observation]] = {}
        self._presences: dict[str, list[_Observation]] = {}
        """Revisions at which a key is only known to be present: it was deleted, or a create failed."""
        self._puts: dict[str, list[int]] = {}
        self._deletes: dict[str, list[int]] = {}
        self._writers = {(key, freeze(value)): _SHARED for key, value, *_ in record.held}
        self._modified: dict[tuple[str, Hashable], set[int]] = {}
        self._reported_values: set[tuple[str, Hashable]] = set()
        self._compared: set[tuple[str, int]] = set()
        self._gaps = record.gaps
        self._reports_create_revisions = False
        self._irregular_keys: set[str] = set()
        """Keys with responses that an `_Observation` can't represent."""
        self.settled: dict[int, int] = {}
        """By revision, the call of unknown outcome that is known to have created it."""
        self.changed_keys: dict[int, set[str]] = {}
        """The keys that were certainly changed at a revision."""
        self.keys = {each.asked["key"] for call in loose for each in _actions(described[call])}
        deletes = [each.asked for call in loose for each in _actions(described[call]) if each.f == "delete"]
        self._deletable = {asked["key"] for asked in deletes}
        """The keys that calls of unknown outcome may delete one by one."""
        self._deletes_ranges = False
        asked_for = (action.asked for call in loose for action in _actions(described[call]))
        self._has_leases = any("lease" in asked for asked in asked_for)
        """Whether a call of unknown outcome names a lease.

        Observations leave out the lease, so they then never determine a key's whole cell.
        """
        revisions = {call: revision for revision, call in record.takers.items()}
        for call, each in enumerate(watch.over(described, "collecting the observations of each key")):
            for key, value in written(each):
                name = key, freeze(value)
                self._writers[name] = _SHARED if name in self._writers else call
            self._compare(each)
            if each.known and each.result:
                self._read(each, revisions.get(call))
        self._settle(described, {*loose})
        for observations in (*self._observations.values(), *self._presences.values()):
            observations.sort(key=lambda observation: observation.at)
        for revisions_of_key in (*self._puts.values(), *self._deletes.values()):
            revisions_of_key.sort()

    def _compare(self, each: Call) -> None:
        for comparison in _comparisons(each):
            if "mod_revision" in comparison and comparison.get("result", "=") == "=":
                self._compared.add((comparison["key"], comparison["mod_revision"]))
            else:
                self._irregular_keys.add(comparison["key"])
            if "value" in comparison:
                self._reported_values.add((comparison["key"], freeze(comparison["value"])))

    def _read(self, each: Call, taken: int | None) -> None:
        """Record the observations of a completed call; a change may have read its own writes."""
        revision = each.result["revision"] if taken is None else taken - 1
        if each.result.get("succeeded") is not False:
            self._note_comparisons(each, revision)
        elif _creates(each):
            self._note_presence(_comparisons(each)[0]["key"], revision)
        for f, asked, answer in _actions(each):
            if f == "range":
                # A read that is pinned to the revision of its own answer sees the present like any other.
                if "kvs" in answer and asked.get("revision", 0) in (0, revision):
                    self._look(asked, answer, revision, whole=taken is None and not asked.get("limit"))
            elif taken is not None and f == "put":
                self._puts.setdefault(asked["key"], []).append(taken)
            elif taken is not None and answer.get("deleted") != 0:
                self._deletes_ranges |= "range_end" in asked
                if "range_end" not in asked:
                    self._deletes.setdefault(asked["key"], []).append(taken)
                    self._note_presence(asked["key"], revision)

    def _look(
        self, asked: Mapping[str, Any], answer: Mapping[str, Any], revision: int, *, whole: bool
    ) -> None:
        """Record the result of a range; `whole` means that keys it didn't find were absent."""
        found = answer["kvs"] or ()
        for cell in found:
            self._see(cell, revision)
        if whole:
            for key in self.keys - {cell["key"] for cell in found}:
                if _is_within(key, asked):
                    self._observations.setdefault(key, []).append(_Observation(revision, 0))

    def _see(self, cell: Mapping[str, Any], revision: int) -> None:
        key = cell["key"]
        modified = cell.get("mod_revision")
        value = freeze(cell["value"]) if "value" in cell else None
        self._reported_values.add((key, value))
        if modified is None or modified > revision:
            self._irregular_keys.add(key)
            return
        self.changed_keys.setdefault(modified, set()).add(key)
        if value is not None:
            self._modified.setdefault((key, value), set()).add(modified)
        if key in self.keys:
            reported = cell.get("version"), cell.get("create_revision")
            self._observations.setdefault(key, []).append(_Observation(revision, modified, value, *reported))
            self._reports_create_revisions |= reported[1] is not None

    def _note_presence(self, key: str, revision: int) -> None:
        if key in self.keys:
            self._presences.setdefault(key, []).append(_Observation(revision, revision))

    def _note_comparisons(self, each: Call, revision: int) -> None:
        """Note the comparisons of a change that held, as observations of the revision before it."""
        for comparison in _comparisons(each):
            key = comparison["key"]
            modified = comparison.get("mod_revision")
            if key in self.keys and modified is not None and comparison.get("result", "=") == "=":
                self._observations.setdefault(key, []).append(_Observation(revision, modified))

    def _settle(self, described: Sequence[Call], loose: set[int]) -> None:
        """Find the calls with an unknown outcome whose revision a read shows, and add them to `settled`.

        That is so if a call is the only possible writer of a value, and a read reported the revision of that
        value.
        """
        for name, modified in self._modified.items():
            writer = self._writers.get(name, _SHARED)
            if writer not in loose or len(modified) > 1:
                continue
            (revision,) = modified
            if self.settled.get(revision) == writer:
                continue
            self.settled[revision] = writer
            each = described[writer]
            otherwise = each.value.get("failure") or ()
            if not any("put" in action for action in otherwise):
                self._note_comparisons(each, revision - 1)
            for f, asked, _ in _actions(each):
                if f == "put":
                    self._puts.setdefault(asked["key"], []).append(revision)

    def rank(self, key: str, before: Cell | None, after: Cell | None, revision: int) -> Rank | None:
        """Return how well a change of `key` at `revision` fits the next response that shows the key.

        The change is from the cell `before` to the cell `after`. A lower rank is better, and None means that
        the change is impossible. First come changes that must have happened by some revision, the earliest
        first. Then come those that are never observed. Last come those that need another change before the
        next observation, the latest first.
        """
        if after is not None:
            name = key, freeze(after.value)
            modified = self._modified.get(name)
            if modified and revision not in modified and self._writers[name] != _SHARED:
                return None  # the value was seen to be written elsewhere, and by this call
        observation = _next(self._observations.get(key, ()), revision)
        if observation is not None and observation.modified:
            if observation.modified < revision:
                return None
            if observation.modified == revision:
                fits = after is not None and observation.value in (None, freeze(after.value))
                return (
                    Rank(NEEDED) if fits and after and observation.version in (None, after.version) else None
                )
        presence = _next(self._presences.get(key, ()), revision)
        if presence is not None and (observation is None or presence.at < observation.at):
            observation = presence
        if observation is None:
            return Rank(UNOBSERVED)
        if after is not None and not observation.modified and not self._may_go(key, revision, observation.at):
            return None
        return self._rank_by(observation, key, before, after, revision)

    def _may_go(self, key: str, revision: int, gone: int) -> bool:
        """Return whether some call may delete `key` between the revisions `revision` and `gone`."""
        if self._deletes_ranges or key in self._deletable:
            return True
        return _between(self._deletes.get(key, ()), revision, gone) > 0

    def _rank_by(
        self, observation: _Observation, key: str, before: Cell | None, after: Cell | None, revision: int
    ) -> Rank:
        """Return the rank of a change of `key`, by whether it is needed to explain a later `observation`."""
        puts = _between(self._puts.get(key, ()), revision, observation.modified or observation.at)
        if not observation.modified:
            # The key must be absent at the observation, and each completed delete before that must have found
            # the key.
            deletes = _between(self._deletes.get(key, ()), revision, observation.at)
            needed = (not deletes and not puts) if after is None else (deletes > puts and before is None)
        elif observation.version is None:
            # The key must be there by then.
            needed = after is not None and before is None and not puts
            if after is not None and not needed:
                return Rank(UNOBSERVED)
            if after is None and puts:
                return Rank(UNOBSERVED)
        else:
            # More puts are missing, or enough are planned that the key must have been deleted before.
            missing = observation.version - (0 if before is None else before.version) - puts
            needed = missing > 0 if after is not None else missing < 0
        return Rank(NEEDED, observation.at) if needed else Rank(OVERWRITTEN, -observation.at)

    def visible(self, key: str, cell: Cell, revision: int) -> Hashable:
        """Return those parts of a key's value and metadata that later responses can still reveal.

        `revision` is the next revision to be created. Search states that differ only in other parts are
        equivalent.
        """
        value = freeze(cell.value)
        if key in self._irregular_keys:
            return key, value, *cell[1:]
        observation = _next(self._observations.get(key, ()), revision)
        compared = cell.mod_revision if (key, cell.mod_revision) in self._compared else None
        if observation is None or not observation.modified:
            return key, compared
        if observation.modified >= revision:  # it is changed before it is seen
            return key, compared, cell.create_revision, cell.version
        return key, value, *cell[1:]

    def is_known(self, revision: int, cells: Mapping[str, Cell]) -> bool:
        """Return whether the responses show that any linearization has `cells` at `revision`.

        Only the keys that calls with an unknown outcome may have changed are compared, as far as responses
        show them.
        """
        place = bisect_right(self._gaps, revision)
        since = self._gaps[place - 1] if place else 0
        return not self._has_leases and all(
            self._knows(key, cells.get(key), since, revision) for key in self.keys
        )

    def _knows(self, key: str, cell: Cell | None, since: int, revision: int) -> bool:
        """Return whether the responses determine that `key` held `cell` at `revision`.

        They do if the key was seen since the revision `since`, the last that a call with an unknown outcome
        created. They also do if the key is next seen with exactly this cell.
        """
        some = self._observations.get(key, ())
        place = bisect_left(some, since, key=lambda observation: observation.at)
        for observation in some[place:]:
            full = None not in (observation.version, observation.value) and (
                observation.created is not None or not self._reports_create_revisions
            )
            if observation.at <= revision and (full or not observation.modified):
                return True
            if observation.at > revision:
                # The search has not come to this observation yet, so its own cell may be a wrong one.
                return (
                    full
                    and cell is not None
                    and observation[1:4] == (cell.mod_revision, freeze(cell.value), cell.version)
                    and observation.created in (None, cell.create_revision)
                )
        return False

    def is_reported(self, key: str, value: Any) -> bool:
        """Return whether a call compared the key with that value, or observed it."""
        return (key, freeze(value)) in self._reported_values


def _next(some: Sequence[_Observation], revision: int) -> _Observation | None:
    """Return the first of the sorted observations `some` that is at `revision` or later, or None."""
    place = bisect_left(some, revision, key=lambda observation: observation.at)
    return some[place] if place < len(some) else None


def written(each: Call) -> Iterable[tuple[str, Any]]:
    """Return the (key, value) pairs that a call put, or may have put."""
    return [(asked["key"], asked["value"]) for f, asked, _ in _actions(each) if f == "put"]


def changes_named_keys_once(call: Call) -> bool:
    """Return whether each branch changes only keys that it names, and each once. `Answers` relies on that."""
    branches = (
        [call.value.get(name, ()) for name in ("success", "failure")]
        if call.f == "txn"
        else [[{call.f: call.value}]]
    )
    for branch in branches:
        changes = [asked for action in branch for f, asked in action.items() if f != "range"]
        if any("range_end" in asked for asked in changes) or len({asked["key"] for asked in changes}) < len(
            changes
        ):
            return False
    return True


def _actions(each: Call) -> Iterator[_Action]:
    """Yield the actions of a call; for a transaction of unknown outcome, those of both branches."""
    reported = each.result or {} if each.known else {}
    if each.f != "txn":
        yield _Action(each.f, each.value, reported)
        return
    succeeded = reported.get("succeeded") if _comparisons(each) else True
    answers = iter(reported.get("responses") or ())
    for name, unless in (("success", False), ("failure", True)):
        if succeeded is not unless:
            for part in each.value.get(name, ()):
                answer = next(answers, None) or {}
                yield from (_Action(f, asked, answer) for f, asked in part.items())


def _comparisons(each: Call) -> Sequence[Mapping[str, Any]]:
    return each.value.get("compare", ()) if each.f == "txn" else ()


def _creates(each: Call) -> bool:
    """Return whether a transaction only checks that one key is missing."""
    compared = _comparisons(each)
    return len(compared) == 1 and {**compared[0], "key": 0} in (
        {"key": 0, name: 0} for name in ("mod_revision", "create_revision", "version")
    )


def _between(revisions: Sequence[int], start: int, end: int) -> int:
    """Count the items of the sorted list `revisions` that are above `start` and at most `end`."""
    return bisect_right(revisions, end) - bisect_right(revisions, start)


def _is_within(key: str, asked: Mapping[str, Any]) -> bool:
    end = asked.get("range_end")
    return bool(key == asked["key"] if end is None else key >= asked["key"] and (end == "\0" or key < end))
