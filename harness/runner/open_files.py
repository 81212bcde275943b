"""Sees to it that a real run can open the connections of all its clients and nodes, before it begins.

A connection that fails for our own lack of descriptors would look like a failure of the system.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..backends.capabilities import OWN_CLIENT, can
from ..errors import UsageError

if TYPE_CHECKING:
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

OTHER_FILES = 64
FOR_A_SESSION = 3
"""The open files that an adapter's session needs.

It has a socket to the controller, one to its server, and often one that is closing.
"""
FOR_A_NODE, FOR_A_LINK = 8, 3
"""The open files that a node needs for its pipes and logs, and that the proxy of a link needs.

A proxy has a listening port, and a connection to each end.
"""
HEADROOM = 4
"""The limit on open files is raised to this many times the estimated need, if that is possible.

Client libraries need further files for their pools and event loops.
"""


def make_room_for(spec: RunSpec, resolved: Resolved) -> None:
    """Raise this process's soft limit on open files, which its children inherit, as far as a run needs.

    Raises:
        UsageError: the hard limit is too low.
    """
    import resource

    nodes = len(spec.members)
    if can(resolved.system, OWN_CLIENT):
        connections = FOR_A_SESSION * spec.concurrency
    else:  # each of our clients may try every node. The proxies are in another process, or on the hosts
        links = 0 if spec.hosts else nodes * (nodes - 1)
        connections = max(spec.concurrency * len(resolved.served(spec)), FOR_A_LINK * links)
    needed = OTHER_FILES + FOR_A_NODE * nodes + connections
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in (HEADROOM * needed, max(hard, needed), needed):
        if soft == resource.RLIM_INFINITY or soft >= wanted:
            return
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
        except (ValueError, OSError):  # macOS grants less than its hard limit says
            continue
        return
    raise UsageError(
        f"This run may need {needed:,} open files, more than this machine allows; raise `ulimit -Hn`, "
        "or ask for less with --concurrency or --nodes."
    )
