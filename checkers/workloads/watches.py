"""Watches: streams of a store's changes, in the order of their revisions.

    put k v -> revision         delete k -> revision, or null if there was nothing to delete
    watch start                 opens the process's watch at that revision, in place of its last
    poll -> [[revision, k, v], ...]    the events since the last poll; v is null for a deletion
    poll -> {"compacted": r}    the server ended the watch, because its history now begins at r (or null)

A watch with a key follows only that key, or the keys under it if it ends with a slash. The start 0 means now,
as in etcd. So does null, but the client may connect later, so such a watch is held to no beginning.

The rules are the guarantees that etcd calls ordered, unique, reliable and resumable. Revisions need not be
consecutive, so a watch misses an event only if that change is known from an acknowledged write or from
another watch. Delivery may take any time, so only a later event proves a gap. `watch_timeline.py` compares
the revisions with real time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from typing import TYPE_CHECKING

from ..values import freeze, show, some_of
from .report import Anomaly, Report, Subject, counted, end_of, named
from .watch_streams import WRITES, Stream, WatchEvent, read_streams, shown_together, written
from .watch_timeline import Timeline

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence


def check_watches(subject: Subject) -> Report:
    """Check that each watch delivers the store's changes from its start on: in order, once, with no gap.

    It must deliver no other events, and the revisions must agree with real time.
    """
    subject.budget.charge(len(subject.operations))
    writes = [operation for operation in subject.operations if operation.f in WRITES]
    acknowledged = [written(write) for write in writes if write.status == "ok" and write.result is not None]
    streams = read_streams(subject)
    events = (event for stream in streams for event in stream.events)
    delivered = sorted(events, key=lambda event: end_of(event.source))
    known: dict[Hashable, WatchEvent] = {}
    anomalies = list(_conflicts([*acknowledged, *delivered], known))
    timeline = Timeline(subject, streams, known.values())
    anomalies += timeline.unwritten
    followed = _Followed(timeline.changes)
    for stream in streams:
        subject.budget.charge(len(stream.events))
        found = _stray(stream) or _disorder(stream) or _gap(stream, followed.by(stream))
        anomalies += filter(None, [found, _refusal(stream)])
    contradictions, doubt = timeline.judge(followed.by)
    anomalies += contradictions
    if untested := doubt or _untested(streams, acknowledged, timeline.changes):
        return Report(anomalies, untested=untested)
    compacted = sum(stream.ended is not None for stream in streams)
    watches = "1 watch" if len(streams) == 1 else f"{len(streams):,} watches"
    return Report(
        anomalies,
        f"{watches} delivered {counted(len(delivered), 'event')} of {counted(len(known), 'revision')} in"
        f" order, without a gap or a duplicate. {compacted:,} ended at a compaction.",
    )


class _Followed:
    """The known changes that each watch follows, by revision. Most watches share one list."""

    def __init__(self, changes: Sequence[WatchEvent]) -> None:
        self._changes = changes
        self._by_key: dict[Hashable, list[WatchEvent]] = {}

    def by(self, stream: Stream) -> Sequence[WatchEvent]:
        if stream.opened is None:
            return ()  # nothing says which keys it follows
        key = freeze(stream.opened.key)
        if key not in self._by_key:
            self._by_key[key] = [change for change in self._changes if stream.follows(change.key)]
        return self._by_key[key]


def _untested(
    streams: Sequence[Stream], acknowledged: Sequence[WatchEvent], changes: Sequence[WatchEvent]
) -> str:
    """Return why a history without anomalies may still hide one, or ""."""
    if not any(stream.events for stream in streams):
        return "no watch delivered an event, so nothing was tested"
    for stream in streams:
        if stream.opened is None and stream.events:
            return f"{named(stream.events[0].source)} belongs to no watch, so gaps could not be checked"
    for revision, count in Counter(change.revision for change in changes).items():
        if count > 1:
            return (
                f"{count} writes of different keys share revision {revision}, which is right only if they"
                " were one transaction, and the history doesn't say so"
            )
    reached: dict[Hashable, int] = {}
    for write in acknowledged:
        if (key := freeze(write.key)) not in reached:
            lasts = [stream.reached for stream in streams if stream.follows(write.key)]
            reached[key] = max(lasts, default=changes[-1].revision)  # an unwatched key needs no event
    if behind := [write for write in acknowledged if write.revision > reached[freeze(write.key)]]:
        untested = f"no watch got past revision {reached[freeze(behind[0].key)]}"
        return (
            f"{untested}, so {counted(len(behind), 'acknowledged write')} could not be checked for delivery"
        )
    return ""


def _conflicts(events: Sequence[WatchEvent], known: dict[Hashable, WatchEvent]) -> Iterator[Anomaly]:
    """Yield an anomaly wherever two of `events` disagree about how a key changed at one revision.

    The first event for each revision and key is stored in `known`.
    """
    reported = set()
    for event in events:
        first = known.setdefault(event.slot, event)
        # Two writes can't both have made one change, even if they asked for the same.
        contradicts = first.change != event.change or event.source.f in WRITES
        if first is not event and contradicts and event.slot not in reported:
            reported.add(event.slot)
            sentence = (
                f"revision {event.revision} is {first.text} for {named(first.source)},"
                f" {'and also' if first.change == event.change else 'but'} {event.text} for"
                f" {named(event.source)}"
            )
            yield Anomaly("conflicting-revision", sentence, event.source, [first.shown, event.shown])


def _stray(stream: Stream) -> Anomaly | None:
    """Return the first event of a key that the watch doesn't follow."""
    if stream.opened is not None and stream.opened.key is not None:
        for event in stream.events:
            if not stream.follows(event.key):
                assert stream.opened is not None
                sentence = f"{stream.text} follows {show(stream.opened.key)}, but delivered {event.text}"
                return Anomaly("unexpected-event", sentence, event.source, [stream.opened, event.shown])
    return None


