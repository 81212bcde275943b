"""Retells a violation in the words of its workload, where those say more than "no order explains it".

For a bank, the new summary gives the wrong total. If the balances show a transfer that was applied on one
side only, it names that transfer too. For consensus, it gives the two values that were chosen, or the value
that nobody proposed. These sentences rest on the operations of the key alone, whichever algorithm found the
violation.

The violation's `evidence` is JSON, in which an operation is named by the position of its invocation:

    operations   the *witness*: the few operations that contradict each other
    stuck        the operation that no order explains
    start        the operation whose outcome is the witness's initial state, or None

A retold violation also has a `title`, and cites the transfer or the other decision.
"""

from __future__ import annotations

from bisect import bisect_left
from functools import reduce
from itertools import chain, combinations, islice
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from ...models.amounts import are_balances, by_account, plus
from ...models.base import BUILT_IN_PREFIX
from ...result import Violation
from ...values import ANYTHING, listed, same, show

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ...models import Model

MAX_OPERATIONS = 2_000
"""How many of a key's operations before the wrong answer are looked at."""
MAX_OPTIONAL = MAX_SUSPECTS = 10
"""The most transfers of uncertain effect whose subsets are tried, and the most tried as half applied.

The number of subsets grows exponentially, so the limit has to be low.
"""
MAX_NAMED_ACCOUNTS = 5
Balances: TypeAlias = "Mapping[str, float]"
CITED = ("process", "f", "value", "result", "status", "invoke", "complete", "applied")
"""The fields of an operation that the evidence copies when it cites one."""


class Retold(NamedTuple):
    """A violation described in the terms of its workload, such as a bank's wrong total.

    `cited` is an operation that the description mentions, and `says` is a remark on it.
    """

    summary: str
    title: str
    steps: Sequence[str] = ()
    cited: Operation | None = None
    says: str = ""


class Transfers(NamedTuple):
    """The transfers that must have been applied in some span, that may have, and that must not."""

    certain: list[Operation]
    optional: list[Operation]
    refused: list[Operation]


class HalfTransfer(NamedTuple):
    """A transfer that may have been applied to only one of its two accounts.

    Its amount is that by which a read's total is wrong. `is_shown` says that it also explains every single
    balance.
    """

    transfer: Operation
    is_shown: bool


def in_workload_words(
    violation: Violation, history: History, model: Model, opening: Any, *, keyed: bool
) -> Violation:
    """Return a violation of a bank or of consensus described in that workload's terms, if that is possible.

    Otherwise the violation is returned unchanged. `opening` is the state in which its witness begins.
    """
    evidence = violation.evidence
    is_built_in = type(model).__module__.startswith(BUILT_IN_PREFIX)
    if not is_built_in or model.name not in ("bank", "overdraft-bank", "consensus"):
        return violation
    witness = [history[bisect_left(history.invoke, shown["position"])] for shown in evidence["operations"]]
    answered = [operation for operation in witness if operation.status == "ok"]
    of_key = f" of key {show(evidence['key'])}" if keyed else ""
    # The stuck operation is tried first. The first answer that can be retold decides.
    for answer in sorted(answered, key=lambda operation: operation.invoke != evidence["stuck"]):
        before = _BegunBefore(history, answer, keyed=keyed)
        if model.name == "consensus":
            retold = _two_decisions(answer, before, of_key)
        else:
            retold = _wrong_total(answer, before, opening if evidence["start"] is None else None, of_key)
        if retold is not None:
            return Violation(violation.kind, retold.summary, _with_words(evidence, retold))
    return violation


class _BegunBefore:
    """The other operations on the key of `answer` that had begun when `answer` returned, the latest first.

    They are loaded on demand, since the caller usually stops after the first few.
    """

    def __init__(self, history: History, answer: Operation, *, keyed: bool) -> None:
        self._history = history
        self._answer = answer
        self._keyed = keyed

    def __iter__(self) -> Iterator[Operation]:
        return map(self._history.__getitem__, self._indices())

    @property
    def is_cut_off(self) -> bool:
        """Whether older operations may have been left out."""
        return sum(1 for _ in self._indices()) == MAX_OPERATIONS

    def _indices(self) -> Iterator[int]:
        keys = self._history.key
        own = self._answer.index
        indices = reversed(range(bisect_left(self._history.invoke, self._answer.complete or 0)))
        of_key = (
            index for index in indices if index != own and (not self._keyed or keys[index] == keys[own])
        )
        return islice(of_key, MAX_OPERATIONS)


