"""A store that answers reads from a copy that lags, and one whose copy loses writes."""

from splitbrain.systems import Node, Request, Requests, Role, System

LAG = 0.3


class Lagging(Node):
    def setup(self):
        self.versions = {}

    def serve_write(self, request: Request, key: str, value: int):
        self.versions.setdefault(key, []).append((self.now, value))
        self.answer(request)

    def serve_read(self, request: Request, key: str, value: None):
        copied = [held for time, held in self.versions.get(key, ()) if self.is_copied(time)]
        self.answer(request, value=copied[-1] if copied else None)

    def is_copied(self, time):
        return time <= self.now - LAG


class Losing(Lagging):
    def is_copied(self, time):
        first = min(versions[0][0] for versions in self.versions.values())
        return super().is_copied(time) and time < first + 0.5


class LaggingStore(System):
    name = "lagging"
    summary = "reads from a copy that lags"
    roles = {"store": Role(Lagging)}
    client = Requests("write", "read")
    workloads = ("read-write",)
    tolerates = ("pause",)
    max_staleness = 5.0


class LosingStore(LaggingStore):
    name = "losing"
    roles = {"store": Role(Losing)}
