"""The near-linear algorithms end within their budget, in whatever pass they are, and say how far they
came."""

import itertools
import json
import random
import re

import pytest

from splitbrain.checkers import budget as budgets
from splitbrain.checkers.budget import Budget, BudgetExceeded, Watch
from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import (
    CasRegister,
    Counter,
    FifoQueue,
    GrowSet,
    Mutex,
    PriorityQueue,
    Queue,
    Set,
    Stack,
)
from splitbrain.checkers.verifier import verify
from splitbrain.histories import build_history

TOLD = re.compile(
    r"the time limit of 1 s was reached in the algorithm (\S+); last step: (.+?)(?: \((\d+) of (\d+)\))?\."
)


class Jumping:
    """A clock that stands still, and jumps beyond every deadline after so many looks."""

    def __init__(self, looks):
        self.left = looks

    def __call__(self):
        self.left -= 1
        return 0.0 if self.left >= 0 else 1e9


@pytest.fixture(autouse=True)
def short_slices(monkeypatch):
    monkeypatch.setattr(budgets, "SLICE", 8)
    monkeypatch.setattr(budgets, "SORT_SLICE_ELEMENTS", 16)
    monkeypatch.setattr(budgets, "SORTEDNESS_SAMPLES", 8)


class Recorder:
    """Writes a history in which each call overlaps the one before it; some crash."""

    def __init__(self):
        self.lines = []
        self._pending = None
        self._process = itertools.count()

    def call(self, f, value, result, *, crashes=False):
        process = next(self._process)
        self.lines.append({"process": process, "type": "invoke", "f": f, "key": "x", "value": value})
        ended = None if crashes else {**self.lines[-1], "type": "ok", "value": result}
        self.flush()
        self._pending = ended

    def flush(self):
        if self._pending is not None:
            self.lines.append(self._pending)
        self._pending = None

    def history(self):
        self.flush()
        return build_history(self.lines)


def _container(put, take, place, *, count=60):
    """Put values in and take them out; `place` gives the place in a sorted list of what is in."""
    rng = random.Random(1)
    recorder = Recorder()
    held = []
    recorder.call(take, None, None)
    for number in rng.sample(range(count), count):
        recorder.call(put, number, number)
        held.append(number)
        if rng.random() < 0.2:
            recorder.call(put, count + number, None, crashes=True)
        if rng.random() < 0.4:
            recorder.call("peek", None, held[place(held)])
        while held and rng.random() < 0.6:
            value = held.pop(place(held))
            recorder.call(take, None, value, crashes=rng.random() < 0.1)
    while held:
        recorder.call(take, None, held.pop(place(held)))
    recorder.call(take, None, None)
    return recorder.history()


def _largest(held):
    return held.index(max(held))


def _set():
    rng = random.Random(1)
    recorder = Recorder()
    there = False
    for _ in range(150):
        f = rng.choice(("add", "remove", "contains"))
        changed = f != "contains" and there is (f == "remove")
        there = there != changed
        recorder.call(f, 1, [1, there if f == "contains" else changed], crashes=False)
    return recorder.history()


def _counter():
    recorder = Recorder()
    for number in range(60):
        recorder.call("add", 1, 1)
        if number % 2:
            recorder.call("read", None, number + 1)
        if number % 9 == 0:
            recorder.call("add", 1, None, crashes=True)
    return recorder.history()


def _grow_set():
    recorder = Recorder()
    for number in range(60):
        recorder.call("add", number, number)
        if number % 9 == 0:
            recorder.call("add", 100 + number, None, crashes=True)
    recorder.call("read", None, list(range(60)))
    return recorder.history()


def _mutex():
    lines = []
    for number in range(60):
        for f in ("acquire", "release"):
            lines += [
                {"process": number % 3, "type": kind, "f": f, "key": "x", "value": None}
                for kind in ("invoke", "ok")
            ]
    return build_history(lines)


def _register():
    recorder = Recorder()
    for number in range(60):
        recorder.call("write", 2 * number, 2 * number)
        recorder.call("read", None, 2 * number)
        recorder.call("cas", [2 * number, 2 * number + 1], [2 * number, 2 * number + 1])
        if number % 7 == 0:
            recorder.call("write", 1000 + number, None, crashes=True)
        recorder.call("read", None, 2 * number + 1)
    return recorder.history()


