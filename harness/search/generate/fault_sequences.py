"""Fault sequences: a few faults with fixed relative timing, repeated throughout a run.

Many protocol rules matter only in a sequence: a leader is cut off, and another dies just as the first
returns; or a server falls behind, and the sender of its snapshot fails during the transfer. Independent
faults line up like this only by chance. So a sequence draws the relative timing: each step begins some time
after the previous step began or ended, from milliseconds to about one election. The sequence repeats until
the run ends, with slightly different times and other nodes, so each run has several chances.

Half of the sequences are marked `bound`: their steps hit different nodes, shuffled for each repetition. A
node that one step spares is hit by the next, so each node in turn has to know what the others knew.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

from msgspec.structs import replace

from ...faults.plan import PlannedFault

if TYPE_CHECKING:
    from collections.abc import Callable

    from .distributions import Draws
    from .faults import Recipe

STEPS = ((1, 2.0), (2, 5.0), (3, 3.0), (4, 1.0))
"""How many faults a sequence has, as pairs of a count and its weight."""

SOON, LATE = 0.002, 0.6
"""Range of seconds between a step and the start or end of the previous one."""

SHORTEST, USUAL, MAX_STEP_SECONDS = 0.004, 0.25, 1.5
"""The shortest, usual and longest seconds of a fault in a sequence. One in four is shorter than usual."""

UNEVEN = 0.3
"""Relative jitter of the times between repetitions."""

BOUND = 0.5
"""The probability that the faults of a sequence each hit a different node."""

MAX_FAULTS = 16
"""Maximum number of faults in all repetitions together."""

LATEST_START_SECONDS = 1.0
"""Latest start of the first repetition, in seconds."""


Aim: TypeAlias = "Callable[[Recipe, str], Recipe]"


@dataclass(frozen=True)
class FaultStep:
    """One fault of a sequence. It comes `gap` seconds after the previous one began or ended."""

    recipe: Recipe
    after_its_end: bool
    gap: float
    lasts: float


@dataclass(frozen=True)
class FaultSequence:
    """A series of faults that is repeated, with `rest` seconds of quiet between repetitions.

    If it is `bound`, its faults hit different nodes.
    """

    steps: tuple[FaultStep, ...]
    rest: float
    bound: bool


def draw_sequence(these: Draws, recipes: list[Recipe]) -> FaultSequence:
    steps = tuple(
        FaultStep(
            recipe=these.choice(recipes),
            after_its_end=these.sometimes(0.5),
            gap=these.spread(SOON, LATE),
            lasts=these.spread(SHORTEST, USUAL)
            if these.sometimes(0.25)
            else these.spread(USUAL, MAX_STEP_SECONDS),
        )
        for _ in range(these.weighted(STEPS))
    )
    return FaultSequence(steps, these.spread(0.02, 1.5), these.sometimes(BOUND))


def play(
    sequence: FaultSequence, own: Draws, duration: float, nodes: tuple[str, ...], aim: Aim
) -> list[PlannedFault]:
    """Return the faults of a sequence that repeats until the run ends or the fault limit is reached.

    `aim` changes a fault's description so that it hits a given node.
    """
    faults: list[PlannedFault] = []
    start = own.uniform(0.0, min(LATEST_START_SECONDS, 0.5 * duration))
    while start < 0.95 * duration and len(faults) < MAX_FAULTS:
        began = ended = end = start
        victims = own.sample(nodes, len(nodes))
        for number, step in enumerate(sequence.steps):
            jitter = own.uniform(1 - UNEVEN, 1 + UNEVEN)
            at = start if number == 0 else (ended if step.after_its_end else began) + step.gap * jitter
            lasts = step.lasts * own.uniform(1 - UNEVEN, 1 + UNEVEN)
            if at >= 0.95 * duration or len(faults) == MAX_FAULTS:
                break
            recipe = step.recipe
            if sequence.bound:
                recipe = aim(recipe, victims[number % len(victims)])
            faults.append(_entry(recipe, own, len(faults) + 1, at, lasts))
            began = at
            ended = at + lasts
            end = max(end, ended)
        start = end + sequence.rest * own.uniform(1 - UNEVEN, 1 + UNEVEN)
    return faults


def _entry(recipe: Recipe, own: Draws, number: int, at: float, lasts: float) -> PlannedFault:
    when = recipe.when
    if when is not None:
        # The trigger is armed at the step's time, and may skip the first matching effects.
        skip = own.ordinal(recipe.skips) if own.sometimes(0.3) else 0
        when = replace(when, after=round(at, 4), skip=skip)
    return PlannedFault(
        id=f"{recipe.fault}-{number}",
        fault=recipe.fault,
        lasts=round(lasts, 4),
        at=round(at, 4) if when is None else None,
        when=when,
        target=recipe.target,
        parameters=recipe.parameters,
    )
