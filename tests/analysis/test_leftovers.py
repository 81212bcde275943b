"""A log whose reading is guessed gets a verdict only if nothing in it is left unexplained."""

import gzip
import json
import re

import pytest

import splitbrain
from splitbrain.main import main
from tests.analysis.test_readings import STALE, pairs, rows, saved
from tests.histories.twins import questions_in


def events(*calls):
    """Return operations in the native format, each given as (f, argument, result, more of its completion)."""
    return [
        {"process": at % 2, "type": kind, "f": f, "value": value, **fields}
        for at, (f, asked, told, *more) in enumerate(calls)
        for kind, value, fields in (("invoke", asked, {}), ("ok", told, dict(*more)))
    ]


def with_field(extra, *, valid):
    return [line | extra(at) for at, line in enumerate(rows(*pairs(8), *([] if valid else STALE)))]


HARMLESS = {
    "node": lambda at: {"served_by": f"box{at % 3}"},
    "nested node": lambda at: {"node": {"id": at % 3}},
    "latency": lambda at: {"latencyMicros": 7 * at},
    "role of the node": lambda at: {"is_leader": at % 4 > 0},
    "serial number": lambda at: {"request_id": f"r{at}"},
    "revision": lambda at: {"revision": 5 + at},
    "constant": lambda _: {"zork": False},
    "empty": lambda at: {"tags": [] if at % 2 else None},
    "option of reads": lambda at: {"zork": "quorum"} if (at % 2 and at < 16) or at == 18 else {},
    "copy of the argument": lambda at: {"zork": f"v{at // 2}" if at < 16 else "aba"[at - 16]},
}
UNEXPLAINED = {
    "flag": lambda at: {"zork": at % 3 == 0},
    "unique": lambda at: {"zork": at + 100},
    "note": lambda at: {"zork": "hm"} if at % 3 == 1 else {},
    "half a harmless name": lambda at: {"node_verdict": "ab"[at % 3 == 0]},
    "revision that goes back": lambda at: {"revision": 3 if at == 9 else at},
    "revision that a write repeats": lambda at: {"revision": 7 if at == 8 else at},
    "number that repeats": lambda at: {"seq": at % 3},
    "flag of writes that is always false": lambda at: {} if at % 2 else {"zork": False},
}


@pytest.mark.parametrize("name", HARMLESS)
@pytest.mark.parametrize("valid", [True, False])
def test_a_harmless_field_needs_no_option(name, valid):
    assert splitbrain.check(with_field(HARMLESS[name], valid=valid)).valid is valid


@pytest.mark.parametrize("name", UNEXPLAINED)
@pytest.mark.parametrize("valid", [True, False])
def test_any_other_field_withholds_the_verdict_until_it_is_ignored(name, valid):
    lines = with_field(UNEXPLAINED[name], valid=valid)
    verdict = splitbrain.check(lines)
    assert verdict.valid == "unknown"
    assert verdict.reason.startswith(f"The history would be {'VALID' if valid else 'INVALID'}")
    [(flag, field)] = questions_in(verdict.reason)[0][-1]
    assert flag == "--ignore"
    assert [splitbrain.check(lines, ignore=[each]).valid for each in (field, "*")] == [valid, valid]


def test_a_further_field_of_the_native_format_is_only_named():
    calls = [
        (f, at if f == "write" else None, at, {"zork": at % 3}) for at in range(9) for f in ("write", "read")
    ]
    verdict = splitbrain.check(events(*calls), map={"value": "value"})
    assert (verdict.valid, verdict.remarks[-1]) == (True, "These fields were not checked: zork.")


@pytest.mark.parametrize(("status", "valid"), [(429, "unknown"), (503, True)])
def test_the_native_format_is_asked_only_about_errors_that_come_before_a_request_is_read(status, valid):
    calls = [("write", 1, 1, 200), ("write", 2, 2, status), ("read", None, 2, 200)]
    assert splitbrain.check(events(*((*call, {"status": code}) for *call, code in calls))).valid == valid


