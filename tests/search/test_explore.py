"""Campaigns: what counts, when they end, and what they may claim."""

from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest

from splitbrain.judging.conclusion.tally import Undecided
from splitbrain.search.explore import explore, search_task
from splitbrain.search.extent import LEAST_RUNS
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits, Vocabulary
from splitbrain.search.tally import SearchResult
from splitbrain.search.task import Task, repeats, summarise
from splitbrain.search.verdict import judge, verdict_of
from splitbrain.simulation.simulate import simulate
from splitbrain.store.findings.known import known_findings
from splitbrain.store.findings.marks import change_remark
from splitbrain.store.run_journals import RunResult
from tests.fixtures.results import printed

DOUBTFUL, UNFAITHFUL = (
    Path(__file__).parents[1] / f"simulation/{name}.py" for name in ("doubtful", "unfaithful")
)


@pytest.fixture(scope="module")
def kv():
    return search_task("kv", (), Limits(), sample=4)


@pytest.fixture(scope="module")
def broken():
    return search_task("kv", ("ack-before-sync",), Limits(), sample=4)


@pytest.mark.slow
def test_a_campaign_runs_the_seeds_that_it_was_given(kv):
    met = []
    campaign = explore(kv, first=100, seeds=12, progress=lambda tally: met.append(tally.runs))
    assert met == list(range(1, 13))
    assert (campaign.first, campaign.runs) == (100, 12)
    assert campaign.virtual > 12 * 10**9
    assert campaign.steps > 0
    assert campaign.coverage.runs == 3


def failed(seed, **broken):
    return RunResult(
        system="kv", started="", seed=seed, verdict="invalid", kinds=tuple(broken), broken=broken
    )


def test_a_search_for_a_seeded_bug_goes_on_past_what_doesn_t_detect_it(broken, monkeypatch):
    runs = [failed(0, LIVE="nobody was served"), failed(1, LIN="a write was lost"), failed(2, LIN="again")]
    monkeypatch.setattr(Task, "prepare", lambda _: runs.__getitem__)
    assert explore(broken, seeds=3).findings == runs[:2]


@pytest.mark.costly
def test_it_ends_at_the_first_violation(broken):
    campaign = explore(broken, seeds=300)
    (found,) = campaign.findings
    assert campaign.runs == found.seed + 1 < 300
    assert found.kinds == ("LIN",)
    runs = "1 run" if campaign.runs == 1 else f"{campaign.runs} runs"
    assert judge(campaign) == (False, f"1 of {runs} violated a property: LIN (not linearizable).")


@pytest.mark.slow
def test_it_goes_on_if_it_is_to(broken):
    campaign = explore(broken, seeds=60, keep_going=True)
    assert campaign.runs == 60
    assert len(campaign.findings) > 1
    assert [each.seed for each in campaign.findings] == sorted(each.seed for each in campaign.findings)
    (grouped,) = printed(verdict_of(campaign, {campaign.findings[0].seed: "found.json"}))["violations"]
    assert grouped["runs"] == len(campaign.findings)
    assert grouped["seeds"][0] == campaign.findings[0].seed
    assert grouped["replay"] == "splitbrain replay found.json"


@pytest.mark.slow
def test_the_same_seeds_of_the_sane_system_show_nothing(kv):
    campaign = explore(kv, seeds=LEAST_RUNS)
    assert campaign.runs == LEAST_RUNS
    assert not campaign.findings
    assert judge(campaign) == (True, f"No violation in {LEAST_RUNS} runs.")
    assert judge(replace(campaign, runs=LEAST_RUNS - 1))[0] == "unknown"


@pytest.mark.costly
def test_a_few_runs_prove_nothing(kv):
    valid, reason = judge(explore(kv, seeds=5))
    assert valid == "unknown"
    assert reason.startswith("No violation in 5 runs, which are too few")


def test_a_seeded_bug_that_was_not_found_is_no_pass(broken):
    campaign = SearchResult(broken, 0, runs=10_000, milestones={"write": 10_000})
    valid, reason = judge(campaign)
    assert valid == "unknown"
    assert "The seeded bug ack-before-sync was not found in 10000 runs" in reason


def test_a_run_that_broke_several_promises_counts_under_each(broken):
    both = failed(3, LIN="a stale read", CRASH="n1 ended")
    campaign = SearchResult(broken, 0, runs=9, findings=[both, failed(5, CRASH="n2 ended")])
    rows = {each["kind"]: each for each in printed(verdict_of(campaign, {}))["violations"]}
    assert {kind: row["runs"] for kind, row in rows.items()} == {"LIN": 1, "CRASH": 2}
    assert rows["LIN"]["summary"] == "a stale read"
    assert rows["CRASH"]["summary"] == "n1 ended"
    assert judge(campaign) == (
        False,
        "2 of 9 runs violated a property: LIN (not linearizable), CRASH (a node exited unexpectedly).",
    )


def test_runs_that_decided_nothing_are_named(kv):
    campaign = SearchResult(
        kv,
        0,
        runs=200,
        undecided={
            7: Undecided("out of time", ("not-decided",)),
            9: Undecided("out of memory", ("not-decided",)),
        },
    )
    undecided = printed(verdict_of(campaign, {7: "kept.json"}))["undecided"]
    assert undecided["runs"] == 2
    assert undecided["seeds"][0] == {"seed": 7, "reason": "out of time", "file": "kept.json"}


@pytest.mark.slow
def test_a_system_whose_runs_differ_elsewhere_is_not_searched():
    task = Task(f"{UNFAITHFUL}:UnfaithfulSystem", ("module",), Limits(), Vocabulary(), sample=0)
    divergence = repeats(task, 1)
    assert "`VALUES` is changed at unfaithful.py line" in divergence.hint
    valid, reason = judge(SearchResult(task, 1, divergence=divergence.sentence()))
    assert valid == "unknown"
    assert reason.startswith("Runs can't be repeated")


