"""The rules together: workers, faults that hit nothing, what is said, and the causes of UNKNOWN."""

import pickle

import pytest

from splitbrain.backends.incarnations import KILL
from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.judging.conclusion.doubts import doubts_about
from splitbrain.judging.conclusion.tally import Tally, Undecided
from splitbrain.judging.remarks.not_tested import coverage_of_faults
from splitbrain.judging.rules.attempts import FOREVER, Attempt, Attempts, Track
from splitbrain.judging.rules.hits import misses
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.store.run_journals import RunResult
from splitbrain.verdict import conclude
from tests.judging.excused import judge_workers
from tests.judging.stories import (
    CONFLICT,
    ROT,
    WIPE,
    asked,
    ending,
    facts,
    fault,
    incarnation,
    killed,
    node,
    ns,
    outcome,
    worker,
)

SOUND = asked("n1 n2 n3", 0, 30)
DRAIN = {"job_timeout": ns(20), "ending": ending(final=10)}


def verdict(story, *checked, **more):
    judgement = judge_facts(story, checked, **more)
    return conclude(judgement.checks, gates=judgement.gates, remarks=judgement.remarks, run="story")


def failed_sanity_checks(story):
    return {
        sanity_check.gate: sanity_check.observed
        for sanity_check in verdict(story).gates
        if not sanity_check.held
    }


def test_a_sound_run_passes_without_a_remark():
    passed = verdict(facts(SOUND))
    assert (passed.valid, passed.remarks, passed.causes) == (True, [], ())


def test_a_pass_names_a_rare_kind_of_operation_that_met_no_fault():
    writes = asked("n1 n2 n3", 0, 2, functions="write"), asked("n1 n2 n3", 28, 30, functions="write")
    story = facts(asked("n1 n2 n3", 0, 30, functions="read"), *writes)
    assert verdict(story, interrupted=True).remarks == []
    passed = verdict(story)
    assert passed.valid is True
    assert passed.remarks == [
        (
            "Some kinds of operation were not tested under every fault: no write was tried during the kill "
            "at 5.0 s. To test them, raise --rate and --concurrency."
        )
    ]


@pytest.mark.parametrize(("error", "is_excused"), [(CONFLICT, True), ("refused", False)])
def test_a_conflict_excuses_a_rare_kind_that_never_succeeded_and_a_refusal_does_not(error, is_excused):
    cas = asked("n1", 1, 1.5, "fail", functions="cas", error=error)
    story = facts(asked("n1 n2 n3", 0, 30), cas, functions=("read", "write", "cas"))
    assert set(failed_sanity_checks(story)) == (set() if is_excused else {"operations-completed"})


@pytest.mark.parametrize(
    ("attempts", "functions", "passes"),
    [
        (
            asked("n1 n2 n3", 0, 30, functions="read") + asked("n1", 1, 1.5, "fail", "write", error=CONFLICT),
            ("read", "write"),
            False,
        ),
        (asked("n1 n2 n3", 0, 30, functions="txn", only_reads=True), ("txn",), False),
        (asked("n1 n2 n3", 0, 30, functions="read"), ("read",), True),
    ],
)
def test_a_run_without_a_successful_write_passes_only_if_its_workload_has_none(attempts, functions, passes):
    assert (
        "operations-completed" not in failed_sanity_checks(facts(attempts, functions=functions))
    ) is passes


def test_final_operations_that_were_cut_short_are_no_pass():
    assert failed_sanity_checks(facts(SOUND, ending=ending(cut="too slow"))) == {
        "final-phase-completed": "too slow"
    }


def test_a_kind_of_fault_that_never_had_its_turn_is_no_pass():
    assert verdict(facts(SOUND, ending=ending(left_out=("pause",)))).causes == ("tested-too-little",)


def test_a_crash_is_one_finding_and_not_an_outage_too():
    story = facts(
        SOUND, asked("n1 n2 n3", 30, 60, "fail"), changed=[worker(incarnation(-1, 30), incarnation(59))]
    )
    assert [(check.checker, check.valid) for check in verdict(story).checks] == [("crash", False)]


