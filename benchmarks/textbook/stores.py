"""The adapters of the stores. Each store is correct unless it gets `--setting bug=true`."""

import json
import socket
import sys
import uuid
from pathlib import Path
from typing import Any, ClassVar

from splitbrain.servers import Failed, ServerNode, Servers


class Client:
    """One connection to one node. It never sends a request twice."""

    def __init__(self, node: ServerNode, timeout: float) -> None:
        self.socket = socket.create_connection((node.address, node.port), timeout)
        self.replies = self.socket.makefile("rb")
        self.name = uuid.uuid4().hex
        self.serial = 0

    def ask(self, **request: Any) -> Any:
        self.socket.sendall(json.dumps(request).encode() + b"\n")
        line = self.replies.readline()
        if not line.endswith(b"\n"):
            raise ConnectionError("the node closed the connection")
        return json.loads(line)

    def perform(self, f: str, key: object, **fields: Any) -> Any:
        self.serial += 1
        sender = {"client": self.name, "serial": self.serial, "timeout": self.socket.gettimeout()}
        reply = self.ask(kind="operation", f=f, key=str(key), **sender, **fields)
        if "result" in reply:
            return reply["result"]
        if reply["error"] == "refused":
            raise Failed("the node refused the operation")
        raise TimeoutError("the node doesn't know whether the operation took effect")

    def close(self) -> None:
        self.replies.close()
        self.socket.close()


class Store(Servers):
    """Three nodes of the module `design`, which get the name in `defect` if the bug is switched on."""

    design: str
    defect: str
    port = 7400
    tolerates = ("partition", "kill", "pause", "power-cut")
    settings: ClassVar[dict[str, Any]] = {"bug": False}

    def start(self, node: ServerNode) -> list[str]:
        bug = self.defect if self.settings["bug"] else "none"
        program = [sys.executable, "-S", "-m", f"textbook.{self.design}"]
        return [*program, bug, str(node.port), node.address, *(member.address for member in node.cluster)]

    def environment(self, _: ServerNode) -> dict[str, str]:
        return {"PYTHONPATH": str(Path(__file__).resolve().parents[1])}

    def connect(self, node: ServerNode, timeout: float) -> Client:
        return Client(node, timeout)

    def read(self, db: Client, key: object) -> Any:
        return db.perform("read", key)

    def write(self, db: Client, key: object, value: int) -> None:
        db.perform("write", key, value=value)


class CasStore(Store):
    """A store that also has compare-and-set."""

    def cas(self, db: Client, key: object, old: int | None, new: int) -> Any:
        return db.perform("cas", key, old=old, value=new)


class LeaderStore(CasStore):
    """A store whose nodes say whether they lead."""

    one_leader_per_term = True

    def leads(self, db: Client) -> Any:
        return db.ask(kind="status")["term"]


class RaftStaleRead(LeaderStore):
    """Raft. With the bug, a leader serves reads without confirming that it still leads."""

    design = "raft"
    defect = "stale-read"


class RaftForgottenVote(LeaderStore):
    """Raft. With the bug, a restarted node remembers its term, but not its vote."""

    design = "raft"
    defect = "forgotten-vote"


class RaftUnsyncedLog(LeaderStore):
    """Raft. With the bug, entries are acknowledged without a sync."""

    design = "raft"
    defect = "unsynced-log"


class RaftSnapshotGap(LeaderStore):
    """Raft. With the bug, a snapshot is sent with a later index than its own."""

    design = "raft"
    defect = "snapshot-gap"


class RaftDoubleRetry(LeaderStore):
    """Raft. With the bug, a write that was forwarded twice is applied twice."""

    design = "raft"
    defect = "double-retry"


class RaftEarlyRead(LeaderStore):
    """Raft. With the bug, a new leader serves reads before it has committed an entry."""

    design = "raft"
    defect = "early-read"


class RaftUnseenVote(CasStore):
    """`RaftForgottenVote`, whose adapter doesn't say which node leads."""

    design = "raft"
    defect = "forgotten-vote"


class BackupUnsyncedCopy(LeaderStore):
    """A primary and backups. With the bug, a backup acknowledges a change without a sync."""

    design = "primary_backup"
    defect = "unsynced-copy"


class BackupEarlyAck(LeaderStore):
    """A primary and backups. With the bug, the primary answers before a backup has the write."""

    design = "primary_backup"
    defect = "early-ack"


class BackupPausedLease(LeaderStore):
    """A primary and backups. With the bug, the lease is counted in ticks, which stop during a pause."""

    design = "primary_backup"
    defect = "paused-lease"


class BackupTwoPrimaries(LeaderStore):
    """A primary and backups. With the bug, a node that reaches no other goes on alone."""

    design = "primary_backup"
    defect = "two-primaries"


class QuorumNoWriteBack(Store):
    """Quorum registers. With the bug, a read doesn't store what it found at a majority."""

    design = "quorum"
    defect = "no-write-back"
    workloads = ("read-write",)


class PaxosForgottenPromise(CasStore):
    """Paxos for each key. With the bug, promises are kept in memory only."""

    design = "paxos"
    defect = "forgotten-promise"


class PaxosFalseFailure(CasStore):
    """Paxos for each key. With the bug, a proposal that ran out of time is said to have had no effect."""

    design = "paxos"
    defect = "false-failure"


class ChainDirtyRead(CasStore):
    """A fixed chain. With the bug, a node returns a value that has not reached the tail."""

    design = "chain"
    defect = "dirty-read"

    @staticmethod
    def serves(up: Any) -> Any:
        return up.server.all
