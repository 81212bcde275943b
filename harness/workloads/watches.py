"""Put and delete keys while watches follow them: does each watch deliver every change, once and in order?

The first threads only watch, and keep a watch for as long as it works, so that it spans faults. The
next ones write, and also open a new watch every few polls. All others only write. A watch that breaks is
resumed after its last event. One that is compacted is resumed at the oldest revision that the server has.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import PENDING, Answer, Completion, Context, Event, Generator, Invocation, Liftable, Pending
from ..support.random_streams import advance, draw, new_stream
from .base import Operations, Workload, at_least
from .final import FIRST_PROBE
from .unusual import other_values, sent_again, with_unusual

PREFIX = "watch/"
KEYS, COLD_KEYS = 8, 40
WRITES_OF_A_KEY = ("put", "delete", "put", "put", "delete")
POLL_INTERVAL_NS = SECOND // 10
POLLS_OF_SHORT_WATCH = 6
RECENT_REVISIONS = 200
"""A short watch may begin at any of this many last revisions."""
FINAL_POLLS_OF_OLD_WATCH = 20


class WatchWorkload(Workload):
    """`watchers` threads keep long watches, at most half of all. As many others open short ones."""

    name = "watch"
    summary = "put and delete keys, while watches follow them, disconnect and resume at a revision"
    model = "watch"
    functions = ("put", "delete")
    other_functions = ("watch", "poll")
    options = {"watchers": 3}
    cannot_show = "events of keys outside the prefix, or several changes in one revision"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return the endless stream of writes, watches and polls."""
        at_least(options, watchers=1)
        usual = _Traffic(options["watchers"], new_stream(random))
        takes = self.run_mix.takes
        if not self.run_mix.is_wide:
            return usual
        again = [sent_again("put")] if "repeated" in takes else []
        return with_unusual(usual, random, _other_key, other_values(takes, "put"), *again)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return the final check: each thread with a long-lived watch writes once more.

        Both its old watch and a new one from the first revision should then deliver that write.
        """
        watchers = gen.on_threads(range(options["watchers"]), gen.each_thread(_Final()))
        return gen.time_limit(2 * self.outage_seconds, watchers)  # for the write, and for the replay


def _other_key(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
    """Redirect a write to the key of the previous write, or to a rarely used key.

    The name of a rarely used key may begin with that of another key.
    """
    if op.f not in WRITES_OF_A_KEY:
        return op
    last = [each.key for each in recent if each.f in WRITES_OF_A_KEY][:1]
    return op._replace(key=random.choice([*last, f"{PREFIX}{random.randrange(COLD_KEYS)}"]))


@dataclass(frozen=True, slots=True)
class _Watcher:
    """One thread's watch. `start` is the revision that it needs next, or None for whatever comes next."""

    start: int | None = None
    is_open: bool = False
    polls: int = 0
    due: int = 0

    def request(self) -> tuple[str, int | None]:
        return ("poll", None) if self.is_open else ("watch", self.start)

    def after(self, done: Completion) -> _Watcher:
        f = done.invocation.f
        result = done.value
        due = done.time + POLL_INTERVAL_NS
        if done.type == "info" or (done.type == "fail" and f in ("watch", "poll")):
            return _Watcher(self.start, due=due)
        if f == "watch":
            return _Watcher(done.invocation.value, is_open=True, due=due)
        if f != "poll":
            return self
        match result:
            case {"compacted": oldest}:
                return _Watcher(oldest if isinstance(oldest, int) else None)
            case [*_, [int(last), _, _]]:
                return _Watcher(last + 1, is_open=True, polls=self.polls + 1, due=due)
        return replace(self, polls=self.polls + 1, due=due)


