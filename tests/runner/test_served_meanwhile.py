"""A fault with `until_served` stays on until the other nodes have served, and no longer."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from splitbrain.faults.plan import PlannedFault
from splitbrain.judging.rules.attempts import Attempts
from splitbrain.runner.served_meanwhile import ServedMeanwhile
from splitbrain.systems.system import System
from tests.judging.stories import Store, asked, ns

CUT = PlannedFault("cut", "partition", 4.0, 1.0, until_served=20.0)


def ending_time(*attempts, entry=CUT, system=Store, has_term=False):
    """Return when a cut of n1 from the first second on is ended, or None if it runs its full time."""
    cut = SimpleNamespace(
        entry=entry, began=ns(1), nodes=("n1",), fault=SimpleNamespace(is_maintenance=False)
    )
    ended = []
    nemesis = SimpleNamespace(
        status=SimpleNamespace(in_phase=lambda _phase: [cut]),
        deliver=lambda _order, now: ended.append(now),
        has_seen_a_term=lambda: has_term,
    )
    every = Attempts(attempt for some in (asked("n1 n2", 0, 1), *attempts) for attempt in some)
    served = ServedMeanwhile(nemesis, every, system)
    assert served.take(entry).lasts == 24
    for half in range(2, 50):
        served.end_faults(ns(half / 2))
    [time] = ended or [None]
    return time and time / ns(1)


@pytest.mark.parametrize(("failover", "ends"), [(1.5, 5), (10, 11.5)])
def test_it_lasts_its_own_time_and_until_the_others_have_served_for_a_second(failover, ends):
    assert ending_time(asked("n2", failover, 25)) == ends


def test_answers_of_the_node_that_is_cut_off_do_not_end_it():
    assert ending_time(asked("n1", 1.5, 25), asked("n2", 1.5, 25, "fail")) is None


def test_reads_alone_do_not_end_it_if_writes_were_served_before():
    assert ending_time(asked("n2", 1.5, 25, functions="read"), asked("n2", 15, 25, functions="write")) == 16.5


class Unsaid(System):
    recovery = 4


@pytest.mark.parametrize(
    ("system", "has_term", "ends"), [(Store, False, None), (Unsaid, True, None), (Unsaid, False, 5.5)]
)
def test_the_long_cut_waits_for_a_proof_only_if_the_system_means_to_fail_over(system, has_term, ends):
    refused = asked("n2", 1.5, 25, "fail")
    assert ending_time(refused, entry=replace(CUT, basic=True), system=system, has_term=has_term) == ends