CASES = {
    "sets": (
        Set,
        _set,
        {
            "finding the element",
            "indexing the calls",
            "classifying the calls",
            "scanning the returns",
        },
    ),
    "queues": (
        FifoQueue,
        lambda: _container("enqueue", "dequeue", lambda _: 0),
        {
            "matching calls to insertions",
            "placing the calls that found nothing",
            "ordering the values",
            "building the linearization",
            "finding the missing removals",
            "placing crashed removals",
        },
    ),
    "stacks": (
        Stack,
        lambda: _container("push", "pop", lambda held: len(held) - 1),
        {"placing the calls that found nothing", "removing values from the bottom"},
    ),
    "priority-queues": (
        PriorityQueue,
        lambda: _container("insert", "poll", _largest),
        {
            "scanning the priorities",
            "placing the values",
            "finding the missing removals",
        },
    ),
    "unordered-queues": (
        Queue,
        lambda: _container("enqueue", "dequeue", lambda held: len(held) // 2),
        {"placing the calls that found nothing", "placing the values"},
    ),
    "counters": (
        Counter,
        _counter,
        {
            "classifying the calls",
            "scanning the reads",
            "comparing the reads",
            "assigning additions to counter values",
        },
    ),
    "grow-only-sets": (
        GrowSet,
        _grow_set,
        {
            "classifying the calls",
            "finding the first add of each element",
            "comparing the reads",
            "assigning slots to the calls",
            "comparing the slots",
        },
    ),
    "locks": (
        Mutex,
        _mutex,
        {"finding the critical sections", "comparing the critical sections", "building the linearization"},
    ),
    "necessary-conditions": (CasRegister, _register, {"scanning the reads"}),
    "zones": (CasRegister, _register, {"finding the writers", "ordering the clusters"}),
}


@pytest.mark.parametrize("algorithm", CASES)
def test_an_algorithm_ends_in_the_middle_of_each_of_its_passes_when_the_time_is_up(algorithm):
    model, make, passes = CASES[algorithm]
    history = make()
    crashed = sum(operation.status == "info" for operation in history)
    never_returned = f"{crashed} of its {len(history):,} operations never returned." if crashed else ""
    halfway = set()
    for looks in range(2, 2000):
        result = check_linearizable(history, model, timeout=1, clock=Jumping(looks))
        if result.valid is True:
            break
        assert result.valid == "unknown"
        assert result.reason.startswith(('Key "x" was not decided: ', "The history was not decided: "))
        assert never_returned in result.reason
        told = TOLD.search(result.reason)
        if told and told[1] == algorithm and (told[3] is None or 0 < int(told[3]) < int(told[4])):
            halfway.add(told[2])
    else:
        raise AssertionError("the algorithm never came to its end")
    assert passes <= halfway


def _lines(history):
    """Return the lines of a history, without its key."""
    lines = []
    for operation in history:
        line = {"process": operation.process, "f": operation.f}
        lines.append((operation.invoke, {**line, "type": "invoke", "value": operation.value}))
        if operation.status == "ok":
            value = operation.result if operation.value is None else operation.value
            lines.append((operation.complete, {**line, "type": "ok", "value": value}))
    return [line for _, line in sorted(lines, key=lambda each: each[0])]


@pytest.mark.parametrize("algorithm", ["queues", "stacks", "priority-queues"])
def test_what_an_algorithm_has_refuted_is_proved_however_little_time_is_left(algorithm):
    model, make, _ = CASES[algorithm]
    lines = _lines(make())
    taken = [line for line in lines if line["type"] == "ok" and line["f"] in ("dequeue", "pop", "poll")]
    taken = [line for line in taken if line["value"] is not None]
    taken[5]["value"], taken[40]["value"] = taken[40]["value"], taken[5]["value"]
    history = build_history(lines)
    verdicts = []
    for looks in range(2, 2000):
        result = check_linearizable(history, model, timeout=1, clock=Jumping(looks))
        verdicts.append(result.valid)
        if result.valid is False:
            assert verify(json.loads(json.dumps(result.certificate)), history).holds is True
            if len(verdicts) > 3 and verdicts[-3:] == [False] * 3:
                break
    assert verdicts[0] == "unknown"
    assert verdicts[-1] is False


@pytest.mark.costly
def test_keys_that_nobody_had_time_for_are_counted():
    lines = [{**line, "key": key} for key in ("x", "y", "z") for line in _lines(_mutex())]
    results = (
        check_linearizable(build_history(lines), Mutex, timeout=1, clock=Jumping(n)) for n in range(2, 999)
    )
    result = next(each for each in results if "in the algorithm" in each.reason)
    assert result.valid == "unknown"
    assert result.reason.startswith('Key "x" was not decided: ')
    assert result.reason.endswith(" 2 more keys were not decided; 2 of them were not started.")


def test_a_small_row_is_not_looked_at_but_many_of_them_are():
    several = Watch(Budget(timeout=1, clock=Jumping(1)))
    assert list(several.over([1, 2, 3], "counted")) == [1, 2, 3]
    with pytest.raises(BudgetExceeded):
        several.over([1, 2, 3], "counted")


@pytest.mark.parametrize("key", [None, lambda number: -number])
def test_sorting_in_slices_sorts(key):
    for seed in range(50):
        row = random.Random(seed).choices(range(30), k=seed * 3)
        expected = sorted(row, key=key)
        Watch(Budget()).sort(row, key)
        assert row == expected


def test_a_sort_ends_between_two_slices():
    row = random.Random(1).sample(range(1000), 1000)
    late = Watch(Budget(timeout=1, clock=Jumping(3)))
    with pytest.raises(BudgetExceeded):
        late.sort(row)
    assert sorted(row) == list(range(1000))
