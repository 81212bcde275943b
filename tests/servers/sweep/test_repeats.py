"""A write is not excused because a step has its label. The programs run on the made-up wire."""

from itertools import count

import pytest

from .test_traffic import NIL, resp

EARLIER = {"create": None, "pay": "create", "ship": "pay"}


def advances(wire, f, key):
    """Take an order to its next state, and return whether this operation was due."""
    wire.ask(f"GET state:{key}")
    if wire.state.get(key) != EARLIER[f]:
        return False
    wire.state[key] = f
    wire.ask(f"SET state:{key} {f}")
    return True


def poll(wire):
    wire.ask("RPOP jobs", NIL, "worker")


def run_job(wire, name, *commands):
    def work():
        wire.ask("RPOP jobs", resp(name), "worker")
        for command in commands:
            wire.ask(command, peer="worker")
        poll(wire)

    wire.ask(f"LPUSH jobs {name}")
    wire.afterwards.append(work)


def groups_of(learned, step):
    return {group for group, own, _ in learned.steps if own == step}


def test_a_write_that_is_reached_without_its_usual_lock_is_swept_on_that_way_too(learn):
    def program(wire, f, key):
        if key not in wire.state:
            wire.ask(f"SET lock:{key} 1")
        wire.state[key] = f
        wire.ask(f"GET count:{key}")
        wire.ask(f"SET count:{key} 1")

    learned = learn(program)
    assert groups_of(learned, "app > redis: SET count:?") == {"order", "order after order"}
    assert (learned.doubts, learned.lessons) == ("", 1)


def test_a_write_that_keeps_its_way_is_swept_once(learn):
    def program(wire, f, key):
        wire.ask(f"SET count:{key} 1")
        if key not in wire.state:
            wire.ask(f"SET first:{key} 1")
        wire.state[key] = f

    assert groups_of(learn(program), "app > redis: SET count:?") == {"order"}


def test_the_rounds_that_a_loop_gains_with_each_call_are_swept_once_in_its_longest_run(learn):
    def program(wire, f, key):
        wire.state[key] = min(wire.state.get(key, 3) + 1, 9)
        for _ in range(wire.state[key]):
            wire.ask(f"INCR item:{key}")
        return wire.state[key]

    learned = learn(program, workload="FewKeys")
    groups = [groups_of(learned, f"app > redis: INCR item:? #{n}") for n in range(4, 11)]
    assert groups == [{"order"}, *[{"order after " + ", ".join(["order"] * 5)}] * 5, set()]
    assert learned.doubts == ""


def test_a_second_round_that_comes_only_now_and_then_is_a_doubt(learn):
    def program(wire, f, key):
        for _ in range(1 + (wire.calls[f] == 3)):
            wire.ask(f"INCR {key}")

    assert "`app > redis: INCR ?` may write, and was not swept" in learn(program).doubts


def test_a_timers_write_that_an_operation_sends_beside_a_step_with_that_label_is_a_doubt(learn):
    def program(wire, f, key):
        wire.ask(f"INCR count:{key}")
        wire.ask("INCR count:1")

    assert "nothing tells them apart" in learn(program, lambda wire: wire.ask("INCR count:1")).doubts


def test_a_timer_that_only_shares_the_label_of_a_step_is_no_doubt(learn):
    learned = learn(lambda wire, f, key: wire.ask(f"INCR count:{key}"), lambda wire: wire.ask("INCR count:1"))
    assert (learned.doubts, learned.lessons) == ("", 1)


@pytest.mark.parametrize("with_jobs", [{"create"}, {"create", "ship"}])
def test_a_workers_write_is_swept_for_each_operation_that_causes_it(learn, with_jobs):
    def program(wire, f, key):
        if (is_due := advances(wire, f, key)) and f in with_jobs:
            run_job(wire, key, f"INCR balance:{key}")
        return is_due

    learned = learn(program, poll, "Parcels")
    assert {group.split()[0] for group in groups_of(learned, "worker > redis: INCR balance:?")} == with_jobs
    assert (learned.doubts, learned.lessons) == ("", len(with_jobs))


