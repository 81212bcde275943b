"""The capabilities that faults require, and the backends that support each.

Support on a particular host depends on its kernel, tools and permissions, and is checked at deployment: the
agent prepares what the run's faults need, and refuses the run if it can't.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

LOCAL, NETNS, SSH, SIM = "local", "netns", "ssh", "sim"
BACKENDS = (LOCAL, NETNS, SSH, SIM)
"""The values of `--on`."""

WHERE: Mapping[str, tuple[str, ...]] = {
    "cut": BACKENDS,  # links
    "loss": BACKENDS,
    "delay": BACKENDS,
    "hold": BACKENDS,
    "duplicate": BACKENDS,
    "strike": BACKENDS,
    "reorder": (SIM,),  # TCP keeps the order
    "clocks": BACKENDS,
    "disks": BACKENDS,
    "full-disk": (LOCAL, NETNS, SSH),
    "files": (LOCAL, NETNS, SSH),  # a simulated disk has records only
}

NOT_EVERYWHERE = frozenset({"clocks", "disks", "full-disk"})
"""Capabilities that need a compiler or namespaces. Default faults of real runs avoid them."""


def backends_with(capabilities: Iterable[str]) -> tuple[str, ...]:
    """Return the backends that have all of these."""
    wanted = tuple(capabilities)
    return tuple(backend for backend in BACKENDS if all(backend in WHERE.get(name, ()) for name in wanted))
