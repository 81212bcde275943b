"""The page of formats names only fields that exist, and the manual's files can be read."""

import re
from pathlib import Path

import pytest
from msgspec.structs import fields

from splitbrain.campaign import plan as campaigns
from splitbrain.campaign import plan_reader
from splitbrain.checkers.result import CheckResult, Offer
from splitbrain.faults.plan import Plan, PlannedFault, Trigger, read_plan
from splitbrain.steps import MORE_LOAD
from splitbrain.verdict import Aside, Verdict

DOCS = Path(__file__).parents[2] / "docs"
PAGE = (DOCS / "reference" / "formats.md").read_text()


def named(heading):
    """Return the fields in the first table below some words."""
    table = PAGE[PAGE.index(heading) :].partition("|---|---|\n")[2].partition("\n\n")[0]
    return {name for row in table.split("\n") for name in re.findall(r"`([\w-]+)`", row.split("|")[1])}


@pytest.mark.parametrize(
    ("heading", "kind"),
    [
        ("field of the plan", Plan),
        ("field of a fault", PlannedFault),
        ("field of `when`", Trigger),
        ("## A campaign file", campaigns.CampaignPlan),
        ("Each `[[tests]]` table", campaigns.Entry),
    ],
)
def test_every_field_on_the_page_exists(heading, kind):
    assert set() < named(heading) <= {field.encode_name for field in fields(kind)}


def test_every_field_of_a_verdict_on_the_page_exists():
    question = CheckResult("", "unknown", "", "", offers=[Offer("If so", "--ignore f")])
    verdict = Verdict(
        checks=[question],
        valid=True,
        reason="",
        file="a",
        run="b",
        trace="c",
        error="d",
        steps=[MORE_LOAD],
        context={},
        remarks=[Aside("e")],
    )
    assert set() < named("## A verdict") <= verdict.to_json().keys()


def test_the_plan_on_the_page_can_be_read(tmp_path):
    (tmp_path / "plan.json").write_text(re.search(r"```json\n(.*?)```", PAGE, re.DOTALL)[1])
    assert len(read_plan(tmp_path / "plan.json").faults) == 2


def test_the_campaign_of_the_manual_can_be_carried_out(tmp_path):
    night = re.search(r"```toml\n(.*?)```", (DOCS / "ci.md").read_text(), re.DOTALL)[1]
    (tmp_path / "night.toml").write_text(night + re.search(r"\[\[known\]\]\n[^`]*", PAGE)[0])
    _, tests = plan_reader.read_plan(tmp_path / "night.toml")
    assert len([test for test in tests if not test.canary]) == 5
