"""Durable stores that serve less once a node has been restarted. Their settings say what, and how.

With `how=serves` they are correct. Each of the other settings narrows what fails.
"""

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System

REFUSED = 12  # a definite error, which clients do not retry


class Counting(Node):
    def setup(self):
        self.boots = 0

    def started(self):
        self.persist("boot")

    def wrote_boot(self):
        self.boots += 1


class Database(Counting):
    def setup(self):
        super().setup()
        self.machine = KeyValueMachine()
        self.has_heard_of_restart = False

    def on_operation(self, src, number, operation, boots):
        self.has_heard_of_restart |= boots > 1
        if not self.is_broken_for(operation, src):
            self.persist("passed", gateway=src, number=number, operation=operation)
        elif self.settings["how"] == "refuses":
            self.send(src, "refusal", number=number)

    def wrote_passed(self, gateway, number, operation):
        self.send(gateway, "answer", number=number, answer=self.machine.apply(operation))

    def is_broken_for(self, operation, node):
        if self.settings["how"] == "serves" or not (self.boots > 1 or self.has_heard_of_restart):
            return False
        facts = {"kind": operation["type"], "key": operation["key"], "node": node}
        is_hit = all(self.settings[name] in ("any", fact) for name, fact in facts.items())
        return is_hit and self.random.random() < self.settings["share"]


class Store(Database):
    def serve_any(self, request, operation):
        if not self.is_broken_for(operation, self.name):
            self.persist("operation", request=request, operation=operation)
        elif self.settings["how"] == "refuses":
            self.refuse(request, REFUSED, "broken")

    def wrote_operation(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Gateway(Counting):
    def setup(self):
        super().setup()
        self.requests = {}

    def serve_any(self, request, operation):
        number = self.random.getrandbits(48)
        self.requests[number] = request
        self.send("database", "operation", number=number, operation=operation, boots=self.boots)

    def on_answer(self, src, number, answer):
        if number in self.requests:
            self.reply(self.requests.pop(number), answer)

    def on_refusal(self, src, number):
        if number in self.requests:
            self.refuse(self.requests.pop(number), REFUSED, "broken")


class Single(System):
    name = "single"
    summary = "one node that keeps all keys"
    roles = {"store": Role(Store, fixed=True)}
    client = KeyValueRequests("read", "write", unrepeatable=("write",))
    recovery = 1.0
    workloads = ("read-write",)
    tolerates = ("kill",)
    # A client that asked again would hide that a request was dropped.
    settings = {
        "how": "serves",
        "kind": "any",
        "key": "any",
        "node": "any",
        "share": 1.0,
        "attempt_timeout": 60.0,
    }


class WithDeletes(Single):
    name = "with-deletes"
    client = KeyValueRequests()
    workloads = ("kv",)


class BehindGateways(Single):
    name = "behind-gateways"
    summary = "three gateways, and one database that keeps all keys"
    roles = {"gateway": Role(Gateway, 3, fixed=True), "database": Role(Database, fixed=True)}

    @staticmethod
    def serves(up):
        return up.members.all
