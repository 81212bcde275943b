"""What counts as having seen a fault bite."""

import pytest

from splitbrain.backends.base import ClearLinks, Probe
from splitbrain.faults.evidence import (
    Evidence,
    Observation,
    links_alive,
    links_silent,
    slower_than,
)
from splitbrain.faults.observation import INTERVAL, PROBES_PER_ROUND, Sight, Watch


def probe(within, *, arrived):
    outcome = {"arrived": arrived, "seconds": 0.001 if arrived else None}
    return Observation("on", Probe("n1", "n2", within), outcome)


def test_a_probe_that_was_given_its_time_and_did_not_arrive_shows_a_cut():
    assert links_silent([probe(0.3, arrived=False)]) is True
    assert links_silent([probe(0.3, arrived=False), probe(0.3, arrived=True)]) is False


@pytest.mark.parametrize("within", [0.0, 0.005])
def test_a_probe_that_had_no_time_to_arrive_shows_nothing(within):
    """A fault that found its target late may have next to no time left."""
    assert links_silent([probe(within, arrived=False)]) is None
    assert links_silent([probe(within, arrived=False), probe(0.3, arrived=False)]) is True


def test_a_probe_that_arrived_refutes_a_cut_however_little_time_it_had():
    assert links_silent([probe(0.005, arrived=True), probe(0.3, arrived=False)]) is False


@pytest.mark.parametrize(
    ("measured", "delayed"),
    [
        ({"seconds": 0.3}, True),
        ({"seconds": 0.299}, False),
        ({"seconds": 0.299, "margin": 0.002}, True),
        ({"seconds": 0.29, "margin": 0.002}, False),
        ({"seconds": 0.01, "margin": 0.4}, False),
    ],
)
def test_a_delay_is_judged_as_exactly_as_the_probe_was_timed(measured, delayed):
    seen = [Observation(stage, Probe("n1", "n2"), {"arrived": True, **measured}) for stage in ("on", "off")]
    assert slower_than(0.3)(seen) is delayed


@pytest.mark.parametrize(
    ("counted", "seen"),
    [({"lines": 3}, True), ({"packets": 1}, True), ({"server_packets": 1}, True), ({"lines": 0}, None)],
)
def test_a_cut_that_is_too_short_for_a_probe_is_seen_by_the_messages_that_it_met(counted, seen):
    lifted = Observation("end", ClearLinks("cut"), counted)
    assert links_silent([probe(0.005, arrived=False), lifted]) is seen
    assert links_silent([probe(0.005, arrived=True), lifted]) is False


def test_a_link_that_lost_a_probe_after_its_fault_is_probed_again_before_the_others():
    links = [("n0", f"n{number}") for number in range(1, 2 * PROBES_PER_ROUND)]
    lost = Observation("off", Probe(*links[-1], 0.3), {"arrived": False, "seconds": None})

    class HealedLinks:
        def submit(self, _action, done, now):
            done({"arrived": True, "seconds": 0.001}, None, now)

    sight = Sight(list, lambda _link: 0, lambda: False)
    evidence = Evidence(links_alive, tuple(links))
    watch = Watch("off", evidence, [lost], sight, HealedLinks(), patience=None)
    watch.advance(0)
    watch.advance(INTERVAL)
    assert watch.verdict is True
