"""A run waits for as long as the judge needs, and no longer."""

from types import SimpleNamespace

from splitbrain.faults.status import PlanStatus
from splitbrain.judging.rules import waiting
from splitbrain.judging.rules.waiting import Next
from splitbrain.runner.fault_records import RECENT_FAULTS, FaultRecords
from splitbrain.servers.adapter import LEADERS
from tests.judging.stories import (
    CONFLICT,
    ROT,
    Store,
    asked,
    ending,
    facts,
    fault,
    incarnation,
    killed,
    node,
    ns,
    worker,
)

WAIT, GO_ON, DRAIN, STOP = Next.WAIT, Next.GO_ON, Next.DRAIN, Next.STOP
BEFORE = asked("n1 n2 n3", 0, 5)
JOBS = {"job_timeout": ns(60), "changed": [worker(), worker(name="w2")]}


def at_first(*attempts, **more):
    return waiting.before_faults(facts(*attempts, faults=[], ending=ending(warm=None), **more))


def after(*attempts, **more):
    return waiting.after_faults(facts(*attempts, **more), ns(6), stay_up=ns(4))


def test_the_first_fault_waits_until_each_node_has_served_each_kind():
    assert (at_first(now=3.9), at_first(now=4)) == (WAIT, GO_ON)
    assert at_first(asked("n1 n2 n3", 0, 1)) == GO_ON
    assert (at_first(asked("n1 n2", 0, 2)), at_first(asked("n1 n2", 0, 2.5))) == (WAIT, GO_ON)
    assert at_first(asked("n1 n2 n3", 0, 1, functions="read")) == WAIT
    assert at_first(asked("n1 n2", 0, 1), asked("n3", 0, 1, functions="read")) == WAIT


def test_a_node_that_goes_on_refusing_is_taken_for_a_standby():
    assert [at_first(asked("n1 n2", 0, end), asked("n3", 0, end, "fail")) for end in (4, 4.5)] == [
        WAIT,
        GO_ON,
    ]


def test_with_a_leader_the_first_fault_does_not_wait_for_followers_that_refuse():
    led = type("Led", (Store,), {"leaders": LEADERS})
    assert at_first(asked("n1", 0, 1), asked("n2 n3", 0, 1, "fail"), system=led) == GO_ON
    assert at_first(asked("n1", 0, 1), asked("n2 n3", 0, 1, "info"), system=led) == WAIT
    assert at_first(asked("n1 n2", 0, 1), asked("n3", 0, 1, "fail"), system=led) == WAIT


def test_a_plan_for_our_own_nodes_keeps_its_times():
    assert at_first(now=0, nodes={"n1": node("n1", protocol="steps")}) == GO_ON


def test_the_first_fault_waits_for_a_node_without_a_port_to_get_past_its_imports():
    assert [at_first(asked("n1 n2 n3", 0, end), changed=[worker(incarnation(0))]) for end in (1.5, 2)] == [
        WAIT,
        GO_ON,
    ]


def test_the_first_fault_waits_for_the_workers():
    assert [at_first(BEFORE, now=now, **JOBS) for now in (59, 60)] == [WAIT, GO_ON]
    assert [at_first(BEFORE, now=now, jobs={"w1": [10, 20]}, **JOBS) for now in (23, 24)] == [WAIT, GO_ON]
    assert at_first(BEFORE, now=12, jobs={"w1": [10], "w2": [11]}, **JOBS) == GO_ON


def test_one_node_is_not_enough_for_service_to_be_back():
    def with_a_dead_node(until):
        return after(BEFORE, asked("n1 n3", 6, until), asked("n2", 6, until, "fail"))

    assert (with_a_dead_node(35), with_a_dead_node(36)) == (WAIT, STOP)
    assert after(BEFORE, asked("n1 n2 n3", 6, 8)) == GO_ON


