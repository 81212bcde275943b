"""Claims beside consistency: answers to administrators, bounded logs, and which outages are excused."""

import json

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.faults.occurrence import FaultRecord
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.judging.administration import check_administration
from splitbrain.judging.conclusion.summary import about_longest_outage
from splitbrain.judging.log_growth import check_log_growth
from splitbrain.main import main
from splitbrain.search.generate.cases import draw
from splitbrain.search.generate.space import Limits
from splitbrain.search.tally import SearchResult
from splitbrain.search.task import IN_A_FURTHER_CASE, Task, worst_of
from splitbrain.search.verdict import verdict_of
from splitbrain.store.findings.known import NO_MARKS
from splitbrain.store.run_journals import RunResult
from splitbrain.systems import Role
from splitbrain.systems.contract import Member
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.properties import NodeNote, Run
from tests.fixtures.results import printed, stored
from tests.systems.one_node import OneNode


@pytest.mark.parametrize(
    ("kind", "asked_at", "answered_at", "margin", "valid"),
    [
        ("add_server", 110, 120, 0, False),
        ("add_server", 110, 120, 15, True),
        ("add_server", 90, 120, 0, True),
        ("add_server", 110, 210, 0, True),
        ("remove_server", 50, 90, 0, False),
        ("remove_server", 50, 110, 0, True),
    ],
)
def test_a_confirmed_change_was_true_while_it_was_asked_for(kind, asked_at, answered_at, margin, valid):
    notes = [
        NodeNote("n1", index, 100 * index, "members-committed", {"index": index, "members": members})
        for index, members in enumerate((["n1", "n2"], ["n1"], ["n1", "n2"]))
    ]
    outcome = {"node": "n1", "asked_at": asked_at, "answered_at": answered_at}
    fault = FaultRecord(
        "m", "membership", evidence=({"body": {"type": kind, "server": "n2"}, "outcome": outcome},)
    )
    [result] = check_administration(Run((), (), {"n1": notes}, margins={"n1": margin}), [fault])
    assert result.valid is valid


class NeverCompacts(KvNode):
    def compact_state(self):
        return None


@pytest.mark.parametrize(("node_class", "valid"), [(KvNode, True), (NeverCompacts, False)])
def test_a_log_that_grows_across_restarts_breaks_the_claim(node_class, valid):
    class Claiming(KvSystem):
        roles = {"server": Role(node_class)}
        settings = {"compact_after": 60}
        bounded_log = True

    node = OneNode(Claiming)
    notes = [NodeNote("n1", 0, 0, "log-length", {"bytes": 7})]
    for client in range(8):
        for number in range(40):
            node.hear(f"c{client}", "write", msg_id=number, key="k", value=number)
        notes += [NodeNote("n1", 0, 0, *note) for note in node.notes]
        node = node.kill()
    [result] = check_log_growth(Claiming, Run(Claiming.members(), (), {"n1": notes}))
    assert result.valid is valid


def test_a_claim_is_undecided_if_no_note_of_a_length_can_be_read():
    class Claiming(KvSystem):
        settings = {"compact_after": 60}
        bounded_log = True

    class Inheriting(Claiming):
        pass

    run = Run(Claiming.members(), (), {"n1": [NodeNote("n1", 0, 0, "log-length", {"length": 900})]})
    [result] = check_log_growth(Claiming, run)
    assert (result.valid, "`threshold`" in result.reason) == ("unknown", True)
    assert check_log_growth(Inheriting, run) == []


def test_the_members_of_another_group_say_nothing_about_a_change():
    members = [Member(f"{group}1", "server", group, {}) for group in "ab"]
    notes = {
        node: [NodeNote(node, 0, 0, "members-committed", {"index": index, "members": [node]})]
        for node, index in (("a1", 200), ("b1", 90))
    }
    for kind, valid in (("add_server", True), ("remove_server", False)):
        outcome = {"node": "b1", "asked_at": 10, "answered_at": 20}
        seen = {"body": {"type": kind, "server": "b1"}, "outcome": outcome}
        [result] = check_administration(
            Run(members, (), notes), [FaultRecord("m", "membership", evidence=(seen,))]
        )
        assert result.valid is valid


def simulated(tmp_path, capsys, system, *faults):
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 2, "seed": 1, "duration": 16, "faults": faults}))
    main(f"run {system} --on sim --rate 10 --seed 1 --plan {plan} --store {tmp_path}/store --json".split())
    return json.loads(capsys.readouterr().out)


