"""Lays out the time of a random plan, so that availability and recovery can be tested.

A plan is a sequence of slots with quiet gaps between them. A slot holds one fault, or two that overlap:

    quiet | AAAAAA | gap | BBBBBBBB     | gap | DDDDD | ... recovery
                             CCCCCCCC

A slot's window is the time for which all its faults are on. A round has each kind of fault once, and a
fault's turn is the number of its round.

A system claims to serve again within `recovery` seconds of each change. A window or gap is long if it
exceeds that time by some slack; only then can the claim be tested. Each fault is placed at least twice, in
rounds, so that its occurrences lie apart. If not everything can be long, the first window of each fault is
made long first, then the gaps, then the other windows, and the remaining time is spread at random.

A `paced` plan needs no long gaps, since the run waits by itself until clients are served. Up to half of its
time goes to one long window of each fault, and the rest to many short ones.

Failovers come first. So if the system has a leader, a short paced plan begins with a few brief partitions
that cut it off.

A long plan is arranged in periods of about five minutes. So its last hour has as many faults, long windows
and overlaps as its first.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ..errors import UsageError, check_limit
from ..limits import FAULTS
from .kinds.partition import Partition
from .plan import TOO_MANY_FAULTS

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from random import Random

    from .base import Fault

QUIET_START_SECONDS = 1.0
"""Seconds before the first fault: long enough for a leader and some operations."""

SHORT_WINDOW, SHORT_GAP = 1.0, 0.6
"""The shortest duration of a fault in a random plan, and the shortest gap between two faults, in seconds."""

PACED_WINDOW, PACED_GAP = 1.8, 0.3
"""In a `paced` plan, the mean seconds of a short fault, and the seconds of undisturbed work before each."""

FIRST_CUTS, FIRST_CUT_SECONDS = 3, 3.5
"""How many brief partitions of the leader come first in a run or a search, and their longest duration.

There is one for each way in which `runner/cut_off_reads.py` treats the clients of a node that is cut off.
"""
FIRST_CUTS_SHARE, SHORT_PLAN_SECONDS = 0.4, 60.0
"""Those partitions get at most this share of a plan, and only of one that is no longer than that."""

LEAST_CUT_WINDOW = 10.0
"""If no fault of a `paced` plan can outlast the system's `recovery`, one lasts for half of the plan.

That is done only if the half is at least this many seconds, since shorter plans need all their time for short
faults. It is worth doing because `recovery` is for the worst case, and a failover often comes much sooner.
"""

SLACK_WINDOW, SLACK_GAP = 0.5, 1.0
"""The seconds by which a long fault, and a long gap between faults, exceed the system's `recovery`.

The margin is needed because a node takes a while to start.
"""

STAGGER_SECONDS = 0.6
"""How much later the second of two overlapping faults begins and ends.

By then the first has been seen to take effect.
"""

PERIOD_SECONDS, ROUNDS_IN_A_PERIOD = 300.0, 4
"""A long plan is arranged in periods, each of at least `PERIOD_SECONDS`.