def test_a_node_that_was_not_asked_yet_is_waited_for_but_not_for_ever():
    assert [after(BEFORE, asked("n1 n3", 6, end)) for end in (35, 36)] == [WAIT, GO_ON]
    assert [after(BEFORE, asked("n1 n2 n3", 6, end, functions="read")) for end in (19, 20)] == [WAIT, GO_ON]


def test_a_former_leader_that_its_clients_have_left_is_not_waited_for():
    def step(protocol, until):
        nodes = [node(name, protocol=protocol) for name in ("n1", "n2", "n3")]
        story = facts(asked("n2", 0, 5), asked("n1 n3", 6, until), changed=nodes)
        return waiting.after_faults(story, ns(6), stay_up=0)

    assert [step("steps", 7), step("steps", 9), step("own", 9)] == [Next.WAIT, Next.GO_ON, Next.WAIT]


def test_a_write_that_has_never_succeeded_gets_the_time_of_a_recovery():
    def reads_only(end):
        return after(asked("n1", 0, end, functions="read"), asked("n1", 0, end, "info", "write"))

    assert (reads_only(9.5), reads_only(10)) == (WAIT, GO_ON)


def test_after_the_last_fault_servers_are_watched_for_a_while_and_until_their_last_answer_is_no_refusal():
    def at(end, *last, **more):
        return waiting.after_faults(facts(asked("n1 n2 n3", 0, end), *last, **more), ns(6), stay_up=ns(4))

    assert (at(7.5), at(8), at(7.5, faults=[]), at(7.5, nodes={})) == (WAIT, GO_ON, GO_ON, GO_ON)
    steps = [at(end, asked("n2", end, end + 0.5, "fail")) for end in (11, 12, 30)]
    assert steps == [WAIT, WAIT, GO_ON]  # by then it has had all its time, and one hiccup is no rise


def test_a_doubt_that_nothing_can_settle_ends_the_wait_too():
    assert [after(asked("n1", 0, end), asked("n2", 6, end, "fail")) for end in (95, 96)] == [WAIT, STOP]


def test_without_operations_a_run_waits_only_for_nodes_to_stay_up():
    def at(now):
        story = facts(
            BEFORE, asked("n2", 6, 7, "fail"), now=now, changed=[node("n2", killed(), incarnation(6))]
        )
        return waiting.after_faults(story, ns(6), stay_up=ns(4), is_asking=False)

    assert (at(9), at(10)) == (WAIT, GO_ON)


def test_no_further_fault_comes_while_a_worker_is_idle():
    def at(now, last_job):
        story = facts(asked("n1 n2 n3", 0, now), jobs={"w1": [1, 7], "w2": [1, last_job]}, **JOBS)
        return waiting.between_faults(story, ns(6))

    assert (at(8, 7), at(65, 4), at(66, 4)) == (GO_ON, WAIT, DRAIN)


def test_an_exit_whose_excuse_is_no_longer_recent_is_not_asked_again_but_a_new_one_is():
    status = PlanStatus()
    records = FaultRecords(status)
    excused = incarnation(-1, 5.5, had_bad_disk=True)

    def objection(*lives):
        recent = facts(changed=[node("n2", *lives)], faults=records.recent(), now=1000)
        return waiting.fatal_exit(recent, records.exits_settled_until())

    pauses = [fault(10 * number, 10 * number + 1, name="pause") for number in range(1, 2 * RECENT_FAULTS)]
    for record in (fault(action={"action": "FailCall"}), *pauses):
        status.past.append(SimpleNamespace(record=lambda record=record: record))
        assert objection(excused, incarnation(6)) is None
    assert objection(excused, incarnation(6, 999)).kind == "CRASH"


def test_a_crash_ends_the_run_once_no_fault_can_still_excuse_it():
    crashed = [node("n2", incarnation(-1, 5.5))]
    assert waiting.fatal_exit(facts(changed=crashed, faults=[fault(), fault(None, None)])).kind == "CRASH"
    assert not waiting.fatal_exit(
        facts(changed=crashed, faults=[fault(None, None)], injected={"kill-None": 5})
    )
    assert not waiting.fatal_exit(facts(changed=[node("n2", incarnation(-1, 5.5, error="no memory"))]))
    assert waiting.fatal_exit(facts(changed=[worker(incarnation(-1, 0.5))])).cause == "never-came-up"


