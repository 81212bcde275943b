"""The faults that a failure needs are part of its finding."""

from datetime import UTC, datetime
from pathlib import Path

import pytest

from splitbrain.faults.plan import PlannedFault
from splitbrain.findings.catalog import look_up
from splitbrain.findings.fingerprint import parts_of
from splitbrain.replay.file import read_replay
from splitbrain.runner.resolve import resolve
from splitbrain.search.needs import finding_of, needs_of
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.edits import with_faults
from splitbrain.simulation.simulate import simulate
from splitbrain.simulation.stored_run import keep_case

REPLAYS = Path(__file__).parents[1] / "replays"


def run(case):
    resolved = resolve(case)
    outcome = simulate(case, resolved)
    return case, resolved, outcome, assess(resolved, outcome)


def case_of(name):
    return read_replay(REPLAYS / f"{name}.json").case


def test_two_bugs_with_one_symptom_are_told_apart_by_what_they_need():
    one, other = (
        finding_of(*run(case_of(f"clock-{each}"))) for each in ("clock-runs-back", "reserved-in-memory")
    )
    symptom = parts_of(one)[0]
    assert (one, other) == (f"{symptom}-none", f"{symptom}-crash")


def test_a_fault_that_is_on_by_chance_is_left_out():
    case = case_of("kv-ack-before-sync")
    skew = PlannedFault(id="skew", fault="clock-jump", at=0.0, lasts=case.plan.duration, target=("n1",))
    case, resolved, outcome, assessment = run(with_faults(case, [*case.plan.faults, skew]))
    assert any(each.id == "skew" and each.took_effect for each in outcome.records)
    assert needs_of(case, resolved, outcome, assessment) == "crash"


def test_a_crash_that_was_over_before_the_failing_read_began_is_needed():
    assert needs_of(*run(case_of("two-phase-commit-decision-not-logged"))) == "crash"


def test_a_crash_is_known_by_its_code_alone():
    assert needs_of(*run(case_of("kv-dies-of-garbage"))) == ""


def test_a_kept_run_has_the_same_finding_in_the_store(tmp_path):
    case, now = case_of("kv-ack-before-sync"), datetime(2026, 12, 24, tzinfo=UTC)
    keep_case(case, tmp_path, now)
    assert look_up(tmp_path, "lin", now).id == finding_of(*run(case))


@pytest.mark.parametrize(
    "finding", ["raft-lc-3f9a2c", "raft-lc-3f9a2c-2", "raft-lc-3f9a2c-crash-2", "kv-crash-3f9a2c"]
)
def test_other_ids_are_no_variants(finding):
    assert parts_of(finding) == (finding, "")
