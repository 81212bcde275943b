"""Register algorithms: cheap necessary conditions, and zones if every observed value has one writer.

Gibbons & Korach (1997) decide such histories in n log n; Golab, Li & Shah (2011) restate their argument with
zones. This module extends it to compare-and-set and crashed calls.

*Clusters.* A cluster is the call that wrote a value and the calls that read it. In any linearization a
cluster is contiguous, since the value is written only once. Let f be its earliest return and s its latest
invocation. Some call of A returned before some call of B was invoked exactly if f(A) < s(B), strictly (line
positions differ); then A must precede B.

*Blocks.* A cas from v to w is the writer of w and needs v just before, so cluster w comes directly after
cluster v. Following these links gives blocks, which are contiguous in any linearization and have a fixed
inner order. A linearization exists inside a block exactly if no call returned before its value's writer was
invoked, and no later cluster must precede an earlier one: f of each is at least the greatest s before it. Two
links out of one cluster, or a cycle of links, can't be put in any order.

*Between blocks*, "some call of A precedes some call of B" is again f(A) < s(B), with f and s of the whole
block. If these constraints form a cycle, let A be the block on it with the greatest s. Every other block B on
it has f(B) < s(its successor) <= s(A), so B must precede A. That includes A's successor, which A must
precede. So there is a cycle exactly if two blocks must precede each other. Otherwise some order of the
blocks, each written out as writer, readers by invocation, next writer, ..., is a linearization.

*The order.* Sort blocks by min(f, s). Suppose A must precede B: f(A) < s(B). If B comes first in the order,
then min(f(B), s(B)) < min(f(A), s(A)) <= f(A) < s(B), so the minimum is f(B). Then f(B) < min(f(A), s(A)) <=
s(A), and B must precede A as well. So without a conflict the order is right, and a conflict shows as f(B)
less than the greatest s of the blocks before B.

*Crashed calls* have no return. One whose value was never observed is left out: it can be removed from any
linearization, since the next call that isn't a blind write would have had to observe its value. *Observed*
means read or compared by a completed call, or by a crashed cas whose own value is observed. An observed
crashed call must have happened, with f = infinity.

*Conditions.* Every observed value has exactly one writer of any status, where the initial value counts as
written before everything and a delete writes null; and no call compared unequal. Calls that compared unequal
(and reads that any state explains) are removed first. They are pure observers, so a refutation without them
is valid. They must then be inserted into the linearization of the rest (`fast/observers.py`). If that fails,
another linearization might work, and the key is undecided.

*Necessary conditions* (`refute`) take one pass, and catch most real bugs. They hold even with repeated values
and crashed calls, so breaking one refutes the history, with a contradiction of two or three calls:

- `never-written`: a completed call read (or compared equal with) a value that is not the initial one and
  that no call writes. Only a write puts a value into a register.
- `read-from-the-future`: it returned before every call that writes the value was invoked. A
  linearization respects real time, so all of those come after the read.
- `two-cas`: two completed calls each replaced the value v, and v was there at most once: it has a single
  writer of any status, or it is the initial value and has none. (A cas from v to v is itself a writer of
  v, so both replaced it by something else.) After the first of them v never returns.
- `overwritten` (`refute_stale_read`): v was there at most once, and a call that wrote or read it had returned
  when a write of another value was invoked. That write had returned when a read of v was invoked. So it
  stands between v's only write and the read. Zones find this too, so it is tried only where they don't apply.

The conditions apply to accesses, so the caller passes only keys whose calls are all `flat`. The loops are in
`zones.py`.
"""

from __future__ import annotations

from array import array
from typing import TYPE_CHECKING

from splitbrain.histories.columns import column, filled, number_cells, picked, places_in_order, plain, zeros

from ...values import show
from ..calls import NONE, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided
from . import zones
from .zones import FINE, NO_BLOCK, NO_CALL, Accesses, Blocks, Clusters, Conflict
from .zones import observed_values as observed_values  # noqa: PLC0414 - exported

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.columns import Column

    from ...budget import Watch


def accesses_of(calls: Calls, kinds: Kinds) -> Accesses | None:
    """Return what each call on a key reads and writes, as integer columns for the register algorithms.

    Returns None if some call does more than access a single register.
    """
    is_flat = len(kinds.flat) <= len(calls.kinds) and all(kinds.flat)
    if not is_flat and not all(map(kinds.flat.__getitem__, calls.kinds)):
        return None
    accessed = column([NONE, kinds.initial])
    for way in (kinds.reads, kinds.writes):
        if isinstance(way, array) and isinstance(calls.kinds, array):
            accessed += picked(way, calls.kinds)
        else:
            accessed.extend(map(way.__getitem__, calls.kinds))
    firsts = number_cells(accessed, NONE, numbers := zeros(len(accessed)))
    middle = 2 + len(calls.kinds)
    invokes, returns = (each if isinstance(each, array) else column(each) for each in calls[2:4])
    return Accesses(numbers[2:middle], numbers[middle:], invokes, returns, len(firsts) - 1)


def refute(calls: Calls, kinds: Kinds, watch: Watch, accesses: Accesses | None = None) -> Refutation | None:
    """Check a register's calls for three simple contradictions, and return the first one found, or None.

    They are a read of a value that was never written, a read that returned before its value's write began,
    and two cas calls that both replaced a value which was there only once.
    """
    accesses = accesses or accesses_of(calls, kinds)
    assert accesses is not None
    watch.begin("scanning the reads")
    first_writer = filled(accesses.values, NO_CALL)
    kind, call, other = zones.break_condition(accesses, first_writer)
    if kind == zones.NEVER_WRITTEN:
        return Refutation("never-written", (call,))
    if kind == zones.FROM_THE_FUTURE:
        return Refutation("read-from-the-future", (call, other))
    if kind == zones.TWO_CAS:
        writer = first_writer[accesses.reads[call]]
        return Refutation("two-cas", (call, other) if writer == NO_CALL else (writer, call, other))
    return None