def test_the_command_for_each_answer_stands_on_a_line_of_their_own(tmp_path, capsys):
    assert main(["check", saved(tmp_path, with_field(UNEXPLAINED["flag"], valid=True))]) == 2
    lines = [line.strip() for line in capsys.readouterr().out.splitlines()]
    assert re.fullmatch(r"splitbrain check \S+ --ignore zork", lines[-1])
    assert not any("use --" in line for line in lines)


def test_explaining_one_word_of_a_field_does_not_make_successes_of_the_others():
    calls = [
        ("put", 1, {"zork": "KEPT"}),
        ("put", 2, {"zork": "BUSY"}),
        ("put", 3, {"zork": "FULL"}),
        ("get", 1),
    ]
    assert splitbrain.check(rows(*calls), rename={"put:zork:BUSY": "fail"}).valid == "unknown"
    assert splitbrain.check(rows(*calls), rename={"zork:BUSY": "fail", "zork:FULL": "fail"}).valid is True


@pytest.mark.parametrize(
    ("failure", "valid"),
    [
        ({"code": "NOT_LEADER"}, "unknown"),
        ({"code": "OK", "error": "service unavailable"}, "unknown"),
        ({"ok": False, "error": "no quorum"}, "unknown"),
        ({"code": "TIMEOUT"}, True),
        ({"code": "error", "error": "connection reset by peer"}, True),
        ({"ok": False}, True),
    ],
)
def test_a_pass_must_hold_if_every_error_but_a_lost_answer_was_a_refusal(failure, valid):
    seen, unseen = (
        rows(("put", 1), ("put", 2, failure), ("get", read), code="OK", ok=True) for read in (2, 1)
    )
    verdict = splitbrain.check(seen)
    assert (verdict.valid, splitbrain.check(unseen).valid) == (valid, True)
    for answers in questions_in(verdict.reason):
        words = [dict([text.split("=")]) for [(_, text)] in answers]
        assert [splitbrain.check(seen, rename=each).valid for each in words] == [False, True]


@pytest.mark.parametrize(("field", "valid"), [("message", False), ("zork", "unknown")])
def test_only_a_message_is_known_to_leave_a_failure_as_it_is(field, valid):
    lines = rows(("put", 1), ("put", 2, {"status": "fail", field: "try later"}), ("get", 2), status="ok")
    assert splitbrain.check(lines).valid == valid


def exchanges(third):
    writes = [
        ("put", "a", None),
        ("put", "b", "a"),
        ("put", "c", third),
        ("delete", None, "c"),
        ("get", None, None),
    ]
    return rows(*((op, value, {"returned": found}) for op, value, found in writes))


@pytest.mark.parametrize(("third", "valid"), [("b", True), ("a", False)])
def test_the_value_that_a_write_replaced_is_asked_about_and_checked(third, valid):
    assert "--map previous=put:returned" in splitbrain.check(exchanges(third)).reason
    verdict = splitbrain.check(exchanges(third), map={"previous": "returned"})
    assert verdict.valid is valid
    assert splitbrain.verify(json.loads(json.dumps(verdict.certificate)), exchanges(third)).holds is True
    assert splitbrain.check(exchanges(third), ignore=["put:returned", "delete:returned"]).valid is True


@pytest.mark.parametrize("option", [{"map": {"previous": "returned"}}, {"ignore": ["put:returned"]}])
def test_a_timeout_among_previous_values_stays_a_timeout(option):
    writes = [("put", "a", None), ("put", "b", "a"), ("put", "c", "timeout"), ("get", None, "b")]
    lines = rows(*((op, value, {"returned": found}) for op, value, found in writes))
    assert splitbrain.check(lines, **option).valid is True


