"""`make lint` refuses a line with two thoughts, and leaves a line with one alone."""

import pytest

from tests.project.joined_lines import find_joined_lines


@pytest.mark.parametrize(
    "source",
    [
        "name, size = title(), len(body)",
        "found, count = [], 0",
        "self.began, ticks = self.now, self.ticks",
        "for node in nodes if is_up else ():\n    pass",
        "names = [node.name for node in (() if is_down else nodes)]",
    ],
)
def test_two_thoughts_on_one_line_are_refused(source):
    assert [line for line, _ in find_joined_lines(source)] == [1]


@pytest.mark.parametrize(
    "source",
    [
        "left, right = right, left",
        "data, self.unread = self.unread, bytes()",
        "heap[one], heap[other] = heap[other], heap[one]",
        "first, last = calls[0], calls[-1]",
        "READ, WRITE, CAS = 0, 1, 2",
        "name, size = describe(body)",
        "for node in leaders if is_up else nodes:\n    pass",
    ],
)
def test_a_swap_or_a_pair_stays(source):
    assert list(find_joined_lines(source)) == []
