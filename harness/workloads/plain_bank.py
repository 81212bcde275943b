"""A bank for stores that can't read several accounts at one moment, as most with two-phase commit can't.

A bank takes no transfer until each of its opening balances is known. A store that can open accounts is told
them, and any other is asked for them, so its accounts may be empty or filled beforehand. A bank stays in use
until its successor is open, so transfers go on under a fault that keeps that from happening.

At the end every account is read. A transfer may be half done for a while after a fault, so a bank whose total
is wrong is read again until the system's `recovery` has passed. `checkers/workloads/banks.py` has the rules.

Each bank is one key of the history. `banks` of them are in use at a time, and the oldest is replaced after
`lifetime` operations.

The two generators are immutable. `next` returns an operation and the generator that follows it. In place of
an operation it may return `PENDING` (ask again after the next event) or `Pending(time)`, and `EXHAUSTED` ends
the generator. `after` and `update` return the generator that follows a completion.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import PENDING, Invocation, Pending
from ..generators.base import EXHAUSTED
from .base import Operations, Workload, at_least
from .final import QUIET_SECONDS, RETRY_SECONDS, ROUNDS

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..generators import Answer, Completion, Context, Generator, Liftable

OPEN_ACCOUNT = "open-account"
READ_SHARE = 0.3
OPENING_SHARE = 0.25
"""The share of the operations that go to a new bank while it is being opened."""
LARGEST_AMOUNT = 50
"""Half of the default opening balance, so that some transfers meet an account that can't pay."""


class PlainBank(Workload):
    """Money moves between the accounts a0, a1 and so on of each bank. A transfer may be refused.

    An account begins with the balance that its first read shows, unless an adapter has `open_account`.

    A read may show the debit or the credit of any transfer that has begun, with or without the other half.
    That includes a transfer that is refused and undone, as in a saga. At the end, each transfer must be whole
    if it was acknowledged, undone if it was refused, and either if it timed out. A wrong total is read again
    until the system's `recovery` has passed. An account that is missing from an answer counts as empty.

    With `lifetime=0` no bank is ever replaced. Add `banks=1` for a store that has one fixed set of accounts.
    """

    name = "plain-bank"
    summary = "transfers, and reads of single accounts; the total is checked at the end"
    model = "plain-bank"
    functions = ("transfer", "read")
    other_functions = ("final-read",)
    optional_functions = (OPEN_ACCOUNT,)
    same_operations_as = "bank"
    options = {"banks": 4, "accounts": 4, "opening": 100, "lifetime": 128}
    cannot_show = "stale reads; a transfer that is half done for a while, or done and undone; an overdraft"

    def __init__(self) -> None:
        self._totals: dict[Any, int] = {}
        """The opening total of each bank that has been in use."""
        self._named: dict[Any, dict[str, int | None]] = {}
        """By bank, the accounts that a test has named, each with its opening balance if that is known."""

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, banks=1, accounts=2, opening=0, lifetime=0)
        return _Transfers(
            accounts=_accounts(options),
            banks=options["banks"],
            lifetime=options["lifetime"],
            opening=options["opening"] if OPEN_ACCOUNT in self.supported else None,
            seed=random.getrandbits(64),
            totals=self._totals,
        )

    def take_completion(self, done: Completion) -> None:
        """Record the accounts and opening balances in an operation that a test has sent by itself."""
        bank = done.invocation.key
        balances = _balances_shown(done)
        if done.type == "fail" or not (balances and isinstance(bank, str | int | None)):
            return
        accounts = self._named.setdefault(bank, {})
        for account, balance in balances.items():
            accounts.setdefault(account, balance)
        self._totals[bank] = sum(filter(None, accounts.values()))

    def _accounts_of(self, options: Mapping[str, Any], bank: Any) -> tuple[str, ...]:
        return tuple(self._named.get(bank) or _accounts(options))

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        accounts_of = partial(self._accounts_of, options)
        reads = _FinalReads(
            accounts_of,
            self._totals,
            round(self.catch_up_seconds * SECOND),
            round(self.outage_seconds * SECOND),
        )
        return gen.phases(gen.sleep(QUIET_SECONDS), reads)

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """Return a last read of all accounts of a bank, which shows if one has stayed locked.

        Like the other reads, it need not be atomic.
        """
        if not isinstance(key, str | int | None) or key not in self._totals:
            return None
        return {"f": "read", "key": key, "value": list(self._accounts_of(options, key))}


