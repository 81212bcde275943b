"""The store has room for 100 changes, and then aborts each further one, as a full volume or a quota does."""

from building_blocks import ABORTED, REFUSED, OneNode, Store, one_node


class LimitedStore(Store):
    changes = 0

    def wrote_operation(self, request, operation):
        super().wrote_operation(request, operation)
        self.changes += operation["type"] != "read"

    def serve_any(self, request, operation):
        if operation["type"] != "read" and self.changes >= 100:
            self.decline(request, operation, ABORTED, "the quota is used up")
        else:
            self.finish(request, operation)


class Good(OneNode):
    name = "quota"
    roles = one_node(LimitedStore)


class LockedStore(LimitedStore):
    def serve_any(self, request, operation):
        if self.changes >= 100:
            self.decline(request, operation, REFUSED, "the quota is used up")
        else:
            self.finish(request, operation)


class Bad(Good):
    """Once it is full, it doesn't read either."""

    roles = one_node(LockedStore)
