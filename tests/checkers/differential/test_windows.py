"""Windows and counts against the oracle: what they refute is invalid, and only that has such a proof."""

import itertools
import json
from functools import partial
from types import SimpleNamespace

import pytest

from splitbrain.checkers.budget import Watch
from splitbrain.checkers.linearizability import check, scheduler
from splitbrain.checkers.linearizability.calls import FOREVER
from splitbrain.checkers.linearizability.explain import earliest
from splitbrain.checkers.linearizability.fast import banks, counter_bounds, lost_values, shortfalls
from splitbrain.checkers.linearizability.outcome import Decided, Undecided
from splitbrain.checkers.linearizability.search import near_dead_end
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history
from tests.checkers.differential import sequential_types
from tests.checkers.differential.small_histories import calls_of, drawn, linearizable, lines_of
from tests.checkers.differential.whole_checker import MODELS

TYPES = sequential_types.TYPES | {"counter, growing": sequential_types.Counter(1, 1, 2, 0)}
BANKS = ["bank", "bank, unknown opening", "overdraft-bank"]
MERGING = ["fenced-lock", "multi-register", "rw-register", "counter, growing", "versioned-register"]
WITH_WINDOWS = [*BANKS, *MERGING, "consensus", "counter, returning"]
NOTHING_FOUND = Decided(Undecided("nothing was found"), "none")


def histories(name, seeds):
    """Yield small histories, each with the oracle's verdict."""
    for seed in seeds:
        lines = lines_of(TYPES[name], drawn(f"{name} {seed}"), reuse=seed % 2)
        history = build_history(lines, keyed="no")
        if any(each.status == "ok" for each in history):
            yield history, linearizable(TYPES[name], calls_of(history))


def checked(name, history):
    return check.check_linearizable(history, MODELS[TYPES[name].model], keyed="no", **TYPES[name].options)


def refuted_only_by(decide, name, seeds, monkeypatch):
    """Return the certificates that one algorithm leads to, after comparing each with the oracle."""
    monkeypatch.setattr(scheduler, "dispatch", SimpleNamespace(decide=decide))
    monkeypatch.setattr(earliest, "MAX_VISITED_CALLS", 0)  # it would ask the other algorithms
    proofs = []
    for history, is_valid in histories(name, seeds):
        result = checked(name, history)
        assert "reported a violation that" not in result.reason
        if result.valid is False:
            assert not is_valid, result.reason
            proofs.append(json.loads(json.dumps(result.certificate)))
            assert verify(proofs[-1], history).holds is True, result.reason
    return proofs


def by_windows(stage, calls, kinds, model, _initial, budget, **_):
    returns = range(len(calls.kinds) - calls.returns.count(FOREVER))
    found = (stage(near_dead_end._DeadEnd(calls, kinds, model, budget, passed)) for passed in returns)
    return next(filter(None, found), NOTHING_FOUND)


@pytest.mark.costly
@pytest.mark.seeds(fixed=60, seconds=15, least=300)
@pytest.mark.parametrize("name", WITH_WINDOWS)
def test_a_history_with_a_refuted_window_is_invalid_and_its_proof_holds(name, seeds, monkeypatch):
    decide = partial(by_windows, near_dead_end._DeadEnd.by_narrow_windows)
    assert any(proof["past"] is not None for proof in refuted_only_by(decide, name, seeds, monkeypatch))


@pytest.mark.costly
@pytest.mark.seeds(fixed=180, seconds=15, least=900)
@pytest.mark.parametrize("name", MERGING)
def test_merged_states_refute_only_invalid_histories(name, seeds, monkeypatch):
    decide = partial(by_windows, near_dead_end._DeadEnd.by_wide_windows)
    assert any(proof["kind"] == "prices" for proof in refuted_only_by(decide, name, seeds, monkeypatch))


@pytest.mark.costly
@pytest.mark.seeds(fixed=180, seconds=15, least=900)
@pytest.mark.parametrize("name", BANKS)
def test_a_bank_with_a_shortfall_is_invalid_and_its_proof_holds(name, seeds, monkeypatch):
    def decide(calls, kinds, _model, _initial, budget, **_):
        try:
            search = banks._Search(calls, kinds, Watch(budget))
        except banks._TooHardError:
            return NOTHING_FOUND
        refutation = shortfalls.refute(calls, search.is_read, search.terms)
        return NOTHING_FOUND if refutation is None else Decided(refutation, "banks")

    assert {proof["kind"] for proof in refuted_only_by(decide, name, seeds, monkeypatch)} == {"shortfall"}


