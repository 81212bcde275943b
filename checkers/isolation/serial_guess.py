"""Guesses a commit order for transactions on registers.

If a register is not read between two writes, their order is unknown. So the history is replayed serially. A
transaction is ready when its known predecessors are done, when all that returned before its invocation are
done, and when the versions that it overwrites have no readers left. The ready one that returned first goes
next. If none is ready, the oldest goes anyway.

This finds a valid order for nearly every history that has one. The caller still checks the result.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import filled, zeros
from splitbrain.kernels.heap import pop, push
from splitbrain.kernels.runtime import kernel, part

from .sources import INITIAL

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import Graph
    from .register_reads import Traced


def guess(traced: Traced, writes: Column, must: Graph, by_return: Column) -> Column:
    """Return the committed transactions in the guessed order.

    `writes` is 1 for each write. `must` is the graph of known predecessors. `by_return` lists all
    transactions in the order of their returns.
    """
    serial = zeros(len(by_return))
    return serial[: _run(traced, writes, must, by_return, serial)]


@part
def _count_readers(traced: Traced, counted: Column, readers: Column, pending: Column) -> None:
    """Count the readers of each write, and of each register's initial value.

    A transaction counts once for each register, by the read that is marked in `counted`.
    """
    first = traced.reads.first
    key = traced.reads.key
    source = traced.reads.source
    committed = traced.committed
    reader = filled(len(pending), -1)
    for transaction in range(len(first) - 1):
        for action in range(first[transaction], first[transaction + 1]):
            if source[action] < INITIAL or not committed[transaction] or reader[key[action]] == transaction:
                continue
            reader[key[action]] = transaction
            counted[action] = 1
            if source[action] == INITIAL:
                pending[key[action]] += 1
            else:
                readers[traced.writer[action]] += 1


@kernel
def _run(traced: Traced, writes: Column, must: Graph, by_return: Column, serial: Column) -> int:
    """Replay the transactions into `serial`, and return their number.

    By register, `pending` counts the remaining readers of the current version, and `reader` is the last
    transaction seen to read it. The transactions that wait for those readers form a linked list, with the
    head in `waiting` and the links in `behind`. `needs` counts a transaction's unfinished predecessors, plus
    one until real time admits it. `ready` is a heap of the transactions that need nothing.
    """
    first = traced.reads.first
    key = traced.reads.key
    source = traced.reads.source
    written = traced.reads.written
    written_key = traced.reads.written_key
    committed = traced.committed
    row = must.first
    target = must.target
    invoke = must.invoke
    returned = must.returned
    count = len(by_return)
    keys = traced.reads.keys
    counted = zeros(len(key))
    readers = zeros(len(key))
    pending = zeros(keys)
    reader = filled(keys, -1)
    waiting = filled(keys, -1)
    behind = filled(count, -1)
    rank = zeros(count)
    needs = filled(count, 1)
    done = zeros(count)
    ready = zeros(count + 1)
    _count_readers(traced, counted, readers, pending)
    for edge in range(row[len(first) - 1]):
        needs[target[edge]] += 1
    left = 0
    for place in range(len(by_return)):
        rank[by_return[place]] = place
        done[by_return[place]] = 1 - committed[by_return[place]]
        left += committed[by_return[place]]
    total = 0
    oldest = 0
    admitted = 0
    while total < left:
        while done[by_return[oldest]]:
            oldest += 1
        while admitted < len(first) - 1 and invoke[admitted] < returned[by_return[oldest]]:
            needs[admitted] -= 1
            if committed[admitted] and needs[admitted] == 0:
                push(ready, rank[admitted])
            admitted += 1
        transaction = by_return[oldest]  # if none is ready
        if ready[0] > 0:
            transaction = by_return[pop(ready)]
            if done[transaction]:
                continue
            for action in range(first[transaction], first[transaction + 1]):
                if source[action] >= INITIAL:
                    reader[key[action]] = transaction
            blocked = -1
            for place in range(written[transaction], written[transaction + 1]):
                each = written_key[place]
                if pending[each] > (1 if reader[each] == transaction else 0):
                    blocked = each
            if blocked >= 0:
                behind[transaction], waiting[blocked] = waiting[blocked], transaction
                continue
        done[transaction] = 1
        serial[total] = transaction
        total += 1
        for action in range(first[transaction], first[transaction + 1]):
            pending[key[action]] -= counted[action]
        for action in range(first[transaction], first[transaction + 1]):
            each = key[action]
            if writes[action]:
                pending[each] = readers[action]
            if pending[each] <= 1:
                while waiting[each] >= 0:
                    push(ready, rank[waiting[each]])
                    waiting[each] = behind[waiting[each]]
        for edge in range(row[transaction], row[transaction + 1]):
            needs[target[edge]] -= 1
            if needs[target[edge]] == 0 and committed[target[edge]]:
                push(ready, rank[target[edge]])
    return total
