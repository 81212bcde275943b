"""The verifier's own representation of transactions and isolation levels.

The base levels form a chain, in which each forbids all that the weaker ones do. Each has a strong-session
form, which keeps the order of each process, and a strong form, which keeps real time.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..fields import positions
from ..models import MODELS
from ..models.steps import Transition, identity, show
from ..semantics import Semantics, read_semantics

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ...budget import Budget

BASE_LEVELS = (
    "read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "read-atomic",
    "causal",
    "parallel-snapshot-isolation",
    "snapshot-isolation",
    "serializable",
)
"""The base levels, from the weakest to the strongest."""
SYNONYMS = {
    "strict-serializable": "strong-serializable",
    "repeatable-read": "serializable",
    "sequential": "strong-session-serializable",
}
"""Repeatable read differs from serializability by predicates, which these histories don't have."""
ANY, SESSION, TIME = range(3)
"""The orders that a level keeps."""


REGISTER_MODELS = ("register", "cas-register", "kv")
"""The models whose operations count as transactions of one read or write, or of both for a cas."""
SETS = ("grow-set", "set-full")
"""Models whose elements count as registers: an add writes 1 to one, and a read counts each."""


class Level(NamedTuple):
    """An isolation level. `rank` is its index in `BASE_LEVELS`.

    `order` says whether it also keeps the order of each session, or real time.
    """

    rank: int
    order: int


class TransactionRecord(NamedTuple):
    """A transaction; `complete` is None unless it is known to have committed."""

    position: int
    process: int
    complete: int | None
    failed: bool
    steps: tuple[Transition, ...]
    versions: Sequence[float | None]
    """The version that the database reported for each step, if any."""
    unequal: tuple[Transition, ...]
    """The comparisons of a cas that was not applied. A refutation may ignore them."""


def read_level(certificate: Mapping[str, Any]) -> Level:
    """Read which level a certificate is about.

    Raises:
        RejectedError: there is no such level.
    """
    given = certificate.get("consistency")
    name = SYNONYMS.get(given, given) if isinstance(given, str) else ""
    base = name.removeprefix("strong-").removeprefix("session-")
    order = ANY if base == name else SESSION if name.startswith("strong-session-") else TIME
    if name == "causal":
        order = SESSION
    if base not in BASE_LEVELS or name not in (base, f"strong-{base}", f"strong-session-{base}"):
        raise RejectedError(f"The certificate's `consistency` names no isolation level: {show(given)}.")
    return Level(BASE_LEVELS.index(base), order)


def read_records(
    certificate: Mapping[str, Any], history: History, budget: Budget
) -> tuple[Semantics, dict[int, TransactionRecord]]:
    """Return the transactions of a history by their positions.

    Objects of different keys of the history are different, whatever their names.

    Raises:
        RejectedError: the certificate's model has no transactions, or an operation is none.
    """
    semantics = read_semantics(certificate)
    single = semantics.model in REGISTER_MODELS
    added = _added(semantics, history) if semantics.model in SETS else None
    if not single and added is None and not MODELS[semantics.model].by_key:
        raise RejectedError(
            f"The model {semantics.model} has no transactions, so it has no isolation levels."
        )
    records = {}
    for operation in history:
        group = identity(operation.key) if semantics.keyed or not single else None
        steps = semantics.steps(operation)
        if added is not None:
            steps = _counts(operation, added.get(group, ()))
        elif single:
            steps = tuple(part for step in steps for part in _reads_and_writes(step, operation.invoke))
        # Equal names under different keys are different objects.
        steps = tuple(step._replace(register=(group, step.register)) for step in steps)
        budget.charge(1 + len(steps))
        completed = semantics.completed(operation)
        records[operation.invoke] = TransactionRecord(
            operation.invoke,
            operation.process,
            operation.complete if completed else None,
            semantics.void(operation),
            tuple(step for step in steps if step.kind != "unequal"),
            # A null read that says nothing is no step, so the places would differ.
            () if semantics.nil_reads_any else history.versions.get(operation.index, ()),
            tuple(step for step in steps if step.kind == "unequal"),
        )
    return semantics, records


def _added(semantics: Semantics, history: History) -> dict[Hashable, list[Hashable]]:
    """Return the elements whose add was invoked, by set.

    Raises:
        RejectedError: the certificate claims that the sets did not begin empty.
    """
    if semantics.initial or semantics.initials or semantics.nil_reads_any:
        raise RejectedError(
            "Isolation levels can only be verified for sets that are initially empty, with --nil-reads exact."
        )
    added: dict[Hashable, list[Hashable]] = {}
    for operation in history:
        if operation.f == "add":
            added.setdefault(identity(operation.key), []).append(identity(operation.value))
    return added


def _counts(operation: Operation, added: Sequence[Hashable]) -> tuple[Transition, ...]:
    """Translate an add or a read of a set into writes and reads of registers, one register for each element.

    A register holds how often its element is in the set, or null if it is absent.
    """
    if operation.f == "add":
        return (Transition("write", left=1, register=identity(operation.value)),)
    found = Counter(map(identity, operation.result or ()))
    elements = dict.fromkeys([*added, *found]) if operation.status == "ok" else ()
    return tuple(Transition("read", found=found.get(each), register=each) for each in elements)


def _reads_and_writes(step: Transition, position: int) -> tuple[Transition, ...]:
    """Split a cas into a read and a write. One that timed out made both if it committed.

    Raises:
        RejectedError: the step is an append.
    """
    if step.kind in ("read", "write", "unequal"):
        return (step,)
    if step.kind in ("equal", "attempt"):
        return step._replace(kind="read"), step._replace(kind="write")
    raise RejectedError(f"The reads and writes of operation {position} are not known for certain.")


def held_at_first(semantics: Semantics, register: Hashable) -> Hashable:
    """Return the initial value of a register or list."""
    assert isinstance(register, tuple)
    if semantics.model in SETS:
        return None
    group, name = register
    return semantics.of_key(group).start([name])[0]


def named(
    certificate: Mapping[str, Any], records: Mapping[int, TransactionRecord]
) -> list[TransactionRecord]:
    """Return the transactions at the positions in `transactions`, or raise `RejectedError`."""
    found = positions(certificate, "transactions")
    if not found or not records.keys() >= set(found):
        raise RejectedError(
            "The certificate's `transactions` must be positions of transactions in the history."
        )
    return [records[position] for position in found]


def elements_of(read: Transition) -> tuple[Hashable, ...]:
    """Return the elements that a read of a list found."""
    return read.found[1:] if isinstance(read.found, tuple) else ()
