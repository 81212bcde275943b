"""Servers hand out IDs from blocks that one allocator reserves on disk, as in the hi/lo scheme.

The twin takes a block without checking that it answers its current request.
"""

from splitbrain.systems import Node, Requests, Role, System

BLOCK = 20


class Allocator(Node):
    def setup(self):
        self.next_block = 0

    def on_reserve(self, src, ticket):
        block = self.next_block
        self.persist("reserved", block=block)
        self.send(src, "block", ticket=ticket, block=block)

    def wrote_reserved(self, block):
        self.next_block = block + 1

    def compact_state(self):
        return [("reserved", {"block": self.next_block - 1})]


class Server(Node):
    def setup(self):
        self.free = []
        self.waiting = {}
        self.ticket = None

    def serve_any(self, request, operation):
        self.waiting[request.client] = request
        self.hand_out()

    def hand_out(self):
        while self.waiting and self.free:
            request = self.waiting.pop(next(iter(self.waiting)))
            self.answer(request, value=self.free.pop(0))
        if len(self.free) < BLOCK // 4 and self.ticket is None:
            self.ticket = self.new_id()
            self.when_reserve()

    def when_reserve(self):
        self.send(self.of_role("allocator")[0], "reserve", ticket=self.ticket)
        self.timer("reserve", delay=0.2)

    def expects(self, ticket):
        return ticket == self.ticket

    def on_block(self, src, ticket, block):
        if self.expects(ticket):
            self.ticket = None
            self.cancel("reserve")
            self.free.extend(range(block * BLOCK, (block + 1) * BLOCK))
            self.hand_out()


class CarelessServer(Server):
    def expects(self, ticket):
        return True


class Good(System):
    name = "id-blocks"
    summary = "unique IDs from reserved blocks"
    roles = {"server": Role(Server, 2), "allocator": Role(Allocator, 1, fixed=True)}
    client = Requests("generate")
    workloads = ("unique-ids",)
    settings = {"compact_after": 20}
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate", "reorder")
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.server.any and up.allocator.all


class Bad(Good):
    name = "id-blocks-bad"
    roles = {"server": Role(CarelessServer, 2), "allocator": Role(Allocator, 1, fixed=True)}
