"""The steps of a test's scenario on real processes, as a person could follow them by hand.

The record of a replay has the steps of the original test, although other nodes may have led, and so have
played its parts. The names of nodes are therefore taken from the history and from the records of the faults.
"""

from __future__ import annotations

import json
from itertools import groupby
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ... import parts
from ...faults.trials import TrialCall
from ...runner.interpreter import NEMESIS
from ...runner.scenario_stage import end_of
from ...spec.scenario import BeginStep, EndStep, InvokeStep, LeaderStep
from ..text import as_json, shorten
from .steps import phrases, sentence_of_fault

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...spec.record import RunRecord
    from ...spec.scenario import Step
    from ...store.directory import RunDirectory
    from ...store.stored_verdict import Context

SHORTEST_PAUSE_SECONDS = 0.2
"""A shorter pause between two steps is the test's own overhead, and is not mentioned."""
MAX_REQUESTS_IN_A_ROW = 10
MAX_QUOTED_CHARACTERS = 100


class Request(NamedTuple):
    """An operation of a run. `node` is "" if nobody knows which one was asked, and `time` is in seconds."""

    call: TrialCall
    position: int
    time: float
    node: str = ""
    outcome: str = "info"
    result: Any = None
    error: str = ""

    @property
    def words(self) -> str:
        return f"`{shorten(parts.call_in_words(self.call), MAX_QUOTED_CHARACTERS)}`"


class _Sentence(NamedTuple):
    text: str
    request: Request | None = None


def requests_of(run: RunDirectory) -> list[Request]:
    """Return the operations of a run in the order in which they were sent."""
    requests: list[Request] = []
    open_by_process: dict[Any, int] = {}
    with run.history.open(encoding="utf-8") as lines:
        for position, line in enumerate(json.loads(line) for line in lines if line.endswith("\n")):
            if line["type"] == "invoke":
                open_by_process[line["process"]] = len(requests)
                call = TrialCall(line["f"], line.get("key"), line.get("value"))
                requests.append(Request(call, position, line["time"] / SECOND))
            elif line["process"] != NEMESIS:
                number = open_by_process.pop(line["process"])
                requests[number] = requests[number]._replace(
                    node=line.get("node", ""),
                    outcome=line["type"],
                    result=line.get("value"),
                    error=str(line.get("error", "")),
                )
    return requests


