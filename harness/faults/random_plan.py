"""Generates random fault plans from a seed, with timing that lets availability and recovery be tested.

A plan is a sequence of slots with quiet gaps between them. A slot holds one fault, or two that overlap:

    quiet | AAAAAA | gap | BBBBBBBB     | gap | DDDDD | ... recovery
                             CCCCCCCC

A slot's *window* is the time for which all its faults are on. A *round* has each kind of fault once.

A system claims to serve again within `recovery` seconds of each change. A window or gap is *long* if it
exceeds that time by some slack; only then can the claim be tested. Each fault is placed at least twice, in
rounds, so that its occurrences lie apart. If not everything can be long, the first window of each fault is
made long first, then the gaps, then the other windows, and the remaining time is spread at random. While
availability is expected, the faults of a slot together take no more nodes than the system can spare; a later
occurrence may be *wild* and take a majority. Occurrences rotate through the system's roles, so that each is
hit.

A *paced* plan needs no long gaps, since the run waits by itself until clients are served. Up to half of its
time goes to one long window of each fault, and the rest to many short ones.

A fault whose nodes never come back has the last slot. There it takes one node after another, until the system
can spare no more.

A long plan is arranged in *periods* of about five minutes. So its last hour has as many faults, long windows
and overlaps as its first.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import combinations, islice
from random import Random
from typing import NamedTuple

from msgspec.structs import replace

from splitbrain.systems.system import System
from splitbrain.systems.topology import Up

from ..errors import UsageError, check_limit
from ..limits import FAULTS
from .base import Draw, Fault, Room, check_size
from .plan import TOO_MANY_FAULTS, Plan, PlannedFault
from .targets import Cluster, split_aim

QUIET_START_SECONDS = 1.0
"""Seconds before the first fault: long enough for a leader and some operations."""

SHORT_WINDOW, SHORT_GAP = 1.0, 0.6
"""The shortest window and gap that are drawn, in seconds."""

PACED_WINDOW, PACED_GAP = 1.8, 0.3
"""The mean short window of a paced plan, and the seconds of undisturbed work before each slot."""

LEAST_CUT_WINDOW = 10.0
"""If no long window fits, one fault lasts for half of a paced plan, provided that is so many seconds.

