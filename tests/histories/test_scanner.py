"""A scanned file is the history that the general readers make of it; what is wrong, they alone say."""

import dataclasses
import gzip
import json
import random

import pytest

from splitbrain.checkers.isolation.transactions import read_transactions
from splitbrain.histories import HistoryError, read_history, reading
from splitbrain.histories.readers import scan_entries, scanner, source, transactions
from splitbrain.kernels import runtime as kernels
from tests.checkers.isolation.small_transactions import lines_of

pytestmark = pytest.mark.skipif(
    not kernels.is_compiled(scan_entries.scan_lines), reason="the package was built without a C compiler"
)
VALUES = (
    *(
        None,
        True,
        False,
        0,
        1,
        -7,
        2**62,
        2**63 - 1,
        -(2**63),
        10**30,
        1.0,
        -0.0,
        "1",
        "",
        "a b",
        "é",
        "a/b?",
    ),
    *('"', "\\", "\t", "}", "nil", [], [[]], [1, [None, "x"]], [[], []], [True, 1.5], {"a": [1]}, {}),
)
PIECES = (
    *'"\\[]{}(),:;#^ \n\r\t-.019eN',
    "#_",
    "nil",
    "null",
    "#{",
    "\xa0",
    "é",
    "\x00",
    "#a ",
    ":f",
    '"f":',
)


def as_edn(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f":{name} {as_edn(part)}" for name, part in value.items()) + "}"
    if isinstance(value, list):
        return "[" + " ".join(map(as_edn, value)) + "]"
    if isinstance(value, str) and value.isascii() and value.replace("/", "").isalpha():
        return f":{value}"
    return "nil" if value is None else json.dumps(value, ensure_ascii=False)


WRITERS = {
    "json": lambda lines: "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines),
    "compact json": lambda lines: "\r\n\r\n".join(json.dumps(line, separators=(",", ":")) for line in lines),
    "edn": lambda lines: "".join(as_edn(line) + "\n" for line in lines),
    "records": lambda lines: "; a test\n" + "".join(f"#jepsen.history.Op{as_edn(line)}\n" for line in lines),
    "vector": lambda lines: "[" + "\n ".join(map(as_edn, lines)) + "]",
}


def registers(rng, count):
    """Return entries with all that plain entries may have."""
    lines = []
    running = {}
    for index in range(count):
        process = rng.choice((0, 1, -2, 10**12))
        if rng.random() < 0.1:
            line = {"process": "nemesis", "type": "info", "f": "kill", "value": rng.choice(VALUES)}
        elif process not in running:
            line = {"process": process, "type": "invoke", "f": rng.choice(("read", "write"))}
            line = running[process] = line | {
                "value": rng.choice(VALUES),
                "key": rng.choice((None, 1, "1", [1])),
            }
        else:
            line = running.pop(process) | {"type": rng.choice(("ok", "ok", "fail", "info"))}
            line |= rng.choice(({}, {"value": 5}, {"applied": False}, {"error": rng.choice(VALUES)}))
            line.pop(rng.choice(("f", "key", "nothing")), None)
        line = line | rng.choice(({}, {"time": 17 * 10**17 + index, "index": index}, {"node": "n1"}))
        lines.append(dict(rng.sample(list(line.items()), len(line))))
    return lines


def of_transactions(rng, count, lists):
    lines = []
    for group in range(count):
        for line in lines_of(rng.randrange(10**6), lists=lists):
            key = {"key": f"k{group}"} if group % 3 else {}
            lines.append({**line, **key, "process": line["process"] + 10 * group})
    return lines


@pytest.fixture
def compare(tmp_path, monkeypatch):
    """Return what reads a text both ways, and returns the history if it was scanned."""
    monkeypatch.setattr(source, "CHUNK_BYTES", 512)
    monkeypatch.setattr(transactions, "BATCH", 7)
    scan_file = scanner.scan_file
    scanned = []
    monkeypatch.setattr(
        scanner, "scan_file", lambda *a, **k: scanned.append(scan_file(*a, **k)) or scanned[-1]
    )

    def read(path, least):
        monkeypatch.setattr(reading, "SCANNER_MIN_BYTES", least)
        try:
            history = read_history(path)
        except HistoryError as error:
            return None, str(error)
        told = {field.name: getattr(history, field.name) for field in dataclasses.fields(history)}
        told |= {"values": list(history.values), "results": list(history.results), "actions": None}
        return history, repr(
            {**told, "lines": [each.line for each in history], "unapplied": sorted(history.unapplied)}
        )

    def both(text):
        path = tmp_path / "history"
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        scanned.clear()
        (found, told) = read(path, 0)
        (expected, right) = read(path, 10**9)
        assert told == right, text
        if found is not None and found.actions is not None:
            ours, theirs = (read_transactions(each, lists=found.actions.lists) for each in (found, expected))
            assert dataclasses.replace(ours, history=None) == dataclasses.replace(theirs, history=None), text
        return found if any(scanned) else None

    return both


@pytest.mark.parametrize("writer", WRITERS)
def test_plain_entries_are_scanned_whatever_their_values_are(compare, writer):
    for seed in range(10):
        assert compare(WRITERS[writer](registers(random.Random(seed), 80))) is not None


@pytest.mark.parametrize("lists", [True, False])
@pytest.mark.parametrize("writer", ["json", "edn"])
def test_the_actions_of_transactions_are_those_that_the_checker_would_find(compare, writer, lists):
    history = compare(WRITERS[writer](of_transactions(random.Random(1), 30, lists)))
    assert history.actions.lists is lists
    assert dataclasses.replace(history, notes=("changed",)).actions is not None
    assert dataclasses.replace(history, status=history.status[:]).actions is None