def _with_words(evidence: Mapping[str, Any], retold: Retold) -> dict[str, Any]:
    """Return the evidence with the new title and steps, and with a remark on the cited operation.

    A cited operation that is not in the witness is listed beside it, under `cited_operations`.
    """
    told = {**evidence, "title": retold.title, "explanation": list(retold.steps or evidence["explanation"])}
    if (cited := retold.cited) is None:
        return told
    if any(shown["position"] == cited.invoke for shown in evidence["operations"]):
        told["operations"] = [
            {**shown, "says": retold.says} if shown["position"] == cited.invoke else shown
            for shown in evidence["operations"]
        ]
    else:
        fields = {name: getattr(cited, name) for name in CITED}
        told["cited_operations"] = [{**fields, "position": cited.invoke, "says": retold.says}]
    return told


def _who(operation: Operation) -> str:
    return f"({operation.by}, {operation.place})"


def _has_ended_before(first: Operation, second: Operation) -> bool:
    """Return whether `first` completed before `second` began. One that timed out ("info") never ends."""
    return first.status != "info" and first.complete is not None and first.complete < second.invoke


def _two_decisions(answer: Operation, before: _BegunBefore, of_key: str) -> Retold | None:
    """Retell an answer of consensus that differs from another answer, or that nobody had proposed."""
    told = (other for other in before if other.status == "ok" and other.result is not ANYTHING)
    other = next((other for other in told if not same(other.result, answer.result)), None)
    if other is not None:
        which = "a later one" if _has_ended_before(other, answer) else "another"
        return Retold(
            f"One client was told that {show(other.result)} was chosen as the value{of_key} {_who(other)}, "
            f"and {which} that {show(answer.result)} was {_who(answer)}.",
            "two values were chosen",
            cited=other,
            says="it was told another value",
        )
    proposals = (proposal.value for proposal in (answer, *before) if proposal.status != "fail")
    # The proposal may be among the older operations.
    if before.is_cut_off or any(same(value, answer.result) for value in proposals):
        return None
    return Retold(
        f"A client was told that {show(answer.result)} was chosen as the value{of_key} {_who(answer)}, "
        "but by then nobody had proposed it, or only in vain.",
        "chosen value that nobody proposed",
    )


def _has_total(balances: Any) -> bool:
    return balances is not None and are_balances(balances) and None not in by_account(balances).values()


def _total(balances: Any) -> float:
    nothing: float = 0
    return reduce(plus, by_account(balances).values(), nothing)


def _wrong_total(read: Operation, before: _BegunBefore, opening: Any, of_key: str) -> Retold | None:
    """Retell a read whose total differs from that of an earlier read, or else from that of `opening`."""
    if read.f != "read" or not _has_total(read.result):
        return None
    reads = (other for other in before if other.f == "read" and other.status == "ok")
    earlier = next(
        (other for other in reads if _has_ended_before(other, read) and _has_total(other.result)), None
    )
    right = opening if earlier is None else earlier.result  # the balances that have the right total
    if not _has_total(right) or _total(right) == _total(read.result):
        return None
    source = "at the start" if earlier is None else f"in an earlier read {_who(earlier)}"
    summary = (
        f"The balances{of_key} add up to {show(_total(read.result))} in a read {_who(read)}, but to "
        f"{show(_total(right))} {source}."
    )
    steps = ["Transfers move money between accounts, so the total never changes."]
    surplus = plus(_total(read.result), -_total(right))
    transfers = _transfers_between(earlier, read, before)
    half = _half_transfer(by_account(right), by_account(read.result), surplus, transfers)
    if half is None:
        if not before.is_cut_off and (
            accounts := _name_unexplained_accounts(by_account(right), by_account(read.result), transfers)
        ):
            summary += f" No choice of the transfers explains the balance of {listed(accounts, 'or')}."
        return Retold(summary, "wrong total", steps)
    transfer = half.transfer
    payer = show(transfer.value["from"])
    payee = show(transfer.value["to"])
    ending = {"fail": ", which was refused", "info": ", which got no answer"}.get(transfer.status, "")
    name = (
        f"the transfer of {show(transfer.value['amount'])} from {payer} to {payee} {_who(transfer)}{ending}"
    )
    if not half.is_shown:
        summary += f" The difference is the amount of {name}."
        return Retold(summary, "wrong total", steps, transfer, "its amount is the difference")
    one_side = "credited, but not debited" if surplus > 0 else "debited, but not credited"
    summary += f" The balances show {name}, as {one_side}."
    return Retold(summary, "transfer applied on one side", steps, transfer, one_side)


