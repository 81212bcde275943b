"""Words for the schedules of systems on Raft, on top of `splitbrain.testing.Cluster`."""

from contextlib import suppress

from splitbrain.testing import Cluster, NeverHappened, ViolationFound

SETTLE = 0.01
"""Seconds in which a request gets as far as it can."""


def nothing(src, dest, body):
    return False


class ScriptedCluster(Cluster):
    """`lose`, `delay` and `double` choose messages by sender, receiver and body. A script may change them.

    Nobody gets pre-votes but the `candidate`. Clients are patient, and a script does not wait for them.
    """

    def __init__(self, system, servers=None, **settings):
        settings = {"attempt_timeout": 60.0, **settings}
        super().__init__(system, nodes=servers, workload="register", settings=settings, operation_timeout=5)
        self.lose = self.delay = self.double = nothing
        self.apart = set()
        self.candidate = None
        self.key = "k"
        self.reads = []
        self.start()
        self.duplicate(where=lambda message: self.double(message.source, message.dest, message.body))
        self.hold(where=lambda message: self.delay(message.source, message.dest, message.body))
        self.drop(where=lambda message: self.lose(message.source, message.dest, message.body))
        self.drop(where=lambda message: (message.source in self.apart) != (message.dest in self.apart))
        self.drop("request_prevote", where=lambda message: message.source != self.candidate)

    def cut_off(self, *names):
        """Separate these nodes from all others, in place of any earlier cut. Delayed messages still pass."""
        self.apart = set(names)

    def deliver_delayed(self):
        self.delay = nothing
        for message in self.held():
            self.deliver(message)
        self.run(SETTLE)

    def elect(self, name):
        """Let only this node ask for pre-votes, until it leads or two seconds are over."""
        self.candidate = name
        with suppress(NeverHappened):
            self.run_until(lambda: self[name].role == "leader", within=2)
        self.candidate = None
        self.run(SETTLE)

    def write(self, name, value):
        self.invoke("write", self.key, value, at=name)
        self.run(SETTLE)

    def read(self, name):
        self.reads.append(self.invoke("read", self.key, at=name))
        self.run(SETTLE)

    def change(self, name, kind, **fields):
        self.administer({"type": kind, **fields}, at=name, within=SETTLE)

    def values_read(self):
        return [read.value for read in self.reads if read.outcome == "ok"]

    def violations(self):
        try:
            self.check()
        except ViolationFound as failure:
            return set(failure.kinds)
        return set()
