"""Says what each backend, system and node class can do, so that other code need not test for their types.

Nodes declare their capabilities in `systems/external.py`. Support on a particular host depends on its kernel,
tools and permissions, and is checked at deployment: the agent prepares what the run's faults need, and
refuses the run if it can't.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from splitbrain.systems.system import System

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
    "messages": (NETNS,),  # the controller sees each one before it goes on
    "reorder": BACKENDS,
    "clocks": BACKENDS,
    "disks": BACKENDS,
    "full-disk": (LOCAL, NETNS, SSH),
    "files": (LOCAL, NETNS, SSH),  # a simulated disk has records only
    "single-steps": (SIM,),  # a test chooses one timer, message or write
}


NAMESPACES = "namespaces"
"""A backend that gives the nodes a private network. It needs root, of a user namespace at least."""
SEPARATE_HOSTS = "separate-hosts"
"""A backend on which each node has its own network stack, which a firewall can cut off from the others."""
REMOTE = "remote"
"""A backend whose hosts are named by the user, so that nothing is known of them before a run."""

TRAITS: Mapping[str, tuple[str, ...]] = {
    LOCAL: (),
    NETNS: (NAMESPACES, SEPARATE_HOSTS),
    SSH: (REMOTE, SEPARATE_HOSTS),
    SIM: (SEPARATE_HOSTS,),
}

STEPS = "steps"
"""A system whose nodes can be built and stepped in this process, and so be simulated."""
OWN_FILES = "own-files"
"""A system whose nodes write ordinary files.

Its power cuts need splitbrain's FUSE disk, and its calls on that disk are crash points.
"""
OWN_CLIENT = "own-client"
"""A system that an adapter talks to, through a client library whose errors splitbrain can't tell apart."""
BUILDS = "builds"
"""A system that can be run from another program or image, and can be upgraded."""
FOREIGN = "foreign"
"""A system whose nodes are not written for splitbrain's node runtime.

A real run of it is therefore searched and shrunk on real processes.
"""
RUNNING_SYSTEM = "attached"
"""A system that is running already, and is known only by its endpoints (`running/`)."""


ONE_WORKLOAD = "one-workload"
"""A system that lists many workloads, but was written for one, and for a certain size and rate."""
SUPERVISED = "supervised"
"""A system whose settings, such as `args` and `latency`, are meant for the code that runs its program."""
UNDESCRIBED = "undescribed"
"""A system that doesn't say which faults it tolerates, and whose nodes must be named n0, n1 and so on."""

MAELSTROM = "maelstrom"
"""A workload of Maelstrom, which brings its own client."""
CONVERGES = "converges"
"""A workload that ends with a read of every node, when all have to agree."""


def has(backend: str, trait: str) -> bool:
    """Return whether `TRAITS` lists a trait, such as `REMOTE`, for a backend. An unknown backend has none."""
    return trait in TRAITS.get(backend, ())


def is_simulated(backend: str) -> bool:
    """Return whether a backend is the simulator, whose runs are deterministic and use no real time."""
    return backend == SIM


def can(system: type, capability: str) -> bool:
    """Return whether a system or node class lists a capability in its `splitbrain_capabilities`.

    That name is chosen not to clash with the attributes of users' classes. The default is `STEPS` alone.
    """
    return capability in getattr(system, "splitbrain_capabilities", (STEPS,))


def any_can(nodes: Iterable[type], capability: str) -> bool:
    return any(can(node, capability) for node in nodes)


def is_adapter(system: type) -> bool:
    """Return whether a system is an adapter of real servers, a subclass of `Servers`."""
    return can(system, OWN_CLIENT)


def check_simulable(
    system: type[System], advice: str = "`run` and `explore` test this system without `--on sim`."
) -> None:
    """Raise `UsageError`, with advice, if the system consists of servers, which can't be simulated."""
    if not can(system, STEPS):
        raise UsageError(f"{system.name} is a real server, which can't be simulated. {advice}")


def usual_backend(system: type) -> str:
    """Return the backend on which a system runs unless `--on` says otherwise.

    That is `local` for nodes whose messages splitbrain carries. Others need `netns` for network faults to
    work.
    """
    return LOCAL if can(system, STEPS) else NETNS


def backends_with(capabilities: Iterable[str]) -> tuple[str, ...]:
    """Return the backends that have all of the given capabilities."""
    wanted = tuple(capabilities)
    return tuple(backend for backend in BACKENDS if all(backend in WHERE.get(name, ()) for name in wanted))
