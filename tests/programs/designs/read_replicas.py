"""A single writer ships its log to replicas, which ask for the log's length before they serve a read.

The twin's replicas trust the length in the last shipment.
"""

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System

BATCH = 200


class Writer(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.log = []

    def serve_any(self, request, operation):
        if self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation))
        else:
            self.persist("entry", request=request, operation=operation)

    def wrote_entry(self, request, operation):
        self.log.append(operation)
        self.reply(request, self.machine.apply(operation))

    def on_pull(self, src, start, ticket):
        entries = self.log[start : start + BATCH]
        self.send(src, "shipment", start=start, entries=entries, length=len(self.log), ticket=ticket)


class Replica(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.writer = self.of_role("writer")[0]
        self.applied = 0
        self.reads = {}

    def started(self):
        self.when_pull()

    def when_pull(self):
        self.reads = {ticket: read for ticket, read in self.reads.items() if self.now < read[2]}
        for ticket in [None, *self.reads]:
            self.send(self.writer, "pull", start=self.applied, ticket=ticket)
        self.timer("pull", delay=0.1)

    def serve_any(self, request, operation):
        if not self.machine.is_read(operation):
            self.redirect(request, self.writer)
            return
        ticket = self.new_id()
        self.reads[ticket] = (request, operation, self.now + 2.0)
        self.send(self.writer, "pull", start=self.applied, ticket=ticket)

    def confirmed(self, ticket):
        return [ticket] if ticket in self.reads else []

    def on_shipment(self, src, start, entries, length, ticket):
        if start > self.applied:
            return
        for operation in entries[self.applied - start :]:
            self.machine.apply(operation)
            self.applied += 1
        if self.applied < length:
            self.send(self.writer, "pull", start=self.applied, ticket=ticket)
            return
        for ready in self.confirmed(ticket):
            request, operation, _ = self.reads.pop(ready)
            self.reply(request, self.machine.apply(operation))


class TrustingReplica(Replica):
    def confirmed(self, ticket):
        return list(self.reads)


class Good(System):
    name = "read-replicas"
    summary = "one writer, and replicas with consistent reads"
    roles = {"writer": Role(Writer, 1, fixed=True), "replica": Role(Replica, 2)}
    client = KeyValueRequests()
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate", "reorder")
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.writer.all


class Bad(Good):
    name = "read-replicas-bad"
    roles = {"writer": Role(Writer, 1, fixed=True), "replica": Role(TrustingReplica, 2)}
