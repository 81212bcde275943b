"""Every line, word and byte of a log is used, is provably no operation, or is asked about."""

import bz2
import gzip
import json
import lzma
import re
import tracemalloc

import pytest
from xopen import zstd

import splitbrain
from splitbrain.histories import HistoryError, read_history
from splitbrain.histories.reading import read_files
from splitbrain.main import main

HEADER = "key,client,op,value,start,end\n"


def operation(op, value, start, **more):
    return {"client": 1, "op": op, "key": "x", "value": value, "start": start, "end": start + 1, **more}


def as_json(*records, prefix=""):
    return "".join(f"{prefix}{json.dumps(each)}\n" for each in records)


def as_pairs(*records):
    return "".join(" ".join(f"{name}={cell}" for name, cell in each.items()) + "\n" for each in records)


def as_edn(*steps):
    maps = "{{:process 0 :type :invoke :f :{0} :value {1}}}\n{{:process 0 :type :ok :f :{0} :value {1}}}\n"
    return "".join(maps.format(*step) for step in steps)


def stale(old, new):
    return operation("put", old, 10), operation("put", new, 20), operation("get", old, 30)


*GOOD, STALE = stale(1, 2)
GOOD = [GOOD[0], operation("get", 1, 15), GOOD[1]]
LOG = as_json(*GOOD, prefix="INFO ")
JEPSEN = "".join(
    f"INFO  jepsen.util - 0\t:{kind}\t:{f}\t1\n" for f in ("write", "read") for kind in ("invoke", "ok")
)
ROWS = "x,1,put,1,10,11\nx,1,get,1,12,13\n"


@pytest.mark.parametrize(
    ("text", "line", "if_read"),
    [
        (HEADER + ROWS + "#news,1,put,1,1,2\n#news,1,put,2,3,4\n#news,1,get,1,5,6\n", 4, False),
        (HEADER + ROWS + "total,1,1,2,20,21\n", 4, None),
        ("client,op,value,start,end\n1,put,1,1,2\n#1,put,2,3,4\n1,get,1,5,6\n", 3, False),
        (HEADER + ROWS + '# a quote,"that\nx,1,get,7,20,21\n# ends here"\n', 4, None),
        (LOG + "# " + as_json(STALE), 4, False),
        (LOG + "INFO // " + as_json(STALE), 4, False),
        (as_pairs(*GOOD) + "; " + as_pairs(STALE), 4, False),
        (LOG + as_json(STALE)[9:], 4, None),
        (LOG + '"a"}\n', 4, None),
        (LOG + "INFO {\n", 4, None),
        (LOG + "\0" * 50 + "\n", 4, None),
        (LOG + as_pairs(STALE), 4, None),
        (as_pairs(*GOOD) + "start=30 end=31\n", 4, None),
        (as_pairs(*GOOD) + "nd=late\n", 4, None),
        (as_pairs(*GOOD) + "31\n", 4, None),
        (as_pairs(*({**each, "node": 1, "took": 2} for each in GOOD)) + "de=1 took=2 node=1\n", 4, None),
        (as_json(*GOOD) + "# " + as_json(STALE), 4, None),
        (as_edn(("write", 1), ("read", 1)) + ";; {:process 0 :type :invoke}\n", 5, None),
        (as_edn(("write", 1), ("read", 1)) * 500 + ";; {:process 0 :type :invoke}\n", 2001, None),
        (as_edn(("write", 1), ("read", 1)) + "#_{:process 0 :type :invoke}\n", 5, None),
        (":invoke :f :read}\n" + as_edn(("write", 1), ("read", 1)), 1, None),
        (JEPSEN + "ok\t:read\t[7 8]\n", 5, None),
        (JEPSEN + "# " + JEPSEN.splitlines()[0] + "\n", 5, True),
        ("[x:=1]\n// [x:=2]\n[x==1]\n", 2, None),
    ],
    ids=lambda each: repr(each)[-30:],
)
def test_an_unclear_line_is_a_question_that_one_option_answers(write, text, line, if_read):
    with pytest.raises(HistoryError, match="use --unclear-lines skip") as asked:
        splitbrain.check(write(text))
    assert asked.value.line == line
    skipping = splitbrain.check(write(text), unclear_lines="skip")
    assert skipping.valid is True
    assert re.search(rf"\b{line}\b", next(each for each in skipping.remarks if "skip says" in each))
    if if_read is not None:
        assert "use --unclear-lines read" in asked.value.message
        assert splitbrain.check(write(text), unclear_lines="read").valid is if_read


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        (f"Run 7, seed=42\n{HEADER}{ROWS}# the client began, at the start\n{HEADER}", "1 and 5-6"),
        (f"{HEADER}# {HEADER}{ROWS}# so, as, we, said, it, ended\nTotal,2,,2,22,24\n", "2 and 5-6"),
        (f"Details,Values,,,,\n{HEADER}{ROWS}Total,2,7,2,,\n", "1 and 5"),
        (f"the key is x\n{LOG}config: {{\n  nodes: 3\n}}\n# seed=1 nodes=3 clients=2\n", "1 and 5-8"),
        (f"{JEPSEN}INFO jepsen.core - {{:op {{:type :ok, :f :read,\n :value\n 1\n}}}}\n", "5-8"),
        (f"```edn\n{as_edn(('write', 1), ('read', 1))}; the end\n```\n", "1"),
        (f"```json\n{json.dumps(GOOD, indent=1)}\n```\n", "1"),
    ],
    ids=lambda each: each[:20],
)
def test_other_lines_are_skipped_and_listed(write, text, lines):
    verdict = splitbrain.check(write(text))
    assert verdict.valid is True
    assert any(each.endswith(f"which are no operations: {lines}") for each in verdict.remarks)


