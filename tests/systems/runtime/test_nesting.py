"""How deeply a message nests, which is limited for those of clients."""

import pytest

from splitbrain.systems.runtime.wire import depth_exceeds


@pytest.mark.parametrize(
    ("value", "depth"),
    [([], 1), ({}, 1), ([1], 1), ([[]], 2), ([[1]], 2), ({"a": {}}, 2), ([1, {"a": [[]]}, "text"], 4)],
)
def test_each_list_or_object_is_a_level_even_if_it_is_empty(value, depth):
    assert depth_exceeds(value, depth - 1)
    assert not depth_exceeds(value, depth)


def test_a_scalar_has_no_depth():
    assert not depth_exceeds("text", 0)
