"""Whatever is in a certificate, the verifier answers with a sentence, within its budget."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.verifier import limited, verify, verify_notes
from splitbrain.systems.properties import NodeNote


def nested(levels: int) -> list[Any]:
    value: list[Any] = []
    for _ in range(levels):
        value = [value]
    return value


def doubled(levels: int) -> list[Any]:
    """Nest one list in itself twice at each level: small in memory, exponentially large as a tree."""
    value: list[Any] = []
    for _ in range(levels):
        value = [value, value]
    return value


ITSELF: list[Any] = []
ITSELF.append(ITSELF)

ODD = {
    "null": None,
    "true": True,
    "zero": 0,
    "negative": -1,
    "huge": 10**3999,
    "fraction": 1.5,
    "not a number": float("nan"),
    "infinite": float("inf"),
    "empty string": "",
    "number as a string": "0",
    "long string": "x" * 1_000_000,
    "half a character": "\ud800",
    "empty list": [],
    "empty object": {},
    "list of nothing": [None],
    "list of objects": [{}],
    "long list": [0] * 10_000,
    "many positions": list(range(10_000)),
    "as deep as allowed": nested(100),
    "too deep": nested(100_000),
    "itself": ITSELF,
    "doubled": doubled(60),
    "no JSON": object(),
    "names that are no strings": {1: 2},
}

ASSUMED = {"initial": None, "nil_reads": "exact", "failed_cas": "ignored", "keyed": False}
KEPT = [{"position": position, "as": "kept"} for position in (0, 2, 3)]
OF_HISTORY = [
    {"kind": "linearizations", "model": "kv", **ASSUMED, "keys": [{"key": None, "order": [0, 2, 3]}]},
    {"kind": "refutation", "model": "kv", **ASSUMED, "key": None, "past": 0, "future": 9, "operations": KEPT},
    {"kind": "refutation", "model": "grow-set", **ASSUMED, "key": None, "elements": [1], "operations": KEPT},
    {
        "kind": "prices",
        "model": "kv",
        **ASSUMED,
        "key": None,
        "operations": KEPT,
        "prices": [{"position": 2, "price": 1}],
    },
    {
        "kind": "stall",
        "bound": 10,
        "span": {"start": 0, "end": 90, "nodes": ["n1"]},
        "from": 20,
        "to": 35,
        "operations": [2],
    },
    {"kind": "progress", "bound": 90, "spans": [{"start": 0, "end": 90, "nodes": ["n1"], "served": 2}]},
]
OF_NOTES = [
    {"kind": "invariant", "violation": "ES", "notes": [{"node": "n1", "line": 0}, {"node": "n2", "line": 0}]},
    {"kind": "invariants-held", "checker": "raft", "notes": {"n1": 1}, "leaders": {"n1": [1]}},
]


@pytest.fixture
def history(written):
    return written(
        (0, "invoke", "put", "a", {"time": 10}),
        (0, "ok", "put", "a", {"time": 15}),
        (1, "invoke", "append", "b", {"time": 20}),
        (0, "invoke", "get", None, {"time": 25}),
        (0, "ok", "get", "ab", {"time": 30}),
    )


def places(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """Return the path to each part of a certificate, itself included."""
    parts = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return [path, *(place for name, part in parts for place in places(part, (*path, name)))]


def replaced(value: Any, path: tuple[Any, ...], new: Any) -> Any:
    if not path:
        return new
    copy = value.copy()
    copy[path[0]] = replaced(value[path[0]], path[1:], new)
    return copy


def assert_answered(verification):
    assert verification.holds in (True, False, "unknown")
    assert 0 < len(verification.reason) < 1000
    assert "\n" not in verification.reason


@pytest.mark.slow
@pytest.mark.parametrize("odd", ODD)
def test_any_part_may_be_anything(odd, history):
    notes = {node: [NodeNote(node, 0, 0, "elected", {"term": 1, "last": 0})] for node in ("n1", "n2")}
    for certificate in OF_HISTORY:
        for path in places(certificate):
            attack = replaced(certificate, path, ODD[odd])
            assert_answered(verify(attack, history, Budget(configurations=3000)))
    for certificate in OF_NOTES:
        for path in places(certificate):
            attack = replaced(certificate, path, ODD[odd])
            assert_answered(verify_notes(attack, notes, budget=Budget(configurations=3000)))


def test_an_order_that_is_too_long_to_replay_is_unknown(written, order_of):
    """A certificate's own size costs little; each step of the replay is paid for."""
    puts = [(0, kind, "put", number) for number in range(500) for kind in ("invoke", "ok")]
    certificate = order_of((None, list(range(0, 1000, 2))), model="kv")
    assert verify(certificate, written(*puts), Budget(configurations=1000)).holds is True
    verification = verify(certificate, written(*puts), Budget(configurations=100))
    assert verification.holds == "unknown"
    assert verification.reason == "The certificate can't be checked within the limit of 100 configurations."


def test_unless_told_otherwise_time_and_memory_are_limited():
    budget = limited()
    assert budget.timeout is not None
    assert budget.max_memory_mb is not None


def test_a_note_that_cuts_a_log_far_below_its_beginning_takes_no_longer_than_allowed():
    """A node may note anything; one that truncates from the index -10^18 must not be followed there."""
    cut = NodeNote("n1", 0, 0, "truncated", {"from": -(10**18)})
    certificate = {"kind": "invariants-held", "checker": "raft", "notes": {"n1": 2}, "leaders": {}}
    verification = verify_notes(
        certificate, {"n1": [cut, cut._replace(line=1)]}, budget=Budget(configurations=10_000)
    )
    assert verification.holds == "unknown"
