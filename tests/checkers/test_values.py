"""Values in sentences."""

import json

import pytest

from splitbrain.checkers.values import MAX_SHOWN_CHARS, show


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("h5".rjust(300, "x"), "c7".rjust(300, "x")),
        ("h5".ljust(300, "x"), "c7".ljust(300, "x")),
        ("x" * 300, "x" * 301),
        (list(range(100)), list(range(101))),
    ],
    ids=["end", "beginning", "length", "list"],
)
def test_long_values_that_differ_look_different(one, other):
    assert show(one) != show(other)
    assert len(show(one)) <= MAX_SHOWN_CHARS


@pytest.mark.parametrize("length", range(12, 40))
def test_a_list_is_cut_between_its_elements(length):
    numbers = list(range(1000, 1000 + length))
    begin, end = (json.loads(f"[{part}]") for part in show(numbers).strip("[]").split(", ..., "))
    assert (begin, end) == (numbers[: len(begin)], numbers[-len(end) :])


def test_so_is_an_object_and_a_list_inside_it():
    shown = show({"log": list(range(1000, 1100)), **dict.fromkeys("abcdefghijkl", 1000)})
    assert shown == '{"log": [1000, 1001, 1002, 1003, ..., 1096, 1097, 1098, 1099], ..., "l": 1000}'


def test_a_list_keeps_the_places_that_matter():
    assert show(list(range(100)), around=[2, 50]) == "[0, 1, 2, 3, ..., 49, 50, 51, ..., 99]"
