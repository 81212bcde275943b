"""Searches for an order of commits of transactions on registers, where `serial_guess` was wrong.

The versions of a register form chains (`register_versions`). A chain is in use from its first write until its
last version has been read, and no other chain of the register may begin meanwhile. So the chains are spans in
the graph of the certain dependencies, which `disjoint_spans` pulls apart.

Under snapshot isolation a transaction is two nodes: it reads at its snapshot, and writes at its commit. A
chain must then also have ended before the snapshot of the next one's first writer.

Real time leaves far fewer orders to search, and most stores keep to it even if the level doesn't ask them to.
So a caller may first search within a `Timing` that is stricter than its level.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Literal, TypeAlias

from splitbrain.histories.columns import plain

from . import levels
from .dependency_graph import FOREVER
from .disjoint_spans import Contradiction, OrderedSpan, order_nodes
from .sources import INITIAL, session_edges, sessions

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .ordered_graph import Edge
    from .rw_register import RwRegisters

Timing: TypeAlias = Literal["everything", "writes", "nothing"]
"""Which parts of a transaction must take effect between its invocation and its return.

With "writes", reads may be stale.
"""
AT_ONCE = -1
"""The priority of a graph node that writes nothing. It comes as early as it can, which blocks nothing."""


def search(
    registers: RwRegisters, guessed: Sequence[int], level: str, timing: Timing
) -> list[int] | Contradiction:
    """Return the committed transactions in an order of commits that suits the level, as far as one is found.

    `guessed` lists them in an order that is nearly right. A contradiction names transactions that seem to
    have no order by themselves.

    Raises:
        BudgetExceeded: a limit is reached.
    """
    problem = _Problem(registers, guessed, level, timing)
    # Real time leaves so few orders that pruning would cost more than it saves.
    found = order_nodes(problem.priority, problem.edges, problem.chains, prune=timing == "nothing")
    if isinstance(found, Contradiction):
        return Contradiction(problem.transactions_of(found.nodes))
    return sorted(guessed, key=found.__getitem__)


class _Problem:
    """The search for a commit order, stated as a graph problem for `disjoint_spans.order_nodes`.

    Node n is the commit of transaction n. `edges` are the certain dependencies. `chains` has, for each
    register, the spans that must not overlap: each lasts from a blind write to the last read of a version
    that derives from it.
    """

    def __init__(self, registers: RwRegisters, guessed: Sequence[int], level: str, timing: Timing) -> None:
        self._registers = registers
        self._owner = plain(registers.transactions.owner)
        count = len(registers.transactions)
        wanted = levels.implied(level)
        self.priority: list[float] = [AT_ONCE] * count
        written = registers.reads.written
        for rank, transaction in enumerate(guessed):
            if written[transaction] < written[transaction + 1]:
                self.priority[transaction] = rank
        self.edges: list[Edge] = []
        self._snapshot = 0 if wanted & {"serializable", "repeatable-read"} else count
        """What is added to a transaction's number to get the node at which it reads."""
        if self._snapshot:
            self.priority += [each - 0.5 for each in self.priority]
            self.edges += [(count + each, each) for each in guessed]
        self.edges += [(each.older, each.newer) for each in registers.stated if each.newer != INITIAL]
        if timing == "everything":
            self.edges += self._in_real_time(guessed, self._snapshot)
        elif timing == "writes":
            self.edges += self._in_real_time(
                [each for each in guessed if written[each] < written[each + 1]], 0
            )
        if timing != "everything" and wanted & {"causal", "strong-session-read-uncommitted"}:
            earlier, later, _, total = session_edges(sessions(registers.transactions))
            self.edges += [(earlier[each], later[each] + self._snapshot) for each in range(total)]
        self.chains = self._chains(self._link_reads())

    def transactions_of(self, nodes: set[int]) -> set[int]:
        """Return the transactions to which the graph's `nodes` belong, and those whose writes they have read.

        If such a writer read the register before writing it, the writer of that version is included too, and
        so on.
        """
        reads = self._registers.reads
        writer = self._registers.traced.writer
        count = len(self._registers.transactions)
        found = {node % count for node in nodes if node < count + self._snapshot}
        for transaction in list(found):
            for action in range(reads.first[transaction], reads.first[transaction + 1]):
                read = action
                while read >= 0 and (source := reads.source[read]) >= 0:
                    found.add(source)
                    earlier = range(reads.first[source], writer[read])
                    read = next((each for each in earlier if reads.key[each] == reads.key[action]), -1)
        return found

    def _new_node(self) -> int:
        self.priority.append(AT_ONCE)
        return len(self.priority) - 1

    def _in_real_time(self, committed: Sequence[int], first_node: int) -> Iterator[Edge]:
        """Yield edges that make each `committed` transaction follow those that returned before it began.

        The edges pass through a chain of new nodes that stand for points in time, so that their number is
        linear in the number of transactions. `first_node` is added to a transaction's number to get the node
        that has to follow its invocation.
        """
        invoke, returned = self._registers.transactions.invoke, self._registers.transactions.returned
        events = [(invoke[each], False, each) for each in committed]
        events += [(returned[each], True, each) for each in committed if returned[each] != FOREVER]
        instant = self._new_node()
        is_past = False
        for _, returns, transaction in sorted(events):
            if returns and is_past:
                earlier, instant = instant, self._new_node()
                yield earlier, instant
            yield (transaction, instant) if returns else (instant, transaction + first_node)
            is_past = not returns

    def _link_reads(self) -> dict[tuple[int, int], list[int]]:
        """Add the wr and rw edges of all reads to `edges`.

        Returns the readers of each version that has no known successor, by the register and the write of that
        version.
        """
        traced = self._registers.traced
        chains = self._registers.chains
        owner = self._owner
        last_readers = defaultdict(list)
        columns = zip(plain(traced.reads.source), plain(traced.reads.key), plain(traced.writer), strict=True)
        for action, (source, key, writer) in enumerate(columns):
            if source < INITIAL or not traced.committed[owner[action]]:
                continue
            reader = owner[action] + self._snapshot
            write = -1 if source == INITIAL else writer
            if source != INITIAL:
                self.edges.append((source, reader))
            following = chains.initial[key] if source == INITIAL else chains.following[write]
            if following < 0:
                last_readers[key, write].append(reader)
            elif owner[following] != owner[action]:
                self.edges.append((reader, owner[following]))
        return last_readers

    def _chains(self, last_readers: dict[tuple[int, int], list[int]]) -> list[list[OrderedSpan]]:
        """Return, for each register, the spans of the graph that must not overlap.

        A span lasts from a blind write to the last read of a version that derives from it. This also adds
        edges that put the register's initial value, and the versions that derive from it, before all those
        spans.
        """
        chains = self._registers.chains
        owner = self._owner
        key = self._registers.reads.key

        def ends(register: int, write: int) -> tuple[int, ...]:
            while write >= 0 and chains.following[write] >= 0:
                write = chains.following[write]
            readers = last_readers.get((register, write), [])
            if write >= 0 and not readers:
                writer = read = owner[write]
            else:
                read = self._new_node()
                writer = owner[write] if write >= 0 else self._new_node()
                self.edges += [(reader, read) for reader in readers]
            return (read, writer) if self._snapshot else (read,)

        spans: dict[int, list[OrderedSpan]] = defaultdict(list)
        for write in plain(self._registers.starts):
            begins = (owner[write], owner[write] + self._snapshot) if self._snapshot else (owner[write],)
            spans[key[write]].append(OrderedSpan(begins, ends(key[write], write)))
        for register, later in spans.items():
            first = ends(register, chains.initial[register])
            self.edges += [edge for span in later for edge in zip(first, span.begins, strict=True)]
        return [each for each in spans.values() if len(each) > 1]
