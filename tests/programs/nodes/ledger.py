"""Transactions on one node. Each is one record of the log, so it is atomic."""

from splitbrain.systems import Node, Role, System, Transactions, act


class Ledger(Node):
    def setup(self):
        self.cells = {}

    def serve_txn(self, request, key, value):
        self.persist("txn", request=request, key=key, steps=value)

    def wrote_txn(self, request, key, steps):
        self.reply(request, {"type": "txn_ok", "value": [self.apply(key, *step) for step in steps]})

    def apply(self, key, f, cell, argument):
        self.cells[key, cell], result = act(f, self.cells.get((key, cell)), argument)
        return [f, cell, result]


class Good(System):
    name = "ledger"
    summary = "transactions on one node"
    roles = {"ledger": Role(Ledger, fixed=True)}
    workloads = ("list-append", "bank")
    client = Transactions()


class Hasty(Ledger):
    """Answers before the record is on disk."""

    def reply(self, request, body, /, **_):
        super().reply(request, body, after=None)


class Bad(Good):
    roles = {"ledger": Role(Hasty, fixed=True)}
