"""The built-in key-value store, with a durable count of requests by type, for billing.

The twin's compaction keeps the counts but leaves out the store's own records.
"""

from splitbrain.systems import Role
from splitbrain.systems.kv import KvSystem

KvServer = KvSystem.roles["server"].node


class MeteredServer(KvServer):
    def setup(self):
        super().setup()
        self.usage = {}

    def receive_request(self, client, body):
        self.persist("usage", counts={str(body.get("type")): 1})
        return super().receive_request(client, body)

    def wrote_usage(self, counts):
        for kind, count in counts.items():
            self.usage[kind] = self.usage.get(kind, 0) + count

    def compact_state(self):
        return [*super().compact_state(), ("usage", {"counts": dict(self.usage)})]


class LossyServer(MeteredServer):
    def compact_state(self):
        return [("usage", {"counts": dict(self.usage)})]


class Good(KvSystem):
    name = "metered-kv"
    summary = "a key-value store that counts its requests"
    roles = {"server": Role(MeteredServer)}
    settings = {**KvSystem.settings, "compact_after": 100}


class Bad(Good):
    name = "metered-kv-bad"
    roles = {"server": Role(LossyServer)}
