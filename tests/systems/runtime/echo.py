"""A system of a user's own, shipped inside the archive: it does to the runtime what a test asks for."""

import json

from splitbrain.systems.contract import (
    MILLISECOND,
    BaseNode,
    CancelTimer,
    Note,
    Persist,
    Persisted,
    Received,
    Replace,
    Reply,
    Send,
    SetTimer,
    Started,
    TimerFired,
)
from splitbrain.systems.node import Node as HandlerNode


def record(value):
    return json.dumps({"type": "entry", "value": value})


class EchoNode(BaseNode):
    """Answers each request by what it asks for; notes what the runtime tells it."""

    def __init__(self, me, members):
        super().__init__(me, members)
        self.id = 0

    def step(self, event, now):
        assert now.steady > 0
        if isinstance(event, Started):
            print("a node that prints does not disturb the control channel")  # noqa: T201 - that is the point
            values = [each["value"] for each in event.records]
            return [Note("began", {"records": values, "torn": event.torn, "seed": event.seed})]
        if isinstance(event, Persisted):
            return [Note("persisted", {"id": event.id})]
        if isinstance(event, TimerFired):
            return [Note("fired", {"name": event.name})]
        assert isinstance(event, Received)
        return getattr(self, "on_" + event.body["type"])(event.src, event.body)

    def persist(self, value):
        self.id += 1
        return Persist(self.id, "entry", record(value))

    def on_ping(self, src, body):
        return [Note("pinged", {"src": src}), *self.reply(src, body, {"type": "pong"})]

    def on_forward(self, src, body):
        return [Send(body["to"], {"type": "ping"}), *self.reply(src, body, {"type": "forwarded"})]

    def on_order(self, src, body):
        """Persist two records between effects that wait and effects that do not."""
        first = self.persist("first")
        second = self.persist("second")
        return [
            first,
            Note("after-first", {}, first.id),
            Note("at-once", {}),
            second,
            Note("after-second", {}, second.id),
            Note("after-first-again", {}, first.id),
            *self.reply(src, body, {"type": "ordered"}, second.id),
        ]

    def on_write(self, src, body):
        return [self.persist(body["record"]), *self.reply(src, body, {"type": "written"}, self.id)]

    def on_replace(self, src, body):
        self.id += 1
        records = [record(value) for value in body["records"]]
        return [Replace(self.id, records), *self.reply(src, body, {"type": "replaced"}, self.id)]

    def on_timers(self, src, body):
        return [
            SetTimer("late", 20 * MILLISECOND),
            SetTimer("moved", 0),
            SetTimer("moved", 10 * MILLISECOND),
            SetTimer("cancelled", 0),
            CancelTimer("cancelled"),
            SetTimer("batch", 0),
            Note("set", {}),
            *self.reply(src, body, {"type": "set"}),
        ]

    def on_crash(self, src, body):
        raise RuntimeError("this node has a bug")

    def on_read_file(self, src, body):
        with open("/nowhere/at/all") as file:  # noqa: PTH123 - as a beginner would
            return [file.read()]

    def on_nonsense(self, src, body):
        return ["no effect"]

    def on_wait_for_nothing(self, src, body):
        return [Note("never", {}, self.id + 7)]

    def reply(self, src, body, answer, after=None):
        return [Reply(src, body["msg_id"], answer, after)] if "msg_id" in body else []


class Careless(HandlerNode):
    """Breaks a rule of the contract for each request, where the contract can see it."""

    def serve_wait(self, request):
        self.answer(request, after=7)

    def serve_raise(self, request):
        self.values[request] = 1


class NoSystem:
    pass
