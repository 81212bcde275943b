"""Titles, comments, totals and joined files: what is skipped is counted, and no operation is skipped."""

import json

import pytest

import splitbrain
from splitbrain.histories import HistoryError, read_history
from splitbrain.histories.readers.moments import Moments
from splitbrain.histories.reading import read_entries

NAMES = "client,op,key,value,start,end\n"
WRITE = "c1,write,door,red,1,2\n"
READ = "c2,read,door,red,3,4\n"
MAPS = [
    "{:type :invoke, :f :write, :value 1, :process 0}",
    "{:type :ok, :f :write, :value 1, :process 0}",
    "{:type :invoke, :f :read, :value nil, :process 1}",
    "{:type :ok, :f :read, :value 2, :process 1}",
]
EDN = "".join(f"{each}\n" for each in MAPS)
OBJECTS = [{"process": 0, "type": kind, "f": "write", "value": 1} for kind in ("invoke", "ok")]


def operations(history):
    return [(each.f, each.key, each.value, each.result, each.status) for each in history]


def skipped(history):
    return sum(int(note.split()[1]) for note in history.notes if note.startswith("skipped"))


@pytest.mark.parametrize(
    ("text", "count"),
    [
        (f"#TYPE System.Management.Automation.PSCustomObject\n{NAMES}{WRITE}{READ}", 1),
        (f"Nightly run,,,,,\n\n{NAMES}{WRITE}{READ}", 1),
        (f"{NAMES}{WRITE}{NAMES}{READ}", 1),
        (f"\ufeff{NAMES}{WRITE}\ufeff{NAMES}{READ}", 1),
        (f"{NAMES}{WRITE}# n1, n2 are killed here\n// and here,,,,,\n{READ}", 2),
        (f"{NAMES}{WRITE}{READ}Total,,,,4,6\n", 1),
        (f"{NAMES}{WRITE}{READ},Grand total:,2\n", 1),
        (NAMES + (WRITE + READ).replace("\n", ",\n"), 0),
        (NAMES.replace("\n", ",\n") + WRITE + READ, 0),
        ((NAMES + WRITE + READ).replace(",", " "), 0),
        ("Run of today\n" + (NAMES + WRITE).replace(",", "   ") + "# killed\n" + READ.replace(",", " "), 2),
    ],
)
def test_a_table_is_read_as_its_rows(write, text, count):
    expected = operations(read_history(write(NAMES + WRITE + READ)))
    history = read_history(write(text))
    assert operations(history) == expected
    assert skipped(history) == count


@pytest.mark.parametrize("client", ["total", "#2", "start", "sum"])
def test_a_row_is_kept_whatever_its_client_is_called(write, client):
    history = read_history(write(NAMES + WRITE + READ.replace("c2", client)))
    assert (len(history), skipped(history)) == (2, 0)


def test_aligned_columns_may_have_empty_cells_and_spaces_in_them(write):
    text = (
        "client  op     value     start                end\n"
        "c1      read             2024-01-31 10:00:01  2024-01-31 10:00:02\n"
        "c1      write  dark red  2024-01-31 10:00:03  2024-01-31 10:00:04\n"
        "c2      write  blue      2024-01-31 10:00:05\n"
    )
    found = [(each.value, each.status) for each in read_history(write(text))]
    assert found == [(None, "ok"), ("dark red", "ok"), ("blue", "info")]


