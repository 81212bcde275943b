"""The process of a node that is a Maelstrom program: start-up, input and output.

The site's `config` has the "names" of all nodes, the "setup" requests that follow `init`, the "latency" in
seconds and its "distribution", whether the workload is "strict" about error 10, the "token" for
connections, and whether the executable "is_shipped" in the archive.

A program that breaks the protocol or does not support the workload has not crashed. The run has tested
nothing, so it is aborted and ends undecided.
"""

from __future__ import annotations

import os
import signal
from collections import deque
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import Note, Send
from splitbrain.systems.program import spawn
from splitbrain.systems.program_protocol import PEER_HOLD_SECONDS, Conversation, Message, ProgramError
from splitbrain.systems.runtime.log import DISK
from splitbrain.systems.runtime.notes_file import NotesFile
from splitbrain.systems.runtime.streams import LOOPBACK
from splitbrain.systems.runtime.triggers import Triggers
from splitbrain.systems.runtime.wire import MAX_PEER_LINE_BYTES
from splitbrain.systems.shortening import beginning_of

from ..json_pipe import JsonPipe
from ..network.host_links import EVERYWHERE
from ..network.link_policy import MAX_QUEUED_BYTES
from ..node_process import Incarnation, NodeProcess, with_log
from .clients import Clients
from .network import Network
from .relay import Relay

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Mapping

    from ..devices import NodeDevices
    from ..launch import Launch, Site


MAX_UNKNOWN_DESTINATIONS = 8
"""How many unknown destinations are noted."""

UNSUPPORTED = "The program does not seem to support this workload."


def deploy(site: Site) -> tuple[Network, Mapping[str, NodeProcess]]:
    """Return the network and the programs of a site. Raises OSError if it can't have the run's faults."""
    config, loop = site.config, site.loop
    programs: dict[str, ProgramProcess] = {}

    def unsupported(node: str, kind: str) -> None:
        if config["strict"]:
            sentence = f"{node} answered `{kind}` with error 10 (not supported). {UNSUPPORTED}"
            site.tell({"aborted": {"sentence": sentence, "log": ""}})

    clients = Clients(
        loop.selector,
        config["token"],
        lambda sent: programs[sent.dest].conversation.request(sent),
        unsupported,
    )
    network = Network(
        loop.clock,
        seed=site.seed,
        latency=config["latency"],
        distribution=config["distribution"],
        to_client=clients.reply,
    )
    network.probed = lambda src, node, number: site.tell({"probed": {"node": node, "src": src, "id": number}})
    devices = site.equip({name: Path(site.directory, name, DISK) for name in site.launches}, network)
    for name, launch in site.launches.items():
        programs[name] = network.nodes[name] = ProgramProcess(site, launch, devices[name], network, clients)
    if site.addresses is not None:
        network.span(Relay(loop, site.addresses, programs, config["token"], network.relayed), config["names"])
    return network, programs


class _Pipe(JsonPipe):
    """A program's standard input and output. `take` gets its lines as they are."""

    take: Callable[[list[bytes]], None]

    @property
    def unfinished(self) -> bytes:
        """What the program printed after its last newline."""
        return self._partial

    @property
    def unread(self) -> int:
        """Bytes that wait for room in the program's input."""
        return len(self._buffer)

    def _take(self, lines: list[bytes]) -> None:
        self.take(lines)