@pytest.mark.parametrize(("last", "valid"), [("c", True), ("b", False)])
def test_a_completion_may_have_the_previous_value_where_its_invocation_has_the_argument(last, valid):
    calls = [("put", "a", None), ("put", "b", "a"), ("put", "c", "b"), ("put", "d", last), ("get", None, "d")]
    lines = [{"client": each.pop("process"), **each} for each in events(*calls)]
    assert splitbrain.check(lines).valid == "unknown"
    assert splitbrain.check(lines, map={"previous": "value"}).valid is valid


@pytest.mark.parametrize(
    ("answer", "valid"),
    [
        ({"swapped": False, "was": "b"}, True),
        ({"swapped": False, "was": "a"}, False),
        ({"was": "b"}, True),
        ({"was": "a"}, False),
    ],
)
def test_a_cas_that_compared_unequal_observes_what_it_found(answer, valid):
    lines = rows(("put", "a"), ("put", "b"), ("cas", "d", {"expected": "c", **answer}), ("get", "b"))
    assert splitbrain.check(lines, map={"previous": "was"}).valid is valid


def test_a_cas_that_swapped_although_it_found_another_value_is_no_pass():
    lines = rows(("put", "a"), ("cas", "d", {"expected": "a", "swapped": True, "was": "x"}), ("get", "d"))
    assert "line 2 contradicts" in splitbrain.check(lines, map={"previous": "was"}).reason


@pytest.mark.parametrize(
    ("role", "answers", "valid"),
    [("total", (1, 2, 1), True), ("total", (1, 1, 1), False), ("previous", (0, 1, 2), True)],
)
def test_the_total_of_an_increment_is_asked_about_and_checked(role, answers, valid):
    changes = zip(("incr", "incr", "decr"), answers, strict=True)
    lines = rows(*((op, None, {"amount": 1, "zork": each}) for op, each in changes), ("get", 1))
    assert re.search(rf"--map {role}=(incr:)?zork", splitbrain.check(lines).reason)
    assert splitbrain.check(lines, map={role: "zork"}).valid is valid


def test_whether_a_delete_found_its_key_is_not_dropped_in_silence():
    calls = [
        ("put", "a"),
        ("delete", None, {"found": False}),
        ("put", "b"),
        ("delete", None),
        ("get", None, {"found": False}),
    ]
    assert "--ignore delete:found" in splitbrain.check(rows(*calls, found=True)).reason
    assert splitbrain.check(rows(*calls, found=True), ignore=["delete:found"]).valid is True


@pytest.mark.parametrize(("names", "valid"), [(("p0", "p1"), "unknown"), (("n1", "n2"), False)])
def test_a_peer_may_be_the_key_unless_it_is_named_like_a_node(names, valid):
    calls = [(op, at, {"peer": name}) for op in ("put", "get") for at, name in enumerate(names, 1)]
    assert splitbrain.check(rows(*calls)).valid == valid


@pytest.mark.parametrize(("names", "valid"), [("ab", "unknown"), (("c0", "c1"), False)])
def test_the_values_of_locks_may_be_their_names_unless_they_name_the_holders(names, valid):
    lines = events(*((f, name, name) for f in ("acquire", "release") for name in names))
    assert splitbrain.check(lines).valid == valid
    assert splitbrain.check(lines, keyed="no").valid is False
    assert splitbrain.check(lines, map={"key": "value"}).valid is True


@pytest.mark.parametrize(("key", "valid"), [("a", True), ("b", "unknown")])
def test_reads_of_keys_that_nobody_wrote_prove_nothing(key, valid):
    assert (
        splitbrain.check(
            rows(("get", None, {"key": key}), ("put", 1), ("get", None, {"key": "c"}), key="a")
        ).valid
        == valid
    )
    actions = [[["r", key, None]], [["w", "a", 1]]]
    assert splitbrain.check(events(*(("txn", each, each) for each in actions))).valid == valid


PEERS = rows(("put", 1, {"peer": "n1"}), ("put", 2, {"peer": "n2"}), ("get", 1, {"peer": "n1"}))


