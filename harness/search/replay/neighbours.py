"""Makes variations of a recorded case: the same operations and faults in order, at other times and seeds.

Only things that any case can specify are changed. A node's timers are never forced to fire when they did in
the recording. A fix may be a longer timeout, and the forced run would then be one that the fixed code can't
have.
"""

from __future__ import annotations

from itertools import accumulate
from random import Random
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...faults.kinds.process import Kill, PowerCut
from ...faults.plan import Trigger
from ...simulation.recorded_scenario import NODE, ScenarioEvent, crash_name, override_name
from ...spec.run_spec import with_faults

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...faults.plan import PlannedFault
    from ...spec.run_spec import RunSpec, ScriptedOperation

ORDERING_GAP_NANOSECONDS = 1_000
"""The least time between two instants, which keeps their order."""
MAX_DURATION_FACTOR = 3
"""A variation lasts at most this many times as long as the recorded case, plus a second."""
RESEED_PROBABILITY = 0.25
"""The share of neighbours whose nodes draw other random numbers, such as their election timeouts."""
DROP_FAULT_PROBABILITY = 0.05
"""The chance that a neighbour lacks a fault. A shrunk case needs each of them, so it is small."""
MAX_CHANGES = 6
"""Each new variation is made by between one and this many random changes."""

# `varied` draws a number from 0 to 1, and makes the first change whose limit is above it. The shares are not
# derived from anything. Moving instants has the largest, since a change of the code mostly shifts the timing.
NEW_SEEDS_BELOW = 0.15
NEW_PACE_BELOW = 0.25
MOVED_INSTANTS_BELOW = 0.7
NEW_LENGTHS_BELOW = 0.82
"""The remaining draws let a triggered fault wait for another occurrence of its message or effect."""

PACE_SPREAD = 0.25
"""The standard deviation of the pace, in doublings. Two of three draws lie between 0.84 and 1.19 times."""
LENGTH_SPREAD = 0.4
"""The standard deviation of a fault's length, in doublings: mostly between 0.76 and 1.32 times."""
MOVE_EXPONENTS = (6, 8.7)
"""The range of the power of ten by which a time is moved, in nanoseconds.

That is from 1 ms, for a race, to 0.5 s, for a timeout.
"""
MOVE_DIRECTIONS = (-1, 1, 1)
"""A time is moved later twice as often as earlier, since it can't be moved past the event before it."""
MOVES_ONE_INSTANT = 0.25
"""The chance that a single instant moves. Otherwise all later ones move with it."""
CHANGES_ALL_FAULTS = 0.3
"""The chance that all triggered faults get another length or occurrence, and not only one."""
OCCURRENCE_STEPS = (-2, -1, -1, 1, 1, 2)
"""By how many occurrences a trigger moves. The nearest are the most likely to meet the same situation."""
AIMED_OPERATIONS = 3
"""An aimed crash may follow the answer to any of so many operations before it."""


def near(case: RunSpec, number: int) -> RunSpec:
    """Return a slightly changed copy of a case, with other seeds or timing, or fewer faults.

    `number` seeds the random changes. The result may not be valid for the cluster.
    """
    random = Random(number)
    around = Neighbourhood(case)
    variation = around.recorded
    if random.random() < RESEED_PROBABILITY:
        variation = around.reseeded(variation, random)
    for _ in range(random.randint(1, MAX_CHANGES)):
        variation = around.varied(variation, random)
    case = around.case(variation)
    return with_faults(
        case, [fault for fault in case.plan.faults if random.random() >= DROP_FAULT_PROBABILITY]
    )


class Variation(NamedTuple):
    """How a slightly changed copy of a recorded case differs from it, in seeds and timing.

    `times` has the new time for each moment at which the case begins an operation, or begins or ends a fault.
    """

    seeds: tuple[int, ...]
    """The seed of each node's own random numbers."""
    times: tuple[int, ...]
    lengths: tuple[float, ...]
    """Factors on the duration of each triggered fault, each crash and each overridden message."""
    shifts: tuple[int, ...]
    """For each entry of `lengths`, what is added to the number of the occurrence that it waits for."""
    seed_offset: int = 0
    """Added to all other seeds: those of latencies, fault targets and torn writes."""
    aim: int = 0
    """Unless it is 0, a seed that decides which crashes at fixed times wait for an answer instead."""


