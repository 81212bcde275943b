"""What the catalog says of each sanity check is what the check does.

Each function quotes a sentence, and returns the checks of two runs. The first only just fits the sentence,
and has to pass. The second is a counter-example, and has to fail.
"""

import pytest
from msgspec.structs import replace

from splitbrain.checkers.result import CheckResult
from splitbrain.faults.plan import Plan
from splitbrain.faults.trials import Trial, TrialCall
from splitbrain.histories import build_history
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.keys import final_reads_answered
from splitbrain.judging.soundness import sanity_checks_of_run
from splitbrain.maelstrom.measurements import replies
from splitbrain.maelstrom.workloads import Echo
from splitbrain.sanity_checks import SANITY_CHECKS
from splitbrain.spec.record import Outcome, RunRecord, damage, describe
from splitbrain.store.directory import RunDirectory
from splitbrain.sweep.trials.log import TrialLog, TrialRecord, write_trials
from splitbrain.sweep.trials.verdict import gates_for_trials
from tests.judging import stories
from tests.judging.test_sanity_checks import NOTES, gates, operations, record, silent_between
from tests.simulation.failing_cases import spec

EXAMPLES = {}
NEVER_BEGAN = {"began": None, "ended": None, "cleared": None, "took_effect": False, "has_ended": None}


def says(name, sentence):
    def register(examples):
        EXAMPLES[f"{name}: {examples.__name__}"] = name, sentence, examples
        return examples

    return register


def of(**arguments):
    return gates(**arguments).values()


def of_run(results=(), bugs=(), damaged=(), **outcome):
    case = spec("kv", 1, "register", 1, Plan(1, 1.0, 0.0), bugs=bugs)
    stored = RunRecord(started="", spec=case, model="register", outcome=Outcome(ended=1, **outcome))
    return sanity_checks_of_run(list(damaged), stored, stored.outcome, results, "")


COMPLETED = (
    "each kind of operation that was tried succeeded, bad luck aside, and a write did if the workload has any"
)


@says("operations-completed", COMPLETED)
def one_cas_during_a_kill_or_many(_):
    def all_time_out(kinds):
        return of(history=operations(kinds=kinds, outcome=lambda f, _at: "info" if f == "cas" else "ok"))

    once = ["read", "write"] * 80
    once[50] = "cas"
    return all_time_out(once), all_time_out(("read", "write", "cas"))


@says("operations-completed", COMPLETED)
def no_cas_or_no_write_at_all(_):
    return of(history=operations(kinds=("read", "write"))), of(history=operations(kinds=("read",)))


@says("operations-overlapped", "at least two operations were concurrent")
def two_operations(_):
    return [of(history=operations(until=0.2, lasts=lasts)) for lasts in (0.15, 0.05)]


@says("protocol-moved", "the nodes emitted each note that the system lists in `progress`")
def one_of_two_notes_is_missing(_):
    return of(notes=NOTES), of(notes={"n1": NOTES["n1"]})


@says("faults-took-effect", "a fault of each kind that the run claims to test was seen to take effect")
def a_second_kill_or_the_only_pause_has_none(_):
    return [
        of(records=[record(), record("b", 10.0, 11.0, fault=kind, took_effect=False)])
        for kind in ("kill", "pause")
    ]


@says("faults-ended", "each fault that began was seen to end")
def a_second_kill_has_no_end(_):
    unended = record("b", 10.0, 11.0, has_ended=None)
    return of(records=[record(), record("b", **NEVER_BEGAN)]), of(records=[record(), unended])


@says("triggers-fired", "the trigger of each triggered fault fired")
def one_of_two_triggers(_):
    fired = record(triggered=True, triggered_by={"node": "n1", "effect": "send vote"})
    return of(records=[fired]), of(records=[fired, record("b", triggered=True, **NEVER_BEGAN)])


@says("trials-ran", "each trial of the plan reached its steps, and the system answered afterwards")
def the_second_of_two_trials(folder):
    def with_second(**fields):
        plan = Plan(1, 1.0, 0.0, trials=(Trial(operation=TrialCall(f="read")),) * 2)
        trials = [TrialRecord(began=0, outcome="ok"), TrialRecord(began=1, outcome="ok", **fields)]
        write_trials(RunDirectory(folder), TrialLog(trials=trials))
        return gates_for_trials([], plan, RunDirectory(folder))

    return with_second(), with_second(unjudged="no read succeeded afterwards")


ATTEMPTED = (
    "each kind of fault met all kinds of operation, or lacked some only by chance or because it was brief"
)


@says("attempted-during-faults", ATTEMPTED)
def a_brief_or_a_long_kill_meets_only_reads(_):
    return [of(history=operations(kinds=("read",)), records=[record(ended=ended)]) for ended in (4.5, 8.0)]