def alike(rng, count):
    """Return entries of few layouts, as one program writes them."""
    lines = []
    for index in range(count):
        line = {"process": index, "f": "write", "time": index, "key": index % 2, "value": rng.choice(VALUES)}
        lines += [{"type": "invoke", **line}, {"type": rng.choice(("ok", "fail")), **line}]
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("writer", ["json", "edn"])
def test_more_layouts_than_are_kept_are_scanned(compare, writer):
    lines = alike(random.Random(1), 1500)
    for index, line in enumerate(lines):
        line |= {"f": f"f{index // 2 % 40}", "node": "n" * (index % 7) * (index % 97)}
    assert compare(WRITERS[writer](lines)) is not None


def test_a_name_is_not_taken_for_a_shorter_one_that_a_value_follows(compare):
    first = "{:process 0 :type :invoke :f :write :value[1]}\n"
    assert compare(first + first.replace("0", "1").replace("[1]", "1")) is None


@pytest.mark.parametrize("writer", ["json", "edn"])
def test_numbers_with_the_same_low_bits_are_different_values(compare, writer):
    values = [0, 1 << 20, 0, None, -(1 << 20), 1 << 62, 0, 5, 5 + (1 << 20), 5]
    lines = [{**WRITE, "process": process, "value": value} for process, value in enumerate(values)]
    assert compare(WRITERS[writer](lines)).values == values


def test_lines_are_counted_whatever_bytes_they_have():
    rng = random.Random(1)
    for size in range(200):
        text = bytes(rng.choices(b"\n\n\x8a\x0b\x00\xff\t", k=size))
        assert scan_entries.count_lines(text) == text.count(b"\n")


def damaged(rng):
    lines = registers(rng, 5) if rng.random() < 0.6 else of_transactions(rng, 1, rng.random() < 0.5)
    lines = alike(rng, 4) if rng.random() < 0.3 else lines
    text = rng.choice(list(WRITERS.values()))(lines)
    for _ in range(rng.choice((1, 1, 2))):
        at = rng.randrange(len(text))
        copied = text[rng.randrange(len(text)) :][: rng.randrange(14)]
        text = (
            text[:at]
            + rng.choice(("", copied, *rng.sample(PIECES, 3)))
            + text[at + rng.choice((0, 0, 1, 2, 9)) :]
        )
    return text


@pytest.mark.costly
@pytest.mark.seeds(fixed=600, seconds=30)
def test_a_damaged_file_gets_the_history_or_the_error_of_the_general_readers(compare, seeds):
    scanned = sum(compare(damaged(random.Random(seed))) is not None for seed in seeds)
    assert seeds.count // 20 < scanned < seeds.count // 2


def test_a_nemesis_at_the_end_of_the_first_block_is_not_taken_for_a_named_client(compare):
    for padding in range(420, 460):
        lines = [{**WRITE, "value": "x" * padding}, {"process": "nemesis", "type": "info", "f": "kill"}]
        assert compare(WRITERS["json"](lines)) is not None


WRITE = {"process": 0, "type": "invoke", "f": "write", "value": 1}
APPEND = {"process": 0, "type": "invoke", "f": "txn", "value": [["append", "x", 1], ["r", "x", None]]}
OTHERS = {
    "a final read": [{**WRITE, "f": "read", "final?": True}],
    "a crash that took effect": [WRITE, {**WRITE, "type": "info", "happened": True}],
    "a time in seconds": [{**WRITE, "time": 1.5}],
    "a process with a name": [{**WRITE, "process": "alice"}],
    "a completion without an invocation": [{**WRITE, "type": "ok"}],
    "a completion of another key": [WRITE, {**WRITE, "type": "ok", "key": 1}],
    "a completion of another function": [WRITE, {**WRITE, "type": "ok", "f": "read"}],
    "a read without an answer": [{**WRITE, "f": "read", "value": None}, {"process": 0, "type": "ok"}],
    "two open invocations": [WRITE, WRITE],
}


@pytest.mark.parametrize("writer", ["json", "edn"])
@pytest.mark.parametrize("what", OTHERS)
def test_entries_that_are_not_plain_are_left_to_the_general_readers(compare, what, writer):
    assert compare(WRITERS[writer](OTHERS[what])) is None


@pytest.mark.parametrize(
    "told",
    [
        [["append", "x", 2], ["r", "x", []]],
        [["append", "x", 11], ["r", "x", []]],
        [["append", "x", 1], ["r", "y", []]],
        [["append", "x", 1]],
        [["append", "x", 1], ["r", "x", []], ["r", "x", []]],
        [["append", "x", 1], ["r", "x", 1]],
        [["append", "x", 1], ["r", "x", ["a"]]],
        [["append", "x", 1], ["r", "x", [2**62]]],
        [["append", "x", 1], ["r", "x", [[1]]]],
        [["append", "x", 1], ["r", "x", [1], 3]],
        None,
    ],
)
def test_unusual_transactions_are_left_to_the_checker(compare, told):
    assert compare(WRITERS["json"]([APPEND, {**APPEND, "type": "ok", "value": told}])).actions is None


def test_tuples_sets_and_compressed_files_are_scanned(compare):
    text = (
        "{:process 0, :type :invoke, :f :add, :value #jepsen.independent.Tuple [:k 2]}\n"
        "{:process 0, :type :ok, :f :add, :value #jepsen.independent.Tuple [:k #{2 1}]}\n"
    )
    history = compare(gzip.compress(text.encode()))
    assert (history.keys, history.results) == (["k"], [[1, 2]])
