"""`ClusterMachine`: a Hypothesis state machine that drives a `Cluster`.

Each argument of a rule is a plain value, so the steps that Hypothesis prints can be pasted into a test.
"""

from __future__ import annotations

import sys
import warnings
from contextlib import suppress
from typing import TYPE_CHECKING, Any, ClassVar

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule

from ..errors import UsageError
from .driving.faults import POWER_CUTS
from .failures import IdleStep

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .cluster import Cluster
    from .operations import Operation

USUAL_FAULTS = ("partition", "power-cut", "kill", "pause")
WAITS = st.sampled_from([0.1, 0.001, 0.01, 0, 1.0])
"""The seconds to wait after a step. After 1 ms a request has just arrived, and is not synced yet."""
TRIGGERS = st.sampled_from([None, "answer", "send", "persist"])
"""A fault begins at once, or right after its node next answers a client, sends a message, or writes."""
FAULT_SECONDS = st.sampled_from([0.01, 0.5, 2.0])
IDLE_WITHIN = 600.0
"""The seconds to wait for an idle client. That is longer than any client waits for an answer."""


def _drawn_from(choices: Callable[[ClusterMachine], st.SearchStrategy[Any]]) -> st.SearchStrategy[Any]:
    """Return a strategy that depends on the machine that is running."""
    return st.runner().flatmap(choices)


class ClusterMachine(RuleBasedStateMachine):
    """A state machine that sends operations to a cluster, injects faults, and lets time pass.

    Subclass it, and write `make_cluster`. Your own rules and invariants use `self.cluster`. The run is judged
    after the last step. `simulate` finds more bugs that depend on timing. A machine is for rules and
    invariants of your own, and for a failure that reads as a short program.

    `operations` is a strategy of one operation, such as `{"f": "write", "key": "x", "value": 1}`. By default
    the workload supplies them. `faults` names those that may hit a node. By default these are the
    partitions, power cuts, kills and pauses that the system tolerates.
    """

    operations: ClassVar[st.SearchStrategy[Mapping[str, Any]] | None] = None
    faults: ClassVar[Sequence[str] | None] = None
    _samples: ClassVar[Sequence[Mapping[str, Any]]]

    def __init__(self) -> None:
        super().__init__()
        self.cluster = self.make_cluster().start()
        self.invoked: list[Operation] = []
        """The operations that the rule `operate` has begun."""
        self._used: set[int] = set()
        """The indices of the sample operations that this example has taken."""
        self._earlier_error = sys.exception()
        """The exception that was being handled when the machine was made. It is no failure of a step."""
        if self.cluster.system.leaders:
            self.cluster.leader()

    def make_cluster(self) -> Cluster:
        """Return a new cluster that has not started, such as `Cluster("raft", nodes=3)`."""
        raise UsageError(f"{type(self).__name__} needs a method `make_cluster` that returns a `Cluster`.")

    @rule(
        operation=_drawn_from(lambda self: self._next_operation()),
        at=_drawn_from(lambda self: st.sampled_from(self.cluster.served)),
        wait=WAITS,
    )
    def operate(self, operation: Mapping[str, Any], at: str, wait: float) -> None:
        """Begin an operation at a node, and let some time pass."""
        self.cluster.run_until(lambda: at in self.cluster.idle, within=IDLE_WITHIN, what=f"a client of {at}")
        self.invoked.append(self.cluster.invoke(**operation, at=at))
        self.cluster.run(wait)

    @precondition(lambda self: self._possible_faults())
    @rule(
        fault=_drawn_from(lambda self: st.sampled_from(self._possible_faults())),
        node=_drawn_from(lambda self: st.sampled_from(self.cluster.nodes)),
        when=TRIGGERS,
        lasts=FAULT_SECONDS,
        wait=WAITS,
    )
    def inject(self, fault: str, node: str, when: str | None, lasts: float, wait: float) -> None:
        """Inject a fault at a node for `lasts` seconds, and then let `wait` seconds pass.

        The fault begins at once if `when` is None. Otherwise it begins right after the node next does what
        `when` names: "answer", "send" or "persist".
        """
        by_chance = {"keep": None} if fault in POWER_CUTS else {}  # a machine explores what may survive
        self.cluster.begin(fault, node, when=when, seconds=lasts, **by_chance)
        self.cluster.run(wait)

    def teardown(self) -> None:
        """Judge the run. Hypothesis also calls this while an exception from a step is propagating."""
        __tracebackhide__ = True
        if sys.exception() is self._earlier_error:
            with warnings.catch_warnings(), suppress(IdleStep):
                warnings.simplefilter("ignore", IdleStep)  # many steps that are drawn do nothing
                self.cluster.check()
        else:
            self.cluster.__exit__(*sys.exc_info())

    def _possible_faults(self) -> Sequence[str]:
        if self.faults is not None:
            return self.faults
        tolerated = self.cluster.system.tolerated()
        has_links = len(self.cluster.nodes) > 1
        return [fault for fault in USUAL_FAULTS if fault in tolerated and (has_links or fault != "partition")]

    def _next_operation(self) -> st.SearchStrategy[Mapping[str, Any]]:
        if self.operations is not None:
            return self.operations
        if "_samples" not in vars(type(self)):  # they take a run to make, so all examples share them
            type(self)._samples = self.cluster.sample_operations()  # noqa: SLF001  the class's own
        samples = self._samples

        def take(place: int) -> st.SearchStrategy[Mapping[str, Any]]:
            # Checkers rely on values that are written only once, so a used sample gives way to the next.
            unused = (later % len(samples) for later in range(place, place + len(samples)))
            place = next((later for later in unused if later not in self._used), place)
            self._used.add(place)
            return st.just(samples[place])

        return st.integers(0, len(samples) - 1).flatmap(take)  # after `map`, Hypothesis would print a call
