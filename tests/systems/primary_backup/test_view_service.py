"""The view service: who serves next, and from when on (Lamport, Malkhi & Zhou 2009)."""

import pytest

from splitbrain.systems.primary_backup import PrimaryBackup
from tests.systems.one_node import OneNode

PATIENCE = PrimaryBackup.settings["patience"]


@pytest.fixture
def service():
    return OneNode(PrimaryBackup, "view_service")


def ping(service, src, number=1, *, paired=False):
    service.hear(src, "ping", number=number, paired=paired).sync()
    return service


def silence(service, *alive, working=()):
    """Let so much time pass that only these count as alive; `working` is a primary and its view."""
    for _ in range(8):
        service.wait(PATIENCE / 4)
        for src in alive:
            ping(service, src)
        if working:
            ping(service, *working, paired=True)
    return service


def view(service):
    """What the last ping was answered."""
    _, body = service.sent[-1]
    return body["number"], body["active"], body["primary"], body["backup"]


FIRST = (1, True, "server1", "server2")


def test_the_first_two_servers_begin(service):
    assert view(ping(service, "server3")) == FIRST


def test_nothing_changes_while_the_primary_says_that_its_backup_follows(service):
    assert view(silence(service, working=("server1", 1))) == FIRST


def test_a_backup_takes_the_place_of_a_silent_primary(service):
    assert view(silence(service, "server2", "server3")) == (2, False, "server2", "server3")


def test_a_primary_that_misses_its_backup_gets_another_one(service):
    assert view(silence(service, "server1", "server3")) == (2, False, "server1", "server3")


def test_nobody_hears_of_a_view_before_it_is_on_disk(service):
    silence(service, working=("server1", 1))
    service.wait(2 * PATIENCE).hear("server2", "ping", number=1, paired=False)
    heard = len(service.sent)
    service.hear("server3", "ping", number=1, paired=False)
    assert (len(service.sent), len(service.log)) == (heard, 1)
    assert view(service.sync())[0] == 2
    assert view(ping(service.power_cut(), "server3"))[0] == 2


def test_a_view_is_active_once_its_primary_says_that_the_backup_has_everything(service):
    silence(service, "server2", "server3")
    assert view(ping(service, "server3", 2, paired=True))[1] is False
    assert view(ping(service, "server2", 1, paired=True))[1] is False
    assert view(ping(service, "server2", 2, paired=True)) == (2, True, "server2", "server3")


def primaries(service, *alive):
    """Who is named as primary while these are alive and no pair works."""
    found = set()
    for _ in range(6):
        found.add(view(silence(service, *alive))[2])
    return found


def test_only_who_has_everything_becomes_primary(service):
    silence(service, "server2", "server3")  # server3 is the new backup, and was given nothing yet
    assert primaries(service, "server1", "server3") == {"server1"}


def test_once_a_view_was_active_its_backup_can_become_primary_and_the_one_before_can_not(service):
    silence(service, "server2", "server3")
    ping(service, "server2", 2, paired=True)
    assert primaries(service, "server1", "server3") == {"server3"}


def test_if_servers_are_alive_and_do_not_reach_each_other_each_pair_gets_its_turn(service):
    pairs = {view(silence(service, "server1", "server2", "server3"))[2:] for _ in range(8)}
    assert pairs == {
        ("server1", "server2"),
        ("server1", "server3"),
        ("server2", "server1"),
        ("server2", "server3"),
    }


def test_one_server_alone_is_no_pair(service):
    assert view(silence(service, "server2")) == FIRST


def test_a_restart_of_the_service_condemns_nobody(service):
    silence(service, "server2", "server3")
    again = service.power_cut()
    assert view(ping(again, "server1"))[:1] == (2,)
    assert view(again.wait(PATIENCE / 2).hear("server1", "ping", number=1, paired=False).sync())[0] == 2


@pytest.mark.parametrize(("bugs", "wrong"), [((), False), (("promote-anyone",), True)], ids=["correct", "B5"])
def test_only_a_broken_service_promotes_a_server_that_has_nothing(bugs, wrong):
    service = silence(OneNode(PrimaryBackup, "view_service", *bugs), "server2", "server3")
    assert ("server3" in primaries(service, "server1", "server3")) is wrong