@dataclass(frozen=True, slots=True)
class _Traffic(Generator):
    """The generator of the workload's writes, watches and polls.

    `recent` are the revisions of the last acknowledged writes, at which new watches may start.
    """

    most_watchers: int
    stream: int
    watchers: tuple[_Watcher, ...] = ()
    recent: tuple[int, ...] = ()
    writes: int = 0

    def op(self, context: Context) -> Answer:
        long = min(self.most_watchers, len(context.processes) // 2)
        if not self.watchers:
            return replace(self, watchers=(_Watcher(),) * max(1, 2 * long)).op(context)
        free = context.free_threads()
        dues = [(self.watchers[thread].due, thread) for thread in free if thread < len(self.watchers)]
        if dues and min(dues)[0] <= context.time:
            thread = min(dues)[1]
            watcher = self.watchers[thread]
            stream = advance(self.stream)
            if thread >= long and watcher.polls >= POLLS_OF_SHORT_WATCH:
                watcher = _Watcher(self._some_start(watcher, draw(stream)))
            f, start = watcher.request()
            request = Invocation(f, None, start, context.processes[thread], context.time)
            return request, replace(self, stream=stream)
        for thread in free:
            if thread >= long:
                turn, key = divmod(self.writes, KEYS)
                f = WRITES_OF_A_KEY[(turn + key) % len(WRITES_OF_A_KEY)]
                value = self.writes + 1 if f == "put" else None
                write = Invocation(f, f"{PREFIX}{key}", value, context.processes[thread], context.time)
                return write, replace(self, writes=self.writes + 1)
        return Pending(min(dues)[0]) if dues else PENDING, self

    def _some_start(self, watcher: _Watcher, number: int) -> int | None:
        """Choose where a watch begins: where the last one ended, now, just ahead, or in the recent past."""
        if not self.recent:
            return None
        past = self.recent[number // 8 % len(self.recent)]
        return (watcher.start, None, max(self.recent) + 1, past, past, past, past, self.recent[0])[number % 8]

    def update(self, context: Context, event: Event) -> Generator:
        if not isinstance(event, Completion):
            return self
        thread = context.thread_of(event.process)
        watchers = self.watchers
        recent = self.recent
        if thread < len(watchers):
            watchers = (*watchers[:thread], watchers[thread].after(event), *watchers[thread + 1 :])
        if event.type == "ok" and event.invocation.f in WRITES_OF_A_KEY and isinstance(event.value, int):
            recent = (*recent[1 - RECENT_REVISIONS :], event.value)
        return replace(self, watchers=watchers, recent=recent)


@dataclass(frozen=True, slots=True)
class _Final(Operations):
    """The final operations of one watching thread.

    It writes a key, whose revision becomes the `goal`. It polls its old watch up to that revision, and then
    watches again from the first revision.
    """

    watcher: _Watcher = _Watcher(is_open=True)
    goal: int | None = None
    replaying: bool = False

    def next(self, context: Context) -> Answer:
        watcher = self.watcher
        if self.goal is not None:
            arrived = watcher.start is not None and watcher.start > self.goal
            if arrived and self.replaying:
                return None, self
            if not self.replaying and (
                arrived or not watcher.is_open or watcher.polls > FINAL_POLLS_OF_OLD_WATCH
            ):
                return _Final(_Watcher(start=1), self.goal, replaying=True).op(context)
        if context.time < watcher.due:
            return Pending(watcher.due), self
        process = context.processes[context.free_thread()]
        if self.goal is None:
            return Invocation("put", f"{PREFIX}0", FIRST_PROBE + process, process, context.time), self
        f, start = watcher.request()
        return Invocation(
            f, None, self.goal if f == "watch" and start is None else start, process, context.time
        ), self

    def after(self, done: Completion) -> Generator:
        watcher = self.watcher.after(done)
        if done.invocation.f != "put":
            return replace(self, watcher=watcher)
        goal = (done.value if isinstance(done.value, int) else 0) if done.type == "ok" else None
        return _Final(replace(watcher, due=done.time + POLL_INTERVAL_NS), goal)
