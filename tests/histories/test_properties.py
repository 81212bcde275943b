"""Round trips of random histories through every format, and fuzzing of every reader."""

from __future__ import annotations

import json
import tempfile
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import HealthCheck, assume, example, given, settings
from hypothesis import strategies as st

from splitbrain.histories import FORMATS, HistoryError, Journal, build_history, read_history
from splitbrain.histories.dialects.further_fields import is_note
from splitbrain.histories.unread import set_fields

QUICK = settings(max_examples=120, deadline=None, suppress_health_check=[HealthCheck.too_slow])
TEXT = st.text(st.characters(exclude_categories=["Cs"]), max_size=12)
NUMBERS = st.one_of(st.integers(-(2**70), 2**70), st.floats(allow_nan=False, allow_infinity=False))
VALUES = st.recursive(
    st.one_of(st.none(), st.booleans(), NUMBERS, TEXT),
    lambda inner: st.one_of(st.lists(inner, max_size=3), st.dictionaries(TEXT, inner, max_size=3)),
    max_leaves=6,
)


@st.composite
def well_formed_lines(draw):
    """Draw the lines of a well-formed history: processes alternate, the nemesis interferes."""
    open_operations: dict[int, dict[str, object]] = {}
    keys = draw(st.one_of(st.just([None]), st.lists(VALUES, min_size=1, max_size=3)))
    lines = []
    for _ in range(draw(st.integers(0, 12))):
        process = draw(st.integers(-1, 3))
        if process < 0:
            lines.append({"process": "nemesis", "type": "info", "f": draw(TEXT), "value": draw(VALUES)})
        elif process in open_operations:
            line = {
                **open_operations.pop(process),
                "type": draw(st.sampled_from(["ok", "fail", "info"])),
                "value": draw(VALUES),
            }
            lines.append(line | draw(st.sampled_from([{}, {"error": "late"}, {"applied": False}])))
        else:
            line = {"process": process, "type": "invoke", "f": draw(TEXT), "value": draw(VALUES)}
            key = draw(st.sampled_from(keys))
            open_operations[process] = line if key is None else {**line, "key": key}
            lines.append(open_operations[process])
    # Pairs among other values are refused, since they may be keys with their values.
    are_pairs = [
        type(each.get("value")) is list and len(each["value"]) == 2
        for each in lines
        if each["type"] == "invoke"
    ]
    assume(all(are_pairs) or 2 * sum(are_pairs) < len(are_pairs))
    assume(all(is_note(name) for each in lines if each["type"] == "invoke" for name in set_fields(each)))
    return lines


def edn(value):
    """Return a value as Jepsen would print it, keywords where Jepsen has them."""
    if value is None:
        return "nil"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, dict):
        inside = (
            f":{name} {edn(part)}" if name.isalpha() and name.isascii() else f"{edn(name)} {edn(part)}"
            for name, part in value.items()
        )
        return "{" + ", ".join(inside) + "}"
    if isinstance(value, list):
        return "[" + " ".join(map(edn, value)) + "]"
    return json.dumps(value)


def read(content, **options):
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "history")
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return read_history(path, **options)


def same(left, right):
    left_lines, right_lines = ([replace(each, line=None) for each in history] for history in (left, right))
    assert list(map(repr, left_lines)) == list(map(repr, right_lines))
    assert left.nemesis == right.nemesis


@QUICK
@given(well_formed_lines())
@pytest.mark.slow
def test_a_history_survives_its_journal(lines):
    with tempfile.TemporaryDirectory() as folder:
        with Journal(Path(folder, "history.jsonl")) as journal:
            journal.append_many(lines)
        same(read_history(Path(folder, "history.jsonl")), build_history(lines))


@QUICK
@given(well_formed_lines(), st.sampled_from([None, 1]))
@pytest.mark.slow
def test_a_history_survives_a_json_array(lines, indent):
    same(read(json.dumps(lines, indent=indent)), build_history(lines))


@QUICK
@given(well_formed_lines(), st.sampled_from(["%s", "[%s]", "; comment\n(%s)"]))
@example([{"process": 0, "type": "invoke", "f": "", "value": {"a": 1}}], "%s")
@pytest.mark.slow
def test_a_history_survives_edn(lines, wrapping):
    same(read(wrapping % "\n".join(map(edn, lines)), format="edn"), build_history(lines))


