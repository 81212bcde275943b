"""A healthy system's history is never invalid because its file breaks an assumption; a broken one's stays so.

Each history here is recorded from a register in this process, whose clients overlap: what they ask for takes
effect at one instant between its two lines. A broken register sometimes answers from an earlier state.
"""

import json
import random
from pathlib import Path

import pytest

from splitbrain.main import main

CLIENTS = 5


def recorded(*, initial=None, keys=("x", "y"), broken=False, seed=0, operations=120):
    """Return the lines of a history; `initial` is what each key holds at first, or a dict of that."""
    chance = random.Random(seed)
    held = {key: [initial[key] if isinstance(initial, dict) else initial] for key in keys}
    lines = []
    idle = list(range(CLIENTS))
    running = {}
    written = 100
    for time in range(10, 10 + 30 * operations, 10):
        if idle and chance.random() < 0.5 and time < 20 * operations:
            process = idle.pop(chance.randrange(len(idle)))
            key = chance.choice(keys)
            written += 1
            reads = chance.random() < 0.5
            running[process] = {
                "f": "read" if reads else "write",
                "key": key,
                "value": None if reads else written,
            }
            lines.append({"process": process, "type": "invoke", **running[process], "time": time})
        elif running:
            process = chance.choice(list(running))
            operation = running.pop(process)
            states = held[operation["key"]]
            if operation["f"] == "write":
                states.append(operation["value"])
            else:
                stale = broken and len(states) > 4 and chance.random() < 0.3
                operation["value"] = states[-4] if stale else states[-1]
            idle.append(process)
            lines.append({"process": process, "type": "ok", **operation, "time": time})
    return lines


def by_client(lines):
    """Return three clients' logs, one after the other."""
    return sorted(lines, key=lambda line: line["process"])


def as_text(lines):
    """Return the lines of a store that holds text alone."""
    return [
        {**line, "value": str(line["value"])} if line["f"] == "read" and line["value"] is not None else line
        for line in lines
    ]


def transactions(lines):
    """Return the same as transactions of one action, named after what they do."""
    actions = {"read": "r", "write": "w"}
    return [
        {
            **{name: each for name, each in line.items() if name != "key"},
            "value": [[actions[line["f"]], line["key"], line["value"]]],
        }
        for line in lines
    ]


def acknowledged(lines):
    return [
        {**line, "value": "OK"} if (line["type"], line["f"]) == ("ok", "write") else line for line in lines
    ]


READINGS = {
    "began-with-0": (lambda broken: recorded(initial=0, broken=broken), ["--initial", "0"]),
    "began-with-the-empty-string": (lambda broken: recorded(initial="", broken=broken), ["--initial", '""']),
    "each-key-began-with-its-own": (
        lambda broken: recorded(initial={"x": 7, "y": 8}, broken=broken),
        ["--initial", "x=7", "--initial", "y=8"],
    ),
    "many-keys-began-with-their-own": (
        lambda broken: recorded(
            initial={key: -ord(key) for key in "abcdefghijkl"},
            keys="abcdefghijkl",
            operations=300,
            broken=broken,
        ),
        ["--initial", "any"],
    ),
    "numbers-came-back-as-text": (lambda broken: as_text(recorded(broken=broken)), ["--numbers", "text"]),
    "text-and-another-key-began-with-its-own": (
        lambda broken: as_text(recorded(initial={"x": 8, "y": None}, broken=broken)),
        ["--numbers", "text", "--initial", "x=8"],
    ),
    "logs-one-after-the-other": (lambda broken: by_client(recorded(broken=broken)), ["--order", "time"]),
    "logs-one-after-the-other-and-0": (
        lambda broken: by_client(recorded(initial=0, broken=broken)),
        ["--order", "time", "--initial", "0"],
    ),
    "transactions-that-began-with-0": (
        lambda broken: transactions(recorded(initial=0, broken=broken)),
        ["--initial", "0"],
    ),
}
each_reading = pytest.mark.parametrize(("history", "options"), READINGS.values(), ids=READINGS)


