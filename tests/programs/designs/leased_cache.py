"""Caches hold read leases from an origin, which delays a write until the key's leases have run out.

The twin counts a lease from when it arrives, and not from when it was asked for.
"""

from splitbrain.systems import KeyValueMachine, KeyValueRequests, Node, Role, System

LEASE = 0.1
MARGIN = 0.01


class Origin(Node):
    def setup(self):
        self.machine = KeyValueMachine()
        self.sessions = {}
        self.leased_until = {}
        self.waiting = {}

    def started(self):
        self.quiet_until = self.now + LEASE + MARGIN

    def on_fetch(self, src, client, number, operation, asked):
        key = operation["key"]
        leased = key not in self.waiting
        if leased:
            self.leased_until[key] = self.now + LEASE + MARGIN
        result = self.machine.apply(operation)
        lease = {"key": key, "asked": asked} if leased else None
        self.send(src, "result", client=client, number=number, result=result, lease=lease)

    def on_change(self, src, client, number, operation, asked):
        key = operation["key"]
        if key not in self.waiting:
            free = max(self.leased_until.get(key, self.now), self.quiet_until, self.now)
            self.timer("free", key, delay=free - self.now)
        self.waiting.setdefault(key, []).append((src, client, number, operation))

    def when_free(self, key):
        for cache, client, number, operation in self.waiting.pop(key):
            if client not in self.sessions or self.sessions[client][0] < number:
                self.persist("change", client=client, number=number, operation=operation)
            newest, result = self.sessions[client]
            if newest == number:
                self.send(cache, "result", client=client, number=number, result=result, lease=None)

    def wrote_change(self, client, number, operation):
        self.sessions[client] = (number, self.machine.apply(operation))


class Cache(Node):
    def setup(self):
        self.cached = {}
        self.open = {}
        self.asked = {}

    def serve_any(self, request, operation):
        until, result = self.cached.get(operation["key"], (None, None))
        if operation["type"] == "read" and until is not None and self.now < until:
            self.reply(request, result)
            return
        self.open[request.client] = (request, operation)
        self.when_ask(request.client, 5)

    def when_ask(self, client, tries):
        if client not in self.open or tries == 0:
            return
        request, operation = self.open[client]
        kind = "fetch" if operation["type"] == "read" else "change"
        ticket = self.new_id()
        self.asked[ticket] = self.now
        origin = self.of_role("origin")[0]
        self.send(origin, kind, client=client, number=request.msg_id, operation=operation, asked=ticket)
        self.timer("ask", client, tries - 1, delay=0.25)

    def lease_end(self, asked):
        return asked + LEASE

    def on_result(self, src, client, number, result, lease):
        if lease and lease["asked"] in self.asked:
            self.cached[lease["key"]] = (self.lease_end(self.asked.pop(lease["asked"])), result)
        if client in self.open and self.open[client][0].msg_id == number:
            request, _ = self.open.pop(client)
            self.reply(request, result)


class LateCache(Cache):
    def lease_end(self, asked):
        return self.now + LEASE


class Good(System):
    name = "leased-cache"
    summary = "caches with read leases"
    roles = {"cache": Role(Cache, 2), "origin": Role(Origin, 1, fixed=True)}
    client = KeyValueRequests()
    workloads = ("register",)
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy", "duplicate", "reorder")
    recovery = 2.0

    @staticmethod
    def serves(up):
        return up.cache.any and up.origin.all


class Bad(Good):
    name = "leased-cache-bad"
    roles = {"cache": Role(LateCache, 2), "origin": Role(Origin, 1, fixed=True)}
