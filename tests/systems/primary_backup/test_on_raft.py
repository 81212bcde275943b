"""The view service on Raft: a view holds when a majority has it, and of two decisions the first counts."""

from splitbrain.systems.primary_backup.on_raft import PrimaryBackupOnRaft, ReplicatedViews
from splitbrain.systems.primary_backup.view_service import View, first_view
from tests.systems.one_node import OneNode

FIRST = first_view(("server1", "server2", "server3"))


def view(number, primary, backup, *, active=False):
    return View(number=number, active=active, primary=primary, backup=backup)


def test_of_two_decisions_on_one_view_the_first_counts():
    views = ReplicatedViews(FIRST)
    views.apply(view(2, "server1", "server3")._asdict(), 0)
    views.apply(view(2, "server2", "server3")._asdict(), 0)
    assert views.newest == view(2, "server1", "server3")


def test_a_snapshot_holds_the_newest_view_and_who_has_everything():
    views = ReplicatedViews(FIRST)
    other = ReplicatedViews(FIRST)
    views.apply(view(2, "server2", "server3", active=True)._asdict(), 0)
    views.apply(view(3, "server3", "server1")._asdict(), 0)
    other.restore(views.snapshot())
    assert (other.newest, other.complete) == (view(3, "server3", "server1"), ("server2", "server3"))


def elected():
    """A server of the view service that leads by the vote of one of the two others."""
    node = OneNode(PrimaryBackupOnRaft, "view_service1").wait(1.0).sync()
    node.hear("view_service2", "prevote", **{"term": 0, "for": 1, "granted": True}).sync()
    return node.hear("view_service2", "vote", term=1, granted=True).wait(0).sync()


def commit(node):
    """Let one of the two others store what the leader has."""
    led = node.wait(0).sync().node.leadership
    index = node.node.log.last_index
    node.hear("view_service2", "appended", term=1, round=led.round, match=index).sync()


def told(node, server):
    return [body for dest, body in node.sent if (dest, body["type"]) == (server, "view")][-1]["number"]


def test_nobody_hears_of_a_view_before_a_majority_has_it():
    node = elected()
    commit(node)
    for _ in range(4):
        node.wait(0.2)
        for server in ("server2", "server3"):
            node.hear(server, "ping", number=1, paired=False).sync()
    assert told(node, "server2") == 1
    commit(node)
    node.hear("server2", "ping", number=1, paired=False).sync()
    assert told(node, "server2") == 2


def test_clients_have_no_business_with_the_view_service():
    node = elected()
    node.hear("c1", "view", msg_id=1, **view(9, "server3", "server1")._asdict()).sync()
    assert node.replies[0][2]["code"] == 10
    assert PrimaryBackupOnRaft.served_by(PrimaryBackupOnRaft.members()) == ("server1", "server2", "server3")
