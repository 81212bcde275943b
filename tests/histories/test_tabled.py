"""Values remember their table only as long as they are what was taken from it."""

import copy
import dataclasses
import pickle
from array import array

import pytest

from splitbrain.checkers.linearizability.check import check_linearizable
from splitbrain.checkers.models import FifoQueue
from splitbrain.histories import build_history
from splitbrain.histories.tabled import Tabled

CHANGES = {
    "__setitem__": (0, "c"),
    "__delitem__": (0,),
    "__iadd__": (["c"],),
    "__imul__": (2,),
    "append": ("c",),
    "extend": (["c"],),
    "insert": (0, "c"),
    "pop": (),
    "remove": ("a",),
    "clear": (),
    "reverse": (),
    "sort": (),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_changed_list_forgets_its_table(change):
    values = Tabled.of(["a", "b"], array("q", [1, 1, 0]))
    plain = ["b", "b", "a"]
    assert getattr(values, change)(*CHANGES[change]) == getattr(plain, change)(*CHANGES[change])
    assert values == plain
    assert values.table is None


def test_copies_have_the_same_values():
    values = Tabled.of(["a", "b"], array("q", [1, 1, 0]))
    assert copy.copy(values) == copy.deepcopy(values) == pickle.loads(pickle.dumps(values)) == ["b", "b", "a"]


def enqueued_and_dequeued():
    told = [("invoke", "enqueue", 1), ("ok", "enqueue", 1), ("invoke", "dequeue", None), ("ok", "dequeue", 1)]
    return build_history([{"process": 0, "type": kind, "f": f, "value": value} for kind, f, value in told])


def tabled(table, values, results):
    return {"values": Tabled.of(table, array("q", values)), "results": Tabled.of(table, array("q", results))}


def test_a_value_that_a_table_has_twice_is_one_value():
    history = dataclasses.replace(enqueued_and_dequeued(), **tabled([None, 1, 1], [1, 0], [1, 2]))
    assert check_linearizable(history, FifoQueue).valid is True


def test_a_changed_result_is_the_one_that_is_checked():
    history = dataclasses.replace(enqueued_and_dequeued(), **tabled([None, 1], [1, 0], [1, 1]))
    assert check_linearizable(history, FifoQueue).valid is True
    history.results[1] = 2
    assert check_linearizable(history, FifoQueue).valid is False
