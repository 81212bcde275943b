"""A register without a port, in the file of its `Service`, whose `main` returns. The twin takes no lock."""

import threading
from contextlib import nullcontext

from splitbrain.systems import PRECONDITION_FAILED, Service

DATA = {}


def apply(operation):
    key = operation["key"]
    old = DATA.get(key)
    if operation["type"] == "read":
        return {"value": old}
    if operation["type"] == "cas" and old != operation["from"]:
        return {"type": "error", "code": PRECONDITION_FAILED}
    DATA[key] = operation.get("to", operation.get("value"))
    return {}


class Good(Service):
    nodes = 1
    tolerates = ("pause",)
    lock = threading.Lock()

    def main(self):
        DATA.clear()

    def handle(self, operation):
        with self.lock:
            return apply(operation)


class Bad(Good):
    lock = nullcontext()