A period also has time for `ROUNDS_IN_A_PERIOD` occurrences of each fault that, like the gaps after them,
outlast the system's `recovery`.
"""


class Planned(NamedTuple):
    """A fault to place: its name in the plan, and which occurrence of it this is."""

    name: str
    fault: Fault
    turn: int


@dataclass
class Slot:
    """A part of a random plan in which one fault is on, or two that overlap, and the quiet `gap` after it.

    `window` is the time for which all of its faults are on.
    """

    members: tuple[Planned, ...]
    window: float = SHORT_WINDOW
    gap: float = SHORT_GAP

    @property
    def length(self) -> float:
        return self.window + 2 * STAGGER_SECONDS * (len(self.members) - 1)


def first_cuts(named: Mapping[str, Fault], duration: float, recovery: float) -> list[Slot]:
    """Return the brief partitions of the leader with which a short plan begins.

    There are only so many that each kind of fault still fits in twice afterwards, and once for long.
    """
    partition = named.get(Partition.name)
    if type(partition) is not Partition or duration > SHORT_PLAN_SECONDS:
        return []
    window = max(SHORT_WINDOW, min(FIRST_CUT_SECONDS, recovery))
    others = (2 * len(named) - 1) * (PACED_WINDOW + PACED_GAP)
    needed = QUIET_START_SECONDS + recovery + SLACK_WINDOW + others
    count = int(min(FIRST_CUTS_SHARE * duration, duration - needed) / (window + PACED_GAP))
    of_leader = (Planned(Partition.name, partition, turn=0),)
    return [Slot(of_leader, window, PACED_GAP) for _ in range(min(FIRST_CUTS, count))]


def arrange_periods(
    named: Mapping[str, Fault],
    random: Random,
    duration: float,
    recovery: float,
    *,
    paced: bool,
    may_pair: bool,
) -> list[Slot]:
    """Divide a plan's duration into equal periods, and return the slots for faults in all of them.

    A slot holds one fault or two that overlap. The count of each fault's occurrences goes on across periods.
    """
    long_round = len(named) * (2 * recovery + SLACK_WINDOW + SLACK_GAP)
    periods = max(1, int(duration / max(PERIOD_SECONDS, ROUNDS_IN_A_PERIOD * long_round)))
    arrange = _arrange_paced if paced else _arrange
    slots: list[Slot] = []
    for _ in range(periods):
        period = arrange(named, random, duration / periods, recovery, may_pair=may_pair)
        check_limit(FAULTS, periods * sum(len(slot.members) for slot in period), TOO_MANY_FAULTS)
        first_turn = slots[-1].members[-1].turn + 1 if slots else 0
        for slot in period:
            slot.members = tuple(member._replace(turn=first_turn + member.turn) for member in slot.members)
        slots += period
    return slots


def _arrange(
    named: Mapping[str, Fault], random: Random, duration: float, recovery: float, *, may_pair: bool
) -> list[Slot]:
    """Choose how many faults a plan has, and which of them overlap.

    Also choose which faults, and which gaps between them, last long enough to test that the system recovers.
    """
    window = max(SHORT_WINDOW, recovery + SLACK_WINDOW)
    gap = max(SHORT_GAP, recovery + SLACK_GAP)
    rounds = int((duration - QUIET_START_SECONDS) / (window + gap) / len(named))
    rounds = max(2, rounds)
    order = _draw_rounds(named, random, rounds)
    fewest_slots = len(_pair(order, len(order))) if may_pair else len(order)
    most_pairs = len(order) - fewest_slots
    tightest = [Slot(members) for members in _pair(order, most_pairs)]
    if total_seconds(tightest) > duration:
        needed_tenths = -(-total_seconds(tightest) // 0.1)  # rounded up
        raise UsageError(
            f"{duration:g} s is too short to inject each fault twice ({', '.join(named)}); use a "
            f"--time-limit of at least {needed_tenths / 10:.1f}."
        )
    # At least one overlap where there may be one; more of them only where time is short.
    for pairs in range(min(1, most_pairs), most_pairs + 1):
        slots = [Slot(members) for members in _pair(order, pairs)]
        if _lengthen(slots, duration, window, gap):
            break
    return slots


def _arrange_paced(
    named: Mapping[str, Fault], random: Random, duration: float, recovery: float, *, may_pair: bool
) -> list[Slot]:
    """Arrange the faults of a paced plan, whose run waits by itself until the system has recovered.

    So all gaps between faults are short, and only the first few faults last long. If each kind of fault would
    not fit twice, they are arranged as in an ordinary plan.
    """
    window = max(SHORT_WINDOW, recovery + SLACK_WINDOW)
    long_windows = _count_long_windows(len(named), duration, window)
    if not long_windows and _may_give_half_to_one_fault(len(named), duration):
        long_windows = 1
        window = duration / 2
    rounds = _paced_occurrences(duration, long_windows, window) // len(named)
    if rounds < 2:
        return _arrange(named, random, duration, recovery, may_pair=may_pair)
    order = _draw_rounds(named, random, rounds)
    pairs = len(order) // 4 if may_pair else 0
    slots = [Slot(members, gap=PACED_GAP) for members in _pair(order, pairs)]
    for slot in slots[:long_windows]:
        slot.window = window
        if total_seconds(slots) > duration:
            slot.window = SHORT_WINDOW
    return slots


def _count_long_windows(kinds: int, duration: float, window: float) -> int:
    """Return how many faults of `window` seconds fit into half of a plan, at most one of each kind."""
    fitting = int(duration / 2 / window)
    if not fitting and window <= 0.6 * duration:  # a single one may take a little more than half
        return 1
    return min(kinds, fitting)


def _may_give_half_to_one_fault(kinds: int, duration: float) -> bool:
    """Return whether one fault may last for half of a plan.

    That half must be long enough to be useful, and each kind of fault must still fit in twice.
    """
    half = duration / 2
    return half >= LEAST_CUT_WINDOW and _paced_occurrences(duration, 1, half) >= 2 * kinds


def _paced_occurrences(duration: float, long_windows: int, window: float) -> int:
    """Return how many faults fit into a plan with short gaps, if some last for `window` seconds."""
    short_windows = (duration - QUIET_START_SECONDS - long_windows * window) / (PACED_WINDOW + PACED_GAP)
    return int(long_windows + short_windows)


def _draw_rounds(named: Mapping[str, Fault], random: Random, rounds: int) -> list[Planned]:
    """Return a random order of faults, in `rounds` that each have every kind of fault once.

    No round begins with the kind that the previous one ended with, if there are several kinds.
    """
    order: list[Planned] = []
    for turn in range(rounds):
        names = random.sample(sorted(named), len(named))
        if order and names[0] == order[-1].name:
            names.append(names.pop(0))
        order += [Planned(name, named[name], turn) for name in names]
    return order


def _pair(order: Sequence[Planned], pairs: int) -> list[tuple[Planned, ...]]:
    """Group a sequence of faults into single ones and up to `pairs` pairs, which will overlap.

    Pairs are made of neighbours of different kinds, beginning at the front.
    """
    groups: list[tuple[Planned, ...]] = []
    rest = deque(order)
    while rest:
        first = rest.popleft()
        if pairs > 0 and rest and _may_share_slot(first, rest[0]):
            groups.append((first, rest.popleft()))
            pairs -= 1
        else:
            groups.append((first,))
    return groups


def _may_share_slot(first: Planned, second: Planned) -> bool:
    return first.name != second.name and first.fault.overlaps and second.fault.overlaps


def total_seconds(slots: Sequence[Slot]) -> float:
    """Return how long a plan's faults and the gaps between them take. The last fault needs no gap."""
    return QUIET_START_SECONDS + sum(slot.length + slot.gap for slot in slots) - slots[-1].gap


