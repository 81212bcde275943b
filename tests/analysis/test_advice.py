"""Logs in the shapes of other recorders: the verdict is right, and so is what it says and advises."""

import json
import re
import shlex

import pytest

from splitbrain.main import main


def whole(*rows):
    """Return JSON lines of operations that follow each other."""
    timed = ({"client": 0, "start": 10 * n, "end": 10 * n + 5, **row} for n, row in enumerate(rows))
    return "".join(f"{json.dumps(row)}\n" for row in timed)


def events(*calls):
    """Return native lines of one client. A call is a function, its value, and perhaps its result."""
    return "".join(
        f"{json.dumps({'process': 0, 'type': kind, 'f': call[0], 'value': value})}\n"
        for call in calls
        for kind, value in (("invoke", call[1]), ("ok", call[-1]))
    )


@pytest.fixture
def check(tmp_path, capsys):
    def run(*texts, options="", name="log.jsonl"):
        files = [tmp_path / f"{number}-{name}" for number in range(len(texts))]
        for file, text in zip(files, texts, strict=True):
            file.write_text(text)
        code = main(["check", *map(str, files), *shlex.split(options)])
        return code, " ".join("".join(capsys.readouterr()).split())

    return run


def outcome(op, value, result):
    return {"op": op, "value": value, "result": result}


def test_a_field_that_tells_how_writes_ended_tells_it_of_reads_too(check):
    write = outcome("write", 1, "ok")
    failed = outcome("read", 0, "fail")
    assert check(whole(write, failed, outcome("read", 1, "ok")))[0] == 0
    assert "No read succeeded" in check(whole(write, failed, outcome("read", 0, "unknown")))[1]


def test_a_question_offers_the_true_answer(check):
    log = "client,op,value,start,end,status\n0,write,1,1,2,written\n0,write,2,3,4,written\n1,read,1,5,6,ok\n"
    code, said = check(log, name="log.csv")
    advice = re.search(r"succeeded splitbrain check \S+ (\S+ \S+)", said)[1]
    assert (code, check(log, options=advice, name="log.csv")[0]) == (2, 1)


@pytest.mark.parametrize(("stored", "code"), [([], 2), ([("enqueue", "b")], 1)])
def test_any_word_may_mean_no_value_but_only_where_nothing_is_stored(check, stored, code):
    log = events(("enqueue", "a"), ("dequeue", None, "a"), *stored, ("dequeue", None, "[void]"))
    found, said = check(log)
    assert (found, "use --null '[void]'" in said) == (code, code == 2)


@pytest.mark.parametrize(("last", "alone", "together"), [(2, 2, 0), (1, 2, 1)])
def test_the_files_of_one_run_are_checked_together(check, last, alone, together):
    writer = whole({"op": "write", "value": 1}, {"op": "write", "value": 2}, {"op": "read", "value": 2})
    reader = whole({"client": 1, "op": "read", "value": last, "start": 17, "end": 18})
    code, said = check(writer, reader)
    assert (code, "--together" in said, "--initial" in said) == (alone, True, False)
    assert check(writer, reader, options="--together")[0] == together


def test_files_that_pass_only_alone_are_no_pass(check):
    writer = whole({"op": "write", "value": 1}, {"op": "read", "value": 1}, {"op": "read", "value": 2})
    writer += whole({"op": "write", "value": 2, "start": 16, "end": 17})
    other = whole({"client": 1, "op": "write", "value": 3, "start": 6, "end": 7})
    other += whole({"client": 1, "op": "read", "value": 3, "start": 8, "end": 9})
    assert [check(writer)[0], check(other)[0], check(writer, other, options="--together")[0]] == [0, 0, 1]
    code, said = check(writer, other)
    assert (code, "--together" in said) == (2, True)


def table_without_client(_client, calls):
    return "op,value,start,end\n" + "".join(f"{op},{value},{at},{at + 1}\n" for at, op, value in calls)


def dated_by_the_logger(client, calls):
    return "".join(
        f"2026-03-01 10:00:{at + late:02} INFO client={client} op={op} value={value} event={event}\n"
        for at, op, value in calls
        for late, event in enumerate(("start", "end"))
    )


