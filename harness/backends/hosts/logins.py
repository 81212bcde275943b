"""Logs in to several hosts in parallel and starts an agent on each."""

from __future__ import annotations

import hashlib
from collections import Counter, deque
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any

from ...agent.archive import build_archive
from ...errors import HarnessError
from .remote import Host, Remote

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable, Collection, Mapping, Sequence
    from pathlib import Path

    from .failures import HostFailure
    from .portable_python import PortablePython

MAX_LOGINS_PER_JUMP_HOST = 5
"""Concurrent logins through one jump host. Its sshd drops any excess (MaxStartups)."""


@dataclass
class Logins:
    """The logins of one run or maintenance task. A host appears in `remotes` when its login begins.

    `mode` selects the agent (`splitbrain.agent.archive`). `folder` holds the archive and each host's standard
    error. `first` builds each agent's first order. `heard` is called with a host's name and each message, and
    `ended` with the name when the agent exits.
    """

    hosts: Sequence[Host]
    run: str
    mode: str
    source: Path | None
    folder: Path
    selector: selectors.BaseSelector
    clock: Callable[[], int]
    patience: float
    """The timeout of each setup step, in seconds."""
    heard: Callable[[str, dict[str, Any]], None]
    ended: Callable[[str], None]
    siblings: Sequence[Path] = ()
    left_out: Collection[Path] = ()
    """The private files among those, which stay here."""
    first: Callable[[Host], dict[str, Any]] | None = None
    wants_sudo: bool = False
    """Whether the agents of remote hosts try to get privileges (`agent/privileges.py`)."""

    def __post_init__(self) -> None:
        """Build the archive. Raises HarnessError if the folder can't be written."""
        self.remotes: dict[str, Remote] = {}
        self._waiting = deque(self.hosts)
        folder = self.folder
        try:
            folder.mkdir(parents=True, exist_ok=True)
            path = build_archive(folder / "agent.pyz", self.source, self.siblings, self.left_out)
            self.archive = path.read_bytes()
            path.unlink()
        except OSError as error:
            raise HarnessError(f"The folder {folder} can't be written: {error.strerror}.") from error
        self.digest = hashlib.sha256(self.archive).hexdigest()

    @cached_property
    def python(self) -> Future[PortablePython]:
        """A future of this machine's Python, packed for upload to hosts that have none.

        It is packed in a thread, since the other hosts would time out meanwhile.
        """
        from .portable_python import portable_python

        packer = ThreadPoolExecutor(1)
        packed = packer.submit(portable_python)
        packer.shutdown(wait=False)
        return packed

    def advance(self) -> bool:
        """Start queued logins and time out slow ones; return whether any is still pending."""
        under_way = [each for each in self.remotes.values() if each.step and each.failure is None]
        busy = Counter(each.host.jump for each in under_way if each.step == "login")
        for host in tuple(self._waiting):
            first = self.remotes.get(host.shares)
            if first is not None and first.failure:
                self._waiting.remove(host)
            elif host.shares and (first is None or first.step):
                continue  # it will find what was uploaded for the first agent
            elif not host.jump or busy[host.jump] < MAX_LOGINS_PER_JUMP_HOST:
                busy[host.jump] += 1
                self._waiting.remove(host)
                self.remotes[host.name] = Remote(host, self)
        for remote in under_way:
            remote.look()
        return bool(self._waiting) or any(
            each.step and each.failure is None for each in self.remotes.values()
        )

    @property
    def failures(self) -> Mapping[str, HostFailure]:
        """Why hosts can't be used."""
        return {name: each.failure for name, each in self.remotes.items() if each.failure is not None}

    def close(self) -> None:
        """Close every connection. Idempotent."""
        for remote in self.remotes.values():
            remote.close()
