"""What each trouble of the rig excuses, and how a run notices it."""

import pytest

from splitbrain.backends.troubles import BEAT, Trouble, Troubles
from tests.judging.excused import judge_exits, judge_service
from tests.judging.stories import asked, ending, facts, incarnation, node, ns, outcome

ALL = "n1 n2 n3"


def troubled(kind, start, end, *nodes):
    return ending(troubles=(Trouble(kind=kind, start=ns(start), end=ns(end), what="it was", nodes=nodes),))


@pytest.mark.parametrize(
    ("trouble", "expected"),
    [
        (("stall", 6, 45), "busy-machine"),
        (("stall", 6, 10), "LIVE"),
        (("stall", 0, 4), "LIVE"),
        (("overload", 6, 45), "busy-machine"),
        (("overload", 6, 10), "LIVE"),
        (("shortage", 6, 10, "n1"), "harness-error"),
        (("shortage", 0, 3, "n1"), "LIVE"),
    ],
)
def test_a_silence(trouble, expected):
    story = facts(asked(ALL, 0, 5), asked(ALL, 6, 45, "info"), ending=troubled(*trouble))
    assert outcome(judge_service(story)) == expected


@pytest.mark.parametrize(
    ("trouble", "expected"),
    [
        (("shortage", 19, 21, "n2"), "harness-error"),
        (("shortage", 19, 21, "n1"), "CRASH"),
        (("shortage", 30, 40, "n2"), "CRASH"),
        (("stall", 0, 45), "CRASH"),
        (("overload", 0, 45), "CRASH"),
    ],
)
def test_an_exit(trouble, expected):
    story = facts(changed=[node("n2", incarnation(-1, 20))], now=60, ending=troubled(*trouble))
    assert outcome(judge_exits(story).objections) == expected


def test_a_stall_of_the_controller_is_not_taken_for_an_agent_s():
    times = [0]
    troubles = Troubles(lambda: times[0], lambda: times[0])
    for pause in (0, 60 * BEAT):
        times[0] += pause
        troubles.beat({"the agent": id})
    troubles.answered("the agent")
    assert not troubles.so_far()
    for _ in range(8):
        troubles.beat({"the agent": id})
        times[0] += BEAT
    assert [trouble.what for trouble in troubles.so_far()] == ["the agent did not answer for 4 s"]
