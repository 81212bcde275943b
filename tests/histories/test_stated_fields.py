"""A flag of a cas is asked about under any name, and an option takes effect or gets a question."""

import json

import pytest

import splitbrain


def whole(*operations):
    return [
        {"client": number % 2, "key": "x", "start": 10 * number + 1, "end": 10 * number + 5, **operation}
        for number, operation in enumerate(operations)
    ]


def native(*operations, echoes=False):
    return [
        {"process": 0, "type": kind, "f": f, "value": None if (f, kind) == ("read", "invoke") else value}
        | (further if kind == "ok" or echoes else {})
        for f, value, further in operations
        for kind in ("invoke", "ok")
    ]


def comparisons(name, read):
    return ("write", 5, {}), ("cas", [5, 6], {name: True}), ("cas", [6, 7], {name: False}), ("read", read, {})


@pytest.mark.parametrize("name", ["result", "applied?", "cas_ok", "won", "found", "retried", "zubo"])
@pytest.mark.parametrize("read", [7, 5])
def test_a_flag_of_a_cas_gets_a_question_whatever_the_verdict_would_be(name, read):
    entries = native(*comparisons(name, read))
    verdict = splitbrain.check(entries)
    assert (verdict.valid, f"applied={name}" in verdict.reason) == ("unknown", True)
    assert splitbrain.check(entries, map={"applied": name}).valid is False
    assert splitbrain.check(entries, ignore=[name]).valid is (read == 7)


def test_so_does_one_with_a_harmless_name_in_a_home_made_log():
    log = whole(*({"op": f, "value": value, **further} for f, value, further in comparisons("retried", 7)))
    assert "--map applied=retried" in splitbrain.check(log).reason


def test_a_flag_that_invocations_have_too_is_a_note(tmp_path):
    entries = native(*comparisons("sync", 7), echoes=True)
    (file := tmp_path / "history.jsonl").write_text("\n".join(map(json.dumps, entries)))
    assert [splitbrain.check(source).valid for source in (entries, file)] == [True, True]


@pytest.mark.parametrize(
    ("yes", "no", "valid"),
    [
        ("OK", None, False),
        (None, False, False),
        (1, 0, False),
        ("ok", "mismatch", False),
        ("J", "N", "unknown"),
    ],
)
def test_a_mapped_flag_takes_effect_in_any_spelling_or_is_asked_about(yes, no, valid):
    log = whole(
        {"op": "put", "value": 5},
        {"op": "cas", "old": 5, "new": 6, "stored": yes},
        {"op": "cas", "old": 6, "new": 7, "stored": no},
        {"op": "get", "value": 7},
    )
    assert splitbrain.check(log, map={"applied": "stored"}).valid == valid


@pytest.mark.parametrize("role", ["applied", "outcome"])
def test_a_mapped_flag_that_is_never_true_takes_effect(role):
    log = whole(
        {"op": "put", "value": 5}, {"op": "put", "value": 6, "stored": False}, {"op": "get", "value": 5}
    )
    assert splitbrain.check(log, map={role: "stored"}).valid is True


def test_either_answer_about_an_empty_result_gives_its_verdict():
    log = whole({"op": "put", "value": 5}, {"op": "get", "value": 5, "result": None})
    assert (
        "--map result=result. If not, use --map value=value --map result=value"
        in splitbrain.check(log).reason
    )
    assert splitbrain.check(log, map={"result": "result"}, ignore=["get:value"]).valid is False
    assert splitbrain.check(log, map={"result": "value", "value": "value"}).valid is True


def test_integers_that_are_read_as_floats_get_a_question():
    entries = native(("write", 42, {}), ("read", 42.0, {}))
    assert "--numbers text" in splitbrain.check(entries).reason
    assert [splitbrain.check(entries, numbers=word).valid for word in ("text", "exact")] == [True, False]


def test_whole_operations_may_have_our_names():
    write = {"process": 0, "f": "write", "value": 1, "type": "ok", "call": 1, "return": 6}
    assert (
        splitbrain.check([write, write | {"process": 1, "f": "read", "call": 11, "return": 16}]).valid is True
    )


def test_the_limit_on_nesting_holds_beside_the_operations(tmp_path):
    deep = "[" * 600 + "]" * 600
    entries = json.dumps(native(("write", 1, {})))
    (file := tmp_path / "deep.json").write_text(f'{{"initial": {deep}, "history": {entries}}}')
    with pytest.raises(splitbrain.HistoryError, match="nested deeper"):
        splitbrain.check(file)