@pytest.mark.parametrize("written", [table_without_client, dated_by_the_logger])
@pytest.mark.parametrize(("last", "together"), [(2, 0), (1, 1)])
def test_a_file_for_each_client_needs_no_field_for_the_client_or_the_time(check, written, last, together):
    files = written(0, [(1, "put", 1), (9, "get", last)]), written(1, [(3, "get", 1), (6, "put", 2)])
    code, said = check(*files, name="log.txt")
    assert (code, "--together" in said) == (2, True)
    assert check(*files, options="--together", name="log.txt")[0] == together


@pytest.mark.parametrize("is_applied", [False, True])
@pytest.mark.parametrize(
    ("write", "read", "correct", "broken"),
    [("put", "get", 1, 4), ("add", "read", 1, 5), ("add", "read", [1], [1, 4]), ("push", "peek", 1, 4)],
)
@pytest.mark.parametrize(("field", "yes", "no"), [("fate", "took", "shed"), ("committed", True, False)])
def test_a_refusal_in_unknown_words_gets_the_right_verdict_or_a_question_with_the_true_answer(
    check, field, yes, no, write, read, correct, broken, is_applied
):
    calls = [
        (write, 1, yes),
        (read, correct, yes),
        (write, 4, no),
        (read, broken if is_applied else correct, yes),
    ]
    log = whole(*({"op": op, "key": "a", "value": value, field: word} for op, value, word in calls))
    code, said = check(log)
    if code == 2:
        code, said = check(log, options=re.search(r" (--rename \S+=fail)", said)[1])
    assert code == is_applied, said


@pytest.mark.parametrize(("field", "success"), [("status", "ok"), ("fate", "took")])
def test_an_answer_about_one_word_leaves_timeouts_as_they_are(check, field, success):
    calls = [("put", 1, success), ("put", 2, "throttled"), ("put", 3, "timeout"), ("get", 1, success)]
    log = whole(*({"op": op, "value": value, field: word} for op, value, word in calls))
    assert check(log, options=f"--rename {field}:throttled=fail")[0] == 0


@pytest.mark.parametrize(
    ("field", "success", "refusal"), [("status", 200, 429), ("err", "", "connection refused")]
)
def test_a_write_that_was_probably_refused_and_is_read_gets_a_question(check, field, success, refusal):
    def log(read):
        calls = [("put", 1, success), ("put", 2, refusal), ("get", read, success)]
        return whole(*({"op": op, "value": value, field: word} for op, value, word in calls))

    code, said = check(log(2))
    answers = re.findall(r"splitbrain check \S+ (--rename .*?=\w+'?)(?: |$)", said)
    assert [check(log(1))[0], code, *(check(log(2), options=each)[0] for each in answers)] == [0, 2, 1, 0]


@pytest.mark.parametrize(("read", "code"), [(9, 0), (8, 1)])
def test_gos_duration_beside_a_date_is_in_nanoseconds(check, read, code):
    calls = [*(("put", value) for value in range(1, 10)), ("get", read)]
    rows = (f"0,{op},{value},2026-05-04T10:00:0{at}Z,2331000\n" for at, (op, value) in enumerate(calls))
    assert check("Client,Op,Value,Start,Elapsed\n" + "".join(rows), name="log.csv")[0] == code


@pytest.mark.parametrize(("read", "code"), [("Ok(Some(2))", 0), ("Ok(Some(1))", 0), ("Ok(None)", 1)])
def test_rusts_printed_results_are_read(check, read, code):
    puts = outcome("put", 1, "Ok(())"), outcome("put", 2, "Err(Timeout)")
    assert (
        check(whole(puts[0], outcome("get", None, "Ok(Some(1))"), puts[1], outcome("get", None, read)))[0]
        == code
    )


@pytest.mark.parametrize(("second", "code"), [(0, 0), (1, 1)])
def test_replies_may_mix_flags_values_and_errors(check, second, code):
    calls = [("SETNX", 5, 1), ("SETNX", 6, "LOADING"), ("GET", None, "LOADING"), ("SETNX", 7, second)]
    log = whole(*(outcome(*call) for call in calls), outcome("GET", None, 5))
    assert check(log)[0] in (code, 2)
    assert check(log, options="--rename result:LOADING=fail")[0] == code


