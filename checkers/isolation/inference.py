"""The interface between the isolation checker and the dependency inference of a data type.

`Model.dependencies` names the function that returns an `Inference`: `list_append.infer` for lists, and
`rw_register.infer` for registers.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from splitbrain.histories.columns import Column, filled, joined

from . import levels
from .cycles import find_cycles
from .dependency_graph import BEFORE_ALL, FOREVER, Edges, Graph, build, together
from .sources import Reads, session_edges, sessions

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..result import Violation
    from .cycles import Cycle, Edge
    from .transactions import Transactions


class Missed(NamedTuple):
    """A write that was acknowledged, and a read that lacks it although it should have it."""

    write: int
    read: int
    sentence: str


class Flaw(NamedTuple):
    """An isolation anomaly that shows without a dependency cycle, such as a read of an aborted write."""

    anomaly: str
    text: str
    """A clause that describes the actions involved."""
    transactions: tuple[int, ...]
    """The transactions that show the anomaly."""
    times: int = 1
    """How often the anomaly occurs."""
    actions: tuple[int, ...] = ()
    """For an anomaly of lists, the two actions that show it."""


class Inference(Protocol):
    """The dependencies between the transactions of a history, and its anomalies that need no cycle."""

    @property
    def transactions(self) -> Transactions:
        """The history in columns."""

    @property
    def initial(self) -> Mapping[Any, Any]:
        """The initial values that the caller stated, by key."""

    @property
    def committed(self) -> Column:
        """For each transaction, whether it certainly committed: it completed, or its write was read."""

    @property
    def edges(self) -> Edges:
        """All dependencies under the assumed version order, without session and real-time edges."""

    @property
    def nodes(self) -> int:
        """The number of nodes in the dependency graph.

        The transactions come first. They are followed by helper nodes (junctions), through which many
        transactions are connected to many others with few edges.
        """

    @property
    def known(self) -> Edges:
        """The dependencies that hold under every version order."""

    @property
    def reads(self) -> Reads:
        """The writer of the version that each read returned."""

    @property
    def undecided(self) -> str:
        """A sentence on why the dependencies can't be inferred, or the empty string."""

    @property
    def forked(self) -> bool:
        """Whether a lost update has left the order of the versions unknown.

        If so, a cycle in `edges` proves nothing.
        """

    def flaws(self) -> list[Flaw]:
        """Return the anomalies that need no cycle, the first of each kind."""

    def did(self, action: int) -> str:
        """Return a clause that says what one read or write did, and in which transaction."""

    def reads_of_order(self, edge: Edge) -> Sequence[int]:
        """Return the reads that show the order of the two writes which the ww edge `edge` connects."""

    def cited_read(self, edge: Edge) -> int | None:
        """Return the read by a third transaction that the explanation of `edge` mentions, or None."""

    def missed(self, shown: Sequence[Edge] | Flaw) -> Missed | None:
        """Return an acknowledged write and a later read that lacks it, if the anomaly `shown` has them.

        The report uses the pair to say what was lost.
        """

    def reason(self, edge: Edge) -> str:
        """Explain why an edge between two transactions holds, as a clause."""

    def assuming(self, assume: str) -> Inference:
        """Return these dependencies with the further edges that follow from the assumptions in `assume`.

        `assume` has names from `levels.ASSUMPTIONS`, separated by commas.

        Raises:
            ModelMismatch: the assumptions don't apply to this data type.
        """

    def allowing_dirty_reads(self) -> Inference:
        """Return the dependencies that still hold if dirty reads are allowed, as at read uncommitted.

        At that level, reading a value doesn't show that its writer committed.
        """

    def for_snapshots(self) -> Inference:
        """Return the inference with a total order of each key's writes, guessed where it isn't known.

        Snapshot isolation needs this: of two transactions that write one key, one must have seen the other.
        """

    def refute_by_reads(self) -> list[Violation]:
        """Return a violation of parallel snapshot isolation that needs no search, if there is one."""

    def instead(self, cycles: Sequence[Cycle], level: str) -> Inference:
        """Return the dependencies under another order of the writes, avoiding `cycles` and earlier ones.

        If `level` respects real time, so must the order.

        Raises:
            NoOrderError: there is no such order. Its reasons are violations.
            SolverMissingError: finding one needs the SAT solver.
        """


def graph_of(inference: Inference, *edges: Edges) -> Graph:
    """Build the dependency graph of the transactions from one or more lists of edges.

    The graph's helper nodes, which are not transactions, count as invoked before everything and never
    returning, so that real time doesn't constrain them.
    """
    invoke, returned = inference.transactions.invoke, inference.transactions.returned
    junctions = inference.nodes - len(invoke)
    begins = joined([invoke, filled(junctions, BEFORE_ALL)])
    ends = joined([returned, filled(junctions, FOREVER)])
    return build(together(*edges), begins, ends)


def in_sessions(inference: Inference, edges: Edges) -> Graph:
    """Return the dependency graph of `edges`, plus edges for the order of each client's transactions."""
    return graph_of(inference, edges, session_edges(sessions(inference.transactions)))


def forbidden_cycles(inference: Inference, level: str) -> list[Cycle]:
    """Return some cycles that a level forbids, under the assumed version order."""
    with_sessions = partial(in_sessions, inference, inference.edges)
    return list(find_cycles(graph_of(inference, inference.edges), with_sessions, levels.forbidden(level)))
