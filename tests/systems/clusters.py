"""`splitbrain.testing.Cluster` with a few words of our own systems, which the public class can't know."""

import itertools
from contextlib import suppress
from random import Random

from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.raft.leader_state import NEVER
from splitbrain.testing import Cluster, NeverHappened

MOMENT = 0.01
"""Seconds in which a request gets as far as it can."""
PATIENT_CLIENTS = {"attempt_timeout": 60.0}


class RaftCluster(Cluster):
    """Servers of Raft. Further keywords are their settings."""

    def __init__(
        self, servers=5, *, system=RaftSystem, bugs=(), seed=0, workload="kv", timeout=2, **settings
    ):
        options = {"bugs": bugs, "seed": seed, "workload": workload, "operation_timeout": timeout}
        super().__init__(system, nodes=servers, settings=settings, **options)

    def happens(self, condition, within):
        """Wait for something that may well not come, and return whether it did."""
        with suppress(NeverHappened):
            self.run_until(condition, within=within)
        return bool(condition())

    def settled_leader(self, among=None, within=5):
        """Wait until one of these servers leads and has committed in its term. Return it, or None."""

        def found():
            servers = [self[name] for name in self.up if name in (among or self.nodes)]
            return [
                each for each in servers if each.leadership and each.commit_index >= each.leadership.start
            ]

        return max(found(), key=lambda server: server.term).name if self.happens(found, within) else None

    def append(self, at, token):
        """Begin to append a token to the key "k", and wait until the request has arrived."""
        operation = self.invoke("append", "k", f"{token},", at=at)
        self.run(0.001)
        return operation

    def add_clients(self, count, seed=0):
        """Keep clients busy with reads of the key "k", and appends of distinct tokens."""
        random = Random(seed)
        appends = ({"f": "append", "key": "k", "value": f"{number},"} for number in itertools.count())
        operations = (random.choice([append, {"f": "get", "key": "k"}]) for append in appends)
        return self.keep_busy(operations, clients=count)

    def acknowledged(self):
        """Count the appends that have succeeded."""
        return sum((line["type"], line["f"]) == ("ok", "append") for line in self.history)

    def change(self, at, kind, within=2, **fields):
        """Ask for a change of members or shards, and return the answer, which is empty if none comes."""
        return self.administer({"type": kind, **fields}, at=at, within=within) or {}

    def forget_leaders(self):
        """Make no server believe any more that it heard from a leader lately."""
        for name in self.up:
            self[name].contact = NEVER

    def stand(self, name):
        """Let a server's election timeout end now, unless it leads."""
        if "election" in self.timers(name):
            self[name].election_deadline = 0  # heartbeats have moved it beyond the timer
            self.time_out(name, "election")

    def elect_at_once(self, name):
        """Let a server stand as if nobody had heard of a leader for long, and wait until it leads."""
        self.forget_leaders()
        self.stand(name)
        self.leader(name, within=1)

    def logs_match(self):
        """Return whether logs that agree on the term of an entry agree up to it (5.3), as they are now."""
        digests = {}
        return all(
            digests.setdefault((index, log.term_at(index)), log.digest_at(index)) == log.digest_at(index)
            for log in (self[name].log for name in self.up)
            for index in range(log.base_index, log.last_index + 1)
        )


class ScriptedRaft(RaftCluster):
    """A started cluster in which only the `candidate` gets pre-votes, and clients use one `key`."""

    def __init__(self, system, servers=None, **settings):
        super().__init__(
            servers, system=system, workload="register", timeout=5, **PATIENT_CLIENTS, **settings
        )
        self.candidate = None
        self.key = "k"
        self.start()
        self.drop("request_prevote", where=lambda message: message.source != self.candidate)

    def elect(self, name):
        """Let only this server ask for pre-votes, until it leads or two seconds are over."""
        self.candidate = name
        self.happens(lambda: self[name].role == "leader", within=2)
        self.candidate = None
        self.run(MOMENT)

    def write(self, name, value):
        self.invoke("write", self.key, value, at=name)
        self.run(MOMENT)

    def read(self, name):
        operation = self.invoke("read", self.key, at=name)
        self.run(MOMENT)
        return operation


class HeldCluster(Cluster):
    """A started cluster that holds every message. Further keywords are its settings."""

    def __init__(self, system, workload=None, **settings):
        super().__init__(system, workload=workload, settings=settings, operation_timeout=10)
        self._aside = []
        self.start()
        self.hold()

    def ask(self, name, f, value=None):
        """Begin an operation on the key "k", and wait until the messages that it causes are held."""
        operation = self.invoke(f, "k", value, at=name)
        self.run(MOMENT / 2)
        return operation

    def set_aside(self, kind, **which):
        """Wait for such a message, and keep it from `talk` and `lose`, to be delivered late."""
        self.run_until(lambda: self.held(kind, **which))
        self._aside.append(self.held(kind, **which)[0])
        return self._aside[-1]

    def held(self, kind=None, **which):
        return [message for message in super().held(kind, **which) if message not in self._aside]

    def talk(self, *among, only=None, seconds=2 * MOMENT):
        """Let `only` these types pass between these nodes, by default all, and lose all other messages."""
        self.exchange(only, among=among or None, seconds=seconds)
        self.lose()

    def campaign(self, name):
        """Let a server of Multi-Paxos win a pre-vote, after a silence in which all lose their leader."""
        for server in self.nodes:
            while self[server].leads:
                self.time_out(server, "beat")
            self.time_out(server, "no_leader")
        self.exchange("request_prevote", source=name, seconds=MOMENT / 2)
        self.lose(["request_prevote", "heartbeat"])
        self.exchange("prevote", dest=name, seconds=MOMENT / 2)

    def violations(self):
        """Return the kinds of violations, of a run that has served."""
        assert any(line["type"] == "ok" for line in self.history), "no request was served"
        return super().violations()
