"""Finds out whether this machine, or a host of the nodes, is too busy for a silent system to be blamed.

The controller is splitbrain's own process, which drives the run. A stall is a time in which its loop did not
turn. There are two measurements, and each returns a sentence as its reason, or "" if all was well:

    Starvation   while the run waits for a system that doesn't serve: samples of processor, memory and disk,
                 here and on each host. `forget` begins it anew.
    Holdups      over the whole run: the controller's longest stall, and how long it waited for a core

A run uses both through `RealMachine`, which also has the troubles that the backend has noticed.
"""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from splitbrain.systems.contract import SECOND

from ..agent.load import Load, measure_load
from ..backends.troubles import Trouble
from ..judging.rules.thresholds import (
    BUSY_SHARE_WAITING,
    MAX_PRESSURE_PERCENT,
    MAX_STALL,
    MIN_SHARE_OF_A_CORE,
    STARVED_SHARE_WAITING,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..backends.troubles import Troubles
    from .loop import EventLoop

INTERVAL = SECOND
"""The time between two samples."""


@runtime_checkable
class HasHosts(Protocol):
    """A backend whose nodes may be on other machines."""

    def measure_hosts(self, measured: Callable[[str, Load, int], None]) -> None: ...


class Machine:
    """Reports whether the test machines were overloaded during a run.

    This base class is for simulated runs, which overload can't affect, and so never reports any.
    """

    def forget(self) -> None:
        """End the span that the samples so far are about, so that they can't excuse a later outage."""

    def measure(self, now: int) -> None:
        """Sample the machines' load, unless the last sample is very recent."""

    def troubles(self) -> tuple[Trouble, ...]:
        """Return all that has been wrong with the test set-up so far."""
        return ()

    def load(self) -> str:
        """Return a description of how a busy machine delayed splitbrain itself during the run, or ""."""
        return ""


class RealMachine(Machine):
    """Measures whether this machine or the nodes' hosts are overloaded during a real run.

    `phases` supplies the longest time for which the controller's event loop did not run.
    """

    def __init__(self, loop: EventLoop, of_cluster: Troubles) -> None:
        self._of_cluster = of_cluster
        self._loop = loop
        self._holdups = Holdups()
        self._overloads: list[Trouble] = []
        self._begin_span()

    def forget(self) -> None:
        self._overloads += self._overload()
        self._begin_span()

    def _begin_span(self) -> None:
        self._since = self._loop.backend.now()
        self._starvation = Starvation()
        self._starvation.include_hosts(self._loop.backend)
        self._holdups.add_stall(self._loop.longest_stall)
        self._loop.longest_stall = 0

    def measure(self, now: int) -> None:
        # Samples go by real time, so leave out the idle time that the run has skipped.
        self._starvation.measure(now - self._loop.interpreter.skipped)

    def troubles(self) -> tuple[Trouble, ...]:
        return (*self._of_cluster.so_far(), *self._overloads, *self._overload())

    def _overload(self) -> list[Trouble]:
        what = self._starvation.reason(self._loop.longest_stall)
        return (
            [Trouble(kind="overload", start=self._since, end=self._loop.backend.now(), what=what)]
            if what
            else []
        )

    def load(self) -> str:
        self._holdups.add_stall(self._loop.longest_stall)
        return self._holdups.reason()


class Starvation:
    """Samples the load of processors, memory and disks while a run waits for a system that doesn't serve.

    Times are nanoseconds.
    """

    def __init__(self) -> None:
        self._backend: HasHosts | None = None
        self._own_loads: list[Load] = []
        self._host_loads: dict[str, list[Load]] = defaultdict(list)
        self._host_stalls: dict[str, int] = defaultdict(int)
        self._measured = -INTERVAL
        self._holdups = Holdups()

    def include_hosts(self, backend: object) -> None:
        """Also measure on the hosts of a backend, if it has any."""
        if isinstance(backend, HasHosts):
            self._backend = backend

    def measure(self, now: int) -> None:
        """Sample the load of this machine and of the hosts, at most once in each `INTERVAL`."""
        if now < self._measured + INTERVAL:
            return
        self._measured = now
        self._own_loads.append(measure_load())
        if self._backend is not None:
            self._backend.measure_hosts(self._host_measured)

    def _host_measured(self, host: str, load: Load, answered_after: int) -> None:
        self._host_loads[host].append(load)
        self._host_stalls[host] = max(self._host_stalls[host], answered_after)

    def reason(self, longest_stall: int = 0) -> str:
        """Return a description of how this machine or a host was overloaded, or "" if none was.

        `longest_stall` is the longest time for which the controller's event loop did not run.
        """
        if longest_stall > MAX_STALL:
            return _describe_stall(longest_stall)
        # A scheduler favours a process that has slept, so a sample may get a core while others wait. So the
        # controller's own waiting is asked about too.
        if self._own_loads:
            shortage = _shortage(self._own_loads) or self._holdups.reason(STARVED_SHARE_WAITING)
            if shortage:
                return shortage + _own_part(self._own_loads)
        for host, loads in self._host_loads.items():
            if self._host_stalls[host] > MAX_STALL:
                return f"the host {host} did not answer for {self._host_stalls[host] / SECOND:.0f} s"
            if shortage := _shortage(loads):
                return f"on the host {host}, {shortage}{_own_part(loads)}"
        return ""


class Holdups:
    """Measures how much a busy machine has delayed the controller since this object was created.

    It only reads the scheduler's counters, so it doesn't slow the run down.
    """

    def __init__(self) -> None:
        self._before = _scheduled()
        self._longest_stall = 0

    def add_stall(self, nanoseconds: int) -> None:
        """Record that the controller's event loop did not run for `nanoseconds`."""
        self._longest_stall = max(self._longest_stall, nanoseconds)

    def reason(self, share: float = BUSY_SHARE_WAITING) -> str:
        """Return a description of how a busy machine has delayed the controller, or "" if it has not.

        A delay is reported if the event loop did not run for more than `MAX_STALL`. It is also reported if
        the controller waited for a core for more than a second, and for more than `share` of the time in
        which it was ready to run.
        """
        if self._longest_stall > MAX_STALL:
            return _describe_stall(self._longest_stall)
        worked, waited = (now - before for now, before in zip(_scheduled(), self._before, strict=True))
        if waited > max(SECOND, share * (worked + waited)):
            return f"splitbrain waited for a core for {waited / (worked + waited):.0%} of its working time"
        return ""


def _scheduled() -> tuple[int, int]:
    """Return the nanoseconds for which this thread has run, and has waited for a core, if Linux tells."""
    try:
        worked, waited, *_ = map(int, Path("/proc/thread-self/schedstat").read_bytes().split())
    except (OSError, ValueError):
        return 0, 0
    return worked, waited


def _describe_stall(nanoseconds: int) -> str:
    return f"splitbrain itself did not run for {nanoseconds / SECOND:.0f} s"


def _own_part(loads: Sequence[Load]) -> str:
    """Return a clause that says so if the run's own processes made most of a machine's load, or else ""."""
    own = median(load.own_threads for load in loads)
    ready = median(load.ready_threads for load in loads)
    if 2 * own <= ready:
        return ""
    share = f"{own:.0f} of the {max(own, ready):.0f} busy threads"
    return f"; the system may have caused that itself, since the run had {share}"


def _shortage(loads: Sequence[Load]) -> str:
    """Return a description of the shortage of processor, memory or disk that `loads` show, or ""."""
    if not loads:
        return ""
    share = median(load.share_of_core for load in loads)
    if share < MIN_SHARE_OF_A_CORE:
        return f"a process got only {share:.0%} of a core"
    pressures = {
        "memory": max(load.memory_pressure for load in loads),
        "a disk": max(load.disk_pressure for load in loads),
    }
    for resource, percent in pressures.items():
        if percent > MAX_PRESSURE_PERCENT:
            return f"all processes waited for {resource} {percent:.0f}% of the time"
    return ""