A claim of recovery is for the worst case, so a failover often comes much sooner. Briefer plans need all their
time for short faults.
"""

SLACK_WINDOW, SLACK_GAP = 0.5, 1.0
"""Seconds by which a long window and gap exceed the recovery claim; a node takes a while to start."""

STAGGER_SECONDS = 0.6
"""How much later the second fault of a slot begins and ends: by then the first was seen to take effect."""

WILD_PROBABILITY = 0.3
"""The probability that an occurrence after the first may take more nodes than the system can spare."""

MAX_LOSS_SETS = 1_000
"""The maximum number of sets of lost nodes, per set size, for which `serves` is called."""

PERIOD_SECONDS, ROUNDS_IN_A_PERIOD = 300.0, 4
"""A period lasts at least this long, and has time for so many rounds of long windows and gaps."""


class _Planned(NamedTuple):
    """A fault to place: its name in the plan, and which occurrence of it this is."""

    name: str
    fault: Fault
    turn: int


@dataclass
class _Slot:
    """One or two faults. `window` is the time for which all of them are active."""

    members: tuple[_Planned, ...]
    window: float = SHORT_WINDOW
    gap: float = SHORT_GAP

    @property
    def length(self) -> float:
        return self.window + 2 * STAGGER_SECONDS * (len(self.members) - 1)


def draw_plan(
    faults: Sequence[Fault] | Mapping[str, Fault],
    cluster: Cluster,
    *,
    duration: float,
    recovery: float,
    seed: int,
    serves: Callable[[Up], bool] = System.serves,
    clock_bound: float = 0.0,
    paced: bool = False,
    roles: Sequence[str] = (),
) -> Plan:
    """Draw a fault plan of `duration` seconds for a system that claims to recover in `recovery`.

    `faults` are the kinds to use, under their own names or those of the mapping. `serves` tells whether the
    system claims to serve while only some members are up, `clock_bound` the drift that it tolerates, as a
    share. Successive occurrences of a fault hit successive `roles`, in an order that is drawn too. Without
    `roles` they go through all roles, beginning with one that the seed chooses.

    Raises:
        UsageError: the cluster is too small for a fault, the time too short for two of each, or so long
            that the plan would pass the limit on faults.
    """
    named = dict(faults) if isinstance(faults, Mapping) else {fault.name: fault for fault in faults}
    for name, fault in named.items():
        check_size(name, fault, len(cluster.members))
    random = Random(f"plan/{seed}")
    # After the last fault there must be time for the whole claim to be tested, and for a slow restart.
    rest = recovery + SLACK_GAP
    if not named:
        return Plan(seed, duration, rest)
    rooms = rooms_of(cluster, serves, clock_bound)
    if final := next((name for name, fault in named.items() if fault.is_final), None):
        others = {name: fault for name, fault in named.items() if not fault.is_final}
        draw_others = partial(
            draw_plan,
            others,
            cluster,
            recovery=recovery,
            seed=seed,
            serves=serves,
            clock_bound=clock_bound,
            paced=paced,
            roles=roles,
        )
        # The rooms of the chosen roles. All count if none were chosen, or if the cluster has only one role.
        exposed = [room for room in rooms if not (roles and room.aim) or room.aim in roles]
        plan = _ending_with(
            final, named[final], exposed, draw_others, duration=duration, recovery=recovery, random=random
        )
        return replace(plan, paced=True, limit=plan.duration) if paced else plan
    # Two overlapping faults need a spare node each.
    may_pair = all(room.spare >= 2 for room in rooms)
    slots = _arrange_periods(named, random, duration, recovery, paced=paced, may_pair=may_pair)
    entries: list[PlannedFault] = []
    start = QUIET_START_SECONDS + _spread(slots, duration - _total(slots) - 0.001, random, gaps=not paced)
    kinds = list(named)
    # The n-th kind of fault begins its rotation `n * lead` roles further on.
    lead = 1
    if roles and len(rooms) > 1:
        rooms = [room for room in rooms if room.aim in roles]
        random.shuffle(rooms)
        # Rounded up. Kinds begin far apart, so that together they soon hit all roles.
        lead = -(-len(rooms) // len(kinds))
    else:  # a run has few occurrences of each fault, so consecutive seeds begin with consecutive roles
        rooms = [*rooms[seed % len(rooms) :], *rooms[: seed % len(rooms)]]
    for slot in slots:
        # Each kind takes turns over the roles. If the system has a leader, every other turn is for the
        # leader, so the role changes only after two turns.
        first = slot.members[0]
        turn = first.turn // 2 if cluster.leaders else first.turn
        entries += _fill(slot, start, random, rooms[(turn + lead * kinds.index(first.name)) % len(rooms)])
        start += slot.length + slot.gap
    # Number the entries of each kind (kill-1, kill-2), and take the aim off a name such as `kill@worker`.
    numbers: Counter[str] = Counter()
    named_entries = []
    for entry in sorted(entries, key=lambda entry: entry.instant):
        kind = named[entry.fault].name
        numbers[kind] += 1
        named_entries.append(replace(entry, id=f"{kind}-{numbers[kind]}", fault=split_aim(entry.fault)[0]))
    plan = Plan(seed, duration, rest, tuple(named_entries))
    return replace(plan, paced=True, limit=duration) if paced else plan


def _ending_with(
    name: str,
    fault: Fault,
    rooms: Sequence[Room],
    draw_others: Callable[..., Plan],
    *,
    duration: float,
    recovery: float,
    random: Random,
) -> Plan:
    """Return a plan of the other faults, after which a final one takes each spare node in turn.

    Each loss begins one window after the previous one, and all of them last to the end of the plan.
    """
    losses = [room._replace(spare=1) for room in rooms for _ in range(room.spare)] or [rooms[0]]
    window = round(max(SHORT_WINDOW, min(recovery + SLACK_WINDOW, duration / 3 / len(losses))), 3)
    gap = max(SHORT_GAP, min(recovery + SLACK_GAP, duration / 6))
    length = window * len(losses)
    try:
        before = draw_others(duration=max(QUIET_START_SECONDS, duration - length - gap))
    except UsageError:  # they need all the time, so the plan gets longer
        before = draw_others(duration=duration)
    start = before.duration + gap
    entries = []
    for turn, room in enumerate(losses):
        target, parameters = fault.draw(random, room._replace(turn=turn))
        at = round(start + turn * window, 3)
        lasts = round(length - turn * window, 3)
        entry_id = f"{fault.name}-{turn + 1}"
        entries.append(PlannedFault(entry_id, split_aim(name)[0], lasts, at, None, target, parameters))
    return replace(before, duration=round(start + length, 3), faults=(*before.faults, *entries))


def rooms_of(cluster: Cluster, serves: Callable[[Up], bool], clock_bound: float) -> list[Room]:
    """Return a `Room` for each role: the nodes that a fault may hit, and how many the system can spare.

    A room's `aim` is the name of its role, or "" if the cluster has only one role.
    """
    roles = dict.fromkeys(member.role for member in cluster.members)
    rooms = []
    for role in roles:
        nodes = tuple(member.name for member in cluster.members if member.role == role)
        spare = _spare(cluster, nodes, serves)
        rooms.append(Room(cluster, role if len(roles) > 1 else "", nodes, spare, 0, clock_bound))
    return rooms


def _spare(cluster: Cluster, nodes: Sequence[str], serves: Callable[[Up], bool]) -> int:
    """Return how many of these nodes the system can do without, whichever they are."""
    everyone = frozenset(cluster.nodes)
    for count in range(1, len(nodes) + 1):
        losses = islice(combinations(nodes, count), MAX_LOSS_SETS)
        if not all(serves(Up(cluster.members, everyone.difference(lost))) for lost in losses):
            return count - 1
    return len(nodes)


def _arrange_periods(
    named: Mapping[str, Fault],
    random: Random,
    duration: float,
    recovery: float,
    *,
    paced: bool,
    may_pair: bool,
) -> list[_Slot]:
    """Divide the duration into equal periods, and return the slots of all. Turns count on across periods."""
    long_round = len(named) * (2 * recovery + SLACK_WINDOW + SLACK_GAP)
    periods = max(1, int(duration / max(PERIOD_SECONDS, ROUNDS_IN_A_PERIOD * long_round)))
    arrange = _arrange_paced if paced else _arrange
    slots: list[_Slot] = []
    for _ in range(periods):
        period = arrange(named, random, duration / periods, recovery, may_pair=may_pair)
        check_limit(FAULTS, periods * sum(len(slot.members) for slot in period), TOO_MANY_FAULTS)
        turns = slots[-1].members[-1].turn + 1 if slots else 0
        for slot in period:
            slot.members = tuple(member._replace(turn=turns + member.turn) for member in slot.members)
        slots += period
    return slots


def _arrange(
    named: Mapping[str, Fault], random: Random, duration: float, recovery: float, *, may_pair: bool
) -> list[_Slot]:
    """Choose how many faults there are, which share a slot, and which windows and gaps are long."""
    window = max(SHORT_WINDOW, recovery + SLACK_WINDOW)
    gap = max(SHORT_GAP, recovery + SLACK_GAP)
    rounds = int((duration - QUIET_START_SECONDS) / (window + gap) / len(named))
    rounds = max(2, rounds)
    order = _rounds(named, random, rounds)
    fewest_slots = len(_pair(order, len(order))) if may_pair else len(order)
    most_pairs = len(order) - fewest_slots
    tightest = [_Slot(members) for members in _pair(order, most_pairs)]
    if _total(tightest) > duration:
        raise UsageError(
            f"{duration:g} s is too short to inject each fault twice ({', '.join(named)}); use a "
            f"--time-limit of at least {-(-_total(tightest) // 0.1) / 10:.1f}."
        )
    # At least one overlap where there may be one; more of them only where time is short.
    for pairs in range(min(1, most_pairs), most_pairs + 1):
        slots = [_Slot(members) for members in _pair(order, pairs)]
        if _lengthen(slots, duration, window, gap):
            break
    return slots


def _arrange_paced(
    named: Mapping[str, Fault], random: Random, duration: float, recovery: float, *, may_pair: bool
) -> list[_Slot]:
    """Choose the slots of a paced plan: the first few have long windows, and all have short gaps.

    If fewer than two rounds would fit, the slots are arranged as in an ordinary plan.
    """
    window = max(SHORT_WINDOW, recovery + SLACK_WINDOW)
    # As many long windows as fit into half of the time, or else a single one that takes a little more.
    long_ones = min(len(named), int(duration / 2 / window) or int(window <= 0.6 * duration))
    half = duration / 2
    if not long_ones and half >= LEAST_CUT_WINDOW and _paced_occurrences(duration, 1, half) >= 2 * len(named):
        long_ones = 1
        window = half
    rounds = _paced_occurrences(duration, long_ones, window) // len(named)
    if rounds < 2:
        return _arrange(named, random, duration, recovery, may_pair=may_pair)
    order = _rounds(named, random, rounds)
    slots = [_Slot(members, gap=PACED_GAP) for members in _pair(order, len(order) // 4 if may_pair else 0)]
    for slot in slots[:long_ones]:
        slot.window = window
        if _total(slots) > duration:
            slot.window = SHORT_WINDOW
    return slots


def _paced_occurrences(duration: float, long_ones: int, window: float) -> int:
    """Return how many faults fit into a paced plan, if some of them have a long window."""
    short_ones = (duration - QUIET_START_SECONDS - long_ones * window) / (PACED_WINDOW + PACED_GAP)
    return int(long_ones + short_ones)


def _rounds(named: Mapping[str, Fault], random: Random, rounds: int) -> list[_Planned]:
    """Shuffle each round so that it doesn't begin with the kind that the last one ended with."""
    order: list[_Planned] = []
    for turn in range(rounds):
        names = random.sample(sorted(named), len(named))
        if order and names[0] == order[-1].name:
            names.append(names.pop(0))
        order += [_Planned(name, named[name], turn) for name in names]
    return order


