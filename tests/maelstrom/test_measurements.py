"""Topologies, fault schedules and measurements are as Maelstrom defines them."""

import pytest

from splitbrain.histories import build_history
from splitbrain.judging.measurements import measure
from splitbrain.maelstrom.measurements import stable_latencies
from splitbrain.maelstrom.topologies import TOPOLOGIES, neighbours
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.systems.contract import SECOND


@pytest.mark.parametrize(
    ("topology", "expected"),
    [
        ("grid", ["db", "eca", "b", "ae", "bd"]),
        ("line", ["b", "ac", "bd", "ce", "d"]),
        ("tree2", ["bc", "ade", "a", "b", "b"]),
        ("tree3", ["bcd", "ae", "a", "a", "b"]),
        ("total", ["bcde", "acde", "abde", "abce", "abcd"]),
    ],
)
def test_five_nodes_have_these_neighbours(topology, expected):
    assert ["".join(each) for each in neighbours(topology, "abcde").values()] == expected


@pytest.mark.parametrize("topology", TOPOLOGIES)
def test_every_topology_is_symmetric_and_connected(topology):
    for count in range(1, 27):
        found = neighbours(topology, [f"n{number}" for number in range(count)])
        assert all(node in found[other] and node != other for node in found for other in found[node])
        reached = ["n0"]
        for node in reached:
            reached += [each for each in found[node] if each not in reached]
        assert len(reached) == count


def test_an_element_is_stable_after_the_last_read_that_missed_it():
    operations = [
        (0, 10, "broadcast", 1),  # missed last by the read at 70
        (20, 21, "read", [1]),
        (30, 90, "broadcast", 2),  # known at 41 through a read, missed at 70
        (40, 41, "read", [2]),
        (50, 51, "broadcast", 3),  # never missed afterwards
        (60, 61, "broadcast", 4),  # lost
        (70, 75, "read", [3]),
        (100, 101, "final-read", [1, 2, 3]),
        (102, 103, "final-read", [1, 2, 3, 4]),
    ]
    lines = [
        {
            "time": time,
            "process": process,
            "type": kind,
            "f": f,
            "value": value if kind == "ok" or f == "broadcast" else None,
        }
        for process, (start, end, f, value) in enumerate(operations)
        for time, kind in ((start, "invoke"), (end, "ok"))
    ]
    history = build_history(sorted(lines, key=lambda line: line["time"]))
    assert sorted(stable_latencies(history)) == [0, 29, 60]


def test_the_wait_before_final_reads_is_no_outage():
    times = [(0, "read"), (SECOND, "read"), (11 * SECOND, "final-read")]
    lines = [
        {"time": time, "process": 0, "type": kind, "f": f, "value": []}
        for time, f in times
        for kind in ("invoke", "ok")
    ]
    measured = measure(build_history(lines), [])
    assert [measured[name] for name in ("seconds", "throughput", "longest_outage", "operations")] == [
        1,
        2,
        1,
        3,
    ]


@pytest.mark.parametrize(("workload", "quiet"), [("broadcast", True), ("lin-kv", False)])
def test_no_update_follows_the_last_fault_where_nodes_must_converge(program, workload, quiet):
    plan = prepare(
        RunOptions(program("pass"), workload=workload, faults=("partition",), time_limit=20)
    ).spec.plan
    last = plan.faults[-1]
    assert (last.planned_end == pytest.approx(20) and plan.recovery == 0) is quiet


def test_faults_come_as_often_as_asked(program):
    options = RunOptions(program("pass"), faults=("partition",), time_limit=60, fault_interval=2)
    assert 12 <= len(prepare(options).spec.plan.faults) <= 16
