"""The operations of those workloads of Maelstrom and Jepsen that promise less than linearizability.

These models have no sequential behaviour to search. Each names a function in `checkers/workloads/` that looks
for the workload's anomalies directly.

Sets, queues and logs also may not return a value that was never written, whose write failed, or whose write
began later. A read of a `g-set` may not have an element more often than it was added. Grants that return the
same id put their keys on one lease, so that renewing or revoking it acts on all of them.

The final phase comes after all faults have ended and the system has had time to settle. Mark its operations
with `"final": true` (`:final? true` in EDN), or call them `final-read`, `final-dequeue` and `rewind`. If no
read is marked, the last one counts as final. A queue counts as drained when a final dequeue finds nothing, or
after a `drain`. Without a successful final read, or with elements left in a queue that was not drained, the
verdict is UNKNOWN.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from ..values import show
from .base import WORKLOAD_CHECKERS, Call, WorkloadModel, is_integer, list_complaint
from .log import are_entries, is_offset

READS = ("read", "final-read")
MAX_TTL_SECONDS = 2**63


class Echo(WorkloadModel):
    """`echo v` returns v, or a message whose field `echo` is v."""

    name: ClassVar[str] = "echo"
    summary: ClassVar[str] = "a server that returns what it is sent: echo v -> v"
    functions: ClassVar[tuple[str, ...]] = ("echo",)
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.requests:check_echo"


class UniqueIds(WorkloadModel):
    """`generate` returns a value of any type that no other call returns."""

    name: ClassVar[str] = "unique-ids"
    summary: ClassVar[str] = "a generator of ids: generate -> an id that no other call gets"
    functions: ClassVar[tuple[str, ...]] = ("generate",)
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.requests:check_unique_ids"


class GSet(WorkloadModel):
    """A grow-only set whose reads may be stale until the end."""

    name: ClassVar[str] = "g-set"
    ignores_results: ClassVar[tuple[str, ...]] = ("add", "broadcast")
    summary: ClassVar[str] = (
        "an eventually consistent set: add v, read -> list; final reads must contain every element"
    )
    functions: ClassVar[tuple[str, ...]] = ("add", *READS)
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.sets:check_set"

    def complaint(self, call: Call) -> str | None:
        """Require a list as the result of a read. Go writes an empty one as null."""
        is_list = call.f in READS and call.result is not None
        return super().complaint(call) or (list_complaint(call) if is_list else None)


class PromptSet(GSet):
    """The `g-set` of a system that claims to be linearizable. Even its first final reads must be complete."""

    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.sets:check_prompt_set"


class Broadcast(GSet):
    """A `g-set` of messages."""

    name: ClassVar[str] = "broadcast"
    summary: ClassVar[str] = "messages that eventually reach every node: broadcast v, read -> list"
    functions: ClassVar[tuple[str, ...]] = ("broadcast", *READS)


class PnCounter(WorkloadModel):
    """A counter that goes up and down, and whose reads may be stale until the end."""

    name: ClassVar[str] = "pn-counter"
    ignores_results: ClassVar[tuple[str, ...]] = ("add",)
    summary: ClassVar[str] = "an eventually consistent counter: add n, read; final reads return the sum"
    functions: ClassVar[tuple[str, ...]] = ("add", *READS)
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.counters:check_final_sums"
    only_grows: ClassVar[bool] = False

    def complaint(self, call: Call) -> str | None:
        if call.f == "add" and not is_integer(call.value):
            return f"needs a whole number, not {show(call.value)}"
        if call.f == "add" and self.only_grows and call.value < 0:
            return f"needs a number that is not negative, not {call.value}"
        if call.f in READS and call.known and not is_integer(call.result):
            return f"needs a whole number as its result, not {show(call.result)}"
        return super().complaint(call)


class GCounter(PnCounter):
    """A `pn-counter` that only goes up."""

    name: ClassVar[str] = "g-counter"
    summary: ClassVar[str] = "a pn-counter without negative additions"
    only_grows: ClassVar[bool] = True


class CounterBounds(GCounter):
    """Jepsen's `counter`: each read lies between what was surely added and what may have been."""

    name: ClassVar[str] = "counter-bounds"
    summary: ClassVar[str] = (
        "a growing counter: each read lies between the acknowledged and the attempted sum"
    )
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.counters:check_bounds"


class PlainBank(WorkloadModel):
    """A bank whose reads need not be atomic: `read [account]` returns {account: balance}.

    `open-account [account, balance]` gives an account its opening balance. Without it, the first read does.
    """

    name: ClassVar[str] = "plain-bank"
    ignores_results: ClassVar[tuple[str, ...]] = ("open-account", "transfer")
    summary: ClassVar[str] = "accounts that are read one at a time; the final reads must add up to the total"
    functions: ClassVar[tuple[str, ...]] = ("open-account", "transfer", *READS)
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.banks:check_plain_bank"

    def complaint(self, call: Call) -> str | None:
        match call.f, call.value:
            case "open-account", [str(), balance] if is_integer(balance):
                pass
            case "open-account", _:
                return f"needs an account's name and a whole number, not {show(call.value)}"
            case "transfer", {"from": str(), "to": str(), "amount": amount} if is_integer(amount):
                pass
            case "transfer", _:
                return f'needs {{"from": name, "to": name, "amount": whole number}}, not {show(call.value)}'
            case "read" | "final-read", list() if all(isinstance(name, str) for name in call.value):
                are_balances = isinstance(call.result, Mapping) and all(map(is_integer, call.result.values()))
                if call.known and not are_balances:
                    return f"needs {{account: whole number}} as its result, not {show(call.result)}"
            case "read" | "final-read", _:
                return f"needs a list of accounts, not {show(call.value)}"
        return super().complaint(call)


