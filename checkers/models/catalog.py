"""An index of the built-in models, by which a check loads only those that its history may fit.

Loading all models would take a twentieth of a small check. The classes decide their names, functions and
preferences, and `tests/checkers/models/test_catalog.py` holds this index to them.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Generic, TypeVar, cast

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from .base import Model, WorkloadModel

_Model_co = TypeVar("_Model_co", bound="Model", covariant=True)


class Entry(Generic[_Model_co]):
    """What is known of a model before it is loaded. `place` is "module:Class" in this package."""

    def __init__(self, name: str, place: str, functions: tuple[str, ...]) -> None:
        self.name = name
        self.functions = functions
        self.module, _, self.class_name = f"{__package__}.{place}".partition(":")

    def load(self) -> type[_Model_co]:
        return cast("type[_Model_co]", getattr(import_module(self.module), self.class_name))


GUESSED: tuple[Entry[Model], ...] = (
    Entry("list-append", "transactions:ListAppend", ("txn",)),
    Entry("cas-register", "register:CasRegister", ("read", "write", "cas")),
    Entry("set", "sets:Set", ("add", "remove", "contains")),
    Entry("rw-register", "transactions:RwRegister", ("txn",)),
    Entry("bank", "bank:Bank", ("transfer", "read")),
    Entry("overdraft-bank", "bank:OverdraftBank", ("transfer", "read")),
    Entry("consensus", "consensus:Consensus", ("propose",)),
    Entry("counter", "counter:Counter", ("add", "read", "add-and-get", "get-and-add")),
    Entry("etcd", "etcd:Etcd", ("put", "delete", "range", "txn", "revoke")),
    Entry("kv", "kv:Kv", ("get", "put", "append", "cas", "delete", "read", "write")),
    Entry("mutex", "locks:Mutex", ("acquire", "release")),
    Entry("owned-mutex", "locks:OwnedMutex", ("acquire", "release")),
    Entry("reentrant-lock", "locks:ReentrantLock", ("acquire", "release")),
    Entry("fenced-lock", "locks:FencedLock", ("acquire", "release")),
    Entry("log", "log:Log", ("send", "poll")),
    Entry("fifo-queue", "queues:FifoQueue", ("enqueue", "dequeue", "peek")),
    Entry("queue", "queues:Queue", ("enqueue", "dequeue", "peek")),
    Entry("stack", "queues:Stack", ("push", "pop", "peek")),
    Entry("priority-queue", "queues:PriorityQueue", ("insert", "poll", "peek")),
    Entry("register", "register:Register", ("read", "write")),
    Entry("multi-register", "register:MultiRegister", ("txn",)),
    Entry("grow-set", "sets:GrowSet", ("add", "read", "final-read")),
    Entry("set-full", "sets:SetFull", ("add", "read", "final-read")),
    Entry("versioned-kv", "versioned_kv:VersionedKv", ("get", "put-if-version")),
)
"""The sequential models that can be guessed from their functions, the preferred ones first."""
SEQUENTIAL: tuple[Entry[Model], ...] = (
    *GUESSED,
    Entry("bank-total", "bank_total:BankTotal", ("transfer", "read")),
    Entry("objects", "kv:Objects", ("get", "list", "put", "cas", "delete")),
    Entry("versioned-register", "versioned_register:VersionedRegister", ("read", "write", "cas")),
)
WEAKER: tuple[Entry[WorkloadModel], ...] = (
    Entry("echo", "workloads:Echo", ("echo",)),
    Entry("unique-ids", "workloads:UniqueIds", ("generate",)),
    Entry("g-set", "workloads:GSet", ("add", "read", "final-read")),
    Entry("broadcast", "workloads:Broadcast", ("broadcast", "read", "final-read")),
    Entry("g-counter", "workloads:GCounter", ("add", "read", "final-read")),
    Entry("pn-counter", "workloads:PnCounter", ("add", "read", "final-read")),
    Entry("counter-bounds", "workloads:CounterBounds", ("add", "read", "final-read")),
    Entry("plain-bank", "workloads:PlainBank", ("open-account", "transfer", "read", "final-read")),
    Entry("total-queue", "workloads:TotalQueue", ("enqueue", "dequeue", "final-dequeue")),
    Entry("drained-queue", "workloads:DrainedQueue", ("enqueue", "dequeue", "final-dequeue")),
    Entry(
        "kafka",
        "workloads:Kafka",
        ("send", "poll", "txn", "assign", "rewind", "subscribe", "crash", "debug-topic-partitions"),
    ),
    Entry("watch", "workloads:Watches", ("put", "delete", "watch", "poll")),
    Entry("lease", "workloads:Leases", ("grant", "renew", "revoke", "leased-keys")),
)
"""The workloads that promise less than linearizability."""
JEPSEN_TESTS: tuple[Entry[WorkloadModel], ...] = (
    Entry("g2", "jepsen_tests:G2", ("insert",)),
    Entry("sequential-writes", "jepsen_tests:SequentialWrites", ("write", "read")),
    Entry("dirty-reads", "jepsen_tests:DirtyReads", ("write", "read")),
    Entry("comments", "jepsen_tests:Comments", ("write", "read")),
    Entry("strong-read", "jepsen_tests:StrongReads", ("write", "read", "refresh", "strong-read")),
    Entry("monotonic-rows", "jepsen_tests:MonotonicRows", ("add", "read")),
    Entry("monotonic-keys", "jepsen_tests:MonotonicKeys", ("inc", "add", "read")),
    Entry("monotonic-reads", "jepsen_tests:MonotonicReads", ("inc", "add", "read", "read-at")),
)
NOT_SEQUENTIAL: tuple[Entry[WorkloadModel], ...] = (
    *WEAKER,
    Entry("closed-predicate", "predicates:ClosedPredicate", ("init", "await-init", "txn", "final-read")),
    *JEPSEN_TESTS,
)
ALL = (*SEQUENTIAL, *NOT_SEQUENTIAL)


def with_functions(entries: Iterable[Entry[_Model_co]], functions: set[str]) -> Iterator[type[_Model_co]]:
    """Load and yield the models that have all these functions."""
    return (entry.load() for entry in entries if functions.issubset(entry.functions))


def with_name(entries: Iterable[Entry[_Model_co]], name: str | None) -> type[_Model_co] | None:
    """Load and return the model of this name, if there is one."""
    return next((entry.load() for entry in entries if entry.name == name), None)
