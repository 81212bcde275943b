"""What faults ask of a backend beside starting, stopping and asking nodes, and which backends have it at all.

Whether a certain host has it as well (its kernel, its tools, our rights there) is found out when the nodes
are deployed there: the agent prepares what the run's faults will need, and refuses what it can't prepare.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

LOCAL, NETNS, SSH, SIM = "local", "netns", "ssh", "sim"
BACKENDS = (LOCAL, NETNS, SSH, SIM)
"""The words of `--on`."""

WHERE: Mapping[str, tuple[str, ...]] = {
    "cut": BACKENDS,  # links
    "loss": BACKENDS,
    "delay": BACKENDS,
    "hold": BACKENDS,
    "duplicate": BACKENDS,
    "reorder": (SIM,),  # TCP keeps the order
    "clocks": BACKENDS,
    "disks": BACKENDS,
    "full-disk": (LOCAL, NETNS, SSH),
    "files": (LOCAL, NETNS, SSH),  # a simulated disk has records only
}

NOT_EVERYWHERE = frozenset({"clocks", "disks", "full-disk"})
"""What takes a compiler, or namespaces. A real run for which nothing is said does without."""


def backends_with(capabilities: Iterable[str]) -> tuple[str, ...]:
    """Return the backends that have all of these."""
    wanted = tuple(capabilities)
    return tuple(each for each in BACKENDS if all(each in WHERE[capability] for capability in wanted))
