"""The memory of the compiled search: columns of integers, and the slots of open calls.

A call holds a slot from its invocation to its return. A crashed call keeps its slot until every configuration
has spent it. Everything small is in one column, `core`, so that compiled functions pass few arguments. Three
columns grow: the entries (the configurations of one stage), the front (the configurations that are alive, in
the same fields) and the trail (the calls that were taken).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import first_from
from splitbrain.kernels.runtime import part

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

SLOTS = 62
"""The limit on open completed calls, and on crashed calls that may still be taken: the bits of a word."""
ALL_SLOTS = (1 << SLOTS) - 1
NIL = -1
OBSERVER, BLIND, OTHER = range(3)
"""Classes of kinds."""
FINISHED, STUCK, PAUSED, FULL, WIDE = range(5)
"""Why `advance` returned: all done; no configuration survives; out of steps; out of room; out of slots."""

# The core is one column: these fields, then the slots, the rules, the places of the states, the table.
PHASE, INVOKED, RETURNED, CURSOR, ENTRIES, FRONT, TRAILS, STAGE, WANTED, OBSERVED = range(10)
FRESH, FREE, OPEN, OPEN_BLIND, CRASHED, CRASHED_BLIND, STEPS, STATES, PLACES, TABLE = range(10, 20)
INVOKE, CARRY, EXTEND, SETTLE = range(4)
"""Phases of a stage: let calls begin, bring in the old configurations, extend them, keep the survivors."""

# Fields of a slot: the call that holds it, its kind, and the slots of calls that do the same and go first.
# The slots of open completed calls come first, then those of crashed calls.
SLOT = 3
HOLDER, KIND, FIRST = (20 + field for field in range(SLOT))
CRASHED_SLOTS = SLOTS * SLOT
# Fields of a kind: its access, its class, and the slots of its open and its crashed calls.
RULE = 6
RULES = 20 + 2 * SLOTS * SLOT
READS, WRITES, DIFFERS, CLASS, OPEN_SAME, CRASHED_SAME = (RULES + field for field in range(RULE))
BY_ROW, BY_EDGES = -2, -3
"""In place of the value that a kind reads, if it is no access: it has a row in the table, or edges there.

A table of edges has the fields below for each state, then the pieces of all edges, then their next states.
The kind's `WRITES` is the number of its piece. A state's edges are sorted by piece.
"""
EDGES = 4
FIRST_EDGE, END_EDGE, FIRST_TARGET, NO_EDGE = range(EDGES)
"""Where a state's pieces begin and end, where its next states begin, and where other pieces lead."""
# Fields of a state's place, valid in one stage: what open calls can do there, and the lists of entries.
PLACE = 6
STAMP, NOOP, LEGAL, LEGAL_CRASHED, KEPT, WAITING = range(PLACE)

# Fields of an entry: a configuration found in this stage.
ENTRY = 7
STATE, NEEDED, USED, SPENT, TRAIL, NEXT, FLAG = range(ENTRY)
DEAD, SURVIVOR, ANY_NEXT, NO_BLIND_NEXT = range(4)
# Fields of a step in a trail: a call that was taken, the step before it, and the stage.
STEP = 3
CALL, PARENT, WHEN = range(STEP)

ROOM = 2 * SLOTS
"""Extending one configuration adds at most this many steps, and twice as many entries."""


class Problem(NamedTuple):
    """The input of the walk: the calls by invocation, the completed ones by return.

    `kinds` is `NIL` for a crashed call that doesn't matter, and `returns` is at least `forever` for crashed
    calls.
    """

    kinds: Column
    invokes: Column
    returns: Column
    completed: Column
    forever: int


@part
def slot_of(bit: int) -> int:
    """Return the slot of a single bit, which is the number of bits below it."""
    pairs = bit - 1 - ((bit - 1) >> 1 & 0x5555555555555555)
    fours = (pairs & 0x3333333333333333) + (pairs >> 2 & 0x3333333333333333)
    return ((fours + (fours >> 4) & 0x0F0F0F0F0F0F0F0F) * 0x0101010101010101) >> 56 & 0x7F


@part
def after(core: Column, kind: int, state: int) -> int:
    """Return the state after a call of that kind, or `NIL`."""
    rule = kind * RULE
    reads, writes = core[rule + READS], core[rule + WRITES]
    if reads == BY_ROW:
        return core[core[TABLE] + kind * core[STATES] + state]
    if reads == BY_EDGES:
        return along_edge(core, writes, state)
    if reads not in (NIL, state) or core[rule + DIFFERS] == state:
        return NIL
    return state if writes == NIL else writes