def test_a_line_is_unclear_by_the_fields_of_another_file(write):
    files = [write(as_pairs(GOOD[0]) + "error=none\n", "a"), write(as_pairs({**GOOD[1], "error": ""}), "b")]
    with pytest.raises(HistoryError, match="a, line 2"):
        read_files(files)


def test_a_quoted_mark_is_a_key(write):
    history = read_history(write(HEADER + ROWS.replace("x", '"#news"')))
    assert [each.key for each in history] == ["#news", "#news"]


def test_the_command_takes_the_option_that_it_names(write, capsys):
    file = str(write(LOG + "# " + as_json(STALE)))
    assert main(["check", file]) == 64
    options = re.findall(r"use (--\S+) (\w+)", capsys.readouterr().err)
    assert [main(["check", file, *option]) for option in options] == [1, 0]


@pytest.mark.parametrize(
    "form",
    ["(3, {})", "'a {}'", '"a {}"', "Some(3, {})", "[[3] [{}]]", '{{"a": {}}}', "2027-01-05 10:00:0{}"],
)
def test_a_value_with_spaces_is_read_whole(write, form):
    assert (
        splitbrain.check(write(as_pairs(*stale(form.format(1), form.format(2)))), keyed="no").valid is False
    )


@pytest.mark.parametrize(
    "clock", ["2027-01-05 10:00:{}", "Jan 5, 2027 10:00:{} AM", "2027-01-05 10:00:{} UTC"]
)
def test_so_is_a_date(write, clock):
    dated = [{**each, **{end: clock.format(each[end]) for end in ("start", "end")}} for each in stale(1, 2)]
    assert splitbrain.check(write(as_pairs(*dated))).valid is False


def test_loose_words_are_a_question_that_one_option_answers(write):
    file = write(as_pairs(*stale("order paid", "order shipped")))
    with pytest.raises(HistoryError, match=r"line 1: 'paid' stands after value=order.*--unclear-words read"):
        splitbrain.check(file)
    assert [splitbrain.check(file, unclear_words=each).valid for each in ("read", "skip")] == [False, True]


