"""The `Inference` for transactions that append to lists and read them, with its explanations."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, NoReturn

from splitbrain.histories.columns import column, filled, plain, zeros
from splitbrain.kernels.runtime import kernel

from ..models.base import ModelMismatch
from ..values import is_cut, name_of_key, show
from .choices import Choices, NoOrderError
from .commit_order import likely_order
from .dependency_graph import KIND_COUNT, RW, UPDATE, WR, WW, Edges, together
from .dirty_reads import without_dirty_reads
from .evidence import violation_of_cycle
from .inference import Flaw, graph_of
from .list_dependencies import infer_edges
from .list_versions import FLAWS, find_versions
from .missed_appends import among_reads, among_updates, first_missed, place_in_read
from .reordering import reorder
from .sources import reads_of_lists
from .transactions import READ, WRITE, ActionColumns, read_transactions

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

    from ..result import Violation
    from .choices import Pair
    from .cycles import Cycle, Edge
    from .inference import Missed
    from .list_versions import Writers
    from .reordering import Reason
    from .sources import Reads
    from .transactions import Transactions


@dataclass(frozen=True)
class ListAppends:
    """The dependencies of a list-append history. `inference.Inference` documents the interface."""

    transactions: Transactions
    writers: Writers
    nodes: int
    known: Edges
    """All dependencies except session and real-time edges, and those among unread appends."""
    unread: Sequence[int] = ()
    """The appends that no read returned, in the assumed order. Empty unless the level needs one."""
    choices: Choices[Reason] = field(default_factory=Choices)
    recorded: Transactions | None = None
    """The transactions as the history has them, if dirty reads were removed from `transactions`."""
    dirty_flaws: Sequence[Flaw] = ()
    """The anomalies that only the removed elements show."""

    @property
    def initial(self) -> Mapping[Any, Any]:
        """All lists are empty at first."""
        return {}

    @property
    def committed(self) -> Column:
        return self.writers.committed

    @cached_property
    def following(self) -> dict[int, int]:
        """By unread append: the next one to the same list, in the assumed order."""
        latest: dict[int, int] = {}
        following = {}
        for action in self.unread:
            key = int(self.transactions.key[action])
            if key in latest:
                following[latest[key]] = action
            latest[key] = action
        return following

    @cached_property
    def edges(self) -> Edges:
        if not self.following:
            return self.known
        owner = self.transactions.owner
        source = [int(owner[append]) for append in self.following]
        target = [int(owner[append]) for append in self.following.values()]
        label = [append * KIND_COUNT + WW for append in self.following]
        assumed = Edges(column(source), column(target), column(label), len(label))
        return together(self.known, assumed)

    @cached_property
    def reads(self) -> Reads:
        """The source of a read is the transaction that appended its last foreign element."""
        return reads_of_lists(self.transactions, self.writers.versions.begin, self.writers.versions.append)

    def for_snapshots(self) -> ListAppends:
        """Guess an order of the unread appends, if some list has them from several transactions."""
        if self.nodes == len(self.transactions):
            return self
        history = self.transactions
        version = self.writers.versions.version
        order = likely_order(graph_of(self, self.known))
        unread = zeros(len(history.key))
        count = _find_unread(history.columns, len(history.keys), order, version, self.committed, unread)
        return replace(self, unread=plain(unread[:count]))

    def allowing_dirty_reads(self) -> ListAppends:
        """Return the dependencies between the completed transactions alone."""
        clean, duplicate, repeated = without_dirty_reads(self.transactions)
        writers = find_versions(clean)
        writers = writers._replace(repeated=repeated or writers.repeated)
        flaws = [self._flaw("duplicate-elements", 1, *duplicate)] if duplicate else []
        nodes, edges = infer_edges(clean, writers)
        return ListAppends(clean, writers, nodes, edges, recorded=self.transactions, dirty_flaws=flaws)

    def refute_by_reads(self) -> list[Violation]:
        """Return nothing: the order that reads force is in the known edges already."""
        return []

    def instead(self, cycles: Sequence[Cycle], level: str) -> ListAppends:
        """Return the dependencies with the unread appends in another order.

        Raises:
            NoOrderError: no order is left, or a cycle does not depend on the order.
            SolverMissingError: finding one needs the SAT solver.
        """
        del level
        certain = []
        choices = self.choices.copy()
        for cycle in cycles:
            violation = violation_of_cycle(cycle, self)
            pairs = {
                (edge.action, self.following[edge.action])
                for edge in cycle.edges
                if edge.kind == WW and self._is_assumed(edge)
            }
            if pairs:
                choices.exclude(pairs, (" and ".join(map(self._order_text, sorted(pairs))), violation))
            else:
                certain.append(violation)
        if certain:
            raise NoOrderError(certain)
        return replace(self, unread=reorder(self.unread, self.transactions.key, choices), choices=choices)

    def _is_assumed(self, edge: Edge) -> bool:
        following = self.following.get(edge.action)
        return following is not None and self.transactions.owner[following] == edge.target

    def _order_text(self, pair: Pair) -> str:
        """Describe which of two appends came first."""
        _, name = self.transactions.keys[self.transactions.key[pair[0]]]
        first, second = (show(self.transactions.value(append)[0]) for append in pair)
        return f"{first} was appended to {name_of_key(name)} before {second}"

    @property
    def undecided(self) -> str:
        """A read of an element that was appended twice does not identify its writer."""
        if self.writers.repeated is None:
            return ""
        one, other = self.writers.repeated
        owner = self.transactions.owner
        again = (
            "twice" if owner[one] == owner[other] else f"and so did {self.transactions.name(owner[other])}"
        )
        did = self.did(one)
        return f"{did[0].upper()}{did[1:]}, {again}: a read doesn't show which of the two appends it saw."

    @property
    def forked(self) -> bool:
        """Always false: reads of a list show its order even after a lost update."""
        return False

    def flaws(self) -> list[Flaw]:
        if self.undecided:
            return []
        found = [
            self._flaw(anomaly, int(times), int(action), int(other))
            for anomaly, times, action, other in zip(FLAWS, *self.writers.found, strict=True)
            if times
        ]
        return [*self.dirty_flaws, *found]

    def _flaw(self, anomaly: str, times: int, action: int, other: int) -> Flaw:
        """Describe an anomaly. `other` is a second action, or for a bad element its index in the read."""
        owner = self.transactions.owner
        if anomaly in ("duplicate-elements", "garbage-read"):
            did = self._did(action, [other])
            element = show(self.transactions.value(action)[other])
            text = f"{did}, {'which holds' if anomaly[0] == 'd' else 'and no transaction appended'} {element}"
            return Flaw(anomaly, text + " twice" * (anomaly[0] == "d"), (int(owner[action]),), times)
        did = self.did(action, other)
        also = self.did(other, action)
        text = {
            "incompatible-order": f"{did}, and {also}",
            "G1a": f"{did}, but {also} and failed",
            "dirty-update": f"{did}, although {also} before it and failed",
            "G1b": f"{did}, but {also} and then appended more",
            "future-read": f"{did}, although {also} only later",
            "internal": f"{did}, and {also}",
            "lost-update": f"{did}, and its read of that key did not show that {also}",
        }[anomaly]
        if anomaly == "incompatible-order":
            text += self._parting(action, other)
        members = tuple(sorted({int(owner[action]), int(owner[other])}))
        return Flaw(anomaly, text, members, times, (action, other))

    def _parting(self, read: int, other: int) -> str:
        """Return a clause on where two reads of a list part, if they are too long to be shown whole."""
        history = self.recorded or self.transactions
        one = history.value(read)
        two = history.value(other)
        place = place_in_read(history, read, other)
        if not (is_cut(one) or is_cut(two)) or place >= min(len(one), len(two)):
            return ""
        return f". At index {place:,}, the first has {show(one[place])} and the second has {show(two[place])}"

    def reads_of_order(self, edge: Edge) -> Sequence[int]:
        """Return the longest read of the list."""
        return [int(self.writers.versions.longest[self.transactions.key[edge.action]])]

    def assuming(self, assume: str) -> NoReturn:
        """Refuse, because lists show their version order themselves."""
        raise ModelMismatch(f"Reads of lists already show the order of appends: leave out --assume {assume}.")

    def reason(self, edge: Edge) -> str:
        """Describe which elements show that one transaction depends on another."""
        if edge.kind == WR:
            return self._seen_append(edge)
        action, following = self._actions(edge)
        if edge.kind != WW:
            link = (
                "based on what it had read, and so before" if edge.kind == UPDATE else "and did not see that"
            )
            return f"{self.did(action, following)}, {link} {self.did(following)}"
        inferred = f"{self.did(action)}, and {self.did(following)}, which must have come later"
        read = self.cited_read(edge)
        if read is None:
            return inferred
        earlier, later = (show(self.transactions.value(each)[0]) for each in (action, following))
        relation = "before" if self.writers.versions.version[following] > 0 else "but not"
        return f"{inferred}: {self.did(read, action, following)}, with {earlier} {relation} {later}"

    def cited_read(self, edge: Edge) -> int | None:
        """Return the read that shows a ww edge. Between two unread appends, the order is only assumed."""
        is_shown = edge.kind == WW and self.writers.versions.version[self._last_read_append(edge)] > 0
        return self.reads_of_order(edge)[0] if is_shown else None

    def missed(self, shown: Sequence[Edge] | Flaw) -> Missed | None:
        """Return an acknowledged append that a later read lacks."""
        history = self.recorded or self.transactions
        if isinstance(shown, Flaw):
            find = {"incompatible-order": among_reads, "lost-update": among_updates}.get(shown.anomaly)
            pairs = find(history, shown.actions) if find else []
        else:
            pairs = [
                (self._actions(edge)[1], read)
                for edge in shown
                if edge.kind in (RW, WW, UPDATE)
                for read in (edge.action, self.cited_read(edge))
                if read is not None and read >= 0 and history.kind[read] == READ
            ]
        return first_missed(history, pairs, self.did)

    def _actions(self, edge: Edge) -> tuple[int, int]:
        """Return the source's action, and the target's append that follows it."""
        action = self._last_read_append(edge) if edge.kind == WW else edge.action
        return action, self._next_append(edge.target, action)

    def _seen_append(self, edge: Edge) -> str:
        """Describe a read of the source's append. The reader's own elements may follow that."""
        history = self.recorded or self.transactions
        appends = self._appends(edge.source, edge.action)
        read = self.did(edge.action, *appends[-1:])
        writer = history.name(edge.source)
        appended = [history.value(append)[0] for append in appends]
        found = history.value(edge.action)
        seen = [element for element in found if element in appended]
        if seen and seen[-1] != found[-1]:
            return f"{read}, of which {writer} had appended {show(seen[-1])}"
        return f"{read}, the last of which {writer} had appended"

    def _last_read_append(self, edge: Edge) -> int:
        """Return the append that shows a ww edge. Reads show the order of no two unread appends."""
        version = self.writers.versions.version
        if version[edge.action] > 0:
            return edge.action
        latest = max(self._appends(edge.source, edge.action), key=version.__getitem__)
        return latest if version[latest] > 0 else edge.action

    def _next_append(self, transaction: int, action: int) -> int:
        """Return a transaction's first append after the version that an action read or wrote."""
        version = self.writers.versions.version
        appends = self._appends(transaction, action)
        is_unread = version[action] == 0 and self.transactions.kind[action] != READ
        later = [each for each in appends if version[each] > version[action] and not is_unread]
        unread = [each for each in appends if version[each] == 0]
        return min(later, key=version.__getitem__) if later else (unread or appends)[0]

    def _appends(self, transaction: int, action: int) -> list[int]:
        """Return a transaction's appends to the list of an action."""
        history = self.transactions
        return [
            each
            for each in range(history.first[transaction], history.first[transaction + 1])
            if history.key[each] == history.key[action] and history.kind[each] != READ
        ]

    def did(self, action: int, *others: int) -> str:
        """Describe an action. A long read is shown where it matters to some other actions on its list."""
        history = self.recorded or self.transactions
        is_long_read = history.kind[action] == READ and is_cut(history.value(action))
        return self._did(action, [place_in_read(history, action, other) for other in others if is_long_read])

    def _did(self, action: int, places: Sequence[int]) -> str:
        history = self.recorded or self.transactions
        group, name = history.keys[history.key[action]]
        target = name_of_key(name) if group is None else f"{name_of_key(name)} of {show(group)}"
        value = history.value(action)
        read = history.kind[action] == READ
        what = f"read {target} = {show(value, places)}" if read else f"appended {show(value[0])} to {target}"
        return f"{history.name(history.owner[action])} {what}"


@kernel
def _find_unread(
    history: ActionColumns, lists: int, order: Column, version: Column, committed: Column, unread: Column
) -> int:
    """Collect each transaction's first unread append to each list, and return their number.

    `latest` holds, by list, the last transaction that made an unread append.
    """
    first = history.first
    kind = history.kind
    key = history.key
    latest = filled(lists, -1)
    count = 0
    for transaction in order:
        if transaction >= len(committed) or not committed[transaction]:
            continue  # a junction, or it had no effect
        for action in range(first[transaction], first[transaction + 1]):
            if kind[action] == WRITE and version[action] == 0 and latest[key[action]] != transaction:
                latest[key[action]] = transaction
                unread[count] = action
                count += 1
    return count


def infer(history: History, initial: Mapping[Any, Any]) -> ListAppends:
    """Infer dependencies from appends and reads; `initial` must be empty, as all lists are at first.

    Raises:
        ModelMismatch: an operation is no transaction on lists.
    """
    assert not initial, "lists that begin with something are left to the search for a linearization"
    transactions = read_transactions(history, lists=True)
    writers = find_versions(transactions)
    nodes, edges = infer_edges(transactions, writers)
    return ListAppends(transactions, writers, nodes, edges)
