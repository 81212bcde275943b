"""A bank whose accounts are read one at a time, so that no read shows the total while money moves.

An account's opening balance is the one that `open-account` gave it, or else the first that was read. It
counts only if it was known before any transfer of that account began. From then on:

    unexpected-balance   a read returned what no choice of the debits and credits of the transfers that had
                         begun adds up to. So a read may be stale, and may show a part of a transfer that is
                         refused and undone, as in a saga
    wrong-balance        a final balance is not the result of all acknowledged and some timed-out transfers
    wrong-total          the final balances don't add up to the opening ones

An account that is missing from a read's result counts as empty.

A transfer that timed out may take effect between two final reads, and the total then only seems wrong. So in
a bank that has one, a wrong total counts only if each account was read twice with the same result, and all of
the first reads ended before any of the second began. The balances were then all held at one moment.
"""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ..values import listed
from .counters import is_among, sums_with
from .report import Anomaly, Report, Subject, counted, end_of, named

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.histories.history import Operation

    from ..budget import Budget


@dataclass
class _Account:
    """The operations of one account, in the order of their invocations. Only `attempts` has failed ones."""

    name: str = ""
    openings: list[Operation] = field(default_factory=list)
    transfers: list[Operation] = field(default_factory=list)
    reads: list[Operation] = field(default_factory=list)
    attempts: list[Operation] = field(default_factory=list)
    """All its transfers, also those that failed."""

    def opening(self) -> Operation | None:
        """Return the operation that tells the opening balance, if there is one."""
        candidates = self.openings or self.reads[:1]
        if len(candidates) != 1 or candidates[0].status != "ok":
            return None
        is_in_time = not self.transfers or end_of(candidates[0]) < self.transfers[0].invoke
        return candidates[0] if is_in_time else None

    def balance_in(self, operation: Operation) -> int:
        """Return the balance that a read found, or that the account was opened with."""
        is_opening = operation.f == "open-account"
        balance: int = operation.value[1] if is_opening else operation.result.get(self.name, 0)
        return balance

    def found_in(self, read: Operation) -> str:
        """Return what a read found, as in "found 70 in a1"."""
        if self.name not in read.result:
            return f"got an answer in which {self.name} is missing"
        return f"found {self.balance_in(read)} in {self.name}"

    def start_in(self, opening: Operation) -> str:
        """Return how the account began, as in "began with 100"."""
        if opening.f != "open-account" and self.name not in opening.result:
            return "was missing from its first read"
        return f"began with {self.balance_in(opening)}"

    def parts_of(self, transfer: Operation) -> list[int]:
        """Return this account's debit and credit in a transfer. Only one to itself has both."""
        move = transfer.value
        return [sign * move["amount"] for side, sign in (("from", -1), ("to", 1)) if move[side] == self.name]

    def change_by(self, transfer: Operation) -> int:
        """Return what a transfer adds to this account: the amount if it receives, minus that if it pays."""
        return sum(self.parts_of(transfer))

    def final_reads(self, since: int) -> list[Operation]:
        return [read for read in self.reads if read.f == "final-read" and read.invoke > since]


class _FinalState(NamedTuple):
    """An account, and its final reads in the order of their invocations. There is at least one."""

    account: _Account
    reads: Sequence[Operation]

    @property
    def last_read(self) -> Operation:
        return self.reads[-1]

    @property
    def balance(self) -> int:
        return self.account.balance_in(self.last_read)

    def in_words(self) -> str:
        name = self.account.name
        return f"{name}={self.balance}" if name in self.last_read.result else f"{name} is missing"


def check_plain_bank(subject: Subject) -> Report:
    """Check each balance against the transfers of its account, and the final ones against the total."""
    transfers = [op for op in subject.operations if op.f == "transfer" and op.status != "fail"]
    # The position by which each transfer had succeeded, or had at least begun if it timed out. Only final
    # reads after it count.
    quiet_since = max((end_of(op) if op.status == "ok" else op.invoke for op in transfers), default=-1)
    anomalies: list[Anomaly] = []
    without_opening = []
    without_final_read = []
    opening_total = 0
    finals = []
    for account in _accounts(subject.operations):
        opening = account.opening()
        if opening:
            anomalies += _wrong_balances(account, opening, quiet_since, subject.budget)
        if not account.transfers:
            continue  # it has no part in the total
        if not opening:
            without_opening.append(account.name)
        elif final_reads := account.final_reads(quiet_since):
            opening_total += account.balance_in(opening)
            finals.append(_FinalState(account, final_reads))
        else:
            without_final_read.append(account.name)

    if without_opening:
        return Report(anomalies, untested=f"the opening balance of {listed(without_opening)} is not known")
    if without_final_read:
        unread = listed(without_final_read)
        untested = f"no final read of {unread} succeeded, so lost money would not have been seen"
        return Report(anomalies, untested=untested)
    return _check_total(finals, opening_total, transfers, anomalies)


