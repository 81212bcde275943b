"""Each condition and each side condition of the algorithms is needed: without it, verdicts go wrong.

A rule is changed in the source of one module, the changed module decides small random histories, and
brute force must disagree with it (or the module fail on its own invariant) within a bounded number of
them.
"""

import inspect
import sys
import types
from functools import partial
from itertools import chain
from unittest.mock import patch

import pytest

from splitbrain.checkers.budget import Budget, Watch
from splitbrain.checkers.linearizability.calls import normalise
from splitbrain.checkers.linearizability.fast import observers, registers, zones
from splitbrain.checkers.linearizability.outcome import Linearization, Undecided
from splitbrain.checkers.linearizability.search import (
    configuration_graph,
    crashed_calls,
    depth_first,
    open_calls,
    transitions,
)
from splitbrain.checkers.linearizability.search.compiled import memory, path, run, tables, walk
from splitbrain.checkers.models import BUILT_IN
from splitbrain.checkers.models import kv as kv_model
from splitbrain.histories import build_history

MODELS = {model.name: model for model in BUILT_IN}

MUTANTS = {
    "zones: the conflict reversed": (zones, "[block] < blocks.latest[last]", "[block] > blocks.latest[last]"),
    "zones: no conflict between blocks": (zones, "blocks.earliest[block] < blocks.latest[last]", "False"),
    "zones: order blocks by earliest return alone": (
        zones,
        "min(blocks.earliest[block], blocks.latest[block])",
        "blocks.earliest[block]",
    ),
    "zones: order blocks by latest invocation alone": (
        zones,
        "min(blocks.earliest[block], blocks.latest[block])",
        "blocks.latest[block]",
    ),
    "zones: several writers of an observed value": (
        zones,
        "if clusters.writer[value] != NO_CALL:",
        "if False:",
    ),
    "zones: the initial value isn't written": (zones, "clusters.writer[INITIAL] = clusters", "clusters"),
    "zones: the initial value isn't the first": (
        zones,
        "BEFORE_EVERYTHING if first == len(calls.reads) else ",
        "",
    ),
    "zones: crashed writes of observed values return": (
        zones,
        "blocks.returner[block] = calls.returns[call],",
        "blocks.returner[block] = min(calls.returns[call], calls.invokes[call] + 1),",
    ),
    "zones: no order inside a block": (
        zones,
        "calls.returns[blocks.order[place]] < blocks.latest[block]",
        "False",
    ),
    "zones: reads may come before their write": (
        zones,
        "calls.returns[reader] < calls.invokes[cluster]",
        "False",
    ),
    "zones: two cas from one value": (zones, "if clusters.following[source] != NO_CALL:", "if False:"),
    "zones: circles of cas": (zones, "not reached[cluster]", "False"),
    "zones: drop unequal cas for good": (
        registers,
        "complete = insert_observers(calls, kinds, plain(order), observers, watch)",
        "complete = plain(order)",
    ),
    "zones: an unequal cas without a place refutes": (
        registers,
        'return Undecided("a failed comparison',
        'return Refutation("x", ()) or Undecided("',
    ),
    "zones: crashed cas observe nothing, even observed ones": (zones, "while count > 0:", "while False:"),
    "insertion: ignore the excluded value": (observers, "if excluded != NONE and", "if False and"),
    "insertion: ignore what began later": (
        observers,
        "gap >= len(begun) or begun[gap] > returns[observer]",
        "gap >= len(begun)",
    ),
    "insertion: ignore what is over": (
        observers,
        "max(floor, bisect_right(pending, invokes[observer]))",
        "floor",
    ),
    "insertion: ignore the order of observers": (observers, "floor = max(floor,", "floor = min(floor,"),
    "necessary: the initial value counts as never written": (zones, "if value != INITIAL:", "if True:"),
    "necessary: the initial value isn't there once": (zones, "writers[INITIAL] = 1", "writers[INITIAL] = 0"),
    "necessary: two cas from a value with several writers": (zones, " and writers[value] == 1", ""),
    "necessary: any other writer was too late": (
        zones,
        " if first_writer[value] == NO_CALL else first_writer[value]",
        "",
    ),
    "configurations: any call that is legal and changes nothing now is an observer": (
        open_calls,
        "= kinds.observer",
        "= [each or reads < 0 for each, reads in zip(kinds.observer, kinds.reads)]",
    ),
    "configurations: unnamed values are dropped states": (
        transitions,
        "writes[kind] if writes[kind] in named else None",
        "writes[kind] if writes[kind] in named else -1",
    ),
    "configurations: only demanded when illegal": (
        crashed_calls,
        "return after_run not in (IMPOSSIBLE, alone)",
        "return alone == IMPOSSIBLE and after_run >= 0",
    ),
    "configurations: never demanded": (
        crashed_calls,
        "return after_run not in (IMPOSSIBLE, alone)",
        "return False",
    ),
    "configurations: linearize without waiting for the return": (
        configuration_graph,
        "survivors[configuration ^ bit] = trail\n",
        "survivors[configuration] = trail\n",
    ),
    "configurations: no crashed call helps": (
        configuration_graph,
        "        if useful:\n",
        "        if False:\n",
    ),
    "configurations: what was used is forgotten where no crashed call helps": (
        configuration_graph,
        "(self._node(after, used) if crashed else after)",
        "(self._node(after, 0) if crashed else after)",
    ),
    "supply: any other use dominates": (crashed_calls, "other & ~used == 0", "True"),
    "supply: a kind is never used up": (
        crashed_calls,
        "if taken >= self._invoked[number]:",
        "if taken >= len(members):",
    ),
    "supply: an unequal cas demands nothing": (crashed_calls, "if differs[kind] != NONE:", "if False:"),
    "supply: a crashed cas needs nothing": (
        crashed_calls,
        "if value != NONE and value not in needed:",
        "if False:",
    ),
    "transitions: an access finds anything": (transitions, "kinds.reads[kind] not in (NONE, held) or ", ""),
    "transitions: an unequal cas finds anything": (transitions, " or kinds.differs[kind] == held", ""),
    "transitions: forget that a step was illegal": (transitions, "return IMPOSSIBLE", "return state"),
    "kernel: whatever is legal is parked": (walk, "if reached == state:", "if reached != NIL:"),
    "kernel: any call parks the blind ones": (
        walk,
        "if blind:\n        needed &=",
        "if True:\n        needed &=",
    ),
    "kernel: a blind call parks all others": (walk, "needed &= ~core[OPEN_BLIND]", "needed = 0"),
    "kernel: a parked call is used": (
        walk,
        "    seen = needed & core[place + NOOP]\n",
        "    seen = needed & core[place + NOOP]\n    used |= seen\n",
    ),
    "kernel: dominance ignores what is needed": (walk, "(its_needed & ~needed) | ", ""),
    "kernel: dominance ignores what is used": (walk, " | (its_used & ~used)", ""),
    "kernel: dominance ignores what is spent": (walk, " | (its_spent & ~spent)", ""),
    "kernel: drop whatever needs more": (
        walk,
        "if (needed & ~its_needed) | (used & ~its_used) | (spent & ~its_spent) == 0:",
        "if needed & ~its_needed == 0:",
    ),
    "kernel: an equal call goes first though it returns later": (
        memory,
        "if problem.returns[core[same + HOLDER]] < problem.returns[call]:",
        "if problem.returns[core[same + HOLDER]] > problem.returns[call]:",
    ),
    "kernel: any call of the kind goes first": (
        memory,
        "core[slot + FIRST] = call, kind, first",
        "core[slot + FIRST] = call, kind, core[OPEN]",
    ),
    "kernel: the slot of a call that returned still goes first": (
        memory,
        "core[slot_of(other) * SLOT + FIRST] &= ~bit",
        "core[slot_of(other) * SLOT + FIRST] |= 0",
    ),
    "kernel: a parked call returns without its last chance": (
        walk,
        "if core[OBSERVED] or used & wanted:",
        "if True:",
    ),
    "kernel: a call that was parked must be taken": (
        walk,
        "if bit == wanted or entries[base + NEEDED] & ~needed & wanted:",
        "if bit == wanted:",
    ),
    "kernel: once parked a call isn't taken": (
        walk,
        "if bit == wanted or (core[OBSERVED] and needed & wanted == 0):",
        "if bit == wanted or needed & wanted == 0:",
    ),
    "kernel: the bit of a call that returned stays": (
        walk,
        "state, needed, used & ~wanted, spent, step)",
        "state, needed, used, spent, step)",
    ),
    "kernel: survivors dominate those that wait": (walk, "place + WAITING, ", "place + KEPT, "),
    "kernel: a blind call has no purpose but calls that aren't blind": (
        walk,
        "elif blind and seen == 0:",
        "elif blind:",
    ),
    "kernel: no purpose in crashed calls": (
        walk,
        " | core[place + LEGAL_CRASHED] & ~spent:",
        ":",
    ),
    "kernel: a blind call changes nothing where its value is": (
        walk,
        "todo |= core[OPEN_BLIND]",
        "todo |= core[OPEN_BLIND] & ~core[place + NOOP]",
    ),
    "kernel: calls run from the beginning": (memory, " and problem.invokes[call] < until:", ":"),
    "kernel: a crashed call isn't used up": (walk, "crashed &= ~spent", "crashed &= -1"),
    "kernel: a cas is blind": (
        tables,
        "return BLIND if reads == NONE and differs == NONE else OTHER",
        "return BLIND",
    ),
    "kernel: an append is blind": (tables, "and row.count(row[0]) == len(row) else OTHER", "else OTHER"),
    "kernel: a value that is only excluded is unnamed": (
        tables,
        " | {differs[kind] for kind in present}\n    numbers",
        "\n    numbers",
    ),
    "kernel: an unequal cas needs no crashed call": (
        tables,
        "if any(rules[kind].differs != NONE for kind in completed):",
        "if False:",
    ),
    "kernel: a crashed cas needs no other": (tables, "pending.append(rules[kind].reads)", "pass"),
    "kernel: parked calls are written out late": (
        path,
        "if core[problem.kinds[call] * RULE + CLASS] == BLIND:\n            order",
        "if False:\n            order",
    ),
    "depth first: a configuration is one at every return": (
        depth_first,
        "(stages.stage, node) not in self._seen",
        "node not in {seen for _, seen in self._seen}",
    ),
    "depth first: crashed calls stay when it turns back": (
        depth_first,
        "self._walk.supply.withdraw(calls.kinds[self.invoked])",
        "pass",
    ),
    "depth first: the order keeps what it turned back from": (
        depth_first,
        "del self._order[frame.length :]",
        "del self._order[len(self._order) :]",
    ),
    "lens: every string is hidden": (kv_model, "and self._named[place].startswith(text)", "and False"),
    "lens: every crashed append is hidden": (
        kv_model,
        "call.value if call.value in self._text else NOTHING",
        "NOTHING",
    ),
}


