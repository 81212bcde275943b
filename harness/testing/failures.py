"""The exceptions of `splitbrain.testing`. All are `AssertionError`s, so any test runner reports them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..errors import UsageError
from ..picklable import PicklableError
from ..report.card.of_conclusion import card_of_conclusion
from ..report.card.text import as_text
from ..store.stored_verdict import Conclusion
from ..support.terminal import plain

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.checkers.result import CheckResult

    from ..simulation.determinism import Divergence
    from ..steps import Step

UNBROKEN = 1_000
"""A width at which no sentence is broken, so that `pytest.raises` can match it."""


class SimulationFailure(PicklableError, AssertionError):  # noqa: N818  tests have failures, not errors
    """The base class of the failures of `simulate`, `replay`, `deploy` and a `Cluster`."""

    def __str__(self) -> str:
        return plain(super().__str__())  # it quotes nodes, and pytest prints it as it is


class ViolationFound(SimulationFailure):
    """A property was violated. The message describes the failing run, and names its replay file.

    `kinds` lists the codes of the violations, such as "LIN" for "not linearizable". `seed` is the seed of the
    failing run, or None after a replay. `narrative` describes the smallest failing run that was found, step
    by step. `path` is the file from which you can replay that run.
    """

    def __init__(
        self, text: str, *, kinds: tuple[str, ...], seed: int | None, narrative: str, path: Path
    ) -> None:
        super().__init__(text)
        self.kinds = kinds
        self.seed = seed
        self.narrative = narrative
        self.path = path


class NeverHappened(SimulationFailure):
    """Raised when something that a test waits for in a `Cluster` doesn't happen in time.

    The message lists possible causes, such as the active faults and the nodes that are down.
    """


class CallMisusedError(UsageError, NeverHappened):
    """A `Cluster.call` failed by a mistake of the test or its adapter.

    It is also a `NeverHappened`, because older tests expect that.
    """


class NotConsistent(PicklableError, AssertionError):  # noqa: N818  as above
    """A history does not have the consistency level that was asked for. `result` has the evidence."""

    def __init__(self, text: str, result: CheckResult) -> None:
        super().__init__(text)
        self.result = result


class NotLinearizable(NotConsistent):
    """No order of a history's operations explains what they returned."""


class NotDeterministic(SimulationFailure):
    """The same simulated run went differently the second time, so a failure could not be repeated.

    `divergence` is the first step in which the two runs differ. It is None if only their verdicts do.
    """

    def __init__(self, text: str, divergence: Divergence | None = None) -> None:
        super().__init__(text)
        self.divergence = divergence


class Inconclusive(SimulationFailure):
    """Nothing broke, but the runs prove nothing: no operation ever succeeded, or a check was not decided."""


class IdleStep(Inconclusive, UserWarning):
    """A warning that a step of a `Cluster` did nothing, so that the test shows less than it says.

    It is raised as an error if a fault never came, or if the only faults were rules that met no message.
    To fail the other tests too, run pytest with `-W error::splitbrain.testing.IdleStep`.
    """


def inconclusive(reason: str, step: Step) -> Inconclusive:
    """Return the failure of a test that proves nothing, with the text of an UNKNOWN verdict."""
    card = card_of_conclusion(Conclusion(reason=reason, steps=(replace(step, options=()),)))
    return Inconclusive(as_text(card, width=UNBROKEN, colour=False))
