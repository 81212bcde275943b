"""Probes, by a clock of the test's own."""

from __future__ import annotations

from splitbrain.backends.events import ActionDone
from splitbrain.backends.probes import Probes
from splitbrain.systems.contract import SECOND

LINK = ("n1", "n2")


class Clock:
    now = 0

    def __call__(self) -> int:
        return self.now


def test_the_way_of_orders_and_news_does_not_count_as_time_on_the_link():
    clock = Clock()
    events = []
    probes = Probes(clock, events.append)
    probes.begin(1, LINK, within=0.3, lag=SECOND // 5)
    clock.now = SECOND // 4
    probes.arrived(1, LINK)
    assert events == [ActionDone(1, {"arrived": True, "seconds": 0.05, "margin": 0.2}, None)]


def test_a_probe_is_given_up_by_what_the_last_look_could_see():
    clock = Clock()
    events = []
    probes = Probes(clock, events.append)
    probes.begin(1, LINK, within=1.0)
    clock.now = 5 * SECOND  # this process stood still meanwhile, and has not looked since
    probes.expire(SECOND // 2)
    probes.arrived(1, LINK)
    assert events[0].outcome["arrived"]
    probes.arrived(1, LINK)
    assert len(events) == 1


def test_an_arrival_on_another_link_is_none():
    clock = Clock()
    events = []
    probes = Probes(clock, events.append)
    probes.begin(1, LINK, within=1.0)
    probes.arrived(1, ("n3", "n2"))
    probes.expire(SECOND)
    assert events == [ActionDone(1, {"arrived": False, "seconds": None}, None)]
