"""The order of effects and timers, driven without a process: a scripted node, a real log."""

import pytest

from splitbrain.systems.contract import (
    BaseNode,
    CancelTimer,
    Member,
    Note,
    Now,
    Persist,
    Persisted,
    Received,
    Replace,
    Send,
    SetTimer,
    TimerFired,
)
from splitbrain.systems.outbox import ContractError, label
from splitbrain.systems.runtime.driver import Driver
from splitbrain.systems.runtime.log import Log, recover
from splitbrain.systems.runtime.triggers import Triggers


class Scripted(BaseNode):
    """Answers each event with what the test laid down for it."""

    def __init__(self):
        me = Member("n1", "server", "", {})
        super().__init__(me, [me])
        self.answers = []
        self.seen = []

    def step(self, event, now):
        self.seen.append(event)
        for position, (awaited, effects) in enumerate(self.answers):
            if awaited == event:
                del self.answers[position]
                return effects
        return []


class Stage:
    def __init__(self, directory):
        self.node = Scripted()
        self.directory = directory
        self.log = Log(directory)
        self.time = 100
        self.out = []
        self.instants = []
        self.flushed = []
        self.triggers = Triggers()
        self.driver = Driver(
            self.node,
            self.log,
            now=lambda: Now(self.time, 0),
            date=lambda now: now.steady,
            send=lambda dest, body: self.out.append((dest, body["type"])),
            note=self.noted,
            flush=lambda: self.flushed.append((list(self.out), self.log.waiting)),
            triggers=self.triggers,
            stop=lambda trigger, effect: self.out.append((trigger, label(effect))),
        )

    def noted(self, instant, note):
        self.out.append(note.kind)
        self.instants.append(instant)

    def on(self, event, *effects):
        self.node.answers.append((event, list(effects)))

    def message(self, *effects):
        self.on(Received("c", {}), *effects)
        self.driver.receive("c", {})


@pytest.fixture
def stage(tmp_path):
    stage = Stage(tmp_path)
    yield stage
    stage.log.close()


def test_what_is_sent_at_once_goes_out_before_the_sync_and_what_waits_after(stage):
    stage.message(Persist(0, "r", '"r"'), Send("n2", {"type": "late"}, 0), Send("n2", {"type": "early"}))
    assert stage.out == [("n2", "early")]
    assert recover(stage.directory / "log").records == []
    stage.driver.finish_turn()
    assert stage.flushed == [([("n2", "early")], True)], (
        "it leaves this process before the disk is waited for"
    )
    assert stage.out == [("n2", "early"), ("n2", "late")]
    assert recover(stage.directory / "log").records == ["r"]


def test_a_note_has_the_time_that_its_node_saw_though_the_process_was_stopped_since(stage):
    """What a node does by its clock, such as within a lease, is judged by that."""
    stage.node.step = lambda event, now: setattr(stage, "time", 900) or [Note("holds", {})]
    stage.driver.receive("c", {})
    assert stage.instants == [100]


def test_an_effect_whose_record_is_durable_overtakes_one_that_waits(stage):
    stage.message(Persist(0, "r", '"old"'))
    stage.driver.finish_turn()
    stage.message(Persist(1, "r", '"new"'), Note("waits-for-new", {}, 1), Note("waits-for-old", {}, 0))
    assert stage.out == ["waits-for-old"]
    stage.driver.finish_turn()
    assert stage.out == ["waits-for-old", "waits-for-new"]


def test_an_armed_trigger_stops_the_node_at_the_effect_that_it_names_and_only_once(stage):
    stage.triggers.arm("t", "send vote", {}, 0)
    stage.message(Send("n2", {"type": "vote"}), Send("n3", {"type": "vote"}))
    assert stage.out == [("n2", "vote"), ("t", "send vote"), ("n3", "vote")]


def test_what_a_node_persists_on_persisted_is_synced_in_the_same_turn(stage):
    stage.on(Persisted(0), Persist(1, "r", '"second"'), Note("done", {}, 1))
    stage.message(Persist(0, "r", '"first"'))
    stage.driver.finish_turn()
    assert [event for event in stage.node.seen if isinstance(event, Persisted)] == [
        Persisted(0),
        Persisted(1),
    ]
    assert stage.out == ["done"]


def test_a_replaced_log_is_announced_like_a_persist(stage):
    stage.message(Persist(0, "r", '"a"'), Replace(1, ['"b"']), Persist(2, "r", '"c"'), Note("done", {}, 2))
    assert recover(stage.directory / "log").records == ["b"]
    stage.driver.finish_turn()
    assert recover(stage.directory / "log").records == ["b", "c"]
    assert stage.node.seen[-1] == Persisted(2)
    assert stage.out == ["done"]


def test_a_timer_that_an_earlier_one_cancels_or_moves_does_not_fire_now(stage):
    stage.message(SetTimer("a", 1), SetTimer("b", 2), SetTimer("c", 3), SetTimer("d", 4))
    stage.on(TimerFired("a"), CancelTimer("b"), SetTimer("c", 50))
    stage.time += 10
    stage.driver.finish_turn()
    assert stage.node.seen[1:] == [TimerFired("a"), TimerFired("d")]
    assert stage.driver.due() == 110 + 50


def test_a_timer_of_delay_0_that_a_timer_sets_waits_for_the_next_turn(stage):
    """Else a node could keep the loop from ever reading its sockets."""
    stage.message(SetTimer("a", 0))
    stage.on(TimerFired("a"), SetTimer("a", 0))
    stage.driver.finish_turn()
    assert stage.node.seen[1:] == [TimerFired("a")]
    assert stage.driver.due() == 100


def test_a_persist_id_that_does_not_rise_is_named(stage):
    stage.message(Persist(3, "r", '"r"'))
    with pytest.raises(ContractError, match="record 3 was written after record 3"):
        stage.message(Persist(3, "r", '"r"'))
