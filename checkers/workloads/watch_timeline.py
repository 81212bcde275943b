"""Compares the revisions of a history of watches with real time.

Each answer proves that the store had reached some revision when it ended: that of a write, of an event, or
the one before a compaction. The highest revision proved so far is the *floor*. A write takes its revision
after it is invoked, so it must get one above the floor of that moment. Nothing else ties revisions to time:
if every write obeys this, each can be placed just before the first answer that needs it.

Two answers prove a revision indirectly. A delete that found nothing needs the first revision, from the floor
of its invocation on, at which its key is absent. A watch from 0 needs the last change that it did not
deliver.

The floor only rises, so of the timed-out writes that asked for one change, the earliest explains the lowest
revision.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ..values import freeze, show
from .report import Anomaly, Subject, end_of, named
from .watch_streams import WRITES, Stream, WatchEvent, written

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Hashable, Iterable, Sequence

    from splitbrain.histories.history import Operation


class _Floor(NamedTuple):
    """A lower bound on the store's revision: it had reached `revision` when the operation `by` ended.

    `how` is a phrase that says what that operation did to prove it.
    """

    revision: int
    by: Operation
    how: str


class Timeline:
    """The changes by revision, each with the write that made it. `unwritten` are those without one."""

    def __init__(self, subject: Subject, streams: Sequence[Stream], known: Iterable[WatchEvent]) -> None:
        self._operations = subject.operations
        self._streams = streams
        attempts: dict[Hashable, list[Operation]] = defaultdict(list)
        self._unused: dict[Hashable, list[Operation]] = defaultdict(list)
        """For each change of a key, its timed-out writes that no event has needed, the earliest last."""
        for write in reversed([operation for operation in subject.operations if operation.f in WRITES]):
            attempts[written(write).change].append(write)
            self._unused[written(write).change] += [write] * (write.status == "info")
        self.changes: list[WatchEvent] = []
        self.unwritten: list[Anomaly] = []
        self._made: dict[int, WatchEvent] = {}
        for event in sorted(known, key=_revision):
            unused = self._unused[event.change]
            if event.source.f in WRITES:
                self._made[event.source.index] = event
            elif unused and unused[-1].invoke < end_of(event.source):
                self._made[unused.pop().index] = event
            else:
                self.unwritten.append(_unwritten(event, attempts[event.change]))
                continue  # other watches are right not to deliver it
            self.changes.append(event)
        self._of_key: dict[Hashable, list[WatchEvent]] = defaultdict(list)
        for change in self.changes:
            self._of_key[freeze(change.key)].append(change)

    def judge(self, followed_by: Callable[[Stream], Sequence[WatchEvent]]) -> tuple[list[Anomaly], str]:
        """Compare revisions with real time. Return a list with the first anomaly, and a sentence of doubt.

        Either may be empty. The doubt replaces an anomaly that a timed-out delete, which no watch saw, could
        explain.
        """
        proofs = self._proofs(followed_by)
        anomaly = self._contradiction(proofs, ())
        if anomaly is None:
            return [], ""
        unseen = (write for writes in self._unused.values() for write in writes if write.f == "delete")
        certain = self._contradiction(proofs, {freeze(write.key) for write in unseen})
        if certain is not None:
            return [certain], ""
        return [], f"{anomaly.sentence}, unless a delete that timed out took effect where no watch saw it"

    def _proofs(self, followed_by: Callable[[Stream], Sequence[WatchEvent]]) -> dict[int, _Floor]:
        """Return, by operation index, the revision that the store had reached when the operation ended."""
        proofs = [
            _Floor(change.revision, change.source, f"had got revision {change.revision}")
            for change in self.changes
            if change.source.f in WRITES
        ]
        explained = {change.slot for change in self.changes}
        for stream in self._streams:
            proofs += (
                _Floor(event.revision, event.source, f"had delivered revision {event.revision}")
                for event in stream.events
                if event.slot in explained
            )
            if stream.ended is not None and (oldest := stream.ended.result["compacted"]) is not None:
                proofs.append(_Floor(oldest - 1, stream.ended, f"had reported a compaction at {oldest}"))
            if stream.opened and stream.opened.value == 0 and stream.events and 0 not in stream.after_loss:
                first = stream.events[0].revision
                followed = followed_by(stream)
                if place := bisect_left(followed, first, key=_revision):
                    how = f"had opened a watch that began with revision {first}"
                    proofs.append(_Floor(followed[place - 1].revision, stream.opened, how))
        return {proof.by.index: proof for proof in sorted(proofs, key=lambda proof: proof.revision)}

    def _contradiction(self, proofs: dict[int, _Floor], doubtful: Collection[Hashable]) -> Anomaly | None:
        """Go through the history in order, and return the first operation whose result contradicts real time.

        That is a write with a revision that the store had already reached when the write began, or a delete
        that found nothing although its key was there. Such deletes are ignored for the `doubtful` keys.
        """
        moments = [(operation.invoke, operation) for operation in self._operations]
        moments += [
            (end_of(operation), operation) for operation in self._operations if operation.status == "ok"
        ]
        floor: _Floor | None = None
        proofs = dict(proofs)
        for position, operation in sorted(moments, key=lambda moment: moment[0]):
            if position != operation.invoke:
                proof = proofs.get(operation.index)
                if proof is not None and (floor is None or proof.revision > floor.revision):
                    floor = proof
            elif floor is None:
                continue
            elif (made := self._made.get(operation.index)) and made.revision <= floor.revision:
                return _too_late(operation, made, floor)
            elif _found_nothing(operation) and freeze(operation.key) not in doubtful:
                changes = self._of_key[freeze(operation.key)]
                place = bisect_right(changes, floor.revision, key=_revision)
                if place and changes[place - 1].value is not None:
                    deletions = (
                        changes[at] for at in range(place, len(changes)) if changes[at].value is None
                    )
                    if (gone := next(deletions, None)) is None:
                        return _lost(operation, changes[place - 1], floor)
                    how = f"had found no key {show(gone.key)}, which stayed until revision {gone.revision}"
                    proofs[operation.index] = _Floor(gone.revision, operation, how)
        return None


def _revision(event: WatchEvent) -> int:
    return event.revision


def _found_nothing(operation: Operation) -> bool:
    return operation.f == "delete" and operation.status == "ok" and operation.result is None


def _too_late(write: Operation, made: WatchEvent, floor: _Floor) -> Anomaly:
    got = "got" if made.source is write else f"timed out, and according to {named(made.source)} got"
    sentence = f"{named(write)} {got} revision {made.revision}, but began after {named(floor.by)} {floor.how}"
    name = "missed-event" if floor.by.f == "watch" else "nonmonotonic-revision"
    return Anomaly(name, sentence, write, [floor.by, write, made.shown])


def _lost(delete: Operation, put: WatchEvent, floor: _Floor) -> Anomaly:
    sentence = (
        f"{named(delete)} found nothing, although {named(floor.by)} {floor.how} and nothing deleted"
        f" {put.text} at revision {put.revision}"
    )
    return Anomaly("lost-write", sentence, delete, [put.shown, floor.by, delete])


def _unwritten(event: WatchEvent, attempts: Sequence[Operation]) -> Anomaly:
    only = attempts[0] if len(attempts) == 1 else None
    why = "which no write explains"
    if only is not None and only.status == "fail":
        why = f"although {named(only)} failed"
    elif only is not None and only.result is not None:
        why = f"although {named(only)} got revision {only.result}"
    sentence = f"{named(event.source)} delivered {event.text} at revision {event.revision}, {why}"
    return Anomaly("unexpected-event", sentence, event.source, [event.shown, *([only] if only else ())])