@pytest.fixture
def check(tmp_path, capsys):
    """Return a function that checks lines and returns the exit code and the verdict."""

    def run(lines, *options):
        path = tmp_path / "history.jsonl"
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        code = main(["check", "--json", *options, str(path)])
        return code, json.loads(capsys.readouterr().out.splitlines()[-1])

    return run


@each_reading
def test_a_healthy_system_is_not_detected_but_the_option_is_named_that_clears_it(history, options, check):
    code, verdict = check(history(broken=False))
    assert code == 2, verdict["reason"]
    assert verdict["violations"] == []
    said = verdict["reason"].split(": use ")[1]
    assert said.startswith(" ".join(f"'{each}'" if '"' in each else each for each in options) + ".")
    assert check(history(broken=False), *options)[0] == 0


@each_reading
@pytest.mark.slow
def test_a_broken_system_is_detected_whatever_its_file_looks_like(history, options, check):
    assert check(history(broken=True))[0] == 1
    assert check(history(broken=True), *options)[0] == 1


@each_reading
@pytest.mark.slow
def test_the_certificate_of_a_reading_holds(history, options, check, tmp_path):
    proof = tmp_path / "proof.json"
    for broken in (False, True):
        check(history(broken=broken), *options, "--certificate", str(proof))
        assert main(["verify", str(proof), str(tmp_path / "history.jsonl")]) == 0


@pytest.mark.parametrize("told", [transactions, acknowledged])
def test_what_can_mean_one_thing_only_needs_no_option(told, check):
    assert check(told(recorded()))[0] == 0
    assert check(told(recorded(broken=True)))[0] == 1


def untimed(lines):
    """Return the clients' logs one after the other, without time stamps."""
    return [{name: each for name, each in line.items() if name != "time"} for line in by_client(lines)]


@pytest.mark.slow
@pytest.mark.parametrize("initial", [None, 0])
@pytest.mark.parametrize("told", [list, transactions])
def test_joined_logs_without_time_stamps_detect_nobody_by_their_order(initial, told, check):
    code, verdict = check(untimed(told(recorded(initial=initial))))
    assert code == 2, verdict["reason"]
    assert "give each event its `time`" in verdict["reason"]
    assert check(untimed(told(recorded(initial=initial))), "--order", "lines")[0] == 1


def told_by(process, f, value):
    """Return the two lines of an operation; only writes ask with a value."""
    asked = None if f in ("read", "dequeue") else value
    return [
        {"process": process, "type": "invoke", "f": f, "value": asked},
        {"process": process, "type": "ok", "f": f, "value": value},
    ]


def test_joined_logs_of_another_data_type_detect_nobody_by_their_order(check):
    taken = [line for value in range(6) for line in told_by(0, "dequeue", value)]
    taken += [line for value in range(6) for line in told_by(1, "enqueue", value)]
    assert check(taken)[0] == 2
    taken[3]["value"] = 77  # nobody enqueued it, and it came too late to have been there at first
    assert check(taken)[0] == 1


@pytest.mark.parametrize("told", [list, transactions])
def test_joined_logs_that_contradict_each_other_in_any_order_convict(told, check):
    assert check(untimed(told(recorded(broken=True))))[0] == 1


def test_a_file_that_does_not_tell_what_was_written_detects_nobody(check):
    """Some generators log the row that they write to, and not the value."""
    lines = [{**line, "value": line["key"]} if line["f"] == "write" else line for line in recorded(initial=0)]
    code, verdict = check(lines)
    assert code == 2
    assert "log them in the form in which they are read" in verdict["reason"]
    assert check(lines, "--numbers", "exact")[0] == 1


def test_what_two_clients_did_in_turns_is_in_the_order_of_its_lines(check):
    """A few operations that don't overlap are no sign of joined logs."""
    lines = [*told_by(0, "write", 1), *told_by(0, "write", 2), *told_by(1, "read", 1)]
    assert check(lines)[0] == 1


