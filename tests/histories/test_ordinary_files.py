"""Files as spreadsheets, pandas and older tests write them."""

import json

import pytest

from splitbrain.histories import HistoryError, build_history, read_history
from splitbrain.histories.readers.cells import Cells, DecimalMarks
from splitbrain.histories.readers.moments import Moments
from splitbrain.histories.readers.spellings import Spelled
from splitbrain.main import main

NAMES = "client,op,value,start,end\n"


@pytest.mark.parametrize(
    "text",
    [
        f"{NAMES}a,write,1,1,2\nb,read,1,3,4\n",
        '{"process": 0, "type": "invoke", "f": "read"}\n{"process": 0, "type": "ok", "value": 1}\n',
        "; a comment\n{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value 1}\n",
    ],
)
def test_lines_may_end_in_cr_alone(write, monkeypatch, text):
    expected = [(each, each.line) for each in read_history(write(text))]
    monkeypatch.setattr("splitbrain.histories.readers.source.CHUNK_BYTES", 50)
    assert [(each, each.line) for each in read_history(write(text.replace("\n", "\r")))] == expected


@pytest.mark.parametrize(
    "told",
    [
        "5 Mar 2024 14:07:00",
        "05-MAR-24 14:07",
        "March 5, 2024 2:07:00 PM",
        "March 5th, 2024 at 2:07 pm",
        "Tue, 05 Mar 2024 14:07:00 GMT",
        "Tue Mar  5 14:07:00 2024",
        "Tue Mar 05 14:07:00 UTC 2024",
        "Tuesday, 5. March 2024, 15:07:00 GMT+0100",
        "05/Mar/2024:13:07:00 -0100",
        "2024-Mar-05 14:07:00.000",
    ],
)
def test_a_month_may_have_its_name(told):
    assert Moments().read(told) == Moments().read("2024-03-05T14:07:00Z")


@pytest.mark.parametrize("told", ["31 Feb 2024 10:00:00", "Mar 14:07:00", "5 Mar 2024 14:07:00 CET"])
def test_a_date_that_is_impossible_or_incomplete_is_refused(told):
    with pytest.raises(ValueError, match=r"expected|out of range|must be in range"):
        Moments().read(told)


@pytest.mark.parametrize(
    ("separator", "others", "text", "value"),
    [
        (",", [], "1,200.5", 1200.5),
        (",", [], "1,200,000", 1200000),
        (";", [], "1.200,5", 1200.5),
        (";", [], "1\u202f200,5", 1200.5),
        (",", [], "-1'200", -1200),
        (",", [], "1,200", 1200),
        (",", ["0,5"], "1,200", 1.2),
        (";", [], "1,200", 1.2),
        (";", ["0.5"], "1,200", 1200),
        (",", [], "1.200", 1.2),
        (";", ["0,5"], "1.200", 1200),
        (",", [], "7.0", 7),
        (",", [], "1.5E+03", 1500),
        (",", [], "0.12345678901234567891", "0.12345678901234567891"),
        (",", [], "10.0.0.1", "10.0.0.1"),
        (",", [], "1,2,3", "1,2,3"),
        (",", [], "007", "007"),
        (",", [], "Infinity", "Infinity"),
    ],
)
def test_a_number_is_read_as_its_table_writes_numbers(separator, others, text, value):
    marks = DecimalMarks()
    first, *_ = map(Cells(separator, marks).cell, [text, *others])
    found = marks.settled(first)
    found = found.value if type(found) is Spelled else found
    assert (found, type(found)) == (value, type(value))


def test_a_table_may_stand_in_a_markdown_fence(write):
    assert len(read_history(write(f"```csv\n{NAMES}a,write,1,1,2\n```\n"))) == 1


def test_a_guess_about_a_comma_is_stated(write):
    history = read_history(write(f'{NAMES}a,write,1,900,"1,200"\n'))
    assert history.notes == ("1,200 was read as 1200, and similar numbers likewise",)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"{NAMES}a,write,1,1,2\nb,read,1,,4\n", "line 3: .* but no start"),
        (f"{NAMES}a,write,1,NaN,2\n", "line 2: .* but no start"),
        (f"{NAMES}a,write,1,inf,2\n", 'line 2: the start is "inf"'),
        (f"{NAMES}a,write,1,1,2\nb,read,7,3,NaN\n", "line 3: .* its end is empty"),
        ("client,op,value,end,duration\na,write,1,5,\n", "line 2: the start is empty"),
        ('{"client": 1, "op": "write", "value": 1, "start": null, "end": 2}\n', "line 1: .* but no start"),
    ],
)
def test_a_missing_time_names_its_line(write, text, words):
    with pytest.raises(HistoryError, match=words):
        read_history(write(text))


def test_integers_that_pandas_wrote_as_floats_are_integers(write):
    rows = [("invoke", "add", 2.0), ("ok", "add", 2.0), ("invoke", "read", None), ("ok", "read", 2.0)]
    lines = [
        json.dumps({"process": 3.0, "type": kind, "f": f, "value": value, "time": 2e9 * number})
        for number, (kind, f, value) in enumerate(rows)
    ]
    path = write("\n".join(lines) + "\n")
    history = read_history(path)
    assert list(history.process) == [3, 3]
    assert history.time[0] < history.end_time[0] < history.time[1] < history.end_time[1]
    assert main(["check", str(path)]) == 0


def lines(*events):
    return [{"process": process, "type": kind, "f": f, "value": value} for process, kind, f, value in events]


def test_a_read_may_be_invoked_without_its_null():
    history = build_history(lines((0, "invoke", "txn", [["w", "x", 1], ["r", "y"]])))
    assert history[0].value == [["w", "x", 1], ["r", "y", None]]


def test_a_cas_shows_that_values_have_keys():
    history = build_history(lines((0, "invoke", "write", ["x", 1]), (1, "invoke", "cas", ["y", [1, 2]])))
    assert [(each.key, each.value) for each in history] == [("x", 1), ("y", [1, 2])]


@pytest.mark.parametrize(
    ("taken", "end", "code"), [([1, 2], "exhausted", 0), ([1], "exhausted", 1), ([1], "timeout", 0)]
)
def test_a_drain_may_log_its_dequeues_inside_itself(write, taken, end, code):
    events = [(0, kind, "enqueue", value) for value in (1, 2) for kind in ("invoke", "ok")]
    events += [(1, "invoke", "drain", None)]
    events += [
        (1, kind, "dequeue", told) for value in taken for kind, told in (("invoke", None), ("ok", value))
    ]
    events += [(1, "ok", "drain", end)]
    assert main(["check", str(write("".join(json.dumps(each) + "\n" for each in lines(*events))))]) == code
