"""Small histories, each of which a data type's algorithm gets wrong if one of its rules is broken.

A line of `hard_cases.jsonl` says which mistakes it `catches`. Its operations are (f, value, result, known,
invoke, complete, process). Random histories meet some of these cases only once in thousands.
"""

import json
from pathlib import Path

import pytest

from splitbrain.checkers.budget import Budget, Watch
from splitbrain.checkers.linearizability.fast import (
    counters,
    grow_only_sets,
    locks,
    priority_queues,
    queues,
    sets,
    stacks,
    unordered_queues,
)
from splitbrain.checkers.linearizability.outcome import Linearization, Refutation

ALGORITHMS = {
    "set": sets,
    "fifo-queue": queues,
    "stack": stacks,
    "priority-queue": priority_queues,
    "mutex": locks,
    "queue": unordered_queues,
    "counter": counters,
    "grow-set": grow_only_sets,
}
CASES = [json.loads(line) for line in Path(__file__).with_name("hard_cases.jsonl").read_text().splitlines()]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["catches"][0])
def test_an_order_is_legal_and_a_core_is_refuted_by_itself(drawn, case):
    model = case["model"]
    initial = tuple(case["initial"])
    operations = [drawn.operation(*each) for each in case["operations"]]
    assert drawn.linearizable(model, operations, initial) is case["valid"]
    outcome = ALGORITHMS[model].decide(*drawn.columns(operations, model, initial), Watch(Budget()))
    if isinstance(outcome, Linearization):
        assert drawn.legal_order(model, operations, outcome.order, initial)
    elif isinstance(outcome, Refutation):
        core = [operations[call] for call in sorted(set(outcome.core))]
        assert not case["valid"]
        assert not drawn.linearizable(model, *drawn.looked_at(core, initial, outcome.elements))
