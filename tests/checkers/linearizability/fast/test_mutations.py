"""Each rule and condition of the algorithms of data types is needed: without it, verdicts go wrong.

A rule is changed in the source of one module; on small random histories the changed algorithm must contradict
brute force, give an order that isn't legal, name a core that isn't refuted, or fail on its own invariant.
"""

import inspect
import sys
import types

import pytest

from splitbrain.checkers.budget import Budget, Watch
from splitbrain.checkers.linearizability.fast import (
    by_value,
    containers,
    counters,
    crashed_removals,
    grow_only_sets,
    locks,
    observers,
    priority_gaps,
    priority_queues,
    queue_order,
    queues,
    sets,
    stack_segments,
    stacks,
    unordered_queues,
)
from splitbrain.checkers.linearizability.outcome import Linearization, Undecided

ORDER = (
    containers,
    by_value,
    crashed_removals,
    queue_order,
    queues,
    unordered_queues,
    stack_segments,
    stacks,
    priority_gaps,
    priority_queues,
    sets,
    locks,
    observers,
    counters,
    grow_only_sets,
)
ALGORITHM = {
    "set": sets,
    "fifo-queue": queues,
    "stack": stacks,
    "priority-queue": priority_queues,
    "mutex": locks,
    "queue": unordered_queues,
    "counter": counters,
    "grow-set": grow_only_sets,
}
SET, QUEUE, STACK, PRIORITY, MUTEX, UNORDERED, COUNTER, GROWS = ALGORITHM

