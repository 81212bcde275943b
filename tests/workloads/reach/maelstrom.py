"""Nodes that speak the protocols of Maelstrom's workloads."""

from splitbrain.systems import Node, act
from splitbrain.systems.errors import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED

from .stores import under

SETS, COUNTERS = ("broadcast", "g-set"), ("g-counter", "pn-counter")
TXNS = ("txn-list-append", "txn-rw-register")


class Program(Node):
    """Serves a request by the method of its type, which returns the fields of the answer or an error code."""

    checked_properties = ("linearizable",)
    nodes = 1
    defaults = {"rate": 100, "operation_timeout": 5}

    def setup(self):
        self.data = {}

    def serve_any(self, request, operation):
        answer = getattr(self, f"do_{operation['type']}")(operation)
        if isinstance(answer, int):
            self.refuse(request, answer, "refused")
        else:
            self.answer(request, **answer or {})


@under("echo", "unique-ids")
class Echo(Program):
    def do_echo(self, body):
        return {"echo": body["echo"]}

    def do_generate(self, _body):
        self.data["count"] = self.data.get("count", 0) + 1
        return {"id": self.data["count"]}


@under("echo", has="a wrong echo")
class EchoesOneLine(Echo):
    def do_echo(self, body):
        return {"echo": body["echo"][:1024].partition("\n")[0]}


@under("echo", has="a missing echo")
class RefusesRepeats(Echo):
    def do_echo(self, body):
        if self.data.setdefault(body["echo"], self.now) != self.now:
            return PRECONDITION_FAILED
        return super().do_echo(body)


@under("unique-ids", has="an ID twice")
class CountsOnEachNode(Echo):
    nodes = 2


@under(*SETS)
class Gossip(Program):
    nodes = 2

    def do_broadcast(self, body):
        self.on_element(self.name, body.get("message", body.get("element")))

    do_add = do_broadcast

    def on_element(self, src, element):
        self.data[element] = None
        if src == self.name and self.is_passed_on(element):
            self.send(
                [name for name in self.of_role("store") if name != self.name], "element", element=element
            )

    def is_passed_on(self, element):
        return True

    def do_read(self, _body):
        return {"messages": list(self.data), "value": list(self.data)}


@under(*SETS, has="an element that doesn't reach every node")
class GossipsTheFirstHundred(Gossip):
    def is_passed_on(self, element):
        return len(self.data) <= 100


@under(*SETS, has="negative")
class KeepsABitmap(Gossip):
    def on_element(self, src, element):
        if element >= 0:
            super().on_element(src, element)


@under(*COUNTERS)
class Counter(Program):
    def do_add(self, body):
        self.data["sum"] = self.data.get("sum", 0) + body["delta"]

    def do_read(self, _body):
        return {"value": self.data.get("sum", 0)}


@under(*COUNTERS, has="a wrong sum")
class SumsOnEachNode(Counter):
    nodes = 2


@under(*COUNTERS, has="a large delta")
class KeepsAByteOfADelta(Counter):
    def do_add(self, body):
        super().do_add({"delta": (body["delta"] + 128) % 256 - 128})


@under("pn-counter", has="a lost decrement")
class StopsAtZero(Counter):
    def do_add(self, body):
        self.data["sum"] = max(0, self.data.get("sum", 0) + body["delta"])


@under("lin-kv")
class Registers(Program):
    def do_read(self, body):
        return {"value": self.data[body["key"]]} if body["key"] in self.data else KEY_DOES_NOT_EXIST

    def do_write(self, body):
        self.data[body["key"]] = body["value"]

    def do_cas(self, body):
        if body["key"] not in self.data:
            return KEY_DOES_NOT_EXIST
        if self.data[body["key"]] != body["from"]:
            return PRECONDITION_FAILED
        self.data[body["key"]] = body["to"]
        return None


@under("lin-kv", has="stale reads")
class RegistersOnEachNode(Registers):
    nodes = 2


@under("lin-kv", has="a cas on an absent key", takes=())
class AbsentIsCreated(Registers):
    def do_cas(self, body):
        self.data.setdefault(body["key"], body["from"])
        return super().do_cas(body)


@under(*TXNS)
class Transactions(Program):
    checked_properties = ("strict-serializable",)

    def run(self, steps):
        for f, key, argument in steps:
            self.data[key], result = act(f, self.data.get(key), argument)
            yield [f, key, result]

    def do_txn(self, body):
        return {"txn": list(self.run(body["txn"]))}


@under(*TXNS, has="internal")
class ReadsFirst(Transactions):
    def run(self, steps):
        before = dict(self.data)
        return [[f, key, before.get(key) if f == "r" else v] for f, key, v in list(super().run(steps))]


@under(*TXNS, has="a retired key")
class ForgetsOldKeys(Transactions):
    def do_txn(self, body):
        self.data = {key: value for key, value in self.data.items() if key < 5 or key > max(self.data) - 3}
        return super().do_txn(body)


@under("kafka")
class Logs(Program):
    def do_send(self, body):
        log = self.data.setdefault(body["key"], [])
        log.append([len(log), body["msg"]])
        return {"offset": len(log) - 1}

    def entries(self, key, start):
        return self.data.get(key, [])[start:]

    def do_poll(self, body):
        return {"msgs": {key: self.entries(key, start) for key, start in body["offsets"].items()}}

    def do_commit_offsets(self, _body):
        return None

    def do_list_committed_offsets(self, _body):
        return {"offsets": {}}


@under("kafka", has="lost messages")
class NeverShowsTheLast(Logs):
    def entries(self, key, start):
        return super().entries(key, start)[:-1]


@under("kafka", has="polls that skip")
class SkipsAfterASegment(Logs):
    def entries(self, key, start):
        return [entry for entry in super().entries(key, start) if entry[0] != 64]


@under("kafka", has="polls that go back")
class PollsFromTheSegment(Logs):
    def entries(self, key, start):
        return super().entries(key, start - start % 4)
