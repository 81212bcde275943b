"""Finds the steps of a scenario that did nothing, and warns of each at its line in the test."""

from __future__ import annotations

import sys
import warnings
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ..backends.base import Kill, Pause, PowerCut
from .failures import IdleStep

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..backends.incarnations import NodeRecord
    from ..faults.occurrence import Occurrence


class Place(NamedTuple):
    """A line of a test."""

    file: str
    line: int
    module: str

    @classmethod
    def of_caller(cls) -> Place:
        """Return the line of the test that has called into this package."""
        frame = sys._getframe(1)  # noqa: SLF001  documented, and far cheaper than `inspect.stack`
        while frame.f_back and frame.f_globals.get("__name__", "").startswith(f"{__package__}."):
            frame = frame.f_back
        return cls(frame.f_code.co_filename, frame.f_lineno, frame.f_globals.get("__name__", ""))

    def warn(self, sentence: str) -> None:
        """Give an `IdleStep` warning at this line of the test.

        The text names the line too, since a warning that is raised as an error shows no other location.
        """
        __tracebackhide__ = True
        text = f"{sentence} ({self.file}, line {self.line})"
        warnings.warn_explicit(text, IdleStep, self.file, self.line, self.module)


class Steps:
    """Collects the steps of a test that may have no effect, so that the test can be warned of them.

    An example is a kill of a node that is down.
    """

    def __init__(self) -> None:
        self._steps: list[tuple[Place, Callable[[], str]]] = []

    def watch(self, why_idle: Callable[[], str]) -> None:
        """Register the test's current step, to be checked after the run for whether it had any effect.

        `why_idle` is called then. It returns the text of a warning if the step did nothing, and otherwise "".
        """
        self._steps.append((Place.of_caller(), why_idle))

    def idle(self) -> list[tuple[Place, str]]:
        """Return each step that did nothing, with a sentence on why. A line in a loop is listed once."""
        found = {place: sentence for place, why_idle in self._steps if (sentence := why_idle())}
        return list(found.items())

    def are_all_idle(self) -> bool:
        """Return whether none of the steps did anything."""
        return all(why_idle() for _, why_idle in self._steps)


def why_fault_never_came(fault: Occurrence) -> str:
    """Return why a fault did not begin at its trigger, or failed with an error. Otherwise return ""."""
    name = fault.entry.fault
    trigger = fault.entry.when
    if fault.began is not None and fault.took_effect is False and fault.error:
        return f"The fault {name} had no effect. {fault.error}"
    if trigger is None or not (fault.began is None or fault.injection is None):
        return ""
    if fault.triggered is not None:
        return f"The fault {name} did not begin at its trigger. {fault.error or ''}".rstrip()
    return f"The trigger {trigger.effect!r} of the fault {name} never fired."


def why_fault_was_idle(
    fault: Occurrence, down: frozenset[str], nodes: Mapping[str, NodeRecord], *, is_real: bool
) -> str:
    """Return why a fault did nothing, or "". `down` are the nodes that were down when the test began it."""
    name = fault.entry.fault
    trigger = fault.entry.when
    if fault.began is None or fault.injection is None:
        return ""
    if fault.fault.stops_nodes:
        only_stops = all(isinstance(action, Kill | Pause | PowerCut) for action in fault.injection.begin)
        missed = [node for node in fault.nodes if node in down] if only_stops and trigger is None else []
    elif all(node in down and not _has_started(nodes[node], fault) for node in fault.nodes):
        missed = list(fault.nodes)
    else:
        missed = []
    if missed:
        return f"The fault {name} did nothing to {' and '.join(missed)}, which was down."
    # A simulated fault can't fail to work. A real one may have worked, but ended before that was seen.
    if is_real and fault.took_effect is False:
        return f"The fault {name} was not seen to have an effect."
    return ""


def _has_started(node: NodeRecord, fault: Occurrence) -> bool:
    """Return whether a node that was down has started before a fault ended."""
    planned = round(fault.entry.instant * SECOND)
    return any(
        incarnation.started >= planned and incarnation.started < (fault.ended or incarnation.end)
        for incarnation in node.lives
    )
