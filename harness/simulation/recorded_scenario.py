"""Describes a run by its main steps between faults, and measures how closely another run follows them.

A harmless code change, such as one more random draw, gives a replay another schedule. The trace's digest then
shows only that something differs, while this list of steps, the scenario, shows what differs. It names steps
by their content, never by their position in the run or in a random stream. A run is cut into phases wherever
a fault begins or ends. A step is a node sending a message type to a peer or writing a record type, or the
start or end of an operation, fault or delayed message. For steady traffic, such as heartbeats, only the start
is a step.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct

from ..backends.sim.overrides import Address
from ..backends.sim.trace import performed
from ..support.typed_json import Count

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

START = "start"
NODE = ": "
"""Separator after the node's name in a node's step. Any other step happens once in a run."""
AGAIN, STEADY_OCCURRENCES = " #", 4
"""A repetition reads "n1: send vote to n2 #2". A step that occurs this often in a phase is steady traffic."""
OVERRIDDEN = " with a deviation"
"""Marks an overridden message in the steps that replay files store."""
MAX_STEPS = 200
"""Later steps are dropped. A shrunk run has a few dozen."""


class ScenarioEvent(Struct, frozen=True, array_like=True):
    """One step of a recorded run, such as "n1: send vote to n2", at `at` nanoseconds.

    `phase` names the part of the run that it is in. A new part begins whenever a fault begins or ends.
    """

    at: Count
    phase: str
    what: str


class Following(NamedTuple):
    """How closely a run repeated the steps and faults of the run that a replay file recorded."""

    times: Mapping[ScenarioEvent, int]
    """When each recorded step happened in this run, of those that did."""
    share: float
    """Share of the recorded steps that happened in order, or of the effects if the file has no steps."""
    missing: Sequence[str]
    """The faults and crash points that did not strike, and then the first step that did not happen."""
    struck: bool
    """Whether all faults and crash points struck."""


def scenario_of(case: RunSpec, outcome: SimulatedOutcome) -> tuple[ScenarioEvent, ...]:
    """Return the main steps of a traced run, such as "n1: send vote to n2", for its replay file."""
    happened = _happened(case, outcome)
    steps = []
    before: Mapping[str, int] = {}
    for phase, times in happened.items():
        for what, at in times.items():
            first = what.partition(AGAIN)[0]
            often = f"{first}{AGAIN}{STEADY_OCCURRENCES}"
            if often not in before and (what == first or often not in times):
                steps.append(ScenarioEvent(at, phase, what))
        before = times
    return tuple(steps[:MAX_STEPS])


def following(
    case: RunSpec, outcome: SimulatedOutcome, scenario: Sequence[ScenarioEvent], effects: Sequence[str]
) -> Following:
    """Return how closely a run repeated the recorded steps of a replay file.

    If the file has no steps, the run is compared with its kinds of effect, such as "send vote".
    """
    assert outcome.trace is not None
    happened = _happened(case, outcome)
    anywhere = {what: at for firsts in happened.values() for what, at in firsts.items() if NODE not in what}
    times = {}
    for event in scenario:
        time = happened.get(event.phase, {}).get(event.what, anywhere.get(event.what))
        if time is not None:
            times[event] = time
    if scenario:
        share = _in_order(times) / len(scenario)
        absent = [f'"{event.what}" after {event.phase}' for event in scenario if event not in times]
        # Faults that did not strike in the recorded run are not required.
        wanted = {event.phase for event in scenario}
    else:
        occurred = {name for _, name, _ in performed(outcome.trace.entries, outcome.notes)}
        absent = [f'"{effect}"' for effect in effects if effect not in occurred]
        share = 1 - len(absent) / max(1, len(effects))
        wanted = set(_strikes(case))
    spared = [name for name in _strikes(case) if name in wanted and name not in happened]
    missing = [*spared, *(name.replace(OVERRIDDEN, " with an override") for name in absent[:1])]
    return Following(times, share, missing, struck=not spared)


def has_succeeded(f: str, scenario: Sequence[ScenarioEvent]) -> bool:
    """Return whether an operation of this kind ended as ok in a scenario."""
    return any(step.what.endswith(f"({f}) ends as ok") for step in scenario)


def _in_order(times: Mapping[ScenarioEvent, int]) -> int:
    """Return the largest number of steps that happened in their recorded order."""
    ends: list[int] = []
    for _, time in sorted((step.at, time) for step, time in times.items()):
        place = bisect_right(ends, time)
        ends[place : place + 1] = [time]
    return len(ends)


def crash_name(number: int) -> str:
    """Return the name, such as "crash point 1", of the crash point with this index in a case.

    The part of the run that follows the crash has the same name.
    """
    return f"crash point {number + 1}"


def override_name(number: int) -> str:
    """Return the name under which a replay file's steps mention a message that the case delays or drops.

    `number` is the index of that message in the case's `overrides`.
    """
    return f"message {number + 1}{OVERRIDDEN}"


def _strikes(case: RunSpec) -> list[str]:
    return [*(fault.id for fault in case.plan.faults), *map(crash_name, range(len(case.crash_points)))]


def _happened(case: RunSpec, outcome: SimulatedOutcome) -> dict[str, dict[str, int]]:
    """Split a run into phases wherever a fault begins or ends, and return each phase's events and times."""
    edges = [(0, START, "")]
    for record in outcome.records:
        if record.began is not None:
            edges.append((record.began, record.id, f"{record.id} hits {', '.join(record.nodes)}"))
        if record.began is not None and record.ended is not None:
            edges.append((record.ended, f"the end of {record.id}", f"{record.id} ends"))
    for number, point in enumerate(case.crash_points):
        if point in outcome.struck:
            edges.append(
                (outcome.struck[point], crash_name(number), f"{crash_name(number)} hits {point.node}")
            )
    edges.sort(key=lambda edge: edge[0])
    phases = {name: {what: at} if what else {} for at, name, what in edges}
    starts = [at for at, _, _ in edges]
    counts: Counter[tuple[str, str]] = Counter()
    for time, what in sorted([*_of_nodes(case, outcome), *_of_clients(outcome)], key=lambda timed: timed[0]):
        # A fault's trigger happens at the same instant as the fault, and belongs to the previous phase.
        phase = edges[max(0, bisect_right(starts, time - 1) - 1)][1]
        counts[phase, what] = number = counts[phase, what] + 1
        if number <= STEADY_OCCURRENCES:
            phases[phase][what if number == 1 else f"{what}{AGAIN}{number}"] = time
    return phases


