"""A store that copies each write to all its nodes: several nodes that send messages, with a timer."""

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System


class Copy(Node):
    """The first node orders the operations, and answers each when every other node has it on disk."""

    def setup(self):
        self.machine = KeyValueMachine()
        self.log = []  # (request, operation, result)
        self.copied = dict.fromkeys(self.peers, 0)  # how many entries each peer has
        self.answered = 0
        self.first = self.members[0].name

    def started(self):
        if self.name == self.first:
            self.when_resend()

    def serve_any(self, request, operation):
        if self.name != self.first:
            self.redirect(request, self.first)
            return
        self.persist("entry", request=request, operation=operation)
        self.send_missing()

    def wrote_entry(self, request, operation):
        self.log.append((request, operation, self.machine.apply(operation)))

    def when_resend(self):
        self.send_missing()
        self.timer("resend", delay=0.2)

    def send_missing(self):
        for peer, count in self.copied.items():
            if missing := [entry[:2] for entry in self.log[count:]]:
                self.send(peer, "entries", after_entries=count, entries=missing)

    def on_entries(self, src, after_entries, entries):
        for request, operation in entries[len(self.log) - after_entries :]:
            self.persist("entry", request=request, operation=operation)
        self.send(src, "copied", count=len(self.log))

    def on_copied(self, src, count):
        self.copied[src] = max(self.copied[src], count)
        while self.answered < min(self.copied.values()):
            request, _, result = self.log[self.answered]
            self.reply(request, result)
            self.answered += 1


class Copies(System):
    """Linearizable, and available only while every node is up."""

    name = "copies"
    summary = "a store that copies each write to all nodes"
    roles = {"server": Role(Copy, 3, least=2)}
    client = KeyValueRequests()
    recovery = 1.0

    @staticmethod
    def serves(up):
        """Every node has to answer."""
        return up.members.all
