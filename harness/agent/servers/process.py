"""A node that is an unmodified server: signals go to all of its processes, and come back with evidence."""

from __future__ import annotations

import os
import shlex
import signal
from functools import partial
from typing import TYPE_CHECKING, Any

from .. import process_tree
from ..node_process import NodeProcess

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from ..node_process import Incarnation
    from .devices import ServerDevices


class ServerProcess(NodeProcess):
    """The incarnations of one server. Each is a launcher (`launcher.py`) and its descendants."""

    devices: ServerDevices

    def __init__(
        self,
        name: str,
        directory: Path,
        command: Sequence[str],
        config: Mapping[str, Any],
        *,
        seed: int,
        devices: ServerDevices,
    ) -> None:
        super().__init__(name, directory, command, config, seed=seed, devices=devices)
        self.start_seconds = config["startup"]
        self.running = ""
        """The command that the launcher started last: one of the set-up, or the server."""
        self.program: dict[str, str] = {}
        """The path and version of the server, once a launcher has reported them."""
        self._was_up = False
        self._evidence: dict[str, Any] = {}

    def start(
        self, selector: selectors.BaseSelector, on_message: Callable[[dict[str, Any]], None]
    ) -> Incarnation:
        """Start the next incarnation; the node is set up first if its disk is new."""

        def heard(message: dict[str, Any]) -> None:
            self.running = message.get("running", self.running)
            self.program = message.get("program", self.program)
            if "set_up" in message:
                self.devices.blank = False
                self.devices.tell_disk("sync")  # or a power cut would take the installation with it
            self._was_up |= "ready" in message
            on_message(message)

        self._config |= {
            "identify": not self.program,
            "set_up": self.devices.blank,
            "command": self._config["restart" if self._was_up else "start"],
            "clock": self.devices.clock_environment,
        }
        self.running = shlex.join(self._config["command"])
        return super().start(selector, heard)

    def signal(self, number: signal.Signals) -> None:
        """Stop, resume or kill every process of the server, and then its launcher."""
        if self.incarnation is None:
            return
        launcher = self.incarnation.pid
        if number == signal.SIGSTOP:
            tree, running = process_tree.stop(launcher, partial(self.devices.tell_disk, "resume"))
            self._evidence = {"processes": len(tree)} | ({"stopped": False} if running else {})
        elif number == signal.SIGCONT:
            self._evidence = {"processes": len(process_tree.resume(launcher))}
        elif process_tree.descendants(launcher):
            os.kill(launcher, signal.SIGSTOP)  # or it would report the server's death as a crash
            tree = process_tree.kill(launcher, partial(self.devices.tell_disk, "killed"))
            self._evidence = {"processes": len(tree)}
        super().signal(number)

    def evidence(self) -> dict[str, Any]:
        """Return how many of the server's processes the last signal reached."""
        return self._evidence

    def overdue(self) -> str:
        """Say that the port did not open."""
        where = f"{self._config['address']}:{self._config['port']}"
        return f"nothing listened on {where} within {self.start_seconds:g} s"
