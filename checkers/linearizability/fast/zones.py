"""The loops that decide a register whose observed values have one writer each. `registers.py` has the proofs.

- An access is a call that reads one value, writes one, or does both, as a cas does.
- A value is observed if a completed call read it, or a crashed cas did whose own value is observed.
- A *cluster* is the writer of a value with its readers. It has the number of its writer. The initial value
  has no writer, so its cluster has the number of calls, which no call has.
- A *block* is a chain of clusters, in which each writer is a cas that replaced the value of the one before.
- A block's *zone* is the time between the first return and the last invocation among its calls. Block A must
  precede block B if A's first return comes before B's last invocation.

In any linearization the calls of a block stand together, in a fixed order. So only the blocks need sorting:

1. `find_writers` finds the one writer of each observed value.
2. `find_readers` completes the clusters.
3. `find_heads` finds the cluster with which each block begins, and `link` chains the others to it.
4. `write_blocks` lists the calls of each block, checks their order against real time, and finds its zone.
5. `compare_blocks` joins the sorted blocks to a linearization, unless two must precede each other.

`break_condition` and `find_stale_read` are no part of these steps. They are quick tests that also hold if
some values have many writers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, shorter, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER, NONE

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

INITIAL = 0
"""The number of the initial value. Values are numbered within one key."""
NO_CALL = -1
NO_BLOCK = -1
BEFORE_EVERYTHING = -1
"""The position at which the initial value counts as written."""

FINE = 0
"""The kind of `Conflict` that is none. The other kinds follow."""
SEVERAL_WRITERS = 1
"""`call` writes an observed value that has a writer already. The steps don't apply then."""
NEVER_WRITTEN = 2
"""No call writes an observed value. `call` read it, if the step knows who did."""
FROM_THE_FUTURE = 3
"""`call` returned a value before `other`, its first writer, was invoked."""
TWO_CAS = 4
"""`call` and `other` both replaced a value that was there only once."""
CAS_CYCLE = 5
"""`call` is on a cycle of cas, each of which needs the value of the one before."""
CAS_CHAIN = 6
"""`call` belongs before `other` in their block, but was invoked after `other` had returned."""


class Conflict(NamedTuple):
    """Why a step failed, and the calls that show it, or `NO_CALL`."""

    kind: int
    call: int
    other: int


class Accesses(NamedTuple):
    """The calls of one key. Each column has a cell for each call, in the order of their invocations."""

    reads: Column
    """The value that the call read or expected, or `NONE`."""
    writes: Column
    """The value that it wrote, or `NONE`."""
    invokes: Column
    returns: Column
    """`FOREVER` if it crashed."""
    values: int
    """How many different values there are."""


class Clusters(NamedTuple):
    """The clusters of one key. All columns begin filled with `NO_CALL`."""

    writer: Column
    """By observed value, its cluster."""
    listed: Column
    """All clusters. The cells after the last one stay `NO_CALL`."""
    first_reader: Column
    """By cluster, the start of the linked list of its readers."""
    next_reader: Column
    """By reader, the next one in that list."""
    following: Column
    """By cluster, the cas that replaced its value."""


class Blocks(NamedTuple):
    """The blocks of one key. Each column but the first has a cell for each block."""

    calls: Column
    """The calls of all blocks, one block after the other."""
    begin: Column
    """Where the block begins in `calls`. One more cell says where the last block ends."""
    first_return: Column
    last_invocation: Column
    """These two positions bound its zone."""
    first_to_return: Column
    last_invoked: Column
    """The calls that have those positions, for a witness."""
    zone_start: Column
    """The lesser of the two positions, by which blocks are sorted."""