@part
def along_edge(core: Column, piece: int, state: int) -> int:
    """Return the state after an append, or `NIL`."""
    table = core[TABLE]
    fields = table + state * EDGES
    first = table + core[fields + FIRST_EDGE]
    end = table + core[fields + END_EDGE]
    edge = first_from(core, first, end, piece)
    if edge == end or core[edge] != piece:
        return core[fields + NO_EDGE]
    return core[table + core[fields + FIRST_TARGET] + edge - first]


@part
def invoke(problem: Problem, core: Column) -> bool:
    """Give slots to the calls that begin before the next return; return whether there were enough."""
    until = problem.returns[problem.completed[core[RETURNED]]]
    call = core[INVOKED]
    while call < len(problem.kinds) and problem.invokes[call] < until:
        kind = problem.kinds[call]
        if problem.returns[call] < problem.forever:
            if core[FREE] == 0:
                return False
            begin(problem, core, call, kind)
        elif kind != NIL:
            if core[CRASHED] == ALL_SLOTS:
                return False
            crash(core, call, kind)
        call += 1
        core[INVOKED] = call
    return True


@part
def crash(core: Column, call: int, kind: int) -> None:
    """Give a crashed call the lowest free slot."""
    rule = kind * RULE
    bit = (core[CRASHED] + 1) & ~core[CRASHED]
    slot = CRASHED_SLOTS + slot_of(bit) * SLOT
    core[slot + HOLDER], core[slot + KIND], core[slot + FIRST] = call, kind, core[rule + CRASHED_SAME]
    core[rule + CRASHED_SAME] |= bit
    core[CRASHED] |= bit
    if core[rule + CLASS] == BLIND:
        core[CRASHED_BLIND] |= bit


@part
def begin(problem: Problem, core: Column, call: int, kind: int) -> None:
    """Give a completed call a slot."""
    bit = core[FREE] & -core[FREE]
    rule = kind * RULE
    slot = slot_of(bit) * SLOT
    first = 0
    todo = core[rule + OPEN_SAME]
    while todo:
        other = todo & -todo
        todo ^= other
        same = slot_of(other) * SLOT
        if problem.returns[core[same + HOLDER]] < problem.returns[call]:
            first |= other
        else:
            core[same + FIRST] |= bit
    core[slot + HOLDER] = call
    core[slot + KIND] = kind
    core[slot + FIRST] = first
    core[rule + OPEN_SAME] |= bit
    core[FREE] ^= bit
    core[OPEN] |= bit
    core[FRESH] |= bit
    if core[rule + CLASS] == BLIND:
        core[OPEN_BLIND] |= bit


@part
def end(core: Column, bit: int) -> None:
    """Release the slot of a returning call."""
    rule = core[slot_of(bit) * SLOT + KIND] * RULE
    core[rule + OPEN_SAME] &= ~bit
    todo = core[rule + OPEN_SAME]
    while todo:
        other = todo & -todo
        todo ^= other
        core[slot_of(other) * SLOT + FIRST] &= ~bit
    core[OPEN] &= ~bit
    core[OPEN_BLIND] &= ~bit
    core[FREE] |= bit


@part
def start_stage(core: Column, call: int) -> None:
    """Start the stage of the call that returns next."""
    todo = core[OPEN]
    while todo:
        bit = todo & -todo
        todo ^= bit
        slot = slot_of(bit) * SLOT
        if core[slot + HOLDER] == call:
            core[WANTED] = bit
            core[OBSERVED] = core[core[slot + KIND] * RULE + CLASS] == OBSERVER
            todo = 0
    core[STAGE] += 1
    core[ENTRIES] = core[CURSOR] = 0
    core[PHASE] = CARRY


def holders(core: Column) -> list[int]:
    """Return the completed calls that are open."""
    opened = core[OPEN]
    return [core[slot * SLOT + HOLDER] for slot in range(SLOTS) if opened >> slot & 1]


def release_spent(core: Column, front: Column) -> bool:
    """Release the slots of the crashed calls that all configurations have spent; return whether any were.

    No configuration can take such a call again, and it tells none from another. Call this between stages.
    """
    spent = core[CRASHED]
    places = range(SPENT, core[FRONT] * ENTRY, ENTRY)
    for place in places:
        spent &= front[place]
    for place in places:
        front[place] &= ~spent
    for slot in (CRASHED_SLOTS + number * SLOT for number in range(SLOTS) if core[CRASHED] >> number & 1):
        core[slot + FIRST] &= ~spent
        core[core[slot + KIND] * RULE + CRASHED_SAME] &= ~spent
    core[CRASHED] &= ~spent
    core[CRASHED_BLIND] &= ~spent
    return spent != 0
