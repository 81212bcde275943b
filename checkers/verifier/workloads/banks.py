"""The rule of `plain-bank`, written as its definition, for the verifier of a checker's proofs.

The rule gets the operations of one bank (`facts`). A transfer has the value `{"from", "to", "amount"}`, a
read has a list of accounts and returns their balances, and `open-account` has `[account, balance]`. The rule
yields the name of each anomaly, with the read at which it shows:

    unexpected-balance   a balance is not the opening one plus any subset of the debits and credits of the
                         transfers that had begun, whether they failed or not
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
"""The result for a bank in which money may be missing. It prevents a pass even if another bank was tested."""


def plain_bank(facts: Facts) -> Iterator[Found]:
    """Each balance is the opening one plus some transfers. The final ones add up to the opening total."""
    transfers = [transfer for transfer in facts.of("transfer") if transfer.status != "fail"]
    # A final read counts only if it began after this: each transfer had then succeeded, or at least begun.
    quiet_since = max(
        (end(transfer) if transfer.status == "ok" else transfer.invoke for transfer in transfers), default=-1
    )
    reads = facts.ok("read", "final-read")
    accounts_with_transfers = {name for transfer in transfers for name in _payer_and_payee(transfer)}
    accounts_with_reads = {name for read in reads for name in _accounts(read)}
    surplus = 0  # the final total minus the opening one
    final_reads_by_account: dict[str, list[Operation]] = {}
    for name in sorted(accounts_with_transfers | accounts_with_reads):
        own_transfers = [transfer for transfer in transfers if name in _payer_and_payee(transfer)]
        own_reads = [read for read in reads if name in _accounts(read)]
        opening = _opening(facts, name, own_reads)
        if opening is None or any(transfer.invoke < end(opening) for transfer in own_transfers):
            continue  # its opening balance was not known before its transfers began
        opening_balance = _balance(opening, name)
        later_reads = [read for read in own_reads if read.invoke > end(opening)]
        yield from _unexpected_balances(facts, name, opening_balance, later_reads)

        final_reads = [read for read in own_reads if read.f == "final-read" and read.invoke > quiet_since]
        if not final_reads:
            continue
        final_balance = _balance(final_reads[-1], name)
        if final_balance not in _possible_final_balances(facts, name, opening_balance, own_transfers):
            yield "wrong-balance", final_reads[-1]
        if name in accounts_with_transfers:
            final_reads_by_account[name] = final_reads
            surplus += final_balance - opening_balance

    is_total_known = final_reads_by_account.keys() == accounts_with_transfers
    if not is_total_known:
        yield UNDECIDED
    elif surplus:
        yield _judge_wrong_total(transfers, final_reads_by_account)
    elif not facts.ok("transfer"):
        yield UNTESTED


def _possible_final_balances(
    facts: Facts, name: str, opening_balance: int, transfers: Sequence[Operation]
) -> set[int]:
    """Return an account's balance after all ok transfers, plus each subset of those that timed out."""
    certain_change = sum(_change(transfer, name) for transfer in transfers if transfer.status == "ok")
    possible_changes = [_change(transfer, name) for transfer in transfers if transfer.status != "ok"]
    return _sums(facts, {opening_balance + certain_change}, possible_changes)


def _judge_wrong_total(transfers: Sequence[Operation], finals: Mapping[str, Sequence[Operation]]) -> Found:
    """Return the anomaly `wrong-total` for a bank whose final balances don't add up, or `UNDECIDED`.

    It is undecided if a timed-out transfer may have taken effect between the final reads. `finals` has those
    reads by account.
    """
    # A transfer that timed out may take effect between two final reads, and the total then only seems wrong.
    has_timed_out_transfer = any(transfer.status != "ok" for transfer in transfers)
    if has_timed_out_transfer and not _is_snapshot(finals):
        return UNDECIDED
    last_reads = [reads[-1] for reads in finals.values()]
    return "wrong-total", max(last_reads, key=lambda read: read.invoke)


def _opening(facts: Facts, name: str, reads: Sequence[Operation]) -> Operation | None:
    """Return the operation that tells an account's opening balance, if there is one.

    That is its only `open-account`, which must be ok. If it has none that may have taken effect, it is its
    first read.
    """
    attempts = [
        attempt
        for attempt in facts.of("open-account")
        if attempt.status != "fail" and name in _accounts(attempt)[:1]
    ]
    candidates = attempts or reads[:1]
    return candidates[0] if len(candidates) == 1 and candidates[0].status == "ok" else None


def _unexpected_balances(facts: Facts, name: str, start: int, reads: Sequence[Operation]) -> Iterator[Found]:
    """Yield each read whose balance no parts of the transfers that began before its end explain."""
    possible = {start}
    events = [(transfer.invoke, transfer) for transfer in facts.of("transfer")]
    events += [(int(end(read)), read) for read in reads]
    for _, operation in sorted(events, key=lambda event: event[0]):
        if operation.f == "transfer":
            possible = _sums(facts, possible, _parts(operation, name))
        elif _balance(operation, name) not in possible:
            yield "unexpected-balance", operation


def _is_snapshot(finals: Mapping[str, Sequence[Operation]]) -> bool:
    """Return whether the final reads show balances that all held at one moment.

    They do if each account was read with the same balance both before and after that moment.
    """
    moment = min(reads[-1].invoke for reads in finals.values())
    for name, reads in finals.items():
        was_read_before = len(reads) > 1 and end(reads[-2]) < moment
        if not was_read_before or _balance(reads[-2], name) != _balance(reads[-1], name):
            return False
    return True


def _sums(facts: Facts, sums: set[int], changes: Iterable[int]) -> set[int]:
    """Return each of the `sums` plus each subset of the `changes`: {10} and [-3, 5] give {7, 10, 12, 15}."""
    for change in changes:
        facts.budget.charge(len(sums))
        sums = sums | {earlier + change for earlier in sums}
    return sums


def _accounts(operation: Operation) -> list[str]:
    """Return the accounts that a read names. Of an `open-account`, only the first item is an account."""
    accounts: list[str] = shaped(operation, operation.value, list)
    names = accounts[:1] if operation.f == "open-account" else accounts
    for name in names:
        shaped(operation, name, str)
    return accounts


def _payer_and_payee(transfer: Operation) -> list[str]:
    move = shaped(transfer, transfer.value, dict)
    return [shaped(transfer, move.get(side), str) for side in ("from", "to")]


def _change(transfer: Operation, name: str) -> int:
    """Return what a transfer adds to an account, which is negative for the one that pays."""
    return sum(_parts(transfer, name))


def _parts(transfer: Operation, name: str) -> list[int]:
    """Return a transfer's credit if the account receives it, and its debit if the account pays."""
    payer, payee = _payer_and_payee(transfer)
    amount: int = shaped(transfer, transfer.value.get("amount"), int)
    return [amount] * (name == payee) + [-amount] * (name == payer)


def _balance(operation: Operation, name: str) -> int:
    if operation.f == "open-account":
        found = operation.value[-1]
    else:
        found = shaped(operation, operation.result, dict).get(name, 0)
    balance: int = shaped(operation, found, int)
    return balance