class ProgramProcess(NodeProcess):
    """A program that can be started, signalled and restarted."""

    def __init__(
        self, site: Site, launch: Launch, devices: NodeDevices, network: Network, clients: Clients
    ) -> None:
        super().__init__(site, launch, devices, {})
        self._command = tuple(launch["start"])
        self._network = network
        self._clients = clients
        self._address = (
            (LOOPBACK, 0) if site.addresses is None else (EVERYWHERE, site.addresses[self.name][1])
        )
        self.complaint = ""
        """How the current or last incarnation broke the protocol."""
        self.conversation: Conversation
        """The protocol state of the current or last incarnation."""
        self.unserved: str | None = None
        """The type of a request that was pending at the last exit, and that no node had ever served."""
        self._input: list[bytes] = []
        self._output: deque[bytes] = deque()
        self._triggers = Triggers()
        self._triggered = False
        self._unknown: set[str] = set()

    # Its process

    def start(
        self, selector: selectors.BaseSelector, on_message: Callable[[dict[str, Any]], None]
    ) -> Incarnation:
        """Start the next incarnation and send it `init`. Raises OSError if the process can't be created."""
        self.devices.begin_incarnation()
        (self.directory / DISK).mkdir(parents=True, exist_ok=True)
        with self.log.open("ab") as log:
            log_start = log.tell()
            environment = {**os.environ, **self.devices.environment}
            try:
                process = spawn(
                    self._command, self.directory / DISK, stderr=log, env=environment, process_group=0
                )
            except OSError as error:
                self.complaint = f"{self.name} can't be started as {self._command[0]}: {error.strerror}."
                raise
        process.returncode = 0  # the supervisor reaps it, so Popen must not
        assert process.stdin is not None
        assert process.stdout is not None
        with process.stdin, process.stdout:
            ends = os.dup(process.stdout.fileno()), os.dup(process.stdin.fileno())
        self._pipe = _Pipe(selector, *ends, on_message, lambda: None)
        self._pipe.take = self._take
        incarnation = self.incarnation = Incarnation(process.pid, self._pipe, log_start)
        self.last_pid = process.pid
        self._report = on_message
        self.complaint = ""
        self._triggered = False
        self._triggers = Triggers()
        for trigger in self.armed.values():
            self._triggers.arm(**trigger)
        self._note("started", {"pid": process.pid})
        talk = self.conversation = Conversation(
            self.name, self._config["names"], self._config["setup"], self._input.append, self._network.ids
        )
        self._site.loop.after(
            PEER_HOLD_SECONDS, lambda: talk.admit_peers() if self.incarnation is incarnation else None
        )
        return incarnation

    def reaped(self) -> Incarnation:
        """Route the incarnation's remaining output, note its messages, and close its port."""
        incarnation = super().reaped()
        self.unserved = self._clients.never_served(self.name)
        self._clients.close(self.name)
        self._input.clear()
        self._output.clear()
        self._note("routed", {"messages": self._network.messages.pop(self.name, 0)})
        return incarnation

    def tell(self, message: dict[str, Any]) -> bool:
        """Carry out a control message for the program; return whether that was possible."""
        if self.incarnation is None:
            return False
        match message:
            case {"arm": trigger}:
                self._triggers.arm(**trigger)
            case {"disarm": name}:
                self._triggers.disarm(name)
            case {"resume": _}:
                self._triggered = False
                self._take([])
            case {"probe": {"id": number, "dest": dest}}:
                self._network.probe(self.name, dest, number)
            case _:
                return False
        return True

    # Its input

    def receive(self, lines: bytes) -> None:
        """Take messages of other nodes or of services. They are lost if it is down or does not read."""
        if self.incarnation is not None and self._pipe.unread < MAX_QUEUED_BYTES:
            self.conversation.receive(lines)

    def flush(self) -> None:
        """Write what was gathered in this turn, with one system call."""
        if self._input and not self._triggered:
            self._pipe.send(b"".join(self._input))
            self._input.clear()

    # Its failures

    def overdue(self, incarnation: Incarnation) -> None:
        """Record which request the program has not answered, and the likely reason."""
        del incarnation
        kind = self.conversation.awaited
        advice = "End each message with a newline." if self._pipe.unfinished else ""
        advice = advice or (
            "" if self.conversation.lines_printed else "Flush standard output after each message."
        )
        sentence = (
            f"{self.name} did not answer `{kind}` with `{kind}_ok` within {self.launch['startup']:g} s."
        )
        self.complaint = self.complaint or f"{sentence} {advice}".strip()

    def failed_start(self, status: str, log: str, error: str) -> dict[str, Any]:
        """Return the message for the controller about a program that ended before the run began.

        Failing at `init` is the user's mistake. Failing at a later request means that the program doesn't
        support this workload.
        """
        waiting = self.conversation.awaited if self.last_pid else None
        before = f" before it answered `{waiting}`" if waiting else ""
        sentence = self.complaint or error or f"{self.name} ended with {status}{before}."
        if waiting in (None, "init"):
            return {"refused": {"sentence": with_log(sentence, log) if log else sentence, "blame": "user"}}
        return {"aborted": {"sentence": f"{sentence} {UNSUPPORTED}", "log": log}}

    def breach(self, status: str, error: str) -> str:
        """Return why the program's exit aborts the run instead of counting as a crash, or "".

        Either it broke Maelstrom's protocol, or it died of a type of request that no node has ever served.
        """
        if self.complaint or error or not self.unserved:
            return self.complaint
        return (
            f"{self.name} ended with {status} when it got `{self.unserved}`, which no node has answered yet. "
            f"{UNSUPPORTED}"
        )

    # Its output

    def _take(self, lines: list[bytes]) -> None:
        self._output += lines
        while self._output and not self._triggered and not self.complaint:
            awaited = self.conversation.awaited
            try:
                message = self.conversation.read(self._output.popleft())
            except ProgramError as error:
                self._reject(f"{error}.")
                return
            if message is not None:
                self._route(message)
            elif awaited and not self.conversation.awaited:
                self._report({"ready": {"client": self._clients.listen(self.name, self._address), "peer": 0}})
        if len(self._pipe.unfinished) > MAX_PEER_LINE_BYTES:
            self._reject(f"{self.name} printed more than {MAX_PEER_LINE_BYTES >> 20} MiB without a newline.")

    def _route(self, message: Message) -> None:
        if not self._network.send(self.name, message):
            self._undeliverable(message)
        elif self._triggers.armed and isinstance(message.body.get("type"), str):
            fired = self._triggers.performed(Send(message.dest, message.body))
            if fired is not None:
                # The program runs on, but nothing leaves or reaches it until it is released or killed.
                self._triggered = True
                self._report({"triggered": {"trigger": fired, "effect": f"send {message.body['type']}"}})

    def _undeliverable(self, message: Message) -> None:
        if message.dest not in self._unknown and len(self._unknown) < MAX_UNKNOWN_DESTINATIONS:
            self._unknown.add(message.dest)
            why = f"there is no node or service {beginning_of(message.dest, 80)!r}"
            self._note("dropped", {"message": message.body.get("type"), "src": message.src, "why": why})

    def _reject(self, sentence: str) -> None:
        """End a program that broke the protocol."""
        self.complaint = self.complaint or sentence
        self.signal(signal.SIGKILL)

    def _note(self, kind: str, fields: Mapping[str, Any]) -> None:
        notes = NotesFile(self.directory)
        try:
            notes.add(self._site.loop.clock(), Note(kind, fields))
            notes.flush()
        finally:
            notes.close()
