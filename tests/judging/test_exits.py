"""Every exit is judged, a node has to stay up, and an excuse ends."""

import pytest
from msgspec.structs import replace

from splitbrain.backends.incarnations import KILL, STOP, ChildCrash
from splitbrain.judging.rules.exits import crashes
from splitbrain.judging.rules.staying_up import has_ended_on_a_wrong_guess, stay_up_time
from splitbrain.spec.control import Control, Life
from tests.judging.excused import judge_exits, judge_staying_up
from tests.judging.stories import (
    ROT,
    WIPE,
    Store,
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

SEGFAULT = "signal 11 (SIGSEGV)"
TRACEBACK = 'Traceback (most recent call last):\n  File "a.py", line 1\n'
BEFORE = asked("n2", 0, 5)


def ruled(record, *attempts, **more):
    rulings = judge_exits(facts(*attempts, changed=[record], **{"now": 60} | more))
    return outcome(rulings.objections) or " ".join(rulings.remarks)


@pytest.mark.parametrize(
    ("how", "expected"),
    [
        ({"asked": KILL}, ""),
        ({}, "CRASH"),
        ({"status": "exit status 0", "obeyed": True}, "CRASH"),
        ({"error": "out of memory"}, "harness-error"),
        ({"restarts": True}, ""),
        ({"restarts": True, "status": SEGFAULT}, "CRASH"),
        ({"asked": STOP, "obeyed": True}, ""),
        ({"asked": STOP, "status": SEGFAULT}, "CRASH"),
        ({"asked": STOP, "status": "signal 6 (SIGABRT)"}, "CRASH"),
        ({"asked": STOP, "log": "panic: close of closed channel"}, "CRASH"),
        ({"asked": STOP, "log": f"{TRACEBACK}ValueError: closed file"}, "CRASH"),
        (
            {"asked": STOP, "log": f"{TRACEBACK}SystemExit"},
            "n2 stopped with an error when asked, which is not a violation (exit status 1): SystemExit.",
        ),
        (
            {"asked": STOP, "overdue": True, "status": "after 10 s"},
            "n2 was killed because it did not stop when asked, which is not a violation (after 10 s).",
        ),
    ],
)
def test_each_way_to_end(how, expected):
    assert ruled(node("n2", incarnation(-1, 5.5, **how))) == expected


def test_the_first_crash_leads_and_says_how_it_came():
    story = facts(
        changed=[node("n1", incarnation(-1, 9)), node("n2", incarnation(-1, 5, SEGFAULT, asked=STOP))]
    )
    first, second = judge_exits(story).objections
    assert first.summary == f"n2 crashed when it was asked to stop: {SEGFAULT}."
    assert first.evidence["how"] == "crashed when it was asked to stop"
    assert second.evidence == {"node": "n1", "status": "exit status 1", "log": "", "time": ns(9)}
    assert [each.node for each in crashes(story)] == ["n2", "n1"]


@pytest.mark.parametrize(
    ("action", "condition"),
    [
        (WIPE, "on its wiped disk"),
        (ROT, "on its damaged disk"),
        ({"action": "SetDisk", "lose_syncs": True}, "on its damaged disk"),
        ({"action": "RunCommand", "damages": True}, "on its damaged disk"),
        ({"action": "SetDisk", "full": True}, "on its full disk"),
        ({"action": "FailCall"}, "on its failing disk"),
        ({"action": "ChangeMembers"}, "after its removal from the cluster"),
    ],
)
def test_a_node_may_stop_deliberately_for_its_own_fault_only(action, condition):
    def stop(name="n2", at=5.9, **how):
        return ruled(
            node(name, incarnation(at - 0.1, at, had_bad_disk=True, **how)), faults=[fault(action=action)]
        )

    assert stop() == f"n2 stopped {condition}, which is not a violation (exit status 1)."
    assert stop("n1") == stop(at=4) == stop(status=SEGFAULT) == "CRASH"
    assert stop(status="signal 7 (SIGBUS)", error="the disk may be full") == "CRASH"
    assert stop(log=f"{TRACEBACK}AttributeError: 'NoneType' object has no attribute 'warning'") == "CRASH"


@pytest.mark.parametrize(
    "action",
    [
        {"action": "SpoilDisk", "how": "replace"},
        {**ROT, "outcome": {"spoiled": 0}},
        {"action": "SetDisk", "delay": 1},
        {"action": "FailCall"},  # the disk is sound again for the restart
    ],
)
def test_these_excuse_no_failed_restart(action):
    assert ruled(node("n2", killed(), incarnation(5.8, 5.9)), faults=[fault(action=action)]) == "CRASH"


def test_a_node_that_has_joined_again_has_no_excuse():
    assert (
        ruled(node("n2", killed(), incarnation(7, 8)), faults=[fault(action={"action": "ChangeMembers"})])
        == "CRASH"
    )


@pytest.mark.parametrize(
    ("in_doubt", "log", "ruling"),
    [(True, "removed", "did-not-serve"), (True, "panic: out of range", "CRASH"), (False, "removed", "CRASH")],
)
def test_a_removal_in_doubt_makes_a_stop_unknown_and_excuses_no_panic(in_doubt, log, ruling):
    request = {"action": "ChangeMembers", "through": "n1", "outcome": {"in_doubt": in_doubt}}
    assert ruled(node("n2", incarnation(-1, 30, log=log)), faults=[fault(action=request)]) == ruling


def test_a_wipe_excuses_later_starts_only_until_the_node_has_served_again():
    record = node("n2", killed(), incarnation(6, 7, asked=KILL), incarnation(7.5, 7.6), incarnation(8, 8.1))
    faults = [fault(action=WIPE), fault(7, 8)]
    assert "wiped disk, which is not a violation (2 times, last exit status 1)" in ruled(
        record, BEFORE, faults=faults
    )
    assert ruled(record, BEFORE, asked("n2", 6, 7), faults=faults) == "CRASH CRASH"


def test_a_process_that_serves_while_it_shuts_down_keeps_its_excuse_for_a_moment():
    def stop(at, action=WIPE, **how):
        record = node("n2", killed(), incarnation(6, at, **how))
        return ruled(record, BEFORE, asked("n2", 6, 7), faults=[fault(action=action)])

    assert ("wiped" in stop(8.5), stop(8.6)) == (True, "CRASH")
    assert (stop(20, ROT), stop(20, ROT, status=SEGFAULT)) == ("beyond-fault-model", "CRASH")


def test_damage_that_one_process_has_lived_with_excuses_no_later_one():
    record = node("n2", killed(), incarnation(6, 9, asked=KILL), incarnation(10, 11))
    assert ruled(record, BEFORE, asked("n2", 6, 7), faults=[fault(action=ROT)]) == "CRASH"


def test_a_node_without_clients_has_served_again_when_it_has_stayed_up():
    def restart_after(end):
        return ruled(
            node("n2", killed(), incarnation(6, end, asked=KILL), incarnation(11, 12)),
            faults=[fault(action=WIPE)],
        )

    assert ("wiped" in restart_after(9.9), restart_after(10)) == (True, "CRASH")


def test_a_node_of_our_runtime_is_excused_only_for_the_failed_call_itself():
    def stop(action, **how):
        record = node("n2", incarnation(-1, 5.5, had_bad_disk=True, **how), protocol="steps")
        return ruled(record, faults=[fault(action=action)])

    assert "failing disk" in stop({"action": "FailCall"}, error="EIO")
    assert (stop({"action": "FailCall"}), stop(ROT), stop(ROT, error="corrupt")) == (
        "CRASH",
        "CRASH",
        "harness-error",
    )


def test_status_0_is_the_end_of_a_job_only_where_the_project_says_so():
    early, late = (incarnation(-1, at, "exit status 0", finished=True) for at in (5, 5.5))
    assert ruled(node("w1", late, up_when="finished")) == ""
    assert ruled(worker(early)) == "set-up"
    assert ruled(node("w1", incarnation(-1, 0, up=False, finished=True), up_when="healthy")) == "set-up"
    assert ruled(worker(late)) == "did-not-serve"
    assert ruled(worker(early), jobs={"w1": [1]}) == ruled(node("w1", late, up_when="healthy")) == "CRASH"


def test_an_exit_before_a_node_has_ever_worked_is_a_mistake_of_set_up():
    failed = incarnation(-1, 0.5, log="ImportError: no module")
    (doubt,) = judge_exits(facts(changed=[worker(failed)], ending=ending(warm=None))).objections
    assert (
        doubt.sentence
        == "w1 never came up: it exited before any fault, with exit status 1: ImportError: no module."
    )
    assert ruled(worker(failed)) == "never-came-up"
    assert ruled(worker(incarnation(-1, 2))) == ruled(worker(failed), jobs={"w1": [0.1]}) == "CRASH"
    assert ruled(node("n2", failed)) == "CRASH"


def test_a_restart_that_hangs_is_a_violation_unless_something_may_have_held_it_up():
    record = node("n2", killed(), incarnation(6, 36, up=False, overdue=True))
    kill = fault(5, 36, ended=ns(6))
    assert ruled(record, faults=[kill, fault(40, 41), fault(5, 8, "n1"), fault(None, None)]) == "LIVE"
    assert ruled(record, faults=[kill, fault(5, 20, "n1", "partition")]) == "did-not-serve"
    assert ruled(record, faults=[kill], ending=ending(starved="no core")) == "busy-machine"
    slow_to_begin = {"faults": [kill, fault(37, 38, "n1")], "injected": {"kill-37": ns(7)}}
    assert ruled(record, **slow_to_begin) == "did-not-serve"


def hanging(name, started):
    return node(name, killed(), incarnation(started, started + 30, up=False, overdue=True))


def rulings_on(*records, **more):
    return outcome(judge_exits(facts(changed=records, now=90, **more)).objections)


def test_nodes_that_all_hang_after_a_restart_do_not_excuse_each_other():
    assert rulings_on(hanging("n1", 6), hanging("n2", 6.1), hanging("n3", 6.2)) == "LIVE LIVE LIVE"


def test_a_node_may_wait_for_a_peer_that_was_given_up_before_it_started():
    assert rulings_on(hanging("n1", 6), hanging("n2", 40)) == "LIVE did-not-serve"


def test_a_node_may_wait_for_a_peer_that_hangs_under_a_fault():
    cut = fault(5, 20, "n1", "partition")
    assert rulings_on(hanging("n1", 6), hanging("n2", 21), faults=[cut]) == "did-not-serve did-not-serve"


def stays_up(record, now, *attempts, **more):
    return outcome(judge_staying_up(facts(*attempts, changed=[record], now=now, **more), ns(4)))


def loop(start, end, step=2, **how):
    return [incarnation(time, time + step, restarts=True, **how) for time in range(start, end, step)]


@pytest.mark.parametrize(("recovery", "seconds"), [(0.5, 2), (4, 4), (45, 10)])
def test_a_node_has_to_stay_up_for_the_time_of_a_recovery_within_bounds(recovery, seconds):
    assert stay_up_time(facts(system=type("Other", (Store,), {"recovery": recovery}))) == ns(seconds)


def test_a_node_that_was_only_seen_alive_has_not_stayed_up():
    record = node("n2", killed(), incarnation(6))
    assert (stays_up(record, 9.9), stays_up(record, 10)) == ("did-not-serve?", "")
    assert stays_up(node("n2", killed(), incarnation(6, up=False)), 20) == "did-not-serve?"
    assert (stays_up(worker(), 1, faults=[]), stays_up(node("n2"), 1, faults=[])) == ("did-not-serve?", "")
    assert stays_up(node("n2", killed(), incarnation(6), protocol="steps"), 7) == ""


def test_a_node_that_has_exited_must_outlive_its_earlier_self():
    record = worker(killed(), incarnation(6, 9, restarts=True), incarnation(10))
    assert (stays_up(record, 15.9), stays_up(record, 16)) == ("did-not-serve?", "")
    assert stays_up(worker(incarnation(-1, 7, restarts=True), incarnation(8)), 12) == ""
    assert stays_up(worker(killed(), incarnation(6, 36, restarts=True), incarnation(37)), 41) == ""


def test_a_crash_loop_is_a_crash_once_it_has_outlasted_the_nodes_startup():
    assert stays_up(worker(*loop(0, 34)), 34) == "did-not-serve?"
    assert stays_up(worker(*loop(6, 36, 15)), 36) == "did-not-serve?"
    assert stays_up(worker(*loop(6, 36), incarnation(36)), 40) == ""
    (violation,) = judge_staying_up(facts(changed=[worker(*loop(6, 36, 10))], now=36), 0)
    assert violation.summary == "w1 is in a crash loop: it exited 3 times in 30.0 s: exit status 1."


def test_a_crash_loop_has_the_excuses_of_an_exit_and_of_silence():
    record = worker(*loop(6, 36))
    assert stays_up(record, 36, faults=[fault(node="w1", name="wiped-disk", action=WIPE)]) == "did-not-serve"
    assert stays_up(record, 36, ending=ending(warm=None)) == "never-came-up"
    assert stays_up(record, 36, ending=ending(warm=None, starved="no core")) == "busy-machine"


def test_a_worker_that_makes_way_after_its_jobs_is_in_no_crash_loop():
    recycled = worker(*loop(6, 36, obeyed=True))
    jobs = {"w1": range(36)}
    assert stays_up(recycled, 36, jobs=jobs) == ""
    assert (
        stays_up(recycled, 36, jobs={"w1": [1]}) == stays_up(worker(*loop(6, 36)), 36, jobs=jobs) == "CRASH"
    )
    assert stays_up(node("n2", *recycled.lives), 36, asked("n2", 0, 36)) == ""


def test_a_server_that_leaves_much_sooner_than_before_the_faults_is_in_a_crash_loop():
    def living_for(seconds, *requests):
        record = node("n2", incarnation(1, 9, asked=KILL), *loop(10, 46, seconds, obeyed=True))
        return stays_up(record, 46, *requests, faults=[fault(9, 10)])

    busy = asked("n2", 1, 9) * 2
    idle = asked("n2", 1, 7)
    later = asked("n2", 10, 46)
    assert (living_for(3, busy, later), living_for(4, busy, later)) == ("CRASH", "")
    assert (living_for(2, idle, later), living_for(3, idle, later)) == ("CRASH", "")


@pytest.mark.parametrize(
    ("lives", "expected"),
    [
        ({}, ""),
        ({"n2": Life(ns(45), 90)}, "CRASH"),
        ({"n2": Life(ns(4), 90)}, ""),
        ({"n2": Life(ns(45), 4)}, ""),
        ({"n1": Life(ns(4), 90), "n2": Life(ns(45), 90)}, ""),
        ({"w1": Life(ns(4), 90), "n2": Life(ns(45), 90)}, "CRASH"),
    ],
)
def test_a_control_shows_how_far_a_server_gets_that_the_first_fault_killed_early(lives, expected):
    record = node("n2", incarnation(0, 1, asked=KILL), *loop(2, 46, obeyed=True))
    story = facts(
        asked("n2", 0, 46),
        changed=[record, worker()],
        now=46,
        faults=[fault(1, 2)],
        control=Control(first_lives=lives),
    )
    assert outcome(judge_staying_up(story, ns(4))) == expected
    assert has_ended_on_a_wrong_guess(story) == bool(expected)


def test_a_container_that_only_passes_its_health_check_may_leave_only_if_it_always_does():
    def leaving(*lives, **more):
        return stays_up(node("n2", *lives, up_when="healthy"), 36, **more)

    after_a_kill = killed(), *loop(6, 36, obeyed=True)
    leaves, stays = (Control(first_lives={"n2": Life(ns(seconds), 0)}) for seconds in (2, 36))
    assert leaving(*loop(0, 36, obeyed=True)) == leaving(*after_a_kill, control=leaves) == ""
    assert leaving(*after_a_kill, control=stays) == "CRASH"


def test_only_the_process_that_was_started_on_the_damage_may_find_it_late():
    def stop(started, name="n2", **how):
        record = node(name, killed(), incarnation(started, 20), **how)
        return ruled(record, asked("n1 n2 n3", 0, 9), faults=[fault(action=ROT)])

    assert (stop(5.5), stop(6.5)) == ("beyond-fault-model", "CRASH")
    assert stop(5.5, "n1") == stop(5.5, "n3") == stop(5.5, protocol="steps") == "CRASH"


def test_a_failing_disk_excuses_a_process_that_ran_between_its_start_and_its_end():
    def is_excused(started, ended):
        record = node("n2", incarnation(started, ended, had_bad_disk=True))
        return "failing disk" in ruled(record, faults=[fault(action={"action": "FailCall"})])

    assert [is_excused(*span) for span in ((0, 4.9), (0, 5), (6, 7), (6.1, 7))] == [False, True, True, False]


def test_exits_during_a_fault_make_no_loop_after_it():
    assert stays_up(worker(*loop(0, 4), *loop(6, 36, 15)), 36) == "did-not-serve?"


@pytest.mark.parametrize(("started", "expected"), [(-1, ""), (0, ""), (0.1, "did-not-serve?")])
def test_a_server_that_was_ready_at_the_start_need_not_show_that_it_stays_up(started, expected):
    assert stays_up(node("n2", incarnation(started)), 1, faults=[]) == expected
    assert stays_up(node("n2", incarnation(started, 0.5, restarts=True)), 1, faults=[]) == "did-not-serve?"


def test_a_health_check_of_a_container_that_has_none_is_no_work():
    story = facts(asked("n1 w1", 0, 5), changed=[worker()])
    assert (story.first_work("n1"), story.first_work("w1")) == (ns(0.5), None)


def test_the_age_of_a_recycled_server_counts_from_its_own_start():
    record = node("n2", incarnation(-1, 9, asked=KILL), incarnation(10, 31, restarts=True, obeyed=True))
    assert stays_up(record, 31, asked("n2", 0, 11), faults=[fault(9, 10)]) == ""


@pytest.mark.parametrize(("busy_since", "expected"), [(38, "CRASH"), (6, "")])
def test_a_server_is_not_recycled_just_because_its_last_process_got_many_requests(busy_since, expected):
    record = node("n2", killed(), *loop(6, 40, obeyed=True))
    assert stays_up(record, 40, asked("n2", 0, 40), asked("n2", busy_since, 40)) == expected


def with_child(status=SEGFAULT, log="", *, was_up=True):
    return incarnation(-1, child_crashes=(ChildCrash(time=ns(7), status=status, log=log, was_up=was_up),))


@pytest.mark.parametrize(
    ("parent", "expected"),
    [
        (with_child(), "CRASH"),
        (with_child(was_up=False), "CRASH"),
        (with_child("signal 6 (SIGABRT)", "#  SIGSEGV (0xb) at pc=0x1, pid=7"), "CRASH"),
        (with_child("signal 6 (SIGABRT)"), "n2 had a child process that aborted, which is not a violation"),
        (with_child("signal 4 (SIGILL)"), "CRASH"),
        (with_child("signal 4 (SIGILL)", was_up=False), "n2 lost a child process while it started"),
        (replace(with_child(), ended=ns(7), status="exit status 139"), "CRASH"),
    ],
)
def test_a_child_that_the_processor_stopped_has_crashed_and_that_is_said_once(parent, expected):
    ruling = ruled(node("n2", parent))
    assert ruling == expected or (expected != "CRASH" and ruling.startswith(expected))