class Neighbourhood:
    """Makes slightly changed copies of a recorded case, with other seeds and timing."""

    def __init__(self, case: RunSpec) -> None:
        self._case = case.with_all_steps()
        faults = case.plan.faults
        instants = {
            0,
            _nanoseconds(case.plan.duration),
            *(operation.at for operation in case.operations or ()),
        }
        instants.update(_nanoseconds(fault.instant) for fault in faults)
        instants.update(_end(fault) for fault in faults if fault.when is None)
        self._instants = tuple(sorted(instants))
        self._spans = [
            *((f"{fault.id} hits", _nanoseconds(fault.lasts)) for fault in faults if fault.when is not None),
            *((f"{crash_name(at)} hits", point.lasts) for at, point in enumerate(case.crash_points)),
            *(
                (f"{override_name(at)} leaves", override.delay or 0)
                for at, override in enumerate(case.overrides)
            ),
        ]
        """The first step and the duration of each triggered fault, crash and override."""
        counted = len(self._spans)
        draws = case.environment.draws or {}
        self.recorded = Variation(
            tuple(draws.get(name, case.seed) for name in case.names),
            self._instants,
            (1.0,) * counted,
            (0,) * counted,
        )

    def case(self, variation: Variation) -> RunSpec:
        """Return the case that a variation describes."""
        case = self._case
        moved = dict(zip(self._instants, variation.times, strict=True))
        changes = zip(variation.lengths, variation.shifts, strict=True)
        faults = []
        for fault in case.plan.faults:
            begins = moved[_nanoseconds(fault.instant)]
            if fault.when is None:
                faults.append(
                    replace(fault, at=begins / SECOND, lasts=(moved[_end(fault)] - begins) / SECOND)
                )
            else:
                length, shift = next(changes)
                when = replace(fault.when, after=begins / SECOND, skip=max(0, fault.when.skip + shift))
                faults.append(replace(fault, when=when, lasts=fault.lasts * length))
        points = [
            replace(
                point,
                ordinal=max(0, point.ordinal + shift),
                lasts=round(point.lasts * length),
                seed=point.seed + variation.seed_offset,
            )
            for point, (length, shift) in zip(case.crash_points, changes, strict=False)
        ]
        overrides = [
            replace(
                override,
                message=override.message._replace(ordinal=max(0, override.message.ordinal + shift)),
                delay=override.delay and round(override.delay * length),
                copy=override.copy and round(override.copy * length),
            )
            for override, (length, shift) in zip(case.overrides, changes, strict=True)
        ]
        operations = case.operations and tuple(replace(each, at=moved[each.at]) for each in case.operations)
        if variation.aim:
            random = Random(variation.aim)
            faults = [_aimed(fault, operations or (), random) for fault in faults]
        duration = moved[_nanoseconds(case.plan.duration)] / SECOND
        return replace(
            case,
            seed=case.seed + variation.seed_offset,
            environment=replace(case.environment, draws=dict(zip(case.names, variation.seeds, strict=True))),
            operations=operations,
            plan=replace(
                case.plan,
                seed=case.plan.seed + variation.seed_offset,
                duration=duration,
                faults=tuple(faults),
            ),
            crash_points=tuple(points),
            overrides=tuple(overrides),
        )

    def aligned(self, variation: Variation, times: Mapping[ScenarioEvent, int]) -> Variation:
        """Return `variation` retimed so that operations and faults follow the same node steps as recorded.

        Each keeps its recorded distance from the last step before it. `times` says when the recorded steps
        happened in the run of this variation.
        """
        late = sorted((step.at, time - step.at) for step, time in times.items() if NODE in step.what)

        def moved(instant: int) -> int:
            return instant + next((by for at, by in reversed(late) if at < instant), 0)

        lengths = list(variation.lengths)
        for number, (start, length) in enumerate(self._spans):
            for step, time in times.items():
                if length and step.what.startswith(start):
                    lengths[number] = max(ORDERING_GAP_NANOSECONDS, moved(step.at + length) - time) / length
        return self._at(variation._replace(lengths=tuple(lengths)), map(moved, self._instants))

    def retimed(self, moment: int, length: int, random: Random) -> Variation:
        """Return a variation in which the operations and faults from `moment` on have new random times.

        Those times lie within the next `length` nanoseconds.
        """
        kept = [instant for instant in self._instants if instant < moment]
        later = sorted(random.sample(range(moment, moment + length), len(self._instants) - len(kept)))
        return self.recorded._replace(times=(*kept, *later))

    def reseeded(self, variation: Variation, random: Random) -> Variation:
        """Return the variation with a new random seed for one node, or for all nodes."""
        one = random.randrange(len(variation.seeds)) if random.random() < 0.5 else None
        seeds = (
            random.getrandbits(31) if one in (None, at) else seed for at, seed in enumerate(variation.seeds)
        )
        return variation._replace(seeds=tuple(seeds))

    def varied(self, variation: Variation, random: Random) -> Variation:
        """Return the variation with one more random change.

        The change is to the seeds that are not the nodes' own, the overall speed, the times of some
        operations and faults, or the faults that wait for a trigger.
        """
        times = variation.times
        way = random.random()
        if way < NEW_SEEDS_BELOW:
            return variation._replace(seed_offset=random.getrandbits(31))
        if way < NEW_PACE_BELOW:
            pace = 2 ** random.gauss(0, PACE_SPREAD)
            lengths = tuple(length * pace for length in variation.lengths)
            return self._at(variation._replace(lengths=lengths), (round(time * pace) for time in times))
        if way < MOVED_INSTANTS_BELOW or not variation.shifts:
            cut = random.randrange(len(times))
            by = round(random.choice(MOVE_DIRECTIONS) * 10 ** random.uniform(*MOVE_EXPONENTS))
            last = cut if random.random() < MOVES_ONE_INSTANT else len(times)
            return self._at(variation, (time + by * (cut <= at <= last) for at, time in enumerate(times)))
        one = random.randrange(len(variation.shifts))
        together = random.random() < CHANGES_ALL_FAULTS
        if way < NEW_LENGTHS_BELOW:
            factor = 2 ** random.gauss(0, LENGTH_SPREAD)
            lengths = tuple(
                length * factor if together or at == one else length
                for at, length in enumerate(variation.lengths)
            )
            return variation._replace(lengths=lengths)
        by = random.choice(OCCURRENCE_STEPS)
        shifts = tuple(shift + by * (together or at == one) for at, shift in enumerate(variation.shifts))
        return variation._replace(shifts=shifts)

    def _at(self, variation: Variation, times: Iterable[int]) -> Variation:
        """Return the variation with these times, kept in their order and within bounds."""
        latest = MAX_DURATION_FACTOR * self._instants[-1] + SECOND
        bounded = (min(max(0, time), latest) for time in times)
        return variation._replace(
            times=tuple(accumulate(bounded, lambda last, time: max(time, last + ORDERING_GAP_NANOSECONDS)))
        )


def _aimed(fault: PlannedFault, operations: Sequence[ScriptedOperation], random: Random) -> PlannedFault:
    """Let a crash at a fixed time follow an answer at once: the next one, or that to a recent operation.

    A change may leave a bug only a few milliseconds after an answer, which shifted times would hardly hit.
    """
    if fault.when is not None or fault.fault not in (Kill.name, PowerCut.name) or random.random() < 0.5:
        return fault
    earlier = [each.at / SECOND for each in operations if each.at / SECOND < fault.instant]
    after = random.choice([*earlier[-AIMED_OPERATIONS:], fault.instant])
    return replace(fault, at=None, when=Trigger("answer", after=after))


def _nanoseconds(seconds: float) -> int:
    return round(seconds * SECOND)


def _end(fault: PlannedFault) -> int:
    return _nanoseconds(fault.instant) + max(1, _nanoseconds(fault.lasts))
