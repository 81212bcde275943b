"""Infers ww, wr and rw edges from the appends and reads of lists.

*Own appends.* A read after the transaction's own append must end with that append; otherwise it is an
internal anomaly. A read that ends with another transaction's element has its wr and rw edges in either case,
because the weak levels allow internal anomalies but not the cycles that such a read may close.

*Unread appends* come after the last version that was read, in an unknown order. So they follow that version's
writer (ww) and all its readers (rw), through one junction for each list. A transaction on both sides of the
junction gets direct edges instead:

- If it read the last version and appended to it, it missed all other unread appends (rw). Under snapshot
  isolation it also committed before them (update). If two transactions did this, one update was lost.
- If it wrote the last version and appended more, it precedes the others (ww), because it commits as a whole.

Without these edges, one violation in five is missed in small random histories.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, zeros
from splitbrain.kernels.runtime import kernel, part

from .dependency_graph import CONTINUED, RW, UPDATE, WR, WW, Edges, add_edge, collect_edges
from .list_versions import (
    FUTURE,
    INCOMPATIBLE,
    INTERMEDIATE,
    INTERNAL,
    LOST,
    DirectAnomalies,
    Versions,
    count_flaw,
)
from .transactions import READ, ActionColumns

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .list_versions import Writers
    from .transactions import Transactions


class _Unread(NamedTuple):
    """The unread appends of each list."""

    writers: Column
    """How many transactions made unread appends."""
    rank: Column
    """The first one's earlier access: 2, it wrote the last version; 1, it read that; 0, neither."""
    first: Column
    """That transaction's first unread append."""
    basis: Column
    """Its read of the last version, if it has one."""
    rival: Column
    """The append of a second transaction that read the last version, or -1."""


def infer_edges(history: Transactions, writers: Writers) -> tuple[int, Edges]:
    """Return the number of nodes, and all edges except session and real-time edges.

    Anomalies found on the way are added to `writers.found`.
    """
    lists = len(history.keys)
    unread = _Unread(zeros(lists), *(filled(lists, -1) for _ in range(4)))
    given = (history.columns, writers.versions, writers.committed, unread)
    pairs = _look_at_each(*given, writers.found)
    follows = filled(len(writers.versions.append), -1)
    # This room always suffices, so no anomaly is counted twice by a second attempt.
    edges = collect_edges(
        2 * len(history.key) + lists + 2 * pairs,
        lambda edges: _follow_reads(
            *given, follows, writers.found, edges, _order_versions(*given, follows, edges)
        ),
    )
    return len(history) + _count_junctions(unread), edges


@kernel
def _count_junctions(unread: _Unread) -> int:
    count = 0
    for writers in unread.writers:
        count += writers > 1
    return count


@kernel
def _look_at_each(
    history: ActionColumns, versions: Versions, committed: Column, unread: _Unread, flaws: DirectAnomalies
) -> int:
    """Check each action against its transaction's earlier actions on the list, and collect unread appends.

    By list, `by` is the last transaction that touched it, `own` that one's last append, and `read` its last
    read before any append. A read that ends with an own element gives no edge, so its version becomes -1.
    Returns the number of (transaction, list) pairs with unread appends.
    """
    first = history.first
    kind = history.kind
    key = history.key
    owner = history.owner
    begin = versions.begin
    append = versions.append
    version = versions.version
    rank = unread.rank
    by = filled(len(rank), -1)
    own = filled(len(rank), -1)
    read = filled(len(rank), -1)
    pairs = 0
    for transaction in range(len(first) - 1):
        if not committed[transaction]:
            continue
        for action in range(first[transaction], first[transaction + 1]):
            each = key[action]
            found = version[action]
            if by[each] != transaction:
                by[each] = transaction
                own[each] = -1
                read[each] = -1
            mine = own[each]
            before = read[each]
            latest = begin[each + 1] - begin[each] - 1
            if kind[action] == READ:
                if found < 0:
                    continue
                writer = append[begin[each] + found]
                if writer > action and owner[writer] == transaction:
                    version[action] = -1
                    count_flaw(flaws, FUTURE, action, writer)
                elif mine >= 0:
                    if writer >= 0 and owner[writer] == transaction:
                        version[action] = -1
                    if found == 0 or version[mine] != found:
                        count_flaw(flaws, INTERNAL, action, mine)
                else:
                    if before >= 0 and version[before] != found:
                        count_flaw(flaws, INTERNAL, action, before)
                    read[each] = action
            else:
                own[each] = action
                if mine >= 0 and found > 0 and (version[mine] == 0 or version[mine] > found):
                    count_flaw(flaws, INCOMPATIBLE, mine, versions.longest[each])
                elif mine < 0 <= before and version[before] < latest:
                    missed = append[begin[each] + version[before] + 1]
                    # Its own append is the very next version, so it missed none.
                    if found != 0 and found <= version[before] + 1:
                        missed = -1
                    if missed >= 0 and committed[owner[missed]]:
                        count_flaw(flaws, LOST, action, missed)
                if found == 0 and (mine < 0 or version[mine] > 0):
                    pairs += 1
                    unread.writers[each] += 1
                    reason = 0
                    writer = append[begin[each] + latest]
                    if writer >= 0 and owner[writer] == transaction:
                        reason = 2
                    elif before >= 0 and version[before] == latest:
                        reason = 1
                    if reason > rank[each]:
                        rank[each] = reason
                        unread.first[each] = action
                        unread.basis[each] = before
                        unread.rival[each] = -1
                    elif reason == rank[each] == 1 and unread.rival[each] < 0:
                        unread.rival[each] = action
                        count_flaw(flaws, LOST, action, unread.first[each])
    return pairs


