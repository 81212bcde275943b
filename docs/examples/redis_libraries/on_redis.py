"""One Redis, for libraries that run in splitbrain's own clients."""

from splitbrain.servers import ServerRole, Servers


class OnRedis(Servers):
    """A subclass adds `connect` and its operations."""

    nodes = {"redis": ServerRole(port=6379)}

    def start(self, node):
        return ["redis-server", "--protected-mode", "no", "--save", "", "--bind", node.address]
