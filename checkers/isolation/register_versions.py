"""Orders the versions of each register, and infers the dependency edges from that order.

A transaction that reads a register and then writes it creates the direct successor of the version it read. So
versions form chains. The initial value begins the first chain, and each blind write begins another. Without
blind writes the order is fully known (Gao et al., "MTC", ICDE 2025). Otherwise a register's chains are
concatenated in an order that the caller chooses.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import RW, WR, WW, Edges, add_edge, collect_edges
from .sources import INITIAL

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .sources import Reads


class Chains(NamedTuple):
    """The part of the version order that is certain."""

    following: Column
    """By write: its direct successor if that is certain, or -1."""
    initial: Column
    """By register: the direct successor of its initial value if that is certain, or -1."""
    begins: Column
    """Whether a write begins a chain."""
    rivals: Column
    """Two writes based on the same version, which is a lost update; or -1 twice."""
    begun: int
    """The number of chains, without those of initial values."""


class Versions(NamedTuple):
    """The versions of each register in order: version p of register k has the slot `begin[k] + p`."""

    begin: Column
    write: Column
    """By slot the write that made the version; -1 for the initial one."""
    chain: Column
    """By slot the first write of its chain; -1 for that of the initial value."""
    version: Column
    """By action: the version that it wrote or read, or -1 for a read that gives no edge."""


def find_chains(reads: Reads, writes: Column, writer: Column, committed: Column) -> Chains:
    actions = len(reads.key)
    chains = Chains(filled(actions, -1), filled(reads.keys, -1), zeros(actions), filled(2, -1), 0)
    return chains._replace(begun=_find_chains(reads, writes, writer, committed, chains))


@kernel
def _find_chains(reads: Reads, writes: Column, writer: Column, committed: Column, chains: Chains) -> int:
    """Link each write to the version that it is based on, and return the number of chains begun.

    `read` and `own` hold the latest read and write of each register. Entries of earlier transactions are
    stale.
    """
    first = reads.first
    key = reads.key
    source = reads.source
    following = chains.following
    initial = chains.initial
    begins = chains.begins
    rivals = chains.rivals
    read = filled(reads.keys, -1)
    own = filled(reads.keys, -1)
    begun = 0
    for transaction in range(len(first) - 1):
        if not committed[transaction]:
            continue
        begin = first[transaction]
        for action in range(begin, first[transaction + 1]):
            each = key[action]
            if source[action] >= INITIAL:
                read[each] = action
            if not writes[action]:
                continue
            if own[each] >= begin:
                following[own[each]] = action
            elif read[each] < begin:
                begins[action] = 1
            else:
                found = writer[read[each]]
                rival = initial[each] if found < 0 else following[found]
                # A version has one successor. The second claim is a lost update, and begins a chain of its
                # own.
                if rival >= 0:
                    begins[action] = 1
                    rivals[0] = action
                    rivals[1] = rival
                elif found < 0:
                    initial[each] = action
                else:
                    following[found] = action
            begun += begins[action]
            own[each] = action
    return begun


def in_turn(serial: Column, first: Column, begins: Column) -> Column:
    """Return the writes that begin chains, in the order of their transactions."""
    starts = zeros(len(begins))
    return starts[: _in_turn(serial, first, begins, starts)]


@kernel
def _in_turn(serial: Column, first: Column, begins: Column, starts: Column) -> int:
    count = 0
    for transaction in serial:
        for action in range(first[transaction], first[transaction + 1]):
            if begins[action]:
                starts[count] = action
                count += 1
    return count


def arrange(reads: Reads, writer: Column, chains: Chains, starts: Column) -> Versions:
    """Concatenate each register's chains, in the order in which `starts` lists their first writes."""
    actions = len(reads.key)
    begin = zeros(reads.keys + 1)
    count = _measure(reads.key, chains.following, chains.initial, starts, begin)
    versions = Versions(begin, filled(count, -1), filled(count, -1), filled(actions, -1))
    _arrange(reads, writer, chains, starts, versions)
    return versions


@kernel
def _measure(key: Column, following: Column, initial: Column, starts: Column, begin: Column) -> int:
    keys = len(initial)
    for place in range(keys + len(starts)):
        write = initial[place] if place < keys else starts[place - keys]
        while write >= 0:
            begin[key[write]] += 1
            write = following[write]
    total = 0
    for each in range(keys + 1):
        versions = begin[each] + 1
        begin[each] = total
        total += versions
    return total - 1


@kernel
def _arrange(reads: Reads, writer: Column, chains: Chains, starts: Column, versions: Versions) -> None:
    key = reads.key
    source = reads.source
    following = chains.following
    initial = chains.initial
    begin = versions.begin
    made = versions.write
    chain = versions.chain
    version = versions.version
    keys = reads.keys
    next_slot = zeros(reads.keys)
    for each in range(keys):
        next_slot[each] = begin[each] + 1
    for place in range(keys + len(starts)):
        write = initial[place] if place < keys else starts[place - keys]
        begun = -1 if place < keys else write
        while write >= 0:
            slot = next_slot[key[write]]
            next_slot[key[write]] += 1
            made[slot] = write
            chain[slot] = begun
            version[write] = slot - begin[key[write]]
            write = following[write]
    for action in range(len(key)):
        if source[action] == INITIAL:
            version[action] = 0
        elif source[action] >= 0:
            version[action] = version[writer[action]]


def infer_edges(reads: Reads, owner: Column, versions: Versions) -> Edges:
    """Return the edges between transactions that follow from the order of versions."""
    return collect_edges(
        len(versions.write) + 2 * len(reads.key), partial(_infer_edges, reads, owner, versions)
    )


@kernel
def _infer_edges(reads: Reads, owner: Column, versions: Versions, edges: Edges) -> int:
    key, source = reads.key, reads.source
    begin = versions.begin
    made = versions.write
    version = versions.version
    count = 0
    for each in range(len(begin) - 1):
        for slot in range(begin[each] + 1, begin[each + 1] - 1):
            if owner[made[slot]] != owner[made[slot + 1]]:
                count = add_edge(edges, count, owner[made[slot]], owner[made[slot + 1]], WW, made[slot])
    for action in range(len(key)):
        if source[action] < INITIAL:
            continue
        if source[action] >= 0:
            count = add_edge(edges, count, source[action], owner[action], WR, action)
        if version[action] < 0:
            continue  # its version is in a cyclic chain, which the wr edges report as G1c
        slot = begin[key[action]] + version[action] + 1
        if slot < begin[key[action] + 1] and owner[made[slot]] != owner[action]:
            count = add_edge(edges, count, owner[action], owner[made[slot]], RW, action)
    return count
