"""Chooses the client thread for each operation of a scenario, whether it is real or simulated.

The threads that are tied to one node, and ask no other, come first, and are dealt out in turn: with three
nodes and two clients each, threads 0 and 3 are tied to the first node, and threads 6 to 11 to none.
`script.py` makes their clients.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..spec.run_spec import RunSpec
    from .interpreter import Interpreter


class ScenarioClients:
    """Chooses the client thread for each operation that a test sends.

    `served` are the nodes that take operations. `known_nodes` has the nodes that a thread's client may ask.
    It is filled as the test goes on, and each client reads it when it is first used.
    """

    def __init__(
        self,
        spec: RunSpec,
        served: Sequence[str],
        interpreter: Interpreter,
        known_nodes: dict[str, tuple[str, ...]],
    ) -> None:
        self._concurrency = spec.concurrency
        self._tied_threads = spec.tied_threads or 0
        self._served = served
        self._interpreter = interpreter
        self._known_nodes = known_nodes
        self._used: set[int] = set()

    def take(self, nodes: Sequence[str]) -> int:
        """Return an idle client thread that sends only to `nodes`, or to any node if `nodes` is empty.

        Raises:
            UsageError: all such threads are busy.
        """
        node = nodes[0] if nodes else None
        threads = self._free_threads_knowing(nodes) if len(nodes) > 1 else self.free_threads(node)
        if not threads:
            raise UsageError(
                f"All clients{f' of {node}' if node else ''} have an open operation; wait for one of them, "
                "or give the cluster more `clients`."
            )
        if len(nodes) > 1:
            self._known_nodes[str(threads[0])] = tuple(nodes)
        self._used.add(threads[0])
        return threads[0]

    def take_untied(self, node: str) -> int:
        """Return an idle client thread that may send to any node, if possible one that begins with `node`.

        Raises:
            UsageError: all such threads are busy.
        """
        nearest = (
            thread for thread in self.free_threads(None) if self._served[thread % len(self._served)] == node
        )
        thread = next(nearest, None)
        return self.take(()) if thread is None else thread

    def free_threads(self, node: str | None) -> list[int]:
        """Return the idle threads that ask only `node`, or for None those that may ask any node."""
        return [thread for thread in self._idle_threads(node) if str(thread) not in self._known_nodes]

    def _free_threads_knowing(self, nodes: Sequence[str]) -> list[int]:
        """Return the idle threads whose clients can be restricted to send only to `nodes`.

        Threads that already have that restriction come first. The first node's unused threads follow.
        """
        idle = self._idle_threads(nodes[0])
        knowing = [thread for thread in idle if self._known_nodes.get(str(thread)) == tuple(nodes)]
        return knowing + [thread for thread in idle if thread not in self._used]

    def _idle_threads(self, node: str | None) -> list[int]:
        if node is None:
            threads = range(self._tied_threads, self._concurrency)
        else:
            threads = range(self._served.index(node), self._tied_threads, len(self._served))
        busy = {operation.process % self._concurrency for operation in self._interpreter.open_operations}
        return [thread for thread in threads if thread not in busy]
