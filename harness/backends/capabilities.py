"""Capabilities: those that faults require of backends, and those of systems, to ask for instead of kinds.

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


STEPS = "steps"
"""A system whose nodes can be built and stepped in this process, and so be simulated."""
OWN_FILES = "own-files"
"""Its nodes write ordinary files, so power cuts need the faulty disk, and its calls are crash points."""
OWN_CLIENT = "own-client"
"""An adapter talks to it, through a library whose errors we can't tell apart."""
BUILDS = "builds"
"""It can be run from another program or image, and be upgraded."""
FOREIGN = "foreign"
"""Its nodes are not written for our runtime, so a real run of it is searched and shrunk on real processes."""


def can(system: type, capability: str) -> bool:
    """Return whether a system has a capability. The attribute has a name that no user's system has."""
    return capability in getattr(system, "splitbrain_capabilities", (STEPS,))


def usual_backend(system: type) -> str:
    """Return where a system runs unless `--on` says otherwise. Only our own links work on loopback."""
    return LOCAL if can(system, STEPS) else NETNS


def backends_with(capabilities: Iterable[str]) -> tuple[str, ...]:
    """Return the backends that have all of these."""
    wanted = tuple(capabilities)
    return tuple(backend for backend in BACKENDS if all(backend in WHERE.get(name, ()) for name in wanted))
