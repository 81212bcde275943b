"""How far clocks of other hosts are said to be off, against clocks whose truth is known."""

from __future__ import annotations

import random

from splitbrain.backends.hosts.clocks import read_answer, whole_run

SECOND = 1_000_000_000


def answers(seed: int, drift: float, ahead: int = 5 * SECOND):
    """Return answers of a clock that drifts, over a network with random delays, and the truth at each."""
    draw = random.Random(seed)
    read = []
    truth = []
    for number in range(60):
        sent = number * SECOND
        there, back = (round(draw.expovariate(1000) * SECOND) for _ in range(2))
        at = sent + there
        offset = ahead + round(drift * at)
        read.append(read_answer(sent, at + back, at + offset, at + offset, at + back))
        truth.append(offset)
    return read, truth


def test_the_truth_is_within_the_margin_over_the_whole_run():
    for seed in range(50):
        for drift in (-5e-4, 0.0, 5e-4):
            read, truth = answers(seed, drift)
            ahead, margin = whole_run(read)
            assert all(abs(ahead - offset) <= margin for offset in truth)


def test_one_slow_answer_does_not_widen_the_margin():
    read, _ = answers(1, 0.0)
    slow = read_answer(20 * SECOND, 21 * SECOND, 25 * SECOND + SECOND // 2, 0, 0)
    assert whole_run([*read[:20], slow, *read[21:]]).margin < SECOND // 100


def test_a_single_answer_is_as_good_as_its_round_trip():
    read, _ = answers(1, 0.0)
    assert whole_run(read[:1]) == (read[0].ahead, read[0].margin)
