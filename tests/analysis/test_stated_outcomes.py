"""How a system behaved gives no field a meaning, and the further fields of a native history are notes."""

import re
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

import splitbrain
from splitbrain.histories.dialects import vocabulary
from splitbrain.histories.dialects.further_fields import NAMES, is_note
from tests.analysis.test_evidence import FORMATS, native
from tests.analysis.test_readings import rows

START = [("write", 1, 1), ("read", None, 1)]
HISTORIES = {
    "correct": ([*START, ("cas", [1, 2], [1, 2]), ("read", None, 2)], True),
    "two winners": ([*START, ("cas", [1, 3], [1, 3]), ("cas", [1, 2], [1, 2]), ("read", None, 2)], False),
    "lost write": ([*START, ("write", 2, 2), ("read", None, 1)], False),
    "lost key": ([*START, ("read", None, None), ("read", None, 1)], False),
    "lost addition": ([("add", 1, 1), ("read", None, 1), ("add", 2, 2), ("read", None, 1)], False),
    "two holders": ([(f, None, None) for f in ("acquire", "release", "release", "acquire")], False),
}
"""In each broken one, the third operation is at fault."""
HINTS = [
    each
    for each in (*vars(vocabulary).values(), *vocabulary.FLAGS.values())
    if isinstance(each, vocabulary.Hint)
]
TELLING_NAMES = sorted({name for hint in HINTS for name in (*hint.names, *hint.parts)})
names = (st.sampled_from(TELLING_NAMES) | st.text("abcxyz", min_size=1, max_size=6)).filter(is_note)
values = (
    st.booleans()
    | st.integers(0, 3)
    | st.sampled_from(["oslo", "timeout", "fail", "ok", "not_found", 200, 503])
)
marking_the_fault = st.tuples(values | st.none(), values).map(lambda two: [two[at == 2] for at in range(5)])


@pytest.mark.costly
@settings(max_examples=200)
@given(
    history=st.sampled_from(list(HISTORIES)),
    form=st.sampled_from(["jsonl", "edn", "json", "csv"]),
    fields=st.dictionaries(
        names, marking_the_fault | st.lists(values, min_size=5, max_size=5), min_size=1, max_size=3
    ),
    in_invocations=st.booleans(),
    options=st.sampled_from([{}, {"rename": {"unused": "fail"}}]),
)
@example("two winners", "edn", {"site": [None, None, "oslo", "paris", None]}, False, {})
def test_further_fields_at_most_put_a_violation_in_question(
    tmp_path_factory, history, form, fields, in_invocations, options
):
    calls, valid = HISTORIES[history]
    lines = native(*calls)
    for at, line in enumerate(lines):
        if at % 2 or in_invocations:
            line.update({name: each[at // 2] for name, each in fields.items() if each[at // 2] is not None})
    file = tmp_path_factory.getbasetemp() / "with-further-fields"
    file.write_text(FORMATS[form](lines))
    verdict = splitbrain.check(file, **options)
    if verdict.valid == "unknown" and not valid:
        assert "--ignore" in verdict.reason
        verdict = splitbrain.check(file, ignore=list(fields), **options)
    assert verdict.valid is valid


def test_the_manual_lists_the_fields_that_are_no_notes():
    page = (Path(__file__).parents[2] / "docs/reference/formats.md").read_text()
    table = page.partition("| further field |")[2].partition("\n\n")[0]
    assert re.findall(r"`(\w+)`", table) == list(NAMES)


@pytest.mark.parametrize("said", [{"status": 503}, {"status": "timeout"}, {"status": "fail"}, {"ok": False}])
def test_a_listed_field_that_contradicts_the_type_hides_no_lost_write(said):
    usual = {"status": 200, "ok": True}
    lines = native(("write", 1, 1, usual), ("write", 2, 2, usual | said), ("read", None, 1, usual))
    assert splitbrain.check(lines).valid == "unknown"
    assert splitbrain.check(lines, ignore=list(said)).valid is False


def test_two_winners_in_a_guessed_log_get_a_question():
    swaps = [("cas", new, {"old": 1, "site": site}) for new, site in ((2, "paris"), (3, "oslo"))]
    lines = rows(("put", 1), *swaps, ("get", 2))
    assert [splitbrain.check(lines, ignore=each).valid for each in ([], ["site"])] == ["unknown", False]


def test_the_sides_of_a_split_brain_are_not_taken_for_keys():
    sites = [{"site": "paris", "client": 0}, {"site": "oslo", "client": 0}]
    calls = [(op, 2 * n + at, sites[at]) for n in range(20) for op in ("put", "get") for at in (0, 1)]
    assert splitbrain.check(rows(*calls)).reason.startswith("The history would be INVALID")


def test_the_most_frequent_status_is_not_taken_for_success():
    refused = [("put", n, {"status": "shed"}) for n in range(2, 7)]
    assert splitbrain.check(rows(("put", 1), *refused, ("get", 1), status="took")).valid == "unknown"
