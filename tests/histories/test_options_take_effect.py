"""Each option that says how to read a log changes what is checked, or is refused."""

import json

import pytest

import splitbrain
from splitbrain.analysis.options import CheckOptions, remember
from splitbrain.histories.readers.names import MAPPABLE
from tests.histories.test_stated_fields import native, whole

OPERATIONS = {
    "register": [("write", 5, None), ("write", 6, None), ("read", None, 6), ("read", None, 6)],
    "cas": [("write", 5, None), ("cas", [5, 6], None), ("cas", [6, 7], None), ("read", None, 7)],
    "counter": [("add", 5, None), ("add", 2, None), ("read", None, 7), ("read", None, 7)],
}
CELLS = ([3, 14, 22, 33], [True, False, False, False], ["ja", "nee", "nee", "ja"])


def log_with(cells, operations, place):
    """Return a correct log with the further field zubo, in whole operations or in entries of one type."""
    rows = list(zip(operations, cells, strict=True))
    if place == "whole":
        return whole(
            *({"op": f, "value": value, "result": read, "zubo": cell} for (f, value, read), cell in rows)
        )
    return [
        {"process": 0, "type": kind, "f": f, "value": shown, "time": 10 * number + offset}
        | ({"zubo": cell} if kind == place else {})
        for number, ((f, value, read), cell) in enumerate(rows)
        for kind, shown, offset in (("invoke", value, 1), ("ok", read or value, 5))
    ]


def decided(log, **options):
    """Return the operations that got a verdict, or None after a refusal or a question."""
    try:
        verdict = splitbrain.check(log, **options)
    except (splitbrain.HistoryError, splitbrain.UsageError):
        return None
    parts = ("process", "f", "key", "value", "result", "status", "applied", "time", "end_time")
    operations = [[getattr(operation, part) for part in parts] for operation in verdict.history]
    return None if verdict.valid == "unknown" else operations


@pytest.mark.costly
@pytest.mark.parametrize("place", ["whole", "invoke", "ok"])
@pytest.mark.parametrize(
    "model", ["register", *(pytest.param(name, marks=pytest.mark.slow) for name in ("cas", "counter"))]
)
def test_no_role_of_map_leaves_its_field_unread(model, place):
    for cells in CELLS:
        log = log_with(cells, OPERATIONS[model], place)
        without = decided(log, ignore=["zubo"])
        assert without
        assert [role for role in MAPPABLE if decided(log, map={role: "zubo"}) == without] == []


LOST = native(("write", 5, {"zubo": "ja"}), ("write", 6, {"zubo": "nee"}), ("read", 5, {}))


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"rename": {"zubo:nee": "refused"}}, "an outcome is one of"),
        ({"rename": {"nee": "fail"}}, "as in zubo:nee=fail"),
        ({"map": {"error": "zubo"}}, "unless --map outcome"),
        ({"ignore": ["value"]}, "its format says"),
    ],
)
def test_a_refusal_says_why(options, reason):
    with pytest.raises(splitbrain.UsageError, match=f"has no effect.*{reason}"):
        splitbrain.check(LOST, **options)


def test_the_error_of_a_native_entry_gets_a_meaning_as_the_refusal_advises():
    entries = native(("write", 5, {}), ("write", 6, {"type": "fail", "error": "busy"}), ("read", 6, {}))
    with pytest.raises(splitbrain.UsageError, match="unless --map outcome"):
        splitbrain.check(entries, rename={"busy": "info"})
    assert splitbrain.check(entries, rename={"busy": "info"}, map={"outcome": "error"}).valid is True


def test_what_a_folder_remembers_need_not_fit_a_file_but_what_is_typed_must(tmp_path):
    log = tmp_path / "log.jsonl"
    log.write_text("\n".join(map(json.dumps, LOST)))
    with pytest.raises(splitbrain.UsageError, match="has no effect"):
        splitbrain.check(log, rename={"nee": "fail"})
    remember(log, CheckOptions.of(None, rename={"nee": "fail"}))
    assert splitbrain.check(log).valid is False
    with pytest.raises(splitbrain.UsageError, match="--map error=zubo has no effect"):
        splitbrain.check(log, map={"error": "zubo"})


def test_a_history_that_is_read_already_takes_no_names():
    with pytest.raises(splitbrain.UsageError, match="--rename has no effect"):
        splitbrain.check(splitbrain.load_history(LOST), rename={"zubo:nee": "fail"})


@pytest.mark.parametrize(
    ("entries", "options"),
    [
        (LOST, {"rename": {"zubo:nee": "fail"}}),
        (native(("write", {"n": 5}, {}), ("read", {"n": "5"}, {})), {"numbers": "text"}),
        (native(("read", "gone", {}), ("write", 5, {}), ("read", 5, {})), {"null": "gone"}),
        (native(("read", 4, {}), ("write", 5, {}), ("read", 5, {})), {"initial": 4}),
        (native(("write", 5, {}), ("read", None, {}), ("read", 5, {})), {"nil_reads": "any"}),
        (
            native(("write", 5, {}), ("cas", [5, 6], {"type": "fail"}), ("read", 5, {})),
            {"failed_cas": "observed"},
        ),
        (
            native(
                ("write", 5, {"key": 1}), ("read", None, {"key": 2}), ("read", 5, {"key": 1}), echoes=True
            ),
            {"keyed": "no"},
        ),
    ],
)
@pytest.mark.parametrize("names", [{}, {"process": "process"}], ids=["as a history", "as a log"])
def test_the_other_options_change_a_verdict(entries, options, names):
    verdicts = [splitbrain.check(entries, map=names, **given).valid for given in ({}, options)]
    assert verdicts.count(True) == 1


@pytest.mark.parametrize("order", ["time", "clocks"])
def test_an_order_by_time_needs_time_stamps(order):
    with pytest.raises(splitbrain.HistoryError, match="time"):
        splitbrain.check(LOST, order=order)


def test_options_for_other_logs_of_the_same_recorder_are_no_mistake():
    log = whole({"op": "put", "value": 5, "old": 0}, {"op": "get", "result": 5, "old": 0})
    names = {"expected": "old", "previous": "result", "error": "failure"}
    assert splitbrain.check(log, map=names, rename={"1": "cas", "busy": "fail"}).valid is True


@pytest.mark.parametrize(
    "options", [{"map": {"error": "nade"}}, {"rename": {"nade:a": "fail"}}, {"ignore": ["nade"]}]
)
def test_a_misspelt_field_is_named(options):
    log = whole({"op": "put", "value": 5, "node": "a"}, {"op": "get", "value": 5, "node": "a"})
    assert "names nade, which the log lacks" in " ".join(splitbrain.check(log, **options).remarks)


def test_a_number_as_the_result_of_a_transaction_is_refused():
    with pytest.raises(splitbrain.UsageError):
        splitbrain.check(native(("txn", [["append", "x", 1]], {"zubo": 3})), map={"result": "zubo"})