class TotalQueue(WorkloadModel):
    """A queue that delivers each element at least once, in any order."""

    name: ClassVar[str] = "total-queue"
    ignores_results: ClassVar[tuple[str, ...]] = ("enqueue",)
    summary: ClassVar[str] = (
        "a queue that is drained at the end: each enqueued element is dequeued at least once"
    )
    functions: ClassVar[tuple[str, ...]] = ("enqueue", "dequeue", "final-dequeue")
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.queues:check_total_queue"


class DrainedQueue(TotalQueue):
    """A `total-queue` without acknowledgements: a dequeue whose answer was lost may have taken an element."""

    name: ClassVar[str] = "drained-queue"
    summary: ClassVar[str] = "a total-queue in which each dequeue without an answer may have taken an element"
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.queues:check_drained_queue"


class Kafka(WorkloadModel):
    """Append-only logs with offsets, and consumers that poll them."""

    name: ClassVar[str] = "kafka"
    summary: ClassVar[str] = "logs with offsets: send, poll, txn, assign, as in Jepsen's Kafka workload"
    functions: ClassVar[tuple[str, ...]] = (
        "send",
        "poll",
        "txn",
        "assign",
        "rewind",
        "subscribe",
        "crash",
        "debug-topic-partitions",
    )
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.kafka:check_kafka"

    def complaint(self, call: Call) -> str | None:
        if call.f in ("assign", "rewind") and not isinstance(call.value, list):
            return f"needs a list of logs, not {show(call.value)}"
        if call.f in ("send", "poll", "txn"):
            if not (isinstance(call.value, list) and all(map(_is_request, call.value))):
                return f'needs a list of ["send", log, value] and ["poll"], not {show(call.value)}'
            if call.known and not (isinstance(call.result, list) and all(map(_is_answer, call.result))):
                return (
                    'needs a list of ["send", log, [offset, value]] and ["poll", {log: [[offset, value],'
                    f" ...]}}] as its result, not {show(call.result)}"
                )
        return super().complaint(call)


def _is_request(action: Any) -> bool:
    match action:
        case ["send", str() | int(), _] | ["poll"] | ["poll", _]:
            return True
    return False


def _is_answer(action: Any) -> bool:
    match action:
        case ["send", str() | int(), [offset, _]]:
            return offset is None or is_offset(offset)
        case ["poll", Mapping() as logs]:
            return all(entries is None or are_entries(entries) for entries in logs.values())
        case ["send", str() | int(), _] | ["poll"] | ["poll", None]:
            return True
    return False


class Watches(WorkloadModel):
    """Writes that return revisions, and watches that deliver them."""

    name: ClassVar[str] = "watch"
    ignores_results: ClassVar[tuple[str, ...]] = ("watch",)
    summary: ClassVar[str] = (
        "streams of changes: put, delete -> revision; watch from a revision, poll -> events"
    )
    functions: ClassVar[tuple[str, ...]] = ("put", "delete", "watch", "poll")
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.watches:check_watches"
    spans_keys: ClassVar[bool] = True

    def complaint(self, call: Call) -> str | None:
        if call.f == "watch" and not (call.value is None or is_integer(call.value)):
            return f"needs a revision or null, not {show(call.value)}"
        if call.f == "put" and call.value is None:
            return "needs a value other than null, which stands for a deletion"
        has_revision = call.f == "put" or (call.f == "delete" and call.result is not None)
        if call.known and has_revision and not is_integer(call.result):
            return f"needs its revision as its result, not {show(call.result)}"
        if call.known and call.f == "poll" and not _is_delivery(call.result):
            return (
                'needs a list of [revision, key, value] or {"compacted": revision} as its result, not'
                f" {show(call.result)}"
            )
        return super().complaint(call)


def _is_delivery(result: Any) -> bool:
    match result:
        case {"compacted": oldest}:
            return oldest is None or is_integer(oldest)
        case list():
            return all(isinstance(each, list) and len(each) == 3 and is_integer(each[0]) for each in result)
    return False


class Leases(WorkloadModel):
    """Keys that live while their leases are renewed."""

    name: ClassVar[str] = "lease"
    summary: ClassVar[str] = (
        "keys with a time to live: grant ttl, renew -> true or false, revoke, leased-keys"
    )
    functions: ClassVar[tuple[str, ...]] = ("grant", "renew", "revoke", "leased-keys")
    checked_by: ClassVar[str] = f"{WORKLOAD_CHECKERS}.leases:check_leases"
    spans_keys: ClassVar[bool] = True

    def complaint(self, call: Call) -> str | None:
        if call.f == "grant" and not (type(call.value) in (int, float) and 0 < call.value < MAX_TTL_SECONDS):
            return f"needs a time to live in seconds, not {show(call.value)}"
        if call.f == "renew" and call.known and not isinstance(call.result, bool):
            return f"needs true or false as its result, not {show(call.result)}"
        is_list = call.f == "leased-keys" and call.result is not None  # Go writes an empty list as null
        return super().complaint(call) or (list_complaint(call) if is_list else None)
