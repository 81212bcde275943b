"""Small histories for the fast algorithms that otherwise meet their oracles only in slow tests.

A line of `hard_cases.jsonl` says which mutants it `catches`. It names its oracle: a module of this folder, or
one of the `TYPES`. Its events are (process, type, f, value), and further fields if there are any.
"""

import json
from pathlib import Path

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability import dispatch
from splitbrain.checkers.linearizability.fast import banks
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.outcome import Linearization, Refutation
from splitbrain.histories import build_history
from tests.checkers.differential.sequential_types import TYPES
from tests.checkers.differential.small_histories import calls_of, linearizable
from tests.checkers.oracles.test_oracles import MODELS, ORACLES

CASES = [json.loads(line) for line in Path(__file__).with_name("hard_cases.jsonl").read_text().splitlines()]


def problem_of(case):
    """Return the oracle's verdict, and the calls, kinds, model and initial state."""
    history = build_history(
        (
            {"process": process, "type": kind, "f": f, "value": value, **dict(*more)}
            for process, kind, f, value, *more in case["events"]
        ),
        keyed="no",
    )
    name = case["oracle"]
    if name in ORACLES:
        model = MODELS[name]()
        options = getattr(ORACLES[name], "OPTIONS", {})
        is_valid = ORACLES[name].allows(name, history)
    else:
        model = MODELS[TYPES[name].model]()
        options = TYPES[name].options
        is_valid = linearizable(TYPES[name], calls_of(history))
    model, initial = model.starting(options.get("initial", model.initial))
    columns = normalise(history, model, initial, keyed=False)
    (calls,) = columns.keys
    return is_valid, (calls, columns.kinds, model, initial)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["catches"][0])
def test_the_fast_algorithm_does_not_contradict_the_oracle(case, monkeypatch):
    monkeypatch.setattr(banks, "MIN_CRASHED_TRANSFERS", 0)
    is_valid, key = problem_of(case)
    outcome = dispatch.decide(*key, Budget(), method="fast").outcome
    assert not isinstance(outcome, Refutation if is_valid else Linearization)
