"""How long the loop waits: until something is due, the phase is over, or as long as the backend likes."""

from itertools import count

import pytest

from splitbrain.faults.nemesis import Nemesis
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.faults.targets import Cluster
from splitbrain.generators import delay
from splitbrain.plugins.registry import find
from splitbrain.runner.interpreter import Interpreter
from splitbrain.runner.loop import MAX_SLEEP_NS, EventLoop
from splitbrain.runner.suspension import Suspension
from splitbrain.systems.raft import RaftSystem

SECOND = 1_000_000_000
CLUSTER = Cluster(RaftSystem.members({"server": 3}))


class Lines:
    def __init__(self):
        self.lines = []

    def append(self, line):
        self.lines.append(line)
        return len(self.lines) - 1


class Silent:
    """A cluster in which nothing happens but time: each wait lasts as long as it was asked to."""

    nodes = ("n1", "n2", "n3")

    def __init__(self):
        self.clock = 0
        self.waits = []
        self.sent = []

    def now(self):
        return self.clock

    def poll(self, until):
        self.waits.append((self.clock, until))
        self.clock = max(self.clock, until)
        return []

    def send(self, client, dest, body):
        self.sent.append(self.clock)

    def retire(self, client):
        pass

    def perform(self, action):
        raise AssertionError(f"nothing was planned, and yet {action} was asked for")


class Virtual(Silent):
    longest_sleep = None


def run(backend, operations=None, faults=(), suspension=None):
    journal = Lines()
    interpreter = Interpreter(
        operations,
        concurrency=1,
        nodes=backend.nodes,
        client=lambda name, preferred: RaftSystem.client(name, backend.nodes, preferred, {}),
        journal=journal,
        timeout=SECOND,
    )
    nemesis = Nemesis(
        Plan(1, 10.0, 2.0, faults),
        {"kill": find("faults", "kill").make()},
        backend,
        cluster=CLUSTER,
        leaders={},
        journal=journal.append,
        record=interpreter.record_nemesis,
    )
    loop = EventLoop(backend, interpreter, nemesis, lambda: False, lambda *_: None, fail_fast=False)
    loop.suspension = suspension
    loop.phase("main", lambda now: now >= 10 * SECOND, by=(10 * SECOND,))
    loop.phase("recovery", lambda now: now >= 12 * SECOND, by=(12 * SECOND,))
    return loop.course(), journal


def test_a_backend_in_real_time_is_never_waited_for_longer_than_an_interrupt_may_take():
    backend = Silent()
    course, _ = run(backend)
    assert max(until - since for since, until in backend.waits) == MAX_SLEEP_NS
    assert course.ended == 12 * SECOND


def test_a_backend_of_its_own_bound_is_waited_for_that_long():
    backend = Silent()
    backend.longest_sleep = SECOND
    run(backend)
    assert backend.waits[0] == (0, SECOND)


def test_a_backend_in_virtual_time_is_waited_for_until_the_phase_is_over():
    backend = Virtual()
    course, _ = run(backend)
    assert backend.waits == [(0, 10 * SECOND), (10 * SECOND, 12 * SECOND)]
    assert course.ended == 12 * SECOND


def test_a_wait_ends_when_an_operation_or_a_fault_is_due():
    backend = Virtual()
    once = delay(3.0, [{"f": "read", "key": "k"}])
    faults = (PlannedFault("k", "kill", 1.0, at=20.0),)
    run(backend, once, faults)
    assert backend.sent
    assert all(since < until for since, until in backend.waits)


@pytest.mark.parametrize(("gap", "is_given_up"), [(1, False), (3600, True)])
def test_a_run_that_was_suspended_is_given_up(monkeypatch, gap, is_given_up):
    times = count(1, gap)
    monkeypatch.setattr("time.clock_gettime", lambda _: next(times))
    course, _ = run(Silent(), suspension=Suspension())
    assert ("suspended" in course.lost) == is_given_up
