"""Histories that others wrote: packed, in whole operations, under other names."""

import bz2
import gzip
import json
import lzma

import pytest
from xopen import zstd

from splitbrain.histories import HistoryError, Names, read_history
from splitbrain.histories.writing import FORMS

LINES = b"""{"process": 0, "type": "invoke", "f": "write", "value": 1}
{"process": 0, "type": "ok", "f": "write", "value": 1}
"""


def told(history):
    """Return what happened: process, function, what was asked and answered, and the two positions."""
    return [(each.process, each.f, each.value, each.result, each.invoke, each.complete) for each in history]


@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress, zstd.compress])
def test_a_packed_history_is_unpacked(pack, write, refusal):
    assert told(read_history(write(pack(LINES)))) == told(read_history(write(LINES)))
    assert "truncated or damaged" in str(refusal(pack(LINES * 10)[:-12]))


OPERATIONS = [
    {"client": 0, "op": "write", "value": 1, "start": 0, "end": 10},
    {"client": 1, "op": "read", "value": 1, "start": 5, "end": 7},
    {"client": 1, "op": "write", "value": 2, "start": 8, "end": None},
]
IN_ORDER = [(0, "write", 1, 1, 0, 4), (1, "read", None, 1, 1, 2), (1, "write", 2, None, 3, 5)]


@pytest.mark.parametrize(
    "text",
    [
        json.dumps(OPERATIONS),
        "\n".join(map(json.dumps, OPERATIONS)),
        "\n".join(json.dumps(each, indent=2) for each in OPERATIONS),
        json.dumps({"seed": [1, 2], "name": "[{", "run": {"operations": OPERATIONS}}, indent=1),
        "client,op,value,start,end\n0,write,1,0,10\n1,read,1,5,7\n1,write,2,8,\n",
        "client;op;value;start;end\n0;write;1;0.0;10.5\n1;read;1;5.5;7\n1;write;2;8;\n",
    ],
    ids=["array", "lines", "indented", "inside-an-object", "table", "fractions"],
)
def test_whole_operations_are_ordered_by_their_time_stamps(text, write):
    assert told(read_history(write(text))) == IN_ORDER


def test_operations_that_meet_in_an_instant_overlap(write):
    """Clocks are coarse: the write may not have been over when the read began."""
    text = "client,op,value,start,end\n0,write,1,0,5\n1,read,,5,6\n"
    write_, read = read_history(write(text))
    assert read.invoke < write_.complete


@pytest.mark.parametrize(
    ("text", "statuses"),
    [
        ("client,op,value,start,end,ok\n0,write,1,0,5,true\n0,write,2,6,7,false\n", ["ok", "info"]),
        ("client,op,value,start,end,success\n0,write,1,0,5,True\n0,write,2,6,7,False\n", ["ok", "info"]),
        ("client,op,value,start,end,result\n0,write,1,0,5,timeout\n0,read,1,6,7,ok\n", ["info", "ok"]),
        ("op,input,output,invoke_ts,response_ts,result\nwrite,1,,0,5,fail\nread,,1,6,7,ok\n", ["fail", "ok"]),
        ("op,value,start,end,result\nwrite,1,0,5,error: reset\nread,1,6,7,success\n", ["info", "ok"]),
        ("op,value,start,end,status\nwrite,1,0,5,timed out\nread,1,6,7,error: reset\n", ["info", "info"]),
    ],
    ids=["ok", "success", "result", "result-beside-output", "reason", "in-words"],
)
def test_what_became_of_a_whole_operation_is_told_in_many_ways(text, statuses, write):
    first, second = read_history(write(text))
    assert [first.status, second.status] == statuses
    assert second.result == (1 if second.status == "ok" else None)


def test_a_word_that_was_written_is_a_value_and_no_outcome(write):
    text = '{"op": "write", "value": "done", "start": 0, "end": 1}\n'
    text += '{"op": "read", "value": null, "result": "done", "start": 2, "end": 3}'
    assert [each.result for each in read_history(write(text))] == ["done", "done"]