def test_an_error_takes_its_words_unless_it_says_that_there_was_none(write, refusal):
    (put,) = read_history(write(as_pairs(operation("put", 1, 1, error="connection reset by peer"))))
    assert put.error == "connection reset by peer"
    assert "--unclear-words" in refusal(as_pairs(operation("put", 1, 1, error="<nil> done"))).message


def events(*steps, noted=("invoke", "ok")):
    return [
        {"process": 0, "type": kind, "f": f, "value": value, **(notes if kind in noted else {})}
        for f, value, notes in steps
        for kind in ("invoke", "ok")
    ]


def two_services(name, read=3):
    return ("write", 3, {name: "web"}), ("write", 5, {name: "mail"}), ("read", read, {name: "web"})


@pytest.mark.parametrize("noted", [("invoke", "ok"), ("invoke",)])
def test_a_note_that_may_be_the_key_is_asked_about(write, noted):
    file = write(as_json(*events(*two_services("service"), noted=noted)))
    assert "--map key=service" in splitbrain.check(file).reason
    answers = ({}, {"map": {"key": "service"}}, {"ignore": ["service"]})
    assert [splitbrain.check(file, **each).valid for each in answers] == ["unknown", True, False]


def test_so_is_one_in_memory_and_one_that_may_deny_a_write():
    assert "--map key=service" in splitbrain.check(events(*two_services("service"))).reason
    denied = events(("write", 3, {}), ("write", 5, {"fate": "rejected"}), ("read", 3, {}))
    assert "--rename write:fate:rejected=fail" in splitbrain.check(denied).reason


@pytest.mark.parametrize("steps", [two_services("server"), two_services("service", read=7)])
def test_a_note_hides_no_violation_that_it_does_not_explain(write, steps):
    assert splitbrain.check(write(as_json(*events(*steps)))).valid is False


def test_a_log_without_any_value_is_unknown(write):
    verdict = splitbrain.check(write(HEADER + "x,1,put,,1,2\nx,1,get,,3,4\n"))
    assert (verdict.valid, "No operation has a value" in verdict.reason) == ("unknown", True)


FIRST, SECOND = as_json(*GOOD).encode(), as_json(STALE).encode()


@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress, zstd.compress])
def test_every_stream_is_read_or_the_file_is_refused(write, refusal, pack):
    assert len(read_history(write(pack(FIRST) + pack(b"") + pack(SECOND)))) == 4
    for rest in (SECOND, b"?" + pack(SECOND)[1:], pack(SECOND)[:-9], pack(SECOND)[:1], bytes(4) + SECOND):
        assert "truncated or damaged" in refusal(pack(FIRST) + rest).message


@pytest.mark.parametrize("padding", [4, 20_000])
def test_padding_and_skippable_frames_hold_nothing(write, padding):
    padded = b"".join(lzma.compress(each) + bytes(padding) for each in (FIRST, SECOND))
    skippable = b"\x50\x2a\x4d\x18" + padding.to_bytes(4, "little") + bytes(padding)
    parallel = b"".join(skippable + zstd.compress(each) for each in (FIRST, SECOND))
    assert [len(read_history(write(each))) for each in (padded, parallel)] == [4, 4]


def as_table(*records):
    return "".join(",".join(map(str, cells)) + "\n" for cells in (records[0], *map(dict.values, records)))


def as_maps(*records):
    return as_edn(*(({"put": "write", "get": "read"}[each["op"]], f":{each['value']}") for each in records))


@pytest.mark.parametrize("form", [as_pairs, as_table, as_maps])
def test_a_letter_of_another_code_page_is_no_space(write, form):
    words = ("\u043e\u043d", "\u043e\u043d\u0430")  # the last letter is the byte of a no-break space
    assert splitbrain.check(write(form(*stale(*words)).encode("cp866")), encoding="cp866").valid is False


