"""Re-check `workload-valid` and `workload-anomaly` by applying the workload's rules to the history."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, TypeAlias

from ..answer import RejectedError, Verification, plural
from ..fields import word
from ..models.steps import identity, show
from . import jepsen_tests, rules
from .banks import plain_bank
from .kafka import kafka
from .leases import leases
from .watches import watches

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from splitbrain.histories.history import History

    from ...budget import Budget

_READS = ("read", "final-read")
_OF_QUEUES = ("enqueue", "dequeue", "final-dequeue")
_OF_KAFKA = ("send", "poll", "txn", "assign", "rewind", "subscribe", "crash", "debug-topic-partitions")
_Rules: TypeAlias = "Mapping[str, tuple[Callable[[rules.Facts], Iterator[rules.Found]], tuple[str, ...]]]"
_JEPSEN_TESTS: _Rules = {
    "g2": (jepsen_tests.g2, ("insert",)),
    "sequential-writes": (jepsen_tests.sequential_writes, ("write", "read")),
    "dirty-reads": (jepsen_tests.dirty_reads, ("write", "read")),
    "comments": (jepsen_tests.comments, ("write", "read")),
    "strong-read": (jepsen_tests.strong_reads, ("write", "read", "refresh", "strong-read")),
    "monotonic-rows": (jepsen_tests.monotonic_rows, ("add", "read")),
    "monotonic-keys": (jepsen_tests.monotonic_keys, ("inc", "add", "read")),
    "monotonic-reads": (jepsen_tests.monotonic_reads, ("inc", "add", "read", "read-at")),
}
"""The rule and the functions of each of Jepsen's own tests. They get the results as the file has them."""
WORKLOADS: _Rules = {
    **_JEPSEN_TESTS,
    "echo": (rules.echo, ("echo",)),
    "unique-ids": (rules.unique_ids, ("generate",)),
    "g-set": (rules.eventual_set, ("add", *_READS)),
    "broadcast": (rules.eventual_set, ("broadcast", *_READS)),
    "g-counter": (rules.eventual_counter, ("add", *_READS)),
    "pn-counter": (rules.eventual_counter, ("add", *_READS)),
    "counter-bounds": (rules.counter_bounds, ("add", *_READS)),
    "plain-bank": (plain_bank, ("open-account", "transfer", *_READS)),
    "total-queue": (rules.total_queue, _OF_QUEUES),
    "drained-queue": (rules.drained_queue, _OF_QUEUES),
    "kafka": (kafka, _OF_KAFKA),
    "watch": (watches, ("put", "delete", "watch", "poll")),
    "lease": (leases, ("grant", "renew", "revoke", "leased-keys")),
}
"""The rule and the functions of each model."""
_ACROSS_KEYS = ("watch", "lease")
_TESTED_BY_ANY_KEY = ("g2", "comments", "plain-bank")


def verify_workload_valid(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that the history tests the workload, and has none of its anomalies.

    Raises:
        RejectedError: it doesn't, or it has one.
    """
    count = certificate.get("operations")
    if type(count) is not int or count != len(history) or not count:
        raise RejectedError(
            f"The history has {plural(len(history), 'operation')}, but the certificate is for {show(count)}."
        )
    for name, operation in _found(certificate, history, budget):
        if operation is None:
            raise RejectedError("The history could not have shown an anomaly, so nothing was tested.")
        if name != rules.LATE:
            raise RejectedError(f"The history has the anomaly {name} at position {operation.invoke}.")
    reason = f"The {plural(count, 'operation')} show no anomaly of the model {certificate['model']}."
    return Verification(holds=True, reason=reason, checked=count)


def verify_workload_anomaly(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that the named anomaly shows at the named operation.

    Raises:
        RejectedError: it doesn't.
    """
    anomaly = certificate.get("anomaly")
    at = certificate.get("at")
    for name, operation in _found(certificate, history, budget):
        if operation is not None and name == anomaly and type(at) is int and operation.invoke == at:
            reason = (
                f"The history has the anomaly {name} of the model {certificate['model']} at position {at}."
            )
            return Verification(holds=True, reason=reason, checked=len(history))
    raise RejectedError(f"The history has no anomaly {show(anomaly)} at position {show(at)}.")


def _found(certificate: Mapping[str, Any], history: History, budget: Budget) -> Iterator[rules.Found]:
    model = word(certificate, "model", WORKLOADS)
    keyed = certificate.get("keyed")
    if not isinstance(keyed, bool):
        raise RejectedError("The certificate's `keyed` must be true or false.")
    rule, functions = WORKLOADS[model]
    keys = defaultdict(list)
    final = set(history.final)
    for operation in history.as_written() if model in _JEPSEN_TESTS else history:
        budget.spend()
        if operation.f in functions:
            keys[identity(operation.key) if keyed and model not in _ACROSS_KEYS else None].append(operation)
        elif operation.status != "fail":
            raise RejectedError(f"The model {model} has no operation {show(operation.f)}.")
        if operation.f.startswith("final-") or operation.f == "rewind":
            final.add(operation.index)
    marked = frozenset(final)
    untested = 0
    for operations in keys.values() or [[]]:
        for found in rule(rules.Facts(operations, marked, bool(history.nemesis), budget, history.versions)):
            untested += found is rules.UNTESTED
            if found is not rules.UNTESTED or model not in _TESTED_BY_ANY_KEY or untested >= len(keys):
                yield found
