"""The inner loop of the compiled search, which avoids branching on unobserved calls.

The walk of `search/configuration_graph.py` decides for each open call whether it is linearized yet, so there
can be 2^open configurations per state. Most of these decisions don't matter, because most calls can be placed
where no other call observes them:

- *in a state that they don't change*: a read or a write of the current value;
- *directly before a blind call*, one that leads from every state to the same one (a write, a delete), if
  they are blind as well: their effect is overwritten at once.

Once the walk has passed such a place while the call was open, the place remains usable and the call is
*parked*. A parked call may still be taken for its effect later. So a configuration is the state and, for each
open call, whether it is needed (must still be linearized) and whether it is used (its effect was taken).
A call that is neither is parked. Crashed calls are never needed; used ones are *spent*.

*Soundness.* A configuration stands for partial linearizations of the used calls and any subset of the parked
ones: each can be inserted at its place, or left out, without affecting any other. Several may share a place:
first those that don't change the state there, then the blind ones, then the blind call.

*The walk* advances over returns. When x returns, a configuration that doesn't need x continues without it. It
is also extended by taking open or crashed calls in every order until x is taken (the last chance to use its
effect), or until x, if it was needed, is parked. Nothing else is taken before a return requires it. That
loses nothing, since a call taken later still has every place that it has now.

*Prunings*, each exact:

1. *Parking at once.* Needing less is never worse, so every call that can be parked is parked.
2. *Dominance.* Of two configurations in one state, one whose needed, used and spent sets are subsets of the
   other's can do everything the other can. Only minimal ones are kept. Those that still wait for x are
   compared only with each other, since a kept one may have lost the effect of x.
3. *Symmetry.* Let calls m and m' have the same effect, and let m' return earlier, or be the only one that
   returns, or be the older of two crashed calls. If m' is needed or m isn't, taking m' is at least as good as
   taking m, because m can replace m' afterwards. So m is not taken.
4. *Purpose.* A blind call (other than x) is taken only if, in the resulting state, an observer is parked or a
   non-blind call can be taken. In the second case no blind call is taken next, since taking that one directly
   leads to the same state with more calls parked. The same argument covers a state in which only blind calls
   could follow.
5. An observer, which changes no state in which it is legal, is only ever parked. No call is taken in a state
   that it doesn't change, unless it is blind and so parks others.

States are dense integers; a step is a table lookup, or for registers an access to a value. The open calls are
a bit set, in which a call holds a slot from invocation to return. Nothing here allocates. When steps or space
run out, the walk returns with all its state in the columns of `memory.py`, and resumes when called again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.kernels.runtime import kernel, part

from .memory import (
    ANY_NEXT,
    BLIND,
    CALL,
    CARRY,
    CLASS,
    CRASHED,
    CRASHED_BLIND,
    CRASHED_SLOTS,
    CURSOR,
    DEAD,
    ENTRIES,
    ENTRY,
    EXTEND,
    FINISHED,
    FIRST,
    FLAG,
    FRESH,
    FRONT,
    FULL,
    HOLDER,
    INVOKE,
    KEPT,
    KIND,
    LEGAL,
    LEGAL_CRASHED,
    NEEDED,
    NEXT,
    NIL,
    NO_BLIND_NEXT,
    NOOP,
    OBSERVED,
    OPEN,
    OPEN_BLIND,
    OPEN_SAME,
    OTHER,
    PARENT,
    PAUSED,
    PHASE,
    PLACE,
    PLACES,
    RETURNED,
    ROOM,
    RULE,
    SETTLE,
    SLOT,
    SPENT,
    STAGE,
    STAMP,
    STATE,
    STEP,
    STEPS,
    STUCK,
    SURVIVOR,
    TRAIL,
    TRAILS,
    USED,
    WAITING,
    WANTED,
    WHEN,
    WIDE,
    Problem,
    after,
    end,
    invoke,
    slot_of,
    start_stage,
)

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column


@part
def look(core: Column, state: int) -> int:
    """Return the place of a state, with what can be done there, computed once in a stage."""
    place = core[PLACES] + state * PLACE
    if core[place + STAMP] == core[STAGE]:
        return place
    noop = legal = crashed = 0
    todo = core[OPEN]
    while todo:
        bit = todo & -todo
        todo ^= bit
        kind = core[slot_of(bit) * SLOT + KIND]
        reached = after(core, kind, state)
        if reached == state:
            noop |= bit
        elif reached != NIL and core[kind * RULE + CLASS] == OTHER:
            legal |= bit
    todo = core[CRASHED] & ~core[CRASHED_BLIND]
    while todo:
        bit = todo & -todo
        todo ^= bit
        reached = after(core, core[CRASHED_SLOTS + slot_of(bit) * SLOT + KIND], state)
        if reached not in (state, NIL):
            crashed |= bit
    core[place + STAMP] = core[STAGE]
    core[place + NOOP] = noop
    core[place + LEGAL] = legal
    core[place + LEGAL_CRASHED] = crashed
    core[place + KEPT] = core[place + WAITING] = NIL
    return place


@part
def insert(
    core: Column,
    entries: Column,
    head: int,
    flag: int,
    state: int,
    needed: int,
    used: int,
    spent: int,
    trail: int,
) -> bool:
    """Add a configuration to a list unless one there dominates it; drop those that it dominates."""
    before = NIL
    other = core[head]
    steps = 1
    while other != NIL:
        steps += 1
        following = entries[other + NEXT]
        its_needed = entries[other + NEEDED]
        its_used = entries[other + USED]
        its_spent = entries[other + SPENT]
        if (its_needed & ~needed) | (its_used & ~used) | (its_spent & ~spent) == 0:
            if before != NIL:  # what dominated once often does so again: look there first
                entries[before + NEXT] = following
                entries[other + NEXT] = core[head]
                core[head] = other
            core[STEPS] += steps
            return False
        if (needed & ~its_needed) | (used & ~its_used) | (spent & ~its_spent) == 0:
            entries[other + FLAG] = DEAD
            if before == NIL:
                core[head] = following
            else:
                entries[before + NEXT] = following
        else:
            before = other
        other = following
    entry = core[ENTRIES] * ENTRY
    core[ENTRIES] += 1
    core[STEPS] += steps
    entries[entry + STATE] = state
    entries[entry + NEEDED] = needed
    entries[entry + USED] = used
    entries[entry + SPENT] = spent
    entries[entry + TRAIL] = trail
    entries[entry + NEXT] = core[head]
    entries[entry + FLAG] = flag
    core[head] = entry
    return True


@part
def carry(core: Column, entries: Column, front: Column, base: int) -> None:
    """Bring a configuration into the stage in which the wanted call returns."""
    wanted = core[WANTED]
    state = front[base + STATE]
    used = front[base + USED]
    spent = front[base + SPENT]
    trail = front[base + TRAIL]
    place = look(core, state)
    needed = (front[base + NEEDED] | core[FRESH]) & ~core[place + NOOP]
    if needed & wanted == 0:
        insert(core, entries, place + KEPT, SURVIVOR, state, needed, used & ~wanted, spent, trail)
        if core[OBSERVED] or used & wanted:
            return
    insert(core, entries, place + WAITING, ANY_NEXT, state, needed, used, spent, trail)


@part
def extend(core: Column, entries: Column, trail: Column, base: int) -> None:
    """Take each open or crashed call that may come next in a waiting configuration."""
    place = core[PLACES] + entries[base + STATE] * PLACE
    needed = entries[base + NEEDED]
    used = entries[base + USED]
    spent = entries[base + SPENT]
    todo, crashed = core[place + LEGAL], core[place + LEGAL_CRASHED]
    if entries[base + FLAG] == ANY_NEXT:
        todo |= core[OPEN_BLIND]
        crashed |= core[CRASHED_BLIND]
    todo &= ~used
    crashed &= ~spent
    while todo:
        bit = todo & -todo
        todo ^= bit
        slot = slot_of(bit) * SLOT
        first = core[slot + FIRST] & ~used
        if first == 0 or (first & needed == 0 and needed & bit):
            take(core, entries, trail, base, slot, needed & ~bit, used | bit, spent, bit)
    while crashed:
        bit = crashed & -crashed
        crashed ^= bit
        slot = CRASHED_SLOTS + slot_of(bit) * SLOT
        first = core[core[slot + KIND] * RULE + OPEN_SAME] & ~used | core[slot + FIRST] & ~spent
        if first == 0:
            take(core, entries, trail, base, slot, needed, used, spent | bit, 0)


@part
def take(
    core: Column,
    entries: Column,
    trail: Column,
    base: int,
    slot: int,
    needed: int,
    used: int,
    spent: int,
    bit: int,
) -> None:
    """Add the configuration reached by a call, given its slot and its bit (0 if it crashed)."""
    wanted, kind = core[WANTED], core[slot + KIND]
    state = after(core, kind, entries[base + STATE])
    place = look(core, state)
    blind = core[kind * RULE + CLASS] == BLIND
    if blind:
        needed &= ~core[OPEN_BLIND]
    seen = needed & core[place + NOOP]
    needed ^= seen
    step = core[TRAILS]
    new = waits = False
    if bit == wanted or entries[base + NEEDED] & ~needed & wanted:
        new = insert(core, entries, place + KEPT, SURVIVOR, state, needed, used & ~wanted, spent, step)
    if bit == wanted or (core[OBSERVED] and needed & wanted == 0):
        waits = False
    elif blind and seen == 0:
        if core[place + LEGAL] & ~used | core[place + LEGAL_CRASHED] & ~spent:
            waits = insert(core, entries, place + WAITING, NO_BLIND_NEXT, state, needed, used, spent, step)
    else:
        waits = insert(core, entries, place + WAITING, ANY_NEXT, state, needed, used, spent, step)
    if new or waits:
        link = step * STEP
        trail[link + CALL] = core[slot + HOLDER]
        trail[link + PARENT] = entries[base + TRAIL]
        trail[link + WHEN] = core[RETURNED]
        core[TRAILS] += 1


@part
def settle(core: Column, entries: Column, front: Column) -> bool:
    """Make the survivors the front and end the wanted call; return whether there are any survivors."""
    count = 0
    for number in range(core[ENTRIES]):
        entry = number * ENTRY
        if entries[entry + FLAG] == SURVIVOR:
            base = count * ENTRY
            for field in range(TRAIL + 1):
                front[base + field] = entries[entry + field]
            count += 1
    if count == 0:
        return False
    core[FRONT] = count
    core[ENTRIES] = 0
    core[RETURNED] += 1
    core[STEPS] += 1
    end(core, core[WANTED])
    return True


@kernel
def advance(problem: Problem, core: Column, entries: Column, front: Column, trail: Column, steps: int) -> int:  # noqa: C901, PLR0912 - the phases of a stage, one branch each
    """Walk until the end or for about `steps` steps, and return why the walk stopped."""
    core[STEPS] = 0
    while core[STEPS] <= steps:
        phase = core[PHASE]
        if phase == INVOKE:
            if core[RETURNED] == len(problem.completed):
                return FINISHED
            if not invoke(problem, core):
                return WIDE
            start_stage(core, problem.completed[core[RETURNED]])
        elif phase == CARRY:
            if (core[ENTRIES] + 2) * ENTRY > len(entries):
                return FULL
            if core[CURSOR] < core[FRONT]:
                carry(core, entries, front, core[CURSOR] * ENTRY)
                core[CURSOR] += 1
            else:
                core[CURSOR] = 0
                core[FRESH] = 0
                core[PHASE] = EXTEND
        elif phase == EXTEND:
            if (core[ENTRIES] + 2 * ROOM) * ENTRY > len(entries) or (core[TRAILS] + ROOM) * STEP > len(trail):
                return FULL
            if core[CURSOR] < core[ENTRIES]:
                base = core[CURSOR] * ENTRY
                if entries[base + FLAG] >= ANY_NEXT:
                    extend(core, entries, trail, base)
                core[CURSOR] += 1
            else:
                core[PHASE] = SETTLE
        elif settle(core, entries, front):
            core[PHASE] = INVOKE
        else:
            return STUCK
    return PAUSED
