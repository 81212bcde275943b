"""What the lock servers replicate: one holder a lock, and no lock beyond its session."""

import json

import pytest

from splitbrain.systems.lock_service.locks import Locks

LEASE = 10


@pytest.fixture
def locks():
    return Locks()


def wish(locks, kind, session="a", lock="", now=0, term=1):
    times = {"term": term, "now": now, "until": now + LEASE}
    return locks.apply({"type": kind, "session": session, "lock": lock, **times})


def opened(locks, *sessions):
    for session in sessions:
        assert wish(locks, "open", session) == {"type": "open_ok"}
    return locks


def test_a_lock_has_one_holder(locks):
    opened(locks, "a", "b")
    assert wish(locks, "acquire", "a", "x")["type"] == "acquire_ok"
    assert wish(locks, "acquire", "b", "x")["type"] == "error"
    assert wish(locks, "acquire", "b", "y")["type"] == "acquire_ok"


def test_each_holding_has_a_greater_token_and_the_same_one_keeps_its_own(locks):
    """Section 2.4: the lock generation number of a sequencer."""
    opened(locks, "a", "b")
    first = wish(locks, "acquire", "a", "x")["token"]
    assert wish(locks, "acquire", "a", "x")["token"] == first
    wish(locks, "release", "a", "x")
    assert wish(locks, "acquire", "b", "x")["token"] > first


def test_a_lock_is_free_when_the_lease_of_its_session_is_over_and_not_before(locks):
    """Section 2.8."""
    opened(locks, "a")
    wish(locks, "acquire", "a", "x")
    wish(locks, "open", "b", now=LEASE - 1)
    assert wish(locks, "acquire", "b", "x", now=LEASE - 1)["type"] == "error"
    assert wish(locks, "acquire", "b", "x", now=LEASE)["type"] == "acquire_ok"


def test_a_sign_of_life_extends_the_lease(locks):
    """Section 2.8."""
    opened(locks, "a")
    wish(locks, "keep_alive", "a", now=LEASE - 1)
    assert wish(locks, "acquire", "a", "x", now=LEASE + 1)["type"] == "acquire_ok"


@pytest.mark.parametrize("kind", ["keep_alive", "acquire"])
def test_a_session_that_has_ended_stays_so(locks, kind):
    opened(locks, "a")
    assert wish(locks, kind, "a", "x", now=LEASE)["type"] == "error"


@pytest.mark.parametrize("clock", [-1000, 1000])
def test_a_new_master_lets_all_leases_begin_again_whatever_its_clock_says(locks, clock):
    """Section 2.9."""
    opened(locks, "a")
    wish(locks, "acquire", "a", "x")
    wish(locks, "open", "b", now=clock, term=2)
    assert wish(locks, "acquire", "b", "x", now=clock + LEASE - 1, term=2)["type"] == "error"
    wish(locks, "keep_alive", "b", now=clock + LEASE - 1, term=2)
    assert wish(locks, "acquire", "b", "x", now=clock + LEASE, term=2)["type"] == "acquire_ok"


def test_a_late_release_leaves_the_lock_to_its_next_holder(locks):
    opened(locks, "a")
    wish(locks, "acquire", "a", "x")
    wish(locks, "open", "b", now=LEASE)
    wish(locks, "acquire", "b", "x", now=LEASE)
    wish(locks, "release", "a", "x", now=LEASE)
    wish(locks, "open", "c", now=LEASE)
    assert wish(locks, "acquire", "c", "x", now=LEASE)["type"] == "error"


def test_a_snapshot_is_the_whole_state_and_doesnt_change_any_more(locks):
    opened(locks, "a")
    snapshot = locks.snapshot()
    wish(locks, "acquire", "a", "x")
    again = Locks()
    early = Locks()
    again.restore(json.loads(json.dumps(locks.snapshot())))
    early.restore(snapshot)
    assert wish(again, "acquire", "a", "x") == wish(locks, "acquire", "a", "x")
    assert early.holders == {}
