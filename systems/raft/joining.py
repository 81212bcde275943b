"""A server that starts with an empty disk, which may have replaced one that was lost (thesis 3.8 and 4.4).

Such a server has forgotten its votes and its entries. If it took part in elections, two of its kind could
found a second cluster, or elect a server that was removed long ago. So it only follows, until

- it has what a leader had committed when they first spoke, which includes its own removal; or
- every other server says that its log is empty too, so that the cluster is new.

A server that is known to have its original disk doesn't wait, so a majority can found a cluster.

To replace a machine, remove its server, start it with an empty disk, and add it again. A server that loses
its disk while it is a member is beyond Raft's fault model.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..contract import SECOND
from .election import Election

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ..contract import Json


@dataclass
class Admission:
    """What a joining server has learnt since it started. `nonce` tells its answers from older ones."""

    nonce: int
    empty_peers: set[str] = field(default_factory=set)
    needed_index: int | None = None


class Joining(Election):
    """The rules of a server with an empty disk."""

    def setup(self) -> None:
        super().setup()
        self.admission: Admission | None = None  # while it is joining
        self.has_joined = False

    def begin_joining(self) -> None:
        """Stay out of elections, even after a restart, if the disk is empty and may be a new one."""
        has_records = self.term or self.log.last_index or self.has_joined or self.admission
        if self.peers and not has_records and not self.has_original_disk:
            self.persist("joining")

    def wrote_joining(self) -> None:
        self.admission = Admission(nonce=self.random.getrandbits(48))
        self.timer("ask_peers", delay=0)

    def wrote_joined(self) -> None:
        self.admission = None
        self.has_joined = True

    def replace_log(self, records: Iterable[tuple[str, Mapping[str, Json]]]) -> int:
        """Go on joining after a snapshot, which may be older than this server's removal."""
        return super().replace_log([*records, ("joining", {})] if self.admission else records)

    def abstains(self) -> bool:
        return self.admission is not None

    # A new cluster.

    def when_ask_peers(self) -> None:
        """Ask whether the cluster is new, until a leader shows that it is not."""
        if self.admission and not self.log.last_index:
            self.send(self.peers, "is_log_empty", nonce=self.admission.nonce, after=None)
            self.timer("ask_peers", delay=self.limits.heartbeat / SECOND)

    def on_is_log_empty(self, peer: str, nonce: int) -> None:
        if not self.log.last_index:
            self.send(peer, "log_is_empty", nonce=nonce, after=None)

    def on_log_is_empty(self, peer: str, nonce: int) -> None:
        """Join if no server has an entry. A majority won't do, since the members may be a minority."""
        if self.admission and nonce == self.admission.nonce:
            self.admission.empty_peers.add(peer)
            if self.admission.empty_peers.issuperset(self.peers):
                self.persist("joined")

    # A cluster that has a leader.

    def follower_commit(self, leader_commit: int, last_new: int) -> int:
        """Also join once the log matches up to the first commit index that was heard (thesis 4.2.1)."""
        if self.admission:
            if self.admission.needed_index is None:
                self.admission.needed_index = leader_commit
            if last_new >= self.admission.needed_index:
                self.persist("joined")
        return super().follower_commit(leader_commit, last_new)
