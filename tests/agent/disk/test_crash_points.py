"""How a disk learns crash points and picks them, on a simulated clock."""

from collections import Counter
from random import Random

import pytest

from splitbrain.agent.disk.crash_points import ANY_POINT, CrashPoints, DiskCall, DiskTrigger, Patterns, Point


@pytest.mark.parametrize(
    ("path", "pattern"),
    [
        ("member/wal/0000000000000000-000000000000001f.wal", "member/wal/*.wal"),
        ("appendonlydir/appendonly.aof.12.incr.aof", "appendonlydir/appendonly.aof.*.incr.aof"),
        ("base/16384/2619_fsm", "base/*/*_fsm"),
        ("ib_logfile0", "ib_logfile*"),
        ("db-journal", "db-journal"),
        ("blocks/0cc175b9c0f1b6a8.tmpfb93c1d0", "blocks/*.tmp*"),
        ("blocks/0cc175b9c0f1b6a8.tmpfb930120", "blocks/*.tmp*"),
    ],
)
def test_numbers_in_a_path_become_stars(path, pattern):
    assert Patterns().of(path) == pattern


def test_random_names_without_digits_are_merged_once_there_are_several():
    patterns = Patterns()
    found = [patterns.of(f"tmp{name}.new/data") for name in ("aqx", "bwy", "cez", "dru", "fti", "gko")]
    assert found[-2:] == ["tmp*.new/data"] * 2


def reported(points, field="seen"):
    return {(each["effect"], each["follows"]) for each in points.report() if each[field]}


def test_names_that_differ_only_by_a_hash_are_one_point_also_the_first_ones():
    points = CrashPoints(Random(0))
    for name in ("ec", "cb", "1f", "da", "07", "ff", "3c"):
        for call in (DiskCall("create", f"blocks/{name}/data"), DiskCall("fsyncdir", f"blocks/{name}")):
            points.observe(call, 0.0, unsynced_data=False)
    points.observe(DiskCall("write", "db"), 0.0, unsynced_data=False)
    assert reported(points) == {
        ("create blocks/*/data", ""),
        ("fsyncdir blocks/*", "create blocks/*/data"),
        ("write db", ""),
    }


def test_a_trigger_that_watches_counts_the_calls_of_its_time_and_strikes_after_it():
    points = CrashPoints(Random(0))
    trigger = DiskTrigger("t", ANY_POINT, {"watch": 5}, 0)
    points.ready(0.0)
    points.observe(DiskCall("create", "schema"), 1.0, unsynced_data=False)
    points.aim(trigger, 2.0)
    fired = [
        points.fires(trigger, call, points.observe(call, now, unsynced_data=False), now)
        for call, now in ((DiskCall("write", "log"), 3.0), (DiskCall("fsync", "log"), 7.5))
    ]
    assert (fired, reported(points, "watched")) == ([False, True], {("write log", "")})


def test_a_trigger_leaves_the_files_of_narrower_points_alone():
    points = CrashPoints(Random(0))
    trigger = DiskTrigger("t", "write *", {"besides": ["*.log"]}, 0)
    calls = [DiskCall("write", "7.log"), DiskCall("write", "7")]
    fired = [points.fires(trigger, call, points.observe(call, 0, unsynced_data=False), 0) for call in calls]
    assert fired == [False, True]


def test_syncs_of_one_folder_are_told_apart_by_what_they_make_durable():
    points = CrashPoints(Random(0))
    for first in (DiskCall("create", "d/1.log"), DiskCall("rename", "d/2.base", "tmp")):
        for call in (first, DiskCall("rename", "d/manifest", "d/next"), DiskCall("fsyncdir", "d")):
            points.observe(call, 0.0, unsynced_data=False)
    assert [each.follows for each in points.seen if each.kind == "fsyncdir"] == [
        "create d/*.log",
        "rename d/*.base",
    ]


def strike(points, now, where):
    """Run a log that skips every 50th sync, at 50 writes a second, until a trigger fires."""
    trigger = DiskTrigger("t", ANY_POINT, where, 0)
    points.ready(now)
    points.aim(trigger, now)
    for number in range(1, 1000):
        now += 0.02
        for call in [DiskCall("write", "log"), DiskCall("fsync", "log")][: 1 if number % 50 == 0 else 2]:
            point = points.observe(call, now, unsynced_data=True)
            if points.fires(trigger, call, point, now):
                points.died(now)
                return point, now
    raise AssertionError("it never fired")


def test_a_point_with_one_call_in_a_hundred_gets_a_large_share_of_the_strikes():
    points = CrashPoints(Random(1))
    now = 0.0
    hits = Counter()
    for _ in range(100):
        point, now = strike(points, now, {})
        hits[point] += 1
    assert hits[Point("write", "log", "write")] >= 20
    assert hits[Point("fsync", "log", "write")] >= 10
    assert now < 100


def test_calls_of_a_recovery_behind_an_open_port_are_not_waited_for_while_the_server_serves():
    points = CrashPoints(Random(0))
    _, now = strike(points, 0.0, {})
    points.ready(now)
    replay = points.observe(DiskCall("truncate", "log"), now + 1, unsynced_data=False)
    for recovery in (True, False) * 10:
        trigger = DiskTrigger("t", ANY_POINT, {"recovery": recovery}, 0)
        points.aim(trigger, now + 2)
        assert (trigger.wanted == replay) is recovery


def test_a_call_behind_an_unsynced_truncation_is_struck_at_once_but_only_a_few_times():
    points = CrashPoints(Random(0))
    call = DiskCall("write", "state")
    points.ready(0.0)
    point = points.observe(call, 0.0, unsynced_data=True, truncated=True)
    trigger = DiskTrigger("t", ANY_POINT, {}, 0, latest=9.0)
    assert [points.fires(trigger, call, point, 0.0) for _ in range(4)] == [True, True, True, False]


def test_a_named_point_counts_only_the_calls_that_match_all_its_conditions():
    points = CrashPoints(Random(0))
    trigger = DiskTrigger("t", "write *.log", {"follows": "write", "recovery": True}, 1)

    def fires(kind, path):
        call = DiskCall(kind, path)
        return points.fires(trigger, call, points.observe(call, 0.0, unsynced_data=False), 0.0)

    assert not any(fires("write", "a.log") for _ in range(5)), "the server has not restarted yet"
    trigger.restarted = True
    calls = [("fsync", "a.log"), ("write", "a.log"), ("write", "b"), ("write", "a.log"), ("write", "a.log")]
    assert [fires(*each) for each in calls] == [False, False, False, False, True]


def test_the_calls_of_a_restart_are_told_from_those_of_the_first_start_and_of_service():
    points = CrashPoints(Random(0))
    points.observe(DiskCall("mkdir", "data"), 0.0, unsynced_data=False)
    points.ready(1.0)
    points.observe(DiskCall("write", "log"), 2.0, unsynced_data=False)
    points.died(3.0)
    points.observe(DiskCall("truncate", "log"), 4.0, unsynced_data=False)
    assert [(point["serving"], point["recovering"]) for point in points.report()] == [(0, 0), (1, 0), (0, 1)]
