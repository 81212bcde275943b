"""The runtime's driver: steps the node and performs its effects.

- The outbox (`systems/outbox.py`) decides which effects wait for the disk and when they are released.
- Persists wait for the end of the turn. `settle` then syncs them all at once (group commit), notifies the
  node, and releases the effects. The node may persist more in response, so this repeats until all is synced.
- A timer with delay 0 fires after the turn's input has been handled, which lets a node batch the requests of
  one turn.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..contract import (
    CancelTimer,
    Note,
    Now,
    Persist,
    Persisted,
    Received,
    Replace,
    Reply,
    Send,
    SetTimer,
    Started,
    TimerFired,
)
from ..crash import returned_nothing
from ..json_text import frozen
from ..outbox import ContractError, Outbox
from ..repeated_notes import without_known_repeats

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..contract import BaseNode, Body, Effect, Event, Json
    from .log import Log
    from .triggers import Triggers


@dataclass(eq=False)
class Driver:
    """Drives one incarnation of a node.

    `now()` reads the node's clock, and `date(now)` converts that to true time. `send(dest, body)` queues a
    message, `note(time, note)` queues a note with the start time of its step, and `flush()` writes both.
    `stop(trigger, effect)` suspends the node when a trigger fires.
    """

    node: BaseNode
    log: Log
    now: Callable[[], Now]
    date: Callable[[Now], int]
    send: Callable[[str, Body], None]
    note: Callable[[int, Note], None]
    flush: Callable[[], None]
    triggers: Triggers
    stop: Callable[[str, Effect], None]
    known_repeats: set[str] | None = None
    """Digests of the notes that earlier restarts have repeated, so that this start can omit them.

    None means that all notes are kept (`repeated_notes.py`).
    """

    def __post_init__(self) -> None:
        self._stepped = 0
        self._timers: dict[str, int] = {}
        self._outbox = Outbox(frozen)
        self._to_itself: deque[Body] = deque()

    def start(self, records: Sequence[Json], torn: str | None, seed: int) -> None:
        """Start the node with the recovered records."""
        self._step(Started(records, torn, seed))
        self.settle()

    def receive(self, src: str, body: Body) -> None:
        """Deliver a message to the node."""
        self._step(Received(src, body))

    def wake(self, name: str) -> None:
        """Step the node now, as a timer of that name would."""
        self._step(TimerFired(name))

    def finish_turn(self) -> None:
        """Fire due timers, deliver the node's messages to itself, and sync its records."""
        now = self.now().steady
        due = sorted((instant, name) for name, instant in self._timers.items() if instant <= now)
        for instant, name in due:
            if self._timers.get(name) == instant:  # otherwise an earlier timer cancelled or rescheduled it
                del self._timers[name]
                self._step(TimerFired(name))
        for _ in range(len(self._to_itself)):
            self._step(Received(self.node.name, self._to_itself.popleft()))
        self.settle()

    def settle(self) -> None:
        """Sync, notify the node and release effects, until nothing is unsynced.

        Effects that need no sync are flushed first, so that peers can work while this node waits for its
        disk.
        """
        outbox = self._outbox
        while outbox.durable < outbox.written:
            if self.log.waiting:
                self.flush()
                self.log.sync()
            outbox.sync(outbox.written)
            self._step(Persisted(outbox.durable))
            while outbox.free:
                self._perform(outbox.free.popleft())

    def due(self) -> int | None:
        """Return the steady instant at which the next turn must come (None: when there is input)."""
        if self._to_itself:
            return 0
        return min(self._timers.values(), default=None)

    def _step(self, event: Event) -> None:
        now = self.now()
        self._stepped = self.date(now)
        try:
            effects = self.node.step(event, now)
        except OSError as error:
            # Elsewhere in the runtime an OSError means a host error.
            raise ContractError(
                f"{self.node.name} performed I/O itself; a node must return effects instead"
            ) from error
        if effects is None:
            raise returned_nothing(self.node)
        if self.known_repeats is not None and type(event) is Started:
            effects = without_known_repeats(effects, self.known_repeats)
        for effect in effects:
            kind = type(effect)
            if kind is Send or kind is Reply or kind is Note:
                if not self._outbox.holds(effect):  # type: ignore[arg-type]  # it is one of these
                    self._perform(effect)  # type: ignore[arg-type]  # as above
            elif kind is SetTimer:
                self._timers[effect.name] = now.steady + effect.delay  # type: ignore[union-attr]  # a timer
            elif kind is CancelTimer:
                self._timers.pop(effect.name, None)  # type: ignore[union-attr]  # a timer
            else:
                self._write(effect)

    def _write(self, effect: Effect) -> None:
        """Append a record, or replace the log."""
        if not isinstance(effect, (Persist, Replace)):
            raise TypeError(f"Node {self.node.name} returned {effect!r}, which is not an effect.")
        self._outbox.write(effect.id)
        if isinstance(effect, Persist):
            self.log.append(effect.record)
        else:
            self.log.replace(effect.records)
        self._look_at_triggers(effect)

    def _perform(self, effect: Send | Reply | Note) -> None:
        if isinstance(effect, Note):
            self.note(self._stepped, effect)
        elif isinstance(effect, Reply):
            self.send(effect.dest, {**effect.body, "in_reply_to": effect.msg_id})
        elif effect.dest == self.node.name:
            self._to_itself.append(frozen(effect.body))
        else:
            self.send(effect.dest, effect.body)
        self._look_at_triggers(effect)

    def _look_at_triggers(self, effect: Effect) -> None:
        trigger = self.triggers.performed(effect)
        if trigger is not None:
            self.stop(trigger, effect)
