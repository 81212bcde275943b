"""Compiled and uncompiled kernels give the same verdicts, sentences and certificates."""

import json

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.checkers.models import ListAppend, RwRegister
from splitbrain.histories import build_history, columns
from splitbrain.kernels import runtime as kernels
from tests.checkers.isolation.small_transactions import lines_of


@pytest.mark.slow
@pytest.mark.parametrize(("model", "lists"), [(ListAppend, True), (RwRegister, False)])
def test_compiled_code_says_of_every_level_what_plain_code_says(monkeypatch, model, lists):
    for seed in range(60):
        history = build_history(lines_of(seed, lists=lists), keyed="no")
        monkeypatch.setattr(columns, "_MAPPED", 1 if seed % 2 else 1 << 16)  # as in long histories
        for level in LEVELS:
            one = check_isolation(history, model, consistency=level)
            with kernels.uncompiled():
                other = check_isolation(history, model, consistency=level)
            assert (one.valid, one.reason) == (other.valid, other.reason), (seed, level)
            assert json.dumps(one.certificate) == json.dumps(other.certificate), (seed, level)


@pytest.mark.parametrize(("model", "lists"), [(ListAppend, True), (RwRegister, False)])
@pytest.mark.slow
def test_wherever_the_time_runs_out_the_verdict_is_unknown_or_the_right_one(model, lists):
    seen = set()
    for seed in range(30):
        history = build_history(lines_of(seed, lists=lists), keyed="no")
        right = check_isolation(history, model).valid
        for looks in range(1, 70, 3):
            budget = Budget(looks, clock=iter(range(10**6)).__next__)
            valid = check_isolation(history, model, budget=budget).valid
            assert valid in ("unknown", right)
            seen.add(valid)
    assert seen == {True, False, "unknown"}
