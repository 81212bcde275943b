"""Last writer wins: what replicas tell each other, whom they serve, and when a delete may be forgotten."""

from itertools import count

import pytest

from splitbrain.systems.contract import SECOND
from splitbrain.systems.eventual_kv import EventualKv
from tests.systems.one_node import OneNode

clients = count(1)


def replica(*bugs, name="n1"):
    return OneNode(EventualKv, name, *bugs)


def ask(node, f, key="x", session=None, **fields):
    """Ask for an operation; return the answer, or None if there is none yet."""
    before = len(node.replies)
    node.hear(f"c{next(clients)}", f, msg_id=1, key=key, session=session or {}, **fields).sync()
    return node.replies[-1][2] if len(node.replies) > before else None


def news(node, seen=None):
    """Return what a replica tells another one that has seen so much."""
    node.hear("n5", "exchange", seen=seen or {}).sync()
    return {name: value for name, value in node.sent[-1][1].items() if name != "type"}


def value(node, key="x"):
    return ask(node, "read", key)["value"]


def test_a_write_is_acknowledged_by_one_replica_alone_when_it_is_durable():
    node = replica().hear("c0", "write", msg_id=1, key="x", value=5, session={})
    assert node.replies == []
    assert node.sync().replies[0][2]["type"] == "write_ok"
    assert value(node.power_cut()) == 5


def test_of_two_writes_the_later_one_wins_everywhere():
    one = replica()
    two = replica(name="n2")
    for value_before in (3, 4, 5):
        ask(one, "write", value=value_before)
    two.time = SECOND
    ask(two, "write", value=6)
    of_one = news(one)
    of_two = news(two)
    one.hear("n2", "news", **of_two).sync()
    two.hear("n1", "news", **of_one).sync()
    assert (value(one), value(two)) == (6, 6)
    assert one.node.cells == two.node.cells
    assert one.node.seen == two.node.seen


def test_a_write_is_newer_than_all_that_its_replica_has_seen_whatever_the_clock_says():
    one = replica()
    two = replica(name="n2")
    one.time = 3600 * SECOND  # an hour ahead
    ask(one, "write", value=5)
    two.hear("n1", "news", **news(one)).sync()
    ask(two, "write", value=6)
    one.hear("n2", "news", **news(two)).sync()
    assert value(one) == 6


def test_only_what_was_missed_is_sent():
    node = replica()
    ask(node, "write", "x", value=5)
    known = news(node)["seen"]
    ask(node, "write", "y", value=6)
    assert list(news(node, known)["cells"]) == ["y"]


@pytest.mark.parametrize("f", ["read", "write", "delete"])
def test_a_session_is_served_when_the_replica_has_seen_what_it_has(f):
    """All four guarantees (Terry et al. 1994) follow from this."""
    one = replica()
    two = replica(name="n2")
    session = ask(one, "write", value=5)["session"]
    fields = {"value": 6} if f == "write" else {}
    assert ask(two, f, session=session, **fields) is None
    two.hear("n1", "news", **news(one)).sync()
    assert two.replies[-1][2]["type"] == f"{f}_ok"
    assert ask(replica("session-token-ignored"), f, session=session, **fields) is not None


def test_a_client_that_sends_nonsense_for_a_session_is_not_served():
    node = replica()
    assert ask(node, "read", session={"n1": "soon"}) is None
    assert ask(node, "read", session={"n1": 0}) is not None


def forgetful(*bugs):
    """Return a replica that took a value from n2 and deleted it a minute ago, as n2 to n5 may not know."""
    node = replica(*bugs)
    other = replica(name="n2")
    ask(other, "write", value=5)
    node.hear("n2", "news", **news(other)).sync()
    ask(node, "delete")
    node.wait(60)
    return node, other


def test_a_delete_is_remembered_until_every_replica_has_told_that_it_knows():
    node, _ = forgetful()
    for peer in ("n2", "n3", "n4"):
        node.hear(peer, "news", cells={}, seen=node.node.seen).wait(1)
        assert "x" in node.node.cells
    node.hear("n5", "news", cells={}, seen=node.node.seen).wait(1)
    assert node.node.cells == {}
    assert value(node) is None


def test_a_delete_that_is_forgotten_too_early_is_undone():
    for bugs, left in (((), None), (("tombstone-collected-early",), 5)):
        node, other = forgetful(*bugs)
        other.hear("n1", "news", **news(node, other.node.seen)).sync()
        assert value(other) == left


def test_a_late_message_brings_nothing_back():
    node, other = forgetful()
    late = news(other)
    for peer in ("n2", "n3", "n4", "n5"):
        node.hear(peer, "news", cells={}, seen=node.node.seen)
    # Something in it is new, and the sender had seen less of this replica than it has done since.
    late["cells"]["y"] = [7, "n3", 8]
    late["seen"]["n3"] = 7
    seen = dict(node.node.seen)
    node.wait(1).hear("n2", "news", **late | {"seen": {**late["seen"], "n1": 1}}).sync()
    assert (value(node, "x"), value(node, "y")) == (None, 8)
    assert node.node.seen == {**seen, "n3": 7}


def test_who_was_away_for_long_gets_all_that_it_missed():
    for bugs, told in (((), ["x"]), (("no-anti-entropy",), [])):
        node = replica(*bugs)
        ask(node, "write", value=5)
        assert list(news(node.wait(60))["cells"]) == told
