"""The reference KV that keeps its whole log, as an audit trail."""

from splitbrain.systems import Role
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode


class Audited(KvNode):
    def compact_state(self):
        return None  # "If you return None, the log is kept."


class Good(KvSystem):
    name = "audited-kv"
    roles = {"server": Role(Audited, fixed=True)}
    bugs = ()


class Unlogged(Audited):
    def serve_any(self, request, operation):
        if operation["type"] == "delete":
            return self.reply(request, self.machine.apply(operation))
        super().serve_any(request, operation)
        return None


class Bad(Good):
    roles = {"server": Role(Unlogged, fixed=True)}


class Claims(Good):
    """Keeps its whole log too, but says that it doesn't."""

    bounded_log = True