def _of_nodes(case: RunSpec, outcome: SimulatedOutcome) -> Iterator[tuple[int, str]]:
    """Yield, with their times, the nodes' sends and disk writes.

    For each message whose delay the case sets, also yield when it left and when it arrived.
    """
    assert outcome.trace is not None
    overridden = {override.message: override_name(number) for number, override in enumerate(case.overrides)}
    sent: Counter[tuple[str, str, str]] = Counter()
    under_way: dict[int, str] = {}
    for entry in outcome.trace.entries:
        if entry.kind in ("send", "persist", "replace"):
            for node, effect, _ in performed([entry], outcome.notes):
                peer = f" to {entry.peer}" if entry.peer in outcome.notes else ""
                yield entry.time, f"{node}{NODE}{effect}{peer}"
        if overridden and entry.kind in ("send", "request"):
            link = entry.node, entry.peer, entry.fields.get("type")
            if name := overridden.get(Address(*link, sent[link])):
                under_way[entry.message] = name
                yield entry.time, f"{name} leaves"
            sent[link] += 1
        elif entry.kind in ("receive", "answer") and entry.message in under_way:
            yield entry.time, f"{under_way[entry.message]} arrives"


def _of_clients(outcome: SimulatedOutcome) -> Iterator[tuple[int, str]]:
    """Yield when each operation began, and when and how it ended."""
    numbers = count(1)
    running = {}
    for line in outcome.lines:
        if line["type"] == "invoke":
            running[line["process"]] = name = f"operation {next(numbers)} ({line['f']})"
            yield line["time"], f"{name} begins"
        elif line["process"] in running:
            yield line["time"], f"{running.pop(line['process'])} ends as {line['type']}"