def test_a_job_that_names_no_key_and_needs_earlier_operations_is_swept(learn):
    def program(wire, f, key):
        if (is_due := advances(wire, f, key)) and f == "ship":
            run_job(wire, "parcel", "INCR shipped")
        return is_due

    learned = learn(program, poll, "Parcels")
    assert groups_of(learned, "worker > redis: INCR shipped") == {"ship after create, pay"}
    assert learned.doubts == ""


def test_a_keyless_write_after_the_answer_is_a_step_if_it_recurs_too_soon_for_a_timer(learn):
    def program(wire, f, key):
        if key in wire.state:
            wire.afterwards.append(lambda: wire.ask("INCR returning"))
        wire.state[key] = f
        wire.ask(f"SET {key} 1")

    learned = learn(program, None, "FewKeys")
    assert groups_of(learned, "app > redis: INCR returning") == {"order after order"}
    assert learned.doubts == ""


def test_a_write_that_only_the_second_call_of_a_new_cluster_sends_is_a_doubt(learn):
    def program(wire, f, key):
        wire.ask(f"SET {key} 1")
        if wire.calls[f] == 2:
            wire.ask(f"DEL {key}")

    assert "`app > redis: DEL ?` may write, and was not swept" in learn(program).doubts


def test_the_rounds_of_the_call_after_an_operation_are_counted_from_its_own_start(learn):
    def program(wire, f, key):
        wire.ask(f"DEL {key}", b":1\r\n")
        wire.ask(f"DEL {key}", b":0\r\n")

    learned = learn(program)
    assert (learned.doubts, learned.lessons) == ("", 1)


def test_operations_are_tried_where_they_write_before_where_they_are_refused(learn):
    groups = dict.fromkeys(one.group for one in learn(advances, workload="Parcels").experiments)
    assert list(groups) == ["create", "pay after create", "ship after create, pay", "pay", "ship"]


def test_a_slow_timer_that_falls_on_the_workloads_own_key_does_not_cost_the_fresh_ones(learn):
    looks = count()

    def program(wire, f, key):
        wire.ask(f"SET {key} 1")
        if len(key) < 6 and next(looks) == 0:
            wire.ask("INCR beats")

    learned = learn(program)
    assert (learned.doubts, learned.sweep.remarks, learned.lessons) == ("", [], 2)


@pytest.mark.parametrize("rounds", [1, 2])
def test_a_write_that_a_timer_also_sends_costs_the_fresh_keys_only_if_others_have_more(learn, rounds):
    def program(wire, f, key):
        for _ in range(rounds if len(key) < 6 else 1):
            wire.ask(f"SADD done {key}")
        return wire.calls[f]

    learned = learn(program, lambda wire: wire.ask("SADD done all"))
    assert (learned.doubts, "own keys" in " ".join(learned.sweep.remarks)) == ("", rounds == 2)


def test_a_timers_write_that_takes_effect_only_after_a_set_up_is_swept_there(learn):
    def program(wire, f, key):
        wire.ask("RPOP credits", b"$1\r\nx\r\n" if key in wire.state else b"$-1\r\n")
        wire.state[key] = "credited"

    learned = learn(program, lambda wire: wire.ask("RPOP credits", b"$1\r\nx\r\n"))
    assert (learned.doubts, groups_of(learned, "app > redis: RPOP credits")) == (
        "",
        {"order", "order after order"},
    )


def test_a_write_that_only_the_workloads_own_keys_cause_is_swept_on_those(learn):
    def program(wire, f, key):
        wire.ask(f"SET {key} 1")
        if len(key) < 6:
            wire.ask("INCR known")

    assert groups_of(learn(program), "app > redis: INCR known") == {"order"}