@says("attempted-during-faults", ATTEMPTED)
def a_rare_or_a_frequent_cas_misses_the_kill(_):
    def without_cas_during_the_kill(period):
        kinds = ["write" if number % 2 else "read" for number in range(160)]
        for number in range(0, 160, period):
            kinds[number] = kinds[number] if 37 <= number < 86 else "cas"
        return of(history=operations(kinds=kinds))

    return without_cas_during_the_kill(100), without_cas_during_the_kill(3)


@says("served-during-faults", "the system served again in time during the faults that it claims to tolerate")
def silence_under_the_loss_of_a_majority_or_of_one_node(_):
    history = operations(outcome=silent_between(4.0, 8.0))
    return [of(history=history, records=[record(lost=lost)]) for lost in (("n1", "n2", "n3"), ("n1",))]


@says("served-after-faults", "the system served again in time after each fault")
def a_recovery_of_one_or_of_four_seconds(_):
    return [of(history=operations(outcome=silent_between(8.0, until))) for until in (9.3, 12.3)]


@says("served-while-healthy", "most operations were served while there was no fault")
def three_or_two_of_five_are_served(_):
    def serving(count):
        history = operations(outcome=lambda _f, at: "ok" if round(at * 10) % 5 < count else "info")
        return of(history=history, records=())

    return serving(3), serving(2)


@says("requests-answered", "every type of request succeeded once")
def one_echo_of_two_or_none_succeeds(_):
    def first_ends_as(outcome):
        call = {"process": 0, "f": "echo", "value": "a"}
        ends = ({"type": outcome}, {"type": "info", "error": "timeout"})
        lines = [call | line for end in ends for line in ({"type": "invoke"}, end)]
        return replies(build_history(lines), Echo)

    return first_ends_as("ok"), first_ends_as("fail")


FINAL_READS = "every key was read at the end, and every node that serves answered a final read"


@says("final-reads-answered", FINAL_READS)
def a_standby_or_a_server_refuses(_):
    finals = [
        *stories.asked("n1", 9, 10, "ok", "final-read"),
        *stories.asked("n2", 9, 10, "fail", "final-read"),
    ]
    return [
        final_reads_answered(
            stories.facts(stories.asked("n1", 0, 8), stories.asked("n2", 0, 8, usual), finals)
        )
        for usual in ("fail", "ok")
    ]


@says("final-reads-answered", FINAL_READS)
def one_key_is_read_of_one_or_two(_):
    read = stories.asked("n1", 10, 11, functions="read", key="a")
    return [
        final_reads_answered(stories.facts(read, ending=stories.ending(read_back=10, keys=keys)))
        for keys in (1, 2)
    ]


@says("final-phase-completed", "the workload's final operations ran to their end")
def they_are_cut_off(_):
    served = stories.asked("n1 n2 n3", 0, 12)
    return [
        judge_facts(stories.facts(served, ending=stories.ending(cut=cut))).gates for cut in ("", "too slow")
    ]


@says("harness-sound", "the harness itself had no error")
def a_fault_finds_no_leader_or_goes_wrong(_):
    return of(records=[record(error="no leader", **NEVER_BEGAN)]), of(records=[record(error="kill failed")])


@says("trace-repeats", "the simulation produced the same trace in another process")
def it_diverges(_):
    return of_run(trace="a1"), of_run(trace="a1", divergence="It ran differently at step 7.")


@says("ran-to-its-end", "the run was not cut short")
def it_is_interrupted(_):
    return of_run(), of_run(interrupted=True)


@says("seeded-bug-found", "the seeded bug has any effect")
def a_check_fails_or_none(_):
    return [of_run([CheckResult("raft", valid, "notes", "")], bugs=("no-sync",)) for valid in (False, True)]


@says("built-program-ran", "the nodes ran the program that the adapter built")
def they_ran_another(_):
    return of_run(), of_run(wrong_program="n1 ran /usr/bin/store.")


@says("files-complete", "the run's files are complete and unchanged")
def one_digit_is_edited(folder):
    file = folder / "history.jsonl"
    file.write_text("1\n")
    stored = RunRecord(started="", spec=spec("kv", 1, "register", 1, Plan(1, 1.0, 0.0)), model="register")
    stored = replace(stored, outcome=Outcome(ended=1, files={file.name: describe(file)}))
    whole = damage(RunDirectory(folder), stored)
    file.write_text("2\n")
    return of_run(damaged=whole), of_run(damaged=damage(RunDirectory(folder), stored))


def test_each_sentence_of_the_catalog_has_examples():
    assert {(name, sentence) for name, sentence, _ in EXAMPLES.values()} == {
        (name, demand.condition) for name, demand in SANITY_CHECKS.items()
    }


@pytest.mark.parametrize("title", EXAMPLES)
def test_a_check_passes_what_its_sentence_allows_and_fails_a_counter_example(title, tmp_path):
    name, _, examples = EXAMPLES[title]
    fitting, contrary = (
        {sanity_check.gate for sanity_check in checks if not sanity_check.held}
        for checks in examples(tmp_path)
    )
    assert name not in fitting
    assert name in contrary