def _check_total(
    finals: Sequence[_FinalState],
    opening_total: int,
    transfers: Sequence[Operation],
    anomalies: list[Anomaly],
) -> Report:
    """Compare the final total with the opening one. `anomalies` are those of the single accounts."""
    acknowledged = sum(transfer.status == "ok" for transfer in transfers)
    if sum(final.balance for final in finals) != opening_total:
        has_timed_out_transfer = acknowledged < len(transfers)
        if not has_timed_out_transfer or _were_held_at_once(finals):
            return Report([_wrong_total(finals, opening_total, transfers), *anomalies])
        return Report(anomalies, untested="the total was wrong, but a late transfer may have been under way")
    if not acknowledged:
        return Report(anomalies, untested="no transfer succeeded, so nothing was tested", is_optional=True)
    summary = (
        f"the final balances follow from {counted(acknowledged, 'transfer')}, and add up to {opening_total} "
        "as they did at first."
    )
    return Report(anomalies, summary)


def _accounts(operations: Sequence[Operation]) -> list[_Account]:
    accounts: dict[str, _Account] = defaultdict(_Account)
    for operation in operations:
        if operation.f == "transfer":
            for name in {operation.value["from"], operation.value["to"]}:
                accounts[name].attempts.append(operation)
                if operation.status != "fail":
                    accounts[name].transfers.append(operation)
        elif operation.f == "open-account":
            if operation.status != "fail":
                accounts[operation.value[0]].openings.append(operation)
        elif operation.status == "ok":
            for name in set(operation.value):
                accounts[name].reads.append(operation)
    for name, account in accounts.items():
        account.name = name
    return [accounts[name] for name in sorted(accounts)]


def _wrong_balances(
    account: _Account, opening: Operation, quiet_since: int, budget: Budget
) -> Iterator[Anomaly]:
    """Yield what is wrong with the reads of one account. Final reads count from position `quiet_since`."""
    start = account.balance_in(opening)
    # The possible balances, as inclusive ranges. `sums_with` adds those in which one more transfer has taken
    # effect: a change of -3 turns [(10, 10)] into [(7, 7), (10, 10)].
    possible = [(start, start)]
    not_begun = deque(account.attempts)
    for read in sorted(account.reads, key=end_of):
        while not_begun and not_begun[0].invoke < end_of(read):
            for part in account.parts_of(not_begun.popleft()):
                possible = sums_with(possible, part, budget)
        if read.invoke > end_of(opening) and not is_among(account.balance_in(read), possible):
            left = "that" if account.name in read.result else "it empty"
            sentence = (
                f"{named(read)} {account.found_in(read)}. That account {account.start_in(opening)}, and no "
                f"choice of its transfers leaves {left}, unless one is counted twice"
            )
            yield Anomaly("unexpected-balance", sentence, read)
    if final_reads := account.final_reads(quiet_since):
        yield from _wrong_final_balance(account, opening, final_reads[-1], budget)


def _wrong_final_balance(
    account: _Account, opening: Operation, last: Operation, budget: Budget
) -> Iterator[Anomaly]:
    """Yield an anomaly if an account's final read, `last`, has an impossible balance.

    It must be the opening balance plus all acknowledged transfers, plus any of those that timed out.
    """
    start = account.balance_in(opening)
    timed_out = [transfer for transfer in account.transfers if transfer.status != "ok"]
    certain = start + sum(account.change_by(op) for op in account.transfers if op.status == "ok")
    possible = [(certain, certain)]
    for transfer in timed_out:
        possible = sums_with(possible, account.change_by(transfer), budget)
    if not is_among(account.balance_in(last), possible):
        sentence = (
            f"at the end, {named(last)} {account.found_in(last)}, but it {account.start_in(opening)}, "
            f"and its acknowledged transfers leave {certain}"
        )
        if timed_out:
            sentence += f". The {len(timed_out):,} that timed out can't make up the difference"
        yield Anomaly("wrong-balance", sentence, last)


def _were_held_at_once(finals: Sequence[_FinalState]) -> bool:
    """Return whether the final balances of all accounts certainly held at one moment.

    They did if each account's last two reads agree, and all the first of those ended before any second began.
    """
    if any(len(final.reads) < 2 for final in finals):
        return False
    agree = all(final.account.balance_in(final.reads[-2]) == final.balance for final in finals)
    first_reads_ended = max(end_of(final.reads[-2]) for final in finals)
    second_reads_began = min(final.last_read.invoke for final in finals)
    return agree and first_reads_ended < second_reads_began


def _wrong_total(finals: Sequence[_FinalState], expected: int, transfers: Sequence[Operation]) -> Anomaly:
    total = sum(final.balance for final in finals)
    balances = ", ".join(final.in_words() for final in finals)
    sentence = f"the final balances add up to {total}, but the bank began with {expected} ({balances})"
    last_reads = [final.last_read for final in finals]
    blamed = max(last_reads, key=lambda read: read.invoke)
    suspect = _find_only_transfer_of(abs(total - expected), transfers)
    if suspect is None:
        return Anomaly("wrong-total", sentence, blamed, last_reads)
    half = "credited but not debited" if total > expected else "debited but not credited"
    sentence += f". The difference is the amount of {named(suspect)}, which may have been {half}"
    return Anomaly("wrong-total", sentence, blamed, [suspect, *last_reads])


def _find_only_transfer_of(amount: int, transfers: Sequence[Operation]) -> Operation | None:
    """Return the transfer of an amount, if there is just one. If any timed out, only those are considered."""
    of_that_amount = [transfer for transfer in transfers if transfer.value["amount"] == amount]
    timed_out = [transfer for transfer in of_that_amount if transfer.status != "ok"]
    suspects = timed_out or of_that_amount
    return suspects[0] if len(suspects) == 1 else None
