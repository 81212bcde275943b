"""Values in sentences."""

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