def _lengthen(slots: list[Slot], duration: float, window: float, gap: float) -> bool:
    """Lengthen faults to `window` seconds, and the gaps between them to `gap`, while they fit the plan.

    The first fault of each kind comes first, then the gaps, then the other faults. Return whether all fitted.
    """
    first_round = [slot for slot in slots if any(member.turn == 0 for member in slot.members)]
    later_rounds = [slot for slot in slots if slot not in first_round]
    steps = (
        (first_round, "window", window),
        (slots[:-1], "gap", gap),
        (later_rounds, "window", window),
    )
    all_fit = True
    for chosen, attribute, long_seconds in steps:
        for slot in chosen:
            short_seconds = getattr(slot, attribute)
            setattr(slot, attribute, long_seconds)
            if total_seconds(slots) > duration:
                setattr(slot, attribute, short_seconds)
                all_fit = False
    return all_fit


def spread_time(slots: Sequence[Slot], seconds: float, random: Random, *, gaps: bool = True) -> float:
    """Distribute a plan's unused `seconds` at random over its faults and the gaps between them.

    Return the seconds that go to the quiet time before the first fault.
    """
    # Slot n has share 2n for its window and 2n + 1 for its gap. The last share is for the quiet start.
    shares = [random.random() for _ in range(2 * len(slots) + 1)]
    if not gaps:
        shares[1::2] = [0.0] * len(slots)
    unit = max(0.0, seconds) / sum(shares)
    for number, slot in enumerate(slots):
        slot.window += shares[2 * number] * unit
        slot.gap += shares[2 * number + 1] * unit
    # The last slot's gap lies beyond the end: its share stays unused, and the run ends a bit more quietly.
    return min(shares[-1] * unit, QUIET_START_SECONDS)
