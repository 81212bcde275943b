"""Chain replication on a fixed chain: writes enter at the head, and the tail serves reads.

In the twin, the head serves reads too.
"""

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System

BATCH = 100


class Link(Node):
    def setup(self):
        self.chain = [member.name for member in self.members]
        self.place = self.chain.index(self.name)
        self.machine = KeyValueMachine()
        self.log = []
        self.results = []
        self.logged = set()
        self.passed_on = 0
        self.committed = 0

    def started(self):
        self.when_resend()

    def serves_reads(self):
        return self.name == self.chain[-1]

    def serve_any(self, request, operation):
        if self.machine.is_read(operation):
            if self.serves_reads():
                self.reply(request, self.machine.apply(operation))
            else:
                self.redirect(request, self.chain[-1])
        elif self.place > 0:
            self.redirect(request, self.chain[0])
        elif (request.client, request.msg_id) not in self.logged:
            identity = [request.client, request.msg_id]
            self.persist("entry", identity=identity, request=request, operation=operation)
            self.pass_on()

    def wrote_entry(self, identity, request, operation):
        self.logged.add(tuple(identity))
        self.log.append({"identity": identity, "request": request, "operation": operation})
        self.results.append(self.machine.apply(operation))

    def when_resend(self):
        self.pass_on()
        self.acknowledge()
        self.timer("resend", delay=0.1)

    def pass_on(self):
        entries = self.log[self.passed_on : self.passed_on + BATCH]
        if entries and self.name != self.chain[-1]:
            self.send(self.chain[self.place + 1], "entries", start=self.passed_on, entries=entries)

    def acknowledge(self):
        if self.name == self.chain[-1]:
            self.committed = len(self.log)
        if self.place > 0:
            self.send(self.chain[self.place - 1], "ack", stored=len(self.log), committed=self.committed)

    def on_entries(self, src, start, entries):
        fresh = entries[len(self.log) - start :]
        for entry in fresh:
            self.persist("entry", **entry)
        if fresh:
            self.pass_on()
        self.acknowledge()

    def on_ack(self, src, stored, committed):
        self.passed_on = max(self.passed_on, stored)
        if committed <= self.committed:
            return
        if self.place == 0:
            for index in range(self.committed, committed):
                self.reply(self.log[index]["request"], self.results[index])
        self.committed = committed
        self.acknowledge()


class ReadingHead(Link):
    def serves_reads(self):
        return self.name in (self.chain[0], self.chain[-1])


class Good(System):
    name = "chain"
    summary = "chain replication on a fixed chain"
    roles = {"link": Role(Link, 3, least=2)}
    client = KeyValueRequests()
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate", "reorder")
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.members.all


class Bad(Good):
    name = "chain-bad"
    roles = {"link": Role(ReadingHead, 3, least=2)}
