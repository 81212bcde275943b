"""The messages between a test and the child process that runs its real cluster, as pickles over two pipes.

The test sends an `Order`, and then numbered requests: a step of `spec/scenario.py`, or one of the classes
here. The child process (the runner) gives each an `Answer`, and never speaks unasked, so a test that sleeps
can't block it. Its last message is an `End`, which also stands for the answer to any open request.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ...faults.actions import Ask
from ...faults.base import Injection

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ...backends.base import Action
    from ...faults.evidence import Observation
    from ...faults.occurrence import Occurrence, Phase
    from ...faults.plan import PlannedFault
    from ...picklable import PicklableError
    from ...spec.run_spec import RunSpec
    from .patches import Description
    from .set_up import SetUp


class Order(NamedTuple):
    """The test's first message to the child process that runs its cluster: which run to start.

    `listeners` has, by node, the descriptor of a socket to forward (`forwarding.py`).
    """

    spec: RunSpec
    set_up: SetUp
    store: Path
    listeners: Mapping[str, int]
    classes: Description
    """A snapshot of the run's classes in the test's process, to detect patches (`patches.py`)."""


class Look(NamedTuple):
    """A test's request for the state of its real cluster, sent to the process that runs the cluster.

    It is answered when something happens, or after `wait` nanoseconds.
    """

    wait: int = 0


class Begin(NamedTuple):
    """A request to begin a fault. Without `seconds`, the fault lasts until it is ended."""

    entry: PlannedFault
    seconds: float | None


class FreeThreads(NamedTuple):
    """A request for the idle client threads that are tied to `node`, or with None those tied to no node."""

    node: str | None


class Address(NamedTuple):
    """A request for the address at which a node takes clients."""

    node: str


class AnswersOfLeads(NamedTuple):
    """A request for what an adapter's method `leads` last did at each node."""


class Finish(NamedTuple):
    """The request that a test sends after its last step, to have the run ended and judged.

    With `closes`, all faults are ended first, and the system has to serve again.
    """

    closes: bool


class FaultNews(NamedTuple):
    """The state of a fault (`Occurrence`) as it is sent to the test, without anything that can't be pickled.

    `actions` are those that began the fault, or None until it has begun.
    """

    entry: PlannedFault
    phase: Phase
    triggered: str | None
    began: int | None
    ended: int | None
    cleared: int | None
    took_effect: bool | None
    error: str | None
    observations: list[Observation]
    nodes: tuple[str, ...]
    actions: tuple[Action, ...] | None

    @classmethod
    def of(cls, fault: Occurrence) -> FaultNews:
        """Return the picklable state of a fault in the process that runs the cluster."""
        actions = None
        if fault.injection is not None:
            actions = tuple(action for action in fault.injection.begin if not isinstance(action, Ask))
        return cls(
            entry=fault.entry,
            phase=fault.phase,
            triggered=fault.triggered,
            began=fault.began,
            ended=fault.ended,
            cleared=fault.cleared,
            took_effect=fault.took_effect,
            error=fault.error,
            observations=[seen for seen in fault.observations if not isinstance(seen.action, Ask)],
            nodes=fault.nodes,
            actions=actions,
        )

    def update(self, fault: Occurrence) -> None:
        """Bring the test's copy of the fault up to date."""
        fault.entry = self.entry
        fault.phase = self.phase
        fault.triggered = self.triggered
        fault.began = self.began
        fault.ended = self.ended
        fault.cleared = self.cleared
        fault.took_effect = self.took_effect
        fault.error = self.error
        fault.observations = self.observations
        if self.actions is not None:
            fault.injection = Injection(self.nodes, self.actions, ())


class News(NamedTuple):
    """The state of a real run, sent with each answer.

    `lines` are new history lines, and `faults` are by ID.
    """

    now: int
    lines: Sequence[Mapping[str, Any]]
    faults: Mapping[str, FaultNews]
    leading: Mapping[str, tuple[str, ...]]
    down: frozenset[str]
    is_arming: bool


class Started(NamedTuple):
    """The reply once a real cluster has started.

    `needs` are the capabilities that its hosts are prepared for, and `lacks` says why others are missing.
    """

    needs: frozenset[str]
    lacks: Mapping[str, str]


class Answer(NamedTuple):
    """The reply of the process that runs a real cluster to the test's request with this `number`.

    If the request raised a `UsageError`, `refusal` is its text.
    """

    number: int
    news: News
    result: Any = None
    refusal: str = ""


class End(NamedTuple):
    """The last message to a test from the process that runs its real cluster.

    Either the run was judged and is stored in `folder`, or the harness raised `error`. `news` has the final
    state of the faults, and the remaining history lines of the test's own operations.
    """

    folder: Path | None = None
    news: News | None = None
    error: PicklableError | None = None
