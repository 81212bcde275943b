"""No fast algorithm convicts alone, no hard key starves the others, and a witness obeys the time limit."""

import time
from random import Random

import pytest

from splitbrain import check
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability import dispatch
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.explain import minimize
from splitbrain.checkers.linearizability.fast import revision_answers
from splitbrain.checkers.models import Etcd, Kv, OverdraftBank
from splitbrain.histories import build_history
from splitbrain.report.witness.view import witness_of


def call(process, f, value, result=..., end="ok", **more):
    who = {"process": process, "f": f, **more}
    return [
        {**who, "type": "invoke", "value": value},
        {**who, "type": end, "value": value if result is ... else result},
    ]


def history_of(*calls):
    return build_history([line for lines in calls for line in lines], keyed="no")


def test_a_fast_algorithm_that_refutes_wrongly_is_overruled(monkeypatch):
    puts = [call(number, "put", {"key": "a", "value": str(number)}, end="info") for number in (1, 2)]
    found = {"revision": 2, "kvs": [{"key": "a", "value": "2", "mod_revision": 2}]}
    history = history_of(*puts, call(0, "range", {"key": "a", "revision": 2}, found))
    assert check_linearizable(history, Etcd).method == "revisions"
    monkeypatch.setattr(revision_answers.Answers, "_see", lambda *_: None)
    result = check_linearizable(history, Etcd)
    assert (result.valid, result.method) == (True, "configurations")
    assert "revisions reported a violation that" in result.reason


@pytest.mark.parametrize(("last_value", "valid"), [("2", True), ("3", False)])
def test_the_keys_after_a_wrong_refutation_are_still_checked(last_value, valid, monkeypatch):
    def calls_on(key, value):
        puts = [call(10 * key + n, "put", {"key": "a", "value": str(n)}, end="info", key=key) for n in (1, 2)]
        found = {"revision": 2, "kvs": [{"key": "a", "value": value, "mod_revision": 2}]}
        return [*puts, call(0, "range", {"key": "a", "revision": 2}, found, key=key)]

    calls = [*calls_on(1, "2"), *calls_on(2, last_value)]
    history = build_history([line for lines in calls for line in lines])
    monkeypatch.setattr(revision_answers.Answers, "_see", lambda *_: None)
    budget = Budget()
    budget.witnesses = 1  # so the check ends at the first refutation
    result = check_linearizable(history, Etcd, budget=budget)
    assert result.valid is valid
    assert "revisions reported a violation that" in result.reason


def bank(timeouts, *, off_by=0, key=None):
    """Transfers that time out, and a read that has seen every third."""
    random = Random(1)
    calls = []
    balances = dict.fromkeys("abcd", 0)
    for number in range(timeouts):
        source, target = random.sample("abcd", 2)
        calls.append(
            call(
                1 + number,
                "transfer",
                {"from": source, "to": target, "amount": 300 + 7 * number},
                end="info",
                key=key,
            )
        )
        balances[source] -= (300 + 7 * number) * (number % 3 == 0)
        balances[target] += (300 + 7 * number) * (number % 3 == 0)
    return [
        *calls,
        call(
            0, "read", None, {**balances, "a": balances["a"] + off_by, "b": balances["b"] - off_by}, key=key
        ),
    ]


@pytest.mark.parametrize("opening", [{}, None])
def test_a_bank_with_many_timeouts_needs_little_work(opening):
    history = history_of(call(0, "read", None, {}), *bank(28))
    result = check_linearizable(history, OverdraftBank, initial=opening, budget=Budget(configurations=2_000))
    assert (result.valid, result.method) == (True, "banks")


def test_a_read_that_no_transfers_add_up_to_is_named():
    result = check_linearizable(history_of(*bank(8, off_by=1)), OverdraftBank, initial={})
    assert result.valid is False
    assert "no choice of the timed-out and overlapping transfers explains read" in result.reason


@pytest.mark.costly
def test_a_hard_key_is_put_off_until_the_others_are_decided():
    lines = [
        line
        for lines in (*bank(60, off_by=1, key="hard"), call(0, "read", None, {"a": 1}, key="easy"))
        for line in lines
    ]
    ticks = iter(range(10**9))
    result = check_linearizable(
        build_history(lines), OverdraftBank, initial={}, timeout=600, clock=lambda: next(ticks) / 10
    )
    assert result.reason.startswith('The balances of key "easy"')
    assert next(ticks) < 600


def test_minimising_ends_with_the_time_limit_however_slow_a_trial_is(monkeypatch):
    now = [0]
    trials = []

    def slowly(*arguments, **named):
        now[0] += 1
        trials.append(now[0])
        return dispatch.decide(*arguments, **named)

    monkeypatch.setattr(minimize, "decide", slowly)
    monkeypatch.setattr(time, "process_time", lambda: now[0])
    puts = [call(0, "put", {"key": "a", "value": "1"}, {"revision": 2 + number}) for number in range(50)]
    history = history_of(*puts, call(0, "range", {"key": "a"}, {"revision": 51, "kvs": []}))
    assert check_linearizable(history, Etcd, timeout=1, clock=lambda: now[0]).valid is False
    assert len(trials) <= 4


def drawn(model, lines):
    (violation,) = check_linearizable(build_history(lines), model).violations
    return witness_of({"kind": violation.kind, "summary": violation.summary, "evidence": violation.evidence})


def test_a_witness_draws_no_completed_operation_as_unknown():
    slow = call(1, "cas", [1, 2])
    lines = [
        *call(0, "put", 1),
        *call(0, "delete", None),
        *call(0, "put", 3),
        slow[0],
        *call(0, "get", None, 2),
        slow[1],
    ]
    operations = drawn(Kv, lines).operations
    assert "cas 1 -> 2" in [operation.label for operation in operations]
    assert all(operation.complete is not None for operation in operations)


def test_a_witness_includes_the_latest_and_the_concurrent_writes():
    slow = call(1, "put", 4)
    lines = [
        *call(0, "put", 1),
        *call(0, "put", 2),
        *call(0, "put", 3),
        slow[0],
        *call(0, "get", None, 1),
        slow[1],
    ]
    witness = drawn(Kv, lines)
    assert {"put 3", "put 4"} <= {event.label for event in (*witness.operations, *witness.cited)}


def test_a_guessed_model_that_fits_badly_convicts_nobody():
    lines = [*call(0, "write", 1), *call(0, "write", 2), *call(0, "read", None, [1, 2])]
    assert (check(lines).valid, check(lines, "register").valid) == ("unknown", False)


@pytest.mark.parametrize("padding", [0, 500])
def test_the_keys_of_edn_maps_keep_their_type(padding, tmp_path):
    operations = [
        ("write", "{1 2}"),
        ("write", '{"1" 2}'),
        *[("read", '{"1" 2}')] * padding,
        ("read", "{1 2}"),
    ]
    lines = (
        f"{{:process 0, :type :{end}, :f :{f}, :value {value}}}\n"
        for f, value in operations
        for end in ("invoke", "ok")
    )
    (tmp_path / "maps.edn").write_text("".join(lines))
    assert check(tmp_path / "maps.edn").valid is False
