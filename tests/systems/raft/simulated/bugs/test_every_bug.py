"""What holds for every seeded bug."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import splitbrain.systems.raft as package
from splitbrain.systems.raft.node import RaftNode
from splitbrain.systems.raft.system import RaftSystem
from splitbrain.systems.system import find_bug, node_classes
from tests.systems.clusters import RaftCluster

BUGS = [bug.name for bug in RaftSystem.bugs]


@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_seeded_bug_survives_a_run_without_faults(settings, bug):
    cluster = RaftCluster(bugs=[bug], seed=3, **settings([bug])).start()
    cluster.add_clients(5)
    cluster.run(1.5)
    assert cluster.logs_match()
    assert cluster.acknowledged() > 75
    # This one says what is not on its disk in every election, although that hurts nobody yet.
    assert cluster.violations() == (("WORD",) if bug == "split-vote-write" else ())


@pytest.mark.parametrize("bug", RaftSystem.bugs, ids=BUGS)
def test_a_bug_overrides_exactly_one_rule_and_names_its_source_and_plan(bug):
    (changed,) = bug.changes.values()
    own = [name for name, value in vars(changed).items() if callable(value)]
    assert len(own) == 1
    assert hasattr(RaftNode, own[0])
    assert bug.source
    assert {find_bug(RaftSystem, name).plan for name in bug.needs} <= {bug.plan}
    plan = json.loads((Path(package.__file__).parent / "plans" / bug.plan).read_text())
    assert plan["faults"]
    if bug.options.get("on") != "sim":
        assert plan["duration"] + plan["recovery"] <= 15


def test_bugs_combine_into_one_node():
    """All but two combine: both of these write down, in their ways, too little of the term and the vote."""
    combined = [bug for bug in RaftSystem.bugs if bug.name != "forget-vote"]
    node = node_classes(RaftSystem, [bug.name for bug in combined])["server"]
    assert all(issubclass(node, bug.changes["server"]) for bug in combined)
    members = RaftSystem.members({"server": 3})
    assert node(members[0], members).majority == 2
    with pytest.raises(ValueError, match=r"both bugs change RaftNode\.save_term_and_vote"):
        node_classes(RaftSystem, ["R1", "R2"])
