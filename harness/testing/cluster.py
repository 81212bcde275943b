"""`Cluster`: a simulated cluster that a test drives step by step.

This module reads its options. Its methods are in `driving/`, one module for each job, in classes that each
extend the previous one: `Lifecycle`, `Inspection`, `Waiting`, `Messages`, `Faults` and `Clients`.

The options become a *case*, the description of a simulated run, which has no operations or faults yet. Each
step of the test is added to that case, so that the run can be repeated without the test.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ..errors import UsageError
from ..plugins import registry
from ..runner.prepare import named_bugs, prepare
from ..simulation.driven_run import empty_case
from ..spec.keywords import run_options
from ..spec.resolve import resolve
from .driving.clients import Clients
from .operations import Names, listed
from .session_defaults import first_seed
from .simulating import named, subject_of

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from splitbrain.systems.contract import BaseNode, Client
    from splitbrain.systems.system import System

    from ..workloads.base import Workload

CLIENTS_PER_NODE = 8


class Cluster(Clients):
    """A simulated cluster that a test drives step by step. Use it in a `with` statement.

    Time passes only while the test runs the cluster or waits. A message takes 1 ms, and a sync 0.5 ms. When
    the block ends, open operations run to their end. Then all faults end, the system must serve again,
    and what was written is read back. A violation raises `ViolationFound`. Any exception in the block also
    leaves the run and its page. A step that did nothing gives the warning `IdleStep`.

    Within the block the system need not serve, since a scenario may ask only nodes that have to refuse. Use
    `call` or `run_until` for what must succeed.

    Args:
        tested: a system, a node class or a name, as for `simulate`.
        nodes: how many, or how many of each role: `{"acceptor": 5}`. By default the system's usual size.
        workload: the workload whose model judges the answers; by default the system's first.
        bugs: seeded bugs of the system. They change nothing but its code.
        settings: node settings that override the system's own.
        seed: for the nodes' random choices; by default that of `--splitbrain-seed`, or 0.
        operation_timeout: seconds after which a client gives up; by default the system's own, or 1.
        clients: how many operations can be open at each node.
        recovers: False if the test means to leave the cluster broken. Nothing is then read back.
        client: of a bare node class.
        directory: where a failure is kept; by default that of `--splitbrain-replays`, or a temporary one.

    Raises:
        UsageError: the arguments don't fit together.
    """

    def __init__(
        self,
        tested: type[System | BaseNode] | str,
        *,
        nodes: int | str | Mapping[str, int] | None = None,
        workload: str | type[Workload] | None = None,
        bugs: Names = (),
        settings: Mapping[str, Any] | None = None,
        seed: int | None = None,
        operation_timeout: float | str | None = None,
        clients: int = CLIENTS_PER_NODE,
        recovers: bool = True,
        client: type[Client] | None = None,
        directory: Path | str | None = None,
    ) -> None:
        __tracebackhide__ = True
        subject = subject_of(tested, client)
        if clients < 1:
            raise UsageError(f"`clients` must be a whole number above 0, not {clients!r}.")
        workloads, lent_workloads = named("workloads", [] if workload is None else [workload])
        # The test's own classes. A case names classes by text, so they are lent to the registry while it is
        # read.
        lent = {**subject.lent, **lent_workloads}
        asked: dict[str, Any] = {
            "on": "sim",
            "faults": [],
            "nodes": nodes,
            "workload": next(iter(workloads), None),
            "settings": settings,
            "seed": first_seed() if seed is None else seed,
            "operation_timeout": operation_timeout,
        }
        with registry.lending(lent):
            # The bugs are added afterwards. `prepare` would also apply the cluster size and the settings
            # that a bug prefers, and so change the scenario.
            spec = prepare(run_options(subject.name, asked)).spec
            spec = replace(spec, bugs=tuple(bug.name for bug in named_bugs(subject.system, listed(bugs))))
            resolved = resolve(spec)
        super().__init__(empty_case(spec, resolved, clients, recovers=recovers), resolved, lent, directory)
