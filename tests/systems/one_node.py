"""One node of a system without the others: a test stands in the place of its disk, its clock and its peers.

What waits for the disk leaves as it does in a real process and in simulation, through the same outbox; only
the test decides when the disk syncs.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import (
    SECOND,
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
from splitbrain.systems.json_text import frozen
from splitbrain.systems.outbox import Outbox
from splitbrain.systems.system import node_classes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.system import System


class OneNode:
    """The member `name` of a system, in one life; `kill` and `power_cut` return it in the next."""

    def __init__(
        self,
        system: type[System],
        name: str = "n1",
        *bugs: str,
        log: Sequence[str] = (),
        torn: str | None = None,
        settings: Any = None,
    ) -> None:
        self.made_of = (system, name, *bugs)
        self.settings = settings
        members = system.members(settings=settings)
        me = next(each for each in members if each.name == name)
        self.node: Any = node_classes(system, bugs)[me.role](me, members)
        self.node.has_original_disk = True
        self.log = list(log)
        """The records as text, durable or not."""
        self.durable = len(self.log)
        self.sent: list[tuple[str, dict[str, Any]]] = []
        self.replies: list[tuple[str, int, dict[str, Any]]] = []
        self.notes: list[tuple[str, dict[str, Any]]] = []
        self.timers: dict[str, int] = {}
        self.time = 0
        self.outbox = Outbox(frozen)
        self.tell(Started(tuple(json.loads(record) for record in self.log), torn, 1))

    def tell(self, event: Any) -> OneNode:
        """Let the node take an event, and carry out what it asks for."""
        for effect in self.node.step(event, Now(self.time, self.time)):
            if isinstance(effect, Persist):
                self.outbox.write(effect.id)
                self.log.append(effect.record)
            elif isinstance(effect, Replace):
                self.outbox.write(effect.id)
                self.log[:] = effect.records
            elif isinstance(effect, SetTimer):
                self.timers[effect.name] = self.time + effect.delay
            elif isinstance(effect, CancelTimer):
                self.timers.pop(effect.name, None)
            elif not self.outbox.holds(effect):
                self.leave(effect)
        return self

    def leave(self, effect: Any) -> None:
        if isinstance(effect, Send):
            self.sent.append((effect.dest, dict(effect.body)))
        elif isinstance(effect, Reply):
            self.replies.append((effect.dest, effect.msg_id, dict(effect.body)))
        elif isinstance(effect, Note):
            self.notes.append((effect.kind, dict(effect.fields)))

    def hear(self, src: str, kind: str, **fields: Any) -> OneNode:
        """Receive a message."""
        return self.tell(Received(src, {"type": kind, **fields}))

    def sync(self) -> OneNode:
        """Make everything durable that was written."""
        self.durable = len(self.log)
        newest = self.outbox.written
        if newest > self.outbox.durable:
            self.outbox.sync(newest)
            while self.outbox.free:
                self.leave(self.outbox.free.popleft())
            self.tell(Persisted(newest))
        return self

    def wait(self, seconds: float) -> OneNode:
        """Let time pass, with every timer that runs out in it."""
        until = self.time + int(seconds * SECOND)
        while due := [(at, name) for name, at in self.timers.items() if at <= until]:
            self.time, name = min(due)
            del self.timers[name]
            self.tell(TimerFired(name))
        self.time = until
        return self

    def kill(self) -> OneNode:
        """Lose the process, and nothing that it wrote."""
        return self.next_life(self.log)

    def power_cut(self) -> OneNode:
        """Lose the process and all that was not synced."""
        return self.next_life(self.log[: self.durable])

    def next_life(self, log: Sequence[str], torn: str | None = None) -> OneNode:
        return OneNode(*self.made_of, log=log, torn=torn, settings=self.settings)