def _disorder(stream: Stream) -> Anomaly | None:
    """Return the first event that lies before the start or before the previous event, or is repeated."""
    previous = None
    seen = set()
    for event in stream.events:
        again = event.slot in seen
        if previous is not None and (again or event.revision < previous.revision):
            sentence = (
                f"{stream.text} delivered revision {event.revision}{' again' * again} after revision"
                f" {previous.revision}, in {named(event.source)}"
            )
            name = "duplicate-event" if again else "out-of-order-event"
            return Anomaly(name, sentence, event.source, stream.shown(*shown_together(previous, event)))
        if stream.start is not None and event.revision < stream.start:
            sentence = f"{stream.text} delivered the earlier revision {event.revision}"
            return Anomaly("out-of-order-event", sentence, event.source, stream.shown(event.shown))
        previous = event
        seen.add(event.slot)
    return None


def _gap(stream: Stream, followed: Sequence[WatchEvent]) -> Anomaly | None:
    """Return an anomaly for the first event before which a watch skipped a known change, or None.

    The watch's events must be in order. `followed` are the changes that it should deliver.
    """
    delivered = {event.slot for event in stream.events}
    position = stream.start
    previous = None
    for place, event in enumerate(stream.events):
        if position is None or place in stream.after_loss:
            position = event.revision
        low, high = (bisect_left(followed, at, key=_revision) for at in (position, event.revision))
        missed = [change for change in followed[low:high] if change.slot not in delivered]
        if missed:
            return _missed(stream, missed, previous, event)
        position = event.revision
        previous = event
    return None


def _revision(event: WatchEvent) -> int:
    return event.revision


def _missed(
    stream: Stream, missed: Sequence[WatchEvent], previous: WatchEvent | None, event: WatchEvent
) -> Anomaly:
    first = missed[0]
    revisions = [change.revision for change in missed]
    went = "began with revision" if previous is None else f"went from revision {previous.revision} to"
    which = f"revision {first.revision}:" if len(missed) == 1 else f"{some_of(revisions)}. The first is"
    if len(missed) == 1 and previous is not None and previous.revision == first.revision:
        which = f"a part of {which}"
    sentence = (
        f"{stream.text} {went} {event.revision} and missed {which} {first.text}, according to"
        f" {named(first.source)}"
    )
    shown = [first.shown, *stream.shown(*shown_together(previous, event))]
    return Anomaly("missed-event", sentence, event.source, shown, {"missed": revisions})


def _refusal(stream: Stream) -> Anomaly | None:
    """Return an anomaly if a watch was cancelled by a compaction that had not removed anything it needed."""
    poll = stream.ended
    needed = stream.reached + 1 if stream.events else stream.start
    if poll is None or needed is None or (oldest := poll.result["compacted"]) is None or oldest > needed:
        return None
    sentence = (
        f"{stream.text} needed revision {needed} next and was cancelled by a compaction, although the store"
        f" retains everything from revision {oldest}"
    )
    return Anomaly("false-compaction", sentence, poll, stream.shown(poll))
