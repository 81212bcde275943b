"""Another interpretation withdraws INVALID only with evidence and a proof; nothing observed is not valid."""

import time
from dataclasses import replace

import pytest

import splitbrain
from splitbrain.analysis.interpretations import engine, values
from splitbrain.checkers import budget
from splitbrain.checkers.budget import BudgetExceeded


def in_turn(*operations):
    """Return the lines of (process, f, asked, answer[, outcome]), one after the other."""
    lines = []
    for process, f, asked, answer, *outcome in operations:
        for kind, value in (("invoke", asked), (*(outcome or ["ok"]), answer)):
            lines.append({"process": process, "type": kind, "f": f, "value": value, "time": 10 * len(lines)})
    return lines


def write(process, value, *outcome):
    return process, "write", value, value, *outcome


def read(process, value, *outcome):
    return process, "read", None, value, *outcome


def from_jepsen(lines):
    return replace(splitbrain.load_history(lines), format="edn")


BEGAN_WITH_0 = in_turn(read(0, 0), write(1, 1), read(0, 1))


def test_a_look_that_is_not_decided_withdraws_the_violation(monkeypatch):
    assert splitbrain.check(BEGAN_WITH_0).valid == "unknown"
    decide = engine.decide
    monkeypatch.setattr(engine, "decide", lambda case: replace(decide(case), valid="unknown"))
    verdict = splitbrain.check(BEGAN_WITH_0)
    assert verdict.valid == "unknown"
    assert "not decided whether the history is valid if 0 was the initial value" in verdict.reason


def test_a_history_that_is_invalid_under_the_other_interpretation_too_says_why():
    verdict = splitbrain.check(in_turn(read(0, 0), write(1, 1), write(1, 2), read(0, 1)))
    assert verdict.valid is False
    assert "assumes that 0 was the initial value (--initial 0)" in verdict.remarks[0]
    assert "overwritten by write 2" in verdict.reason


def test_all_looks_end_with_their_share_of_the_time(monkeypatch):
    ticks = iter(range(0, 10**6, 60))
    monkeypatch.setattr(time, "process_time", lambda: next(ticks))
    verdict = splitbrain.check(BEGAN_WITH_0)
    assert verdict.valid is False
    assert "ran out" in verdict.remarks[0]


def test_a_stale_read_of_what_a_cas_wrote_shows_no_clocks_that_differ():
    cas = [(1, "cas", [old, old + 1], [old, old + 1]) for old in (1, 2)]
    assert splitbrain.check(in_turn(write(1, 1), read(0, 1), *cas, read(0, 2), write(2, 2))).valid is False


EARLY = (write(1, 1), read(0, 1), read(0, 2), write(1, 2))


def test_a_history_of_jepsen_has_one_clock():
    assert "use --order clocks" in splitbrain.check(in_turn(*EARLY)).reason
    assert splitbrain.check(from_jepsen(in_turn(*EARLY))).valid is False


def test_no_clock_excuses_a_client_that_goes_back():
    assert (
        splitbrain.check(in_turn(write(1, 1), read(0, 1), read(0, 2), read(0, 1), write(1, 2))).valid is False
    )


def test_the_lines_of_jepsen_are_the_order_whatever_its_time_stamps_say():
    lines = in_turn(read(0, None), write(1, 1), read(0, None))
    lines[2]["time"] = 100
    lines[3]["time"] = 110
    assert "use --order time" in splitbrain.check(lines).reason
    assert splitbrain.check(from_jepsen(lines)).valid is False


def test_the_reads_of_a_counter_show_no_other_clients():
    operations = [each for total in range(1, 8) for each in ((0, "add", 1, 1), read(0, total - (total > 4)))]
    assert splitbrain.check(in_turn(*operations)).valid is False


def test_overlapping_dequeues_show_no_queue_without_order():
    lines = in_turn(
        *[(0, "enqueue", value, value) for value in (1, 2, 3)],
        (1, "dequeue", None, 3),
        (2, "dequeue", None, 2),
    )
    assert splitbrain.check(lines).valid == "unknown"
    lines[-3:-1] = lines[-2], lines[-3]
    assert splitbrain.check(lines, order="lines").valid is False