def test_final_reads_are_worth_it_only_while_the_run_is_unknown_and_somebody_serves():
    dead = [*BEFORE, *asked("n2", 6, 36, "fail")]
    rot = [fault(name="bit-rot", action=ROT)]
    assert waiting.may_get_worse(facts(dead, asked("n1 n3", 6, 36), faults=rot))
    assert not waiting.may_get_worse(facts(dead, asked("n1 n3", 6, 36)))
    assert not waiting.may_get_worse(facts(dead, asked("n1 n3", 6, 36, "fail"), faults=rot))


def test_the_read_back_waits_for_a_node_until_its_outage_is_proved():
    def must_serve(end, kind="read"):
        story = facts(BEFORE, asked("n1 n3", 6, end), asked("n2", 6, end, "fail", "read"))
        return waiting.must_serve_kind(story, kind, ns(6))

    assert (must_serve(35), must_serve(36), must_serve(35, "write")) == (True, False, False)
    assert not waiting.must_serve_kind(facts(asked("n1", 0, 96), asked("n2", 6, 96, "fail")), "read", ns(6))


def test_the_read_back_does_not_end_on_a_refusal_by_a_node_that_has_just_served():
    sound = asked("n1 n2 n3", 0, 8)
    refusal = asked("n2", 8, 8.5, "info")
    assert waiting.must_serve_kind(facts(sound, refusal), "write", ns(6))
    assert not waiting.must_serve_kind(facts(sound, refusal, asked("n2", 8.5, 9)), "write", ns(6))


def test_a_run_waits_until_each_node_has_committed():
    aborting = [*BEFORE, *asked("n1 n3", 6, 8), *asked("n2", 6, 8, "fail", error=CONFLICT)]
    assert waiting.after_faults(facts(aborting), ns(6), stay_up=0) is WAIT
    assert [waiting.must_serve_kind(facts(aborting), f, ns(6)) for f in ("read", "write")] == [False, True]
    assert waiting.after_faults(facts(aborting, asked("n2", 8, 9)), ns(6), stay_up=0) is GO_ON


def test_keys_are_written_back_only_after_faults_from_which_the_system_recovered():
    sound = asked("n1 n2 n3", 0, 8)
    assert waiting.wants_keys_written(facts(sound))
    assert not waiting.wants_keys_written(facts(sound, faults=[]))
    assert not waiting.wants_keys_written(facts(sound, ending=ending(healed=None)))
    assert not waiting.wants_keys_written(facts(sound, asked("n2", 8, 20, "fail")))


def test_keys_are_written_back_if_only_writes_are_in_doubt():
    def refused_until(end):
        others = asked("n1 n3", 8, end), asked("n2", 8, end, functions="read")
        return facts(asked("n1 n2 n3", 0, 8), *others, asked("n2", 8, end, "fail", "write"))

    assert waiting.wants_keys_written(refused_until(20))
    assert not waiting.wants_keys_written(refused_until(40)), "that outage is proved"


def test_the_bounds_on_waiting_hold_however_late_the_run_asks():
    never_asked_before = asked("n1", 0, 99), asked("n2", 6, 99, "fail")
    assert after(*never_asked_before) == STOP
    must_serve_since = [
        waiting.must_serve_kind(facts(*never_asked_before), "read", ns(since)) for since in (8, 9, 10)
    ]
    assert must_serve_since == [False, False, True]
    assert at_first(now=5) == at_first(BEFORE, now=61, **JOBS) == GO_ON
    assert at_first(BEFORE, now=25, jobs={"w1": [10, 20]}, **JOBS) == GO_ON
    assert at_first(asked("n1 n2", 0, 3)) == GO_ON
