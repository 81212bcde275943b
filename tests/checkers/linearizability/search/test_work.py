"""The searches don't waste work, which is counted in configurations."""

import runpy
from pathlib import Path

import pytest

from benchmarks.made_up_stores import history_of
from splitbrain.checkers.budget import Budget, BudgetExceeded
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.explain.prefix import longest_prefix
from splitbrain.checkers.linearizability.fast import banks
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.search import choose, patience
from splitbrain.checkers.linearizability.search.lazy import finder
from splitbrain.checkers.linearizability.search.lazy.graph import Graph
from splitbrain.checkers.models import BUILT_IN
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history

BENCHMARKS = Path(__file__).parents[4] / "benchmarks"

OWN_MODELS = runpy.run_path(str(BENCHMARKS / "own_model.py"))
Texts = OWN_MODELS["Texts"]
MODELS = {model.name: model for model in BUILT_IN}


def proved(model, lines):
    """Return the verified result of a check, and its work."""
    history = build_history(lines)
    budget = Budget(configurations=2_000_000)
    result = check_linearizable(history, MODELS[model], budget=budget)
    assert verify(result.certificate, history).holds is True
    return result, budget.spent


def test_the_permutations_of_slow_appends_do_not_hide_an_earlier_mistake():
    events = [(0, "invoke", "append", "a"), (1, "invoke", "append", "b")]
    events += [(0, "ok", "append", "a"), (1, "ok", "append", "b")]
    events += [(slow, "invoke", "append", str(slow)) for slow in range(2, 10)]
    events += [(0, "invoke", "get", None), (0, "ok", "get", "ba")]
    events += [(slow, "ok", "append", str(slow)) for slow in range(2, 10)]
    history = build_history(
        dict(zip(("process", "type", "f", "value"), each, strict=True)) for each in events
    )
    columns = normalise(history, Texts(), "", keyed=False)
    search = finder.Finder(Graph(columns.keys[0], columns.kinds, Texts(), "", None))
    assert search.run(Budget(), 20_000)[:3] == [1, 0, 10]  # the slow ones have 109,600 orders


@pytest.fixture
def _soon_suspicious(monkeypatch):
    monkeypatch.setattr(choose, "SUSPICION_STEPS", 2_000)


@pytest.mark.costly
@pytest.mark.usefixtures("_soon_suspicious")
@pytest.mark.parametrize("model", ["bank", pytest.param("versioned-register", marks=pytest.mark.slow)])
def test_a_store_that_stands_still_is_refuted_before_the_optimistic_search_gives_up(model):
    result, work = proved(model, history_of(model, 1_500, 0.04, broken=True, clients=4))
    assert result.valid is False
    assert work < 100_000


@pytest.mark.parametrize("model", ["bank", "multi-register"])
def test_the_optimistic_search_goes_on_after_a_false_suspicion(model, monkeypatch):
    lines = history_of(model, 600, 0.08, clients=4)
    unpaused, work = proved(model, lines)
    monkeypatch.setattr(choose, "SUSPICION_STEPS", 1)
    monkeypatch.setattr(banks, "SUSPICION_TURNS", 1)
    paused, same_work = proved(model, lines)
    assert (paused.valid, paused.certificate, same_work) == (True, unpaused.certificate, work)


@pytest.mark.costly
def test_the_greedy_search_forgets_the_timeouts_that_it_has_used():
    """Otherwise its work grows with the square of the length, and a more expensive search takes over."""
    result, _ = proved("cas-register", history_of("cas-register", 30_000, 0.05, clients=20))
    assert (result.valid, result.method) == (True, "greedy")


def test_transactions_get_one_optimistic_search(monkeypatch):
    begun = []
    make = finder.Finder
    monkeypatch.setattr(finder, "Finder", lambda graph: begun.append(graph) or make(graph))
    monkeypatch.setattr(patience, "PATIENCE_STEPS", 0)
    assert proved("multi-register", history_of("multi-register", 60, clients=3))[0].valid is True
    assert len(begun) == 1


def test_the_witness_of_a_store_with_versions_does_not_grow_with_the_history():
    result, _ = proved("versioned-kv", history_of("versioned-kv", 1_000, broken=True, seed=1))
    assert len(result.certificate["operations"]) < 20


def test_replaying_the_order_before_a_violation_keeps_to_the_budget():
    history = build_history(history_of("grow-set", 300, broken=True, seed=1))
    model = MODELS["grow-set"]()
    stuck = check_linearizable(history, model).violations[0].evidence["stuck"]
    steps = []
    step = model.step
    model.step = lambda *arguments: steps.append(arguments) or step(*arguments)
    with pytest.raises(BudgetExceeded):
        longest_prefix(history, model, stuck, Budget(50, clock=lambda: len(steps)))
    assert len(steps) == 50


def of_own_model(name, operations, timeouts=0.0, **store):
    """Return the verdict under a user's model, and the work before any witness."""
    budget = Budget(configurations=2_000_000)
    budget.witnesses = 0
    history = build_history(history_of(name, operations, timeouts, **store))
    return check_linearizable(history, OWN_MODELS[name], budget=budget).valid, budget.spent


@pytest.mark.costly
def test_a_correct_queue_with_timeouts_is_decided_by_what_later_results_show():
    valid, work = of_own_model("BoundedQueue", 3_000, 0.02, seed=1)
    assert valid is True
    assert work < 200_000


@pytest.mark.costly
def test_a_timeout_that_was_spent_in_place_of_another_is_taken_back():
    assert of_own_model("Config", 10_000, 0.02, seed=1)[0] is True


@pytest.mark.costly
def test_a_key_that_the_sweep_refutes_quickly_does_not_wait_for_the_optimistic_search():
    valid, work = of_own_model("Config", 1_500, broken=True, seed=1)
    assert valid is False
    assert work < patience.PATIENCE_STEPS / 2
