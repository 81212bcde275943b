"""The `Inference` for transactions that read and write registers, with its explanations.

The wr edges are certain, because each value is written to a register once (`register_reads`). The version
order is certain only where a transaction reads a register before writing it (`register_versions`), or where
versions and assumptions state it (`stated_order`). The rest is guessed (`serial_guess`), then searched
for (`serial_search`), and else corrected as long as it causes a forbidden cycle (`choices`).
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from splitbrain.histories.columns import Column, column, filled, places_in_order, plain, zeros

from ..values import freeze, name_of_key, show
from . import levels
from .choices import Choices, NoOrderError, Pair
from .cycles import REALTIME, Cycle, Edge
from .dependency_graph import KIND_COUNT, RW, WR, WW, Edges, build, together
from .evidence import either, violation_of_cycle
from .forced_order import contradiction
from .inference import Flaw, forbidden_cycles
from .register_reads import AMBIGUOUS, ANOMALIES, INTERNAL, Traced, trace
from .register_versions import Chains, Versions, arrange, find_chains, in_turn, infer_edges
from .reordering import reorder
from .serial_guess import guess
from .sources import INITIAL, NOT_FOREIGN, Reads, reading_edges
from .stated_order import Stated, stated_order
from .transactions import FIRST_NAMED, READ, Transactions, read_transactions
from .visibility import seen_by_reading

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.histories.history import History

    from ..result import Violation


@dataclass(frozen=True)
class RwRegisters:
    """The dependencies of an rw-register history. `inference.Inference` documents the interface."""

    transactions: Transactions
    traced: Traced
    chains: Chains
    initial: Mapping[Any, Any]
    stated: Sequence[Stated]
    assume: Collection[str] = ()
    settled: Column | None = None
    """The value of `starts` after a correction. None while the first guess is used."""
    choices: Choices[tuple[str, Violation] | None] = field(default_factory=Choices)

    @cached_property
    def starts(self) -> Column:
        """The blind writes, in the order that is assumed for them.

        Each begins a chain of versions, which is continued by transactions that read the register and then
        write it.
        """
        if self.settled is not None:
            return self.settled
        if self.chains.begun == 0:
            return zeros(0)
        return in_turn(self._guessed, self.reads.first, self.chains.begins)

    @cached_property
    def _guessed(self) -> Column:
        """The committed transactions in the guessed order."""
        history = self.transactions
        seen = self._with_stated(seen_by_reading(self.reads, earlier=False))
        must = build(seen, history.invoke, history.returned)
        by_return = places_in_order(history.returned)
        return guess(self.traced, history.kind, must, by_return)

    def _searched(self, level: str) -> RwRegisters | None:
        """Search for an order of the writes that suits `level`, and return the dependencies under that order.

        Returns None if the search got stuck at some transactions, but those have an order by themselves.

        Raises:
            NoOrderError: the search got stuck at some transactions that have no order.
        """
        from .serial_search import search

        guessed = plain(self._guessed)
        is_strong = levels.is_strong(level)
        if not is_strong:
            for timing in ("everything", "writes"):
                found = search(self, guessed, level, timing)
                if isinstance(found, list) and not forbidden_cycles(settled := self._in_order(found), level):
                    return settled
        found = search(self, guessed, level, "everything" if is_strong else "nothing")
        if isinstance(found, list):
            return self._in_order(found)
        few = self._only(found.nodes)
        while cycles := forbidden_cycles(few, level):
            few = few.instead(cycles, level)
        return None

    def _in_order(self, commits: list[int]) -> RwRegisters:
        return replace(self, settled=in_turn(column(commits), self.reads.first, self.chains.begins))

    def _only(self, members: Collection[int]) -> RwRegisters:
        """Return the dependencies among only the transactions in `members`.

        Any cycle among them is also a cycle in the whole history.
        """
        first = self.reads.first
        source = filled(len(self.reads.source), NOT_FOREIGN)
        committed = zeros(len(self.committed))
        for member in members:
            committed[member] = 1
            for action in range(first[member], first[member + 1]):
                if self.reads.source[action] == INITIAL or self.reads.source[action] in members:
                    source[action] = self.reads.source[action]
        traced = self.traced._replace(reads=self.reads._replace(source=source), committed=committed)
        chains = find_chains(traced.reads, self.transactions.kind, traced.writer, committed)
        starts = in_turn(
            column([each for each in plain(self._guessed) if each in members]), first, chains.begins
        )
        stated = [each for each in self.stated if each.older in members and each.newer in members]
        return replace(self, traced=traced, chains=chains, stated=stated, settled=starts, choices=Choices())

    @cached_property
    def versions(self) -> Versions:
        """The versions of each register in the order that is assumed."""
        return arrange(self.traced.reads, self.traced.writer, self.chains, self.starts)

    @cached_property
    def edges(self) -> Edges:
        return self._with_stated(infer_edges(self.reads, self.transactions.owner, self.versions))

    @cached_property
    def known(self) -> Edges:
        """The edges that hold in every order of the writes.

        They are the wr edges, and the ww edges that follow from the database's version numbers or the user's
        assumptions.
        """
        return self._with_stated(reading_edges(self.reads, self.transactions.owner))

    def _with_stated(self, edges: Edges) -> Edges:
        """Return `edges` plus the ww edges that follow from reported versions or the user's assumptions.

        An edge's label normally holds the number of an action. These edges get numbers beyond the last real
        action.
        """
        rows = [
            (each.older, each.newer, number * KIND_COUNT + WW)
            for number, each in enumerate(self.stated, len(self.reads.key))
            if each.newer != INITIAL
        ]
        if not rows:
            return edges
        source, target, label = (column(list(each)) for each in zip(*rows, strict=True))
        return together(Edges(source, target, label, len(rows)), edges)

    def _stated(self, edge: Edge) -> Stated | None:
        """Return the reported or assumed ordering of two values from which `edge` comes.

        Returns None if the edge was inferred from the reads instead.
        """
        number = edge.action - len(self.reads.key)
        return self.stated[number] if number >= 0 else None

    @property
    def reads(self) -> Reads:
        return self.traced.reads

    @property
    def committed(self) -> Column:
        return self.traced.committed

    @property
    def nodes(self) -> int:
        """The number of nodes in the dependency graph. For registers, there is one for each transaction."""
        return len(self.transactions)

    @property
    def undecided(self) -> str:
        """A sentence on why the dependencies can't be inferred, or "" if they can.

        They can't if a transaction read a value that was written more than once, since its writer is then
        unknown.
        """
        read = int(self.traced.shown[AMBIGUOUS])
        if read < 0:
            return ""
        written = self.did(self.traced.writer[read])
        return (
            f"{self.did(read)}; {written}, but that value has several writes, so the read's source is "
            "ambiguous."
        )

    @property
    def forked(self) -> bool:
        """Whether two transactions overwrote the version that both had read."""
        return self.chains.rivals[0] >= 0

    def flaws(self) -> list[Flaw]:
        found = []
        for matter, anomaly in ANOMALIES.items():
            read = int(self.traced.shown[matter])
            if read >= 0:
                other = self.traced.missed if matter == INTERNAL else self.traced.writer
                found.append(self._flaw(anomaly, read, other[read]))
        write, rival = self.chains.rivals
        if write >= 0:
            found.append(self._flaw("lost-update", write, rival))
        if lost := next((each for each in self.stated if each.newer == INITIAL), None):
            members = {lost.older, *(int(self.transactions.owner[each]) for each in lost[:2])}
            text = f"{self._statement(lost)}, which is the initial value"
            found.append(Flaw("incompatible-order", text, tuple(sorted(members))))
        return found

    def _flaw(self, anomaly: str, action: int, other: int) -> Flaw:
        owner = self.transactions.owner
        did = self.did(action)
        theirs = self.did(other) if other >= 0 else ""
        text = {
            "garbage-read": f"{did}, but no transaction wrote that value",
            "G1a": f"{did}, but {theirs} and failed",
            "G1b": f"{did}, but {theirs} and then overwrote it",
            "internal": f"{did}, although {theirs} before",
            "future-read": f"{did}, although {theirs} only later",
            "lost-update": f"{did} and {theirs}, and both had read the same value before",
        }[anomaly]
        members = {int(owner[each]) for each in (action, other) if each >= 0}
        if anomaly == "lost-update":
            members |= {edge.source for edge in self._read_before(action)}
        return Flaw(anomaly, text, tuple(sorted(members)))

    def reads_of_order(self, edge: Edge) -> Sequence[int]:
        """Return the reads that support a ww edge which comes from reported versions or from an assumption.

        Such an edge rests on two actions, of which none, one or both are reads. Other edges give an empty
        list.
        """
        stated = self._stated(edge)
        return [each for each in stated[:2] if self.transactions.kind[each] == READ] if stated else []

    def cited_read(self, edge: Edge) -> None:
        """Return None, since the explanation of an edge between registers cites no third transaction's read.

        The reads that order a register's writes are shown as edges of their own.
        """

    def missed(self, shown: Sequence[Edge] | Flaw) -> None:
        """Return None: with registers, an anomaly is never reported as a read that missed a write.

        A read may lack a write simply because a later write has replaced it.
        """

    def _statement(self, stated: Stated) -> str:
        """Explain why one value is older than another."""
        earlier = self.did(stated.earlier)
        later = self.did(stated.later)
        return f"{earlier}{stated.link} {later}"

    def reason(self, edge: Edge) -> str:
        """Describe which values show that one transaction depends on another."""
        if edge.kind == WR:
            return f"{self.did(edge.action)}, which {self.transactions.name(edge.source)} had written"
        if stated := self._stated(edge):
            return self._statement(stated)
        history = self.transactions
        following = next(
            action
            for action in range(history.first[edge.target], history.first[edge.target + 1])
            if history.key[action] == history.key[edge.action] and history.kind[action] != READ
        )
        return f"{self.did(edge.action)}, and {self.did(following)}, which must have come later"

    def did(self, action: int) -> str:
        history = self.transactions
        group, name = history.keys[history.key[action]]
        of = f" of {show(group)}" if group is not None else ""
        verb = "read" if history.kind[action] == READ else "wrote"
        value = show(history.value(action)[0])
        return f"{history.name(history.owner[action])} {verb} {name_of_key(name)}{of} = {value}"

    def assuming(self, assume: str) -> RwRegisters:
        names = assume.split(",")
        return replace(self, assume=names, stated=stated_order(self.transactions, self.traced, names))

    def allowing_dirty_reads(self) -> RwRegisters:
        """Return the dependencies as they hold if dirty reads are allowed.

        The orderings from reported versions and assumptions are then kept only for writes of completed
        transactions.
        """
        stated = stated_order(self.transactions, self.traced, self.assume, dirty_reads=True)
        return replace(self, stated=stated)

    def for_snapshots(self) -> RwRegisters:
        """Return self, because the writes of registers always have an assumed order."""
        return self

    def refute_by_reads(self) -> list[Violation]:
        """Return a violation if the reads alone exclude every version order."""
        possibilities = []
        for pair, cycle in contradiction(self, self.known):
            reads = [
                read
                for edge in cycle.edges
                for read in ([edge.action] if edge.kind == RW else self.reads_of_order(edge))
            ]
            beside = tuple(edge for read in reads for edge in self._read_from(read))
            possibilities.append(
                (self._order_text(pair), violation_of_cycle(cycle._replace(beside=beside), self))
            )
        return [either(possibilities)] if possibilities else []

    def instead(self, cycles: Sequence[Cycle], level: str) -> RwRegisters:
        """Return the dependencies under another order of the blind writes, avoiding all cycles so far.

        Raises:
            NoOrderError: there is no such order.
            SolverMissingError: finding one needs the SAT solver.
        """
        certain = []
        choices = self.choices.copy()
        in_time = levels.is_strong(level)
        for cycle in cycles:
            whole = self._whole(cycle)._replace(anomaly=self._proved_anomaly(cycle))
            pairs = self._assumed(cycle)
            # Real time already fixes such a pair at this level, so it is no choice that the solver could
            # revise.
            known = {pair for pair in pairs if in_time and self._in_time(pair)}
            if known:
                owner = self.transactions.owner
                beside = [Edge(int(owner[one]), int(owner[other]), REALTIME, -1) for one, other in known]
                name = whole.anomaly.removesuffix(levels.REALTIME).removesuffix(levels.PROCESS)
                whole = Cycle(name + levels.REALTIME, cycle.edges, (*whole.beside, *beside))
            violation = violation_of_cycle(whole, self)
            if pairs == known:
                certain.append(violation)
            condition = " and ".join(map(self._order_text, sorted(pairs - known)))
            choices.exclude(pairs - known, (condition, violation))
        if certain:
            raise NoOrderError(certain)
        if self.settled is None and not self.flaws() and (searched := self._searched(level)):
            return searched
        starts = reorder(plain(self.starts), self.transactions.key, choices)
        return replace(self, settled=column(starts), choices=choices)

    def _proved_anomaly(self, cycle: Cycle) -> str:
        """Return the name to report for a cycle, which may be milder than the G0 or G1c of its edges.

        Some ww edges are inferred by assuming that a write directly follows the version that its transaction
        read. The weak isolation levels don't guarantee that. For them, a ww edge from the version that was
        read is only a wr edge, which makes the cycle a G1c. One that leads from such a successor to a blind
        write rules out only a lost update, which makes it a G-single.
        """
        name = cycle.anomaly.removesuffix(levels.REALTIME).removesuffix(levels.PROCESS)
        if name not in ("G0", "G1c"):
            return cycle.anomaly
        suffix = cycle.anomaly.removeprefix(name)
        owner = self.transactions.owner
        begin, made, chain, version = self.versions
        for edge in cycle.edges:
            if edge.kind == WW and not self._stated(edge):
                slot = begin[self.transactions.key[edge.action]] + version[edge.action]
                if chain[slot] == chain[slot + 1]:
                    name = "G1c"
                elif chain[slot] < 0 or owner[chain[slot]] != owner[made[slot]]:
                    return f"G-single{suffix}"
        return name + suffix

    def _in_time(self, pair: Pair) -> bool:
        """Return whether the first write's transaction returned before the second write's began."""
        owner = self.transactions.owner
        history = self.transactions
        return bool(history.returned[owner[pair[0]]] < history.invoke[owner[pair[1]]])

    def _order_text(self, pair: Pair) -> str:
        """Describe which of two writes came first."""
        _, name = self.transactions.keys[self.transactions.key[pair[0]]]
        first, second = (show(self.transactions.value(write)[0]) for write in pair)
        return f"{name_of_key(name)} was {first} before it was {second}"

    def _whole(self, cycle: Cycle) -> Cycle:
        """Return the cycle with the further wr edges that its proof relies on added to `beside`.

        Those are the edges of the reads behind its own edges, and of the reads that link the versions whose
        order it assumes.
        """
        begin, _, chain, version = self.versions
        beside = []
        for edge in cycle.edges:
            beside += self._stating_reads(edge)
            if edge.kind not in (WW, RW) or self._stated(edge):
                continue
            if edge.kind == RW:
                beside += self._read_from(edge.action)
            register = self.transactions.key[edge.action]
            slot = begin[register] + version[edge.action]
            if chain[slot] != chain[slot + 1]:
                for start in (chain[slot], chain[slot + 1]):
                    first = self.chains.initial[register] if start < 0 else start
                    following = self.chains.following[first] if first >= 0 else first
                    while following >= 0:
                        beside += self._read_before(following)
                        following = self.chains.following[following]
        return cycle._replace(beside=tuple(dict.fromkeys(beside)))

    def _stating_reads(self, edge: Edge) -> list[Edge]:
        """Return the wr edges of the reads that support a ww edge from reported versions or assumptions.

        They are returned even if `_only` has left the reading transactions out.
        """
        if (stated := self._stated(edge)) is None:
            return []
        writers = {stated.earlier: stated.older, stated.later: stated.newer}
        owner = self.transactions.owner
        return [Edge(writers[read], int(owner[read]), WR, read) for read in self.reads_of_order(edge)]

    def _read_from(self, read: int) -> list[Edge]:
        """Return the wr edge of a read, unless it returned the initial or an own value."""
        source = int(self.reads.source[read])
        return [Edge(source, int(self.transactions.owner[read]), WR, int(read))] if source >= 0 else []

    def _read_before(self, write: int) -> list[Edge]:
        """Return the wr edge of the last read of the same register before `write` in its transaction.

        The list is empty if the transaction read no other transaction's value there.
        """
        history = self.transactions
        owner = self.transactions.owner[write]
        reads = [
            action
            for action in range(history.first[owner], write)
            if history.key[action] == history.key[write] and self.reads.source[action] >= 0
        ]
        return self._read_from(reads[-1]) if reads else []

    def _assumed(self, cycle: Cycle) -> set[Pair]:
        """Return the guesses that a cycle depends on, each a pair of blind writes in their assumed order."""
        begin, _, chain, version = self.versions
        pairs = set()
        for edge in cycle.edges:
            if edge.kind in (WW, RW) and not self._stated(edge):
                slot = begin[self.transactions.key[edge.action]] + version[edge.action]
                if chain[slot] != chain[slot + 1] and chain[slot] >= 0:
                    pairs.add((int(chain[slot]), int(chain[slot + 1])))
        return pairs


def infer(history: History, initial: Mapping[Any, Any]) -> RwRegisters:
    """Infer dependencies from reads and writes. Registers begin as null, or as `initial` says.

    Raises:
        ModelMismatch: an operation is no transaction on registers.
    """
    transactions = read_transactions(history, lists=False)
    traced = trace(transactions, _initial_elements(transactions, initial))
    chains = find_chains(traced.reads, transactions.kind, traced.writer, traced.committed)
    return RwRegisters(transactions, traced, chains, initial, stated_order(transactions, traced, ()))


def _initial_elements(transactions: Transactions, initial: Mapping[Any, Any]) -> Column:
    """Return, for each register, the integer that encodes its initial value in the history's columns."""
    elements = filled(len(transactions.keys), FIRST_NAMED)
    numbers = {freeze(name): FIRST_NAMED + place for place, name in enumerate(transactions.names)}
    for place, (_, name) in enumerate(transactions.keys if initial else ()):
        value = initial.get(name)
        if type(value) is int and -FIRST_NAMED < value < FIRST_NAMED:
            elements[place] = value
        else:  # a value that no transaction mentions gets an unused number
            elements[place] = numbers.get(freeze(value), FIRST_NAMED + len(numbers))
    return elements