def valid_histories(name, seeds):
    """Yield valid histories, each with the assumptions of its certificate."""
    for history, is_valid in histories(name, seeds):
        if is_valid:
            assumed = dict(checked(name, history).certificate)
            del assumed["keys"]
            yield history, assumed | {"key": None}


@pytest.mark.costly
@pytest.mark.seeds(fixed=60, seconds=15, least=300)
@pytest.mark.parametrize("name", WITH_WINDOWS)
def test_no_window_of_a_valid_history_is_accepted_as_a_proof(name, seeds):
    searched = 0
    for history, assumed in valid_histories(name, seeds):
        for start in (each for each in history if each.status == "ok"):
            operations = [
                {"position": each.invoke, "as": "kept" if each.invoke > start.complete else "crashed"}
                for each in history
                if each.status == "info"
                or (each.status == "ok" and each != start and each.complete > start.invoke)
            ]
            window = assumed | {"past": start.invoke, "operations": operations}
            answers = [verify(window | {"kind": "refutation"}, history)]
            if name in MERGING:  # elsewhere, repetitions may reach endlessly many states
                answers.append(verify(window | {"kind": "prices", "prices": []}, history))
            assert [answer.holds for answer in answers] == [False] * len(answers), window
            searched += "proves no violation" in answers[0].reason
    assert searched > seeds.count / 10


@pytest.mark.costly
@pytest.mark.seeds(fixed=60, seconds=15, least=300)
@pytest.mark.parametrize("name", BANKS)
def test_no_shortfall_of_a_valid_history_is_accepted_as_a_proof(name, seeds):
    added_up = 0
    for history, assumed in valid_histories(name, seeds):
        reads = [each.invoke for each in history if each.f == "read" and each.status == "ok"]
        pairs = [list(pair) for pair in itertools.product(reads[:3], repeat=2)]
        chains = [[pair] for pair in pairs] + [[one, other] for one in pairs for other in pairs[1:3]]
        for chain, change in itertools.product(chains, ("gain", "loss")):
            proof = assumed | {"kind": "shortfall", "accounts": ["a"], "change": change, "reads": chain}
            answer = verify(proof, history)
            assert answer.holds is False, proof
            added_up += "proves no violation" in answer.reason
    assert added_up > seeds.count / 10


CONTAINERS = ["fifo-queue", "queue", "stack", "priority-queue"]
COUNTED = [*CONTAINERS, *(f"{name}, unique values" for name in CONTAINERS), "counter", "counter, growing"]


@pytest.mark.seeds(fixed=90, seconds=15, least=450)
@pytest.mark.parametrize("name", COUNTED)
def test_what_counting_refutes_is_invalid_and_its_proof_holds(name, seeds, monkeypatch):
    def decide(calls, kinds, model, _initial, budget, **_):
        refute = counter_bounds.refute if "counter" in name else partial(lost_values.refute, model)
        refutation = refute(calls, kinds, Watch(budget))
        return NOTHING_FOUND if refutation is None else Decided(refutation, "necessary-conditions")

    kinds = {proof["kind"] for proof in refuted_only_by(decide, name, seeds, monkeypatch)}
    assert kinds == {"bounds" if "counter" in name else "lost-values"}


@pytest.mark.slow
@pytest.mark.seeds(fixed=30, seconds=15, least=100)
@pytest.mark.parametrize("name", COUNTED)
def test_no_count_of_a_valid_history_is_accepted_as_a_proof(name, seeds):
    counted = 0
    for history, assumed in valid_histories(name, seeds):
        pairs = list(itertools.product([None, *history.invoke], history.invoke))
        if "counter" in name:
            proofs = [{"kind": "bounds", "earlier": earlier, "later": later} for earlier, later in pairs]
        else:
            alone = [{"kind": "lost-values", "gone": [list(pair)]} for pair in pairs]
            true = [each for each in alone if "proves no violation" in verify(assumed | each, history).reason]
            proofs = [*alone, {"kind": "lost-values", "gone": 2 * [each["gone"][0] for each in true]}]
        for answer in (verify(assumed | proof, history) for proof in proofs):
            assert answer.holds is False, answer
            counted += "proves no violation" in answer.reason
    assert counted > seeds.count / 10
