"""Bugs of membership changes, each in a schedule made for it; without the bug the promise holds in it."""

from __future__ import annotations

import pytest

from tests.systems.clusters import MOMENT


def change_twice_from_one_configuration(cluster):
    """Ongaro's example: two leaders each remove a server from {1, 2, 3, 4}, so {1, 2} and {3, 4} decide."""
    s1 = cluster.settled_leader()
    s2, s3, s4 = cluster.others(s1)
    cluster.run(0.05)
    cluster.isolate(s1)
    cluster.change(s1, "remove_server", MOMENT, server=s4)
    cluster.elect_at_once(s3)
    cluster.isolate_only(s1, s2)
    cluster.change(s3, "remove_server", MOMENT, server=s1)
    cluster.run(3)
    assert len(cluster[s1].configuration.members) == 3


SCHEDULES = {
    "early-config-change": (("early-config-change",), 4, change_twice_from_one_configuration),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_seeded_bug_breaks_its_property_in_a_schedule_made_for_it(convict, name):
    convict(*SCHEDULES[name])


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_the_property_holds_in_that_schedule_without_the_bug(acquit, name):
    acquit(*SCHEDULES[name])
