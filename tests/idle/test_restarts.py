"""Skipping must not make a long outage of an ordinary restart."""

import pytest

from splitbrain.servers.idle.restarts import needs_true_time
from tests.judging.stories import incarnation, killed, node, ns

FAILED = incarnation(6, 7, restarts=True)


@pytest.mark.parametrize(
    ("lives", "is_needed"),
    [
        pytest.param([killed()], False, id="held down"),
        pytest.param([killed(), incarnation(29)], False, id="up"),
        pytest.param([killed(), incarnation(11, up=False)], True, id="starting"),
        pytest.param([killed(), incarnation(10, up=False)], False, id="late"),
        pytest.param([killed(), FAILED, FAILED], True, id="two exits"),
        pytest.param([FAILED] * 3, False, id="a loop"),
        pytest.param([FAILED, FAILED, incarnation(7, 17, restarts=True)], True, id="out of its loop"),
        pytest.param([incarnation(6, 7, restarts=True, obeyed=True)] * 3, True, id="recycled"),
    ],
)
def test_time_stays_true_while_a_node_restarts_as_usual(lives, is_needed):
    assert needs_true_time(node("n1", *lives), ns(30)) is is_needed
