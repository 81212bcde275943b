"""What a verdict prints stays readable, true, and fit to be pasted."""

import json

import pytest

from splitbrain.main import main
from splitbrain.report.text import wrap


@pytest.fixture
def checked(tmp_path, capsys):
    def check(rows, *options):
        file = tmp_path / "log.jsonl"
        timed = [{"client": 0, **row, "start": 2 * n, "end": 2 * n + 1} for n, row in enumerate(rows)]
        file.write_text("".join(f"{json.dumps(row)}\n" for row in timed))
        main(["check", str(file), *options])
        return capsys.readouterr().out

    return check


def stale_read(old, new, **fields):
    return [
        {"op": op, "value": value, **fields} for op, value in (("write", old), ("write", new), ("read", old))
    ]


def test_an_option_with_a_quoted_value_stays_on_one_line():
    option = "--initial '\"key not present\"'"
    for width in range(30, 60):
        assert any(option in line for line in wrap(f"If that is so, then use {option}. Or else", width))


def test_long_names_leave_room_for_the_operations(checked):
    printed = checked(stale_read("red", "green", node="store-0.staging.svc" * 3, client="f" * 36))
    assert any("…" in line and line.endswith('write "green"') for line in printed.splitlines())


def test_graphviz_gets_an_ampersand_as_text(checked, tmp_path):
    checked(stale_read("a&amp;b", "a&b"), "--dot", str(tmp_path / "out.dot"))
    assert "a&amp;amp;b" in (tmp_path / "out.dot").read_text()


def test_a_queue_that_answers_empty_is_offered_the_option_for_that(checked):
    rows = [{"op": "dequeue", "result": "EMPTY"}, {"op": "enqueue", "value": "job"}]
    printed = checked([*rows, {"op": "dequeue", "result": "job"}])
    assert "--null EMPTY" in " ".join(printed.split())


def test_a_failed_add_is_not_denied(checked):
    rows = [{"op": "add", "value": 3, "status": "ok"}, {"op": "add", "value": 4, "status": "fail"}]
    printed = checked([*rows, {"op": "read", "value": [3, 4], "status": "ok"}])
    assert "although its add failed" in " ".join(printed.split())


def test_a_file_without_rows_is_told_so(checked):
    assert "no operations at all" in " ".join(checked([]).split())