def test_an_interrupted_run_blames_nobody_for_what_it_did_not_wait_for():
    story = facts(SOUND, asked("n2", 30, 70, "fail"), changed=[worker(incarnation(69))])
    assert [check.valid for check in verdict(story).checks] == ["unknown", False]
    assert [check.valid for check in verdict(story, interrupted=True).checks] == [True, "unknown"]


def test_a_failed_set_up_is_said_before_what_follows_from_it():
    nodes = [
        node("n1", incarnation(-1, 0.2, error="killed")),
        worker(incarnation(-1, 0.5)),
        worker(incarnation(29), name="w2"),
    ]
    assert verdict(facts(SOUND, changed=nodes)).causes == ("never-came-up",)


def test_standbys_do_not_count_against_availability_but_are_named():
    passed = verdict(facts(asked("n1", 0, 30), asked("n2 n3", 0, 30, "fail")))
    assert passed.valid is True
    assert passed.remarks == [
        "Not tested: n2 and n3 never served a request, as is normal only for a standby.",
        (
            "Some operations failed when the system should have been available, but that is no violation: "
            "160 went to a node that seems to be a standby, since others served."
        ),
    ]


def test_no_service_is_claimed_while_too_many_nodes_have_stopped_on_their_disks():
    def story(*later):
        nodes = [node(name, killed(), incarnation(5.5, 6, up=False), *later) for name in ("n1", "n2")]
        faults = [fault(node=name, action=WIPE) for name in ("n1", "n2")]
        return facts(asked("n1 n2 n3", 0, 5), asked("n1 n2 n3", 5, 30, "fail"), changed=nodes, faults=faults)

    assert failed_sanity_checks(story()) == {}
    assert "served-after-faults" in failed_sanity_checks(story(incarnation(10)))


def test_what_no_fault_hit_and_no_client_asked_is_said():
    others = [worker(), node("d1"), node("m1", incarnation(-2, -1, finished=True), up_when="finished")]
    story = facts(
        asked("n1 n2", 0, 30), changed=others, faults=[fault(), fault(7, 8, "d1", took_effect=False)]
    )
    assert verdict(story).remarks[1:] == [
        "Not tested: no client asked n3 for anything at the end of the run."
    ]
    assert coverage_of_faults(story, ())["not_tested"]["roles"] == {"kill": ["d", "w"]}
    assert not coverage_of_faults(facts(SOUND, changed=[worker()], faults=[]), ())["not_tested"]["roles"]


def test_kills_of_a_worker_that_was_still_starting_test_nothing():
    def story(*jobs):
        restarted = worker(killed(), incarnation(6, 9, asked=KILL), incarnation(10))
        return facts(
            SOUND, changed=[restarted], jobs={"w1": jobs}, faults=[fault(5, 6, "w1"), fault(9, 10, "w1")]
        )

    assert failed_sanity_checks(story(20))["faults-took-effect"]["missing"].keys() == {"kill-5", "kill-9"}
    assert verdict(story(4, 20)).valid is True
    assert (
        "kill-9 tested nothing, although other faults of its kind did: w1 had not been working when it came."
        in verdict(story(4, 20)).remarks
    )
    assert misses(story(5, 8)) == {}


def test_a_fault_that_leaves_a_worker_running_may_meet_its_first_job():
    def missed(job, **more):
        return misses(facts(changed=[worker()], jobs={"w1": [job]}, faults=[fault(node="w1", **more)]))

    assert (bool(missed(5.5)), bool(missed(5.5, silent=())), bool(missed(7, silent=()))) == (
        True,
        False,
        True,
    )


