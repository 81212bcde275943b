"""What a sweep learns from programs on the made-up wire: each write is a step, or a doubt."""

import uuid
from itertools import count

import pytest

from splitbrain.search.sweep import messages
from splitbrain.search.sweep.balance import imbalances
from splitbrain.spec.trial_log import Message, TrialLog, TrialRecord

from .test_traffic import NIL, resp

SHOP = str(uuid.UUID(int=1 << 100))


def test_an_id_that_recurs_beside_several_keys_is_shared(learn):
    def program(wire, f, key):
        wire.ask(f"GET shop:{key}", resp(SHOP))
        wire.ask(f"SET last:{SHOP} 1")

    learned = learn(program)
    assert ("order", "app > redis: SET last:?", None) in learned.steps
    assert (learned.doubts, learned.lessons) == ("", 1)


def test_an_id_that_only_the_first_key_was_seen_with_does_not_hide_a_step(learn):
    def program(wire, f, key):
        if wire.calls[f] == 1:
            wire.ask(f"GET shop:{key}", resp(SHOP))
        wire.ask(f"SET last:{SHOP} 1")

    learned = learn(program)
    assert ("order", "app > redis: SET last:?", "names-other-key") in learned.steps
    assert learned.doubts == ""


@pytest.mark.parametrize(
    ("of_the_job", "of_the_timer", "mark"),
    [
        ("{id}", "{tick}", "request-names-id"),
        ("x{id}", "probe", "request-is-new"),
        ("all", "all", "follows-operation"),
    ],
)
def test_a_write_that_a_timer_also_sends_is_tried_by_the_best_sign(learn, of_the_job, of_the_timer, mark):
    ticks = count(5000)

    def program(wire, f, key):
        number = str(100 + wire.calls[f])
        wire.ask(f"LPUSH jobs {key}")
        wire.ask("RPOP jobs", resp(number, key), "worker")
        wire.ask(f"SADD done {of_the_job.format(id=number)}", peer="worker")

    def tick(wire):
        wire.ask("RPOP jobs", NIL, "worker")
        wire.ask(f"SADD done {of_the_timer.format(tick=next(ticks))}", peer="worker")

    learned = learn(program, tick)
    assert {only for _, step, only in learned.steps if step.endswith("SADD done")} == {mark}
    if mark == "follows-operation":
        assert "nothing tells them apart" in learned.doubts
    else:
        assert learned.doubts == ""


@pytest.mark.parametrize("burst", [1, 2])
def test_a_heartbeat_that_keeps_its_beat_is_no_doubt(learn, burst):
    def tick(wire):
        for _ in range(burst):
            wire.ask("INCR beats")

    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"), tick)
    assert (learned.doubts, learned.lessons) == ("", 1)


def test_a_timers_write_that_an_operation_sends_only_after_others_is_a_doubt(learn):
    def program(wire, f, key):
        wire.ask(f"SET {key} {f}")
        if (wire.state.get(key), f) == ("pay", "ship"):
            wire.ask("INCR total")
        wire.state[key] = f
        return True

    learned = learn(program, lambda wire: wire.ask("INCR total"), "Parcels")
    assert "`app > redis: INCR total` may write. Both" in learned.doubts


def test_a_write_that_reports_no_change_is_still_tried_if_the_operation_waits_for_it(learn):
    def remove(wire):
        wire.ask("SREM old all", b":0\r\n")

    learned = learn(lambda wire, f, key: remove(wire) or wire.ask(f"SET {key} 1"), remove)
    assert ("order", "app > redis: SREM old", "follows-operation") in learned.steps


@pytest.mark.parametrize("is_also_the_operations", [True, False])
def test_a_bypassed_fault_went_astray_unless_only_a_timer_sends_its_request(
    learn, monkeypatch, is_also_the_operations
):
    def program(wire, f, key):
        wire.ask(f"SET {key} 1")
        if is_also_the_operations:
            wire.ask("INCR total")

    learned = learn(program, lambda wire: wire.ask("INCR total"))
    log = TrialLog(trials=[TrialRecord(began=0), TrialRecord(began=1, struck=1, was_bypassed=True)])
    monkeypatch.setattr(messages, "read_trials", lambda run: log)
    [seen] = learned.sweep.observe([one for one in learned.experiments if "INCR" in one.step], None)
    assert (bool(seen.astray), learned.doubts) == (is_also_the_operations, "")


def test_a_trial_is_told_how_long_its_operation_takes_and_gets_longer_at_a_second_try(learn):
    learned = learn(lambda wire, f, key: [wire.ask(f"INCR {key}") for _ in range(10)])
    first, second = learned.experiments[:2]
    second.attempts = 1
    _, usual, patient = learned.sweep.plan([first, second]).trials
    assert 2 < usual.takes < patient.takes


@pytest.mark.parametrize(
    ("marks", "is_reached"), [(["request-names-key", "follows-operation"], True), ([], False)]
)
def test_a_fault_that_met_a_timers_message_with_its_label_did_not_reach_its_step(
    learn, monkeypatch, marks, is_reached
):
    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"))
    struck = Message(
        asker="app", asked="redis", label="SET ?", node="app", sent=1, marks=marks, fault="lose-reply"
    )
    log = TrialLog(trials=[TrialRecord(began=0), TrialRecord(began=1, struck=1, messages=[struck])])
    monkeypatch.setattr(messages, "read_trials", lambda run: log)
    assert learned.sweep.observe(learned.experiments[-1:], None)[0].is_reached == is_reached


