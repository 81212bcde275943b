"""Verifies a `shortfall`: some accounts of a bank gain more than the transfers of unknown outcome can bring.

The certificate names accounts, and pairs of reads. The reads follow each other in real time, except that a
pair may begin with the read with which the one before ended. So in a legal order the segments between the
two reads of each pair don't overlap.

In a segment, the total of the accounts changes by exactly what the transfers in it do. A completed transfer
that was invoked after the first read had returned, and returned before the second was invoked, is in the
segment. One that returned before the first read was invoked, or was invoked after the second had returned,
is not. Any other may be, and is counted if that explains more. What remains unexplained, the shortfall, is
the work of transfers of unknown outcome. Each of those is in one segment at most, and was invoked before the
last read returned. So if all shortfalls together exceed all that these bring, there is no legal order.

For a `loss`, the same holds with all signs reversed. Neither the opening balances nor the rule against
overdrafts play a part.

The certificate, in which `change` may also be "loss":

    {..., "key": null, "accounts": ["2"], "change": "gain", "reads": [[8685, 8737], [9920, 9961]]}
"""

from __future__ import annotations

from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from .answer import RejectedError, Verification, plural
from .fields import entries, word
from .models.steps import show
from .semantics import Semantics, Task, describe, read_semantics, refuted_key, task

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ..budget import Budget

BANKS = ("bank", "overdraft-bank")


class _Amount(NamedTuple):
    """What a read found in the accounts, or what a transfer brings them, and when it ran."""

    invoke: int
    complete: float
    amount: Any


def verify_shortfall(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Verify a proof that a bank's accounts gained or lost more than timed-out transfers can explain.

    Raises:
        RejectedError: the certificate is malformed, or those transfers may explain the reads.
        BudgetExceeded: it names too many reads.
    """
    word(certificate, "model", BANKS)
    semantics, operations = refuted_key(read_semantics(certificate), certificate, history)
    change = word(certificate, "change", ("gain", "loss"))
    accounts = entries(certificate, "accounts")
    if not all(isinstance(account, str) for account in accounts):
        raise RejectedError(f"The certificate's `accounts` must be texts, not {show(accounts)}.")
    weights = dict.fromkeys(accounts, 1 if change == "gain" else -1)
    pairs = _pairs(semantics, certificate, {each.invoke: each for each in operations}, weights)
    tasks = [
        task(semantics, each) for each in operations if each.f == "transfer" and not semantics.void(each)
    ]
    transfers = [_brought(one, weights) for one in tasks]
    completed = [each for each in transfers if each.complete != inf and each.amount]
    shortfall = 0
    for first, second in pairs:
        budget.charge(len(completed))
        shortfall += second.amount - first.amount - _most_between(first, second, completed)
    end = pairs[-1][1].complete
    supply = sum(max(each.amount, 0) for each in transfers if each.complete == inf and each.invoke < end)
    found = (
        f"between {plural(len(pairs), 'pair')} of reads, the completed transfers leave a {change} of"
        f" {shortfall} in the accounts {show(accounts)} unexplained, and those of unknown outcome explain at"
        f" most {supply}"
    )
    if shortfall <= supply:
        raise RejectedError(f"The certificate proves no violation: {found}.")
    return Verification(
        holds=True, reason=f"The history is not linearizable: {found}. {semantics}", checked=len(tasks)
    )


def _pairs(
    semantics: Semantics,
    certificate: Mapping[str, Any],
    known: Mapping[int, Operation],
    weights: Mapping[str, int],
) -> list[tuple[_Amount, _Amount]]:
    """Return the pairs of reads that the certificate names.

    Raises `RejectedError` unless each read returned before the next began. A pair may begin with the read
    that ended the pair before.
    """
    named = entries(certificate, "reads")
    if not named or not all(isinstance(pair, list) and len(pair) == 2 for pair in named):
        raise RejectedError(f"The certificate's `reads` must be pairs of positions, not {show(named)}.")
    reads = [_found(semantics, known, position, weights) for pair in named for position in pair]
    for number, (one, other) in enumerate(pairwise(reads)):
        is_shared = number % 2 == 1 and one == other
        if one.complete > other.invoke and not is_shared:
            raise RejectedError(
                f"The read at position {one.invoke} had not returned when the next one of the certificate, at"
                f" position {other.invoke}, was invoked."
            )
    return list(zip(reads[::2], reads[1::2], strict=True))


def _found(
    semantics: Semantics, known: Mapping[int, Operation], position: Any, weights: Mapping[str, int]
) -> _Amount:
    if type(position) is not int or position not in known:
        raise RejectedError(
            f"There is no operation at position {show(position)}, which the certificate cites."
        )
    read = task(semantics, known[position])
    if read.complete is None or [step.kind for step in read.steps] != ["balances"]:
        raise RejectedError(f"The certificate names {describe(known[position])}, which found no balances.")
    found: Any = read.steps[0].found
    # A read with a null balance is never legal, so any number will do for it.
    total = sum(weights.get(account, 0) * (balance or 0) for account, balance in found[1])
    return _Amount(read.invoke, read.complete, total)


def _brought(transfer: Task, weights: Mapping[str, int]) -> _Amount:
    movement: Any = transfer.steps[0].left
    source, target, amount = movement
    complete = inf if transfer.complete is None else transfer.complete
    return _Amount(transfer.invoke, complete, amount * (weights.get(target, 0) - weights.get(source, 0)))


def _most_between(first: _Amount, second: _Amount, completed: Sequence[_Amount]) -> Any:
    """Return the most that completed transfers can have brought between two reads."""
    most = 0
    for transfer in completed:
        must = first.complete < transfer.invoke and transfer.complete < second.invoke
        may = first.invoke < transfer.complete and transfer.invoke < second.complete
        if must or (may and transfer.amount > 0):
            most += transfer.amount
    return most
