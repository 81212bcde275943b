"""What a follow-up that passes does, and does not, say about an outage."""

import pytest

from splitbrain.judging.conclusion.summary import conclude_runs
from splitbrain.judging.conclusion.tally import Tally
from splitbrain.store.findings.outages import outage_id
from splitbrain.store.run_journals import RunResult
from tests.fixtures.results import stored


def repeated(seed, rate=60, **outage):
    """Return a run with an outage, and its follow-up, which passes."""
    shared = {"system": "db", "started": "", "seed": seed}
    return [
        RunResult(**shared, verdict="unknown", rate=rate, **{"causes": ("did-not-serve",), **outage}),
        RunResult(**shared, verdict="valid", rate=60, is_follow_up=True),
    ]


@pytest.mark.parametrize(
    ("outage", "valid"),
    [({}, "unknown"), ({"was_overloaded": True}, True), ({"causes": ("did-not-serve", "interrupted")}, True)],
)
def test_an_outage_that_nothing_explains_is_no_pass_although_its_follow_up_is(outage, valid):
    summary = conclude_runs(Tally.of(repeated(1, **outage)))
    assert (summary.valid, "had an outage that nothing explains" in summary.reason) == (valid, not outage)


@pytest.mark.parametrize(
    ("cause", "answers", "valid"),
    [
        ("set-up", 9, "unknown"),
        ("not-decided", 9, "unknown"),
        ("not-decided", 0, True),
        ("harness-error", 9, True),
    ],
)
def test_one_run_that_could_not_be_checked_is_no_pass(cause, answers, valid):
    passing = RunResult(system="db", started="", verdict="valid", outcomes={"ok": 9, "fail": 0, "info": 0})
    undecided = RunResult(
        system="db", started="", verdict="unknown", causes=(cause,), outcomes={"ok": answers}
    )
    assert conclude_runs(Tally.of([undecided, *[passing] * 9])).valid == valid


def test_a_pass_under_less_load_says_that_the_heavy_load_failed():
    assert "A heavy load failed" in conclude_runs(Tally.of(repeated(1, rate=600))).reason
    assert "heavy" not in conclude_runs(Tally.of(repeated(1))).reason


@pytest.mark.parametrize(("calmed", "others", "valid"), [(1, 0, True), (2, 5, "unknown"), (2, 50, True)])
def test_only_a_few_harsh_cases_may_need_the_usual_settings(calmed, others, valid):
    harsh = [run for seed in range(calmed) for run in repeated(seed, is_harsh=True, was_overloaded=True)]
    passing = [RunResult(system="db", started="", verdict="valid")] * others
    assert conclude_runs(Tally.of([*harsh, *passing])).valid == valid


def failed(seed, kind="LIN", *, has_outage=True, **fields):
    """Return a real run with a violation, which may have had an outage too."""
    verdict = {"valid": False, "reason": "Lost.", "violations": [{"kind": kind}]}
    verdict["context"] = {"outage": {"during": []}} if has_outage else {}
    return RunResult(system="db", started="", seed=seed, **fields).with_verdict(
        stored(verdict), "db-lin-3f9a2c"
    )


@pytest.mark.parametrize(("kind", "doubts"), [("LIN", 1), ("CRASH", 0), ("LIVE", 0)])
def test_an_outage_stays_open_beside_a_violation_that_does_not_explain_it(kind, doubts):
    assert len(conclude_runs(Tally.of([failed(1, kind)])).doubts) == doubts


def test_a_follow_up_that_has_only_the_violation_clears_the_outage():
    assert not Tally.of([failed(1), failed(1, has_outage=False, is_follow_up=True)]).open_suspicions


def test_a_property_that_raises_is_a_doubt_also_in_runs_that_failed():
    runs = [failed(seed, has_outage=False).with_doubts({"set-up": "It raised."}) for seed in range(2)]
    (doubt,) = conclude_runs(Tally.of(runs)).doubts
    assert doubt.sentence.endswith("It raised.")


@pytest.mark.parametrize(("known", "valid"), [("db", True), ("another", "unknown")])
def test_outages_that_are_marked_as_known_pass(known, valid):
    tally = Tally.of([*repeated(1), *repeated(2)])
    tally.mark_known_outages(outage_id(known).__eq__)
    assert conclude_runs(tally).valid == valid


def test_known_outages_are_no_evidence_for_a_pass():
    tally = Tally.of(repeated(1)[:1])
    tally.mark_known_outages(lambda _: True)
    assert "none passed" in conclude_runs(tally).reason