def _accounts(options: Mapping[str, Any]) -> tuple[str, ...]:
    return tuple(f"a{number}" for number in range(options["accounts"]))


def _balances_shown(done: Completion) -> dict[str, int | None]:
    """Return the accounts of an operation, each with its balance if the operation has set or read that."""
    is_ok = done.type == "ok"
    match done.invocation.f, done.invocation.value:
        case "transfer", {"from": str(source), "to": str(target)}:
            return dict.fromkeys((source, target))
        case "open-account", [str(account), int(balance)] if is_ok:
            return {account: balance}
        case "read", _ if is_ok and isinstance(done.value, dict):
            return {name: found if isinstance(found, int) else None for name, found in done.value.items()}
    return {}


def _balance_in(done: Completion) -> int:
    """Return the balance that a read of one account found. The checker complains of any other result."""
    found = done.value.get(done.invocation.value[0]) if isinstance(done.value, dict) else None
    return found if isinstance(found, int) else 0


class _Bank(NamedTuple):
    """A bank in use, which has had `used` operations."""

    name: str
    largest_amount: int
    used: int = 0


class _NewBank(NamedTuple):
    """A bank that is being opened. Each account is `unsent`, under way, or has one of the `balances`."""

    name: str
    unsent: tuple[str, ...]
    balances: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class _Transfers(Operations):
    """The endless stream of operations. `opening` is None if the store can't open accounts."""

    accounts: tuple[str, ...]
    banks: int
    lifetime: int
    opening: int | None
    seed: int
    totals: dict[str, int]
    """The opening total of each bank. The workload shares this dictionary, and a bank is added once open."""
    live: tuple[_Bank, ...] = ()
    """The banks in use, the oldest first."""
    new: _NewBank | None = None
    begun: int = 0
    """How many banks have been begun. The next is named after this number."""
    drawn: int = 0
    """How many operations have been drawn. With `seed`, it decides the next."""

    def next(self, context: Context) -> Answer:
        if self.new is None and self._needs_a_bank():
            new = _NewBank(f"g{self.begun}", unsent=self.accounts)
            return replace(self, new=new, begun=self.begun + 1).next(context)
        random = Random(self.seed + self.drawn)
        # `context.wanted` is a function that the run asks for now, which only a bank in use can supply.
        is_turn_of_new = not self.live or (context.wanted is None and random.random() < OPENING_SHARE)
        if self.new is not None and self.new.unsent and is_turn_of_new:
            return self._open_next_account(self.new, context)
        if not self.live:
            return PENDING, self
        return self._use_a_live_bank(context, random)

    def _open_next_account(self, new: _NewBank, context: Context) -> Answer:
        """Open an account of the new bank, or read its balance if the store can't open accounts."""
        account = new.unsent[0]
        if self.opening is None:
            invocation = context.invocation("read", new.name, [account])
        else:
            invocation = context.invocation(OPEN_ACCOUNT, new.name, [account, self.opening])
        return invocation, replace(self, new=new._replace(unsent=new.unsent[1:]), drawn=self.drawn + 1)

    def _use_a_live_bank(self, context: Context, random: Random) -> Answer:
        """Draw a read or a transfer on one of the banks in use."""
        bank = random.choice(self.live)
        f = context.wanted or ("read" if random.random() < READ_SHARE else "transfer")
        source, target = random.sample(self.accounts, 2)
        transfer = {"from": source, "to": target, "amount": random.randint(1, bank.largest_amount)}
        invocation = context.invocation(f, bank.name, [source] if f == "read" else transfer)
        live = tuple(other._replace(used=other.used + 1) if other is bank else other for other in self.live)
        return invocation, replace(self, live=live, drawn=self.drawn + 1)

    def _needs_a_bank(self) -> bool:
        """Return whether there are too few banks, or the oldest has reached its `lifetime`."""
        return len(self.live) < self.banks or 0 < self.lifetime <= self.live[0].used

    def after(self, done: Completion) -> Generator:
        """Handle the opening of an account of the next bank. Use that bank once all balances are known."""
        new = self.new
        if new is None or done.invocation.key != new.name:
            return self
        if done.type == "info" and self.opening is not None:
            # Give this bank up: an opening that timed out may yet take effect, and would undo transfers.
            return replace(self, new=None)
        if done.type != "ok":
            account = done.invocation.value[0]
            return replace(self, new=new._replace(unsent=(*new.unsent, account)))
        balance = _balance_in(done) if self.opening is None else self.opening
        new = new._replace(balances=(*new.balances, balance))
        if len(new.balances) < len(self.accounts):
            return replace(self, new=new)
        return self._put_in_use(new)

    def _put_in_use(self, new: _NewBank) -> Generator:
        """Add the new bank to those in use. If there are then too many, the oldest is dropped."""
        total = sum(new.balances)
        self.totals[new.name] = total
        half_a_balance = total // len(new.balances) // 2
        largest_amount = half_a_balance if 0 < half_a_balance < LARGEST_AMOUNT else LARGEST_AMOUNT
        live = (*self.live, _Bank(new.name, largest_amount))
        return replace(self, new=None, live=live[-self.banks :])


