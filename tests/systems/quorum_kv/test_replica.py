"""Registers by majorities (Attiya, Bar-Noy & Dolev 1995): what a majority has to say and to store, and when.

One replica is real; the test answers for all five, itself included.
"""

import pytest

from splitbrain.systems.quorum_kv import QuorumKv
from tests.systems.one_node import OneNode

NOTHING = [[0, ""], None]


def replica(*bugs):
    return OneNode(QuorumKv, "n1", *bugs)


def asked(node, kind):
    """Return who was asked the newest question of a kind, and what."""
    questions = [(dest, body) for dest, body in node.sent if body["type"] == kind]
    newest = questions[-1][1] if questions else {}
    return [dest for dest, body in questions if body["name"] == newest["name"]], newest


def read(node, *found, msg_id=1):
    """Ask for a read, and let one replica after the other tell what it has."""
    node.hear(f"c{msg_id}", "read", msg_id=msg_id, key="x").sync()
    return tell(node, *found)


def write(node, value, *found, msg_id=1):
    node.hear(f"c{msg_id}", "write", msg_id=msg_id, key="x", value=value).sync()
    return tell(node, *found)


def tell(node, *found):
    _, question = asked(node, "query")
    for number, newest in enumerate(found, 1):
        node.hear(f"n{number}", "found", name=question["name"], newest=newest).sync()
    return node


def stored(node, *names):
    """Let these replicas say that they have stored what they were asked to."""
    _, question = asked(node, "store")
    for name in names:
        node.hear(name, "stored", name=question["name"]).sync()
    return node


def test_each_operation_begins_by_asking_everybody():
    everybody = ["n1", "n2", "n3", "n4", "n5"]
    assert asked(read(replica()), "query")[0] == everybody
    assert asked(write(replica(), 5), "query")[0] == everybody


def test_a_write_gets_a_version_above_all_that_a_majority_knows():
    node = write(replica(), 5, [[3, "n2.1.1"], 7], NOTHING)
    assert asked(node, "store") == ([], {})  # two of five are no majority
    question = tell(node, [[3, "n2.1.1"], 7], NOTHING, [[4, "n3.1.1"], 8])
    version = asked(question, "store")[1]["version"]
    assert version > [4, "n3.1.1"]
    assert version[0] == 5


def test_two_writes_that_know_the_same_have_different_versions():
    node = replica()
    versions = [
        asked(write(node, value, *[NOTHING] * 3, msg_id=value), "store")[1]["version"] for value in (1, 2)
    ]
    assert versions[0] != versions[1]


def test_a_write_is_answered_when_a_majority_has_stored_it():
    node = write(replica(), 5, *[NOTHING] * 3)
    assert stored(node, "n1", "n2", "n2").replies == []
    assert stored(node, "n3", "n4").replies == [("c1", 1, {"type": "write_ok", "value": 5})]


@pytest.mark.parametrize(("bugs", "at_once"), [((), False), (("no-write-back",), True)])
def test_a_read_returns_the_newest_value_once_a_majority_has_it(bugs, at_once):
    """The write-back: else a later read could find an older value."""
    node = read(replica(*bugs), NOTHING, [[2, "n2.1.1"], 7], [[1, "n3.1.1"], 6])
    assert bool(node.replies) is at_once
    if not at_once:
        assert asked(node, "store")[1] | {"name": ""} == {
            "type": "store",
            "name": "",
            "key": "x",
            "version": [2, "n2.1.1"],
            "value": 7,
        }
        stored(node, "n3", "n4", "n5")
    assert node.replies == [("c1", 1, {"type": "read_ok", "value": 7})]


def test_a_replica_keeps_the_value_with_the_higher_version_whatever_comes_last():
    node = replica()
    for version, value in (([2, "a"], 7), ([2, "b"], 8), ([1, "c"], 6)):
        node.hear("n2", "store", name="s", key="x", version=version, value=value)
    node.sync().hear("n3", "query", name="q", key="x")
    assert node.sent[-1] == ("n3", {"type": "found", "name": "q", "newest": [[2, "b"], 8]})


def test_nobody_is_told_that_a_value_is_stored_before_it_is_durable():
    node = replica().hear("n2", "store", name="s", key="x", version=[1, "a"], value=7)
    assert node.sent == []
    node = node.sync().power_cut().hear("n3", "query", name="q", key="x")
    assert node.sent[-1][1]["newest"] == [[1, "a"], 7]


def test_who_does_not_answer_is_asked_again_less_and_less_often_but_every_second():
    node = read(replica(), NOTHING)
    before = len(node.sent)
    node.wait(10)
    again = [dest for dest, _ in node.sent[before:]]
    assert set(again) == {"n2", "n3", "n4", "n5"}
    assert again.count("n2") == 12  # after 0.1, 0.3, 0.7 and 1.5 s, and then every second


def test_an_answer_to_an_earlier_incarnation_counts_for_nothing():
    node = read(replica(), NOTHING, NOTHING)
    old = asked(node, "query")[1]["name"]
    again = read(node.kill(), NOTHING, NOTHING, msg_id=2)
    again.hear("n3", "found", name=old, newest=NOTHING).sync()
    assert asked(again, "store") == ([], {})


def test_two_replicas_of_five_are_enough_only_for_the_bug():
    assert asked(read(replica("small-quorum"), NOTHING, NOTHING), "store")[0] != []
    assert asked(read(replica(), NOTHING, NOTHING), "store") == ([], {})


def test_by_the_wall_clock_a_write_may_be_older_than_what_it_replaces():
    node = write(replica("wall-clock-wins"), 5, *[[[10**12, "n2.1.1"], 7]] * 3)
    assert asked(node, "store")[1]["version"] < [10**12, "n2.1.1"]
