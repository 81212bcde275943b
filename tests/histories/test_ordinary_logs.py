"""Logs as loggers write them: messages are skipped, torn lines are one question, and no head decides."""

import json
import os
import threading

import pytest

import splitbrain
from splitbrain.histories import HistoryError, read_history
from splitbrain.histories.readers import source


def operations(last=2, **more):
    """Return two puts and a get, which is stale unless it returns the `last` value 2."""
    steps = [("put", 1), ("get", 1), ("put", 2), ("get", last)]
    return [
        {
            "client": at % 2,
            "op": op,
            "key": "a",
            "value": value,
            "start": 10 * at + 1,
            "end": 10 * at + 5,
            **more,
        }
        for at, (op, value) in enumerate(steps)
    ]


def events(last=2, names=("process", "type", "f"), words=("invoke", "ok")):
    return [
        dict(zip(names, (each["client"], word, each["op"]), strict=True)) | {"key": "a", "value": value}
        for each in operations(last)
        for word, value in zip(
            words, (each["value"] if each["op"] == "put" else None, each["value"]), strict=True
        )
    ]


def pairs(record):
    return " ".join(f"{name}={value}" for name, value in record.items())


def row(record):
    return ",".join(map(str, record.values()))


def text_of(lines):
    return "".join(f"{line}\n" for line in lines)


FORMS = {
    "pairs": lambda last: [f"12:00:01 INFO finished {pairs(each)}" for each in operations(last, status="ok")],
    "JSON lines": lambda last: [*map(json.dumps, operations(last))],
    "JSON in a log": lambda last: [f"INFO {json.dumps(each)}" for each in operations(last)],
    "native": lambda last: [*map(json.dumps, events(last))],
    "table": lambda last: [",".join(operations()[0]), *map(row, operations(last))],
}
MESSAGES = [
    "======== test session starts ========",
    "=== RUN   TestLinearizable",
    "connected to 3 nodes",
    "12:00:01 WARN reconnecting client=2",
    "12:00:01 WARN reconnecting client=2 attempt=1",
    "systemd[1]: Main process exited, code=exited, status=0/SUCCESS",
]


def verdicts(write, lines_of, **options):
    """Return the verdicts on a correct log and on its stale twin."""
    return [splitbrain.check(write(text_of(lines_of(last))), **options).valid for last in (2, 1)]


@pytest.mark.parametrize(
    ("form", "message"),
    [(form, each) for form in FORMS for each in MESSAGES if form != "table" or "," not in each],
)
def test_a_message_is_skipped_without_a_question(write, form, message):
    def lines_of(last):
        *first, final = FORMS[form](last)
        return [*first, message, final]

    assert verdicts(write, lines_of) == [True, False]
    assert "no operations" in " ".join(read_history(write(text_of(lines_of(2)))).notes)


@pytest.mark.parametrize("form", [json.dumps, pairs])
@pytest.mark.parametrize("message", [{"msg": "starting", "workers": 4}, {"msg": "reconnecting", "client": 1}])
@pytest.mark.parametrize("place", [0, 1, 3])
@pytest.mark.parametrize(
    "records",
    [
        lambda last: operations(last, msg="finished"),
        lambda last: events(last, ("client", "msg", "op"), ("call", "return")),
        events,
    ],
    ids=["whole", "events", "native"],
)
def test_so_is_a_message_in_the_form_of_the_entries(write, form, message, place, records):
    def lines_of(last):
        own = records(last)
        return [form({"level": "info"} | each) for each in (*own[:place], message, *own[place:])]

    assert verdicts(write, lines_of) == [True, False]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("ending", ["", "\n"])
@pytest.mark.parametrize("length", [0.3, 0.5, 0.7])
def test_a_torn_last_line_is_a_question_that_the_option_answers(write, form, ending, length):
    for last, valid in ((2, True), (1, False)):
        lines = FORMS[form](last)
        torn = lines[-2][: int(length * len(lines[-2]))]
        file = write(text_of(lines) + torn + ending)
        with pytest.raises(HistoryError, match="--unclear-lines skip") as asked:
            splitbrain.check(file)
        assert asked.value.line == len(lines) + 1
        assert splitbrain.check(file, unclear_lines="skip").valid is valid


@pytest.mark.parametrize("torn", [2, 3])
def test_the_answer_holds_if_the_other_half_of_the_operation_is_there(write, torn):
    def lines_of(last):
        lines = FORMS["native"](last)
        lines[torn] = lines[torn][:30]
        return lines

    with pytest.raises(HistoryError, match=f"line {torn + 1}: .*--unclear-lines skip"):
        verdicts(write, lines_of)
    assert verdicts(write, lines_of, unclear_lines="skip") == [True, False]


@pytest.mark.parametrize(("end", "last_field"), [("", "time"), ("2", "time"), ("", "took"), ("2", "took")])
def test_a_line_that_lost_its_last_fields_is_a_question(write, end, last_field):
    lines = [pairs(each | {last_field: at}) for at, each in enumerate(events())]
    lines[3] = lines[3].partition("value=")[0] + f"value={end}"
    file = write(text_of(lines))
    with pytest.raises(HistoryError, match=f"line 4: .*lacks the {last_field}"):
        splitbrain.check(file)
    assert [splitbrain.check(file, unclear_lines=each).valid for each in ("read", "skip")] == [False, True]


def test_a_line_that_may_lack_its_last_fields_is_none(write):
    def lines_of(last):
        timeout = "client=7 op=put key=b value=1 start=1"
        return [*map(pairs, operations(last, node="n1")), timeout]

    assert verdicts(write, lines_of) == [True, False]