def test_a_read_of_nil_that_knossos_ignores_stays_invalid_and_says_so():
    lines = in_turn(write(0, 8), read(1, None))
    verdict = splitbrain.check(from_jepsen(lines))
    assert verdict.valid is False
    assert "--nil-reads any" in verdict.remarks[0]
    assert not splitbrain.check(lines).remarks


def test_knossos_also_passes_a_history_whose_witness_only_begins_with_a_read_of_nil():
    lines = in_turn(*[(0, "put", value, value) for value in (1, 2) * 8], (0, "put", 1, 1))
    lines += [{"process": 1, "type": "invoke", "f": "delete", "value": None}]
    lines += in_turn((0, "get", None, None), (0, "get", None, 1))
    verdict = splitbrain.check(from_jepsen(lines))
    assert verdict.certificate["past"] == len(lines) - 4
    assert "--nil-reads any" in verdict.remarks[-1]


@pytest.mark.parametrize(("last", "valid"), [("a", True), ("", False)])
def test_keys_that_begin_as_empty_strings_need_no_option(last, valid):
    lines = in_turn((0, "get", None, ""), (1, "put", "a", "a"), (0, "get", None, last))
    verdict = splitbrain.check(lines)
    assert verdict.valid is valid
    assert verdict.certificate["initial"] == ""
    assert splitbrain.check(lines, initial=None).valid is not True


def transaction(*actions, outcome="ok"):
    return 0, "txn", list(actions), list(actions), outcome


UNTESTED = {
    "every read failed": ("No read", [write(0, 1), read(1, None, "fail")]),
    "every read timed out": ("No read", [(0, "add", 1, 1), read(1, None, "info")]),
    "nobody read": ("No read", [write(0, 1), write(1, 2)]),
    "nobody dequeued": ("No read", [(0, "enqueue", 1, 1), (0, "enqueue", 2, 2)]),
    "no transaction read": ("No read", [transaction(["append", "x", 1]), transaction(["append", "x", 2])]),
    "every write failed": ("No write", [write(0, 1, "fail"), read(1, None)]),
    "no write was seen": ("No write", [write(0, 1, "info"), read(1, None)]),
    "no transaction wrote": (
        "No write",
        [transaction(["w", "x", 1], outcome="fail"), transaction(["r", "x", None])],
    ),
}


@pytest.mark.parametrize(("words", "operations"), UNTESTED.values(), ids=UNTESTED)
def test_a_history_that_tests_nothing_is_undecided(words, operations):
    verdict = splitbrain.check(in_turn(*operations))
    assert (verdict.valid, verdict.certificate) == ("unknown", None)
    assert verdict.reason.startswith(words)


@pytest.mark.parametrize(
    ("never", "operations"),
    [
        ("cas", [write(0, 1), (0, "cas", [2, 3], [2, 3], "fail"), read(1, 1)]),
        ("write", [write(0, 1, "info"), read(1, 1)]),
        ("read", [write(0, 1), (0, "cas", [1, 3], [1, 3]), read(1, None, "fail")]),
    ],
)
def test_a_kind_of_operation_that_never_succeeded_is_named(never, operations):
    verdict = splitbrain.check(in_turn(*operations))
    assert verdict.valid is True
    assert f"These kinds of operation never succeeded: {never} (1 tried)." in verdict.remarks


def test_a_counter_of_jepsen_that_was_never_read_is_unknown():
    adds = [(0, "add", 1, 1), (1, "add", 1, 1)]
    assert splitbrain.check(from_jepsen(in_turn(*adds)), "counter").valid == "unknown"
    assert splitbrain.check(from_jepsen(in_turn(adds[0], (1, "add", 2, 2)))).valid == "unknown", "a set"
    assert splitbrain.check(in_turn(*adds), "counter").valid == "unknown"
    assert splitbrain.check(from_jepsen(in_turn(*adds, read(1, None, "fail"))), "counter").valid == "unknown"


