"""What a follow-up that passes does, and does not, say about an outage."""

import pytest

from splitbrain.conclusion.summary import conclude_runs
from splitbrain.conclusion.tally import Tally
from splitbrain.store.run_journals import RunResult


def repeated(seed, rate=60, **outage):
    """Return a run with an outage, and its follow-up, which passes."""
    shared = {"system": "db", "started": "", "seed": seed}
    return [
        RunResult(**shared, verdict="unknown", rate=rate, **{"causes": ("did-not-serve",), **outage}),
        RunResult(**shared, verdict="valid", rate=60, is_follow_up=True),
    ]


@pytest.mark.parametrize(
    ("second", "valid"),
    [({}, "unknown"), ({"was_overloaded": True}, True), ({"causes": ("did-not-serve", "interrupted")}, True)],
)
def test_an_outage_that_nothing_explains_is_named_and_a_second_one_is_no_pass(second, valid):
    summary = conclude_runs(Tally.of([*repeated(1), *repeated(2, **second)]))
    assert (summary.valid, "had an outage that nothing explains" in summary.reason) == (valid, True)


def test_a_pass_under_less_load_says_that_the_heavy_load_failed():
    assert "A heavy load failed" in conclude_runs(Tally.of(repeated(1, rate=600))).reason
    assert "heavy" not in conclude_runs(Tally.of(repeated(1))).reason


@pytest.mark.parametrize(("calmed", "others", "valid"), [(1, 0, True), (2, 5, "unknown"), (2, 50, True)])
def test_only_a_few_harsh_cases_may_need_the_usual_settings(calmed, others, valid):
    harsh = [run for seed in range(calmed) for run in repeated(seed, is_harsh=True, was_overloaded=True)]
    passing = [RunResult(system="db", started="", verdict="valid")] * others
    assert conclude_runs(Tally.of([*harsh, *passing])).valid == valid
