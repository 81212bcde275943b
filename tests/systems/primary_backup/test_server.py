"""A server: what is answered is on two disks (Alsberg & Day 1976), and only in the newest view."""

import json

import pytest

from splitbrain.systems.primary_backup import PrimaryBackup
from tests.systems.one_node import OneNode


def server(name="server1", *bugs):
    return OneNode(PrimaryBackup, name, *bugs)


def ask(node, msg_id=1, client="c1", **operation):
    operation = operation or {"type": "write", "key": "x", "value": msg_id}
    kind = operation.pop("type")
    node.hear(client, kind, msg_id=msg_id, **operation).sync()
    return node


def told(node, kind, dest=None):
    """What a node has sent of a type."""
    return [body for to, body in node.sent if body["type"] == kind and dest in (None, to)]


def copied(node, place, number=1, src="server2"):
    return node.hear(src, "copied", number=number, place=place).sync()


def follow(node, number, primary, backup, *, active=True):
    return node.hear(
        "view_service", "view", number=number, active=active, primary=primary, backup=backup
    ).sync()


def answers(node):
    return [body["type"] for _, _, body in node.replies]


# The primary.


def test_an_operation_is_answered_when_the_backup_has_it():
    primary = ask(server())
    assert told(primary, "copy", "server2")[-1]["entries"][0][0] == 1
    assert answers(primary) == []
    assert answers(copied(primary, 1)) == ["write_ok"]


def test_a_read_asks_the_backup_too():
    primary = copied(ask(server()), 1)
    ask(primary, 2, type="read", key="x")
    assert answers(primary) == ["write_ok"]
    assert answers(copied(primary, 2)) == ["write_ok", "read_ok"]


def test_the_backup_hears_of_nothing_that_the_primary_could_lose():
    primary = server()
    primary.hear("c1", "write", msg_id=1, key="x", value=1)
    assert not any(body["entries"] for body in told(primary, "copy"))
    primary.sync()
    assert told(primary, "copy")[-1]["entries"]


def test_what_the_backup_did_not_confirm_is_sent_again():
    primary = ask(ask(server()), client="c2")
    copied(primary, 1)
    again = told(primary.wait(0.1).sync(), "copy")[-1]
    assert [entry[0] for entry in again["entries"]] == [2]


def test_a_confirmation_of_another_view_counts_for_nothing():
    assert answers(copied(ask(server()), 1, number=2)) == []


def test_everybody_else_sends_clients_to_the_primary():
    spare = ask(server("server3"))
    assert spare.replies[0][2]["code"] == 11
    assert spare.replies[0][2]["leader"] == "server1"


def test_a_restarted_primary_goes_on_and_still_waits_for_its_backup():
    primary = ask(server()).power_cut()
    ask(primary)
    assert answers(primary) == []
    assert answers(copied(primary, 1)) == ["write_ok"]


# A new view.


def test_a_new_backup_is_given_everything_and_nobody_is_served_before_the_view_is_active():
    primary = follow(copied(ask(server()), 1), 2, "server1", "server3", active=False)
    assert told(primary, "state", "server3")[-1]["values"] == {'"x': 1}
    ask(primary, 2)
    assert answers(primary) == ["write_ok", "error"]
    copied(primary, 1, 2, "server3")
    assert told(primary, "ping")[-1] == {"type": "ping", "number": 2, "paired": True}
    follow(primary, 2, "server1", "server3")
    ask(primary, 2)
    assert answers(copied(primary, 2, 2, "server3")) == ["write_ok", "error", "write_ok"]


def test_an_answer_that_waits_is_not_given_before_the_new_view_is_active():
    primary = follow(ask(server()), 2, "server1", "server3", active=False)
    assert answers(copied(primary, 1, 2, "server3")) == []
    follow(primary, 2, "server1", "server3")
    assert answers(copied(primary, 1, 2, "server3")) == ["write_ok"]


