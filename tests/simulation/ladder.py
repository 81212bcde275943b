"""A store whose bug needs several rare steps in a row."""

from splitbrain.systems import KeyValueMachine, Node, Role, System

TOP = 7


class Store(Node):
    """Climbs a rung whenever it crashes right after one of a few special operations. At the top it raises."""

    def setup(self):
        self.machine = KeyValueMachine()
        self.rung = 0
        self.is_ready = False

    def started(self):
        if self.is_ready:
            self.persist("rung")
            self.note(f"rung-{self.rung}")
        assert self.rung < TOP, "the top is reached"

    def wrote_rung(self):
        self.rung = self.rung + 1
        self.is_ready = False

    def serve_any(self, request, operation):
        self.persist("operation", request=request, operation=operation, ready=self.random.random() < 0.1)

    def wrote_operation(self, request, operation, ready):
        self.is_ready = ready
        self.reply(request, self.machine.apply(operation))


class Ladder(System):
    name = "ladder"
    summary = "raises after several well-timed crashes"
    roles = {"store": Role(Store)}
    tolerates = ("kill",)
    recovery = 1.0
