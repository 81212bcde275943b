"""`run --leave-running`: keeps a cluster up after its last operation, until the user ends it.

The command stays in the foreground, so the cluster is cleaned up as after any run, whatever ends the command.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..backends.capabilities import NAMESPACES, has

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..backends.process_cluster import ProcessCluster
    from ..spec.run_spec import RunSpec

POLL = SECOND // 5


def hold(
    cluster: ProcessCluster,
    spec: RunSpec,
    *,
    say: Callable[[str], object],
    interrupted: Callable[[], bool],
    violation: Callable[[], str | None],
) -> None:
    """Tell the user how to reach the nodes, and keep the cluster running until an interrupt.

    Meanwhile `violation` is polled, and the first violation that it finds in the history is reported.
    """
    say("\n".join(_directions(cluster, spec)))
    found = None
    while cluster.placement.agents and not interrupted():
        cluster.poll(cluster.now() + POLL)  # this renews the hosts' leases
        if found is None and (found := violation()) is not None:
            say(f"The run has a violation: {found}")


def _directions(cluster: ProcessCluster, spec: RunSpec) -> Iterator[str]:
    yield "The run is over, and its nodes are left running:"
    for node, launch in cluster.launches.items():
        host = f" on {cluster.placement.homes[node]}" if spec.hosts else ""
        address = cluster.listening[node]
        state = f"listens at {address[0]}:{address[1]}" if address else "is down"
        folder = f", with its data in {launch['folder']}" if "folder" in launch else ""
        yield f"  {node}{host} {state}{folder}"
    if has(spec.on, NAMESPACES):
        yield (
            f"To enter their network: nsenter --target {os.getpid()} --net "
            "(without root, add --user --preserve-credentials)"
        )
    yield f"To stop them and get the verdict, press Ctrl-C, or run: kill {os.getpid()}"