@pytest.mark.parametrize("encodings", [("utf-8", "cp1252"), ("cp1252", "utf-8")])
def test_two_encodings_are_refused_with_the_line(write, refusal, encodings):
    lines = as_pairs(*stale("café", "thé")).splitlines(keepends=True)
    parts = [line.encode(encoding) for line, encoding in zip(lines, encodings, strict=False)]
    stray = encodings.index("cp1252")
    assert refusal(b"".join(parts)).line == stray + 1
    with pytest.raises(HistoryError, match=f"part {stray}, line 1: not UTF-8"):
        read_files([write(part, f"part {at}") for at, part in enumerate(parts)])


def test_half_a_letter_at_the_end_is_a_torn_line(write):
    text = "".join(json.dumps(each, ensure_ascii=False) + "\n" for each in events(("write", "é", {})))
    history = read_history(write(text.encode()[:-4]), tolerate_torn=True)
    assert history.notes == ("torn last line dropped (line 2)",)


def test_the_decimal_mark_of_one_table_holds_for_another_that_shows_none(write):
    tables = ('x,1,put,1.200,"0,5",1\n', "x,1,get,1.200,2,3\n")
    put, get = read_files([write(HEADER + rows, f"part {at}") for at, rows in enumerate(tables)])
    assert (put.value, get.result) == (1200, 1200)


@pytest.mark.costly
def test_members_whose_names_never_repeat_take_linear_memory(write):
    def peak(count):
        file = write(as_json(*(operation("put", {f"user{at}": at}, 2 * at) for at in range(count))))
        tracemalloc.start()
        history = read_history(file)
        _, most = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        assert [each.value for each in history] == [{f"user{at}": at} for at in range(count)]
        return most

    peak(10)  # it loads the modules
    assert peak(4000) < 3 * peak(2000)


@pytest.mark.costly
def test_fields_with_ever_new_names_are_one_question_or_past_the_limit(write, refusal):
    spans = as_json(*(operation("put", at, 2 * at, spans={f"a{at}": 3}) for at in range(300)))
    assert [each.path for each in read_history(write(spans)).log.questions] == ["spans"]
    for form in (as_json, as_pairs):
        flat = [operation("put", at, 2 * at, **{f"a{at}": 3}) for at in range(1100)]
        assert [each.path for each in read_history(write(form(*flat[:900]))).log.questions] == ["rare_fields"]
        assert "the limit on different fields in a log is 1,000" in refusal(form(*flat)).message


@pytest.mark.parametrize("form", [as_pairs, as_table])
@pytest.mark.parametrize("value", ["[" * 3000, "[" * 500 + "]" * 500], ids=["open", "closed"])
def test_a_cell_that_is_nested_too_deeply_is_refused_with_its_line(refusal, form, value):
    error = refusal(form(*GOOD, operation("get", value, 50)))
    assert (error.line, error.message) == (4 + (form is as_table), "nested deeper than 100 levels")


def test_nan_is_refused_only_where_it_may_matter(write, refusal):
    nan = float("nan")
    assert splitbrain.check(write(as_json(*({**each, "latency": nan} for each in GOOD)))).valid is True
    native = events(("write", 1, {"load": nan}), ("read", 1, {"load": [-float("inf")]}))
    assert splitbrain.check(write(as_json(*native))).valid is True
    for field in ({"value": {"a": [nan]}}, {"error": nan}):
        assert "NaN is not a JSON number" in refusal(as_json(GOOD[0] | field)).message


def test_a_word_that_a_queue_answers_before_its_first_insert_may_mean_null():
    steps = events(("dequeue", "none", {}), ("enqueue", 1, {}), ("dequeue", 1, {}))
    for step in steps[::4]:
        step["value"] = None
    assert "use --null none" in splitbrain.check(steps).reason


def test_mistaken_files_and_options_get_their_cause(write, refusal):
    assert "this is a web page" in refusal('<html><style>.op {\n:x</style><div title="{:f :read}">').message
    with pytest.raises(HistoryError, match="both the start and the end"):
        splitbrain.check(write("client,op,value,txid\n1,put,1,1\n"), map={"start": "txid", "end": "txid"})
