"""What a sweep learns from programs on the made-up wire: each write of an operation is a step, or a doubt."""

import uuid
from functools import partial
from itertools import count

import pytest

from splitbrain.sweep.grid import Result
from tests.sweep.test_traffic import NIL, resp

SHOP = str(uuid.UUID(int=1 << 100))


def test_an_id_that_recurs_beside_several_keys_is_shared(learn):
    def program(wire, f, key):
        wire.ask(f"GET shop:{key}", resp(SHOP))
        wire.ask(f"SET last:{SHOP} 1")

    learned = learn(program)
    assert ("order", "app > redis: SET last:?", None) in learned.steps
    assert (learned.doubts, learned.surveys) == ("", 1)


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
    for experiment in learned.experiments:
        experiment.result = Result.OK
    caveats = " ".join(learned.sweep.caveats(learned.experiments))
    assert (learned.doubts, "may have struck a periodic task" in caveats) == ("", mark == "follows-operation")


def test_the_first_write_of_a_timer_on_a_new_cluster_is_not_taken_for_the_jobs(learn):
    def program(wire, f, key, *, meets_timer=False):
        wire.ask(f"LPUSH jobs {key}")
        if meets_timer and wire.calls[f] > 1:
            tick(wire)
        wire.ask(f"SADD done x{wire.calls[f]}", peer="worker")

    def tick(wire):
        wire.ask("SADD done probe", peer="worker")

    learned = learn(program, tick)
    disturbed = partial(program, meets_timer=True)
    [seen], [record] = learned.attempt(learned.at("SADD done"), disturbed)
    writes = [one for one in (*record.messages, *record.others) if one.label == "SADD done"]
    assert (seen.is_reached, [bool(one.fault) for one in writes[:2]]) == (True, [False, True])
    [seen], _ = learned.attempt(learned.at("SADD done"), disturbed, tick=None)
    assert (seen.has_struck, seen.is_reached) == (True, False), "a timer that starts late"


@pytest.mark.parametrize("burst", [1, 2])
def test_a_heartbeat_is_listed_and_gets_no_trial(learn, burst):
    def tick(wire):
        for _ in range(burst):
            wire.ask("INCR beats")

    learned = learn(lambda wire, f, key: wire.ask(f"SET {key} 1"), tick)
    assert (learned.doubts, learned.surveys) == ("", 1)
    assert (learned.listed("at-rest"), learned.at("INCR beats")) == (["INCR beats"], [])


@pytest.mark.slow
def test_a_timers_write_that_an_operation_sends_only_after_others_is_swept_there(learn):
    def program(wire, f, key):
        wire.ask(f"SET {key} {f}")
        if (wire.state.get(key), f) == ("pay", "ship"):
            wire.ask("INCR total")
        wire.state[key] = f
        return True

    learned = learn(program, lambda wire: wire.ask("INCR total"), "Parcels")
    assert learned.groups_of("app > redis: INCR total") == {"ship after pay"}


def test_a_write_that_reports_no_change_is_still_tried_if_the_operation_waits_for_it(learn):
    def remove(wire):
        wire.ask("SREM old all", b":0\r\n")

    learned = learn(lambda wire, f, key: remove(wire) or wire.ask(f"SET {key} 1"), remove)
    assert ("order", "app > redis: SREM old", "follows-operation") in learned.steps


@pytest.mark.costly
def test_a_trial_is_told_how_long_its_operation_takes_and_gets_longer_at_a_second_try(learn):
    learned = learn(lambda wire, f, key: [wire.ask(f"INCR {key}") for _ in range(10)])
    first, second = learned.experiments[:2]
    second.attempts = 1
    _, usual, patient = learned.sweep.plan([first, second]).trials
    assert 0.2 < usual.takes < patient.takes


@pytest.mark.costly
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
    assert "did real work" in learn(lambda wire, f, key: wire.ask(f"GET {key}") or answer).doubts


def test_a_write_of_the_first_operation_is_tried_on_a_new_cluster(learn):
    def program(wire, f, key):
        if wire.calls[f] == 1:
            wire.ask("INCR shops")
        wire.ask(f"SET {key} 1")

    learned = learn(program)
    assert ("order, on a new cluster", "app > redis: INCR shops", None) in learned.steps
    assert (learned.doubts, learned.surveys) == ("", 1)


@pytest.mark.costly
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


def test_one_hold_at_each_step_also_has_its_rival_on_another_key_which_is_looked_at(learn):
    learned = learn(lambda wire, f, key: wire.ask("INCR total"), faults=("hold-request", "hold-reply"))
    [apart] = [one for one in learned.experiments if one.rival == "order on another key"]
    trial = learned.sweep.plan([apart]).trials[-1]
    assert trial.operation.key != trial.rival.key
    assert {call.key for call in trial.then} == {trial.operation.key, trial.rival.key}


@pytest.mark.parametrize("member", ["x{calls}", "all"])
def test_a_timers_write_that_an_operation_sends_twice_is_two_steps(learn, member):
    def program(wire, f, key):
        for _ in range(2):
            wire.ask(f"SADD done {member.format(calls=wire.calls[f])}")

    learned = learn(program, lambda wire: wire.ask("SADD done all"))
    assert "app > redis: SADD done #2" in {step for _, step, _ in learned.steps}


@pytest.mark.parametrize(
    ("system", "writes", "is_doubt"), [("Shop", 1, True), ("Declaring", 0, True), ("Declaring", 1, False)]
)
def test_an_operation_that_always_gets_4xx_passes_only_if_it_writes_and_is_declared(
    learn, system, writes, is_doubt
):
    def program(wire, f, key):
        wire.ask(f"INCR {key}" if writes else f"GET {key}")
        wire.status = 401

    assert ("always got the status 401" in learn(program, system=system).doubts) == is_doubt


def test_a_write_that_came_once_and_does_not_come_again_is_missed(learn):
    def program(wire, f, key):
        if wire.calls[f] == 20:
            wire.ask("DEL old")
        wire.ask(f"SET {key} 1")

    learned = learn(program)
    [seen], _ = learned.attempt(learned.at("DEL old"), lambda wire, f, key: wire.ask(f"SET {key} 1"))
    assert not seen.is_reached


@pytest.mark.parametrize("block", [2, 3, 4, 7])
def test_an_operation_is_repeated_until_a_step_comes_that_only_some_calls_have(learn, block):
    def program(wire, f, key):
        wire.ask(f"SET order:{key} 1")
        if wire.calls[f] % block == 1:
            wire.ask("GET block")
            wire.ask("SET block 1")

    learned = learn(program)
    for label in ("GET block", "SET block"):
        observed, _ = learned.attempt(learned.at(label))
        assert {seen.is_reached for seen in observed} == {True}
    assert learned.doubts == ""