def test_what_a_backup_said_in_the_last_view_does_not_speak_for_this_one():
    primary = follow(copied(server(), 0), 2, "server1", "server2", active=False)
    primary.wait(0.06).sync()
    assert told(primary, "ping")[-1] == {"type": "ping", "number": 2, "paired": False}


def test_an_older_view_is_ignored_even_after_a_crash():
    node = follow(server(), 3, "server2", "server3").power_cut()
    assert follow(node, 2, "server1", "server2").node.view.number == 3


# The backup.

STATE = {"place": 1, "values": {'"x': 7}, "answers": [[["c1", 1, "write"], {"type": "write_ok"}]]}


def test_the_backup_confirms_what_is_on_its_disk():
    backup = server("server2")
    entry = [1, ["c1", 1, "write"], {"type": "write", "key": "x", "value": 1}]
    backup.hear("server1", "copy", number=1, entries=[entry])
    assert told(backup, "copied") == []
    assert told(backup.sync(), "copied")[-1]["place"] == 1


def test_operations_are_taken_in_their_order_and_once():
    backup = server("server2")
    entries = [[at, ["c1", at, "append"], {"type": "append", "key": "x", "value": str(at)}] for at in (1, 2)]
    for several in (entries[1:], entries, entries):
        backup.hear("server1", "copy", number=1, entries=several).sync()
    assert backup.node.machine.snapshot() == {'"x': "12"}


def test_a_new_backup_forgets_what_it_had_and_remembers_who_was_answered():
    backup = ask(server("server1"))
    backup.hear("server2", "state", number=2, **STATE).sync()
    assert backup.node.machine.snapshot() == {'"x': 7}
    assert [json.loads(record)["type"] for record in backup.log] == ["view", "state"]
    follow(backup, 3, "server1", "server3")
    assert answers(ask(backup)) == ["write_ok"]


def test_a_late_copy_of_the_state_undoes_nothing():
    backup = server("server3")
    backup.hear("server1", "state", number=2, **STATE).sync()
    entry = [2, ["c1", 2, "write"], {"type": "write", "key": "x", "value": 8}]
    backup.hear("server1", "copy", number=2, entries=[entry]).sync()
    again = backup.power_cut().hear("server1", "state", number=2, **STATE).sync()
    assert again.node.machine.snapshot() == {'"x': 8}


def test_a_former_primary_learns_from_its_backup_that_it_has_a_successor():
    successor = follow(server("server2"), 2, "server2", "server3")
    successor.hear("server1", "copy", number=1, entries=[]).sync()
    told_view = told(successor, "view", "server1")[-1]
    assert (told_view["number"], told_view["primary"]) == (2, "server2")
    assert told(successor, "copied") == []


# The bugs.


def test_a_returning_primary_serves_on_only_if_it_ignores_its_successor():
    for bugs, served in ((), []), (("B1",), ["write_ok"]):
        former = ask(server("server1", *bugs))
        assert answers(follow(former, 2, "server2", "server3")) == served


def test_a_backup_serves_by_itself_only_if_it_takes_silence_for_a_call():
    for bugs, served in ((), ["error"]), (("B2",), ["write_ok"]):
        backup = server("server2", *bugs)
        backup.hear("server1", "copy", number=1, entries=[]).sync().wait(1)
        assert answers(ask(backup)) == served


@pytest.mark.parametrize(("bugs", "served"), [((), []), (("B3",), ["write_ok"])], ids=["correct", "B3"])
def test_only_a_broken_primary_answers_what_it_alone_has(bugs, served):
    assert answers(ask(server("server1", *bugs))) == served


@pytest.mark.parametrize(("bugs", "served"), [((), ["error"]), (("B4",), ["read_ok"])], ids=["correct", "B4"])
def test_only_a_broken_backup_answers_reads(bugs, served):
    backup = server("server2", *bugs)
    backup.hear("server1", "state", number=2, **STATE).sync()
    follow(backup, 2, "server1", "server2")
    assert answers(ask(backup, 2, type="read", key="x")) == served
