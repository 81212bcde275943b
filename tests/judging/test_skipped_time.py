"""With `--skip-idle`, every patience begins only when that time has passed since the last fault."""

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.judging.rules import waiting
from splitbrain.judging.rules.availability import Availability
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.waiting import Next
from tests.judging.excused import judge_exits, judge_keys, judge_service, judge_staying_up, judge_workers
from tests.judging.stories import asked, ending, facts, incarnation, killed, node, ns, outcome, worker

SKIP = {"skip_idle": ns(100)}
BEFORE = asked("n1", 0, 5)


def test_an_outage_is_proved_only_in_true_time():
    early, late = (facts(BEFORE, asked("n1", 6, end, "fail"), **SKIP) for end in (119.5, 120))
    assert (outcome(judge_service(early)), outcome(judge_service(late))) == ("did-not-serve?", "LIVE")
    assert [waiting.after_faults(story, ns(6), stay_up=0) for story in (early, late)] == [
        Next.WAIT,
        Next.STOP,
    ]
    assert [waiting.must_serve_kind(story, "read", ns(6)) for story in (early, late)] == [True, False]


def test_so_is_an_unreadable_key():
    def until(end):
        attempts = asked("n1", 0, 121), asked("n1", 0, 1, key=1), asked("n1", 10, end, "fail", "read", key=1)
        return outcome(judge_keys(facts(*attempts, ending=ending(read_back=10), **SKIP)))

    assert (until(119.5), until(120)) == ("did-not-serve", "UNREADABLE")
    assert [waiting.liveness_timeout_of_keys(facts(now=now, **SKIP)) for now in (10, 200)] == [
        ns(110),
        ns(14),
    ]


def test_so_is_an_idle_worker():
    jobs = {"jobs": {"w1": [1]}, "job_timeout": ns(40), "changed": [worker()], "ending": ending(final=10)}
    stories = [facts(asked("n1", 0, 11), now=now, **jobs, **SKIP) for now in (145.9, 146, 250)]
    assert [outcome(judge_workers(story)) for story in stories] == ["did-not-serve", "IDLE", "IDLE"]
    assert [waiting.between_faults(story, ns(6)) for story in stories] == [Next.WAIT, Next.DRAIN, Next.DRAIN]


def test_so_is_a_crash_loop_unless_the_node_never_came_up():
    def until(end, **more):
        lives = [incarnation(second, second + 1, restarts=True) for second in range(6, end)]
        return outcome(judge_staying_up(facts(changed=[worker(*lives)], now=end, **SKIP, **more), 0))

    assert (until(135), until(136)) == ("did-not-serve?", "CRASH")
    assert until(36, faults=[], ending=ending(warm=None)) == "never-came-up"


def test_a_restart_is_overdue_only_if_it_has_had_that_time():
    def until(end):
        late = node("n2", killed(), incarnation(6, end, up=False, overdue=True))
        return outcome(judge_exits(facts(BEFORE, changed=[late], now=end, **SKIP)).objections)

    assert (until(105), until(106)) == ("did-not-serve", "LIVE")


def test_a_run_that_ends_before_that_time_convicts_no_late_service():
    late = CheckResult("healthy-again", False, "operations", "Sick.", [Violation("UNHEALTHY", "Sick.", {})])
    verdicts = [judge_facts(facts(BEFORE, now=now, **SKIP), [late]).checks[0].valid for now in (105, 106)]
    assert verdicts == ["unknown", False]


def test_a_recovery_within_that_time_passes_the_sanity_checks():
    def back_at(time):
        checks = Availability(facts(BEFORE, asked("n1", 6, time, "fail"), asked("n1", time, 112), **SKIP))
        return checks.after_faults().held, checks.while_healthy().observed["of"]

    assert (back_at(109.5), back_at(110)) == ((True, 12), (False, 12))