def _pair(order: Sequence[_Planned], pairs: int) -> list[tuple[_Planned, ...]]:
    """Put neighbours of different kinds together, from the front, until there are `pairs` pairs."""
    groups: list[tuple[_Planned, ...]] = []
    rest = deque(order)
    while rest:
        paired = (
            pairs > 0
            and len(rest) > 1
            and rest[0].name != rest[1].name
            and all(member.fault.overlaps for member in islice(rest, 2))
        )
        size = 2 if paired else 1
        pairs -= paired
        groups.append(tuple(rest.popleft() for _ in range(size)))
    return groups


def _total(slots: Sequence[_Slot]) -> float:
    """Return the total seconds of the slots. The recovery phase serves as the last slot's gap."""
    return QUIET_START_SECONDS + sum(slot.length + slot.gap for slot in slots) - slots[-1].gap


def _lengthen(slots: list[_Slot], duration: float, window: float, gap: float) -> bool:
    """Make windows and gaps long while they fit, in order of importance; return whether all did."""
    first = [slot for slot in slots if any(member.turn == 0 for member in slot.members)]
    wishes = [
        *((slot, "window", window) for slot in first),
        *((slot, "gap", gap) for slot in slots[:-1]),
        *((slot, "window", window) for slot in slots if slot not in first),
    ]
    everything = True
    for slot, what, length in wishes:
        before = getattr(slot, what)
        setattr(slot, what, length)
        if _total(slots) > duration:
            setattr(slot, what, before)
            everything = False
    return everything


