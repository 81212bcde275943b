"""Builds the scenarios of a sweep. Here a scenario is an operation, its set-up calls, and its messages.

Each starting state that `survey.py` has chosen gives one scenario. Its steps are the messages that came in
most repeats of the operation. A call may send a write that no scenario of its operation has, because the
write comes only on some calls, or only on a cluster's first. Such a call adds its own steps.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING

from ..backends.base import CLIENTS
from .aims import ScenarioStep, steps_of
from .baseline import FROM_SECOND_NODE, REPEATS, Purpose

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .baseline import BaselineCall
    from .grid import TrialOutline
    from .survey import Way

MOST_CALLS_LISTED = 2
"""A scenario's title lists up to this many calls of one operation in a row. More become "3 times post"."""


@dataclass(eq=False)
class OperationInState:
    """An operation in one starting state, with the messages at which a sweep injects faults.

    `calls` are the calls without faults from which those messages were learned.
    """

    way: TrialOutline
    calls: Sequence[BaselineCall]
    steps: list[ScenarioStep]
    is_at_limit: bool = False
    title: str = ""
    repeated: list[ScenarioStep] = field(default_factory=list)
    """The steps that get all their faults in an earlier scenario, which sends the same requests."""

    @property
    def writes(self) -> bool:
        """Whether any request of the operation may change data.

        The client's request to a service that sends requests of its own doesn't count. One that the client
        sends directly to a database does.
        """
        services = {step.point.asker for step in self.steps}
        return any(
            step.expected.may_write and (step.point.asker != CLIENTS or step.point.asked not in services)
            for step in self.steps
        )

    @property
    def is_library(self) -> bool:
        """Whether our client sends several requests for one operation, as a client library does."""
        return any(sum(message.asker == CLIENTS for message in call.messages) > 1 for call in self.calls)

    @property
    def lease(self) -> float:
        """The seconds of the longest lock that the operation was seen to take."""
        caused = (one for call in self.calls for one in filter(call.may_cause, call.messages))
        return max((message.lease for message in caused), default=0.0)

    def checks_before(self, step: ScenarioStep) -> bool:
        """Return whether the operation reads a table or key before it uses it again at `step`.

        Most races have this pattern of check, then act.
        """
        read: set[str] = set()
        for message in self.calls[0].awaited:
            if message.kind == step.point.kind and not read.isdisjoint(message.touches):
                return True
            if not message.may_write:
                read.update(message.touches)
        return False

    def named_steps(self) -> Iterator[tuple[str, ScenarioStep]]:
        """Yield each step with its name in the results table. `#2` marks the second with the same request."""
        counts: Counter[str] = Counter()
        for step in self.steps:
            name = str(step.point.kind)
            counts[name] += 1
            yield name if counts[name] == 1 else f"{name} #{counts[name]}", step


def scenarios_of(ways: Sequence[Way], made: Sequence[BaselineCall]) -> list[OperationInState]:
    """Return an `OperationInState` for each operation and starting state in `ways`, those that write first.

    `made` are the calls of both runs without faults, from which each scenario's messages are learned.
    """
    repeats = [call for call in made if call.purpose is Purpose.REPEAT]
    scenarios: list[OperationInState] = []
    for place, (way, limit) in enumerate(ways):
        calls = repeats[place * REPEATS : (place + 1) * REPEATS]
        is_at_limit = limit is not None and all(call.result == limit.result for call in calls)
        scenario = OperationInState(way, calls, steps_of(calls), is_at_limit)
        if is_at_limit or not any(_are_alike(scenario, other) for other in scenarios):
            scenarios.append(scenario)
    for call in sorted(made, key=lambda call: (call.purpose is Purpose.FIRST, len(call.way.before))):
        if call.purpose not in (Purpose.OWN_KEY, Purpose.CONTROL):
            _add_rare_steps(call, scenarios)
    scenarios.sort(key=lambda scenario: not scenario.writes)
    titles: Counter[str] = Counter()
    for place, scenario in enumerate(scenarios):
        _mark_occasional(scenario, made)
        scenario.repeated = _repeated(scenario, scenarios[:place])
        title = _title(scenario.way)
        titles[title] += 1
        scenario.title = title if titles[title] == 1 else f"{title} (with other values, {titles[title]})"
    return scenarios


def _are_alike(one: OperationInState, other: OperationInState) -> bool:
    return (one.way.operation, one.calls[0].result, one.steps) == (
        other.way.operation,
        other.calls[0].result,
        other.steps,
    )


def _add_rare_steps(call: BaselineCall, scenarios: list[OperationInState]) -> None:
    """Add a call's messages as targets for faults, if it sent a write that the operation's usual calls lack.

    They are added to the scenario for the state in which the call began, which is created if necessary.
    """
    own = [scenario for scenario in scenarios if scenario.way.operation == call.name]
    swept = {step.point.kind for scenario in own for step in scenario.steps if step.expected.may_write}
    if not any(
        message.names_key or (call.may_await(message) and not call.rest.has(message))
        for message in call.messages
        if message.may_write and message.kind not in swept and call.may_cause(message)
    ):
        return
    scenario = next((scenario for scenario in own if _state(scenario.way) == _state(call.way)), None)
    if scenario is None:
        scenarios.append(scenario := OperationInState(call.way, [call], []))
    usual = own[0].steps if call.purpose is Purpose.FIRST else scenario.steps
    known = {step.kind for step in usual}
    keyed = {one.kind for one in call.messages if one.names_key}
    scenario.steps += [
        step
        for step in steps_of([call])
        if step.kind not in known and (step.is_awaited or step.point.kind in keyed)
    ]


def _mark_occasional(scenario: OperationInState, made: Sequence[BaselineCall]) -> None:
    if scenario.way.is_first:
        return
    alike = (call for call in made if _state(call.way)[:2] == _state(scenario.way)[:2])
    sent = [{message.kind for message in call.messages} for call in alike]
    scenario.steps = [
        step._replace(is_occasional=step.is_awaited and any(step.point.kind not in own for own in sent))
        for step in scenario.steps
    ]


def _state(way: TrialOutline) -> tuple[object, ...]:
    return way.operation, way.before, way.nodes, way.is_first


def _repeated(scenario: OperationInState, earlier: Sequence[OperationInState]) -> list[ScenarioStep]:
    """Return the steps of a scenario that an earlier scenario of the same operation already covers.

    No step counts as covered if the scenario is the last call to succeed before a limit, such as taking the
    last seat. Nor does any if the scenario writes, and no earlier one has the same set of requests.
    """
    own = [other for other in earlier if other.way.operation == scenario.way.operation]
    requests = Counter(step.point.kind for step in scenario.steps)
    is_variation = any(Counter(step.point.kind for step in other.steps) == requests for other in own)
    if scenario.is_at_limit or (scenario.writes and not is_variation):
        return []
    known = {step.kind for other in own for step in other.steps}
    return [step for step in scenario.steps if step.kind in known]


def _title(way: TrialOutline) -> str:
    title = way.operation
    before = []
    for name, calls in groupby(way.before):
        count = len(list(calls))
        before += [name] * count if count <= MOST_CALLS_LISTED else [f"{count} times {name}"]
    if before:
        title += f" after {', '.join(before)}"
    if way.nodes == FROM_SECOND_NODE:
        title += " on the second node"
    return f"{title}, on a new cluster" if way.is_first else title
