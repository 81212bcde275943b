"""Small files as people write them: each is judged right with no options, or is told which it needs."""

import json

import pytest

from splitbrain.main import main


def calls(*operations):
    """Return the lines of (f, what was asked, what was told), one after the other, by two clients in turn."""
    return [
        {"process": number % 2, "type": kind, "f": f, "value": value}
        for number, (f, asked, told) in enumerate(operations)
        for kind, value in (("invoke", asked), ("ok", told))
    ]


def write(value, f="write"):
    return f, value, value


def read(value, f="read"):
    return f, None, value


def listed(*elements):
    return "txn", [["r", "x", None]], [["r", "x", elements]]


def sent(offset, value):
    return "send", [["send", "k", value]], [["send", "k", [offset, value]]]


def polled(*entries):
    return "poll", [["poll"]], [["poll", {"k": entries}]]


def whole(time, asked, told):
    return {
        "ClientId": time,
        "Input": {"Key": "x", **asked},
        "Output": told,
        "Call": time,
        "Return": time + 1,
    }


def timed(lines, *times):
    return [{**line, "time": time} for line, time in zip(lines, times, strict=True)]


APPEND = write([["append", "x", 1]], "txn")
PUT = whole(2, {"Op": "put", "Value": 1}, {})
OVERDRAWN = calls(read({"a": 5, "b": 5}), write({"from": "a", "to": "b", "amount": 8}, "transfer"))
FORK = calls(write(1, "add"), write(2, "add"), read([2]), read([1]))
FILES = {
    "a list that began with something": (calls(listed(7), APPEND, listed(7, 1)), 2, "--initial 'x=[7]'"),
    "a list that got something from nowhere": (calls(listed(), APPEND, listed(7, 1)), 1, "garbage-read"),
    "a queue that began with something": (
        calls(write(1, "enqueue"), read(9, "dequeue")),
        2,
        "--initial '[9]'",
    ),
    "a queue that got something from nowhere": (calls(read(None, "dequeue"), read(9, "dequeue")), 1, "9"),
    "a bank that lends": (OVERDRAWN, 2, "--model overdraft-bank"),
    "a counter that answers in text": (calls(write(1, "add"), read("1")), 64, "--numbers text"),
    "a stale read that only time stamps show": (
        timed(calls(write(1), read(1), write(2)), 0, 1, 6, 7, 2, 3),
        2,
        "--order time",
    ),
    "answers under another name": (
        [*calls(write(1), read(1))[:-1], {"process": 1, "type": "ok", "f": "read", "got": 1}],
        64,
        "--map result=FIELD",
    ),
    "a null that is left out": (
        [*calls(write(1), read(1), read(None))[:-1], {"process": 0, "type": "ok", "f": "read"}],
        1,
        "null",
    ),
    "a read that timed out": (
        [PUT, whole(4, {"Op": "get"}, {"Value": 0, "Unknown": True})],
        2,
        "No read succeeded",
    ),
    "a key that did not exist": (
        [whole(0, {"Op": "get"}, {"Value": 0, "Exists": False}), PUT],
        0,
        "2 completed",
    ),
    "one revision in two of etcd's headers": (
        calls(*(("put", {"key": "a", "value": each}, {"header": {"revision": 2}}) for each in "12")),
        1,
        "revision",
    ),
    "a Kafka that keeps all": (
        calls(sent(0, 5), sent(1, 6), polled([0, 5], [1, 6])),
        0,
        "2 acknowledged sends",
    ),
    "a Kafka that loses one": (
        calls(sent(0, 5), sent(1, 6), sent(2, 7), polled([0, 5], [2, 7])),
        1,
        "skipping offset 1",
    ),
}


@pytest.fixture
def file(tmp_path):
    return tmp_path / "history.jsonl"


@pytest.fixture
def check(file, capsys):
    def run(lines, *options):
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        code = main(["check", "--json", *options, str(file)])
        return code, json.loads(capsys.readouterr().out.splitlines()[-1])["reason"]

    return run


@pytest.mark.parametrize(("lines", "code", "words"), FILES.values(), ids=FILES)
def test_a_file_is_judged_right_without_options(lines, code, words, check):
    ended, reason = check(lines)
    assert ended == code, reason
    assert words in reason


def test_a_file_that_is_followed_detects_nobody_by_its_beginning(check):
    code, reason = check(calls(read(0), write(1), read(1)), "--follow")
    assert code == 2
    assert "use --initial 0" in reason


def test_a_field_that_is_named_has_to_be_there(check):
    code, reason = check(calls(write(1), read(1)), "--map", "key=nope")
    assert code == 64
    assert "there is no field nope" in reason


def test_the_fields_of_a_transfer_are_not_added_up_as_balances(check):
    lines = calls(read({"0": 5, "1": 5}), write({"from": 0, "to": 1, "amount": 8}, "transfer"))
    code, reason = check(lines, "--model", "bank")
    assert code == 1
    assert "total" not in reason


@pytest.mark.parametrize(
    ("lines", "level", "code"),
    [
        (calls(write(1), write(2), read(None)), "session-guarantees", 1),
        (calls(write(1), write(2), read(2)), "session-guarantees", 0),
        (FORK, "snapshot-isolation", 1),
        (FORK[:-2], "serializable", 0),
        (FORK[:-2], "sequential", 1),
        (calls(write(1, "add"), read([1, 1])), "read-committed", 1),
    ],
)
def test_weaker_levels_of_registers_and_sets_are_proved(lines, level, code, check, file):
    proof = str(file.with_name("proof.json"))
    assert check(lines, "--consistency", level, "--certificate", proof)[0] == code
    assert main(["verify", proof, str(file)]) == 0


def test_a_long_fork_of_a_set_is_named_with_the_level_that_allows_it(check):
    _, reason = check(FORK, "--consistency", "snapshot-isolation")
    assert "long fork" in reason
    assert "satisfies the weaker level parallel-snapshot-isolation" in reason


@pytest.mark.parametrize("form", ["out.edn", "out.json"])
def test_a_drain_is_exported_so_that_no_process_does_two_things_at_once(form, check, file):
    assert check(calls(write(1, "enqueue"), write(2, "enqueue"), read([1, 2], "drain")))[0] == 0
    assert main(["convert", str(file), str(file.with_name(form))]) == 0
    assert main(["check", str(file.with_name(form))]) == 0


@pytest.mark.parametrize(
    ("expected", "form", "is_written"), [(1, "edn", False), (3, "edn", True), (1, "json", True)]
)
def test_convert_refuses_a_format_that_would_hide_a_violation(tmp_path, expected, form, is_written):
    write = {"process": 0, "f": "write", "value": 1}
    cas = {"process": 0, "f": "cas", "value": [expected, 2]}
    lines = [{**call, "type": kind} for call in (write, cas) for kind in ("invoke", "ok")]
    lines[-1]["applied"] = False
    file = tmp_path / "cas.jsonl"
    file.write_text("\n".join(map(json.dumps, lines)))
    out = tmp_path / f"out.{form}"
    assert (main(["convert", str(file), str(out)]) == 0, out.exists()) == (is_written, is_written)