def test_all_unclear_lines_are_one_question(write):
    lines = [*map(pairs, operations()), "# " + pairs(operations()[0]), "index=41 op=put key=a", "art=1 end=2"]
    with pytest.raises(HistoryError, match="The unclear lines are 5-7"):
        splitbrain.check(write(text_of(lines)))
    assert splitbrain.check(write(text_of(lines)), unclear_lines="skip").valid is True


@pytest.mark.parametrize("name", ["sum", "total", "#r"])
def test_a_name_that_the_user_gives_is_no_total_and_no_comment(write, name):
    def lines_of(last):
        return ["op,value,start,end", "write,1,1,2", "write,2,3,4", f"{name},{last},5,6"]

    assert verdicts(write, lines_of, rename={name: "read"}) == [True, False]


def test_loose_words_are_asked_about_among_the_users_own_names(write):
    file = write("ta=1 tb=2 does=a v1=1 slot=a\nta=3 tb=4 does=a v1=2 slot=a (retried)\n")
    with pytest.raises(HistoryError, match=r"line 2: .*--unclear-words"):
        splitbrain.check(file, map={"start": "ta", "end": "tb", "key": "slot", "f": "does", "value": "v1"})


def test_words_after_an_object_are_answered_by_the_same_option(write):
    def lines_of(last, words=" (main.go:7)"):
        return [line + words for line in FORMS["JSON in a log"](last)]

    with pytest.raises(HistoryError, match="--unclear-words skip"):
        verdicts(write, lines_of)
    assert verdicts(write, lines_of, unclear_words="skip") == [True, False]
    assert verdicts(write, lambda last: lines_of(last, " []")) == [True, False]


@pytest.mark.parametrize("null", ["None", "nil", "NULL", "<nil>", "null"])
@pytest.mark.parametrize("form", [pairs, row])
def test_pairs_and_tables_have_the_same_words_for_null(write, form, null):
    put, _, delete, get = operations(null)
    records = [put, delete | {"op": "delete", "value": null}, get]
    file = write(text_of([",".join(put)] * (form is row) + [*map(form, records)]))
    assert read_history(file).results[-1] is None
    assert splitbrain.check(file).valid is True


@pytest.mark.parametrize("form", FORMS)
def test_colours_are_no_part_of_a_line(write, form):
    def lines_of(last):
        *first, put, get = FORMS[form](last)
        return [*first, f"\x1b[33m{put}\x1b[0m", get.replace("a", "\x1b[3ma\x1b[0m")]

    assert verdicts(write, lines_of) == [True, False]


@pytest.mark.parametrize("constant", [{"@version": "1"}, {"name": "load"}])
def test_a_constant_of_the_logger_has_no_role(write, constant):
    def lines_of(last):
        records = [{"message": "started"}, *events(last, ("client", "type", "op"))]
        return [json.dumps(constant | each) for each in records]

    assert verdicts(write, lines_of) == [True, False]


@pytest.mark.parametrize(("level", "valid"), [("ERROR", "unknown"), ("WARN", False)])
def test_an_error_before_an_entry_may_be_its_outcome(write, level, valid):
    *first, get = FORMS["JSON in a log"](None)
    assert (
        splitbrain.check(write(text_of([*first, get.replace("INFO", level), "    err: timeout"]))).valid
        == valid
    )


def after_a_load(*steps):
    """Return native entries, which are more than the head of a file, and then those of some steps."""
    load = [(at % 4, "write", f"user{at}", at, {}) for at in range(2600)]
    return [
        {
            "process": process,
            "type": kind,
            "f": f,
            "key": key,
            "value": value,
            **(more if kind == "invoke" else {}),
        }
        for process, f, key, value, more in [*load, *steps]
        for kind in ("invoke", "ok")
    ]


def as_edn(entry):
    return "{" + " ".join(f":{name} {json.dumps(value)}" for name, value in entry.items()) + "}"


@pytest.fixture(params=["JSON lines", "array", "EDN", "pipe", "list", "iterator"])
def given_as(request, write, tmp_path):
    """Return a function that turns entries into what `check` takes."""

    def give(entries):
        if request.param in ("list", "iterator"):
            return entries if request.param == "list" else iter(entries)
        lines = text_of(map(as_edn if request.param == "EDN" else json.dumps, entries))
        assert len(lines) > source.CHUNK_BYTES
        if request.param != "pipe":
            return write(json.dumps(entries) if request.param == "array" else lines)
        os.mkfifo(pipe := tmp_path / "pipe")
        threading.Thread(target=pipe.write_text, args=(lines,), daemon=True).start()
        return pipe

    return give


@pytest.mark.costly
def test_a_late_condition_is_asked_about(given_as):
    both_win = [(client, "write", "lock", client, {"if_absent": True}) for client in (1, 2)]
    verdict = splitbrain.check(given_as(after_a_load(*both_win)))
    assert verdict.valid == "unknown"
    assert [each.path for each in verdict.history.log.questions] == ["if_absent"]


@pytest.mark.costly
def test_a_late_client_may_have_a_name(given_as):
    verdict = splitbrain.check(given_as(after_a_load(("final", "read", "user1", 2, {}))))
    assert (verdict.valid, len(verdict.history)) == (False, 2601)


@pytest.mark.costly
def test_a_late_note_may_explain_a_violation(given_as):
    steps = [("write", 3, "web"), ("write", 5, "mail"), ("read", 3, "web")]
    entries = after_a_load(*((0, f, "port", value, {"service": name}) for f, value, name in steps))
    assert splitbrain.check(given_as(entries)).valid == "unknown"