def test_the_timer_of_a_node_that_takes_no_part_is_listed_and_is_no_doubt(learn):
    learned = learn(
        lambda wire, f, key: wire.ask(f"SET {key} 1"), lambda wire: wire.ask("INCR beats", peer="worker")
    )
    (periodic,) = (account for account in learned.books["accounts"] if account["reason"] == "periodic")
    assert ([entry["label"] for entry in periodic["entries"]], learned.doubts) == (["INCR beats"], "")


def test_a_write_that_needs_two_earlier_operations_is_swept_after_them(learn):
    def program(wire, f, key):
        wire.ask(f"GET state:{key}")
        if wire.state.get(key) != {"create": None, "pay": "create", "ship": "pay"}[f]:
            return False
        wire.state[key] = f
        wire.ask(f"SET state:{key} {f}")
        return True

    learned = learn(program, workload="Parcels")
    assert ("ship after create, pay", "app > redis: SET state:?", None) in learned.steps
    assert learned.doubts == ""


@pytest.mark.parametrize("answer", [False, "sold out"])
def test_an_operation_that_is_only_ever_refused_is_a_doubt(learn, answer):
    assert "only its refusal" in learn(lambda wire, f, key: wire.ask(f"GET {key}") or answer).doubts


def test_a_write_of_the_first_operation_is_tried_on_a_new_cluster(learn):
    def program(wire, f, key):
        if wire.calls[f] == 1:
            wire.ask("INCR shops")
        wire.ask(f"SET {key} 1")

    learned = learn(program)
    assert ("order, on a new cluster", "app > redis: INCR shops", None) in learned.steps
    assert (learned.doubts, learned.lessons) == ("", 2)


def test_a_write_that_comes_only_now_and_then_is_a_doubt(learn):
    def program(wire, f, key):
        if wire.calls[f] == 3:
            wire.ask("DEL old")
        wire.ask(f"SET {key} 1")

    assert "`app > redis: DEL old` may write, and was not swept" in learn(program).doubts


@pytest.mark.parametrize(("rounds", "is_doubt"), [(20, False), (21, True)])
def test_each_round_of_a_loop_that_writes_is_a_step_or_a_doubt(learn, rounds, is_doubt):
    learned = learn(lambda wire, f, key: [wire.ask(f"INCR {key}") for _ in range(rounds)])
    assert ("order", "app > redis: INCR ? #20", None) in learned.steps
    assert ("first 20 rounds" in learned.doubts) == is_doubt


@pytest.mark.parametrize(
    ("data", "named"), [(b"AMQP\0\0\x09\x01", "an unknown protocol"), (b"GET key", "never ended")]
)
def test_bytes_that_no_reader_takes_are_a_doubt(learn, data, named):
    def program(wire, f, key):
        wire.send(data, connection=wire.calls[f])
        wire.ask(f"SET {key} 1")

    assert named in learn(program).doubts


def test_a_message_that_is_in_no_list_or_a_step_without_a_row_unbalances_the_books(learn):
    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"))
    assert "has no row" in next(imbalances(learned.books, learned.grid[1:]))
    learned.books["accounts"][0]["entries"][0]["count"] -= 1
    assert "1 are in no list" in next(imbalances(learned.books, learned.grid))


def test_one_hold_at_each_step_also_has_its_rival_on_another_key_which_is_looked_at(learn):
    learned = learn(lambda wire, f, key: wire.ask("INCR total"), faults=("hold-request", "hold-reply"))
    [apart] = [one for one in learned.experiments if one.rival == "order on another key"]
    trial = learned.sweep.plan([apart]).trials[-1]
    assert trial.operation.key != trial.rival.key
    assert {call.key for call in trial.then} == {trial.operation.key, trial.rival.key}


@pytest.mark.parametrize("retries", [0, 1])
def test_a_lost_reply_after_an_earlier_retry_is_tried_again_on_a_fresh_cluster(learn, monkeypatch, retries):
    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"))
    write = {"asker": "app", "asked": "redis", "label": "SET ?", "node": "app", "sent": 1, "may_write": True}
    lost, again = Message(**write, fault="lose-reply"), Message(**write, faults_before=1)
    sent = [[], [lost, *[again] * retries], [lost]]
    log = TrialLog(trials=[TrialRecord(began=at, struck=1, messages=own) for at, own in enumerate(sent)])
    monkeypatch.setattr(messages, "read_trials", lambda run: log)
    first, second = learned.experiments
    assert [seen.is_tentative for seen in learned.sweep.observe([first, second], None)] == [
        False,
        bool(retries),
    ]
    second.attempts = retries
    assert learned.sweep.may_share_a_run(first, second) == (not retries)


@pytest.mark.parametrize("member", ["x{calls}", "all"])
def test_a_timers_write_that_an_operation_sends_twice_is_two_steps(learn, member):
    def program(wire, f, key):
        for _ in range(2):
            wire.ask(f"SADD done {member.format(calls=wire.calls[f])}")

    learned = learn(program, lambda wire: wire.ask("SADD done all"))
    assert "app > redis: SADD done #2" in {step for _, step, _ in learned.steps}
