"""Bugs of snapshots, each in a schedule made for it; without the bug the promise holds in it."""

from __future__ import annotations

import pytest


def repeat_entries_behind_a_snapshot(cluster):
    """A message arrives again when a snapshot covers the entry before it; then the leader is lost."""
    leader = cluster.settled_leader()
    near, far = cluster.others(leader)
    cluster.run(0.05)
    cluster.isolate(far)
    cluster.duplicate(dest=near, where=lambda message: message.body.get("entries"))
    log = cluster[near].log
    for number in range(20):
        cluster.call("append", "k", f"t{number}", at=leader)
        early = cluster.held()[0]
        if early.body["previous"] < log.base_index < log.last_index:
            break
    assert early.body["previous"] < log.base_index < log.last_index
    cluster.deliver(early)
    cluster.run(0.005)
    cluster.kill(leader)
    cluster.reconnect()
    cluster.run(3)


def repeat_a_snapshot(cluster):
    """A follower gets a snapshot, acknowledges what follows, and gets it again; then the leader is lost."""
    leader = cluster.settled_leader()
    near, far = cluster.others(leader)
    cluster.isolate(near)
    for number in range(8):
        cluster.call("append", "k", f"t{number}", at=leader)
    assert cluster[leader].log.base_index > cluster[near].log.last_index
    cluster.reconnect()
    cluster.duplicate("install_snapshot")
    cluster.run_until(lambda: cluster[near].log.base_index > 0, within=1)
    cluster.isolate(far)
    cluster.call("append", "k", "last", at=leader)
    cluster.deliver(cluster.held(dest=near)[-1])
    cluster.run(0.005)
    cluster.kill(leader)
    cluster.reconnect()
    cluster.run(3)


def cut_power_while_a_snapshot_is_written(cluster):
    """A follower loses power when the first write of a snapshot is durable; then the leader is lost."""
    leader = cluster.settled_leader()
    near, far = cluster.others(leader)
    cluster.run(0.05)
    cluster.isolate(far)

    def unsynced_up_to_a_truncation():
        unsynced = [record["type"] for record in cluster.written(near)[len(cluster.records(near)) :]]
        return unsynced.index("truncate") + 1 if "truncate" in unsynced else 0

    for number in range(20):
        append = cluster.append(leader, f"t{number}")
        cluster.run_until(lambda append=append: unsynced_up_to_a_truncation() or append.outcome)
        if unsynced_up_to_a_truncation():
            break
    cluster.power_cut(near, keep=unsynced_up_to_a_truncation())
    cluster.restart(near)
    cluster.kill(leader)
    cluster.reconnect()
    cluster.run(3)


def retry_after_a_snapshot(cluster):
    """All servers restart from snapshots that hold an operation, and its client sends it again."""
    cluster.settled_leader()
    loss = cluster.drop("append_ok", dest="clients")
    append = cluster.invoke("append", "k", "t")
    cluster.run(0.1)
    for name in cluster.nodes:
        assert cluster[name].log.base_index >= 2
    cluster.restart(*cluster.nodes)
    cluster.end(loss)
    assert append.outcome is None
    assert cluster.wait(append).outcome == "ok"
    cluster.call("get", "k")


SCHEDULES = {
    "compacted-is-conflict": (("compacted-is-conflict",), 3, repeat_entries_behind_a_snapshot),
    "snapshot-drops-suffix": (("snapshot-drops-suffix",), 3, repeat_a_snapshot),
    "snapshot-log-gap": (("snapshot-log-gap",), 3, cut_power_while_a_snapshot_is_written),
    "dedupe-not-in-snapshot": (("dedupe-not-in-snapshot",), 3, retry_after_a_snapshot),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_seeded_bug_breaks_its_property_in_a_schedule_made_for_it(convict, name):
    convict(*SCHEDULES[name])


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_the_property_holds_in_that_schedule_without_the_bug(acquit, name):
    acquit(*SCHEDULES[name])
