"""A run can be held to an isolation level, and a workload can bring promises of its own."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.histories import build_history
from splitbrain.judging.checks import RecordedRun, check_run
from splitbrain.judging.live_check import LiveChecker
from splitbrain.spec.resolve import resolve_parts
from splitbrain.systems.kv import KvSystem
from splitbrain.workloads.locks import LockWorkload
from splitbrain.workloads.register import RegisterWorkload
from splitbrain.workloads.transactions import Bank, ListAppends, RwRegisters


def txn(process, kind, *steps):
    return {"process": process, "type": kind, "f": "txn", "key": "g0", "value": list(steps)}


WRITE_SKEW = [
    txn(0, "invoke", ["r", "x", None], ["append", "y", 1]),
    txn(1, "invoke", ["r", "y", None], ["append", "x", 2]),
    txn(0, "ok", ["r", "x", []], ["append", "y", 1]),
    txn(1, "ok", ["r", "y", []], ["append", "x", 2]),
    txn(0, "invoke", ["r", "x", None], ["r", "y", None]),
    txn(0, "ok", ["r", "x", [2]], ["r", "y", [1]]),
]


def held_to(level):
    return resolve_parts(type("Mine", (KvSystem,), {"checked_properties": (level,)}), (), ListAppends, {})


@pytest.mark.parametrize(("level", "valid"), [("snapshot-isolation", True), ("serializable", False)])
def test_the_claimed_level_decides_after_the_run_and_while_it_goes(level, valid):
    remains = RecordedRun(build_history(WRITE_SKEW), (), {}, (), (), 0, ())
    result = check_run(held_to(level), remains, timeout=60)[0]
    assert (result.checker, result.valid) == (level, valid)
    live = LiveChecker(held_to(level), (), timeout=60)
    live.add(WRITE_SKEW)
    assert live.look(dict) == (None if valid else result.violations[0].summary)


@pytest.mark.parametrize(("found", "valid"), [(5, True), (6, False)])
def test_both_checks_begin_with_the_values_that_the_workload_names(found, valid):
    system = type("Mine", (KvSystem,), {"checked_properties": ("snapshot-isolation",)})
    resolved = resolve_parts(system, (), type("Filled", (RwRegisters,), {"initial": {"x": 5}}), {})
    lines = [txn(0, "invoke", ["r", "x", None]), txn(0, "ok", ["r", "x", found])]
    remains = RecordedRun(build_history(lines), (), {}, (), (), 0, ())
    live = LiveChecker(resolved, (), timeout=60)
    live.add(lines)
    assert (check_run(resolved, remains, timeout=60)[0].valid, live.look(dict) is None) == (valid, valid)


def test_a_level_that_the_model_lacks_is_refused_before_the_run():
    assert resolve_parts(KvSystem, (), RegisterWorkload, {}, ["sequential"]).of_history[-1] == "sequential"
    assert resolve_parts(KvSystem, (), Bank, {}, ["serializable"]).of_history[-1] == "serializable"
    with pytest.raises(UsageError, match="register can't be checked for serializable"):
        resolve_parts(KvSystem, (), RegisterWorkload, {}, ["serializable"])


def test_the_property_of_a_workload_without_a_model_replaces_the_systems_level():
    resolved = resolve_parts(KvSystem, (), LockWorkload, {})
    assert not resolved.of_history
    assert "one-holder" in [each.name for each in resolved.promises]
    with pytest.raises(UsageError, match="no `model`"):
        resolve_parts(KvSystem, (), LockWorkload, {}, ["linearizable"])
