"""Version order of registers that is stated from outside: by the database's versions, or by an assumption.

A read or a write observes one value of its register. One action observed no newer value than another if
(the last three are options of Elle: Kingsbury & Alvaro 2020):

    versions             the database reported a lower version for it
    sequential-keys      its transaction had completed when the same process invoked the other one
    linearizable-keys    its transaction had completed when any process invoked the other one
    wfr-keys             it is a read, and the other one a later write of the same transaction

The writer of the first value then committed before the writer of the second. That is a ww edge, though other
values may lie between the two. Pairs that follow from others by transitivity are mostly left out.
"""

from __future__ import annotations

from itertools import pairwise, product
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import plain
from splitbrain.histories.history import OK

from .levels import LINEARIZABLE_KEYS, SEQUENTIAL_KEYS, WFR_KEYS
from .sources import INITIAL, NOT_FOREIGN
from .transactions import FOREVER, WRITE, Transactions

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from .register_reads import Traced


class Stated(NamedTuple):
    """The fact that one value of a register is older than another, from reported versions or an assumption.

    The action `earlier` saw or wrote the older value, and `later` the newer one. `older` and `newer` are the
    transactions that wrote those values.
    """

    earlier: int
    later: int
    older: int
    newer: int
    """The writer of the newer value. `INITIAL` here is a contradiction, since no value precedes it."""
    link: str
    """The words that join the two actions in an explanation."""


def stated_order(
    transactions: Transactions, traced: Traced, assume: Collection[str], *, dirty_reads: bool = False
) -> list[Stated]:
    """Return the orderings of register values that follow from reported versions and from `assume`.

    With `dirty_reads`, a value counts only if it certainly belongs to a completed transaction. Without
    `dirty_reads`, the assumption `wfr-keys` adds nothing, because every wr edge orders its two transactions
    already.
    """
    by_time = LINEARIZABLE_KEYS in assume or SEQUENTIAL_KEYS in assume
    by_reads = dirty_reads and WFR_KEYS in assume
    if not (by_time or by_reads or transactions.history.versions):
        return []
    committed = plain(traced.committed)
    actions = zip(*map(plain, (transactions.kind, transactions.owner, traced.reads.source)), strict=True)
    writer = [owner if kind == WRITE and committed[owner] else source for kind, owner, source in actions]
    if dirty_reads:
        writer = _of_completed(transactions, writer)
    orders = [(", and with a higher version", _by_version(transactions, writer))]
    if by_time:
        in_time = _in_time(transactions, writer, by_process=LINEARIZABLE_KEYS not in assume)
        orders.append((" and had returned before", in_time))
    if by_reads:
        orders.append((", and then", _writes_after_reads(transactions, writer)))
    found: dict[tuple[int, int], Stated] = {}
    for link, pairs in orders:
        for earlier, later in pairs:
            older, newer = writer[earlier], writer[later]
            if older not in (INITIAL, newer) and (older, newer) not in found:
                found[older, newer] = Stated(earlier, later, older, newer, link)
    return list(found.values())


def _of_completed(transactions: Transactions, writer: Sequence[int]) -> list[int]:
    """Return `writer` with `NOT_FOREIGN` for each action whose value may come from an unfinished transaction.

    `writer` has, for each action, the transaction that wrote its value. `NOT_FOREIGN` makes the callers skip
    it.
    """
    kind, owner, status = map(plain, (transactions.kind, transactions.owner, transactions.status))
    # A read of a transaction that did not complete has no element, and starts where the next action does.
    elements = [*plain(transactions.elements), 0]
    values = list(
        zip(plain(transactions.key), (elements[at] for at in plain(transactions.start)), strict=True)
    )
    is_done = [status[each] == OK for each in owner]
    dirty = {value for action, value in enumerate(values) if kind[action] == WRITE and not is_done[action]}
    return [
        who if is_done[action] and (kind[action] == WRITE or values[action] not in dirty) else NOT_FOREIGN
        for action, who in enumerate(writer)
    ]


def _writes_after_reads(transactions: Transactions, writer: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield each read with the next write of its transaction to the same register."""
    kind = plain(transactions.kind)
    key = plain(transactions.key)
    for begin, end in pairwise(plain(transactions.first)):
        reads: dict[int, list[int]] = {}
        for action in range(begin, end):
            if kind[action] == WRITE:
                yield from ((read, action) for read in reads.pop(key[action], ()))
            elif writer[action] != NOT_FOREIGN:
                reads.setdefault(key[action], []).append(action)


def _by_version(transactions: Transactions, writer: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield pairs of actions on one register for which the database reported consecutive versions.

    Actions with equal versions are not paired, since versions may be time stamps, which can tie.
    """
    first = plain(transactions.first)
    key = plain(transactions.key)
    registers: dict[int, dict[float, dict[int, int]]] = {}
    for transaction, versions in transactions.history.versions.items():
        for action, version in enumerate(versions, first[transaction]):
            if version is not None and writer[action] != NOT_FOREIGN:
                registers.setdefault(key[action], {}).setdefault(version, {}).setdefault(
                    writer[action], action
                )
    for met in registers.values():
        for lower, higher in pairwise(sorted(met)):
            yield from product(met[lower].values(), met[higher].values())


def _in_time(
    transactions: Transactions, writer: Sequence[int], *, by_process: bool
) -> Iterator[tuple[int, int]]:
    """Yield pairs of actions on one register, where the first had completed when the second was invoked.

    With `by_process`, both must be of the same client. Pairs that follow from others are mostly left out. For
    that, `latest` holds only the completed actions that no other completed action is known to follow. An
    action follows those that are in `latest` at its invocation, and replaces them at its return.
    """
    first, key, process = map(plain, (transactions.first, transactions.key, transactions.process))
    events = [(position, each, False) for each, position in enumerate(plain(transactions.invoke))]
    events += [(at, each, True) for each, at in enumerate(plain(transactions.returned)) if at != FOREVER]
    latest: dict[tuple[int, int], dict[int, int]] = {}
    follows: dict[int, list[int]] = {}
    for _, transaction, returns in sorted(events):
        for action in range(first[transaction], first[transaction + 1]):
            if writer[action] == NOT_FOREIGN:
                continue
            met = latest.setdefault((key[action], process[transaction] if by_process else 0), {})
            if returns:
                for earlier in follows.pop(action):
                    if met.get(writer[earlier]) == earlier:
                        del met[writer[earlier]]
                met[writer[action]] = action
            else:
                follows[action] = list(met.values())
                yield from ((earlier, action) for earlier in follows[action])
