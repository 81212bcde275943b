"""`verify` accepts every certificate that `check` writes, at every level of every model that has levels.

test_levels.py and test_sequential.py assert the same of transactions with unique values and of registers.
"""

import json
from collections import Counter
from random import Random

import pytest

import splitbrain
from splitbrain.checkers.isolation.level_names import BETWEEN
from splitbrain.checkers.isolation.levels import LEVELS
from splitbrain.histories import build_history
from tests.checkers.isolation.every_level import DEFINED
from tests.checkers.isolation.oracle import holds
from tests.checkers.isolation.small_transactions import lines_of


def with_repeats(seed, *, lists):
    """Let one value stand for two, as after a retry."""
    random = Random(seed)
    kept, merged = random.sample(range(1, 6), 2)

    def renamed(value):
        return [*map(renamed, value)] if isinstance(value, list) else kept if value == merged else value

    return [{**line, "value": renamed(line["value"])} for line in lines_of(seed, lists=lists)]


def of_a_set(seed):
    """Turn each transaction on a list into an add of its first element, or a read."""
    lines = []
    for line in lines_of(seed, lists=True):
        f, _, value = line["value"][0]
        lines.append({**line, "f": "read" if f == "r" else "add", "value": value})
    return lines


def of_a_bank(seed):
    random = Random(seed)
    lines = []
    for line in of_a_set(seed):
        if line["f"] == "add":
            lines.append({**line, "f": "transfer", "value": {"from": 0, "to": 1, "amount": 0.5}})
        else:
            balances = random.choice(([2, 0], [1.5, 0.5], {"0": 1, "1": 1.0}, [2, 0.5], [2, None], None))
            lines.append({**line, "value": balances if line["type"] == "ok" else None})
    # One read alone would test no total.
    reads = [line for line in lines if line["f"] == "read" and line["type"] == "ok"]
    for read in reads[-1:]:
        lines += [{**read, "process": 99, "type": "invoke", "value": None}, {**read, "process": 99}]
    return lines


HISTORIES = {
    "list-append": lambda seed: with_repeats(seed, lists=True),
    "rw-register": lambda seed: with_repeats(seed, lists=False),
    "grow-set": of_a_set,
    "set-full": of_a_set,
    "bank": of_a_bank,
    "overdraft-bank": of_a_bank,
}


def compare(model, seeds):
    told = Counter()
    for seed in seeds:
        lines = HISTORIES[model](seed)
        expected = holds(build_history(lines, keyed="no")) if lines[0]["f"] == "txn" else None
        for level in Random(seed).sample([*LEVELS, *BETWEEN], 4):
            try:
                verdict = splitbrain.check(lines, model, consistency=level, keyed="no")
            except splitbrain.UsageError:
                assert level in BETWEEN, f"seed {seed}, {level}"
                continue
            # The oracle needs unique elements, and a linearization of lists does not.
            if (
                expected is not None
                and level in LEVELS
                and verdict.checks[0].method == "dependencies"
                and verdict.valid != "unknown"
            ):
                truth = DEFINED.get(level, (level, "any")) in expected
                assert verdict.valid is truth, f"seed {seed}, {level}: {verdict.reason}"
            if verdict.certificate is not None:
                verification = splitbrain.verify(json.loads(json.dumps(verdict.certificate)), lines)
                assert verification.holds is True, f"seed {seed}, {level}: {verification.reason}"
                told[verdict.valid] += 1
    return told


@pytest.mark.parametrize("model", HISTORIES)
@pytest.mark.slow
def test_every_certificate_holds(model):
    told = compare(model, range(30))
    assert min(told[True], told[False]) >= 3, told


@pytest.mark.seeds(seconds=60)
@pytest.mark.parametrize("model", HISTORIES)
def test_so_do_those_of_new_histories(model, seeds):
    compare(model, seeds)
