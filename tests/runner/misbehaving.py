"""Faults and a workload with the mistakes that their authors make."""

import sys
import time

from splitbrain.faults import Call, Fault, Kill, in_steps
from splitbrain.workloads.base import Workload


class Quits(Fault):
    name, summary = "quits", "works once, and then calls a script's main()"

    def begin(self, entry, view, random):
        if view.state.setdefault("first", entry.id) != entry.id:
            sys.exit(0)
        return in_steps(entry, view, Kill(view.nodes[0]))


class QuitsEarly(Quits):
    def draw(self, random, room):
        sys.exit(0)


class Hangs(Fault):
    name, summary = "hangs", "never returns"

    def begin(self, entry, view, random):
        while True:
            time.sleep(1)


class NoNode(Fault):
    name, summary = "no-node", "kills a node that does not exist"

    def begin(self, entry, view, random):
        return in_steps(entry, view, Kill("n99"))


class NoJson(Fault):
    name, summary = "no-json", "passes a set"

    def begin(self, entry, view, random):
        return in_steps(entry, view, Call(view.nodes[0], "read", [{1, 2}]))


class QuittingLoad(Workload):
    name, summary, model, functions = "quits", "calls a script's main()", "register", ("read", "write")

    def generator(self, options, random):
        return lambda _context: sys.exit(0)


class HangingLoad(QuittingLoad):
    def generator(self, options, random):
        return lambda _context: time.sleep(999)
