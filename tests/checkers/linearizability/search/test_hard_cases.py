"""Small histories of one key, each of which an algorithm gets wrong if one of its rules is broken.

A line of `hard_cases.jsonl`, or of `hard_cases_of_prices.jsonl`, says which mistakes it `catches`. Its events
are (process, type, f, value), and further fields if there are any. Random histories meet some of these cases
only once in thousands.
"""

import json
import random
from dataclasses import replace
from pathlib import Path

import pytest

from splitbrain.checkers.budget import Budget, Watch
from splitbrain.checkers.linearizability.fast import registers
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.outcome import Linearization, Refutation
from splitbrain.checkers.linearizability.search import configuration_graph
from splitbrain.checkers.linearizability.search.compiled import run
from splitbrain.checkers.linearizability.search.lagrangian import pricing
from splitbrain.checkers.linearizability.search.lagrangian.bounded_search import (
    FeasiblePath,
    GuidedSearch,
    Stopped,
)
from splitbrain.checkers.linearizability.search.lagrangian.prices import costs_under, write_out
from splitbrain.checkers.linearizability.search.lagrangian.relaxed_graph import relax
from splitbrain.checkers.linearizability.search.lagrangian.subgradient import PriceUpdates
from splitbrain.checkers.linearizability.search.transitions import Transitions, canonical_kinds
from splitbrain.checkers.models import BUILT_IN, CasRegister, MultiRegister
from splitbrain.checkers.verifier.prices import cheapest_order
from splitbrain.checkers.verifier.semantics import Semantics, task
from splitbrain.histories import build_history

MODELS = {model.name: model for model in BUILT_IN}
CLAIM = Semantics("cas-register", None, nil_reads_any=False, failed_cas_observed=False, keyed=False)


def each_case_of(name):
    cases = [json.loads(line) for line in Path(__file__).with_name(name).read_text().splitlines()]
    return pytest.mark.parametrize("case", cases, ids=lambda case: case["catches"][0])


def history_of(events):
    return build_history(
        {"process": process, "type": kind, "f": f, "value": value, **dict(*more)}
        for process, kind, f, value, *more in events
    )


def one_key(history, model, initial=None):
    """Return the calls of a history's only key, and their kinds."""
    columns = normalise(history, model, initial, keyed=False)
    return columns.keys[0], columns.kinds


@each_case_of("hard_cases.jsonl")
def test_each_algorithm_that_decides_is_right(small, case):
    history = history_of(case["events"])
    model = MODELS[case["model"]]()
    assert small.brute_force(small.calls_of(history)) is case["valid"]
    calls, kinds = one_key(history, model)
    outcomes = [registers.decide(calls, kinds, Watch(Budget()))]
    if all(kinds.flat[kind] for kind in calls.kinds):
        outcomes.append(registers.refute(calls, kinds, Watch(Budget())))
    outcomes += [
        search.decide(calls, kinds, model, None, Budget(configurations=50_000))
        for search in (configuration_graph, run)
    ]
    # A built-in model has tables that are made for it. A subclass gets those that any model gets.
    own_model = type("Own", (type(model),), {})()
    outcomes.append(run.decide(calls, kinds, own_model, None, Budget(configurations=50_000)))
    assert any(isinstance(each, Linearization | Refutation) for each in outcomes)
    for outcome in outcomes:
        assert not isinstance(outcome, Refutation if case["valid"] else Linearization)
        if isinstance(outcome, Linearization):
            assert small.is_linearization(history, calls, outcome.order)


@each_case_of("hard_cases_of_prices.jsonl")
def test_pricing_is_right(small, case):
    history = history_of(case["events"])
    assert small.brute_force(small.calls_of(history)) is case["valid"]
    calls, kinds = one_key(history, CasRegister())
    outcome = pricing.decide(calls, kinds, CasRegister(), None, Budget(configurations=20_000))
    if case["valid"]:
        assert small.is_linearization(history, calls, outcome.order)
    else:
        assert isinstance(outcome, Refutation)
        assert outcome.rule != "counted", "prices prove it as well"


@each_case_of("hard_cases_of_prices.jsonl")
def test_the_search_that_prices_guide_is_right_by_itself(small, case):
    history = history_of(case["events"])
    calls, kinds = one_key(history, CasRegister())
    relaxed = relax(
        canonical_kinds(calls, kinds)[0], kinds, Transitions(CasRegister(), kinds, None), Budget()
    )
    if relaxed.stuck is not None:
        assert not case["valid"]
        return
    updates = PriceUpdates([len(group.calls) for group in relaxed.groups])
    answer = GuidedSearch(relaxed, Budget()).search(costs_under(relaxed, updates.whole(updates.mean)), 10_000)
    assert not isinstance(answer, Stopped)
    assert isinstance(answer, FeasiblePath) is case["valid"]
    if case["valid"]:
        assert small.is_linearization(history, calls, write_out(relaxed, answer.path))


@each_case_of("hard_cases_of_prices.jsonl")
def test_the_verifier_accepts_the_prices_of_a_refutation_and_none_for_a_valid_history(case):
    history = history_of(case["events"])
    tasks = [task(CLAIM, operation) for operation in history]
    if case["valid"]:
        draws = random.Random(0)
        prices = {each.invoke: draws.randrange(1, 4) for each in tasks if each.complete is None}
    else:
        calls, kinds = one_key(history, CasRegister())
        refutation = pricing.decide(calls, kinds, CasRegister(), None, Budget())
        prices = {calls.invokes[call]: price for call, price in refutation.prices.items()}
    cost = cheapest_order(tasks, {None: None}, prices, Budget(configurations=100_000))
    assert (cost is not None and cost <= sum(prices.values())) is case["valid"]


def test_a_crashed_transaction_may_be_needed_before_one_that_is_legal_without_it():
    history = history_of(
        [
            (0, "invoke", "txn", [["w", "x", 1], ["w", "y", 1]]),
            (1, "invoke", "txn", [["w", "x", 2]]),
            (1, "ok", "txn", [["w", "x", 2]]),
            (2, "invoke", "txn", [["r", "x", None], ["r", "y", None]]),
            (2, "ok", "txn", [["r", "x", 2], ["r", "y", 1]]),
        ]
    )
    model, initial = MultiRegister().starting(None)
    outcome = pricing.decide(*one_key(history, model, initial), model, initial, Budget(configurations=20_000))
    assert isinstance(outcome, Linearization)
    tasks = [task(replace(CLAIM, model="multi-register"), each) for each in history]
    assert cheapest_order(tasks, {"x": None, "y": None}, {0: 1}, Budget(configurations=100_000)) == 1