def test_additions_to_a_set_need_their_elements(check):
    log = whole({"op": "add", "member": 1}, {"op": "read", "result": [1]})
    code, said = check(log)
    assert (code, "--map value=" in said, check(log, options="--map value=member")[0]) == (64, True, 0)


def test_a_field_that_only_additions_have_may_excuse_a_counter(check):
    adds = [{"op": "add", "value": 1, "fate": "took"}, {"op": "add", "value": 4, "fate": "shed"}]
    code, said = check(whole(*adds, {"op": "read", "value": 1}))
    assert (code, "--rename add:fate:shed=fail" in said) == (2, True)
    logs = [whole(*adds, {"op": "read", "value": read}) for read in (5, 3)]
    assert [check(log, options="--initial 0 --ignore fate")[0] for log in logs] == [0, 1]


def test_a_read_of_another_tenants_value_does_not_disprove_the_key(check):
    calls = [("put", "t", 1), ("put", "u", 2), ("get", "u", 2), ("get", "t", 2)]
    log = whole(*({"op": op, "tenant": tenant, "key": "a", "value": value} for op, tenant, value in calls))
    code, said = check(log)
    assert (code, "--map key=key+tenant" in said) == (2, True)


def test_no_initial_value_is_assumed_that_would_not_explain_the_read(check):
    code, said = check(events(("write", 1), ("read", None, 4)))
    assert (code, "The initial value is 4" in said) == (1, False)


def test_files_with_the_same_clients_are_separate_runs(check):
    stale = whole({"op": "write", "value": 1}, {"op": "write", "value": 2}, {"op": "read", "value": 1})
    code, said = check(stale, stale)
    assert (code, "--together" in said) == (1, False)


def test_a_log_that_is_refused_shows_its_reading_and_why(check):
    code, said = check('{"a": 1, "b": 2}\n', options="--show-reading")
    assert (code, "[fields]" in said, "no field was recognised" in said) == (64, True, True)


@pytest.mark.parametrize("text", ["", '{"op": "put"}\n{"op": \n{"op": "get"}\n'])
def test_a_file_that_has_no_reading_gets_one_sentence(check, text):
    code, said = check(text, options="--show-reading")
    assert (code, "Traceback" in said) == (64, False)


@pytest.mark.parametrize(("read", "code"), [(3, 0), (7, 1)])
def test_a_decrement_subtracts(check, read, code):
    assert check(events(("increment", 5), ("decrement", 2), ("read", None, read)))[0] == code


def test_a_file_may_state_its_initial_value(check):
    read = {"client": 0, "start": 1, "end": 2, "op": "read", "output": 7}
    write = {"client": 0, "start": 3, "end": 4, "op": "write", "value": 1}
    log = json.dumps({"initial": 7, "operations": [read, write]})
    assert [check(log, options=each)[0] for each in ("", "--initial 0")] == [0, 1]


def test_an_end_of_infinity_is_no_end(check):
    assert (
        check(
            whole({"op": "write", "value": 1, "end": float("inf")}, {"client": 1, "op": "read", "value": 1})
        )[0]
        == 0
    )


def test_javas_to_string_is_read(check):
    steps = [("INVOKE", "WRITE", "v"), ("OK", "WRITE", "v"), ("INVOKE", "READ", ""), ("OK", "READ", "v")]
    log = "".join(f"Event{{client='c', type={kind}, op={op}, value={value}}}\n" for kind, op, value in steps)
    assert check(log, name="events.log")[0] == 0


def test_two_puts_that_both_won_on_an_absent_key_are_no_pass(check):
    log = events(("write", 1), ("write", 2), ("read", None, 2)).replace(
        '"invoke", "f": "write"', '"invoke", "if_absent": true, "f": "write"'
    )
    assert [check(log, options=each)[0] for each in ("", "--map if-absent=if_absent")] == [2, 1]


