"""The rule of `plain-bank`, written as its definition, for the verifier of a checker's proofs.

The rule gets the operations of one bank (`facts`). A transfer has the value `{"from", "to", "amount"}`, a
read has a list of accounts and returns their balances, and `open-account` has `[account, balance]`. The rule
yields the name of each anomaly, with the read at which it shows:

    unexpected-balance   a balance is not the opening one plus any subset of the transfers that had begun
    wrong-balance        a final balance is not the opening one plus all ok transfers and some timed-out ones
    wrong-total          the final balances don't add up to the opening ones

It yields `UNDECIDED` if it can't judge the total, and `UNTESTED` if no transfer succeeded.

Times are positions in the history. `end` is that of an ok operation's completion, and infinite for any other
operation. `shaped` returns a value, or raises if it has another type.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .rules import UNTESTED, Facts, Found, end, shaped

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation

UNDECIDED: Found = ("undecided", None)
"""Money may be missing in this bank, so it doesn't help that another one was tested."""


def plain_bank(facts: Facts) -> Iterator[Found]:
    """Each balance is the opening one plus some transfers. The final ones add up to the opening total."""
    transfers = [transfer for transfer in facts.of("transfer") if transfer.status != "fail"]
    # A final read counts only if it began after this: each transfer had then succeeded, or at least begun.
    quiet_since = max((end(one) if one.status == "ok" else one.invoke for one in transfers), default=-1)
    reads = facts.ok("read", "final-read")
    used = {name for transfer in transfers for name in _ends(transfer)}
    surplus = 0  # the final total minus the opening one
    finals: dict[str, list[Operation]] = {}
    for name in sorted(used.union(*(_accounts(read) for read in reads))):
        own_transfers = [transfer for transfer in transfers if name in _ends(transfer)]
        own_reads = [read for read in reads if name in _accounts(read)]
        opening = _opening(facts, name, own_reads)
        if opening is None or any(transfer.invoke < end(opening) for transfer in own_transfers):
            continue  # its opening balance was not known before its transfers began
        start = _balance(opening, name)
        later = [read for read in own_reads if read.invoke > end(opening)]
        yield from _unexpected_balances(facts, name, start, own_transfers, later)
        final_reads = [read for read in own_reads if read.f == "final-read" and read.invoke > quiet_since]
        certain = sum(_change(transfer, name) for transfer in own_transfers if transfer.status == "ok")
        unknown = [_change(transfer, name) for transfer in own_transfers if transfer.status != "ok"]
        if final_reads and _balance(final_reads[-1], name) not in _sums(facts, {start + certain}, unknown):
            yield "wrong-balance", final_reads[-1]
        if final_reads and name in used:
            finals[name] = final_reads
            surplus += _balance(final_reads[-1], name) - start
    # A transfer that timed out may take effect between two final reads, and the total then only seems wrong.
    # So a surplus counts only if there is no such transfer, or if the final reads are a snapshot.
    if finals.keys() != used:
        yield UNDECIDED
    elif surplus and (all(transfer.status == "ok" for transfer in transfers) or _is_snapshot(finals)):
        yield (
            "wrong-total",
            max((final_reads[-1] for final_reads in finals.values()), key=lambda read: read.invoke),
        )
    elif surplus:
        yield UNDECIDED
    elif not facts.ok("transfer"):
        yield UNTESTED


def _opening(facts: Facts, name: str, reads: Sequence[Operation]) -> Operation | None:
    """Return the operation that tells an account's opening balance, if there is one.

    That is its only `open-account`, which must be ok. If it has none that may have taken effect, it is its
    first read.
    """
    attempts = [
        one for one in facts.of("open-account") if one.status != "fail" and name in _accounts(one)[:1]
    ]
    candidates = attempts or reads[:1]
    return candidates[0] if len(candidates) == 1 and candidates[0].status == "ok" else None


def _unexpected_balances(
    facts: Facts, name: str, start: int, transfers: Sequence[Operation], reads: Sequence[Operation]
) -> Iterator[Found]:
    """Yield each read whose balance no subset of the transfers that began before its end explains."""
    possible = {start}
    events = [(transfer.invoke, transfer) for transfer in transfers]
    events += [(int(end(read)), read) for read in reads]
    for _, operation in sorted(events, key=lambda event: event[0]):
        if operation.f == "transfer":
            possible = _sums(facts, possible, [_change(operation, name)])
        elif _balance(operation, name) not in possible:
            yield "unexpected-balance", operation


def _is_snapshot(finals: Mapping[str, Sequence[Operation]]) -> bool:
    """Return whether each account had its last balance both before some moment and after it."""
    moment = min(reads[-1].invoke for reads in finals.values())
    return all(
        len(reads) > 1 and end(reads[-2]) < moment and _balance(reads[-2], name) == _balance(reads[-1], name)
        for name, reads in finals.items()
    )


def _sums(facts: Facts, sums: set[int], changes: Iterable[int]) -> set[int]:
    """Return each of the `sums` plus each subset of the `changes`: {10} and [-3, 5] give {7, 10, 12, 15}."""
    for change in changes:
        facts.budget.charge(len(sums))
        sums = sums | {earlier + change for earlier in sums}
    return sums


def _accounts(operation: Operation) -> list[str]:
    accounts: list[str] = shaped(operation, operation.value, list)
    for name in accounts[:1] if operation.f == "open-account" else accounts:
        shaped(operation, name, str)
    return accounts


def _ends(transfer: Operation) -> list[str]:
    """Return the paying and the receiving account of a transfer."""
    move = shaped(transfer, transfer.value, dict)
    return [shaped(transfer, move.get(side), str) for side in ("from", "to")]


def _change(transfer: Operation, name: str) -> int:
    source, target = _ends(transfer)
    amount: int = shaped(transfer, transfer.value.get("amount"), int)
    return (amount if name == target else 0) - (amount if name == source else 0)


def _balance(operation: Operation, name: str) -> int:
    if operation.f == "open-account":
        found = operation.value[-1]
    else:
        found = shaped(operation, operation.result, dict).get(name, 0)
    balance: int = shaped(operation, found, int)
    return balance
