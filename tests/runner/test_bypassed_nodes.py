"""When a run waits for a node whose peers answer its clients, and when those clients stay with it."""

import pytest

from splitbrain.runner.bypassed_nodes import BypassedNodes
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.systems import KeyValueRequests
from tests.judging.stories import NODES, WIPE, Store, asked, ending, facts, fault

BEFORE = asked("n1 n2 n3", 0, 5)


def watched(until, early=(), **story):
    """Return whether the run waits, and on whom clients insist, if n3 answers for n2 from 6 s on."""
    bypassed = BypassedNodes(prepare(RunOptions("quorum-kv", "sim", faults=())).spec, Store)
    client = KeyValueRequests()("c1", NODES, "n2", {})
    bypassed.enlist(client)
    for attempt in early:
        bypassed.take_note(attempt, answered_by="n3")
    after = asked("n1 n2 n3", 6, 7)
    for attempt in after:
        bypassed.take_note(attempt, answered_by="n3" if attempt.node == "n2" else attempt.node)
    bypassed.look(lambda: facts(BEFORE, after, **story))
    return bypassed.are_awaited(facts(BEFORE, after, now=until, **story)), set(client.insists_on)


@pytest.mark.parametrize(("until", "insisted_on"), [(36, set()), (37, {"n2"})])
def test_a_node_has_its_time_to_start_before_its_clients_insist(until, insisted_on):
    assert watched(until) == (True, insisted_on)


def test_a_hiccup_before_the_faults_makes_no_standby_of_a_node_but_a_habit_does():
    of_n2 = [attempt for attempt in BEFORE if attempt.node == "n2"]
    assert watched(40, early=of_n2[:2]) == (True, {"n2"})
    assert watched(40, early=of_n2[:10]) == (False, set())


def test_an_overloaded_machine_is_no_reason_not_to_ask():
    assert watched(40, ending=ending(starved="no core")) == (True, {"n2"})


@pytest.mark.parametrize(
    "hit",
    [fault(name="wiped-disk", action=WIPE), fault(dead=("n2",)), fault(cleared=None)],
    ids=["wiped", "dead for good", "still down"],
)
def test_a_node_that_need_not_serve_is_left_alone(hit):
    assert watched(40, faults=[hit]) == (False, set())