def test_nanoseconds_of_a_date_count(write):
    """Go writes nine digits; without the last three, a read after a write would seem to overlap it."""
    times = [f"2024-01-01T00:00:00.{digits}Z" for digits in ("1234561", "123456300", "123456800", "2")]
    text = f"op,value,start,end\nwrite,1,{times[0]},{times[1]}\nread,1,{times[2]},{times[3]}\n"
    write_, read = read_history(write(text))
    assert write_.complete < read.invoke


def test_porcupines_operations_name_what_was_asked_and_answered(write):
    operation = {
        "ClientId": 3,
        "Input": {"Op": 1, "Key": "x", "Value": "a"},
        "Call": 5,
        "Output": {"Value": "", "Err": ""},
        "Return": 9,
    }
    (read,) = read_history(write(json.dumps([operation])), names=Names(words={"1": "put"}))
    assert (read.process, read.f, read.key, read.value, read.status) == (3, "put", "x", "a", "ok")


def test_names_of_clients_become_numbers(write):
    text = "client,op,value,start,end\nworker-7,read,,0,1\nanna,read,,2,3\nworker-7,read,,4,5\n"
    assert [each.process for each in read_history(write(text))] == [7, 1, 7]


def test_entries_of_ours_may_have_names_for_processes(write):
    text = '{"process": "w3", "type": "invoke", "f": "read"}\n{"process": "w3", "type": "ok", "f": "read"}'
    assert [each.process for each in read_history(write(text))] == [3]


@pytest.mark.parametrize("ending", [".json", ".jsonl"])
def test_a_cas_that_compared_unequal_stays_one_under_other_names(ending, write):
    """Neither --rename on a file in our layout, nor another format, may lead to a violation."""
    lines = [{"process": 0, "type": kind, "f": "cas", "value": [5, 6]} for kind in ("invoke", "ok")]
    history = read_history(write("\n".join(map(json.dumps, [lines[0], lines[1] | {"applied": False}]))))
    text = "\n".join(FORMS[ending](history))
    (again,) = read_history(write(text), names=Names(words={"timeout": "info"}))
    assert again.applied is False


@pytest.mark.parametrize(
    ("text", "line", "sentence"),
    [
        ('{"who": 1, "op": "read"}', 1, "--map process=FIELD,type=FIELD"),
        ("client,op,start,end\n1,read,5,3\n", 2, "ends at 3, before it begins at 5"),
        ("client,op,start,end\n1,read,5\n", 2, "there are 3 cells, expected 4"),
        (
            "client,op,start,end\n1,read,5,9\n1,read,7,10\n2,read,7,8\n",
            3,
            "the read of line 2 of the same process lasts until 9",
        ),
        (
            '{"client": 1, "event": "began", "op": "read"}\n{"client": 1, "event": "?", "op": "read"}',
            1,
            "--rename",
        ),
        ('{"process": 0, "type": "invoke"}', 1, '"f" is missing'),
        ("[{'process': 0, 'type': 'invoke', 'f': 'read'}]", 1, "write it with json.dump"),
        ("{'process': 0, 'type': 'invoke', 'f': Read()}", 1, "not a valid Python dict"),
        ("PK\3\4", None, "save it as CSV if it is a spreadsheet"),
        ("op,value,start,end\nread,1,noon,10:00:02\n", 2, 'the start is "noon", expected a number'),
        ("op,value,start,end\nread,1,1/2/2024 9:00:00,2/1/2024 9:00:00\n", 2, "day and month are ambiguous"),
        ("op,value,start,end\nread,1,23:59:59,0:00:02\n", 2, "the log may cross midnight"),
        ("op,value,start,end\nread,1,1,5 s\n", 2, 'the end is "5 s", expected a number'),
        ("op,value,start,latency_ms\nread,1,1,5\n", 2, "the unit of start is unknown"),
        ("op,value,ts,duration\nread,1,1,5\n", 2, "--map start=ts or --map end=ts"),
        ("op,value,start\nread,1,1\n", 2, "no operation has an end"),
        ("op,start,end\nwrite,1,2\n", 2, "use --map value=FIELD"),
    ],
    ids=[
        "no-such-field",
        "backwards",
        "short-row",
        "two-at-once",
        "unknown-type",
        "no-function",
        "python-list",
        "python-object",
        "archive",
        "no-date",
        "which-month",
        "midnight",
        "a-unit",
        "duration-without-unit",
        "duration-of-what",
        "no-end",
        "no-value",
    ],
)
def test_what_is_wrong_is_named_with_its_line_and_the_way_out(text, line, sentence, refusal):
    error = refusal(text)
    assert (error.line, sentence in error.message) == (line, True), error


