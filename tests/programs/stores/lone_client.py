"""A restarted store refuses for a second, and then misses requests for a moment. Its client waits 10 s."""

from building_blocks import BUSY, OneNode, Store, one_node

from splitbrain.systems import KeyValueRequests


class LoadingStore(Store):
    deaf_until = 1.5

    def serve_any(self, request, operation):
        if self.is_just_back(1.0):
            self.decline(request, operation, BUSY, "loading")
        elif not self.is_just_back(self.deaf_until):
            self.finish(request, operation)


class Good(OneNode):
    name = "lone-client"
    roles = one_node(LoadingStore)
    client = KeyValueRequests("read", "write", unrepeatable=("read", "write"))
    workloads = ("read-write",)
    defaults = {"rate": 40, "operation_timeout": 10, "concurrency": 1}


class DeafStore(LoadingStore):
    deaf_until = 10_000


class Bad(Good):
    """The store misses all requests from then on."""

    roles = one_node(DeafStore)