@kernel
def break_condition(calls: Accesses, first_writer: Column) -> Conflict:
    """Find the first call that breaks a necessary condition.

    `first_writer` begins filled with `NO_CALL`, and ends with the first call that writes each value.
    """
    times_written = _count_writes(calls, first_writer)
    replaced_by = filled(calls.values, NO_CALL)
    for call in range(len(calls.reads)):
        value = calls.reads[call]
        if value == NONE or calls.returns[call] == FOREVER:
            continue
        if value != INITIAL:
            if first_writer[value] == NO_CALL:
                return Conflict(NEVER_WRITTEN, call, NO_CALL)
            if calls.returns[call] < calls.invokes[first_writer[value]]:
                return Conflict(FROM_THE_FUTURE, call, first_writer[value])
        if calls.writes[call] != NONE and times_written[value] == 1:
            if replaced_by[value] != NO_CALL:
                return Conflict(TWO_CAS, replaced_by[value], call)
            replaced_by[value] = call
    return Conflict(FINE, NO_CALL, NO_CALL)


@kernel
def find_stale_read(calls: Accesses, core: Column) -> int:
    """Find the first read of a value that was written once, and certainly overwritten before the read began.

    If there is one, return 1 and fill `core` with the writer, the first call to return with that value, the
    overwriting call, and the read. The first two are `NO_CALL` for the initial value.
    """
    count = len(calls.reads)
    writer = filled(calls.values, NO_CALL)
    times_written = _count_writes(calls, writer)
    first_shown = filled(calls.values, NO_CALL)
    first_write_from = filled(count + 1, NO_CALL)  # of the writes from this call on, the first to return
    for step in range(count):
        call = count - 1 - step
        first_write_from[call] = first_write_from[call + 1]
        if calls.reads[call] != NONE:
            first_shown[calls.reads[call]] = _first_to_return(calls, call, first_shown[calls.reads[call]])
        if calls.writes[call] != NONE:
            first_shown[calls.writes[call]] = _first_to_return(calls, call, first_shown[calls.writes[call]])
            first_write_from[call] = _first_to_return(calls, call, first_write_from[call])
    for call in range(count):
        value = calls.reads[call]
        if value == NONE or calls.returns[call] == FOREVER or times_written[value] != 1:
            continue
        shown = NO_CALL if value == INITIAL else first_shown[value]
        later = 0 if value == INITIAL else _invoked_before(calls, calls.returns[shown])
        other = first_write_from[later]
        if other != NO_CALL and other != writer[value] and calls.returns[other] < calls.invokes[call]:
            core[0] = writer[value]
            core[1] = shown
            core[2] = other
            core[3] = call
            return 1
    return 0


@part
def _first_to_return(calls: Accesses, call: int, other: int) -> int:
    """Return the one of two calls that returned first. `other` is `NO_CALL` or has returned."""
    if calls.returns[call] != FOREVER and (other == NO_CALL or calls.returns[call] < calls.returns[other]):
        return call
    return other


@part
def _invoked_before(calls: Accesses, position: int) -> int:
    """Return how many calls were invoked before a position."""
    low = 0
    high = len(calls.invokes)
    while low < high:
        middle = (low + high) // 2
        if calls.invokes[middle] < position:
            low = middle + 1
        else:
            high = middle
    return low


@part
def _count_writes(calls: Accesses, first_writer: Column) -> Column:
    """Fill in `first_writer`, and return how often each value is written. The initial one was once before."""
    times_written = zeros(calls.values)
    times_written[INITIAL] = 1
    for call in range(len(calls.writes)):
        value = calls.writes[call]
        if value != NONE:
            times_written[value] += 1
            if first_writer[value] == NO_CALL:
                first_writer[value] = call
    return times_written


