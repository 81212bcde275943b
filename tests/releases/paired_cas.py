"""A correct register whose model expects the arguments of a cas as a pair, although clients name them."""

from splitbrain import generators as gen
from splitbrain.checkers.models import ILLEGAL, Model
from splitbrain.systems import Node, Request, Requests, Role, System
from splitbrain.workloads.base import Workload


class Paired(Model):
    name = "paired"
    summary = "a register"
    functions = ("cas", "read")
    initial = 0

    def step(self, state, call):
        if call.f == "read":
            return state if not call.known or call.result == state else ILLEGAL
        old, new = call.value
        return new if state == old else state


class Swaps(Workload):
    name = "swaps"
    summary = "swaps and reads"
    model = "./paired_cas.py:Paired"
    functions = ("cas", "read")

    def generator(self, options, random):
        swaps = [{"f": "cas", "key": "x", "value": {"old": old, "new": (old + 1) % 3}} for old in range(3)]
        return gen.cycle([*swaps, {"f": "read", "key": "x"}] * 2 + swaps[:1])


class Cell(Node):
    def setup(self):
        self.value = 0

    def serve_cas(self, request: Request, key: str, value: dict):
        if self.value == value["old"]:
            self.value = value["new"]
        self.answer(request)

    def serve_read(self, request: Request, key: str, value: None):
        self.answer(request, value=self.value)


class Cells(System):
    name = "cells"
    summary = "one register"
    roles = {"cell": Role(Cell)}
    client = Requests("cas", "read")
    workloads = ("./paired_cas.py:Swaps",)
    tolerates = ()