@pytest.mark.parametrize(
    ("record", "first_service", "is_hit"),
    [
        (worker(incarnation(3)), 0, True),
        (worker(incarnation(3.1)), 0, False),
        (worker(incarnation(0, 1, restarts=True), incarnation(4)), 0, False),
        (worker(incarnation(-1, 4, finished=True)), 0, False),
        (worker(incarnation(-1, 9, finished=True)), 0, True),
        (node("w1"), 4.5, True),
        (node("w1"), 5, False),
        (node("w1", protocol="steps"), 5, True),
    ],
)
def test_a_fault_counts_only_if_its_node_was_working(record, first_service, is_hit):
    story = facts(asked("n1", first_service, 9), changed=[record], faults=[fault(node="w1")])
    assert (not misses(story)) is is_hit


def test_a_miss_is_found_after_a_fault_that_never_began_but_not_among_strikes_at_messages():
    early = {"changed": [worker(incarnation(4))], "faults": [fault(None, None), fault(node="w1")]}
    assert list(misses(facts(**early))) == ["kill-5"]
    assert misses(facts(**early, strikes_messages=True)) == {}


def test_the_sanity_checks_count_aborts_and_name_a_silence_once_for_all_kinds():
    aborts = asked("n1", 20, 25, "fail", error=CONFLICT)
    gates = {sanity_check.gate: sanity_check.observed for sanity_check in verdict(facts(SOUND, aborts)).gates}
    assert gates["served-while-healthy"]["aborted"] == len(aborts)
    silent = failed_sanity_checks(facts(asked("n1", 0, 5), asked("n1", 5, 15, "fail")))
    assert silent["served-after-faults"]["missing"] == {"kill-5": ["any operation"]}


@pytest.mark.parametrize(
    ("jobs", "now", "expected"),
    [
        ({"w1": [1, 10], "w2": [1, 11]}, 30, ""),
        ({"w1": [1], "w2": [11]}, 30, ""),  # a standby has taken over
        ({"w1": [1], "w2": [1, *[10] * 32]}, 30, "IDLE"),
        ({"w1": [1], "w2": [1]}, 30, "IDLE"),  # worse, and so no milder
        ({"w1": [1], "w2": [1, *[11] * 31]}, 30, "did-not-serve"),
        ({"w1": [1], "w2": [1]}, 29, "did-not-serve"),
    ],
)
def test_each_worker_has_to_take_jobs_again(jobs, now, expected):
    assert outcome(judge_workers(facts(SOUND, jobs=jobs, now=now, **DRAIN))) == expected


def test_an_idle_worker_is_named_once_and_only_if_there_were_jobs():
    story = facts(SOUND, jobs={"w1": [1, 2]}, **DRAIN)
    assert (
        verdict(story).reason
        == "w1 finished no job after 2.0 s. In the 20.0 s after the faults, other workers finished 0."
    )
    assert not verdict(story, CheckResult("workers-recover", "unknown", "notes", "")).violations
    assert outcome(judge_workers(facts(jobs={"w1": [1]}, **DRAIN))) == "did-not-serve"


def test_the_jobs_of_other_workers_count_from_the_start_of_the_drain():
    (doubt,) = judge_workers(facts(SOUND, jobs={"w1": [1, 2, 3, 4], "w2": [1, 9, 10, 11]}, **DRAIN))
    assert doubt.sentence.startswith("w1 finished no job after 4.0 s.")
    assert "other workers finished 2." in doubt.sentence


def test_a_starved_machine_excuses_a_late_job_and_no_wrong_answer():
    def with_broken(checker, starved):
        check = CheckResult(
            checker, valid=False, method="", reason="", violations=[Violation("LOST", "Gone.")]
        )
        return verdict(facts(SOUND, ending=ending(starved=starved)), check)

    assert with_broken("jobs-end", "no core").causes == ("busy-machine",)
    assert with_broken("jobs-end", "").valid is with_broken("linearizable", "no core").valid is False


@pytest.mark.parametrize(
    ("causes", "passes"),
    [
        ([("harness-error",)], True),
        ([("set-up",), ("set-up", "harness-error")], False),
        ([("tested-too-little",), ("tested-too-little",), ("not-decided",), ("not-decided",)], True),
    ],
)
def test_a_search_does_not_pass_while_a_suspicious_cause_recurs_whatever_its_words(causes, passes):
    undecided = {seed: Undecided("the machine was starved", own) for seed, own in enumerate(causes)}
    assert (not list(doubts_about(Tally(runs=20, undecided=undecided)))) is passes