def test_the_verdict_leads_with_the_violation_that_the_initial_value_does_not_explain(check):
    code, said = check(events(("read", None, 0), ("cas", [0, 1]), ("cas", [0, 2])))
    assert code == 1
    assert "cas 0 -> 2" in said.partition("remark")[0]
    assert "This assumes that 0 was the initial value" in said


def test_times_show_their_differences(check):
    log = "client,op,value,call_ns,return_ns\n0,write,1,0,9000\n0,write,2,21000,30000\n1,read,1,52000,61000\n"
    assert "0.000021 s" in check(log, name="log.csv")[1]


def test_a_fenced_lock_is_doubted_as_reentrant_only_if_someone_acquired_twice(check):
    rounds = [call for token in (7, 8, 3) for call in (("acquire", None, token), ("release", None))]
    assert check(events(*rounds))[0] == 1


def test_a_clients_own_order_holds_under_order_time(check):
    steps = [(0, "invoke", "write", 1, 10), (1, "invoke", "read", None, 10), (0, "ok", "write", 1, 11)]
    steps += [(0, "invoke", "read", None, 11), (1, "ok", "read", None, 11), (1, "invoke", "read", None, 11)]
    steps += [(0, "ok", "read", None, 12), (1, "ok", "read", 1, 12)]
    names = ("process", "type", "f", "value", "time")
    log = "".join(f"{json.dumps(dict(zip(names, each, strict=True)))}\n" for each in steps)
    assert check(log, options="--order time")[0] == 1


def test_a_cas_that_was_answered_unequal_is_named_if_its_value_was_read(check):
    log = events(("write", 1), ("cas", [0, 2]), ("read", None, 2))
    said = check(log.replace('"ok", "f": "cas"', '"ok", "applied": false, "f": "cas"'))[1]
    assert 'only a cas that was answered "unequal" (process 0, position 2) would write' in said
    assert "it would have written that value" in said


@pytest.mark.parametrize(
    ("beside", "read", "code"),
    [({"backoff": {"initial": 7}}, 7, 2), ({"initial": {"x": 7}}, 7, 2), ({"initial_state": {}}, None, 0)],
)
def test_only_a_plain_value_of_the_outer_object_is_the_initial_one(check, beside, read, code):
    rows = whole({"op": "read", "output": read}, {"op": "write", "value": 1}, {"op": "read", "output": 1})
    assert check(json.dumps({**beside, "operations": list(map(json.loads, rows.splitlines()))}))[0] == code


def test_infinity_in_a_field_that_only_resembles_an_end_is_not_taken_for_null(check):
    code, said = check(whole({"op": "write", "value": 1, "pending": float("inf")}))
    assert (code, "These fields were not checked: pending" in said) == (0, True)


PUT = {"op": "put", "key": "a", "value": "v1"}
FOUND = {"op": "get", "key": "a", "value": "v1", "found": True}


def test_a_delete_that_found_nothing_is_offered_the_reading_that_convicts(check):
    deletes = [{"op": "delete", "key": "a", "found": found} for found in (True, False)]
    log = whole(PUT, deletes[0], PUT, deletes[1], FOUND)
    [option] = re.findall(r"found no value splitbrain check \S+ (--rename \S+)", check(log)[1])
    assert check(log, options=option)[0] == 1


def test_a_read_without_found_found_nothing_if_the_flag_is_only_ever_true(check):
    bare = {"op": "get", "key": "a"}
    assert check(whole(PUT, FOUND, bare))[0] == 1
    spelled_out = {**bare, "found": False}
    for others in ([spelled_out, PUT, FOUND], [PUT, {**bare, "value": "v1"}]):
        code, said = check(whole(*others, bare))
        assert (code, "was not recorded" in said) == (2, True)


@pytest.mark.parametrize("amount", ["amount", "value"])
def test_a_bank_with_other_names_for_its_accounts_is_told_the_option_that_reads_it(check, amount):
    def log(last):
        transfer = {"op": "transfer", "payer": 0, "payee": 1, amount: 7}
        return whole({"op": "read", "result": [50, 50]}, transfer, {"op": "read", "result": last})

    code, said = check(log([43, 57]), options="--model bank")
    assert (code, "--map from=FIELD,to=FIELD,amount=FIELD" in said) == (64, True)
    for options in ("--map from=payer,to=payee", f"--map from=payer,to=payee,amount={amount}"):
        assert [check(log(last), options=options)[0] for last in ([43, 57], [50, 50])] == [0, 1]


