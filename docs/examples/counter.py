"""A system with operations of its own: a durable counter for each key.

    splitbrain run docs/examples/counter.py:Counters --faults kill --time-limit 8

Nodes get this file as it is, so it imports no part of splitbrain but `splitbrain.systems`. Its workload
and its model run in the controller, and stand in files of their own.

It has two seeded bugs. `--bug forgetful` shows under `--faults kill`, and `--bug early-answer` comes with a
fault plan that cuts the power right after an answer.
"""

from splitbrain.systems import Bug, Node, Request, Requests, Role, System


class Counter(Node):
    """Writes an addition down before it is answered."""

    def setup(self):
        self.totals = {}

    def serve_add(self, request: Request, key: str, value: int):
        self.persist("added", request=request, key=key, value=value)

    def wrote_added(self, request: Request, key: str, value: int):
        self.totals[key] = self.totals.get(key, 0) + value
        self.answer(request)

    def serve_read(self, request: Request, key: str, value: None):
        self.answer(request, value=self.totals.get(key, 0))


class Forgetful(Counter):
    """Begins at zero after each crash."""

    def surviving(self, started):
        return []


class EarlyAnswer(Counter):
    """Answers before the disk has it."""

    def answer(self, request, **fields):
        super().answer(request, after=None, **fields)


class Counters(System):
    """One node that adds up."""

    name, summary = "counters", "a durable counter for each key"
    roles = {"counter": Role(Counter)}
    client = Requests("add", "read")
    workloads = ("./counter_workload.py:CounterWorkload",)
    bugs = (
        Bug("forgetful", "C1", "begins at zero after a crash", "-", ("LIN",), {"counter": Forgetful}),
        Bug(
            "early-answer",
            "C2",
            "answers too early",
            "-",
            ("LIN",),
            {"counter": EarlyAnswer},
            "early-answer.json",
        ),
    )