def test_a_cas_of_a_value_that_nobody_wrote_is_no_cycle():
    verdict = splitbrain.check(in_turn(write(0, 5), read(0, 5), (1, "cas", [9, 9], [9, 9])))
    assert "found 9, which no other operation had written" in verdict.reason


@pytest.mark.parametrize(("first_read", "expected"), [(None, "unknown"), ("a", False)])
def test_values_seem_not_to_be_logged_only_if_no_written_one_is_read(first_read, expected):
    first = [write(0, first_read), read(1, first_read)]
    rest = [each for number in range(12) for each in (write(0, f"w{number}"), read(1, f"r{number}"))]
    assert splitbrain.check(in_turn(*first, *rest)).valid == expected


def test_a_question_that_there_was_no_time_for_is_named(monkeypatch):
    def out_of_time(_case):
        raise BudgetExceeded("the time limit")

    monkeypatch.setattr(engine, "decide", out_of_time)
    verdict = splitbrain.check(in_turn(write(1, 83), read(0, "83")))
    assert verdict.valid == "unknown"
    assert "may be valid if strings of digits are read as numbers (--numbers text)" in verdict.reason


SILENT_READ = [
    {"client": 0, "op": "put", "value": 1, "start": 1, "end": 2},
    {"client": 0, "op": "get", "value": 1, "start": 3, "end": 4},
    {"client": 0, "op": "get", "start": 5, "end": 6},
]


def test_so_is_a_question_about_a_field(monkeypatch):
    assert "--rename get:value:=info" in splitbrain.check(SILENT_READ).reason
    monkeypatch.setattr(budget, "THOROUGH_SECONDS", -1)
    verdict = splitbrain.check(SILENT_READ)
    assert verdict.valid is False
    assert "(--rename get:value:=info)" in verdict.remarks[-1]


def test_an_answer_that_was_tried_but_not_decided_is_named(monkeypatch):
    decide = engine.decide
    monkeypatch.setattr(
        engine, "decide", lambda case: replace(decide(case), valid="unknown", cause="not-decided")
    )
    assert "(--rename get:value:=info)" in splitbrain.check(SILENT_READ).reason


def test_a_violation_is_withdrawn_if_the_time_for_other_interpretations_runs_out(monkeypatch):
    now = [0.0]
    decide = engine.decide

    def slowly(case):
        result = decide(case)
        now[0] += budget.THOROUGH_SECONDS + 1
        return result

    lines = in_turn(read(0, 0), write(1, 1), write(1, 2), read(0, 1))
    assert splitbrain.check(lines, numbers="text").valid is False
    monkeypatch.setattr(time, "process_time", lambda: now[0])
    monkeypatch.setattr(engine, "decide", slowly)
    verdict = splitbrain.check(lines, numbers="text")
    assert (verdict.valid, "ran out before" in verdict.reason) == ("unknown", True)


def test_the_pieces_of_a_long_key_are_not_compared_with_each_read():
    class Text(str):
        __slots__ = ()

        def startswith(self, _pieces):
            raise AssertionError("this takes time for each piece")

    lines = in_turn((0, "append", "ab", "ab"), (0, "append", "c", "c"), (0, "get", None, Text("abc")))
    assert values.null_word(splitbrain.load_history(lines)) is None
    assert values.null_word(splitbrain.load_history(lines + in_turn((0, "get", None, "abx")))) == "abx"


@pytest.mark.parametrize(("read_at", "valid"), [(1, "unknown"), (30, False)])
def test_a_read_before_its_write_in_a_table_may_be_skew_of_the_clocks(tmp_path, read_at, valid):
    rows = [
        "a,put,1,-9,-8",
        "c,get,1,-7,-6",
        "a,put,2,10,11",
        "a,put,3,20,21",
        f"b,get,2,{read_at},{read_at + 1}",
    ]
    (tmp_path / "table.csv").write_text("\n".join(["client,op,value,start,end", *rows, ""]))
    assert splitbrain.check(tmp_path / "table.csv").valid == valid
