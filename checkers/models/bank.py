"""The bank model: accounts, transfers between them, and reads of all balances at once.

An account's name is a string or a number, compared as text like a JSON key: 6 and "6" are one account.
Balances may also be a list, whose positions are the accounts. An unnamed account holds 0. A balance of null
is never legal, as in Jepsen's checker. Amounts may be decimals (`amounts.py`).

*Unknown opening balances.* If the initial state is null, any opening balances are allowed that keep all
accounts legal. Until the first read of a linearization, the state records each account's net movement and the
minimum of that movement. A read is legal if its balances minus the movement give opening balances that cover
that minimum. This read fixes the balances, so it is not an observer. With stated opening balances it is.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Final

from ..values import ANYTHING, same, show
from .amounts import are_balances, by_account, is_amount, plus
from .base import ILLEGAL, NOTHING, Call, Model, cannot_begin, reads_return, unapplied_complaint

if TYPE_CHECKING:
    from collections.abc import Sequence

_FIELDS: Final = {"from", "to", "amount"}


class Bank(Model):
    """`transfer {from, to, amount}` and `read` -> {account: balance}; no balance may become negative.

    A transfer that was refused is a fail.
    """

    name: ClassVar[str] = "bank"
    summary: ClassVar[str] = "accounts, never negative: transfer {from, to, amount}, read -> balances"
    functions: ClassVar[tuple[str, ...]] = ("transfer", "read")
    observers: frozenset[str] = frozenset({"read"})
    overdraft: ClassVar[bool] = False
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.banks:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.banks:Banks"
    alike: ClassVar[tuple[str, ...]] = ("overdraft-bank",)

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise a history of only reads that returned objects."""
        return reads_return(dict, calls)

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        if problem:
            return problem
        if call.f == "transfer":
            return _transfer_complaint(call)
        if call.known and call.result is not ANYTHING and not are_balances(call.result):
            return f"needs {{account: number}} as its result, not {show(call.result)}"
        return None

    def is_observer(self, call: Call) -> bool:
        return call.f == "read" or not _moves(call)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        """Accept balances, or null if they are unknown."""
        if initial is None:
            return (_UnopenedOverdraftBank if self.overdraft else _Unopened)(overdraft=self.overdraft), None
        if not self._can_hold(initial):
            raise cannot_begin(
                self.name,
                initial,
                'give a balance for each account, such as {"a": 10, "b": 0}, or null for any',
            )
        return self, initial

    def _can_hold(self, balances: Any) -> bool:
        return are_balances(balances) and not any(
            each is None or (each < 0 and not self.overdraft) for each in by_account(balances).values()
        )

    def state_after(self, call: Call) -> Any:
        return by_account(call.result) if call.f == "read" and self._can_hold(call.result) else NOTHING

    def step(self, state: Any, call: Call) -> Any:
        """Return the balances afterwards, without those that are 0."""
        balances = by_account(state)
        if call.f == "read":
            fits = not call.known or call.result is ANYTHING or by_account(call.result) == balances
            return state if fits else ILLEGAL
        source = str(call.value["from"])
        target = str(call.value["to"])
        amount = call.value["amount"]
        if not self.overdraft and balances.get(source, 0) < amount:
            # A transfer that timed out may have been refused for lack of funds.
            return ILLEGAL if call.known else state
        return _moved(balances, source, target, amount) if _moves(call) else state


class OverdraftBank(Bank):
    """A bank whose balances may be negative."""

    name: ClassVar[str] = "overdraft-bank"
    summary: ClassVar[str] = "accounts that may be negative: transfer {from, to, amount}, read -> balances"
    overdraft: ClassVar[bool] = True
    fast: ClassVar[str] = f"{Bank.fast}_with_overdraft"


class _Unopened(Bank):
    """A bank of unknown opening balances; see the module.

    The first read in a linearization determines the opening balances.
    """

    def __init__(self, *, overdraft: bool) -> None:
        self._overdraft = overdraft
        self._bank: Bank = OverdraftBank() if overdraft else Bank()

    def is_observer(self, call: Call) -> bool:
        """Return True only for a read that never returned.

        Any other call may change the state, because it narrows down the unknown opening balances.
        """
        return call.f == "read" and not call.known

    def loosen(self, call: Call) -> Call:
        return self._bank.loosen(call)

    def state_after(self, call: Call) -> Any:
        balances = self._bank.state_after(call)
        return NOTHING if balances is NOTHING else {"balances": balances}

    def step(self, state: Any, call: Call) -> Any:
        """Return {"balances": ...}, or before the first read {"moved": ..., "least": ...}."""
        if state is not None and "balances" in state:
            after = self._bank.step(state["balances"], call)
            if after is state["balances"]:
                return state
            return after if after is ILLEGAL else {"balances": after}
        moved: dict[str, float] = {} if state is None else state["moved"]
        least: dict[str, float] = {} if state is None else state["least"]
        if call.f == "read":
            return (
                state
                if not call.known or call.result is ANYTHING
                else self._opened(moved, least, call.result)
            )
        source = str(call.value["from"])
        target = str(call.value["to"])
        amount = call.value["amount"]
        after = _moved(moved, source, target, amount)
        low = min(least.get(source, 0), plus(moved.get(source, 0), -amount))
        return {"moved": after, "least": {**least, source: low}}

    def _opened(self, moved: dict[str, float], least: dict[str, float], found: Any) -> Any:
        balances = by_account(found)
        if None in balances.values():
            return ILLEGAL
        if not self._overdraft:
            for account in {*balances, *moved, *least}:
                opening = plus(balances.get(account, 0), -moved.get(account, 0))
                if opening < 0 or opening + least.get(account, 0) < 0:
                    return ILLEGAL
        return {"balances": balances}


class _UnopenedOverdraftBank(_Unopened):
    """The same with overdraft: certificates state the name, by which the verifier finds its rules.

    This is the model of a bank with overdrafts whose opening balances are unknown. It keeps the `name` of
    `OverdraftBank`.
    """

    name: ClassVar[str] = OverdraftBank.name
    fast: ClassVar[str] = OverdraftBank.fast


def _transfer_complaint(call: Call) -> str | None:
    value = call.value
    if (
        not isinstance(value, Mapping)
        or set(value) != _FIELDS
        or not all(type(value[end]) in (int, str) for end in ("from", "to"))
        or not is_amount(value["amount"])
        or value["amount"] < 0
    ):
        return f'needs {{"from": account, "to": account, "amount": number}}, not {show(value)}'
    if call.known and call.result is not None and not same(call.result, value):
        return f"was invoked with {show(value)} and completed with {show(call.result)}"
    return None


def _moves(call: Call) -> bool:
    value = call.value
    return value["amount"] > 0 and str(value["from"]) != str(value["to"])


def _moved(balances: dict[str, float], source: str, target: str, amount: float) -> dict[str, float]:
    after = dict(balances)
    after[source] = plus(after.get(source, 0), -amount)
    after[target] = plus(after.get(target, 0), amount)
    return after if all(after.values()) else by_account(after)
