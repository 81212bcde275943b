"""The methods of `Cluster` that let a test look at the nodes and the history. None changes the run.

`Inspection` is a base class of `Cluster`, which a test runs step by step. It inherits `_case`, the
description of the run, and `_seen`, the run itself. `_seen` can still be read after the run has ended, and
then shows the state after the test's last step.

A note is an event that a node reports about itself, and a record is a value that it writes to its disk.
"""

from __future__ import annotations

import json
from copy import deepcopy
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.sim.host import ROTTEN
from ...errors import UsageError
from ...faults.occurrence import Phase
from ..operations import Names, members_named
from ..real.real_run import RealRun
from .lifecycle import Lifecycle

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.systems.properties import NodeNote
    from splitbrain.systems.system import System

    from ...faults.occurrence import Occurrence


class Inspection(Lifecycle):
    """The methods of `Cluster` that show the names of the nodes, their state, and what they have done."""

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of all nodes."""
        return self._case.names

    @property
    def system(self) -> type[System]:
        """The class that describes the system."""
        return self._resolved.system

    @property
    def served(self) -> tuple[str, ...]:
        """The names of the nodes that take operations."""
        return tuple(self._resolved.served(self._case))

    @property
    def idle(self) -> tuple[str, ...]:
        """The nodes to which an operation can be sent now, because one of their clients is not busy."""
        return tuple(node for node in self.served if self._seen.free_threads(node))

    @property
    def up(self) -> tuple[str, ...]:
        """The names of the nodes that are not down."""
        return self._seen.up()

    @property
    def now(self) -> float:
        """The seconds since the nodes started, simulated or real."""
        return self._seen.now() / SECOND

    @property
    def history(self) -> list[Mapping[str, Any]]:
        """The lines of the history so far, as in `history.jsonl`.

        They don't include the final reads that splitbrain sends after the `with` block.
        """
        return self._seen.own_lines

    def __getitem__(self, name: str) -> Any:
        """Return the Python object of a simulated node, so that a test can look at its state.

        A restart makes a new object. If you change the object, the run can't be replayed.
        """
        node = self._simulation("Looking into a node").look_at(self._node(name)).node
        if node is None:
            raise UsageError(f"{name} is down, so it has no state to look at; `up` lists the other nodes.")
        self._simulated.taken[id(node)] = node
        return node

    def address(self, node: str) -> tuple[str, int]:
        """Return the host and the port at which a client of your own reaches a real node.

        What such a client does is not in the history, so let it write only keys of its own. With
        `on="netns"` this is a port of this machine that is forwarded to the node. The addresses that the
        nodes have for each other are private, so don't let your client follow them.
        """
        run = self._run
        if not isinstance(run, RealRun):
            raise UsageError("A simulated node has no address; give the cluster `on`, or use `call`.")
        return run.address(self._node(node))

    def others(self, *nodes: str) -> list[str]:
        """Return the names of all nodes of the cluster except the given ones."""
        left_out = self._members(nodes)
        return [node for node in self.nodes if node not in left_out]

    def notes(self, kind: str | None = None, node: Names | None = None) -> list[NodeNote]:
        """Return the notes, or those of a kind or of some nodes, in the order of time.

        Each has a `kind`, a `node`, `fields` and a `time` in nanoseconds. Nodes don't declare their kinds, so
        a misspelt one gives an empty list: look at `notes()` to learn them.
        """
        run = self._simulation("`notes`")
        names = self.nodes if node is None else self._members(node)
        found = [note for name in names for note in run.look_at(name).notes if kind in (None, note.kind)]
        return sorted(found, key=lambda note: note.time)

    def timers(self, node: str) -> dict[str, float]:
        """Return a node's timers, each with the seconds until it runs out, the next one first."""
        run = self._simulation("`timers`")
        timers = run.look_at(self._node(node)).timers
        return {name: (timers[name] - run.now()) / SECOND for name in sorted(timers, key=timers.__getitem__)}

    def records(self, node: str) -> list[Any]:
        """Return the records that a node has written and synced to its disk, except for corrupted ones."""
        records = self._simulation("`records`").look_at(self._node(node)).records
        return [json.loads(record) for record in records if record is not ROTTEN]

    def written(self, node: str) -> list[Any]:
        """Return all records that a node has written so far, even unsynced, lost or replaced ones."""
        name = self._node(node)
        records = []
        for entry in self._simulation("`written`").entries():
            if entry.node == name and entry.kind == "persist":
                records.append(entry.fields)
            elif entry.node == name and entry.kind == "replace":
                records += entry.fields
        return deepcopy(records)

    def leaders(self, kind: str | None = None) -> tuple[str, ...]:
        """Return the current leaders: one node for each group of nodes that has a leader.

        `kind` is a key of the system's `leaders`, by default the first. If several nodes of a group claim to
        lead, the one with the highest rank, such as the newest term, is returned.
        """
        kinds = self._resolved.system.leaders
        if not kinds:
            raise UsageError(
                f"{self._resolved.system.name} declares no `leaders`; look into its nodes instead."
            )
        if kind is not None and kind not in kinds:
            raise UsageError(f"There is no leader of the kind {kind!r}; there is {', '.join(kinds)}.")
        kind = kind or next(iter(kinds))
        flag = getattr(kinds[kind], "flag", None)
        claiming = self._seen.leading()[kind]
        if flag is None or self._is_real:
            return claiming
        return tuple(node for node in claiming if node in self.up and getattr(self[node], flag))

    def _members(self, names: Names) -> tuple[str, ...]:
        """Return the nodes that some names of nodes, roles or groups stand for."""
        return members_named(names, self._sets)

    def _node(self, name: str) -> str:
        """Return the single node that a name stands for."""
        nodes = self._members([name])
        if len(nodes) > 1:
            raise UsageError(f"{name!r} is not one node; choose from {', '.join(nodes)}.")
        return nodes[0]

    def _faults_on(self) -> list[Occurrence]:
        return [fault for fault in self._faults if fault.phase is Phase.ON]
