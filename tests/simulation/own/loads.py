"""Workloads of one's own: transactions, and operations without a key."""

from splitbrain import generators as gen
from splitbrain.workloads.base import Workload


class Transactions(Workload):
    name = "transactions"
    summary = "each reads one of two cells and writes the other"
    model = "rw-register"
    functions = ("txn",)

    def generator(self, options, random):
        return [{"f": "txn", "value": self.steps(number)} for number in range(5000)]

    def steps(self, number):
        if number % 2:
            return [["w", "x", number], ["r", "y", None]]
        return [["r", "x", None], ["w", "y", number]]


class Keyless(Workload):
    name = "keyless"
    summary = "one register without a key"
    model = "register"
    functions = ("read", "write")

    def generator(self, options, random):
        writes = [{"f": "write", "value": number} for number in range(5000)]
        return gen.mix([gen.repeat({"f": "read"}), writes], random)