ORIGINALS = (
    observers,
    transitions,
    crashed_calls,
    open_calls,
    zones,
    registers,
    configuration_graph,
    depth_first,
    memory,
    walk,
    path,
    tables,
    run,
    kv_model,
)
"""The modules of the searches, each behind those that it imports."""


def _mutated(module, old, new):
    """Return copies of the searches in which one module's source is changed."""
    source = inspect.getsource(module)
    assert old in source, f"{module.__name__} no longer says {old!r}"
    copies = {}
    for original in ORIGINALS:
        text = inspect.getsource(original)
        if original is module:
            text = text.replace(old, new)
        copy = types.ModuleType(original.__name__)
        copy.__package__ = original.__package__
        copy.__file__ = original.__file__
        held = {name: sys.modules.get(name) for name in copies}
        sys.modules.update(copies)
        sys.modules[original.__name__], before = copy, sys.modules.get(original.__name__)
        try:
            exec(compile(text, original.__file__, "exec"), copy.__dict__)
        finally:
            sys.modules[original.__name__] = before
            sys.modules.update({name: held[name] for name in held})
        copies[original.__name__] = copy
    copies[registers.__name__].zones = copies[zones.__name__]  # it was taken from the package
    return copies


def _goes_wrong(small, copies, algorithms, seeds):
    models = {**MODELS, "kv": copies[kv_model.__name__].Kv}
    handmade = (("cas-register", lines) for lines in small.handmade)
    for name, lines in chain(handmade, map(small.draw, seeds)):
        history = build_history(lines)
        normalised = normalise(history, models[name](), None, keyed=False)
        if not normalised.keys:
            continue
        calls, kinds, truth = normalised.keys[0], normalised.kinds, None
        for decide in _deciders(copies, algorithms, calls, kinds, models[name]()):
            try:
                # `registers` imports it on first use, so it would find the original.
                with patch.object(observers, "insert_observers", copies[observers.__name__].insert_observers):
                    outcome = decide()
            except (AssertionError, KeyError, IndexError, ValueError):
                return True
            if outcome is None or isinstance(outcome, Undecided):
                continue
            truth = small.brute_force(small.calls_of(history)) if truth is None else truth
            if isinstance(outcome, Linearization) != truth or not _holds(small, history, calls, outcome):
                return True
    return False


