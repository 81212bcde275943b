"""A worker: it touches a file only while it holds the lock, as far as its clock can tell."""

import pytest

from splitbrain.systems.contract import SECOND
from splitbrain.systems.errors import TEMPORARILY_UNAVAILABLE
from splitbrain.systems.lock_service import LockService
from tests.systems.one_node import OneNode

ENDED = {"type": "error", "code": 22, "text": "the session has ended"}
CERTAIN = 2 / 3
"""How long a lease of one second holds for certain, if clocks may run apart by a fifth."""


def questions(worker, wish):
    return [body for dest, body in worker.sent if body["type"] == "ask" and body["wish"] == wish]


def told(worker, wish, answer=None):
    """Have the newest question of a kind answered."""
    body = questions(worker, wish)[-1]
    answer = answer or {"type": f"{wish}_ok"}
    worker.hear("server1", "told", session=body["session"], number=body["number"], answer=answer)
    return worker.sync()


def touched(worker):
    return [body["type"] for dest, body in worker.sent if dest == "resource"]


def granted(worker, token=1):
    return told(worker, "acquire", {"type": "acquire_ok", "token": token})


@pytest.fixture
def worker():
    """Return a worker with a session and a client's write."""
    worker = told(OneNode(LockService, "worker1").sync(), "open")
    return worker.hear("c0", "write", msg_id=1, key="x", value=5).sync()


def test_it_touches_a_file_only_when_it_has_the_lock(worker):
    assert touched(worker) == []
    assert touched(granted(worker)) == ["fetch"]


def test_it_stores_what_the_operation_leads_to_and_answers_when_the_lock_is_released(worker):
    granted(worker).hear("resource", "fetched", file="x", token=1, content={})
    assert worker.sent[-1][1]["content"]["values"] == {'"x': 5}
    worker.hear("resource", "stored", token=1)
    assert worker.replies == []
    told(worker, "release")
    assert worker.replies == [("c0", 1, {"type": "write_ok"})]


def test_an_operation_that_another_worker_has_carried_out_is_not_repeated(worker):
    content = {"values": {'"x': 7}, "answers": {"c0": [1, {"type": "write_ok"}]}}
    granted(worker).hear("resource", "fetched", file="x", token=1, content=content)
    assert worker.sent[-1][1]["content"] == content


def test_it_looks_at_its_lease_after_each_wait(worker):
    """Section 2.8: the local lease is a conservative approximation of the master's."""
    worker.time = int(0.7 * SECOND)
    assert touched(granted(worker)) == []


def test_a_lease_counts_from_when_it_was_asked_for(worker):
    """Section 2.8: the time that the answer was under way is lost."""
    worker.wait(0.3)
    told(worker, "keep_alive")
    asked = questions(worker, "keep_alive")[-1]["number"]
    assert asked < worker.time
    assert worker.node.lease == asked + int(CERTAIN * SECOND)


def test_with_its_session_it_loses_its_lock(worker):
    granted(worker).wait(0.2)
    former = worker.node.session
    told(worker, "keep_alive", ENDED)
    told(worker, "open")
    worker.hear("resource", "fetched", file="x", token=1, content={})
    assert worker.node.session != former
    assert touched(worker) == ["fetch"] * touched(worker).count("fetch")
    assert questions(worker, "acquire")[-1]["session"] == worker.node.session


def test_no_two_incarnations_have_a_session_in_common(worker):
    assert worker.power_cut().node.session != worker.node.session


def test_an_answer_to_an_earlier_job_gives_no_lock(worker):
    old = questions(worker, "acquire")[-1]
    granted(worker).hear("resource", "fetched", file="x", token=1, content={})
    told(worker.hear("resource", "stored", token=1), "release")
    worker.hear("c0", "write", msg_id=2, key="x", value=6)
    count = len(touched(worker))
    answer = {"type": "acquire_ok", "token": 1}
    worker.hear("server1", "told", session=old["session"], number=old["number"], answer=answer)
    assert len(touched(worker)) == count


def test_it_asks_for_no_lock_before_its_session_is_open():
    """A session that is opened again has lost the locks that it had; its worker would not know."""
    worker = OneNode(LockService, "worker1").sync()
    worker.hear("c0", "write", msg_id=1, key="x", value=5).wait(0.5)
    assert questions(worker, "acquire") == []
    assert questions(told(worker, "open"), "acquire")


def test_the_clients_of_a_file_that_it_may_not_lock_are_sent_elsewhere(worker):
    """Section 2.3."""
    worker.hear("c1", "write", msg_id=1, key="y", value=6).hear("server1", "denied", lock="x").sync()
    assert [(client, body["code"]) for client, _, body in worker.replies] == [("c0", TEMPORARILY_UNAVAILABLE)]
    assert questions(worker, "acquire")[-1]["lock"] == "y"


def test_a_late_denial_does_not_interrupt_the_work_on_another_file(worker):
    granted(worker).hear("server2", "denied", lock="y")
    assert touched(worker.hear("resource", "fetched", file="x", token=1, content={})) == ["fetch", "store"]
