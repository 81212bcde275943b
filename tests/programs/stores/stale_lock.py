"""A gateway takes a lock file when it starts, and has to take over the one that a crash has left."""

from building_blocks import REFUSED, Gateway, Gateways, gateways


class LockingGateway(Gateway):
    is_locked = False

    def started(self):
        self.has_lock = self.may_take_lock()
        self.persist("lock", is_locked=self.has_lock)

    def may_take_lock(self):
        return True

    def wrote_lock(self, is_locked):
        self.is_locked = is_locked

    def serve_any(self, request, operation):
        if self.has_lock:
            self.forward(request, operation)
        else:
            self.refuse(request, REFUSED, "another process has the lock")


class Good(Gateways):
    name = "stale-lock"
    roles = gateways(LockingGateway)


class TimidGateway(LockingGateway):
    def may_take_lock(self):
        return not self.is_locked


class Bad(Good):
    """It removes a stale lock, but serves only after a further restart. So the next fault cures it."""

    roles = gateways(TimidGateway)
