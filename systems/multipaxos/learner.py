"""The learner role of a server (Lamport 2001, sections 2.3 and 3), which applies chosen commands in order.

The leader learns first and informs the others. A server that is behind the leader asks for the missed slots.
A learned command is written to the log, and applied once all earlier slots are. One that lies far beyond a
gap waits in memory (`far_ahead`) instead.

A command is [client, msg_id, operation, time], or null for a no-op. Its first two fields name it in notes. A
client that gets no answer retries, so one request may be chosen for two slots. It is applied only in the
first.

`persist("chosen")` writes a record and calls `wrote_chosen`, which a restart calls again. `on_TYPE` handles a
message, and `end_step` runs after each event. A note reports an event to the harness. With `after=None`, a
message or a note doesn't wait for the disk.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from .. import KeyValueMachine, Node
from ..json_text import first_batch

if TYPE_CHECKING:
    from .. import Json, Request
    from ..contract import Body
    from ..state_machine import StateMachine

MAX_CATCH_UP_COMMANDS = 100
"""The most commands in one catch-up message."""
MAX_SLOTS_AHEAD = 20
"""How many slots a leader may be ahead of those whose commands were carried out: the paper's alpha."""
MAX_FAR_AHEAD = 100_000
"""The most commands that a server keeps in memory while it waits for earlier ones."""


class Learner(Node):
    """Holds a replica of the state machine."""

    machine: ClassVar[type[StateMachine]] = KeyValueMachine
    """The replicated state machine."""

    def setup(self) -> None:
        super().setup()
        self.state = self.machine()
        self.chosen: dict[int, Json] = {}
        self.far_ahead: dict[int, Json] = {}  # chosen commands that don't fit in the log yet
        self.done = 0  # the commands of all slots up to this one were carried out
        self.compacted = 0  # a snapshot has replaced the commands of all slots up to this one
        self.answers: dict[str, tuple[int, Body]] = {}  # client -> its last request, and the answer
        self.waiting: dict[int, Request] = {}  # slot -> the request to answer once its command is applied

    def learn(self, slot: int, command: Json) -> None:
        """Persist a chosen command. Nothing waits for this write: a majority has it on disk."""
        if slot <= self.compacted or slot in self.chosen:
            return
        if self.fits_in_log(slot):
            self.far_ahead.pop(slot, None)
            self.persist("chosen", slot=slot, command=command)
        elif len(self.far_ahead) < MAX_FAR_AHEAD:
            self.far_ahead[slot] = command

    def fits_in_log(self, slot: int) -> bool:
        """Return whether a slot is near enough to the applied ones to be written to the log.

        Compaction removes only applied slots, so records far beyond a gap would let the log grow unbounded.
        """
        threshold = self.settings.get("compact_after")
        return type(threshold) is not int or slot <= self.done + threshold + MAX_SLOTS_AHEAD

    def end_step(self) -> None:
        """Log and apply the chosen commands that were buffered in memory, once the gap before them closes."""
        while self.done + 1 in self.far_ahead:
            slot = self.done + 1
            self.learn(slot, self.far_ahead.pop(slot))

    def wrote_chosen(self, slot: int, command: Json) -> None:
        self.chosen[slot] = command
        self.note("chosen", slot=slot, value=command and command[:2], after=None)
        self.apply_chosen()

    def apply_chosen(self) -> None:
        """Apply all commands that are ready."""
        while (following := self.next_to_do()) is not None:
            self.done = following
            self.carry_out(following, self.chosen[following])

    def next_to_do(self) -> int | None:
        """Return the next slot to apply, or None if there is a gap."""
        return self.done + 1 if self.done + 1 in self.chosen else None

    def carry_out(self, slot: int, command: Json) -> None:
        """Apply a command unless it is a duplicate, and answer the request that waits for this slot."""
        self.note("applied", slot=slot, value=command and command[:2], after=None)
        if command is not None:
            client, msg_id, operation, time = command
            if not self.was_done(client, msg_id):
                self.answers[client] = msg_id, self.state.apply(operation, time)
        request = self.waiting.pop(slot, None)
        if request is None:
            return
        if command is not None and command[:2] == [request.client, request.msg_id]:
            self.answer_again(request)
        else:
            self.redirect(request)  # another leader's command took the slot, so the client may retry

    def was_done(self, client: str, msg_id: int) -> bool:
        return client in self.answers and msg_id <= self.answers[client][0]

    def answer_again(self, request: Request) -> None:
        """Send the cached answer to a client's last request. Ignore older requests."""
        msg_id, answer = self.answers[request.client]
        if msg_id == request.msg_id:
            self.reply(request, answer, after=None)

    # Catching up.

    def catch_up(self, src: str, done: int) -> None:
        """Ask a server that is ahead for the missed commands."""
        if done > self.done:
            self.send(src, "missed", first=self.done + 1)

    def on_missed(self, src: str, first: int) -> None:
        """Send a server that is behind a batch of the chosen commands, from the slot `first` on."""
        end = min(first + MAX_CATCH_UP_COMMANDS, self.done + 1)
        commands = [self.chosen[slot] for slot in range(first, end)]
        self.send(src, "chosen", after=None, first=first, commands=first_batch(commands))

    def on_chosen(self, src: str, first: int, commands: list[Json]) -> None:
        """Learn the commands of some slots from another server."""
        for slot, command in enumerate(commands, start=first):
            self.learn(slot, command)