def _deciders(copies, algorithms, calls, kinds, model):
    for algorithm in algorithms:
        if algorithm is registers:
            if all(kinds.flat[kind] for kind in calls.kinds):
                yield partial(copies[algorithm.__name__].refute, calls, kinds, Watch(Budget()))
            yield partial(copies[algorithm.__name__].decide, calls, kinds, Watch(Budget()))
        else:
            budget = Budget(configurations=50_000)
            yield partial(copies[algorithm.__name__].decide, calls, kinds, model, None, budget)


def _holds(small, history, calls, outcome):
    """Replay a linearization: in real-time order, legal, and with every completed call."""
    if not isinstance(outcome, Linearization):
        return True
    by_position = {call["inv"]: call for call in small.calls_of(history)}
    order = [by_position[calls.invokes[call]] for call in outcome.order]
    latest = -1
    for call in order:
        latest = max(latest, call["inv"])
        if call["ret"] is not None and call["ret"] < latest:
            return False
    complete = sum(call["known"] for call in order) == sum(call["known"] for call in by_position.values())
    return complete and small.replay(order)


ALGORITHMS = {"kernel": (run,), "depth first": (depth_first,)}
"""The algorithms in which a rule of that part is looked for, where not in all the others."""


@pytest.mark.slow
def test_the_unchanged_searches_are_right_on_the_histories_that_detect_the_mutants(small):
    algorithms = (registers, configuration_graph, depth_first, run)
    assert not _goes_wrong(small, _mutated(registers, "return", "return"), algorithms, range(1500))


@pytest.mark.slow
@pytest.mark.parametrize("rule", MUTANTS)
def test_a_search_with_a_rule_broken_is_wrong_about_some_small_history(small, rule):
    algorithms = ALGORITHMS.get(rule.split(":")[0], (registers, configuration_graph))
    assert _goes_wrong(small, _mutated(*MUTANTS[rule]), algorithms, range(9000)), rule