@pytest.mark.parametrize(
    ("text", "line", "cause"),
    [
        (WRITE + NAMES + READ, 1, "above the header"),
        ((WRITE + NAMES + READ).replace(",", " "), 1, "above the header"),
        ("c1,write,door,red,10:00:01,10:00:02\n" + NAMES + READ, 1, "above the header"),
        (f"{NAMES}{WRITE}#2,write,door,blue,3\n", 3, "5 cells"),
        (f"{NAMES}{WRITE}# {READ}", 3, "--unclear-lines skip"),
        (f"{NAMES}{WRITE}# {READ}".replace(",", " "), 3, "--unclear-lines skip"),
        (f"{NAMES}{WRITE}client,op,key,value,end,start\n{READ}", 3, "another order"),
        (f"{NAMES}c1,write,door,red,1,2,\nc2,write,door,dark,red,3,4\n", 3, "a last separator"),
        (f"{NAMES}{WRITE}c2,write,door,dark,red,3,\n", 3, "7 cells"),
        ((NAMES + WRITE).replace(",", " ") + "c2 read door 3 4\n", 3, "use commas"),
        (f"100, {MAPS[0]} {MAPS[1]}\n", 1, "something follows"),
        ("{:type :ok, :value [[:r :a nil]]}\n{:type :ok, :process 0, :value [[:w :a 1]]}\n", 2, "a process"),
        ("\1\0\0\0\2\0\0\0" * 3 + "\n", 1, "binary"),
    ],
)
def test_an_ambiguous_file_is_refused_with_its_cause(write, text, line, cause):
    with pytest.raises(HistoryError, match=cause) as refusal:
        read_history(write(text))
    assert refusal.value.line == line


@pytest.mark.parametrize(
    ("text", "count", "last_line"),
    [
        (f"History of the nightly run\n\n{EDN}", 1, 5),
        (f"History (nightly)\n[{EDN}]", 1, 4),
        ("".join(f"{time}, {each}\n" for time, each in enumerate(MAPS)), 0, 3),
        ("".join(f"\ufeff{each}\n" for each in MAPS), 0, 3),
    ],
)
def test_edn_may_have_a_title_or_prefixes(write, text, count, last_line):
    expected = operations(read_history(write(EDN)))
    history = read_history(write(text))
    assert operations(history) == expected
    assert (skipped(history), history[1].line) == (count, last_line)


@pytest.mark.parametrize(
    "text",
    [
        f"A title\n{json.dumps(OBJECTS, indent=2)}",
        "".join(f"\ufeff{json.dumps(each)}\n" for each in OBJECTS),
    ],
)
def test_json_may_have_a_title_or_be_joined(write, text):
    assert operations(read_history(write(text))) == [("write", None, 1, 1, "ok")]


def test_transactions_without_clients_are_in_no_order(write):
    late_read = "{:type :ok, :value [[:w :a 1]]}\n{:type :ok, :value [[:r :a nil]]}\n"
    skew = "{:type :ok, :value [[:r :a nil] [:w :b 4]]}\n{:type :ok, :value [[:r :b nil] [:w :a 9]]}\n"
    assert splitbrain.check(write(late_read)).valid is True
    assert "write skew" in splitbrain.check(write(skew)).reason


def test_dates_may_be_written_as_by_java_or_syslog():
    read = Moments().read
    assert read("2024-03-05T15:07:00.000000001+01:00[Europe/Berlin]") == read("2024-03-05T14:07Z[UTC]") + 1
    read = Moments().read
    assert read("Apr  1 00:00:01") - read("Mar 31 23:59:59") == 2 * 10**9


@pytest.mark.parametrize(
    ("first", "second"), [("Dec 31", "Jan  1"), ("Feb 28", "Mar  1"), ("Mar 1 2024", "Mar 2")]
)
def test_dates_need_their_year_where_it_decides_their_distance(first, second):
    read = Moments().read
    read(f"{first} 23:59:59")
    with pytest.raises(ValueError, match=r"a year|the year"):
        read(f"{second} 00:00:01")


def test_an_iterator_may_fill_one_dictionary_again_and_again():
    def entries():
        entry = {"process": 0}
        for number in range(3000):
            for kind in ("invoke", "ok"):
                entry |= {"type": kind, "f": "write", "value": number}
                yield entry
        yield {"process": 0, "type": "ok"}

    with pytest.raises(HistoryError, match="invoked at position 5998") as refusal:
        read_entries(entries())
    assert refusal.value.line == 6001
