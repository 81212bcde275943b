"""The page of formats names every field that there is, and none else."""

import re
from pathlib import Path

import pytest
from msgspec.structs import fields

from splitbrain.faults.plan import Plan, PlannedFault, Trigger, read_plan
from splitbrain.findings.nights import Night
from splitbrain.store.run_journals import Run
from splitbrain.verdict import Verdict

PAGE = (Path(__file__).parents[2] / "docs" / "formats.md").read_text()


def named(heading):
    """Return the fields in the first table below some words."""
    table = PAGE[PAGE.index(heading) :].partition("|---|---|\n")[2].partition("\n\n")[0]
    return {name for row in table.split("\n") for name in re.findall(r"`(\w+)`", row.split("|")[1])}


@pytest.mark.parametrize(
    ("heading", "kind"),
    [
        ("field of the plan", Plan),
        ("field of an entry", PlannedFault),
        ("field of `when`", Trigger),
        ("## A campaign", Run),
    ],
)
def test_every_field_is_explained(heading, kind):
    assert named(heading) == {field.encode_name for field in fields(kind)}


def test_every_field_of_a_verdict_is_explained():
    verdict = Verdict(valid=True, reason="", file="a", run="b", trace="c", error="d", context={})
    assert named("## A verdict") == verdict.to_json().keys()


def test_the_plan_on_the_page_can_be_read(tmp_path):
    (tmp_path / "plan.json").write_text(re.search(r"```json\n(.*?)```", PAGE, re.DOTALL)[1])
    assert len(read_plan(tmp_path / "plan.json").faults) == 2


def test_every_field_of_a_night_is_explained():
    assert named("field of a night") == {field.name for field in fields(Night)} - {"version"}
