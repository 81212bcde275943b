"""A failure that was only inferred is doubted wherever the operation may have reached a node."""

import pytest

from splitbrain.judging.inferred_failures import doubted_failures
from tests.judging.stories import asked, facts


@pytest.mark.parametrize(
    ("function", "start", "is_doubted"),
    [
        ("write", 5.5, True),
        ("read", 4.5, False),
        ("dequeue", 4.5, True),  # the node died while it was under way
        ("dequeue", 5.5, False),
        ("dequeue", 6.5, False),  # the node is still starting
        ("delete", 9, True),
        ("transfer", 4.5, True),
        ("transfer", 5.5, False),
    ],
)
def test_what_removes_a_value_is_doubted_unless_its_node_was_down(function, start, is_doubted):
    refused = asked("n2", start, start + 0.5, "fail", function, is_inferred=True)
    story = facts(asked("n2", 0, 4.5), asked("n2", 8, 9), refused)
    assert doubted_failures(story) == refused * is_doubted
