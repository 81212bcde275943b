"""A worker: what it keeps, and what it does with files that a crash left unfinished.

Sections are those of Dean & Ghemawat 2004.
"""

import pytest

from splitbrain.systems.map_reduce import MapReduce
from tests.systems.one_node import OneNode


def mapper(*bugs):
    """A worker that has mapped two lines for two reduce tasks, and synced that."""
    worker = OneNode(MapReduce, "worker1", *bugs)
    lines = {"program": "sort", "lines": ["b", "z", "a"], "parts": 2}
    return worker.hear("coordinator", "map", job="j", number=0, **lines).sync()


def reduce(worker):
    """Let it reduce what it mapped: the part with "a" and "b"."""
    worker.hear("coordinator", "reduce", job="j", number=0, program="sort", places=[[0, "worker1"]])
    read = worker.sent.pop()[1]
    assert read["type"] == "read"
    worker.hear("worker1", **{**read, "kind": read.pop("type")})
    pairs = worker.sent.pop()[1]
    return worker.hear("worker1", **{**pairs, "kind": pairs.pop("type")})


def reduced(worker):
    return [body["output"] for _, body in worker.sent if body["type"] == "reduced"]


def test_the_output_of_a_map_task_is_partitioned_and_on_disk_before_anybody_hears_of_it():
    # 3.1, steps 3 and 4
    worker = OneNode(MapReduce, "worker1")
    worker.hear("coordinator", "map", job="j", number=0, program="sort", lines=["b", "z"], parts=2)
    assert worker.sent == []
    assert worker.sync().sent == [("coordinator", {"type": "mapped", "job": "j", "number": 0})]
    again = worker.power_cut().hear("worker2", "read", job="j", number=0, part=1)
    assert again.sent[0][1]["pairs"] == [["z", None]]


def test_a_map_task_that_comes_again_is_answered_and_not_done_again():
    worker = mapper()
    records = len(worker.log)
    worker.hear("coordinator", "map", job="j", number=0, program="sort", lines=["b"], parts=2)
    assert [body["type"] for _, body in worker.sent] == ["mapped", "mapped"]
    assert len(worker.log) == records


def test_nobody_reads_what_is_not_there():
    assert OneNode(MapReduce, "worker1").hear("worker2", "read", job="j", number=0, part=1).sent == []


def test_pairs_are_sorted_by_key_and_reduced_when_all_have_come():
    # 3.1, steps 5 and 6
    worker = OneNode(MapReduce, "worker1")
    places = [[0, "worker2"], [1, "worker3"]]
    worker.hear("coordinator", "reduce", job="j", number=0, program="word-count", places=places)
    worker.hear("worker3", "pairs", job="j", number=1, part=0, pairs=[["b", 1], ["a", 1]]).sync()
    assert reduced(worker) == []
    worker.hear("worker2", "pairs", job="j", number=0, part=0, pairs=[["b", 1]]).sync()
    assert reduced(worker) == [[["a", 1], ["b", 2]]]


def test_what_a_reduce_task_has_read_it_does_not_read_again():
    worker = OneNode(MapReduce, "worker1")
    places = [[0, "worker2"], [1, "worker3"]]
    worker.hear("coordinator", "reduce", job="j", number=0, program="sort", places=places)
    worker.hear("worker2", "pairs", job="j", number=0, part=0, pairs=[["a", None]])
    worker.sent.clear()
    worker.hear("coordinator", "reduce", job="j", number=0, program="sort", places=places)
    assert [dest for dest, _ in worker.sent] == ["worker3"]


def test_a_reduce_task_reads_elsewhere_when_it_is_told_of_another_place():
    # 3.3: all workers that execute reduce tasks are notified of the re-execution
    worker = OneNode(MapReduce, "worker1")
    for place in ("worker2", "worker3"):
        worker.hear("coordinator", "reduce", job="j", number=0, program="sort", places=[[0, place]])
    assert [dest for dest, body in worker.sent if body["type"] == "read"] == ["worker2", "worker3"]


def test_an_output_is_told_when_it_is_complete_and_on_disk():
    worker = reduce(mapper())
    assert reduced(worker) == []
    assert reduced(worker.sync()) == [["a", "b"]]


@pytest.mark.parametrize(("bug", "output"), [((), None), (("no-atomic-rename",), ["a"])])
def test_a_file_that_a_crash_left_unfinished_is_no_output(bug, output):
    # 3.3: atomic commits of task outputs
    worker = reduce(mapper(*bug))
    cut = next(at for at, record in enumerate(worker.log) if '"output"' in record) + 1
    again = worker.next_life(worker.log[:cut])
    again.hear("coordinator", "reduce", job="j", number=0, program="sort", places=[[0, "worker1"]])
    assert reduced(again) == ([] if output is None else [output])


def test_what_a_crash_left_unfinished_is_not_part_of_the_next_try():
    worker = reduce(mapper())
    cut = next(at for at, record in enumerate(worker.log) if '"output"' in record) + 1
    again = reduce(worker.next_life(worker.log[:cut])).sync()
    assert reduced(again) == [["a", "b"]]
    third = again.kill().hear("coordinator", "reduce", job="j", number=0, program="sort", places=[])
    assert reduced(third) == [["a", "b"]]
