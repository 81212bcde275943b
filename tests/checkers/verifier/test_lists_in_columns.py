"""The replay on columns confirms exactly the orders that the plain replay confirms."""

import json
import random
from collections import Counter
from dataclasses import replace

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.verifier import lists_in_columns, verify
from splitbrain.checkers.verifier.semantics import read_semantics
from splitbrain.histories import read_history, reading
from splitbrain.histories.readers.scan_entries import scan_lines
from splitbrain.kernels.runtime import is_compiled

pytestmark = pytest.mark.skipif(not is_compiled(scan_lines), reason="only the compiled scanner makes columns")


def drawn(rng):
    """Return the lines of overlapping transactions, and the positions of those that ran, in their order."""
    lines = []
    order = []
    lists = {}
    running = {}
    for process in rng.choices(range(3), k=14):
        if process not in running:
            asked = [
                rng.choice([["append", key, rng.randrange(3)], ["r", key, None]])
                for key in rng.choices([1, "1"], k=rng.randrange(3))
            ]
            running[process] = len(lines), [["append", 2, 0], *asked] if not lines else asked
            lines.append({"process": process, "type": "invoke", "f": "txn", "value": running[process][1]})
            continue
        position, asked = running.pop(process)
        kind = rng.choice(["ok", "ok", "ok", "fail", "info"])
        told = []
        if kind != "fail":
            order.append(position)
            for does, key, value in asked:
                if does == "append":
                    lists[key] = [*lists.get(key, []), value]
                told.append([does, key, value if does == "append" else lists.get(key)])
        lines.append({"process": process, "type": kind, "f": "txn", "value": told if kind == "ok" else asked})
    return lines, order


def tampered(rng, order):
    yield order
    for _ in range(6):
        other = list(order)
        place = rng.randrange(len(order) + 1)
        moved = (
            other.pop(rng.randrange(len(other))) if other and rng.random() < 0.7 else rng.randrange(-1, 15)
        )
        yield other
        yield [*other[:place], moved, *other[place:]]
    yield [*order, 2**70]


@pytest.fixture
def scanned(tmp_path, monkeypatch):
    monkeypatch.setattr(reading, "SCANNER_MIN_BYTES", 0)

    def read(lines):
        (tmp_path / "lists.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        history = read_history(tmp_path / "lists.jsonl")
        assert history.actions is not None
        return history

    return read


@pytest.mark.slow
def test_an_order_is_confirmed_on_columns_exactly_if_it_is_plainly(scanned, order_of):
    reasons = Counter()
    for seed in range(100):
        rng = random.Random(seed)
        lines, true_order = drawn(rng)
        history = scanned(lines)
        for order in tampered(rng, true_order):
            certificate = order_of((None, order), model="list-append", initial={})
            plain = verify(certificate, replace(history, actions=None))
            assert (
                lists_in_columns.confirms(read_semantics(certificate), history, order, Budget())
                is plain.holds
            )
            assert verify(certificate, history) == plain
            words = ("replayed", "twice", "which failed", "leaves out", "had returned", "illegal", "refers")
            reasons.update(word for word in words if word in plain.reason)
    assert len(reasons) == len(words)


@pytest.mark.parametrize(
    "claimed", [{"initial": {"x": [5]}}, {"initials": [[None, {"x": [5]}]]}, {"model": "rw-register"}]
)
def test_what_else_a_certificate_assumes_is_not_passed_over(scanned, order_of, claimed):
    history = scanned(
        [
            {"process": 0, "type": "invoke", "f": "txn", "value": [["append", "x", 1], ["r", "x", None]]},
            {"process": 0, "type": "ok", "f": "txn", "value": [["append", "x", 1], ["r", "x", [1]]]},
        ]
    )
    certificate = order_of((None, [0]), model="list-append", initial={})
    assert verify(certificate, history).holds is True
    assert verify(certificate | claimed, history).holds is False
