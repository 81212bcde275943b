"""Steps that come only on some calls. The programs run on the made-up wire."""

import pytest

from splitbrain.search.sweep import messages
from splitbrain.spec.trial_log import TrialLog, TrialRecord

from .wire import Wire


@pytest.fixture
def miss(monkeypatch):
    """Return a function that lets a trial miss a step, and gives the cells that are added."""

    def added(learned, label, node=0):
        at_the_step = (each for each in learned.experiments if each.step == f"app > redis: {label}")
        missed = next(each for each in at_the_step if each.how.nodes[0] == node)
        log = TrialLog(trials=[TrialRecord(began=0), TrialRecord(began=1)])
        monkeypatch.setattr(messages, "read_trials", lambda run: log)
        [seen] = learned.sweep.observe([missed], None)
        return {(each.group, each.step) for each in seen.at_first_call}

    return added


def in_blocks(fetches_on):
    def program(wire, f, key):
        wire.ask(f"SET order:{key} 1")
        wire.calls[wire.node] += 1
        if wire.calls[wire.node] % 3 == fetches_on:
            wire.ask(f"GET block:{key}")
            wire.ask(f"SET block:{key} 1")
        wire.ask(f"SET done:{key} 1")

    return program


def test_a_missed_step_that_the_first_call_has_is_tried_on_a_new_cluster(learn, miss):
    learned = learn(in_blocks(fetches_on=1))
    assert miss(learned, "SET block:?") == {
        ("order, on a new cluster", "app > redis: GET block:?"),
        ("order, on a new cluster", "app > redis: SET block:?"),
    }
    assert "Some steps of order seem to come only now and then" in learned.sweep.remarks[-1]


def test_a_missed_step_that_the_first_call_lacks_adds_no_cell(learn, miss):
    assert miss(learn(in_blocks(fetches_on=0)), "SET block:?") == set()


def test_a_missed_step_that_every_call_had_adds_no_cell(learn, miss):
    learned = learn(in_blocks(fetches_on=1))
    assert miss(learned, "SET order:?") == set()
    assert learned.sweep.remarks == []


def test_a_step_that_was_missed_on_the_second_node_is_tried_on_that_node(learn, miss):
    learned = learn(in_blocks(fetches_on=1), faults=("hold-request",), nodes=2)
    assert {group for group, _ in miss(learned, "SET block:?", node=1)} == {
        "order on the second node, on a new cluster"
    }


def test_a_first_call_that_takes_a_lock_does_not_stand_for_later_ones_that_take_none(learn, miss):
    def program(wire, f, key):
        if wire.calls[f] == 1:
            wire.ask(f"SET lock:{key} 1")
        in_blocks(fetches_on=1)(wire, f, key)

    assert miss(learn(program), "SET block:?") == set()


@pytest.mark.parametrize("why", ["attempts", "was_turned_away", "found"])
@pytest.mark.parametrize("nodes", [1, 2])
def test_a_second_try_leads_the_operation_and_its_rival_to_a_later_block(learn, nodes, why):
    program = in_blocks(fetches_on=1)
    learned = learn(program, faults=("hold-request", "lose-reply"), nodes=nodes)
    at_the_step = [each for each in learned.experiments if each.step == "app > redis: SET block:?"]
    assert len(at_the_step) > nodes
    for experiment in at_the_step:
        setattr(experiment, why, 1)
        *lead_up, record = Wire(program, None).run(learned.sweep.plan([experiment]).trials).trials
        fetching = {message.side for message in record.messages if message.label == "SET block:?"}
        has_rival_elsewhere = nodes == 2 and experiment.rival and "same node" not in experiment.rival
        assert fetching >= ({"operation", "rival"} if has_rival_elsewhere else {"operation"})
        assert lead_up
        sharing = [other for other in learned.experiments if learned.sweep.may_share_a_run(other, experiment)]
        assert sharing == [experiment]
