"""A store on one node that commits writes in groups. The twin answers before the group is on disk."""

from splitbrain.systems import KeyValueMachine, Node, Role, System

WINDOW = 0.01
LARGEST_GROUP = 8


class Store(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.waiting = {}

    def serve_any(self, request, operation):
        if self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation))
            return
        if not self.waiting:
            self.timer("commit", delay=WINDOW)
        self.waiting[request.client, request.msg_id] = [request, operation]
        if len(self.waiting) >= LARGEST_GROUP:
            self.cancel("commit")
            self.when_commit()

    def when_commit(self):
        writes = list(self.waiting.values())
        self.waiting = {}
        self.persist("group", writes=writes)

    def wrote_group(self, writes):
        for request, operation in writes:
            self.reply(request, self.machine.apply(operation))


class HastyStore(Store):
    def wrote_group(self, writes):
        for request, operation in writes:
            self.reply(request, self.machine.apply(operation), after=None)


class Good(System):
    name = "group-commit"
    summary = "one node with group commit"
    roles = {"store": Role(Store)}
    tolerates = ("kill", "pause", "power-cut", "slow-disk")
    recovery = 1.0


class Bad(Good):
    name = "group-commit-bad"
    roles = {"store": Role(HastyStore)}
