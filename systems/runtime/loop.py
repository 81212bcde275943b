"""The event loop of a node process, including trigger handling.

One turn reads every ready socket, steps the node for each line, fires due timers, and syncs the node's
records. Effects that don't wait for the disk leave before the sync, the rest after it. Notes always reach
`notes.jsonl` before messages reach the sockets, so the notes cover everything that other processes have seen.
"""

from __future__ import annotations

import os
import selectors
import time
from selectors import EVENT_READ
from typing import TYPE_CHECKING

from ..contract import SECOND, BaseNode, Body, Effect, Json, Note
from ..outbox import label
from ..program import Program
from ..shortening import beginning_of
from .clock import date, read_clock, readings
from .connections import ClientPort, Links, PeerPort
from .driver import Driver
from .log import DISK, DISK_REPLACED, DiskError, Log
from .notes_file import NotesFile
from .sockets import Sockets
from .triggers import Triggers

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .config import Config
    from .control import CommandChannel

DRAIN_SECONDS = 0.25
"""Seconds that a triggered node gives slow readers to take the messages that precede its stop."""


class Runtime:
    """Connects a node to its log, sockets and control channel."""

    def __init__(
        self,
        node: BaseNode,
        config: Config,
        control: CommandChannel,
        log: Callable[[str], None],
    ) -> None:
        """Recover the log and listen; the node is started by `run`.

        Raises:
            DiskError: the log is corrupt or the disk failed.
            OSError: the host can't be listened on, or the node's program can't be started.
        """
        self._config = config
        self._control = control
        self._log = log
        self._triggers = Triggers()
        settings = config.me.settings
        disk = config.directory / DISK
        disk.mkdir(parents=True, exist_ok=True)
        node.has_original_disk = not (config.directory / DISK_REPLACED).exists()
        self._notes = NotesFile(config.directory)
        self._wal = Log(
            disk,
            fsync=bool(settings.get("fsync", True)),
            delay=float(settings.get("sync_delay", 0.0)),
        )
        self._sockets = Sockets()
        self._driver = Driver(
            node,
            self._wal,
            now=read_clock,
            date=date,
            send=self._send,
            note=self._noted,
            flush=self._flush,
            triggers=self._triggers,
            stop=self._stop_at,
            known_repeats=self._notes.known_repeats() if config.omits_repeats else None,
        )
        program = node if isinstance(node, Program) else None
        if program or hasattr(node, "run_main"):  # or a `Service`, which is slow to import
            output = program.launch(disk) if program else node.launch(config, disk)  # type: ignore[attr-defined]  # as above
            self._sockets.selector.register(
                output, selectors.EVENT_READ, lambda _: self._driver.wake("output")
            )
        self._links = Links(self._sockets, config.name, config.peers, config.token)
        if program:  # Maelstrom's network loses nothing at the start, and programs rely on it
            self._links.keep_early()
        client_port, peer_port = config.ports
        self._peer_port = PeerPort(
            self._sockets,
            address=(config.host, peer_port),
            me=config.name,
            peers=config.peers,
            token=config.token,
            deliver=self._driver.receive,
            probed=lambda src, probe: control.report("probed", {"id": probe, "src": src}),
            closed=self._closed,
        )
        self._client_port = ClientPort(
            self._sockets,
            address=(config.host, client_port),
            me=config.name,
            peers=config.peers,
            token=config.token,
            deliver=self._driver.receive,
            closed=self._closed,
        )
        # A client that has timed out connects again before the node has seen its old connection end.
        self._client_port.max_connections += 2 * config.clients
        self._client_port.max_without_hello += 2 * config.clients

    def wake_on(self, pipe: int) -> None:
        """End each wait for events when something is written to a pipe."""
        self._sockets.selector.register(pipe, EVENT_READ, lambda _mask: os.read(pipe, 1))

    def run(self) -> None:
        """Start the node and drive it until the process is told to end (SystemExit).

        Raises:
            DiskError: the disk failed.
        """
        self._start()
        # First, so that a trigger armed before a message was sent is armed when it arrives.
        self._sockets.serve_first(self._control.commands, self._commanded)
        if self._control.buffered:
            self._commanded(0)
        while True:
            self._sockets.poll(self._patience())
            self._links.tend(time.monotonic_ns())
            self._driver.finish_turn()
            self._flush()

    def _start(self) -> None:
        recovered = self._wal.recovered
        torn = recovered.torn
        self._note(
            "started", {"pid": os.getpid(), "records": len(recovered.records), "torn": torn is not None}
        )
        if torn is not None:
            self._log(f"dropped a torn record at byte {recovered.size} of the log: it was never synced")
            self._note("torn-tail-dropped", {"at": recovered.size, "text": beginning_of(torn, 200)})
        self._driver.start(recovered.records, torn, self._config.seed)
        self._flush()
        if self._driver.known_repeats:
            self._notes.keep_known_repeats(self._driver.known_repeats)
        ports = {"client": self._client_port.port, "peer": self._peer_port.port}
        self._control.report("ready", {**ports, "torn": torn is not None})
        self._control.flush()

    def _patience(self) -> float | None:
        """Return the seconds until the next timer or link is due, or None if none is."""
        dues = [due for due in (self._driver.due(), self._links.due()) if due is not None]
        return max(0, min(dues) - time.monotonic_ns()) / SECOND if dues else None

    def _flush(self) -> None:
        try:
            self._notes.flush()
        except OSError as error:
            name = self._config.name
            raise DiskError(
                f"The notes of {name} can't be written: {error.strerror}; make room and run again."
            ) from error
        self._control.flush()
        self._sockets.flush()

    def _send(self, dest: str, body: Body) -> None:
        if dest in self._links:
            self._links.send(dest, body)
        else:
            self._client_port.send(dest, body)

    def _note(self, kind: str, fields: Mapping[str, Json]) -> None:
        self._noted(date(read_clock()), Note(kind, fields))

    def _closed(self, why: str, count: int) -> None:
        """Log and note a connection that broke or was closed for invalid input."""
        self._log(why)
        self._note("closed", {"why": why, "count": count})

    def _noted(self, instant: int, note: Note) -> None:
        self._notes.add(instant, note)
        if note.kind in self._config.watch:
            self._control.report("note", {"kind": note.kind, "fields": note.fields})

    def _stop_at(self, trigger: str, effect: Effect) -> None:
        """Suspend the node at a fault's trigger, until its supervisor lets it go on.

        The notes and messages up to the triggering effect are sent first.
        """
        self._notes.flush()
        self._sockets.drain(DRAIN_SECONDS)
        self._control.report("triggered", {"trigger": trigger, "effect": label(effect)})
        self._control.flush()
        resumed = False
        while not resumed:
            for command in self._control.receive():
                resumed = resumed or "resume" in command
                self._obey(command)

    def _commanded(self, _mask: int) -> None:
        for command in self._control.receive():
            self._obey(command)

    def _obey(self, command: Mapping[str, Json]) -> None:
        try:
            if "stop" in command:
                raise SystemExit(0)
            if "arm" in command:
                order = command["arm"]
                self._triggers.arm(
                    order["trigger"], order["effect"], order.get("where", {}), int(order.get("skip", 0))
                )
            elif "disarm" in command:
                self._triggers.disarm(command["disarm"])
            elif "probe" in command:
                self._links.probe(command["probe"]["dest"], command["probe"]["id"])
            elif "clock" in command:
                self._control.report("clock", {"id": command["clock"], **readings()})
            elif "resume" not in command:
                self._log(f"control line ignored: {sorted(command)} is no command")
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            self._log(f"control line ignored: {error!r} in {command}")
