"""The passes over time stamps, at the ends of their range too."""

import pytest

from splitbrain.histories.columns import column, filled
from splitbrain.histories.event_times import goes_back, idle_times
from splitbrain.histories.history import INFO, LAST, NEVER, NO_TIME, OK


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        ((3, 4, -5, -5), False),
        ((3, 4, -6, 0), True),
        ((3, NEVER, -6, NO_TIME), True),
        ((3, 4, -6, NO_TIME), False),
        ((3, 4, NO_TIME, -6), False),
    ],
)
def test_time_goes_back_only_if_every_event_has_a_stamp(second, expected):
    assert goes_back(*map(column, zip((0, 1, -9, -5), second, strict=True))) is expected


def test_only_an_answered_operation_counts_as_running():
    idle = filled(4, 0)
    assert idle_times(*map(column, ([0, 2, 7, 9], [5, 50, 8, 11], [OK, INFO, OK, OK])), idle) == 11
    assert list(idle) == [0, 0, 2, 1]


def test_an_idle_time_does_not_overflow():
    idle = filled(2, 0)
    time = column([NO_TIME + 1, LAST])
    idle_times(time, time, column([OK, OK]), idle)
    assert idle[1] == LAST
