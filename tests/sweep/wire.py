"""A made-up wire, on which programs that speak Redis or HTTP go through the runs of a sweep.

All but the cluster is real: the readers, the marks, the aims and the credit. A program is a function of the
wire, the operation and its key. A fault is recorded where it strikes, but does nothing to the program.
"""

import base64
from collections import Counter
from itertools import count
from pathlib import Path

from splitbrain.sweep.trials.log import TrialLog, TrialRecord
from splitbrain.sweep.trials.traffic import Traffic
from tests.sweep.test_traffic import resp

OK = b"+OK\r\n"
REST_TICKS, TICK_NS, STEP_NS = 3, 10**9, 10**7
ADAPTER = Path(__file__).with_name("made_up_shop.py")
ROLES = ("app", "worker", "redis")


class Wire:
    """Runs trials as the driver does. `tick` is what the cluster sends at rest, and after each trial.

    A program may add functions to `afterwards`, which are called once it has answered. `node` is the
    place of the node that it runs on.
    """

    def __init__(self, program, tick):
        self.program = program
        self.at_rest = tick
        self.log = TrialLog()
        self.now = count(1, STEP_NS).__next__
        self.traffic = Traffic(self.log, {role: role for role in ROLES}, self.now, lambda *_, **__: None)
        self.state = {}
        self.calls = Counter()
        self.afterwards = []
        self.connections = count(1000)

    def work_in_the_background(self):
        while self.afterwards:
            self.afterwards.pop(0)()

    def tick(self):
        if self.at_rest is not None:
            for _ in range(TICK_NS // STEP_NS):
                self.now()
            self.at_rest(self)

    def send(self, data, *, peer="app", node="redis", is_reply=False, connection=0):
        where = {"node": node, "peer": peer, "connection": (peer, connection)}
        self.traffic.heard({**where, "is_reply": is_reply, "data": base64.b64encode(data)})
        if self.traffic.stopped:
            self.traffic.release(self.traffic.stopped)

    def ask(self, words, reply=OK, peer="app"):
        self.send(resp(*words.split()), peer=peer)
        self.send(reply, peer=peer, is_reply=True)

    def post(self, path, *writes, peer="worker"):
        """Ask `app` over a new connection. Its response comes in these writes."""
        where = {"peer": peer, "node": "app", "connection": next(self.connections)}
        self.send(b"POST %s HTTP/1.1\r\nHost: a\r\n\r\n" % path.encode(), **where)
        for data in writes:
            self.send(data, is_reply=True, **where)

    def call(self, call):
        self.calls[call.f] += 1
        self.send(b"POST /%s HTTP/1.1\r\nHost: a\r\n\r\n" % call.f.encode(), peer="clients", node="app")
        self.status = 204
        result = self.program(self, call.f, call.key)
        head = b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % self.status
        self.send(head, peer="clients", node="app", is_reply=True)
        return str(result).lower()

    def run(self, trials):
        has_listened = False
        for number, trial in enumerate(trials):
            self.traffic.end()
            if trial.rest or (trial.listens and not has_listened):
                has_listened = True
                before = len(self.log.between)
                for _ in range(REST_TICKS):
                    self.tick()
                self.log.idle += self.log.between[before:]
            self.traffic.prepare(number, trial)
            self.node = trial.nodes[0]
            for call in trial.before:
                self.call(call)
                if trial.settles or not trial.listens:
                    self.work_in_the_background()
            self.log.trials.append(record := TrialRecord(began=self.now(), outcome="ok"))
            self.traffic.begin(record, trial.faults)
            for _ in range(1 + trial.repeats * bool(trial.faults)):
                if not record.struck:
                    self.traffic.count_anew()
                    record.result = self.call(trial.operation)
                    record.completed = self.now()
            self.work_in_the_background()
            self.traffic.disarm()
            if trial.rival is not None:
                self.traffic.turn_to("rival")
                self.node = trial.nodes[1]
                self.call(trial.rival)
                self.work_in_the_background()
                self.node = trial.nodes[0]
            self.traffic.turn_to("later")
            for call in trial.then:
                self.call(call)
                self.work_in_the_background()
            self.traffic.turn_to("operation")
            self.tick()
            record.ended = self.now()
        self.traffic.end()
        return self.log