@pytest.mark.slow
def test_a_pass_names_the_outage_of_a_leader_that_clients_could_not_reach(tmp_path, capsys):
    links = [["clients", "n1"], ["clients", "n2"]]
    cut = {"id": "cut", "fault": "partition", "at": 2, "for": 11, "parameters": {"links": links}}
    verdict = simulated(tmp_path, capsys, "raft", cut)
    assert verdict["valid"] is True
    assert "does not count, because clients could not reach" in " ".join(verdict["remarks"])

    # A search names the longest of its runs' outages.
    shorter = RunResult(system="raft", started="", seed=2, excused_outage=(4.0, "It was short."))
    named = about_longest_outage(
        [RunResult(system="raft", started="", seed=1).with_verdict(stored(verdict)), shorter]
    )
    assert named.endswith("during cut; allowed, as clients were cut off (raft, seed 1)")


@pytest.mark.costly
def test_a_simulated_search_names_the_longest_outage_of_its_runs():
    task = Task("kv", (), Limits(faults=("kill",)))
    space = task.space()
    search = SearchResult(task, 0)
    calm = replace(draw(space, 0), environment=USUAL, crash_points=(), overrides=(), rate=20.0)
    for seed, lasts in enumerate([6.0, 9.0, 0.1]):
        kill = PlannedFault("kill-1", "kill", lasts, 1.0, target="all")
        case = replace(calm, seed=seed, plan=Plan(seed, 12.0, faults=(kill,)))
        search.add(task.run(space, {}, seed, case))
    assert search.longest_outage.excused_outage[0] == pytest.approx(9, abs=1)
    named = printed(verdict_of(search, {}))["longest_outage"]
    assert "kv, seed 1" in named
    assert "too few nodes were up" in named


@pytest.mark.slow
def test_a_map_server_with_a_slow_disk_notes_a_join_before_it_confirms_it(tmp_path, capsys):
    main(f"explore sharded-kv --seed 5000010 --runs 1 --store {tmp_path} --json".split())
    verdict = json.loads(capsys.readouterr().out)
    assert (verdict["valid_runs"], verdict["violations"]) == (1, [])


@pytest.mark.slow
def test_requests_that_died_with_their_node_prove_no_stall_of_the_others(tmp_path, capsys):
    """In this seed's tiny case, each request of the only client crashes its node."""
    main(f"explore quorum-kv --seed 9100254 --runs 1 --store {tmp_path} --json".split())
    verdict = json.loads(capsys.readouterr().out)
    assert (verdict["valid_runs"], verdict["violations"]) == (1, [])


def test_the_outage_of_an_extra_case_counts_for_its_seed():
    usual = RunResult(system="raft", started="", seed=2, verdict="valid")
    extra = replace(usual, extra_case=0, excused_outage=(4.0, "4 s without service"))
    assert worst_of(extra, [usual], NO_MARKS).excused_outage == extra.excused_outage
    _, told = worst_of(usual, [extra], NO_MARKS).excused_outage
    assert told == f"4 s without service, {IN_A_FURTHER_CASE}"


def test_a_node_that_stayed_dead_in_an_extra_case_counts_as_a_fault_of_its_seed():
    usual = RunResult(system="raft", started="", seed=2, verdict="valid", faults=("kill",))
    extra = replace(usual, extra_case=0, faults=("crash-stop",))
    assert worst_of(usual, [extra], NO_MARKS).faults == ("crash-stop", "kill")


@pytest.mark.slow
def test_a_server_whose_disk_is_replaced_while_it_is_removed_has_lost_no_entry(tmp_path, capsys):
    removed = {"id": "removed", "fault": "membership", "at": 4, "for": 4, "target": ["n3"]}
    replaced = {"id": "replaced", "fault": "wiped-disk", "at": 6, "for": 0.3, "target": ["n3"]}
    assert simulated(tmp_path, capsys, "raft --nodes 3", removed, replaced)["valid"] is True


@pytest.mark.parametrize(("log_bytes", "valid"), [(300_000, True), (300_001, False)])
def test_a_log_of_many_records_may_have_three_times_the_bytes_of_its_state(log_bytes, valid):
    fields = {"length": 5_000, "threshold": 1_000, "bytes": log_bytes, "state_bytes": 100_000}
    run = Run(KvSystem.members(), (), {"n1": [NodeNote("n1", 0, 0, "log-length", fields)]})
    assert [result.valid for result in check_log_growth(KvSystem, run)] == [valid]
