"""Many short keys, ordered at once, get the answers that each gets alone."""

import random
from itertools import count

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability import scheduler
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.fast import short_keys
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.models.register import CasRegister
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history


@pytest.fixture(scope="module")
def drawn(small):
    """Small histories of registers, with the verdict of brute force."""
    histories = (lines for name, lines in map(small.draw, range(1500)) if name != "kv")
    return [(lines, small.brute_force(small.calls_of(build_history(lines)))) for lines in histories]


def interleaved(histories, rng):
    """Return one history that has each of some histories as a key."""
    left = [iter(lines) for lines in histories]
    turns = [key for key, lines in enumerate(histories) for _ in lines]
    rng.shuffle(turns)
    lines = ((key, next(left[key])) for key in turns)
    return build_history(
        [{**line, "key": key, "process": 100 * key + line["process"]} for key, line in lines]
    )


@pytest.mark.slow
def test_no_key_is_ordered_that_brute_force_refutes(drawn):
    rng = random.Random(1)
    ordered = 0
    for first in range(len(drawn) - 3):
        histories, truths = zip(*drawn[first : first + 3], strict=True)
        columns = normalise(interleaved(histories, rng), CasRegister(), None, keyed=True)
        found = short_keys.orders(columns.keys, [columns.kinds.initial] * 3, columns.kinds)
        assert all(truths[columns.keys[place].key] for place in found), histories
        ordered += len(found)
    assert ordered > 300


@pytest.mark.costly
@pytest.mark.parametrize("invalid", [0, 1, 5])
def test_batches_change_neither_verdict_nor_certificate(drawn, invalid, monkeypatch):
    valid, refuted = ([lines for lines, truth in drawn if truth == wanted] for wanted in (True, False))
    history = interleaved(valid[:500] + refuted[:invalid], random.Random(invalid))
    together = check_linearizable(history, CasRegister)
    monkeypatch.setattr(scheduler, "KEYS_PER_BATCH", 1000)
    alone = check_linearizable(history, CasRegister)
    assert together.valid is (not invalid)
    assert (together.method, together.reason) == (alone.method, alone.reason)
    assert together.certificate == alone.certificate
    assert verify(together.certificate, history).holds is True


def reading(values):
    """Return a history in which each key is read once."""
    return build_history(
        [
            {"process": 0, "type": kind, "f": "read", "key": key, "value": value if kind == "ok" else None}
            for key, value in enumerate(values)
            for kind in ("invoke", "ok")
        ]
    )


@pytest.mark.parametrize(("values", "valid"), [(range(64), True), ([0] * 64, False), ([None] * 64, False)])
def test_each_key_begins_with_its_own_value(values, valid):
    initials = [(key, key) for key in range(64)]
    assert check_linearizable(reading(values), CasRegister, initials=initials).valid is valid


@pytest.mark.costly
def test_batches_end_with_the_time():
    result = check_linearizable(reading([None] * 6400), CasRegister, timeout=50, clock=count().__next__)
    assert result.valid == "unknown"
    assert "were not started" in result.reason


@pytest.mark.parametrize(("witnesses", "violations", "key"), [(None, 2, 130), (1, 1, 71), (0, 0, 71)])
def test_the_first_invalid_key_ends_a_check_that_needs_no_more(witnesses, violations, key):
    budget = Budget()
    budget.witnesses = witnesses
    result = check_linearizable(reading([None] * 70 + [1, 2] + [None] * 58), CasRegister, budget=budget)
    assert (result.valid, len(result.violations), budget.progress.key) == (False, violations, key)