def _spread(slots: Sequence[_Slot], seconds: float, random: Random, *, gaps: bool = True) -> float:
    """Distribute the remaining time randomly over windows and gaps; return the extra time at the start."""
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


def _fill(slot: _Slot, start: float, random: Random, room: Room) -> list[PlannedFault]:
    """Draw targets and parameters for a slot's faults, within what the system can spare."""
    # How many nodes each fault may take. Two faults divide the spare nodes between them.
    shares = [room.spare]
    if len(slot.members) == 2:
        one = random.randint(1, room.spare - 1)
        shares = [one, room.spare - one]
    # A fault that stops nodes may be wild only when alone, since it would hide its neighbour's effect.
    is_paired = len(slot.members) > 1
    drawn_wild = [
        member.turn > 0
        and random.random() < WILD_PROBABILITY
        and not (is_paired and member.fault.stops_nodes)
        for member in slot.members
    ]
    entries = []
    for number, member in enumerate(slot.members):
        # At most one wild fault per slot: a later wild neighbour would void the first one's claim.
        is_wild = drawn_wild[number] and not any(drawn_wild[:number])
        share = len(room.nodes) if is_wild else max(1, shares[number])
        drawn = member.fault.draw(random, room._replace(spare=share, turn=member.turn, wild=is_wild))
        if not isinstance(drawn, Draw):
            raise UsageError(f"The fault {member.name}: `draw` must return a Draw, not {drawn!r}.")
        offset = STAGGER_SECONDS if len(slot.members) > 1 else 0.0
        entries.append(
            PlannedFault(
                id="",
                fault=member.name,
                at=round(start + number * offset, 3),
                lasts=int((slot.window + offset) * 1000) / 1000,
                target=drawn.target,
                parameters=drawn.parameters,
            )
        )
    return entries
