"""The compiled search takes any number of timeouts, if each is seen soon or can never be."""

import random
from collections import Counter

import pytest

from benchmarks.made_up_stores import history_of
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.linearizability.outcome import Linearization, Refutation, Undecided
from splitbrain.checkers.linearizability.search.compiled import run
from splitbrain.checkers.linearizability.search.compiled.memory import SLOTS
from splitbrain.checkers.models.kv import Kv
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history


def operation(f, value, outcome="ok"):
    asked = None if f == "get" else value
    return [
        {"process": 99, "type": kind, "f": f, "value": each}
        for kind, each in (("invoke", asked), (outcome, value))
    ]


def seen_timeouts(count):
    """Return lines in which each of so many puts times out and is then read. They leave the key empty."""
    pairs = (
        operation("put", f"<{number}>", "info") + operation("get", f"<{number}>") for number in range(count)
    )
    return [*(line for pair in pairs for line in pair), *operation("delete", None)]


def by_compiled_search(lines):
    history = build_history(lines)
    columns = normalise(history, Kv(), None, keyed=False)
    return history, columns.keys[0], run.decide(columns.keys[0], columns.kinds, Kv(), None, Budget())


@pytest.mark.costly
def test_slots_that_are_released_in_the_middle_change_no_verdict(small):
    seen = Counter()
    for seed in range(600):
        rng = random.Random(seed)
        functions = rng.choice([("get", "get", "append", "put"), ("get", "append", "put", "delete", "cas")])
        lines = small.random_lines(rng, functions=functions, values=("a", "b"), crash=0.4, corrupt=4)
        history, calls, outcome = by_compiled_search(seen_timeouts(SLOTS - rng.randint(0, 2)) + lines)
        is_valid = small.brute_force(small.calls_of(build_history(lines)))
        assert isinstance(outcome, Linearization if is_valid else Refutation), seed
        assert not is_valid or small.is_linearization(history, calls, outcome.order), seed
        seen[is_valid] += 1
    assert min(seen[True], seen[False]) > 50


def test_a_timeout_whose_slot_was_released_is_not_taken_again():
    lines = seen_timeouts(3 * SLOTS)
    assert isinstance(by_compiled_search(lines)[2], Linearization)
    assert isinstance(by_compiled_search(lines + operation("get", "<0>"))[2], Refutation)


def test_timeouts_that_may_all_still_be_needed_are_too_many():
    values = [f"<{number}>" for number in range(SLOTS + 1)]
    puts = [line for value in values for line in operation("put", value, "info")]
    gets = [line for value in values for line in operation("get", value)]
    assert isinstance(by_compiled_search(puts + gets)[2], Undecided)
    assert check_linearizable(build_history(puts + gets), Kv).valid is True


def test_an_unseen_append_is_kept_for_a_cas_that_compared_unequal():
    unequal = operation("cas", ["a", "b"])
    unequal[1]["applied"] = False
    lines = operation("put", "a") + operation("append", "z", "info") + unequal
    assert isinstance(by_compiled_search(lines)[2], Linearization)


@pytest.mark.costly
@pytest.mark.parametrize("broken", [False, True])
def test_a_store_with_hundreds_of_timeouts_on_a_key_gets_a_verified_verdict(broken):
    lines = [line for line in history_of("kv", 20_000, 0.2, broken=broken, seed=1) if line.get("key") == "0"]
    history = build_history(lines)
    assert sum(each.status == "info" and each.f != "get" for each in history) > 2 * SLOTS
    result = check_linearizable(history, Kv)
    assert (result.valid, result.method) == (not broken, "configurations")
    assert verify(result.certificate, history).holds is True
