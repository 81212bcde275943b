"""Large files of transactions are scanned, and come out as every other reader would have read them."""

import json

import pytest
from small_transactions import lines_of

from splitbrain.checkers.isolation.transactions import read_transactions as columns_of
from splitbrain.histories import build_history, read_history
from splitbrain.histories.readers import transactions

pytestmark = pytest.mark.timeout(600)  # the first one compiles the scan, which takes a busy machine minutes
COLUMNS = ("process", "f", "key", "status", "invoke", "complete", "time", "end_time", "functions", "errors")
OURS = {"process": 0, "type": "invoke", "f": "txn", "value": [["append", "x", 1]]}
DONE = {**OURS, "type": "ok"}


@pytest.fixture(autouse=True)
def _every_file_is_large(monkeypatch):
    monkeypatch.setattr(transactions, "LARGE", 1)


def written(path, lines, **options):
    path.write_text("".join(json.dumps(line, **options) + "\n" for line in lines))
    return path


def many(lists):
    """Return one long history: small ones one after the other, with errors, keys and faults."""
    lines, processes = [], 0
    for seed in range(60):
        drawn = lines_of(seed, lists=lists)
        lines.append({"process": "nemesis", "type": "info", "f": "kill", "value": {"id": seed}})
        for number, line in enumerate(drawn):
            group = {"key": f"k{seed}"} if seed % 3 else {}
            error = {"error": 'no "answer"'} if line["type"] == "info" else {}
            lines.append({**line, **group, **error, "process": line["process"] + processes, "time": number})
        processes += 10
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("lists", [True, False])
@pytest.mark.parametrize("options", [{}, {"separators": (",", ":")}])
def test_a_scanned_file_is_the_history_that_its_lines_are(tmp_path, lists, options):
    lines = many(lists)
    expected = build_history(lines)
    found = read_history(written(tmp_path / "history.jsonl", lines, **options))
    assert found.actions is not None
    for column in COLUMNS:
        assert getattr(found, column) == getattr(expected, column), column
    assert list(found) == list(expected)
    assert found.nemesis == expected.nemesis
    assert found.keys == expected.keys
    ours, theirs = columns_of(found, lists=lists), columns_of(expected, lists=lists)
    assert [ours.value(action) for action in range(len(ours.key))] == [
        theirs.value(action) for action in range(len(theirs.key))
    ]
    for column in ("first", "owner", "kind", "length"):
        assert getattr(ours, column).tolist() == getattr(theirs, column), column
    assert [ours.keys[key] for key in ours.key] == [theirs.keys[key] for key in theirs.key]


OTHERS = {
    "an operation of another kind": [{**OURS, "f": "read"}],
    "an element that is no whole number": [{**OURS, "value": [["append", "x", "a"]]}],
    "an unknown member": [{**OURS, "node": "n1"}],
    "a name with an escape": [{**OURS, "value": [["append", 'x"', 1]]}],
    "lists and registers": [OURS, DONE, {**OURS, "value": [["w", "x", 1]]}],
    "a completion without an invocation": [DONE],
    "an invocation while another one is open": [OURS, OURS],
    "a completion of something else": [OURS, {**DONE, "value": [["append", "x", 2]]}],
    "reads alone, of which nobody knows what they found": [{**OURS, "value": [["r", "x", None]]}],
    "a number with a fraction": [{**OURS, "time": 1.5}],
}


@pytest.mark.parametrize("what", OTHERS)
def test_other_files_are_left_to_the_other_readers(tmp_path, what):
    path = written(tmp_path / "history.jsonl", OTHERS[what])
    assert transactions.read_transactions(path) is None


@pytest.mark.parametrize("damage", ['"value":[[', "]]}\n", '"process"', "\n"])
def test_damaged_lines_are_left_to_the_other_readers(tmp_path, damage):
    path = tmp_path / "history.jsonl"
    text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in (OURS, DONE))
    path.write_text(text[::-1].replace(damage[::-1], "", 1)[::-1])
    assert transactions.read_transactions(path) is None