def test_a_beginning_that_is_known_counts_for_weaker_levels_too(check):
    weaker = ["--consistency", "sequential"]
    code, verdict = check(recorded(initial=0), *weaker)
    assert code == 2
    assert "use --initial 0" in verdict["reason"]
    assert check(recorded(initial=0), *weaker, "--initial", "0")[0] == 0
    assert check(recorded(initial={"x": 7, "y": 8}), *weaker, "--initial", "x=7", "--initial", "y=8")[0] == 0
    assert check(recorded(initial=0), *weaker, "--initial", "3")[0] == 1


def test_a_beginning_counts_for_isolation_levels_too(check):
    weaker = ["--consistency", "serializable"]
    code, verdict = check(transactions(recorded(initial=0)), *weaker)
    assert (code, "use --initial 0" in verdict["reason"]) == (2, True)
    assert check(transactions(recorded(initial=0)), *weaker, "--initial", "0")[0] == 0
    assert check(transactions(recorded(initial=0)), *weaker, "--initial", "3")[0] == 1


def test_a_lost_write_is_no_beginning(check):
    """Null was read behind acknowledged writes; only --nil-reads any excuses that."""
    lines = recorded()
    last = max(number for number, line in enumerate(lines) if line["type"] == "ok" and line["f"] == "read")
    lines[last]["value"] = None
    assert check(lines)[0] == 1
    assert check(lines, "--nil-reads", "any")[0] == 0


@pytest.mark.parametrize("wrong", ["value of another key", "value of a failed write"])
def test_a_value_that_somebody_asked_to_write_was_not_there_at_first(wrong, check):
    failed = wrong == "value of a failed write"
    key, end = ("y", "fail") if failed else ("x", "ok")
    lines = [
        {"process": 0, "type": "invoke", "f": "write", "key": key, "value": 5},
        {"process": 0, "type": end, "f": "write", "key": key, "value": 5},
        {"process": 1, "type": "invoke", "f": "read", "key": "y", "value": None},
        {"process": 1, "type": "ok", "f": "read", "key": "y", "value": 5},
    ]
    assert check(lines)[0] == 1


def test_what_the_caller_states_is_not_questioned(check):
    assert check(recorded(initial=0), "--initial", "null")[0] == 1
    assert check(by_client(recorded()), "--order", "lines")[0] == 1
    assert check(as_text(recorded()), "--numbers", "exact")[0] == 1


def test_the_history_of_a_run_is_read_as_the_run_recorded_it(tmp_path, capsys):
    (tmp_path / "run.json").write_text("{}")
    path = Path(tmp_path / "history.jsonl")
    path.write_text("".join(json.dumps(line) + "\n" for line in recorded(initial=0)))
    assert main(["check", str(path)]) == 1
    assert "--initial" not in capsys.readouterr().out


def test_registers_of_transactions_may_begin_with_a_value_at_every_level(check):
    swapped = [[["r", "x", 0], ["w", "y", 1]], [["r", "y", 0], ["w", "x", 2]]]
    lines = [
        {"process": process, "type": kind, "f": "txn", "value": actions}
        for kind in ("invoke", "ok")
        for process, actions in enumerate(swapped)
    ]
    snapshots = ("--consistency", "snapshot-isolation")
    assert "use --initial 0" in check(lines, *snapshots)[1]["reason"]
    assert check(lines, *snapshots, "--initial", "x=0", "--initial", "y=0")[0] == 0
    assert check(lines, "--consistency", "serializable", "--initial", "0")[0] == 1


@pytest.mark.parametrize(("read", "by_time"), [(1, 0), (3, 1)])
def test_the_dates_that_a_logger_puts_before_joined_logs_are_read(read, by_time, tmp_path):
    lines = [
        *told_by(0, "write", 1),
        *told_by(0, "write", 2),
        *told_by(0, "write", 3),
        *told_by(1, "read", read),
    ]
    seconds = (1, 2, 5, 6, 7, 8, 3, 4)
    log = tmp_path / "clients.log"
    log.write_text(
        "".join(
            f"2026-01-01 12:00:0{second},250 INFO {json.dumps(line)}\n"
            for second, line in zip(seconds, lines, strict=True)
        )
    )
    assert main(["check", str(log)]) == 2
    assert main(["check", str(log), "--order", "time"]) == by_time