@QUICK
@given(well_formed_lines())
@pytest.mark.slow
def test_every_operation_keeps_its_lines(lines):
    history = build_history(lines)
    for operation in history:
        assert lines[operation.invoke]["type"] == "invoke"
        assert lines[operation.invoke]["process"] == operation.process
        if operation.complete is not None:
            assert operation.complete > operation.invoke
            assert lines[operation.complete]["type"] == operation.status
    accounted = len(history) + sum(position >= 0 for position in history.complete) + len(history.nemesis)
    assert accounted == len(lines)


@QUICK
@given(well_formed_lines(), st.data())
@pytest.mark.slow
def test_a_completion_that_stands_twice_is_always_refused(lines, data):
    completions = [
        index for index, line in enumerate(lines) if line["type"] != "invoke" and line["process"] != "nemesis"
    ]
    if completions:
        index = data.draw(st.sampled_from(completions))
        with pytest.raises(HistoryError, match=f"position {index + 1}"):
            build_history([*lines[: index + 1], *lines[index:]])


# Fuzzing: whatever the bytes, an answer or a HistoryError

SEEDS = [
    rb"""{"process": 0, "type": "invoke", "f": "write", "key": "x", "value": [1, {"a": "\u00e9"}]}
{"process": 0, "type": "ok", "f": "write", "key": "x", "value": 1, "time": 12}
""",
    rb"""[{"process": 0, "type": "invoke", "f": "read"},
{"process": "nemesis", "type": "info", "f": "kill"}]""",
    rb"""[{:process 0, :type :invoke, :f :cas, :value #jepsen.independent.Tuple [1 [2N "a\n"]]} ; c
{:process 0, :type :ok, :f :cas, :value [1 #{\a -1.5M}]} #_gone]""",
    b"INFO  jepsen.util - 4\t:invoke\t:cas\t[1 2]\nINFO  jepsen.util - 4\t:info\t:cas\t:timed-out\n",
]
TOKENS = [
    b"[",
    b"]",
    b"{",
    b"}",
    b'"',
    b"\\",
    b"#_",
    b"#",
    b":",
    b"\n",
    b";",
    b"\xff",
    b"\x00",
    b"-",
    b"9" * 30,
    b",",
    b"##",
    b"#{",
    b"\xef\xbb\xbf",
    b"nil",
]


def answers(content, name, keyed, torn):
    """Read and build everything; only a HistoryError with a one-line sentence may come out."""
    try:
        history = read(content, format=name, keyed=keyed, tolerate_torn=torn)
    except HistoryError as error:
        assert "\n" not in error.message  # noqa: PT017 - most fuzzed files are refused, but not all
        assert error.line is None or 1 <= error.line <= len(content.splitlines()) + 1  # noqa: PT017 - the same
    else:
        assert len(list(history)) == len(history)
        assert sum(map(len, history.by_key().values())) == len(history)


OPTIONS = (st.sampled_from(FORMATS), st.sampled_from(["auto", "yes", "no"]), st.booleans())


@pytest.mark.costly
@settings(QUICK, max_examples=200)
@given(st.binary(max_size=200), *OPTIONS)
def test_random_bytes_never_cause_a_traceback(content, name, keyed, torn):
    answers(content, name, keyed, torn)


@settings(QUICK, max_examples=200)
@given(st.lists(st.sampled_from(TOKENS + SEEDS), max_size=12).map(b"".join), *OPTIONS)
@pytest.mark.slow
def test_random_tokens_never_cause_a_traceback(content, name, keyed, torn):
    answers(content, name, keyed, torn)


@settings(QUICK, max_examples=500)
@given(st.sampled_from(SEEDS), st.data(), *OPTIONS)
@pytest.mark.slow
def test_mutated_files_never_cause_a_traceback(content, data, name, keyed, torn):
    for _ in range(data.draw(st.integers(1, 4))):
        start = data.draw(st.integers(0, len(content)))
        end = min(len(content), start + data.draw(st.integers(0, 8)))
        content = content[:start] + data.draw(st.sampled_from([b"", *TOKENS])) + content[end:]
    answers(content, name, keyed, torn)


@pytest.mark.parametrize("content", SEEDS)
@pytest.mark.slow
def test_a_file_cut_anywhere_never_causes_a_traceback(content):
    for end in range(len(content)):
        for torn in (False, True):
            answers(content[:end], "auto", "auto", torn)
