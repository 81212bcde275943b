"""A subclass of a built-in model is judged by its own rules, whatever short cuts its parent has."""

import pytest

import splitbrain
from splitbrain.checkers import models
from splitbrain.checkers.decide import check_history
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.linearizability.online import Stream
from splitbrain.checkers.models import ILLEGAL, ModelMismatch
from splitbrain.checkers.models.workloads import UniqueIds
from splitbrain.histories import build_history

TRANSFER = {"from": "a", "to": "b", "amount": 1}


def lines(*calls):
    return [
        {"process": 0, "type": kind, "f": f, "value": value}
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("ok", told))
    ]


def did(f, value=None):
    return f, value, value


def found(f, value):
    return f, None, value


def history(*calls):
    return build_history(lines(*calls))


class OneSlot(models.FifoQueue):
    def step(self, state, call):
        return ILLEGAL if call.f == "enqueue" and state else super().step(state, call)


class NewestFirst(models.FifoQueue):
    def with_item(self, items, value):
        return (value, *items)


class Lossy(models.FifoQueue):
    def next_states(self, state, call):
        return [*super().next_states(state, call), *([state] if call.f == "enqueue" else [])]


class Once:
    def step(self, state, call):
        return state if call.f == "write" and state is not None else super().step(state, call)


class WriteOnce(Once, models.Register):
    pass


class OneElement(models.Set):
    def step(self, state, call):
        after = super().step(state, call)
        return ILLEGAL if after is not ILLEGAL and len(after) > 1 else after


class Settable(models.Counter):
    def step(self, state, call):
        return call.value if call.f == "add" else super().step(state, call)


class OneKey(models.ListAppend):
    def step(self, state, call):
        after = super().step(state, call)
        return ILLEGAL if after is not ILLEGAL and len(after) > 1 else after


class Frozen(models.Bank):
    def step(self, state, call):
        return ILLEGAL if call.f == "transfer" else super().step(state, call)


BOTH = [did("enqueue", 1), did("enqueue", 2)]
WRITES = [did("write", 1), did("write", 2)]
APPENDS = [did("txn", [["append", "x", 1]]), did("txn", [["append", "y", 2]])]
DISAGREEMENTS = [
    (OneSlot, [*BOTH, found("dequeue", 1), found("dequeue", 2)], False),
    (NewestFirst, [*BOTH, found("dequeue", 2), found("dequeue", 1)], True),
    (Lossy, [*BOTH, found("dequeue", 2), found("dequeue", None)], True),
    (WriteOnce, [*WRITES, found("read", 2)], False),
    (WriteOnce, [*WRITES, found("read", 1)], True),
    (OneElement, [("add", 1, [1, True]), ("add", 2, [2, True]), ("contains", 1, [1, True])], False),
    (Settable, [did("add", 5), did("add", 0), found("read", 0)], True),
    (OneKey, [*APPENDS, ("txn", [["r", "x", None]], [["r", "x", [1]]])], False),
]


@pytest.mark.parametrize(("model", "calls", "valid"), DISAGREEMENTS)
def test_changed_rules_decide_at_every_door(model, calls, valid):
    assert check_history(history(*calls), model.__bases__[-1]).valid is not valid
    assert check_history(history(*calls), model).valid is valid
    assert check_linearizable(history(*calls), model(), large=0).valid is valid
    assert splitbrain.check(history(*calls), model=model, sensitivity=True).valid is valid
    stream = Stream(model)
    for line in lines(*calls):
        stream.add(line)
    assert (stream.look() is None) is valid


def test_the_certificate_names_the_subclass():
    proof = check_history(history(*WRITES, found("read", 1)), WriteOnce).certificate
    assert proof["model"].endswith(":WriteOnce")


def test_the_keys_of_a_store_stay_apart():
    class Changed(models.Kv):
        def step(self, state, call):
            return super().step(state, call)

    keyed = zip(lines(did("put", 1), did("put", 2), found("get", 1)), "xxyyxx", strict=True)
    store = build_history([{**line, "key": key} for line, key in keyed])
    assert check_linearizable(store, Changed, keyed="no").valid is True


def test_what_only_the_built_in_rules_can_decide_is_refused():
    with pytest.raises(ModelMismatch, match=r"OneKey overrides the rules.*--consistency linearizable"):
        check_history(history(*APPENDS), OneKey, consistency="serializable")
    with pytest.raises(ModelMismatch, match=r"Frozen overrides the rules.*--initial"):
        check_history(history(did("transfer", TRANSFER)), Frozen)
    assert check_history(history(did("transfer", TRANSFER)), Frozen, initial={"a": 1}).valid is False


def test_a_subclass_keeps_the_fast_algorithm_if_it_changes_no_rule_or_names_it():
    class Worded(models.FifoQueue):
        name = "jobs"

        def describe(self, call):
            return call.f

    class Vouched(OneSlot):
        fast = models.FifoQueue.fast

    one = history(did("enqueue", 1), found("dequeue", 1))
    assert [check_history(one, model).method for model in (Worded, Vouched)] == ["queues"] * 2
    assert check_history(one, OneSlot).method != "queues"


@pytest.mark.parametrize("rule", ["step", "next_states"])
def test_a_rule_that_a_weaker_model_would_ignore_is_refused(rule):
    ids = history(found("generate", 1), found("generate", 2))
    assert check_history(ids, type("Renamed", (UniqueIds,), {"name": "renamed"})).valid is True
    with pytest.raises(ModelMismatch, match=f"Stricter overrides `{rule}`"):
        check_history(ids, type("Stricter", (UniqueIds,), {rule: lambda *_: ILLEGAL}))
