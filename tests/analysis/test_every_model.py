"""Every registered model decides an ordinary history, and looks at each answer of it."""

import re

import pytest

import splitbrain
from benchmarks.made_up_stores import history_of
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.search.near_dead_end import refute
from splitbrain.checkers.models import BUILT_IN, WORKLOADS
from splitbrain.histories.builder import build_history

MODELS = {model.name: model for model in (*BUILT_IN, *WORKLOADS)}


def decided(lines, model):
    return check_history(build_history(lines), MODELS[model], budget=Budget(configurations=2_000_000))


@pytest.mark.parametrize("model", MODELS)
@pytest.mark.slow
def test_timeouts_with_late_effects_are_decided_with_a_proof(model):
    lines = history_of(model, 600, 0.06)
    result = decided(lines, model)
    assert result.valid is True, result.reason
    assert splitbrain.verify(result.certificate, lines).holds is True


@pytest.mark.slow
@pytest.mark.parametrize("model", ["counter", "multi-register", "versioned-register", "bank", "rw-register"])
@pytest.mark.parametrize("seed", range(3))
def test_so_are_histories_in_which_a_timeout_is_first_spent_wrongly(model, seed):
    lines = history_of(model, 3000, 0.02, seed=seed)
    assert splitbrain.verify(decided(lines, model).certificate, lines).holds is True


@pytest.mark.slow
@pytest.mark.parametrize("model", MODELS)
def test_a_broken_store_is_convicted(model):
    assert decided(history_of(model, 600, broken=True), model).valid is False


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", ["counter", "versioned-register", "bank", "overdraft-bank", "fenced-lock", "consensus"]
)
def test_a_violation_after_many_timeouts_is_found_and_proved(model):
    lines = history_of(model, 3000, 0.05, broken=True)
    result = decided(lines, model)
    assert result.valid is False
    assert splitbrain.verify(result.certificate, lines).holds is True


@pytest.mark.parametrize("method", ["auto", "configurations"])
def test_a_short_bank_of_many_clients_needs_little_work(method):
    budget = Budget(configurations=2_000_000)
    history = build_history(history_of("bank", 48, clients=30))
    assert check_linearizable(history, MODELS["bank"], method=method, budget=budget).valid is True
    assert budget.spent < 10_000


def test_an_undecided_history_says_how_far_it_is_valid():
    history = build_history(history_of("consensus", 600))
    result = check_history(history, MODELS["consensus"], budget=Budget(configurations=300))
    assert result.valid == "unknown"
    ordered = int(re.search(r"(\d+) of 600 completed", result.reason)[1])
    stuck = sorted(history, key=lambda each: each.complete)[ordered]
    assert f"It is linearizable until propose ({stuck.by}, {stuck.place}) returns" in result.reason


@pytest.mark.parametrize("model", MODELS)
def test_a_foreign_field_of_an_answer_is_named(model):
    lines = history_of(model, 60)
    next(line for line in lines if line["type"] == "ok")["shard"] = 3
    assert "These fields were not checked: shard." in splitbrain.check(lines, model).remarks


ANY_ANSWER_IS_RIGHT = {
    ("g-counter", "read"),
    ("pn-counter", "read"),
    ("lease", "grant"),
    ("unique-ids", "generate"),
}
"""Reads that may be stale, and new ids."""


@pytest.mark.parametrize("model", MODELS)
def test_a_changed_answer_changes_the_verdict_or_is_named(model):
    lines = history_of(model, 60)
    first_answers = {line["f"]: line for line in reversed(lines) if line["type"] == "ok"}
    for f, answer in first_answers.items():
        changed = [{**line, "value": 7777} if line is answer else line for line in lines]
        try:
            verdict = splitbrain.check(changed, model)
        except splitbrain.UsageError:
            continue
        is_named = any("7777" in remark for remark in verdict.remarks)
        assert verdict.valid is not True or is_named or (model, f) in ANY_ANSWER_IS_RIGHT, f


@pytest.mark.parametrize("name", ["counter", "versioned-register", "cas-register"])
def test_no_window_of_a_valid_history_is_refuted(name):
    model, initial = MODELS[name]().starting(None)
    columns = normalise(build_history(history_of(name, 60, 0.1)), model, initial, keyed=False)
    for passed in range(0, 60, 7):
        assert (
            refute(columns.keys[0], columns.kinds, model, Budget(configurations=5000), passed=passed) is None
        )