MUTANTS = {
    "containers: never inserted": (QUEUE, by_value, "if inserted[rows.names[call]] == NONE:", "if False:"),
    "containers: inserted twice": (STACK, by_value, "if twice != NONE:", "if False:"),
    "containers: removed twice": (
        QUEUE,
        by_value,
        "if rows.roles[call] == _REMOVES and removal != NONE:",
        "if False:",
    ),
    "containers: removed from the future": (
        QUEUE,
        by_value,
        "if returned < contents.added[value]:",
        "if False:",
    ),
    "containers: peeked after the removal": (
        QUEUE,
        by_value,
        "if removal != NONE and rows.returns[removal] < invoked:",
        "if False:",
    ),
    "containers: crashed insertions never happened": (QUEUE, by_value, " or seen[rows.names[call]] != 0", ""),
    "containers: a removal may come before its insertion was invoked": (
        QUEUE,
        by_value,
        "max(invoked, contents.added[value])",
        "invoked",
    ),
    "containers: what stays is gone": (STACK, by_value, "contents.last[value] = NEVER", "pass"),
    "containers: what is there at first comes in any order": (
        QUEUE,
        by_value,
        "before = 2 * (value - initial)",
        "before = -9 - value",
    ),
    "stays: an empty gap at the end": (
        STACK,
        containers,
        "if gaps[place] >= contents.returns[call]:",
        "if False:",
    ),
    "stays: forget the run before": (
        QUEUE,
        containers,
        "if run >= 0 and gaps[place] < ends[run]:",
        "if False:",
    ),
    "stays: runs don't merge": (
        STACK,
        containers,
        "max(ends[runs - 1], contents.last[value])",
        "contents.last[value]",
    ),
    "settling: crashed removals are never needed": (
        QUEUE,
        crashed_removals,
        "elif lower > 0:",
        "elif False:",
    ),
    "settling: everybody needs a crashed removal gone": (
        STACK,
        crashed_removals,
        "elif lower > 0:",
        "elif lower := count:",
    ),
    "settling: crashed removals come before they were invoked": (
        QUEUE,
        crashed_removals,
        "if invokes[crashed[left]] > soonest:",
        "if False:",
    ),
    "settling: as many crashed removals as one likes": (
        PRIORITY,
        crashed_removals,
        "if len(needs.values) > len(contents.crashed):",
        "if False:",
    ),
    "settling: a failed assignment refutes": (
        QUEUE,
        crashed_removals,
        "return Undecided(UNSETTLED)",
        "return steps",
    ),
    "settling: crashed removals took nothing": (
        STACK,
        crashed_removals,
        "if contents.removals[value] == NONE:",
        "if False:",
    ),
    "settling: made-up removals are late": (
        STACK,
        crashed_removals,
        "contents.crashed[0]",
        "contents.crashed[-1]",
    ),
    "queues: enqueues in any order": (
        QUEUE,
        queue_order,
        "added[by_added[next_added]] < stored[v0]",
        "True",
    ),
    "queues: heads in any order": (QUEUE, queue_order, "last[by_last[next_last]] <= heads[v1]", "True"),
    "queues: the first head waits for itself": (
        QUEUE,
        queue_order,
        "if v2 == NONE or last[v1] <= heads[v2]:",
        "if False:",
    ),
    "queues: the first head waits for nobody": (
        QUEUE,
        queue_order,
        "if v2 == NONE or last[v1] <= heads[v2]:",
        "if True:",
    ),
    "queues: peeks are no heads": (
        QUEUE,
        queue_order,
        "min(heads[value], contents.returns[contents.peeks[peek]])",
        "heads[value]",
    ),
    "queues: empty whenever nothing is sure": (
        QUEUE,
        queue_order,
        "first_from(rising, 0, len(rising), contents.last[value])",
        "len(gaps)",
    ),
    "unordered queues: a value comes when its first operation has long returned": (
        UNORDERED,
        unordered_queues,
        "contents.first[value] - 1, contents.last[value]",
        "contents.first[value] + 1, contents.last[value]",
    ),
    "unordered queues: a value goes before its last operation is invoked": (
        UNORDERED,
        unordered_queues,
        "contents.first[value] - 1, contents.last[value]",
        "contents.first[value] - 1, contents.last[value] - 1",
    ),
    "unordered queues: no value comes and goes at once": (
        UNORDERED,
        unordered_queues,
        "at_once = goes <= comes",
        "at_once = False",
    ),
    "unordered queues: peeks look when their value comes": (
        UNORDERED,
        unordered_queues,
        "max(comes, contents.invokes[peek])",
        "comes",
    ),
    "unordered queues: a value goes before the last peek looks": (
        UNORDERED,
        unordered_queues,
        "LEAVES if gap == goes else LOOKS",
        "LOOKS",
    ),
    "unordered queues: who found nothing needs nobody to be gone": (
        UNORDERED,
        unordered_queues,
        "sees[place] = placed.values[place] == NONE",
        "pass",
    ),
    "unordered queues: who found nothing looks as it is invoked": (
        UNORDERED,
        unordered_queues,
        "put(room, gaps[place],",
        "put(room, contents.invokes[contents.empties[place]],",
    ),
    "counters: any numbers are added": (COUNTER, counters, "if len(amounts) > 1:", "if False:"),
    "counters: half an addition": (COUNTER, counters, "if rest or level < 0:", "if level < 0:"),
    "counters: fewer than no additions": (COUNTER, counters, "if rest or level < 0:", "if rest:"),
    "counters: reads may go back": (
        COUNTER,
        counters,
        "if behind[slots.reads[at]] > slots.of_read[at]:",
        "if False:",
    ),
    "counters: additions stand anywhere behind the first read": (
        COUNTER,
        counters,
        " and behind[additions[begun]] < slot",
        "",
    ),
    "counters: the ones that may wait longest come first": (
        COUNTER,
        counters,
        "sort_by(last, by_urgency)",
        "sort_by(column(-slot for slot in last), by_urgency)",
    ),
    "counters: a slot may take fewer": (
        COUNTER,
        counters,
        "if size > waiting[0] or (",
        "size = min(size, waiting[0])\n        if (",
    ),
    "counters: an addition may come after its last slot": (
        COUNTER,
        counters,
        "last[by_urgency[waiting[1]]] < slot",
        "False",
    ),
    "counters: crashed additions are all there": (
        COUNTER,
        counters,
        "_completed(slots, by_urgency, waiting)",
        "waiting[0] * (slot > 0)",
    ),
    "counters: crashed additions come first": (
        COUNTER,
        counters,
        "sort_by(slots.returns, by_urgency)",
        "sort_by(column(-end for end in slots.returns), by_urgency)",
    ),
    "counters: additions of a slot in any order": (
        COUNTER,
        counters,
        "order[call] = call",
        "order[-1 - call] = call",
    ),
    "stacks: values at once are left out": (
        STACK,
        stacks,
        "_at_once(contents, value, contents.last[value], room)",
        "pass",
    ),
    "stretches: pushed after others": (
        STACK,
        stack_segments,
        " and contents.added[row.values[place]] < row.first[start]",
        "",
    ),
    "stretches: popped before others": (
        STACK,
        stack_segments,
        " or contents.taken[row.values[place]] <= last",
        "",
    ),
    "stretches: peeks at any time": (STACK, stack_segments, "if reach <= gap:", "if True:"),
    "stretches: peeks only where nothing is left": (STACK, stack_segments, "if gap > latest:", "if True:"),
    "stretches: no further hop": (STACK, stack_segments, "if further > reach:", "if False:"),
    "stretches: never a new stretch": (
        STACK,
        stack_segments,
        "while reach < row.last[taken]:",
        "while False:",
    ),
    "stretches: the part before keeps its end": (
        STACK,
        stack_segments,
        "_add_stretch(row, start, place, reach)",
        "_add_stretch(row, start, place, last)",
    ),
    "stretches: the core is a chain only": (
        STACK,
        stack_segments,
        "if value not in chosen and peek != NONE:",
        "if False:",
    ),
    "priorities: covered gaps are free": (PRIORITY, priority_gaps, "if earliest > latest:", "if False:"),
    "priorities: a peek may follow the poll": (PRIORITY, priority_gaps, "elif go > latest:", "elif False:"),
    "priorities: a peek doesn't hurry the insertion": (
        PRIORITY,
        priority_gaps,
        "come = min(come, latest)",
        "pass",
    ),
    "priorities: a peek doesn't delay the poll": (
        PRIORITY,
        priority_gaps,
        "if earliest > go:",
        "if look == peeks_end:",
    ),
    "priorities: polls of a gap from the smallest up": (
        PRIORITY,
        priority_gaps,
        "len(contents.first) - rank,",
        "rank,",
    ),
    "priorities: the smallest first": (
        PRIORITY,
        priority_gaps,
        "range(len(ranks) - 1, -1, -1)",
        "range(len(ranks))",
    ),
    "priorities: found empty at any time": (
        PRIORITY,
        priority_gaps,
        "if gap >= contents.returns[call]:",
        "if False:",
    ),
    "priorities: the core is the value alone": (
        PRIORITY,
        priority_queues,
        "values += covering(contents, larger, start, end)",
        "pass",
    ),
    "sets: no second turn": (SET, sets, "role == _TURNS | walk.state[_PRESENT] and not _turn(walk)", "False"),
    "sets: observers see only what was": (SET, sets, "range(walk.state[_OBSERVING])", "()"),
    "sets: any running call turns": (
        SET,
        sets,
        "rank = pop(flips)",
        "rank = flips[flips[0]]\n    flips[0] -= 1",
    ),
    "sets: crashed calls do nothing": (SET, sets, "not call.known or (", "call.known and ("),
    "sets: absent at first": (SET, sets, "walk.state[_PRESENT] = present", "pass"),
    "mutexes: held by two": (MUTEX, locks, "before.end > after.start", "False"),
    "mutexes: released when it returned": (
        MUTEX,
        locks,
        "_Hold(calls.returns[acquire], invoked, acquire, call)",
        "_Hold(calls.returns[acquire], returned, acquire, call)",
    ),
    "mutexes: acquired when it was asked for": (
        MUTEX,
        locks,
        "_Hold(calls.returns[acquire], invoked, acquire, call)",
        "_Hold(calls.invokes[acquire], invoked, acquire, call)",
    ),
    "mutexes: a process that acquires twice": (MUTEX, locks, "elif process in acquired:", "elif False:"),
    "mutexes: what isn't released is free": (
        MUTEX,
        locks,
        "_Hold(calls.returns[acquire], FOREVER, acquire, _NO_CALL)",
        "_Hold(calls.returns[acquire], calls.returns[acquire], acquire, _NO_CALL)",
    ),
    "grow sets: named twice": (GROWS, grow_only_sets, "if len(found) < len(result):", "if False:"),
    "grow sets: never added": (
        GROWS,
        grow_only_sets,
        "if element not in history.first_adds:",
        "if False:",
    ),
    "grow sets: reads in any relation": (GROWS, grow_only_sets, "if not previous <= found:", "if False:"),
    "grow sets: empty at first": (
        GROWS,
        grow_only_sets,
        "previous, before, stage = frozenset(history.initial), None, 0",
        "previous, before, stage = frozenset(), None, 0",
    ),
    "grow sets: what was there at first comes late": (
        GROWS,
        grow_only_sets,
        "_ANYWHERE if element in initial else behind",
        "behind",
    ),
    "grow sets: unread adds anywhere": (
        GROWS,
        grow_only_sets,
        "_ANYWHERE if element in initial else behind",
        "_ANYWHERE",
    ),
    "grow sets: crashed first_adds are left out": (
        GROWS,
        grow_only_sets,
        "end, needed = slot, True",
        "end = slot",
    ),
    "grow sets: first_adds may be late": (GROWS, grow_only_sets, "end, needed = slot, True", "needed = True"),
    "grow sets: every add brings": (GROWS, grow_only_sets, "if first_adds[element] == number:", "if True:"),
    "grow sets: the last add brings": (
        GROWS,
        grow_only_sets,
        "self.first_adds.setdefault(self.added[kind], number)",
        "self.first_adds[self.added[kind]] = number",
    ),
    "grow sets: other adds anywhere": (
        GROWS,
        grow_only_sets,
        "slot = 2 * stage",
        "slot = 2 * stage if first_adds[element] == number else 0",
    ),
    "grow sets: reads may be late": (
        GROWS,
        grow_only_sets,
        "slot = end = 2 * stages.of_read[kind] + 1",
        "slot = 2 * stages.of_read[kind] + 1",
    ),
    "grow sets: nobody is too late": (GROWS, grow_only_sets, "if largest > upper[call]:", "if False:"),
    "grow sets: the last to return counts, not the largest": (
        GROWS,
        grow_only_sets,
        "if lower[ends[ended]] > largest:",
        "if True:",
    ),
    "grow sets: nobody waits for those before": (
        GROWS,
        grow_only_sets,
        "max(lower[call], largest)",
        "lower[call]",
    ),
    "grow sets: known by an add that had not returned": (
        GROWS,
        grow_only_sets,
        "if adds and history.calls.returns[adds[0]] < invoked:",
        "if adds:",
    ),
    "grow sets: two reads in real time": (
        GROWS,
        grow_only_sets,
        "if returns[early] < invokes[late]:",
        "if True:",
    ),
    "grow sets: a read before the add had returned": (
        GROWS,
        grow_only_sets,
        "if calls.returns[early] < calls.invokes[reads[-1]]:",
        "if True:",
    ),
}


