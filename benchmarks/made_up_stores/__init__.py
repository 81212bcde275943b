"""A sequential store for every registered model, and the history that ten clients get from it.

Each operation takes effect between its start and its end, so the history is valid by construction. Of those
that time out, half never take effect, a quarter do at once, and a quarter up to 1,000 operations later. A
*broken* store forgets what it does for a while, after four fifths of the history.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from .clients import Clients
from .data_types import (
    AcknowledgedQueue,
    Bank,
    Container,
    Counter,
    GrowingSet,
    LeakingBank,
    Lock,
    Membership,
    PlainBank,
    Registers,
    Transactions,
    Versions,
)
from .own import BoundedQueue, Config, Stock
from .services import Etcd, JepsenTest, Kafka, Leases, Log, Rows, Service, Watches
from .store import CLIENTS, Line, Store

if TYPE_CHECKING:
    from collections.abc import Callable

FORGOTTEN_OPERATIONS = 100
JEPSEN_TESTS = ("g2", "sequential-writes", "dirty-reads", "comments", "strong-read")
JEPSEN_TESTS += ("monotonic-rows", "monotonic-keys", "monotonic-reads")
STORES: dict[str, Callable[[], Store]] = {
    "register": partial(Registers, "read", "write"),
    "cas-register": partial(Registers, "read", "write", "cas"),
    "kv": partial(Registers, "get", "get", "get", "append", "append", "put"),
    "objects": partial(Registers, "get", "list", "put", "cas", "delete"),
    "versioned-register": partial(Versions, conditional=False),
    "versioned-kv": partial(Versions, conditional=True),
    "multi-register": partial(Transactions, "write"),
    "rw-register": partial(Transactions, "w"),
    "list-append": partial(Transactions, "append"),
    **dict.fromkeys(["counter", "g-counter", "counter-bounds"], partial(Counter, 1)),
    "pn-counter": partial(Counter, -1),
    "bank": partial(Bank, overdraft=False),
    "overdraft-bank": partial(Bank, overdraft=True),
    "bank-total": partial(LeakingBank, overdraft=True),
    "plain-bank": PlainBank,
    "set": Membership,
    **dict.fromkeys(["grow-set", "set-full", "g-set"], partial(GrowingSet, "add")),
    "broadcast": partial(GrowingSet, "broadcast"),
    **dict.fromkeys(["fifo-queue", "queue"], partial(Container, "enqueue", "dequeue")),
    "stack": partial(Container, "push", "pop"),
    "priority-queue": partial(Container, "insert", "poll"),
    **dict.fromkeys(["total-queue", "drained-queue"], partial(AcknowledgedQueue, "enqueue", "dequeue")),
    **dict.fromkeys(["mutex", "owned-mutex", "reentrant-lock", "fenced-lock"], Lock),
    "etcd": Etcd,
    "log": Log,
    "kafka": Kafka,
    "watch": Watches,
    "lease": Leases,
    "closed-predicate": Rows,
    **{test: partial(JepsenTest, test) for test in JEPSEN_TESTS},
    "consensus": partial(Service, "propose"),
    "echo": partial(Service, "echo"),
    "unique-ids": partial(Service, "generate"),
}
OWN_STORES: dict[str, Callable[[], Store]] = {
    "Texts": STORES["kv"],
    "Stock": Stock,
    "BoundedQueue": BoundedQueue,
    "Config": Config,
}
"""By the name of its class in `own_model.py`, the store for each model that a user might write."""


def history_of(
    model: str,
    operations: int,
    timeouts: float = 0,
    *,
    broken: bool = False,
    seed: int = 0,
    clients: int = CLIENTS,
) -> list[Line]:
    """Return the lines of a history, in which the share `timeouts` of the operations gets no answer."""
    first = operations * 4 // 5
    forgotten = range(first, first + FORGOTTEN_OPERATIONS * broken)
    recorded = Clients((STORES | OWN_STORES)[model](), operations, timeouts, forgotten, seed)
    if timeouts:  # without a fault, a missing echo is a violation
        recorded.lines.append({"process": "nemesis", "type": "info", "f": "start", "time": 0})
    recorded.run(clients)
    return recorded.lines