def test_a_directory_without_a_history_is_refused(tmp_path):
    with pytest.raises(HistoryError, match="holds no history"):
        read_history(tmp_path)


def test_a_lease_that_an_etcd_report_revokes_is_known_by_the_keys_put_under_it(write):
    put = {"Type": "put-operation", "Put": {"Key": "a", "Value": {"Value": "1"}, "LeaseID": 7}}
    asked = [
        {"Type": "leaseGrant", "LeaseGrant": {"LeaseID": 7}, "Txn": None},
        {
            "Type": "txn",
            "Txn": {"Conditions": None, "OperationsOnSuccess": [put], "OperationsOnFailure": None},
        },
        {"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 7}, "Txn": None},
    ]
    answers = [
        {"Revision": 1},
        {"Txn": {"Failure": False, "Results": [{"KVs": None, "Count": 0, "Deleted": 0}]}, "Revision": 2},
        {"LeaseRevoke": {}, "Revision": 3},
    ]
    entries = [
        {"ClientId": 1, "Input": each, "Call": 10 * number, "Output": answer, "Return": 10 * number + 5}
        for number, (each, answer) in enumerate(zip(asked, answers, strict=True))
    ]
    history = read_history(write("\n".join(map(json.dumps, entries)).encode()))
    assert [operation.f for operation in history] == ["txn", "revoke"]
    assert history[0].value["success"] == [{"put": {"key": "a", "value": "1", "lease": 7}}]
    assert (history[1].value, history[1].result) == ({"lease": 7}, {"revision": 3})


def test_keys_without_their_values_in_an_etcd_report_tell_of_no_empty_value(write):
    found = {"KVs": [{"Key": "a", "Value": {"Value": ""}, "ModRevision": 2}], "Count": 1}
    entry = {
        "ClientId": 1,
        "Input": {"Type": "range", "Range": {"Start": "a", "End": "b", "KeysOnly": True}, "Txn": None},
        "Call": 1,
        "Output": {"Range": found, "Revision": 2},
        "Return": 2,
    }
    (operation,) = read_history(write(json.dumps(entry).encode()))
    assert operation.result["kvs"] == [{"key": "a", "mod_revision": 2}]


def test_a_put_in_etcds_log_under_a_lease_may_have_changed_nothing(write):
    def put(lease):
        action = {"Type": "put-operation", "Put": {"Key": "a", "Value": {"Value": "1"}, "LeaseID": lease}}
        branches = {"Conditions": None, "OperationsOnSuccess": [action], "OperationsOnFailure": None}
        asked = {"Type": "txn", "Txn": branches}
        return {
            "ClientId": lease,
            "Input": asked,
            "Call": 1,
            "Output": {"Persisted": True},
            "Return": 2**63 - 1,
        }

    history = read_history(write("\n".join(json.dumps(put(lease)) for lease in (0, 7)).encode()))
    assert [operation.status for operation in history] == ["ok", "info"]
