"""The trials without faults from which the steps are learned, and what each of them is for.

A first look is quick. If it leaves a write unexplained, or a service works on after its answer, a *thorough*
one follows. That listens for longer at rest, to hear slow timers, and waits for the background after every
trial.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from .declared import Declared
from .grid import Script

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from .calls import Calls

REPEATS = 3
"""A message that most of this many trials have is a step. A slow timer's message is in one at most."""
THOROUGH_REST_SECONDS = 12.0
FROM_SECOND_NODE = (1, 0)


class Purpose(Enum):
    """What a trial is to show."""

    FIRST = auto()
    """It warms a node up, and shows what an operation does only the first time."""
    ALONE = auto()
    """The steps of an operation on a fresh key."""
    OWN_KEY = auto()
    """Whether it does more on one of the workload's keys, as where data is seeded."""
    AFTER = auto()
    """The steps that need one earlier operation, and whether that changes the result."""
    REPLAY = auto()
    """The steps that need several. The workload's calls on a key are made in its own order."""
    SECOND_NODE = auto()
    """Whether another node does the same. It may have another role in a protocol, or another build."""


class Exercise(NamedTuple):
    """One trial of the lesson."""

    purpose: Purpose
    script: Script


def exercises(calls: Calls, declared: Mapping[str, Declared], *, is_thorough: bool) -> list[Exercise]:
    """Return the trials to learn from, in their order."""
    before = {name: declared.get(name, Declared()).before for name in calls.names}
    planned = [
        Exercise(Purpose.FIRST, Script(name, before[name], then=tuple(calls.on_same_key(name)[:1])))
        for name in calls.names
    ]
    for name in calls.names:
        alone = Script(name, before[name], listens=True)
        planned += [Exercise(Purpose.ALONE, alone)] * REPEATS
        if calls.has_fresh_keys and calls.on_same_key(name):
            planned.append(Exercise(Purpose.OWN_KEY, replace(alone, on_own_key=True)))
    if is_thorough:
        purpose, script = planned[len(calls.names)]
        planned[len(calls.names)] = Exercise(purpose, replace(script, rest=THOROUGH_REST_SECONDS))
    planned += [
        Exercise(Purpose.AFTER, Script(name, (*before[name], earlier), listens=is_thorough))
        for name in calls.names
        for earlier in calls.on_same_key(name)
    ]
    planned += _replays(calls, before, listens=is_thorough)
    if calls.has_several_nodes:
        planned += [
            Exercise(purpose, Script(name, before[name], listens=True, nodes=FROM_SECOND_NODE))
            for purpose in (Purpose.FIRST, Purpose.SECOND_NODE)
            for name in calls.names
        ]
    # The last one waits, or what the others have left to workers would never be heard.
    purpose, script = planned.pop()
    return [*planned, Exercise(purpose, replace(script, listens=True))]


def _replays(calls: Calls, before: Mapping[str, tuple[str, ...]], *, listens: bool) -> Iterator[Exercise]:
    for sequence in calls.sequences:
        # The workload makes its own calls in due course. Other set-up that `sweeps` names is needed first.
        named = dict.fromkeys(earlier for name, _ in sequence for earlier in before[name])
        set_up = tuple(earlier for earlier in named if earlier not in calls.names)
        for place, (name, number) in enumerate(sequence):
            script = Script(name, samples=(number,), listens=listens)
            script = replace(script, goes_on=True) if place else replace(script, before=set_up)
            yield Exercise(Purpose.REPLAY, script)
