"""A made-up wire, on which programs that speak Redis go through the lessons of a sweep.

All but the cluster is real: the readers, the marks, the lessons and the books. A program is a function of the
wire, the operation and its key.
"""

import base64
from collections import Counter
from itertools import count
from pathlib import Path

from splitbrain.runner.trials.traffic import Traffic
from splitbrain.spec.trial_log import TrialLog, TrialRecord

from .test_traffic import resp

OK = b"+OK\r\n"
REST_TICKS, TICK_NS = 3, 10**10
ADAPTER, ROLES = Path(__file__).with_name("made_up_shop.py"), ("app", "worker", "redis")


class Wire:
    """Runs the trials of a lesson as the driver does. `tick` is what the cluster sends at rest.

    A program may add functions to `afterwards`, which are called once it has answered. `node` is the
    place of the node that it runs on.
    """

    def __init__(self, program, tick):
        self.program, self.at_rest, self.log = program, tick, TrialLog()
        self.now = count(1, 10**8).__next__
        self.traffic = Traffic(self.log, {role: role for role in ROLES}, self.now, lambda *_, **__: None)
        self.state, self.calls, self.afterwards = {}, Counter(), []

    def work_in_the_background(self):
        while self.afterwards:
            self.afterwards.pop(0)()

    def tick(self):
        if self.at_rest is None:
            return
        while self.now() % TICK_NS > 1:
            pass
        self.at_rest(self)

    def send(self, data, *, peer="app", node="redis", is_reply=False, connection=0):
        where = {"node": node, "peer": peer, "connection": (peer, connection)}
        self.traffic.heard({**where, "is_reply": is_reply, "data": base64.b64encode(data)})

    def ask(self, words, reply=OK, peer="app"):
        self.send(resp(*words.split()), peer=peer)
        self.send(reply, peer=peer, is_reply=True)

    def call(self, call):
        self.calls[call.f] += 1
        self.send(b"POST /%s HTTP/1.1\r\nHost: a\r\n\r\n" % call.f.encode(), peer="clients", node="app")
        result = self.program(self, call.f, call.key)
        self.send(b"HTTP/1.1 204 OK\r\n\r\n", peer="clients", node="app", is_reply=True)
        return str(result).lower()

    def run(self, trials):
        for number, trial in enumerate(trials):
            self.traffic.end()
            if trial.listens and not self.log.idle:
                before = len(self.log.between)
                for _ in range(REST_TICKS):
                    self.tick()
                self.log.idle = self.log.between[before:]
            self.traffic.prepare(number, trial)
            self.node = trial.nodes[0]
            for call in trial.before:
                self.call(call)
                if trial.settles or not trial.listens:
                    self.work_in_the_background()
            self.log.trials.append(record := TrialRecord(began=self.now(), outcome="ok"))
            self.traffic.begin(record, ())
            record.result, record.completed = self.call(trial.operation), self.now()
            self.work_in_the_background()
            if trial.rival is not None:
                self.traffic.turn_to("rival")
                self.node = trial.nodes[1]
                self.call(trial.rival)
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