Place = tuple[str, str]
"""A bank, and one of its accounts."""


@dataclass(frozen=True, slots=True)
class _FinalReads(Operations):
    """Reads all accounts in rounds, through any node that answers. Times are nanoseconds.

    The first round reads every bank, and each later one only the banks whose total is still wrong. A read
    that fails goes to the back of `unread`. `found` has the balances of this round, and `found_before` those
    of the previous one.
    """

    accounts_of: Callable[[str], tuple[str, ...]]
    totals: Mapping[str, int]
    recovery: int
    longest_outage: int
    began: int | None = None
    round_began: int = 0
    last_success: int = 0
    unread: tuple[Place, ...] = ()
    under_way: int = 0
    found: Mapping[Place, int] = field(default_factory=dict)
    found_before: Mapping[Place, int] = field(default_factory=dict)
    resting: Mapping[int, int] = field(default_factory=dict)
    """Until when each thread waits after a failure, so that the others take over."""

    def next(self, context: Context) -> Answer:
        if self.began is None:
            first_round = self._begin_round(list(self.totals), context.time)
            return replace(first_round, began=context.time).next(context)
        has_given_up = context.time > self.last_success + self.longest_outage
        if self.unread and not has_given_up:
            return self._read(context)
        if self.under_way:
            return PENDING, self
        unsettled = self._unsettled_banks(self.round_began - self.began)
        if not unsettled:
            return EXHAUSTED
        pause = max(round(RETRY_SECONDS * SECOND), self.recovery // ROUNDS)
        return self._begin_round(unsettled, context.time + pause).next(context)

    def _begin_round(self, banks: list[str], time: int) -> _FinalReads:
        unread = tuple((bank, account) for bank in banks for account in self.accounts_of(bank))
        return replace(
            self, round_began=time, last_success=time, unread=unread, found={}, found_before=self.found
        )

    def _read(self, context: Context) -> Answer:
        thread = min(context.free_threads(), key=self._next_read_time)
        if self._next_read_time(thread) > context.time:
            return Pending(self._next_read_time(thread)), self
        bank, account = self.unread[0]
        read = Invocation("final-read", bank, [account], context.processes[thread], context.time)
        return read, replace(self, unread=self.unread[1:], under_way=self.under_way + 1)

    def _next_read_time(self, thread: int) -> int:
        """Return when a thread may read next: once the round has begun, and the thread has rested."""
        return max(self.round_began, self.resting.get(thread, 0))

    def _unsettled_banks(self, waited: int) -> list[str]:
        """Return the banks whose total is wrong, unless they have had their time and no longer change.

        `waited` is the time from the first round to this one. A bank gets `recovery`, and `longest_outage`
        while its balances still change.
        """
        unsettled = []
        for bank, opening_total in self.totals.items():
            places = [(bank, account) for account in self.accounts_of(bank)]
            was_read_whole = all(place in self.found for place in places)
            if not was_read_whole or sum(self.found[place] for place in places) == opening_total:
                continue
            is_changing = any(self.found[place] != self.found_before.get(place) for place in places)
            if waited < (self.longest_outage if is_changing else self.recovery):
                unsettled.append(bank)
        return unsettled

    def update(self, context: Context, event: Invocation | Completion) -> Generator:
        if isinstance(event, Invocation) or event.invocation.f != "final-read":
            return self
        place = (event.invocation.key, event.invocation.value[0])
        ended = replace(self, under_way=self.under_way - 1)
        if event.type == "ok":
            return replace(ended, found={**self.found, place: _balance_in(event)}, last_success=event.time)
        rest = {context.thread_of(event.process): event.time + round(RETRY_SECONDS * SECOND)}
        return replace(ended, unread=(*self.unread, place), resting={**self.resting, **rest})
