"""The coordinator: who gets which task, and what it does about workers that fail or dawdle.

Sections are those of Dean & Ghemawat 2004.
"""

from collections import Counter

import pytest

from splitbrain.systems.errors import TEMPORARILY_UNAVAILABLE
from splitbrain.systems.map_reduce import MapReduce
from tests.systems.one_node import OneNode

WORKERS = ("worker1", "worker2", "worker3")
LINES = ["a b", "c d", "e f"]


@pytest.fixture
def coordinator():
    return ready()


def ready(*bugs):
    """A coordinator that has heard of three workers and got a job of three lines."""
    node = OneNode(MapReduce, "coordinator", *bugs).wait(0)
    alive(node, *WORKERS)
    return node.hear("c1", "run", msg_id=1, program="word-count", lines=LINES).sync()


def alive(node, *workers):
    for worker in workers:
        node.hear(worker, "alive")
    return node


def told(node, kind):
    """Whom the newest round of tasks of that kind went to, by number, and take them out."""
    tasks = {body["number"]: worker for worker, body in node.sent if body["type"] == kind}
    bodies = [body for _, body in node.sent if body["type"] == kind]
    node.sent.clear()
    return tasks, bodies


def map_all(node):
    """Have both map tasks done by whoever got them; return who that was."""
    tasks, bodies = told(node, "map")
    for number, worker in tasks.items():
        node.hear(worker, "mapped", job=bodies[0]["job"], number=number)
    return tasks, bodies[0]["job"]


def test_the_input_is_split_and_each_piece_is_mapped(coordinator):
    # 3.1, step 1
    tasks, bodies = told(coordinator, "map")
    assert sorted(tasks) == [0, 1]
    assert sorted(line for body in bodies for line in body["lines"]) == LINES


def test_reduce_tasks_wait_for_all_map_tasks_and_learn_where_their_output_is(coordinator):
    # 3.1, steps 4 and 5
    tasks, bodies = told(coordinator, "map")
    coordinator.hear(tasks[0], "mapped", job=bodies[0]["job"], number=0)
    assert told(coordinator, "reduce")[0] == {}
    coordinator.hear(tasks[1], "mapped", job=bodies[0]["job"], number=1)
    reduces, bodies = told(coordinator, "reduce")
    assert sorted(reduces) == [0, 1]
    assert bodies[0]["places"] == [[0, tasks[0]], [1, tasks[1]]]


def test_the_client_gets_the_output_of_all_reduce_tasks_in_order(coordinator):
    # 3.1, step 7
    _, job = map_all(coordinator)
    coordinator.hear("worker1", "reduced", job=job, number=1, output=["z"])
    assert coordinator.replies == []
    coordinator.hear("worker2", "reduced", job=job, number=0, output=["a"])
    assert coordinator.replies == [("c1", 1, {"type": "run_ok", "value": ["a", "z"]})]


def test_what_was_completed_before_is_ignored(coordinator):
    # 3.3: a completion message for an already completed map task
    tasks, job = map_all(coordinator)
    other = next(worker for worker in WORKERS if worker != tasks[0])
    coordinator.sent.clear()
    coordinator.hear(other, "mapped", job=job, number=0).wait(0.1)
    assert told(coordinator, "reduce")[1][0]["places"][0] == [0, tasks[0]]


@pytest.mark.parametrize(("bug", "output"), [((), ["a", "z"]), (("both-commit",), ["a", "a", "z"])])
def test_of_two_executions_of_a_task_one_output_is_left(bug, output):
    # 3.3: both rename their file to the same name
    node = ready(*bug)
    _, job = map_all(node)
    for worker, number, record in (("worker1", 0, "a"), ("worker2", 0, "a"), ("worker1", 1, "z")):
        node.hear(worker, "reduced", job=job, number=number, output=[record])
    assert node.replies[0][2]["value"] == output


def test_workers_are_pinged_and_the_tasks_of_a_silent_one_go_to_others(coordinator):
    # 3.3: worker failure, tasks in progress
    tasks, _ = told(coordinator, "map")
    others = [worker for worker in WORKERS if worker != tasks[0]]
    for _ in range(8):
        alive(coordinator.wait(0.1), *others)
    assert Counter(worker for worker, body in coordinator.sent if body["type"] == "ping")[tasks[0]] == 8
    coordinator.sent.clear()
    coordinator.wait(0.1)
    everyone = {worker for worker, body in coordinator.sent if body["type"] == "map"}
    assert everyone == set(others)


@pytest.mark.parametrize(("bug", "done_again"), [((), True), (("lost-map-output",), False)])
def test_the_map_output_of_a_dead_worker_is_made_again(bug, done_again):
    # 3.3: worker failure, completed map tasks
    node = ready(*bug)
    tasks, _ = map_all(node)
    others = [worker for worker in WORKERS if worker != tasks[0]]
    for _ in range(7):
        alive(node.wait(0.1), *others)
    node.sent.clear()
    node.wait(0.1)
    again, _ = told(node, "map")
    assert bool(again) is done_again
    assert tasks[0] not in again.values()


def test_a_completed_reduce_task_survives_its_worker(coordinator):
    # 3.3: its output does not lie on that worker's disk alone
    _, job = map_all(coordinator)
    coordinator.hear("worker1", "reduced", job=job, number=0, output=["a"])
    for _ in range(7):
        alive(coordinator.wait(0.1), "worker2", "worker3")
    coordinator.hear("worker2", "reduced", job=job, number=1, output=["z"])
    assert coordinator.replies[0][2]["value"] == ["a", "z"]


def test_a_straggler_gets_a_backup(coordinator):
    # 3.6
    tasks, _ = told(coordinator, "map")
    for _ in range(2):
        alive(coordinator.wait(0.1), *WORKERS)
    assert told(coordinator, "map")[0] == tasks
    alive(coordinator.wait(0.2), *WORKERS)
    executing = [worker for worker, body in coordinator.sent if body["type"] == "map" and body["number"] == 0]
    assert len(set(executing)) == 2
    assert ("backup", 0) in [
        (kind, int(fields["task"][-1])) for kind, fields in coordinator.notes if "task" in fields
    ]


def test_if_the_coordinator_fails_its_jobs_are_aborted_and_the_client_asks_again(coordinator):
    # 3.3: master failure
    _, job = map_all(coordinator)
    after = alive(coordinator.power_cut().wait(0), *WORKERS)
    after.hear("worker1", "reduced", job=job, number=0, output=["a"])
    assert after.replies == []
    after.hear("c1", "run", msg_id=1, program="word-count", lines=LINES).sync()
    _, bodies = told(after, "map")
    assert {body["job"] for body in bodies}.isdisjoint({job})


@pytest.mark.parametrize("body", [{"program": "rm", "lines": []}, {"program": "sort", "lines": [["a"]]}])
def test_what_is_no_job_is_refused_and_nobody_works_on_it(coordinator, body):
    coordinator.sent.clear()
    coordinator.hear("c2", "run", msg_id=1, **body)
    assert coordinator.replies[0][2]["code"] == 12
    assert coordinator.sent == []


def test_a_job_beyond_the_most_that_are_under_way_is_to_be_asked_for_again(coordinator):
    most = MapReduce.settings["most_jobs"]
    for number in range(most):
        coordinator.hear(f"other{number}", "run", msg_id=1, program="sort", lines=LINES).sync()
    refused = [(client, body["code"]) for client, _, body in coordinator.replies]
    assert refused == [(f"other{most - 1}", TEMPORARILY_UNAVAILABLE)]
