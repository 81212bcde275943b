"""Adapter for ZooKeeper.

The usual verdicts of `splitbrain run` with ZooKeeper 3.8.0:

    run zookeeper --time-limit 10
        invalid: stale read, `not linearizable`
    run zookeeper --setting sync=true --time-limit 10
        valid

A ZooKeeper server answers reads from its own copy, which may be behind. Slow links expose these stale reads
far more reliably than partitions, because a server that is cut off stops answering within a second. ZooKeeper
does not guarantee that `sync` makes reads linearizable, although the second run usually passes.
"""

import re
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

from splitbrain.servers import Aborted, KnownSymptom, ServerNode, Servers

JAR = "/usr/share/java/zookeeper.jar"


class ZooKeeper(Servers):
    """Three ZooKeeper servers. A client reads from its own server, after a `sync` if that setting is true."""

    other_sizes = (5,)
    port = 2181
    one_leader_per_term = False  # a new leader can answer before its zxid has the new epoch
    packages = {"java": "default-jre-headless", JAR: "zookeeper"}
    takes = ("int64", "negative", "repeated", "missing-keys")
    settings = {"sync": False}
    tolerates = ("partition", "kill", "pause", "slow")
    recovery = 10.0  # an election among JVMs that have just started, and then a new session of the client
    defaults = {"faults": ("partition", "slow"), "concurrency": 12}
    known_symptoms = (
        KnownSymptom(
            "^LIN",
            "A server answers reads from its own copy, which may be stale.",
            "https://zookeeper.apache.org/doc/current/zookeeperInternals.html#sc_consistency",
            settings={"sync": False},
        ),
    )

    def files(self, node: ServerNode) -> dict[Any, str]:
        lines = [
            f"dataDir={node.folder}", f"clientPortAddress={node.address}", f"clientPort={node.port}",
            "tickTime=200", "initLimit=10", "syncLimit=5", "admin.enableServer=false", "preAllocSize=1024",
            *(f"server.{each.number}={each.address}:2888:3888" for each in node.cluster),
        ]  # fmt: skip
        return {"zoo.cfg": "\n".join(lines) + "\n", node.folder / "myid": f"{node.number}\n"}

    def start(self, node: ServerNode) -> list[Any]:
        return [
            "java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
            "-cp", f"{JAR}:/usr/share/java/slf4j-simple.jar",
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", node.home / "zoo.cfg",
        ]  # fmt: skip

    def version_command(self, node: ServerNode) -> list[str]:
        return ["java", "-cp", JAR, "org.apache.zookeeper.version.VersionInfoMain"]

    def connect(self, node: ServerNode, timeout: float) -> KazooClient:
        db = KazooClient(f"{node.address}:{node.port}", timeout=4)
        db.start(timeout)
        return db

    def close(self, db: KazooClient) -> None:
        db.stop()
        db.close()

    def leads(self, db: KazooClient) -> int | None:
        leader = re.search(r"Zxid: (\w+)\s+Mode: leader", db.command(b"srvr"))
        return int(leader[1], 16) >> 32 if leader else None  # the upper half of a zxid is the epoch

    def read(self, db: KazooClient, key: str) -> int | None:
        return self._get(db, key)[0]

    def write(self, db: KazooClient, key: str, value: int) -> None:
        try:
            db.set(key, b"%d" % value)
        except NoNodeError:
            try:
                db.create(key, b"%d" % value)
            except NodeExistsError:
                db.set(key, b"%d" % value)

    def cas(self, db: KazooClient, key: str, old: int, new: int) -> bool:
        value, version = self._get(db, key)
        if value != old:
            return False
        try:
            db.set(key, b"%d" % new, version)
        except BadVersionError as error:
            raise Aborted("changed since it was read") from error
        return True

    def _get(self, db: KazooClient, key: str) -> tuple[int | None, int]:
        if self.settings["sync"]:
            db.sync(key)
        try:
            data, stat = db.get(key)
        except NoNodeError:
            return None, 0
        return int(data), stat.version
