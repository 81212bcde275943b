"""What a run says it has tested and has left out, and that it is true."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

import splitbrain
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.checkers.workloads.sets import LOST, MISSING
from splitbrain.judging.remarks.not_tested import (
    coverage_of_faults,
    exposure,
    leader_changes,
    remarks_on_rate,
    unsent_values,
)
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.sanity_checks import sanity_checks
from splitbrain.plugins import registry
from splitbrain.report.card.tested import late_writes, not_tested_details, not_tested_rows
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.servers.idle.remarks import remarks_on_idle_time
from splitbrain.store.stored_verdict import Exposure
from splitbrain.systems.properties import NodeNote
from splitbrain.systems.system import Leader, NotePattern
from tests.judging.stories import Store, asked, ending, facts, fault, node, ns

SERVED = asked("n1 n2 n3", 0, 12)
UNSEEN = fault(7, 8, name="pause", took_effect=False)


def failed(story):
    return {sanity_check.gate for sanity_check in sanity_checks(story, {}) if not sanity_check.held} - {
        *Store.skipped_gates
    }


def test_a_pass_names_the_faults_roles_and_values_that_it_left_out():
    spec = prepare(RunOptions("kv", workload_options=("takes=int64,empty",))).spec
    coverage = coverage_of_faults(facts(SERVED, changed=[node("w1")]), unsent_values(spec))
    assert coverage["hit"] == {"kill": ["n"]}
    (row,) = not_tested_rows(coverage["not_tested"])
    assert row.text.split("; ") == ["crash-stop, wiped-disk", "kill of a w", "odd values"]
    (detail,) = not_tested_details(coverage["not_tested"])
    assert ("negative" in detail.text, "int64" in detail.text, "`takes`" in detail.text) == (
        True,
        False,
        True,
    )


def test_takes_is_advised_only_to_those_who_can_change_it():
    class Loaded(Store):
        workloads = ("load",)

    for system in (registry.find("systems", "kv").value, Loaded):
        not_tested = coverage_of_faults(facts(SERVED, system=system), ["long"])["not_tested"]
        assert [row.text for row in not_tested_details(not_tested)] == ["values of the kinds long"]


@pytest.mark.parametrize(("endpoints", "is_advised"), [({}, True), ({"n1": "redis://127.0.0.1"}, False)])
def test_skip_idle_is_not_advised_for_a_system_that_is_already_running(endpoints, is_advised):
    spec = SimpleNamespace(skip_idle=0, hosts=(), endpoints=endpoints)
    nodes = [SimpleNamespace(is_server=True)]
    outcome = SimpleNamespace(skips=(), not_skipped="", nodes=nodes, faults=(), ended=ns(30))
    late = CheckResult("recovery", False, "", "", [Violation("LIVE", "")])
    assert (
        any("--skip-idle" in remark for remark in remarks_on_idle_time(spec, outcome, [late])) == is_advised
    )


@pytest.mark.parametrize(("rate", "is_told"), [(0, False), (12, False), (24, False), (25, True)])
def test_a_rate_of_which_no_second_reached_half_gets_a_remark(rate, is_told):
    spec = prepare(RunOptions("kv", rate=rate)).spec
    remarks = remarks_on_rate(facts(SERVED), spec)
    assert ["At most 12 " in remark for remark in remarks] == [True] * is_told


@pytest.mark.costly
def test_a_run_that_passes_says_that_it_missed_its_rate(tmp_path):
    verdict = splitbrain.run(
        "kv", on="sim", faults="none", time_limit=1.5, rate=50_000, concurrency=2, seed=1, store=tmp_path
    )
    assert verdict.valid is True
    assert any("50,000" in remark for remark in verdict.remarks)


def test_nothing_is_said_if_nothing_was_left_out():
    story = facts(SERVED, faults=[fault(), fault(7, 8, name="wiped-disk"), fault(9, 10, name="crash-stop")])
    assert not not_tested_rows(coverage_of_faults(story, ())["not_tested"])


def test_a_fault_without_an_effect_has_tested_nothing():
    story = facts(SERVED, faults=[fault(took_effect=False)])
    assert coverage_of_faults(story, ())["not_tested"]["faults"] == ["crash-stop", "kill", "wiped-disk"]
    assert exposure(story)["met_a_fault"] == 0


@pytest.mark.parametrize(("began", "warnings"), [(1, 1), (19, 0)])
def test_a_pass_warns_if_few_writes_came_before_a_fault(began, warnings):
    story = facts(asked("n1", 0, 21), faults=[fault(began + 0.1, began + 0.9)])
    counts = Exposure(**exposure(story))
    assert (counts.met_a_fault, counts.writes, len(late_writes(counts))) == (4, 42, warnings)


@pytest.mark.parametrize(("leaders", "changes"), [("n1", 0), ("n1 n1 n1", 0), ("n1 n2 n2 n1", 2)])
def test_a_leader_change_needs_another_leader(leaders, changes):
    class Led(Store):
        leaders = {"n": NotePattern("elected")}

    notes = {}
    for time, name in enumerate(leaders.split()):
        notes.setdefault(name, []).append(NodeNote(name, 0, time, "elected", {}))
    assert leader_changes(facts(SERVED, system=Led), notes) == changes


@pytest.mark.parametrize(("read", "kind"), [("n2", MISSING), ("n1 n2", LOST)])
def test_one_final_read_of_one_node_shows_no_loss(read, kind):
    lost = Violation(LOST, "1 element was lost.", evidence={"lost": [7]})
    result = CheckResult(checker="set", method="", valid=False, reason=lost.summary, violations=[lost])
    worded = judge_facts(facts(asked(read, 9, 10, functions="final-read")), [result]).checks[0]
    assert (worded.valid, worded.violations[0].kind) == (False, kind)
    assert ("n2 lacks 7" in worded.reason) is (kind == MISSING)


def test_a_kill_lasts_until_its_node_is_back():
    attempts = asked("n1 n3", 0, 4), asked("n2", 6, 7, "fail"), asked("n1 n2 n3", 8, 12)
    slow_to_return = fault(5, 8, ended=ns(5.1))
    assert "attempted-during-faults" not in failed(facts(*attempts, faults=[slow_to_return]))
    assert "attempted-during-faults" in failed(facts(*attempts, faults=[fault(5, 5.1)]))


def test_a_dense_run_needs_only_some_of_its_faults_to_take_effect():
    assert "faults-took-effect" in failed(facts(SERVED, faults=[fault(), UNSEEN]))
    assert not failed(facts(SERVED, faults=[fault(), UNSEEN], has_dense_faults=True))
    assert "faults-took-effect" in failed(facts(SERVED, faults=[UNSEEN], has_dense_faults=True))


def test_a_run_that_is_only_for_safety_need_not_serve_and_says_so():
    attempts = asked("n1 n2 n3", 0, 5), asked("n1 n2 n3", 5, 60, "info")
    assert any(check.valid is False for check in judge_facts(facts(*attempts)).checks)
    judgement = judge_facts(facts(*attempts, is_safety_only=True))
    assert all(check.valid for check in judgement.checks)
    assert any("whether the system stays available" in remark for remark in judgement.remarks)


@pytest.mark.parametrize(("name", "must_serve"), [("lossy", False), ("kill", True)])
def test_a_system_need_not_serve_under_a_fault_that_is_only_implied(name, must_serve):
    class Partitioned(Store):
        tolerates = ("partition", "kill")

    attempts = asked("n1 n2 n3", 0, 5), asked("n1 n2 n3", 5, 50, "info"), asked("n1 n2 n3", 50, 70)
    story = facts(*attempts, system=Partitioned, faults=[fault(5, 50, name=name)], ending=ending(healed=50))
    assert ("served-during-faults" in failed(story)) is must_serve


def test_a_busy_machine_is_named_only_if_a_sanity_check_failed():
    busy = replace(ending(), busy="splitbrain itself did not run for 9 s")
    for faults, is_named in (([fault()], False), ([UNSEEN], True)):
        remarks = judge_facts(facts(SERVED, faults=faults, ending=busy)).remarks
        assert any(busy.busy in remark for remark in remarks) is is_named


@pytest.mark.parametrize(("is_safety_only", "weather"), [(False, ["slow"]), (True, ["lossy", "slow"])])
def test_loss_and_delay_are_not_tested_until_the_system_has_had_to_recover_from_them(is_safety_only, weather):
    story = facts(
        asked("n1 n2 n3", 0, 30),
        system=type("Partitioned", (Store,), {"tolerates": ("partition",)}),
        faults=[fault(name="lossy"), fault(7, 8, name="partition")],
        is_safety_only=is_safety_only,
    )
    assert coverage_of_faults(story, ())["not_tested"]["faults"] == weather


@pytest.mark.parametrize(("writer", "kind"), [("n2", LOST), ("n1", MISSING)])
def test_what_a_leader_lacks_is_lost_if_its_followers_refuse(writer, kind, monkeypatch):
    monkeypatch.setattr(Store, "leaders", {"leader": Leader("elected")})
    story = facts(
        asked(writer, 7, 8, functions="add"),
        asked("n2", 9, 10, functions="final-read"),
        asked("n1 n3", 9, 10, "fail", functions="final-read"),
    )
    lost = CheckResult(
        "set", valid=False, method="", reason="", violations=[Violation(LOST, "7", {"lost": [7]})]
    )
    assert judge_facts(story, [lost]).checks[0].violations[0].kind == kind


@pytest.mark.parametrize("was_asked_for", [False, True])
def test_a_fault_without_effect_stands_in_the_way_of_a_pass_only_if_it_was_asked_for(was_asked_for):
    story = facts(
        asked("n1 n2 n3", 0, 20),
        faults=[fault(name="slow-disk", took_effect=False)],
        unclaimed_faults=() if was_asked_for else ("slow-disk",),
    )
    assert ("faults-took-effect" in failed(story)) is was_asked_for
