"""Files that say something else than what happened convict nobody; what is wrong anyhow still convicts."""

import json
import shlex

import pytest

from splitbrain.main import main


@pytest.fixture
def check(tmp_path, capsys):
    """Return a function that checks lines and returns the exit code and the reason."""

    def run(lines, *options):
        path = tmp_path / "history.jsonl"
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        code = main(["check", "--json", *options, str(path)])
        return code, json.loads(capsys.readouterr().out.splitlines()[-1])["reason"]

    return run


def called(f, asked, answer, *, end="ok", **fields):
    """Return the two lines of an operation on one key."""
    line = {"process": 0, "f": f, "key": "x", **fields}
    return [{**line, "type": "invoke", "value": asked}, {**line, "type": end, "value": answer}]


@pytest.mark.parametrize("word", ["not found", "NULL", -1])
def test_a_word_for_nothing_is_no_value_that_nobody_wrote(word, check):
    lines = [*called("put", 1, 1), *called("get", None, 1), *called("delete", None, None)]
    code, reason = check([*lines, *called("get", None, word)])
    assert code == 2
    assert f"use --null {shlex.quote(str(word))}." in reason
    assert check([*lines, *called("get", None, word)], "--null", str(word))[0] == 0
    assert check([*lines, *called("get", None, 1), *called("get", None, word)])[0] == 1


@pytest.mark.parametrize(("error", "code"), [("read timed out", 2), ("connection reset", 2), ("conflict", 1)])
def test_a_write_that_failed_for_want_of_an_answer_may_have_happened(error, code, check):
    lines = [
        *called("write", 1, 1),
        *called("write", 2, 2, end="fail", error=error),
        *called("read", None, 2),
    ]
    found, reason = check(lines)
    assert found == code
    assert ("use --rename fail=info" in reason) == (code == 2)
    assert check(lines, "--rename", "fail=info")[0] == 0


def run_from(time, *, lost=False):
    """Return a run of 31 operations whose clock shows `time` at first; `lost` forgets the last write."""
    lines = []
    for value in range(15):
        lines += [
            *called("write", value, value),
            *called("read", None, None if lost and value == 14 else value),
        ]
    return [
        {**line, "time": time + place} for place, line in enumerate([*called("read", None, None), *lines])
    ]


@pytest.mark.parametrize("second", [0, 1_000_000])
def test_a_file_of_two_runs_detects_nobody_whose_runs_are_valid(second, check):
    code, reason = check(run_from(0) + run_from(second))
    assert code == 2
    assert "2 runs, with a new one at line 63" in reason
    assert check(run_from(0) + run_from(second), "--order", "lines")[0] == 1
    assert check(run_from(0) + run_from(second, lost=True))[0] == 1


def test_what_is_lost_in_a_pause_is_lost(check):
    """A short one, or one with nothing but reads behind it, as tests end that let their system recover."""
    assert check(run_from(0) + run_from(100))[0] == 1
    final = [{**line, "time": 1_000_000} for _ in range(20) for line in called("read", None, None)]
    assert check(run_from(0) + final)[0] == 1


def test_a_guessed_data_type_detects_nobody_whose_history_fits_a_weaker_one(check):
    lines = [*called("enqueue", 1, 1), *called("enqueue", 2, 2), *called("dequeue", None, 2)]
    assert check(lines)[0] == 1, "1 was lost, since nothing shows that the queue keeps no order"
    lines += called("dequeue", None, 1)
    code, reason = check(lines)
    assert code == 2
    assert "use --model queue, or --model fifo-queue" in reason
    assert check(lines, "--model", "queue")[0] == 0
    assert check(lines, "--model", "fifo-queue")[0] == 1
    assert check([*lines, *called("dequeue", None, 2)])[0] == 1


def test_a_queue_whose_functions_are_called_push_and_pop_is_no_broken_stack(check):
    taken = [line for value in range(12) for line in called("push", value, value)]
    taken += [line for value in range(12) for line in called("pop", None, value)]
    assert check(taken)[0] == 1, "so few may be a stack's that is wrong"
    code, reason = check(taken * 2)
    assert code == 2
    options = ["--model", "fifo-queue", "--rename", "push=enqueue", "--rename", "pop=dequeue"]
    assert f"use {' '.join(options)}, or --model stack" in reason
    assert check(taken * 2, *options)[0] == 0


def test_clocks_of_several_hosts_detect_nobody(check):
    """Client 1 is 50 ahead. What was read long after it had been overwritten is wrong by any clock."""
    lines = []
    for value in range(20):
        times = {"process": 1, "start": 100 * value + 50, "end": 100 * value + 60}
        lines.append({"op": "write", "value": value, **times})
        lines.append(
            {"op": "read", "value": value, "process": 2, "start": 100 * value + 20, "end": 100 * value + 30}
        )
    code, reason = check(lines)
    assert code == 2
    assert "use --order clocks." in reason
    assert check(lines, "--order", "clocks")[0] == 0
    assert check([*lines, {**lines[-1], "value": 3, "start": 5000, "end": 5001}])[0] == 1


def test_one_clients_log_detects_nobody_by_what_others_wrote(check):
    lines = [*called("write", "own", "own"), *called("read", None, "own")]
    lines += [line for value in range(10) for line in called("read", None, value)]
    code, reason = check(lines)
    assert code == 2
    assert "check all their logs with --together" in reason
    assert check(lines, "--order", "lines")[0] == 1
    lost = [*called("write", "mine", "mine"), *called("read", None, None)]
    assert check([*lines, *lost])[0] == 1, "its own write was lost, whatever others did"


def test_a_folder_with_a_log_for_each_client_is_one_history(tmp_path, capsys):
    for process, lines in enumerate([called("write", 1, 1), called("read", None, 1)]):
        timed = [
            {**line, "process": process, "time": 10 * process + place} for place, line in enumerate(lines)
        ]
        text = "".join(json.dumps(line) + "\n" for line in timed)
        (tmp_path / f"client-{9 - process}.jsonl").write_text(text)
    assert main(["check", str(tmp_path)]) == 0
    assert "operations  2 in" in capsys.readouterr().out
    (tmp_path / "another.jsonl").write_text("")
    main(["check", str(tmp_path)])
    assert "3 files" in capsys.readouterr().out