@kernel
def find_writers(calls: Accesses, clusters: Clusters) -> Conflict:
    """Step 1: fill in `clusters.writer` and `clusters.listed`."""
    observed = observed_values(calls)
    clusters.writer[INITIAL] = clusters.listed[0] = _initial_cluster(calls)
    count = 1
    for call in range(len(calls.writes)):
        value = calls.writes[call]
        if value != NONE and observed[value]:
            if clusters.writer[value] != NO_CALL:
                return Conflict(SEVERAL_WRITERS, call, NO_CALL)
            clusters.writer[value] = clusters.listed[count] = call
            count += 1
    for value in range(calls.values):
        if observed[value] and clusters.writer[value] == NO_CALL:
            return Conflict(NEVER_WRITTEN, NO_CALL, NO_CALL)
    # A write that nobody observed is a cluster by itself if it completed. If it crashed, it is left out.
    for call in range(len(calls.writes)):
        value = calls.writes[call]
        if value != NONE and not observed[value] and calls.returns[call] != FOREVER:
            clusters.listed[count] = call
            count += 1
    return Conflict(FINE, NO_CALL, NO_CALL)


@part
def _initial_cluster(calls: Accesses) -> int:
    return len(calls.reads)


@kernel
def observed_values(calls: Accesses) -> Column:
    """Return for each value whether it is observed."""
    observed = zeros(calls.values)
    # A stack of the observed values whose crashed writers have yet to be looked at.
    pending = zeros(calls.values)
    height = 0
    # For each value, a linked list of the crashed cas that write it.
    first_cas = filled(calls.values, NO_CALL)
    next_cas = zeros(len(calls.reads))
    for call in range(len(calls.reads)):
        value = calls.reads[call]
        written = calls.writes[call]
        if value != NONE and calls.returns[call] != FOREVER:
            height = _observe(observed, pending, height, value)
        elif NONE not in (value, written):
            next_cas[call] = first_cas[written]
            first_cas[written] = call
    while height > 0:
        height -= 1
        cas = first_cas[pending[height]]
        while cas != NO_CALL:
            height = _observe(observed, pending, height, calls.reads[cas])
            cas = next_cas[cas]
    return observed


@part
def _observe(observed: Column, pending: Column, height: int, value: int) -> int:
    """Mark a value and push it, unless it is marked already. Return the new height of the stack."""
    if observed[value]:
        return height
    observed[value] = 1
    pending[height] = value
    return height + 1


@kernel
def find_readers(calls: Accesses, clusters: Clusters, aside: Column) -> int:
    """Step 2: list the readers of each cluster, by invocation.

    Calls that neither read nor write a value, such as a cas that compared unequal, are put into `aside`, the
    last one first. Their number is returned.
    """
    count = 0
    for call in range(len(calls.reads) - 1, -1, -1):  # backwards, since each goes to the front of its list
        if calls.writes[call] != NONE:
            continue
        if calls.reads[call] == NONE:
            aside[count] = call
            count += 1
        elif clusters.writer[calls.reads[call]] != NO_CALL:
            cluster = clusters.writer[calls.reads[call]]
            clusters.next_reader[call] = clusters.first_reader[cluster]
            clusters.first_reader[cluster] = call
    return count


@kernel
def find_heads(calls: Accesses, clusters: Clusters) -> Column:
    """Step 3: return the first cluster of each block. A block's number is the place of its head."""
    heads = zeros(len(clusters.listed))
    count = 0
    for cluster in clusters.listed:
        if cluster != NO_CALL and not _is_cas(calls, cluster):
            heads[count] = cluster
            count += 1
    return shorter(heads, count)


@part
def _is_cas(calls: Accesses, cluster: int) -> bool:
    """Return whether the writer of a cluster replaced a certain value."""
    return cluster != _initial_cluster(calls) and calls.reads[cluster] != NONE


@kernel
def link(calls: Accesses, clusters: Clusters, heads: Column) -> Conflict:
    """Step 3: fill in `clusters.following`. The links must form chains that begin at the heads."""
    for cas in clusters.listed:
        if cas != NO_CALL and _is_cas(calls, cas):
            replaced = clusters.writer[calls.reads[cas]]
            if clusters.following[replaced] != NO_CALL:
                return Conflict(TWO_CAS, clusters.following[replaced], cas)
            clusters.following[replaced] = cas
    reached = zeros(len(clusters.following))
    for head in heads:
        cluster = head
        while cluster != NO_CALL:
            reached[cluster] = 1
            cluster = clusters.following[cluster]
    for cas in clusters.listed:
        if cas != NO_CALL and not reached[cas]:
            return Conflict(CAS_CYCLE, clusters.writer[calls.reads[cas]], NO_CALL)
    return Conflict(FINE, NO_CALL, NO_CALL)


