"""One node that runs transactions and answers before its disk has them; the workload stands beside it."""

from typing import ClassVar

from splitbrain.systems.client import Requests
from splitbrain.systems.node import Node
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role


class Transactor(Node):
    def setup(self):
        self.values = {}

    def serve_txn(self, request, key, value: list):
        done = []
        for f, cell, new in value:
            if f == "w":
                self.values[cell] = new
            done.append([f, cell, self.values.get(cell)])
        self.persist("state", values=self.values)
        self.answer(request, value=done, after=None)

    def wrote_state(self, values: dict):
        self.values = values


class Bank(System):
    name = "bank"
    summary = "transactions on one node"
    roles: ClassVar = {"server": Role(Transactor, 1)}
    client = Requests("txn")
    workloads = ("./loads.py:Transactions",)
    tolerates = ("power-cut",)