@pytest.mark.parametrize(
    ("text", "quoted"),
    [
        ("".join(f"INFO  {json.dumps(each)}\n" for each in PEERS), f"3: INFO  {json.dumps(PEERS[2])}"),
        (json.dumps(PEERS[::-1]), f"1: {json.dumps(PEERS[2])}"),
        (json.dumps(PEERS, indent=1), json.dumps(PEERS[2])),
        (
            "peer;op;value;start;end\nn1;put;1;0;1\nn2;put;2;2;3\nn1;get;1;4;5\n",
            "1: peer;op;value;start;end\n    2: n1;put",
        ),
    ],
    ids=["log", "one line", "indented", "table"],
)
def test_a_witness_quotes_its_lines(text, quoted, tmp_path, capsys):
    (tmp_path / "log.gz").write_bytes(gzip.compress(text.encode()))
    assert main(["check", str(tmp_path / "log.gz"), "--html", str(tmp_path / "why.html")]) == 1
    assert quoted in capsys.readouterr().out
    assert "As the file has them" in (tmp_path / "why.html").read_text()


def test_a_witness_of_the_native_format_quotes_nothing(tmp_path, capsys):
    assert main(["check", saved(tmp_path, events(("write", 1, 1), ("read", None, None)))]) == 1
    assert "As the file has them" not in capsys.readouterr().out


@pytest.mark.parametrize(("last", "valid"), [(7, True), (8, False)])
@pytest.mark.parametrize(
    "balances",
    [
        lambda *each: list(map(list, enumerate(each))),
        lambda a, b: [{"balance": a, "id": 0}, {"balance": b, "id": 1}],
    ],
)
@pytest.mark.parametrize("transfer", [[0, 1, 2], {"accounts": [0, 1], "amount": 2}])
def test_a_bank_may_list_its_accounts(transfer, balances, last, valid):
    lines = events(
        ("read", None, balances(5, 5)), ("transfer", transfer, transfer), ("read", None, balances(3, last))
    )
    assert splitbrain.check(lines).valid is valid


@pytest.mark.parametrize(("last", "valid"), [("2", True), ("3", False)])
def test_a_counter_of_texts_may_begin_as_null(last, valid):
    assert splitbrain.check(rows(("read", None), ("incr", 2), ("read", last)), numbers="text").valid is valid


def test_the_advice_leads_through_a_queue_that_answers_with_numbers():
    calls = [("enqueue", 7, 1), ("enqueue", 8, 0), ("dequeue", 0, 7), ("dequeue", 0, 0)]
    lines = rows(*((op, arg, {"ret": ret}) for op, arg, ret in calls))
    refusal = {"enqueue:ret:0": "fail"}
    assert "--rename enqueue:ret:0=fail" in splitbrain.check(lines).reason
    assert "--null 0" in splitbrain.check(lines, rename=refusal).reason
    assert splitbrain.check(lines, rename=refusal, null=0).valid is True


def test_an_argument_that_a_reading_states_is_no_result(tmp_path):
    calls = [("put", "a", "a"), ("cas", "c", "c", {"won": False}), ("get", None, "a")]
    lines = [each | {"old": "b"} if each["f"] == "cas" else each for each in events(*calls)]
    text = '[fields]\nvalue = { get = "result", put = "argument", cas = "argument" }\nold = "expected"\n'
    (tmp_path / "mine.toml").write_text(text + 'won = "outcome"\n[outcomes.won]\nfalse = "mismatch"')
    assert splitbrain.check(lines, reading=tmp_path / "mine.toml").valid is True


def test_a_bad_cell_among_durations_is_named():
    lines = [
        {
            "timestamp": f"2026-01-01T00:00:0{at}Z",
            "worker": 0,
            "op": "put",
            "value": at,
            "latency_ms": latency,
        }
        for at, latency in enumerate([1.5, "n/a", 2.5])
    ]
    with pytest.raises(splitbrain.HistoryError, match='line 2: latency_ms is "n/a"'):
        splitbrain.check(lines)
