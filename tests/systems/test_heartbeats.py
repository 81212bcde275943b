"""Who counts as alive."""

from splitbrain.systems import Heartbeats, is_majority


def test_a_member_is_alive_until_it_was_silent_for_longer_than_the_timeout():
    heartbeats = Heartbeats(patience=0.5)
    heartbeats.hear("a", 1.0)
    heartbeats.hear("b", 1.2)
    assert heartbeats.alive(1.5) == ["a", "b"]
    assert heartbeats.alive(1.6) == ["b"]


def test_half_of_the_members_is_no_majority():
    assert is_majority("ab", "abc")
    assert not is_majority("ab", "abcd")
