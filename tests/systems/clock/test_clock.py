"""Synchronised and hybrid logical clocks, rule by rule."""

import json

import pytest

from splitbrain.systems.clock import Clocks
from tests.systems.one_node import OneNode

SECOND = 1_000_000_000
MILLISECOND = 1_000_000
NOON = 1_700_000_000 * SECOND


def clock(*bugs):
    return OneNode(Clocks, "clock1", *bugs)


def told(node, round_trip=0.002, time=NOON):
    """Ask the time server, which answers after `round_trip` seconds."""
    asked = node.time
    return node.wait(round_trip).hear("reference", "tell", asked=asked, time=time)


def stamp(node, value=None):
    node.hear("c1", "stamp", msg_id=len(node.replies) + 1, key=None, value=value).sync()
    return node.replies[-1][2]


def given(node, value=None):
    return stamp(node, value)["value"]


def test_the_time_server_tells_true_time_and_whose_question_it_answers():
    server = OneNode(Clocks, "reference")
    server.wait(1).hear("clock1", "ask", asked=17)
    assert server.sent == [("clock1", {"type": "tell", "asked": 17, "time": SECOND})]


def test_an_answer_is_taken_for_half_a_round_trip_old_and_for_wrong_by_as_much():
    """Cristian 1989: the answer was under way for all of the round trip, or for none of it."""
    now = given(told(clock(), round_trip=0.02))
    assert now["time"] == [NOON + 10 * MILLISECOND, 0]
    assert 10 * MILLISECOND < now["error"] < 10.1 * MILLISECOND


def test_the_error_grows_as_fast_as_a_clock_may_drift():
    """Cristian 1989: what a clock measures may be wrong by its drift."""
    node = told(clock())
    error = given(node)["error"]
    later = given(node.wait(10))
    assert later["time"][0] == NOON + MILLISECOND + 10 * SECOND
    assert 10 * MILLISECOND <= later["error"] - error < 10.1 * MILLISECOND


def test_the_answer_of_the_shortest_round_trip_is_kept_until_it_has_grown_old():
    """RFC 5905, section 10."""
    node = told(clock(), round_trip=0.002)
    assert given(told(node, round_trip=0.1, time=2 * NOON))["time"][0] < 2 * NOON
    assert given(told(node.wait(60), round_trip=0.1, time=2 * NOON))["time"][0] > 2 * NOON


def test_a_clock_that_was_ahead_stands_still_and_counts_until_true_time_has_caught_up():
    """Kulkarni et al. 2014, figure 5: local events."""
    node = told(clock(), round_trip=1.0)
    ahead = given(node)["time"]
    corrected = given(told(node, round_trip=0.002, time=NOON))
    assert corrected["time"] == [ahead[0], 1]
    assert corrected["error"] >= ahead[0] - NOON - MILLISECOND
    assert given(node.wait(1))["time"] == [NOON + SECOND + MILLISECOND, 0]


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        ([NOON, 7], [NOON + MILLISECOND, 0]),
        ([NOON + MILLISECOND, 7], [NOON + MILLISECOND, 8]),
        ([NOON + 5 * MILLISECOND, 7], [NOON + 5 * MILLISECOND, 8]),
    ],
)
def test_a_timestamp_is_the_least_behind_the_one_that_the_client_brings(seen, expected):
    """Kulkarni et al. 2014, figure 5: receive events."""
    assert given(told(clock()), seen)["time"] == expected


def test_a_timestamp_from_the_far_future_takes_nobody_along():
    node = told(clock())
    assert stamp(node, [2 * NOON, 0])["code"] == 11
    assert given(node)["time"] == [NOON + MILLISECOND, 0]


@pytest.mark.parametrize("garbage", [[1], [1, 2, 3], ["1", 2], [True, 0], "now", {}, 7])
def test_what_is_no_timestamp_is_refused(garbage):
    assert stamp(told(clock()), garbage)["code"] == 12


def test_a_clock_that_was_told_nothing_yet_gives_nothing():
    assert stamp(clock())["code"] == 11


@pytest.mark.parametrize("end", [OneNode.kill, OneNode.power_cut])
def test_a_later_incarnation_goes_on_behind_every_timestamp_that_was_given(end):
    """Peng & Dabek 2010, section 2.3."""
    node = told(clock())
    times = [given(node)["time"] for _ in range(20)]
    times.append(given(node, [NOON + SECOND // 10, 3])["time"])
    reborn = told(end(node))
    assert given(reborn)["time"] > max(times)


def test_a_timestamp_leaves_no_sooner_than_it_is_reserved_on_disk():
    node = told(clock())
    node.hear("c1", "stamp", msg_id=1, key=None, value=None)
    assert (node.replies, [json.loads(record)["type"] for record in node.log]) == ([], ["reserved"])
    assert node.sync().replies


def test_no_two_ids_are_the_same():
    node = told(clock())
    for msg_id in range(1, 50):
        node.hear("c1", "id", msg_id=msg_id, key=None, value=None).sync()
    ids = [body["value"] for _, _, body in node.replies]
    assert len(set(ids)) == len(ids)