def test_a_skipped_row_of_the_nemesis_says_which_logs_have_faults(check):
    code, said = check(whole(PUT, {"client": "nemesis", "op": "partition"}, FOUND))
    assert (code, "skipped line 2: the faults of a nemesis are read only from" in said) == (0, True)


def timed_out(*calls):
    return events(*calls).replace('"ok"', '"info"').replace('"process": 0', '"process": 1')


@pytest.mark.parametrize(("last", "is_told"), [(2, False), (5, True)])
def test_a_pass_says_if_nothing_succeeded_in_its_last_part(check, last, is_told):
    refused = events(*[("write", 2)] * last).replace('"ok"', '"fail"')
    code, said = check(events(("write", 1), ("read", None, 1)) + refused)
    assert (code, f"None of the last {last} operations succeeded" in said) == (0, is_told)


def test_a_pass_of_a_workload_says_which_kind_of_operation_never_succeeded(check):
    log = timed_out(("broadcast", 1)) + events(("read", None, [1]), ("read", None, [1]))
    code, said = check(log)
    assert (code, "never succeeded: broadcast (1 tried)" in said) == (0, True)


def test_a_pass_says_that_results_were_taken_for_echoes(check):
    read = {"op": "read", "result": 2}
    code, said = check(whole(outcome("add", 1, 1), outcome("add", 1, 1), read))
    assert (code, "taken for an echo" in said, "--rename add=add-and-get" in said) == (0, True, True)
    for log in (
        whole(outcome("add", 1, 1), outcome("add", 1, 2), read),
        whole({"op": "add", "value": 2}, read),
        events(("add", 2), ("read", None, 2)),
    ):
        code, said = check(log)
        assert (code, "echo" in said) == (0, False)


def test_the_advice_for_no_verdict_follows_from_what_stopped_the_check(check):
    log = events(("write", 1), ("read", None, 1))
    assert "A longer --time-limit may help" in check(log, options="--model register --time-limit 1e-9")[1]
    assert "have the type ok" in check(timed_out(("write", 1)))[1]
    # The name of a function is in the reason, and must not choose the advice.
    renamed = events(("write", 1), ("write", 2)) + timed_out(("time limit", 1)).replace("info", "fail")
    code, said = check(renamed, options="--model register")
    assert (code, "time limit" in said, "may help" in said) == (2, True, False)


def positional(op, arg1=0, arg2=0, result=0):
    return {"op": op, "arg1": arg1, "arg2": arg2, "result": result}


@pytest.mark.parametrize(("read", "code"), [(6, 0), (5, 1), (0, 1)])
def test_the_first_argument_is_what_a_cas_expects_and_what_a_write_stores(check, read, code):
    log = whole(positional("write", 5), positional("cas", 5, 6), positional("read", result=read))
    assert "--map expected=FIELD" in check(log)[1]
    assert check(log, options="--map expected=arg1")[0] == code


def test_the_condition_of_a_write_is_not_taken_for_its_value(check):
    log = whole(
        {"op": "write", "old": 1, "blob": 5},
        {"op": "read", "result": 5},
        {"op": "cas", "old": 5, "blob": 6},
        {"op": "read", "result": 6},
    )
    assert check(log, options="--map expected=old")[0] == 0


def test_a_failed_cas_is_told_as_the_log_has_it(check):
    log = whole(
        {"op": "put", "value": "a"},
        {"op": "put", "value": "b"},
        {"op": "cas", "expected": "q", "value": "r", "swapped": False, "output": "a"},
        {"op": "get", "output": "b"},
    )
    code, said = check(log, options="--map previous=output")
    assert code == 1
    assert 'cas "q" -> "r" that found "a"' in said
    assert '"a" -> "a"' not in said


