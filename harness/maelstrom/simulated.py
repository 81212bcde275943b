"""A Maelstrom program in Python as a simulated node: its standard input and output are the network.

`systems/program_protocol.py` describes how it starts.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.contract import Body, Effect, Event, Json, Now, Received, Reply
from splitbrain.systems.program_protocol import (
    PEER_HOLD_SECONDS,
    Conversation,
    Message,
    ProgramError,
    is_client,
)
from splitbrain.systems.service import Service
from splitbrain.systems.service.refusals import stop
from splitbrain.systems.shortening import beginning_of

from ..backends.sim.programs import SOURCE

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.systems.node import Request

SERVICES = ("lin-kv", "seq-kv", "lww-kv", "lin-tso")
TYPE = "@type"
"""The field that keeps the original `type` of a message body if that is missing or not a string.

It holds a list of that one value, or an empty list if the body had no `type`.
"""


class MaelstromNode(Service):
    """Runs `script`. A subclass is made for each program and workload."""

    script: ClassVar[Path]
    arguments: ClassVar[tuple[str, ...]]
    unbuffered: ClassVar[bool]
    setup_requests: ClassVar[Sequence[Body]]

    def main(self) -> None:
        if self.unbuffered:
            sys.stdout = self.process.files.open(1, "w", 0)
        self.run_script(self.script, *self.arguments)

    def setup(self) -> None:
        self._unknown: set[str] = set()

    def started(self) -> None:
        super().started()
        stdin = self.process.files.stdin.data
        self._conversation = Conversation(self.name, self.hosts, self.setup_requests, stdin.extend)
        self.timer("peers_admitted", delay=PEER_HOLD_SECONDS)
        self.timer("init_overdue", delay=self.settings.get("init_timeout", 10))

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Never called: `step` gives all messages to the program."""

    def step(self, event: Event, now: Now) -> list[Effect]:
        if type(event) is Received:
            event = Received(self.name, {"type": "input", "sender": event.src, "body": event.body})
        return super().step(event, now)

    # Its input

    def on_input(self, _src: str, sender: str, body: Body) -> None:
        own = {name: value for name, value in body.items() if name not in (SOURCE, TYPE)}
        if TYPE in body:
            del own["type"]
            own.update(zip(["type"], body[TYPE], strict=False))
        message = Message(body.get(SOURCE, sender), self.name, own)
        if sender in self._member_names or sender in SERVICES:
            self._conversation.receive(self._conversation.line(message))
        else:
            self._conversation.request(message)

    def when_peers_admitted(self) -> None:
        self._conversation.admit_peers()

    def when_init_overdue(self) -> None:
        # A program that has sent to a peer may be waiting for it through a fault.
        if not self._conversation.has_sent:
            kind = self._conversation.awaited
            stop(f"{self.name} did not answer `{kind}`. Flush standard output after each line")

    # Its output

    def printed(self, line: bytes) -> None:
        if self.process.scheduler.killed:
            return
        awaited = self._conversation.awaited
        try:
            message = self._conversation.read(line)
        except ProgramError as error:
            stop(str(error))
        if message is not None:
            self._route(message)
        elif awaited and not self._conversation.awaited:
            self.cancel("peers_admitted")
            self.cancel("init_overdue")

    def _route(self, message: Message) -> None:
        dest = message.dest
        body = dict(message.body)
        if type(body.get("type")) is not str:
            body |= {"type": "message", TYPE: [body["type"]] if "type" in body else []}
        if message.src != self.name and not is_client(dest):
            body[SOURCE] = message.src
        if dest in self._member_names:
            self.process.send(dest, body)
        elif dest in SERVICES or is_client(dest):
            self.effects.append(Reply(dest, body.get("in_reply_to"), body, self.awaited_record()))  # type: ignore[arg-type]  # it may be anything
        elif dest not in self._unknown:
            self._unknown.add(dest)
            why = f"there is no node or service {beginning_of(dest, 80)!r}"
            self.process.note("dropped", message=body["type"], src=message.src, why=why)
