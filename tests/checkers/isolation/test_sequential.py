"""Registers with repeated values, failed, refused and timed-out cas: every verdict is right, and proved."""

import json
from collections import Counter
from functools import cache
from random import Random

import pytest

from splitbrain.checkers.decide import check_history
from splitbrain.checkers.models import CasRegister, Kv
from splitbrain.checkers.verifier.verify import verify
from splitbrain.histories import build_history


def small_history(seed):
    random = Random(seed)
    lines = []
    values = [None, *range(random.choice((1, 2, 6)))]
    keys = "xy"[: random.randint(1, 2)]
    for _ in range(random.randint(2, 8)):
        f = random.choice(("read", "write", "write", "cas"))
        kind = random.choice(["ok"] * 5 + ["fail", "info"])
        value = [random.choice(values), random.choice(values)] if f == "cas" else random.choice(values)
        line = {"process": random.randrange(3), "f": f, "key": random.choice(keys), "value": value}
        refused = {"applied": False} if f == "cas" and kind == "ok" and random.random() < 0.3 else {}
        lines += [{**line, "type": "invoke", "value": None if f == "read" else value}]
        lines += [{**line, "type": kind, **refused}]
    return build_history(lines, keyed="yes")


def is_sequential(history, initial, failed_cas):
    """Lamport's definition: try every order that keeps each process's own."""

    def is_done(each):
        return each.status == "ok" or (each.status == "fail" and each.f == "cas" and failed_cas == "observed")

    operations = [each for each in history if is_done(each) or each.status == "info"]

    @cache
    def goes_on(left, held):
        pending = [operations[number] for number in sorted(left) if is_done(operations[number])]
        for number in left:
            each = operations[number]
            state = dict(held)
            if any(other.process == each.process and other.invoke < each.invoke for other in pending):
                continue
            found = state.get(each.key, initial)
            applied = each.applied and each.status != "fail"
            if each.f == "read" and found != each.result:
                continue
            if each.f == "cas" and (found == each.value[0]) != applied:
                continue
            if each.f != "read" and applied:
                state[each.key] = each.value[1] if each.f == "cas" else each.value
            if goes_on(left - {number}, frozenset(state.items())):
                return True
        return not pending

    return goes_on(frozenset(range(len(operations))), frozenset())


def compare(seeds):
    told = Counter()
    for seed in seeds:
        history = small_history(seed)
        if all(each.status != "ok" for each in history):
            continue
        options = {
            "initial": 0 if seed % 5 == 0 else None,
            "failed_cas": "ignored" if seed % 3 else "observed",
        }
        truth = is_sequential(history, **options)
        for level in ("sequential", "causal", "session-guarantees"):
            found = check_history(history, Kv if seed % 2 else CasRegister, consistency=level, **options)
            if level == "sequential":
                assert found.valid is truth, f"seed {seed}: {found.reason}"
                told[found.certificate["kind"]] += 1
            elif level == "causal" and truth:
                assert found.valid is True, f"seed {seed}: {found.reason}"
            if found.certificate:
                verification = verify(json.loads(json.dumps(found.certificate)), history)
                assert verification.holds is True, f"seed {seed}, {level}: {verification.reason}"
        if truth:
            some = [each.invoke for each in history if Random(seed + each.invoke).random() < 0.8]
            claim = {
                "model": "kv",
                "nil_reads": "exact",
                "keyed": True,
                "consistency": "sequential",
                **options,
            }
            for kind, name in (("no-interleaving", "operations"), ("no-order", "transactions")):
                assert verify({**claim, "kind": kind, name: some}, history).holds is False, f"seed {seed}"
    return told


@pytest.mark.slow
def test_every_verdict_is_that_of_trying_every_order_and_its_certificate_holds():
    told = compare(range(400))
    assert all(
        told[kind] > 5 for kind in ("linearizations", "commit-order", "no-order", "no-interleaving")
    ), told


@pytest.mark.seeds(seconds=60)
def test_so_are_those_of_new_histories(seeds):
    compare(seeds)


def with_stale_reads(seed, count):
    """Jepsen's register test against a store whose replicas lag: five values, five clients, some timeouts."""
    random = Random(seed)
    states = [None]
    lines = []
    processes = list(range(5))
    seen = [0] * 5
    for _ in range(count):
        client = random.randrange(5)
        f = random.choice(("read", "write", "cas"))
        value = [random.randrange(5), random.randrange(5)] if f == "cas" else random.randrange(5)
        kind = "fail" if f == "cas" and states[-1] != value[0] else "ok"
        if f == "read":
            seen[client] = max(seen[client], len(states) - 1 - random.randrange(4))
            value = states[seen[client]]
        elif kind == "ok":
            states.append(value[1] if f == "cas" else value)
            seen[client] = len(states) - 1
            kind = "info" if random.random() < 0.05 else "ok"
        line = {"process": processes[client], "f": f, "value": value}
        lines += [{**line, "type": "invoke", "value": None if f == "read" else value}, {**line, "type": kind}]
        processes[client] += 5 * (kind == "info")
    return build_history(lines)


def test_a_long_register_test_with_stale_reads_is_sequential_and_not_linearizable():
    history = with_stale_reads(1, 1000)
    assert check_history(history, CasRegister).valid is False
    found = check_history(history, CasRegister, consistency="sequential")
    assert found.valid is True
    assert verify(found.certificate, history).holds is True