def calls(*pairs):
    return "".join(
        f"{json.dumps({'action': action, 'proc': 1, 'data': data})}\n"
        for pair in pairs
        for action, data in zip(("call", "return"), pair, strict=True)
    )


@pytest.mark.parametrize(("balances", "code"), [([5, 15], 0), ([10, 10], 1)])
def test_a_flag_that_is_false_in_all_reads_of_a_bank_is_asked_about(check, balances, code):
    read = {"Op": "read", "From": 0, "To": 0, "Amount": 0}
    log = calls(
        (read, {"Balances": [10, 10], "Ok": False}),
        ({"Op": "transfer", "From": 0, "To": 1, "Amount": 5}, {"Balances": None, "Ok": True}),
        (read, {"Balances": balances, "Ok": False}),
    )
    assert "--rename read:Ok:false=ok" in check(log)[1]
    assert check(log, options="--rename read:Ok:false=ok --initial [10,10]")[0] == code


def test_a_line_that_is_no_operation_can_be_skipped_with_its_fields(check):
    operations = calls(
        ({"Op": "write", "Value": 4}, {"Value": 0}), ({"Op": "read", "Value": 0}, {"Value": 4})
    )
    log = f'{{"action": "dump", "proc": 0, "data": 0}}\n{operations}'
    assert "--rename dump=skip" in check(log)[1]
    code, said = check(log, options="--rename dump=skip")
    assert (code, "not checked" in said) == (0, False)


def test_ignoring_a_field_as_advised_keeps_the_fields_inside_it(check):
    log = calls(({"Op": "write", "Value": 4}, "amber"), ({"Op": "read", "Value": 0}, {"Value": 4}))
    advised = re.search(r"--ignore \S+", check(log)[1])[0]
    assert check(log, options=advised)[0] == 0


def enums(*operations):
    return whole(
        *({"op": {name: {"key": "x", **fields}}, "result": result} for name, fields, result in operations)
    )


@pytest.mark.parametrize("failure", ["Timeout", {"Err": "no leader"}])
@pytest.mark.parametrize(("read", "code"), [(3, 0), (1, 1), (4, 1)])
def test_a_result_that_is_a_word_or_an_object_is_read_as_an_enum(check, failure, read, code):
    log = enums(
        ("Write", {"value": 1}, "Ok"),
        ("Read", {}, {"Value": 1}),
        ("Cas", {"from": 1, "to": 3}, "Ok"),
        ("Cas", {"from": 1, "to": 4}, "CasFailed"),
        ("Read", {}, "Timeout"),
        ("Read", {}, failure),
        ("Write", {"value": 9}, failure),
        ("Read", {}, {"Value": read}),
    )
    assert check(log)[0] == code


def test_what_a_variant_of_an_enum_holds_is_asked_about(check):
    log = enums(
        ("Write", {"value": 1}, "Ok"),
        ("Cas", {"from": 2, "to": 4}, {"CasFailed": {"actual": 1}}),
        ("Read", {}, {"Value": 1}),
    )
    assert "--map previous=actual" in check(log)[1]
    assert check(log, options="--map previous=actual")[0] == 0


@pytest.mark.parametrize("options", ["", "--format csv"])
def test_a_table_without_a_header_is_refused_as_such(check, options):
    rows = "1,put,x,1000,req,1\n1,put,x,1003,resp,1\n"
    assert "its header is missing" in check(rows, options=options, name="log.txt")[1]
    assert "not recognised" in check("Dear reader, this is, alas, prose.\n", name="log.txt")[1]


def test_a_delete_without_found_is_asked_about_if_it_may_have_missed_a_value(check):
    put = {"op": "put", "value": 1}
    get = {"op": "get", "value": 1, "found": True}
    missed = {"op": "delete"}
    hit = {"op": "delete", "found": True}
    code, said = check(whole(put, get, missed, {"op": "get"}, put, hit))
    assert (code, "--rename delete:found:=absent" in said) == (2, True)
    assert check(whole(put, get, missed, put, hit), options="--rename delete:found:=absent")[0] == 1
    assert check(whole(put, get, hit, missed, {"op": "get"}))[0] == 0