@pytest.mark.costly
def test_a_violation_that_does_not_come_back_detects_nobody():
    task = Task(f"{DOUBTFUL}:ForgetfulSystem", (), Limits(), Vocabulary(), sample=0)
    campaign = explore(task, seeds=4)
    assert not campaign.findings
    assert campaign.unrepeated
    valid, reason = judge(campaign)
    assert valid == "unknown"
    assert "not deterministic" in reason


@pytest.mark.costly
def test_a_campaign_that_missed_a_milestone_is_no_pass():
    task = Task(f"{DOUBTFUL}:DreamingSystem", (), Limits(), Vocabulary(), sample=0)
    campaign = explore(task, seeds=4)
    assert campaign.milestones["write"] == 4
    assert judge(replace(campaign, runs=LEAST_RUNS)) == ("unknown", "No run saw an eclipse.")


@pytest.mark.costly
def test_one_that_the_user_restricted_may_miss_it():
    task = Task(f"{DOUBTFUL}:DreamingSystem", (), Limits(faults=("kill",)), Vocabulary(), sample=0)
    campaign = explore(task, seeds=4)
    assert campaign.missed == ("eclipse",)
    assert judge(replace(campaign, runs=LEAST_RUNS))[0] is True


@pytest.mark.costly
def test_a_subclass_with_fewer_faults_may_miss_an_inherited_one_and_its_pass_says_so():
    task = Task(f"{DOUBTFUL}:KeepsItsPowerSystem", (), Limits(), Vocabulary(), sample=0)
    verdict = verdict_of(replace(explore(task, seeds=4), runs=LEAST_RUNS), {})
    assert (verdict.valid, "No run saw a torn record." in verdict.reason) == (True, True)


@pytest.mark.costly
def test_a_built_in_system_may_not_miss_it():
    campaign = explore(Task("kv", (), Limits(), Vocabulary(), sample=0), seeds=4)
    missing = replace(campaign, runs=LEAST_RUNS, milestones={"torn record": 0})
    assert judge(missing) == ("unknown", "No run saw a torn record.")


@pytest.mark.costly
def test_an_interrupt_ends_it_with_what_there_is(kv):
    def interrupt(tally):
        if tally.runs == 5:
            raise KeyboardInterrupt

    campaign = explore(kv, seeds=100, progress=interrupt)
    assert campaign.runs == 5
    assert campaign.interrupted
    assert judge(campaign)[0] == "unknown"


@pytest.mark.costly
def test_overtime_lasts_only_until_there_are_enough_runs(kv, monkeypatch):
    monkeypatch.setattr("splitbrain.search.explore.LEAST_RUNS", 5)
    assert explore(kv, seconds=0.001, overtime=200).runs == 5
    assert explore(kv, seconds=200, ends_by=0.0).runs == 1  # the pilot runs have used up the time


def test_it_ends_when_its_time_is_up(kv):
    campaign = explore(kv, seconds=1e-9)
    assert campaign.runs == 1


@pytest.mark.parametrize("fault", ["kill@participant", "partition@coordinator/participant"])
@pytest.mark.slow
def test_a_fault_with_an_aim_hits_nothing_else(fault):
    task = search_task("two-phase-commit", (), Limits(faults=(fault,)), sample=0)
    space = task.space()
    hit = set()
    for seed in range(20):
        case = draw(space, seed)
        assert case.faults <= {fault.partition("@")[0]}
        assert not case.crash_points
        roles = {member.name: member.role for member in case.members}
        for record in simulate(case, space.resolve(case)).records:
            hit |= {roles[node] for node in record.silent}
            hit |= {"/".join(sorted(map(roles.get, link))) for link in record.impaired}
    assert hit == {fault.partition("@")[2]}
    assert "fault model" not in printed(verdict_of(explore(task, seeds=3), {}))["reason"]


def test_a_crash_is_a_violation_even_if_it_does_not_come_back():
    valid, reason = judge(explore(Task(f"{DOUBTFUL}:CrashingOnceSystem", (), Limits(), sample=0), seeds=1))
    assert valid is False
    assert "crashed with seed 0, though not when that run was repeated" in reason


@pytest.mark.costly
def test_an_error_of_ours_costs_a_search_one_run(kv, monkeypatch):
    def broken(space, case, *arguments, **options):
        return 1 / 0 if case.seed == 1 else summarise(space, case, *arguments, **options)

    monkeypatch.setattr("splitbrain.search.task.summarise", broken)
    search = explore(kv, seeds=3)
    assert (search.runs, list(search.undecided)) == (3, [1])
    assert "ZeroDivisionError" in search.undecided[1].reason


@pytest.mark.costly
@pytest.mark.parametrize(("until", "goes_on"), [(date.max, True), (date(2020, 1, 1), False)])
def test_a_search_goes_on_past_a_finding_while_it_is_known_and_lists_it_apart(tmp_path, until, goes_on):
    volatile = Path(__file__).parents[2] / "docs/examples/volatile.py"
    task = Task(f"{volatile}:Volatile", (), Limits(faults=("kill",)), sample=0)
    first = explore(task, seeds=20)
    (name,) = first.findings[0].findings
    change_remark(tmp_path, name, known_until=until)
    verdict = printed(verdict_of(explore(task, seeds=first.runs + 1, is_known=known_findings(tmp_path)), {}))
    assert (verdict["valid"], verdict["runs"]) == (False, first.runs + goes_on)
    assert [known["finding"] for known in verdict["known"]] == [name] * goes_on