@kernel
def _order_versions(
    history: ActionColumns,
    versions: Versions,
    committed: Column,
    unread: _Unread,
    follows: Column,
    edges: Edges,
) -> int:
    """Record in `follows` which node wrote the version after each slot, and add and count the ww edges."""
    owner = history.owner
    begin = versions.begin
    append = versions.append
    writers = unread.writers
    nodes = len(committed)
    count = 0
    for each in range(len(writers)):
        following = -1
        if writers[each] == 1:
            following = owner[unread.first[each]]
        elif writers[each] > 1:
            following = nodes
            nodes += 1
        for slot in range(begin[each + 1] - 1, begin[each] - 1, -1):
            follows[slot] = following
            made = append[slot]
            if made < 0 or not committed[owner[made]]:
                continue
            on_both_sides = following >= len(committed) and unread.rank[each] == 2
            if following >= 0 and following != owner[made] and not on_both_sides:
                count = add_edge(edges, count, owner[made], following, WW, made)
            following = owner[made]
    return count


@part
def _appends_again(history: ActionColumns, append: int) -> bool:
    """Return whether an append's transaction made a later one to the same list."""
    for action in range(append + 1, history.first[history.owner[append] + 1]):
        if history.kind[action] != READ and history.key[action] == history.key[append]:
            return True
    return False


@kernel
def _follow_reads(
    history: ActionColumns,
    versions: Versions,
    committed: Column,
    unread: _Unread,
    follows: Column,
    flaws: DirectAnomalies,
    edges: Edges,
    count: int,
) -> int:
    """Add the wr and rw edges of every read, and the edges into unread appends.

    `by` holds, by list, the last transaction that made an unread append. It gets no rw edge into the
    junction, which would lead back to itself.
    """
    first = history.first
    kind = history.kind
    key = history.key
    owner = history.owner
    begin = versions.begin
    append = versions.append
    version = versions.version
    rank = unread.rank
    by = filled(len(rank), -1)
    for transaction in range(len(first) - 1):
        if not committed[transaction]:
            continue
        for action in range(first[transaction], first[transaction + 1]):
            each = key[action]
            if kind[action] == READ or version[action] != 0 or by[each] == transaction:
                continue
            by[each] = transaction
            if unread.writers[each] == 1:
                continue
            count = add_edge(edges, count, follows[begin[each + 1] - 1], transaction, CONTINUED, action)
            earlier = owner[unread.first[each]]
            if earlier != transaction and rank[each] == 2:
                count = add_edge(edges, count, earlier, transaction, WW, unread.first[each])
            elif earlier != transaction and rank[each] == 1:
                count = add_edge(edges, count, earlier, transaction, RW, unread.basis[each])
                # With a rival an update is lost whoever came first, so neither order is forced.
                if unread.rival[each] < 0:
                    count = add_edge(edges, count, earlier, transaction, UPDATE, unread.first[each])
        for action in range(first[transaction], first[transaction + 1]):
            each = key[action]
            found = version[action]
            if kind[action] != READ or found < 0:
                continue
            slot = begin[each] + found
            made = append[slot]
            following = follows[slot]
            if made >= 0 and committed[owner[made]]:
                count = add_edge(edges, count, owner[made], transaction, WR, action)
                # The writer of the last version may have unread appends after it.
                more = rank[each] == 2 and slot == begin[each + 1] - 1
                # The next version has the same writer, so this one was never committed.
                if (following == owner[made] or more) and _appends_again(history, made):
                    count_flaw(flaws, INTERMEDIATE, action, made)
            if following < 0 or following == transaction:
                continue
            if following < len(committed) or by[each] != transaction:
                count = add_edge(edges, count, transaction, following, RW, action)
    return count
