"""The search for an order of blind writes: on long histories, and against the exact solver on short ones."""

from random import Random

import pytest

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.isolation import disjoint_spans, rw_register
from splitbrain.checkers.models import RwRegister
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history


def stale_readers(random, count, *, lag, stale_writers=0.0, keys=4):
    """Return a serializable history, unless some writers read an old snapshot as the readers do."""
    states = [{}]
    lines = []
    running = {}
    for value in range(count):
        process = random.randrange(6)
        lines += [running.pop(process)] if process in running else []
        actions = [
            [random.choice("rw"), random.randrange(keys), 4 * value + each]
            for each in range(random.randint(1, 4))
        ]
        is_reader = all(action[0] == "r" for action in actions)
        is_stale = is_reader or random.random() < stale_writers
        seen = random.choice(states[-lag:]) if is_stale else states[-1]
        written = {}
        for action in actions:
            if action[0] == "w":
                written[action[1]] = action[2]
            else:
                action[2] = {**seen, **written}.get(action[1])
        states += [{**states[-1], **written}] * bool(written)
        lines.append({"process": process, "type": "invoke", "f": "txn", "value": actions})
        running[process] = {**lines[-1], "type": "ok"}
    return build_history([*lines, *running.values()])


@pytest.mark.parametrize("level", ["serializable", "snapshot-isolation"])
def test_a_long_correct_history_needs_no_correction_by_the_solver(level, monkeypatch):
    monkeypatch.delattr(rw_register, "reorder")
    history = stale_readers(Random(1), 600, lag=15)
    result = check_history(history, RwRegister, consistency=level)
    assert result.valid is True
    assert verify(result.certificate, history).holds is True


@pytest.mark.parametrize("level", ["serializable", "snapshot-isolation"])
def test_writes_that_keep_to_real_time_spare_the_search_among_all_orders(level, monkeypatch):
    monkeypatch.delattr(disjoint_spans, "_forced_edges")
    assert check_history(stale_readers(Random(1), 600, lag=15), RwRegister, consistency=level).valid is True


MORE_SEEDS = [
    pytest.param(
        range(first, first + 100), marks=pytest.mark.nightly(in_turn=True) if first else pytest.mark.slow
    )
    for first in range(0, 400, 100)
]


@pytest.mark.costly
@pytest.mark.parametrize("seeds", [range(15), *MORE_SEEDS], ids=str)
def test_the_search_changes_no_verdict_of_the_solver(seeds, monkeypatch):
    pytest.importorskip("pysat")
    levels = [
        "serializable",
        "snapshot-isolation",
        "strong-session-serializable",
        "strong-snapshot-isolation",
    ]
    verdicts = set()
    for seed in seeds:
        history = stale_readers(Random(seed), 25, lag=4, stale_writers=0.15, keys=3)
        for level in levels:
            result = check_history(history, RwRegister, consistency=level)
            with monkeypatch.context() as without_search:
                without_search.setattr(rw_register.RwRegisters, "_searched", lambda *_: None)
                assert result.valid == check_history(history, RwRegister, consistency=level).valid, (
                    seed,
                    level,
                )
            assert verify(result.certificate, history).holds is not False, (seed, level)
            verdicts.add(result.valid)
    assert verdicts == {True, False}


def test_a_check_that_runs_out_of_time_says_what_is_excluded(monkeypatch):
    def out_of_time(*_):
        raise BudgetExceeded("the time limit")

    monkeypatch.setattr(rw_register.RwRegisters, "_searched", out_of_time)
    result = check_history(stale_readers(Random(1), 200, lag=15), RwRegister, consistency="serializable")
    assert result.valid == "unknown"
    assert "It does satisfy read-atomic, so it has no aborted" in result.reason