def _mutated(module, old, new):
    """Return copies of the algorithms in which one module's source is changed."""
    source = inspect.getsource(module)
    assert old in source, f"{module.__name__} no longer says {old!r}"
    copies = {}
    for original in ORDER:
        text = inspect.getsource(original)
        if original is module:
            text = text.replace(old, new)
        copy = types.ModuleType(original.__name__)
        copy.__package__ = original.__package__
        held = {name: sys.modules.get(name) for name in (*copies, original.__name__)}
        sys.modules.update(copies)
        sys.modules[original.__name__] = copy
        try:
            exec(compile(text, original.__file__, "exec"), copy.__dict__)
        finally:
            sys.modules.update(held)
        copies[original.__name__] = copy
    return copies


def _goes_wrong(drawn, model, algorithm, seeds):
    for seed in seeds:
        operations, initial = drawn.draw(model, seed)
        calls, kinds = drawn.columns(operations, model, initial)
        try:
            outcome = algorithm.decide(calls, kinds, Watch(Budget()))
        except (AssertionError, IndexError, KeyError, TypeError, ValueError):
            return True
        if isinstance(outcome, Undecided):
            continue
        if isinstance(outcome, Linearization):
            if not drawn.legal_order(model, operations, outcome.order, initial):
                return True
            continue
        core = [operations[call] for call in sorted(set(outcome.core))]
        few = drawn.looked_at(core, initial, outcome.elements)
        if drawn.linearizable(model, operations, initial) or drawn.linearizable(model, *few):
            return True
    return False


@pytest.mark.parametrize("model", ALGORITHM)
@pytest.mark.slow
def test_the_unchanged_algorithms_are_right_on_the_histories_that_detect_the_mutants(drawn, model):
    copies = _mutated(containers, "return", "return")
    assert not _goes_wrong(drawn, model, copies[ALGORITHM[model].__name__], range(1000))


@pytest.mark.slow
@pytest.mark.parametrize("rule", MUTANTS)
def test_an_algorithm_with_a_rule_broken_is_wrong_about_some_small_history(drawn, rule):
    model, module, old, new = MUTANTS[rule]
    copies = _mutated(module, old, new)
    assert _goes_wrong(drawn, model, copies[ALGORITHM[model].__name__], range(20_000)), rule