def refute_stale_read(calls: Calls, kinds: Kinds, watch: Watch, accesses: Accesses) -> Refutation | None:
    """Return the first read of a value that was written once and had been overwritten, or None."""
    del calls, kinds
    watch.begin("looking for stale reads")
    core = zeros(4)
    if not zones.find_stale_read(accesses, core):
        return None
    return Refutation("overwritten", [call for call in dict.fromkeys(plain(core)) if call != NO_CALL])


def decide(calls: Calls, kinds: Kinds, watch: Watch, accesses: Accesses | None = None) -> Outcome:
    """Decide one key by zones, or report why the algorithm doesn't apply."""
    accesses = accesses or accesses_of(calls, kinds)
    if accesses is None:
        return Undecided("a call is not a plain access to one register")
    count = len(calls.kinds)
    watch.begin("finding the writers")
    clusters = _no_clusters(accesses)
    conflict = zones.find_writers(accesses, clusters)
    if conflict.kind == zones.SEVERAL_WRITERS:
        value = kinds.values[kinds.writes[calls.kinds[conflict.call]]]
        return Undecided(f"the value {show(value)} was observed and has several writers")
    if conflict.kind == zones.NEVER_WRITTEN:
        return Undecided("a value was observed that was never written")
    watch.begin("ordering the clusters")
    aside = zeros(count)
    observers = plain(aside[: zones.find_readers(accesses, clusters, aside)])[::-1]
    order = _in_order(accesses, clusters)
    if isinstance(order, Refutation):
        return order
    complete: Sequence[int] | None = plain(order) if isinstance(calls.kinds, list) else order
    if observers:
        from .observers import insert_observers

        complete = insert_observers(calls, kinds, plain(order), observers, watch)
    if complete is None:
        # Another order of the other calls may have room for it, so this is no refutation.
        return Undecided("a failed comparison fits nowhere in the linearization of the other calls")
    return Linearization(complete)


def order_of(accesses: Accesses) -> list[int] | None:
    """Return a linearization of calls that each read or write a value, or None if the zones find none."""
    clusters = _no_clusters(accesses)
    if zones.find_writers(accesses, clusters).kind != FINE:
        return None
    observers = zones.find_readers(accesses, clusters, zeros(len(accesses.reads)))
    assert not observers
    order = _in_order(accesses, clusters)
    return None if isinstance(order, Refutation) else plain(order)


def _no_clusters(accesses: Accesses) -> Clusters:
    empty = filled(len(accesses.reads) + 1, NO_CALL)
    return Clusters(filled(accesses.values, NO_CALL), empty[:], empty[:], empty[:], empty)


def _in_order(accesses: Accesses, clusters: Clusters) -> Column | Refutation:
    """Order the calls of a register whose values are each written once, or return a refutation.

    A cluster is a write and the reads of its value. Clusters that are linked by cas calls are joined into
    blocks, and the blocks are sorted by real time.
    """
    heads = zones.find_heads(accesses, clusters)
    conflict = zones.link(accesses, clusters, heads)
    if conflict.kind != FINE:
        return _refutation(accesses, clusters, conflict)
    by_block = (zeros(len(heads)) for _ in Blocks._fields[2:])
    blocks = Blocks(zeros(len(accesses.reads)), zeros(len(heads) + 1), *by_block)
    conflict = zones.write_blocks(accesses, clusters, heads, blocks)
    if conflict.kind != FINE:
        return _refutation(accesses, clusters, conflict)
    order = zeros(blocks.begin[-1])
    rivals = zones.compare_blocks(blocks, places_in_order(blocks.zone_start), order)
    if NO_BLOCK in rivals:
        return order
    bounds = (
        call for block in rivals for call in (blocks.first_to_return[block], blocks.last_invoked[block])
    )
    return Refutation("zones", [call for call in dict.fromkeys(bounds) if call != NO_CALL])


def _refutation(accesses: Accesses, clusters: Clusters, conflict: Conflict) -> Refutation:
    """Return the refutation for a `conflict` among values linked by cas calls, with all calls involved."""
    kind, call, other = conflict
    if kind == zones.FROM_THE_FUTURE:
        return Refutation("read-from-the-future", (call, other))
    if kind == zones.CAS_CHAIN:
        return Refutation("cas-chain", _between(accesses, clusters, call, other))
    if kind == zones.TWO_CAS:
        replaced = accesses.reads[call]
        is_initial = replaced == zones.INITIAL
        return Refutation(
            "two-cas", (call, other) if is_initial else (clusters.writer[replaced], call, other)
        )
    assert kind == zones.CAS_CYCLE
    cycle = [call]
    while clusters.following[cycle[-1]] != call:
        cycle.append(clusters.following[cycle[-1]])
        assert cycle[-1] != NO_CALL
    return Refutation("cas-cycle", cycle)


def _between(accesses: Accesses, clusters: Clusters, early: int, late: int) -> list[int]:
    """Return the conflicting calls `early` and `late`, and the chain of cas calls that links their values."""
    first, last = (
        clusters.writer[accesses.reads[call]] if accesses.writes[call] == NONE else call
        for call in (early, late)
    )
    links = [first]
    while links[-1] != last:
        links.append(clusters.following[links[-1]])
    return [call for call in dict.fromkeys([*links, early, late]) if call != len(accesses.reads)]
