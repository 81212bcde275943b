"""A system that executes requests after it has answered them."""

from splitbrain.systems import Node, Requests, Role, System


class Backlog(Node):
    """Executes one request every `pause` seconds, and drops the first `drops` of them."""

    def setup(self):
        self.waiting = []
        self.drops = self.settings["drops"]

    def serve_request(self, request, key, value):
        if not self.waiting:
            self.when_due(begins=True)
        self.waiting.append(key)
        self.answer(request)

    def when_due(self, *, begins=False):
        if not begins:
            key = self.waiting.pop(0)
            self.drops -= 1
            if self.drops < 0:
                self.note("executed", key=key)
        if begins or self.waiting:
            self.timer("due", delay=self.settings["pause"])


class Late(System):
    name = "late"
    summary = "requests are executed after their answer"
    roles = {"worker": Role(Backlog)}
    client = Requests("request")
    workloads = ("requests",)
    checked_properties = ("exactly-once",)
    recovery = 1.0
    settings = {"pause": 0.9, "drops": 0}