def _transfers_between(earlier: Operation | None, read: Operation, before: _BegunBefore) -> Transfers:
    """Sort the transfers by what they can have done between two reads, or from the start until a read."""
    transfers = Transfers([], [], [])
    for transfer in (operation for operation in before if operation.f == "transfer"):
        is_after_earlier = earlier is None or _has_ended_before(earlier, transfer)
        if transfer.status == "fail":
            transfers.refused.append(transfer)
        elif is_after_earlier and _has_ended_before(transfer, read):
            transfers.certain.append(transfer)
        elif earlier is None or not _has_ended_before(transfer, earlier):
            transfers.optional.append(transfer)
    return transfers


def _half_transfer(old: Balances, new: Balances, surplus: float, transfers: Transfers) -> HalfTransfer | None:
    """Find the transfer of which one half, with other transfers as a whole, leads to the new balances.

    From a=10, b=10 to a=10, b=15, the `surplus` is 5. A transfer of 5 from a to b explains that, if b was
    credited and a was not debited. If no transfer fits all balances, but only one has that amount, it is
    returned as not `is_shown`.
    """
    suspects = [transfer for transfer in chain(*transfers) if transfer.value["amount"] == abs(surplus)]
    for suspect in suspects[:MAX_SUSPECTS]:
        half = (str(suspect.value["to" if surplus > 0 else "from"]), surplus)
        applied = [transfer for transfer in transfers.certain if transfer is not suspect]
        others = [transfer for transfer in transfers.optional if transfer is not suspect][:MAX_OPTIONAL]
        base = _amounts_moved(old, [half, *_moves(applied)])
        subsets = chain.from_iterable(combinations(others, size) for size in range(len(others) + 1))
        if any(_amounts_moved(base, list(_moves(subset))) == new for subset in subsets):
            return HalfTransfer(suspect, is_shown=True)
    return HalfTransfer(suspects[0], is_shown=False) if len(suspects) == 1 else None


def _name_unexplained_accounts(old: Balances, new: Balances, transfers: Transfers) -> list[str]:
    """Name the accounts whose new balance is impossible even if each is looked at alone."""
    base = _amounts_moved(old, list(_moves(transfers.certain)))
    accounts = []
    for account in sorted({*base, *new}):
        amounts = [amount for moved, amount in _moves(transfers.optional) if moved == account]
        possible = {base.get(account, 0)}
        for amount in amounts[:MAX_OPTIONAL]:
            possible |= {plus(balance, amount) for balance in possible}
        if len(amounts) <= MAX_OPTIONAL and new.get(account, 0) not in possible:
            accounts.append(show(account))
    return accounts[:MAX_NAMED_ACCOUNTS]


def _moves(transfers: Sequence[Operation]) -> Iterator[tuple[str, float]]:
    """Yield the debit and the credit of each transfer, as an account and a signed amount."""
    for transfer in transfers:
        yield str(transfer.value["from"]), -transfer.value["amount"]
        yield str(transfer.value["to"]), transfer.value["amount"]


def _amounts_moved(balances: Balances, moves: Sequence[tuple[str, float]]) -> dict[str, float]:
    after = dict(balances)
    for account, amount in moves:
        after[account] = plus(after.get(account, 0), amount)
    return by_account(after)
