"""Checks that an external program follows the lockstep protocol, by which the simulator drives it.

In that protocol the program gets one event at a time, and answers with its effects. Whether the distributed
system that the program implements is correct is not checked here, but by `splitbrain explore`.

A few runs are simulated, and the events that each process gets are recorded. Those events are then sent to
new processes: unchanged, with an unknown field, and as a restart with a torn record.
"""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import BaseNode, Effect, Json, Persist, Replace
from splitbrain.systems.external import OWN_PROCESS, ExternalError
from splitbrain.systems.json_text import encode, parse
from splitbrain.systems.lockstep import Lockstep

from ..backends.capabilities import any_can
from ..backends.external_nodes import prepare_nodes
from ..backends.sim.watchdog import step_limit
from ..errors import HarnessError, UsageError
from ..simulation.simulate import simulate
from .generate.cases import draw
from .generate.space import Limits, Space, open_space

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from splitbrain.systems.lockstep.process import Process


RUNS = 6
REPEATED = 4
"""How many of the recorded processes are run again for the checks. Those with the most steps are chosen."""

SHOWN = 300
"""The most characters of an event or effect that an error message shows."""

HELLO = "starts and answers hello"
EFFECTS = "answers every event with valid effects"
SERVES = "serves clients"
DETERMINISTIC = "answers the same events with the same effects"
FORGETS = "forgets everything at start, if it is reusable"
UNKNOWN_FIELDS = "ignores fields that it doesn't know"
RESTARTS = "restarts from its records, with a torn one"
EXITS = "exits at the end of its input"
RULES = (HELLO, EFFECTS, SERVES, DETERMINISTIC, FORGETS, UNKNOWN_FIELDS, RESTARTS, EXITS)


class Result(NamedTuple):
    """Whether a program kept one rule of the lockstep protocol, and if not, why.

    `held` is None if the rule was not checked.
    """

    rule: str
    held: bool | None
    reason: str = ""


@dataclass(eq=False)
class _Incarnation:
    """The events that one node got between its start and its end, and its answers."""

    program: type[Lockstep]
    events: list[dict[str, Json]] = field(default_factory=list)
    answers: list[list[Effect]] = field(default_factory=list)


class _BrokenError(Exception):
    """The program has broken a rule of the lockstep protocol."""


def check_conformance(system: str, runs: int = RUNS) -> list[Result]:
    """Test whether a program keeps the rules of the lockstep protocol, and return a result for each rule.

    Raises:
        UsageError: the system can't be loaded, or has no lockstep program.
    """
    space = open_space(system, (), Limits())
    classes = next(iter(space.resolved.values())).classes.values()
    if not any_can(classes, OWN_PROCESS):
        raise UsageError(f"{system} has no lockstep program; name one as ./program:lockstep.")
    results = {result.rule: result for result in _results(space, list(classes), runs)}
    return [results.get(rule, Result(rule, None, "an earlier rule failed")) for rule in RULES]


def _results(space: Space, classes: Sequence[type[BaseNode]], runs: int) -> Iterator[Result]:
    incarnations: list[_Incarnation] = []
    served: list[bool] = []
    for rule, check in (
        (HELLO, lambda: prepare_nodes(classes)),
        (EFFECTS, lambda: served.extend(_record(space, seed, incarnations) for seed in range(runs))),
    ):
        yield (result := _checked(rule, check))
        if not result.held:
            return
    yield Result(SERVES, any(served), "" if any(served) else f"no operation succeeded in {runs} runs")
    incarnations.sort(key=lambda incarnation: len(incarnation.events), reverse=True)
    # Every program takes part, however few steps its role takes.
    longest = [*{incarnation.program: incarnation for incarnation in reversed(incarnations)}.values()]
    others = [incarnation for incarnation in incarnations if incarnation not in longest]
    repeated = longest + others[: REPEATED - 1]
    for rule, check_one, chosen in (
        (DETERMINISTIC, _deterministic, repeated),
        (FORGETS, _forgets, repeated),
        (UNKNOWN_FIELDS, _ignores_unknown_fields, longest),
    ):
        yield (result := _checked(rule, partial(_each, check_one, chosen)))
        if not result.held:
            break
    if any(map(_records, longest)):
        yield _checked(RESTARTS, lambda: _each(_restarts, longest))
    else:
        yield Result(RESTARTS, None, "it persisted nothing")
    yield _checked(EXITS, lambda: _each(_exits, longest))


def _checked(rule: str, check: Callable[[], object]) -> Result:
    try:
        check()
    except (_BrokenError, ExternalError, HarnessError, UsageError) as error:
        return Result(rule, held=False, reason="\n".join([str(error), *getattr(error, "__notes__", ())]))
    return Result(rule, held=True)


