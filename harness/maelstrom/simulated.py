"""A Maelstrom program in Python as a simulated node: its standard input and output are the network.

It starts as it does on processes (`agent/programs/process.py`): `init`, then the workload's set-up requests.
Clients wait until it has answered those. Peers wait too, but only until it talks to one, or for a second.
"""

from __future__ import annotations

import sys
from collections import deque
from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.contract import Received, Reply
from splitbrain.systems.errors import NOT_SUPPORTED
from splitbrain.systems.json_text import encode
from splitbrain.systems.program import Message, ProgramError, init_request, is_client, read_message
from splitbrain.systems.service import Service
from splitbrain.systems.service.refusals import stop

from ..agent.programs.process import PEERS_WAIT, STARTER
from ..backends.sim.programs import SOURCE

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.systems.contract import Body, Effect, Event, Json, Now
    from splitbrain.systems.node import Request

SERVICES = ("lin-kv", "seq-kv", "lww-kv", "lin-tso")
TYPE = "@type"
"""The field that has a body's own `type`, in a list, where that is not a string; empty if it has none."""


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
        self._starting = deque([init_request(self.name, list(self.hosts)), *self.setup_requests])
        self._held_requests: list[Message] = []
        self._held_messages: list[Message] | None = []
        self._lines = 0
        self._has_printed = False
        self._unknown: set[str] = set()

    def started(self) -> None:
        super().started()
        self._ask()
        self.timer("peers_admitted", delay=PEERS_WAIT)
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
        if self._starting and sender not in self._names and sender not in SERVICES:
            self._held_requests.append(message)
        elif self._held_messages is not None:
            self._held_messages.append(message)
        else:
            self._feed(message)

    def _feed(self, *messages: Message) -> None:
        for message in messages:
            self._lines += 1
            self.process.files.stdin.data += message.line(self._lines)

    def _ask(self) -> None:
        number = len(self.setup_requests) + 2 - len(self._starting)
        self._feed(Message(STARTER, self.name, {**self._starting[0], "msg_id": number}))

    def when_peers_admitted(self) -> None:
        self._feed(*self._held_messages or ())
        self._held_messages = None

    def when_init_overdue(self) -> None:
        # One that has talked to a peer may be waiting for it through a fault.
        if self._starting and not self._has_printed:
            kind = self._starting[0]["type"]
            stop(f"{self.name} did not answer `{kind}`. Flush standard output after each line")

    # Its output

    def printed(self, line: bytes) -> None:
        if self.process.scheduler.killed:
            return
        try:
            message = read_message(line, self.name)
        except ProgramError as error:
            stop(f"{self.name} printed {error}")
        if message is None:
            return
        if message.dest != STARTER:
            self._has_printed = True
            self.when_peers_admitted()
            self._route(message)
        elif self._starting:
            self._answered(message.body)

    def _answered(self, body: Body) -> None:
        kind = self._starting[0]["type"]
        if body.get("type") == f"{kind}_ok":
            self._starting.popleft()
            if self._starting:
                self._ask()
                return
            self.when_peers_admitted()
            self._feed(*self._held_requests)
            self.cancel("peers_admitted")
            self.cancel("init_overdue")
        elif body.get("type") != "init_ok":  # some programs send it twice
            hint = ". Is it written for this workload" if body.get("code") == NOT_SUPPORTED else ""
            stop(f"{self.name} answered `{kind}` with {encode(body)[:200]}; expected `{kind}_ok`{hint}")

    def _route(self, message: Message) -> None:
        dest, body = message.dest, dict(message.body)
        if type(body.get("type")) is not str:
            body |= {"type": "message", TYPE: [body["type"]] if "type" in body else []}
        if message.src != self.name and not is_client(dest):
            body[SOURCE] = message.src
        if dest in self._names:
            self.process.send(dest, body)
        elif dest in SERVICES or is_client(dest):
            self.effects.append(Reply(dest, body.get("in_reply_to"), body, self.awaited_record()))  # type: ignore[arg-type]  # it may be anything
        elif dest not in self._unknown:
            self._unknown.add(dest)
            why = f"there is no node or service {dest[:80]!r}"
            self.process.note("dropped", message=body["type"], src=message.src, why=why)
