"""What has to be inferred from a history before its isolation can be judged: one answer a data type.

A model names the function that infers it (`Model.dependencies`): of lists that is `list_append.infer`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from splitbrain.histories.columns import filled, joined

from .dependency_graph import EVER, FOREVER, build, together

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.columns import Column

    from ..result import Violation
    from .cycles import Cycle, Edge
    from .dependency_graph import Edges, Graph
    from .sources import Reads
    from .transactions import Transactions


class Flaw(NamedTuple):
    """An anomaly that needs no cycle."""

    anomaly: str
    text: str
    """A clause that says who did what."""
    transactions: tuple[int, ...]
    """Those that show it."""
    times: int = 1
    """How often it occurs."""


class Inference(Protocol):
    """The dependencies between the transactions of a history, and what is wrong without them."""

    @property
    def transactions(self) -> Transactions:
        """The history in columns."""

    @property
    def initial(self) -> Mapping[Any, Any]:
        """What objects held at first, by name, as far as that was said."""

    @property
    def committed(self) -> Column:
        """Whether each transaction took effect, for all that anybody can know."""

    @property
    def edges(self) -> Edges:
        """All dependencies but those in time and sessions."""

    @property
    def nodes(self) -> int:
        """How many nodes the edges have; those behind the transactions are junctions."""

    @property
    def known(self) -> Edges:
        """The dependencies that hold however the history is explained."""

    @property
    def reads(self) -> Reads:
        """Who read what from whom."""

    @property
    def undecided(self) -> str:
        """Why nothing could be inferred, as a sentence, or the empty string."""

    @property
    def forked(self) -> bool:
        """Whether a lost update left the order of versions open, so a cycle in `edges` proves nothing."""

    def flaws(self) -> list[Flaw]:
        """Return the anomalies that need no cycle, the first of each kind."""
        ...

    def did(self, action: int) -> str:
        """Say what an action did, and in which transaction."""
        ...

    def reads_of_order(self, edge: Edge) -> Sequence[int]:
        """Return the reads that show in which order the two ends of a known ww edge wrote."""
        ...

    def reason(self, edge: Edge) -> str:
        """Say why an edge between two transactions holds, as a clause."""
        ...

    def assuming(self, assume: str) -> Inference:
        """Return the same with what one of `levels.ASSUMPTIONS` adds.

        Raises:
            ModelMismatch: there is nothing to assume of this data type.
        """
        ...

    def allowing_dirty_reads(self) -> Inference:
        """Return what still holds at read uncommitted, where reads don't show that writers committed."""
        ...

    def for_snapshots(self) -> Inference:
        """Return the same with all writes to an object in an order, which is assumed where it isn't known.

        Of two transactions on snapshots that wrote to one object, one must have seen the other.
        """
        ...

    def refute_by_reads(self) -> list[Violation]:
        """Return a violation of parallel snapshot isolation that needs no search, if there is one."""
        ...

    def instead(self, cycles: Sequence[Cycle], *, in_time: bool) -> Inference:
        """Return other dependencies that explain the history as well, without these cycles and earlier ones.

        They need to respect real time only if the level does.

        Raises:
            NoOrderError: there are none; its reasons are violations.
            SolverMissingError: only a solver could tell.
        """
        ...


def graph_of(inference: Inference, *edges: Edges) -> Graph:
    """Return the graph of some edges; junctions were invoked before all else and never return."""
    invoke, returned = inference.transactions.invoke, inference.transactions.returned
    junctions = inference.nodes - len(invoke)
    begins, ends = joined([invoke, filled(junctions, EVER)]), joined([returned, filled(junctions, FOREVER)])
    return build(together(*edges), begins, ends)