@kernel
def write_blocks(calls: Accesses, clusters: Clusters, heads: Column, blocks: Blocks) -> Conflict:
    """Step 4: fill in `blocks`, which begins filled with zeros."""
    end = 0
    for block in range(len(heads)):
        cluster = heads[block]
        blocks.first_return[block] = BEFORE_EVERYTHING if cluster == _initial_cluster(calls) else FOREVER
        blocks.last_invocation[block] = BEFORE_EVERYTHING
        blocks.first_to_return[block] = blocks.last_invoked[block] = NO_CALL
        while cluster != NO_CALL:
            early = _reader_before_writer(calls, clusters, cluster)
            if early != NO_CALL:
                return Conflict(FROM_THE_FUTURE, early, cluster)
            start, end = end, _append_cluster(calls, clusters, cluster, blocks.calls, end)
            # So far the zone is that of the earlier clusters, none of whose calls may follow one of these.
            for place in range(start, end):
                if calls.returns[blocks.calls[place]] < blocks.last_invocation[block]:
                    return Conflict(CAS_CHAIN, blocks.last_invoked[block], blocks.calls[place])
            for place in range(start, end):
                _add_to_zone(calls, blocks, block, blocks.calls[place])
            cluster = clusters.following[cluster]
        blocks.begin[block + 1] = end
        blocks.zone_start[block] = min(blocks.first_return[block], blocks.last_invocation[block])
    return Conflict(FINE, NO_CALL, NO_CALL)


@part
def _reader_before_writer(calls: Accesses, clusters: Clusters, cluster: int) -> int:
    """Return the first reader of a cluster that returned before its writer was invoked, or `NO_CALL`."""
    if cluster == _initial_cluster(calls):
        return NO_CALL
    reader = clusters.first_reader[cluster]
    while reader != NO_CALL and calls.returns[reader] >= calls.invokes[cluster]:
        reader = clusters.next_reader[reader]
    return reader


@part
def _append_cluster(calls: Accesses, clusters: Clusters, cluster: int, order: Column, end: int) -> int:
    """Put the writer and the readers of a cluster into `order` from `end` on, and return the new end."""
    if cluster != _initial_cluster(calls):
        order[end] = cluster
        end += 1
    reader = clusters.first_reader[cluster]
    while reader != NO_CALL:
        order[end] = reader
        end += 1
        reader = clusters.next_reader[reader]
    return end


@part
def _add_to_zone(calls: Accesses, blocks: Blocks, block: int, call: int) -> None:
    if calls.returns[call] < blocks.first_return[block]:
        blocks.first_return[block] = calls.returns[call]
        blocks.first_to_return[block] = call
    if calls.invokes[call] > blocks.last_invocation[block]:
        blocks.last_invocation[block] = calls.invokes[call]
        blocks.last_invoked[block] = call


@kernel
def compare_blocks(blocks: Blocks, by_zone: Column, order: Column) -> tuple[int, int]:
    """Step 5: write the calls of the blocks, which are sorted by `zone_start`, into `order`.

    Return two blocks that must precede each other, or `NO_BLOCK` twice if the order is a linearization.
    """
    latest = NO_BLOCK  # of the blocks so far, the one with the last invocation
    count = 0
    for block in by_zone:
        if latest != NO_BLOCK and blocks.first_return[block] < blocks.last_invocation[latest]:
            return latest, block
        if latest == NO_BLOCK or blocks.last_invocation[block] > blocks.last_invocation[latest]:
            latest = block
        for place in range(blocks.begin[block], blocks.begin[block + 1]):
            order[count] = blocks.calls[place]
            count += 1
    return NO_BLOCK, NO_BLOCK
