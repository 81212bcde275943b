"""The compiled search answers the trials of a reduction, and tabulates appends, as the plain walk decides."""

import random
from collections import Counter

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.explain import minimize
from splitbrain.checkers.linearizability.explain.window import windows
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.outcome import Refutation
from splitbrain.checkers.linearizability.search import configuration_graph
from splitbrain.checkers.linearizability.search.compiled import run
from splitbrain.checkers.linearizability.search.compiled.subsets import Subsets, subsets_of
from splitbrain.checkers.models import CasRegister, Kv
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history

SHAPES = (
    (CasRegister(), ("read", "read", "write", "cas"), (1, 2, 3)),
    (CasRegister(), ("read", "write", "write", "cas"), range(12)),
    (Kv(), ("get", "get", "append", "append", "put"), ("a", "b", "ab", "")),
    (Kv(), ("get", "append", "delete", "cas", "put"), ("a", "ba", "c")),
)


def drawn(small, seed, operations=14):
    model, functions, values = SHAPES[seed % len(SHAPES)]
    lines = small.random_lines(
        random.Random(seed), functions=functions, values=values, operations=operations, corrupt=1
    )
    return model, build_history(lines)


def key_of(history, model, initial=None):
    columns = normalise(history, model, initial, keyed=False, failed_cas="observed")
    return columns.keys[0], columns.kinds, model, initial, Budget()


@pytest.mark.costly
def test_any_calls_through_any_window_are_refuted_exactly_if_the_plain_walk_refutes_them(small, monkeypatch):
    monkeypatch.setattr(minimize, "subsets_of", lambda *_: None)
    answers = Counter()
    for seed in range(200):
        rng = random.Random(seed)
        (model, history) = drawn(small, seed)
        key = key_of(history, model)
        calls = key[0]
        subsets = subsets_of(*key)
        plain = minimize.Reduction(*key)
        end = rng.choice(calls.returns)
        starting = [window for batch in windows(calls, plain.kinds, end) for window in batch.windows]
        for window in (plain.everything, plain.everything._replace(end=end), *starting):
            chosen = {call for call in range(len(calls.kinds)) if rng.random() < 0.9}
            refuted, _ = subsets.refuted(chosen, window, 10**6)
            assert refuted is (plain.attempt(chosen, window, method="configurations") is not None), seed
            answers[refuted] += 1
    assert min(answers[True], answers[False]) > 100


@pytest.mark.costly
@pytest.mark.parametrize("initial", [None, "", "a", 7])
def test_the_table_of_appends_decides_as_the_model_does(small, initial):
    answers = Counter()
    for seed in (seed for seed in range(400) if seed % len(SHAPES) >= 2):
        model, history = drawn(small, seed, operations=9)
        key = key_of(history, model, initial)
        walked = configuration_graph.decide(*key)
        compiled = run.decide(*key)
        assert type(compiled) is type(walked), seed
        if isinstance(walked, Refutation):
            assert compiled.cut.stuck == walked.cut.stuck, seed
        answers[type(walked)] += 1
    assert len(answers) == 2


@pytest.mark.parametrize(("excluded", "refuted"), [("ab", True), ("a", False)])
def test_a_cas_that_compared_unequal_excludes_what_appends_left(small, excluded, refuted):
    lines = small.sequence(("append", "a"), ("append", "b"), ("cas", [excluded, "c"], False))
    assert isinstance(run.decide(*key_of(build_history(lines), Kv())), Refutation) is refuted


def test_a_question_that_takes_too_many_steps_has_no_answer_and_spoils_no_other(small):
    key = key_of(build_history(small.sequence(*[("write", 1), ("read", 1)] * 20, ("read", 2))), CasRegister())
    subsets = subsets_of(*key)
    window = minimize.Reduction(*key).everything
    assert subsets.refuted(range(41), window, 10)[0] is None
    assert subsets.refuted(range(40), window, 1000)[0] is False
    assert subsets.refuted(range(41), window, 1000)[0] is True


@pytest.mark.costly
def test_a_witness_is_the_same_with_and_without_the_compiled_search(small, monkeypatch):
    def told():
        results = [check_linearizable(*drawn(small, seed, operations=25)[::-1]) for seed in range(48)]
        return [(each.violations, each.certificate) for each in results if each.valid is False]

    with_it = told()
    monkeypatch.setattr(minimize, "subsets_of", lambda *_: None)
    assert told() == with_it
    assert len(with_it) > 5


def test_a_draft_that_no_other_search_refutes_is_not_the_witness(small, monkeypatch):
    monkeypatch.setattr(Subsets, "refuted", lambda *_: (True, 0))
    history = build_history(small.sequence(*[("write", 1), ("write", 2)] * 6, ("read", 1)))
    result = check_linearizable(history, CasRegister)
    assert result.valid is False
    assert verify(result.certificate, history).holds is True