class ScenarioSteps:
    """Puts the steps of a stored scenario into words. `context` is that of its verdict."""

    def __init__(self, record: RunRecord, context: Context, requests: Sequence[Request]) -> None:
        self._steps = record.spec.scenario or ()
        self._entries = {entry.id: entry for entry in record.spec.plan.faults}
        self._contexts = {fault.id: fault for fault in context.faults or ()}
        records = record.outcome.faults if record.outcome else ()
        self._faults = {fault.id: fault for fault in records if fault.id in self._contexts}
        """The faults that struck. A shrunk plan lacks some that the steps name."""
        ending = record.outcome.ending if record.outcome else None
        self._final = ending.final / SECOND if ending and ending.final is not None else float("inf")
        places = [place for place, step in enumerate(self._steps) if isinstance(step, InvokeStep)]
        own = [request for request in requests if request.time < self._final]
        self._requests = dict(zip(places, own, strict=False))
        """The test's requests, by the place of their step."""
        self._places = {end_of(number): place for number, place in enumerate(places)}
        self._afterwards = requests[len(own) :]

    def in_words(self, until: float | None) -> list[str]:
        """Return a sentence for each step.

        What splitbrain did after the steps is added, unless the violation had shown by the second `until`.
        """
        sentences = [sentence for place in range(len(self._steps)) for sentence in self._of_step(place)]
        has_shown = until is not None and until < self._final
        return [*_shortened(sentences), *([] if has_shown else self._closing())]

    def _of_step(self, place: int) -> Iterator[_Sentence]:
        step = self._steps[place]
        pause = (step.rest if step.after else step.gap) / SECOND
        if pause >= SHORTEST_PAUSE_SECONDS and not isinstance(step, LeaderStep):
            yield _Sentence(f"Wait {pause:.1f} s.")
        if isinstance(step, LeaderStep):
            if not self._repeats_a_wait(place):
                yield _Sentence(self._of_leader(place, step))
        elif isinstance(step, BeginStep) and step.id in self._faults:
            yield _Sentence(self._of_beginning(step))
        elif isinstance(step, EndStep):
            yield from map(_Sentence, filter(None, map(self._of_ending, step.ids)))
        elif place in self._requests:
            yield _Sentence(self._of_request(place), self._requests[place])

    def _of_request(self, place: int) -> str:
        request = self._requests[place]
        following = self._steps[place + 1 : place + 2]
        is_last = place + 2 >= len(self._steps)
        is_awaited = is_last or any(self._places.get(name) == place for name in following[0].after)
        to = f" to {request.node}" if request.node else ""
        going_on = "" if is_awaited else ", and go on without waiting for its answer"
        return f"Send {request.words}{to}{going_on}. {_outcome(request)}"

    def _repeats_a_wait(self, place: int) -> bool:
        """Return whether a step waited for the leader that the step before it had just found."""
        step = self._steps[place]
        before = self._steps[place - 1] if place else None
        return isinstance(step, LeaderStep) and isinstance(before, LeaderStep) and step.found == before.found

    def _of_leader(self, place: int, step: LeaderStep) -> str:
        earlier = [other for other in self._steps[:place] if isinstance(other, LeaderStep)]
        is_new = bool(earlier) and earlier[-1].found not in step.among
        sentence = f"Wait until there is a {'new leader' if is_new else 'leader'}."
        for later in range(place + 1, len(self._steps)):
            if isinstance(self._steps[later], LeaderStep) and not self._repeats_a_wait(later):
                break
            if node := self._in_place_of(step.found, later):
                return f"{sentence} In this run it was {node}."
        return sentence

    def _in_place_of(self, named: str, place: int) -> str:
        """Return the node that a step really went to, if the step names only the node `named`, or else ""."""
        step: Step = self._steps[place]
        if isinstance(step, InvokeStep) and step.nodes == (named,) and place in self._requests:
            return self._requests[place].node
        if isinstance(step, BeginStep) and step.id in self._faults:
            is_named = self._entries[step.id].target == (named,)
            return self._faults[step.id].nodes[0] if is_named else ""
        return ""

    def _of_beginning(self, step: BeginStep) -> str:
        trigger = self._entries[step.id].when
        if trigger is not None:
            struck = sentence_of_fault(self._faults[step.id], self._contexts[step.id])
            return f"Prepare a fault for the moment of `{trigger.effect}`. {struck}"
        begin, end = self._phrases(step.id)
        ending = f" After {step.seconds:g} s, {end}." if step.seconds and end else ""
        return f"{begin[0].upper()}{begin[1:]}.{ending}"

    def _of_ending(self, name: str) -> str:
        if name not in self._faults or not (end := self._phrases(name)[1]):
            return ""
        fault = self._faults[name]
        of_nodes = f" of {listed(fault.nodes)}" if fault.nodes else ""
        return f"End the {fault.fault}{of_nodes}: {end}."

    def _phrases(self, name: str) -> tuple[str, str]:
        fault = self._faults[name]
        return phrases(
            fault, listed(fault.nodes) if fault.nodes else "the nodes", self._contexts[name].effect
        )

    def _closing(self) -> Iterator[str]:
        if not self._afterwards:
            return
        if self._faults:
            yield "End any fault that is still on, and wait until requests are served again."
        functions = listed(list(dict.fromkeys(f"`{request.call.f}`" for request in self._afterwards)))
        first = self._afterwards[0].position
        yield f"Send {functions} requests, as `history.jsonl` has them from position {first} on."


def _outcome(request: Request) -> str:
    error = f": `{shorten(request.error.replace('`', ''), MAX_QUOTED_CHARACTERS)}`" if request.error else ""
    if request.outcome == "fail":
        return f"It failed{error}."
    if request.outcome != "ok":
        return f"Its outcome was unknown{error}."
    if request.call.value is not None and request.result == request.call.value:
        return "It succeeded."
    return f"It returned `{shorten(as_json(request.result), MAX_QUOTED_CHARACTERS)}`."


def _shortened(sentences: Sequence[_Sentence]) -> Iterator[str]:
    """Yield the texts, with one sentence in place of the middle of each long row of requests."""
    for are_requests, group in groupby(sentences, key=lambda sentence: sentence.request is not None):
        row = list(group)
        if not are_requests or len(row) <= MAX_REQUESTS_IN_A_ROW:
            yield from (sentence.text for sentence in row)
            continue
        positions = [sentence.request.position for sentence in row[1:-1] if sentence.request]
        yield row[0].text
        yield (
            f"Send {len(positions):,} more requests, as `history.jsonl` has them from position "
            f"{positions[0]} to {positions[-1]}."
        )
        yield row[-1].text