def _record(space: Space, seed: int, incarnations: list[_Incarnation]) -> bool:
    """Simulate a run, and return whether any operation succeeded.

    For each start of a node, the events that it got and its answers are appended to `incarnations`.
    """

    def recording(program: type[Lockstep]) -> type[BaseNode]:
        def exchange(node: Any, event: dict[str, Json]) -> list[Effect]:
            if event["event"] == "start":
                node.recorded = _Incarnation(program)
                incarnations.append(node.recorded)
            effects = program.exchange(node, event)
            node.recorded.events.append(event)
            node.recorded.answers.append(effects)
            return effects

        return type(program.__name__, (program,), {"exchange": exchange})

    case = draw(space, seed)
    resolved = space.resolve(case)
    classes = {
        role: recording(node_class) if issubclass(node_class, Lockstep) else node_class
        for role, node_class in resolved.classes.items()
    }
    outcome = simulate(case, replace(resolved, classes=classes))
    if outcome.exits:
        raise _BrokenError(f"seed {seed}: {outcome.exits[0].node} {outcome.exits[0].status}")
    return any(line["type"] == "ok" for line in outcome.lines)


def _each(
    check: Callable[[_Incarnation, Callable[[], Process]], None], incarnations: Sequence[_Incarnation]
) -> None:
    """Call `check` on each of the recorded `incarnations` of a program.

    `check` also gets a function that starts a new process of the program. Those processes are killed
    afterwards.
    """
    for incarnation in incarnations:
        with ExitStack() as started:

            def launch(incarnation: _Incarnation = incarnation) -> Process:
                process = incarnation.program.launch()
                started.callback(process.kill)
                return process

            check(incarnation, launch)


def _deterministic(incarnation: _Incarnation, launch: Callable[[], Process]) -> None:
    one = launch()
    other = launch()
    for event, recorded in zip(incarnation.events, incarnation.answers, strict=True):
        effects = one.step(event, step_limit())
        _compare(event, ("one process", effects), ("another", other.step(event, step_limit())))
        if not one.reusable:
            _compare(event, ("one process", effects), ("another", recorded))
        elif effects != recorded:
            return  # the later events answer other effects; `_forgets` reports it


def _forgets(incarnation: _Incarnation, launch: Callable[[], Process]) -> None:
    process = launch()
    if not process.reusable:
        return
    fresh = []
    for event, recorded in zip(incarnation.events, incarnation.answers, strict=True):
        fresh.append(process.step(event, step_limit()))
        _compare(event, ("a new process", fresh[-1]), ("a used one", recorded))
    for event, effects in zip(incarnation.events, fresh, strict=True):
        _compare(event, ("a new process", effects), ("a used one", process.step(event, step_limit())))


def _ignores_unknown_fields(incarnation: _Incarnation, launch: Callable[[], Process]) -> None:
    process = launch()
    for event, recorded in zip(incarnation.events, incarnation.answers, strict=True):
        extended = {**event, "added_later": [1]}
        _compare(extended, ("without the field", recorded), ("with it", process.step(extended, step_limit())))


def _restarts(incarnation: _Incarnation, launch: Callable[[], Process]) -> None:
    records = _records(incarnation)
    if records:
        last = encode(records[-1])
        event = incarnation.events[0] | {clock: incarnation.events[-1][clock] for clock in ("now", "wall")}
        launch().step({**event, "records": records[:-1], "torn": last[: len(last) // 2]}, step_limit())
        launch().step({**event, "records": records, "torn": None}, step_limit())


def _exits(incarnation: _Incarnation, launch: Callable[[], Process]) -> None:
    process = launch()
    process.step(incarnation.events[0], step_limit())
    if not process.exits_at_end_of_input():
        raise _BrokenError(f"{process.name} keeps running, and would outlive an interrupted search")


def _records(incarnation: _Incarnation) -> list[Json]:
    """Return the records that a node had persisted when this incarnation of it ended."""
    records = list(incarnation.events[0]["records"])
    for effect in (answered for effects in incarnation.answers for answered in effects):
        if isinstance(effect, Persist):
            records.append(parse(effect.record))
        elif isinstance(effect, Replace):
            records = [parse(record) for record in effect.records]
    return records


def _compare(event: dict[str, Json], *answers: tuple[str, list[Effect]]) -> None:
    """Raise `_BrokenError`, with the first effect that differs, unless two answers to an event are equal."""
    texts = [[repr(effect) for effect in effects] for _, effects in answers]
    if texts[0] == texts[1]:
        return
    at = next(
        (at for at, pair in enumerate(zip(*texts, strict=False)) if pair[0] != pair[1]), min(map(len, texts))
    )
    lines = [
        f"{who}: {shown[at][:SHOWN] if at < len(shown) else 'no further effect'}"
        for (who, _), shown in zip(answers, texts, strict=True)
    ]
    raise _BrokenError("\n".join([f"step {event['step']}: {encode(event)[:SHOWN]}", *lines]))
