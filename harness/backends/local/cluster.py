"""The `Backend` for real processes on this machine.

It uses one agent, a child of this process, and a proxy on every directed link. Nodes work directly in the run
directory, so their files are kept however the run ends.
"""

from __future__ import annotations

import os
import subprocess
import sys
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND
from splitbrain.systems.runtime.streams import LOOPBACK

from ...agent.archive import build_archive
from ...agent.json_pipe import JsonPipe
from ...errors import HarnessError
from ..process_cluster import ProcessCluster, with_log

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.systems.contract import Member

    from ...plugins.registry import Shipment

CLOSE_SECONDS = 5.0
HERE = "localhost"


class LocalCluster(ProcessCluster):
    """A cluster of processes on loopback. `python` runs the nodes; see `ProcessCluster` for the rest."""

    supervisor_arguments: tuple[str, ...] = ()
    """Arguments that select the supervisor in the agent's archive."""

    def __init__(
        self,
        system: Shipment,
        members: Sequence[Member],
        *,
        directory: Path,
        python: str = sys.executable,
        **options: Any,
    ) -> None:
        homes = dict.fromkeys((each.name for each in members), HERE)
        super().__init__(system, members, homes=homes, directory=directory, **options)
        self._archive = directory.resolve() / "agent.pyz"
        self._python = python
        self._supervisor: subprocess.Popen[bytes] | None = None
        self._ended = False

    def _deploy(self) -> None:
        try:
            self._directory.mkdir(parents=True, exist_ok=True)
            build_archive(self._archive, self._source, self._siblings)
            log = self._log.open("ab")
        except OSError as error:
            raise HarnessError(
                f"The nodes' folder {self._directory} can't be written: {error.strerror}."
            ) from error
        with log:
            self._supervisor = subprocess.Popen(  # noqa: S603  # this Python, and an archive that we just wrote
                [sys.executable, "-I", "-S", str(self._archive), *self.supervisor_arguments],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                bufsize=0,
                start_new_session=True,
            )
        assert self._supervisor.stdin is not None
        assert self._supervisor.stdout is not None
        pipe = self._agents[HERE] = JsonPipe(
            self._selector,
            os.dup(self._supervisor.stdout.fileno()),
            os.dup(self._supervisor.stdin.fileno()),
            partial(self._heard, HERE),
            self._supervisor_ended,
        )
        self._supervisor.stdin.close()
        self._supervisor.stdout.close()
        pipe.write(
            {
                "open": {
                    "nodes": list(self.nodes),
                    "seed": self._seed,
                    "needs": self._needs,
                    "directory": str(self._directory.resolve()),
                    "archive": str(self._archive),
                    "command": [self._python, "-I", "-S", str(self._archive)],
                    "config": self._config,
                }
            }
        )

    @property
    def _log(self) -> Path:
        return self._directory / "supervisor.log"

    def _address(self, host: str) -> str:  # noqa: ARG002  there is one
        return LOOPBACK

    def _dismantle(self) -> None:
        if self._supervisor is None:
            return
        pipe = self._agents.pop(HERE, None)
        if pipe is not None:
            pipe.write({"close": True})
            deadline = self._clock() + round(CLOSE_SECONDS * SECOND)
            while not self._ended and self._clock() < deadline:
                self._turn(0.1)
            pipe.close()
        try:
            self._supervisor.wait(1.0 if self._ended else CLOSE_SECONDS)
        except subprocess.TimeoutExpired:
            self._supervisor.kill()  # its guard ends the nodes
            self._supervisor.wait()
        self._archive.unlink(missing_ok=True)  # if the supervisor couldn't
        if self._log.stat().st_size == 0:
            self._log.unlink()

    def _supervisor_ended(self) -> None:
        self._ended = True

    def _check(self) -> None:
        if self._ended and self._refusal is None:
            tail = self._log.read_text(encoding="utf-8", errors="replace").splitlines()[-5:]
            raise HarnessError(
                with_log("The supervisor of the local cluster ended unexpectedly.", "\n".join(tail))
            )