@pytest.mark.parametrize(
    ("sanity_check", "suspicious"), [("protocol-moved", ()), ("faults-ended", ("did-not-serve",))]
)
def test_the_journal_of_an_earlier_release_has_its_causes_in_words(sanity_check, suspicious):
    run = RunResult(
        system="kv", started="", reason=f"2 of 13 sanity checks failed (triggers-fired, {sanity_check})."
    )
    assert Undecided.of(run).suspicious == suspicious


def test_success_counts_only_from_invocation_to_completion_within_the_span():
    spans = [(0, 10, "ok"), (12, FOREVER, "info"), (25, 28, "ok"), (20, 40, "ok")]
    track = Track(
        Attempt(node="n1", f="read", invoked=start, ended=end, status=how) for start, end, how in spans
    )
    assert [track.succeeded_during(*span) for span in ((0, 10), (1, 24), (18, 30), (26, 99))] == [1, 0, 1, 0]
    assert [track.open_during(*span) for span in ((1, 5), (11, 11), (50, 60))] == [1, 0, 1]


def test_service_has_stopped_where_a_node_that_served_now_refuses():
    served = asked("n1", 0, 5)
    refused = asked("n1", 5, 9, "fail")
    stories = ([*served, *refused], served, refused, SOUND)
    assert [Attempts(story).has_lapsed(ns(7)) for story in stories] == [True, False, False, False]


def test_a_wrong_answer_does_not_hide_an_outage_as_a_crash_does():
    wrong = [CheckResult(name, False, "", "", [Violation("LIN", "Stale.")]) for name in ("bank", "set")]
    checks = verdict(facts(SOUND, asked("n2", 30, 70, "fail")), *wrong).checks
    assert [check.checker for check in checks if not check.valid] == ["bank", "set", "recovery"]


def test_damage_excuses_a_late_job_only_if_none_has_ended_since():
    def causes(*ends):
        lost = CheckResult("jobs-end", False, "", "", [Violation("LOST", "Gone.")])
        story = facts(SOUND, jobs={"w1": ends}, faults=[fault(name="bit-rot", action=ROT)])
        return verdict(story, lost).causes

    assert (causes(1, 2, 3), causes(1, 2, 7)) == (("beyond-fault-model",), ())


def test_a_standby_that_has_taken_over_is_not_named_among_the_idle_workers():
    (doubt,) = judge_workers(facts(SOUND, jobs={"w1": [1], "w2": [1], "w3": [11]}, **DRAIN))
    assert doubt.sentence.startswith("w1 and w2 finished no job")


def test_a_verdict_does_not_vouch_for_children_that_it_could_not_see():
    master = node("n2")
    master.has_hidden_children = True
    judgement = judge_facts(facts(asked("n1 n2 n3", 0, 12), changed=[master]))
    assert "crash" not in [check.checker for check in judgement.checks]
    assert judgement.remarks[0].startswith("Not tested: whether a child process of n2 crashed.")


def test_a_node_is_missing_from_the_start_of_an_injection_that_takes_long():
    attempts = asked("n1 n2 n3", 0, 5), asked("n1 n2 n3", 5, 15, "fail"), asked("n1 n2 n3", 15, 30)
    faults = [fault(5, 15, "n1"), fault(15, 16, "n2", "membership")]

    def holds(injected):
        gates = judge_facts(facts(*attempts, faults=faults, injected={"membership-15": ns(injected)})).gates
        return next(
            sanity_check.held for sanity_check in gates if sanity_check.gate == "served-during-faults"
        )

    assert (holds(injected=6), holds(injected=15)) == (True, False)


def test_an_undecided_check_from_another_process_gives_its_reason():
    undecided = CheckResult("linearizable", "unknown", "none", "The time ran out.")
    assert conclude([pickle.loads(pickle.dumps(undecided))]).reason == "The time ran out."
