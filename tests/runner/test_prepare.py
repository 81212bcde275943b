"""What can't be done is refused before anything is deployed."""

import dataclasses
import json

import pytest
from msgspec.structs import replace

from splitbrain.backends.capabilities import backends_with
from splitbrain.errors import UsageError
from splitbrain.execute import describe
from splitbrain.faults.base import check_usable
from splitbrain.main import main
from splitbrain.plugins.registry import find, names
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.spec.members import read_sizes
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.topology import Role


class Trio(KvSystem):
    """Enough nodes for any fault."""

    roles = {"server": Role(KvNode, 3)}


class Steady(Trio):
    clock_bound = 0.05


class OnlyKills(Trio):
    tolerates = ("kill", "slow")


class SlowDisks(Trio):
    tolerates = ("slow-disk",)


class Elastic(Trio):
    membership = placement = True


def options(tmp_path, **more):
    return RunOptions(**{"system": f"{__file__}:Trio", "time_limit": 40.0, "seed": 1, **more})


def refusal(tmp_path, **more):
    with pytest.raises(UsageError) as caught:
        prepare(options(tmp_path, **more))
    return str(caught.value)


def test_a_fault_that_the_backend_can_not_do_is_refused_with_where_it_can_be_done(tmp_path):
    said = "The fault full-disk is not available on sim; use --on local or --on netns or --on ssh."
    assert refusal(tmp_path, faults=("full-disk",), on="sim") == said
    assert prepare(options(tmp_path, faults=("full-disk",))).spec.plan.fault_names == {"full-disk"}


def test_a_plan_is_held_to_the_backend_too(tmp_path):
    path = tmp_path / "plan.json"
    entry = {"id": "d", "fault": "full-disk", "at": 1, "for": 1}
    path.write_text(json.dumps({"version": 2, "seed": 1, "duration": 5, "faults": [entry]}))
    planned = {"plan": str(path), "time_limit": None}
    assert "full-disk is not available on sim; use --on local" in refusal(tmp_path, **planned, on="sim")
    assert prepare(options(tmp_path, **planned, on="local")).spec.plan.faults


def test_a_fault_that_the_system_knows_nothing_of_is_refused_before_time_is_found_too_short(tmp_path):
    sentence = "kv does not support membership changes, so the fault membership can't be used."
    assert refusal(tmp_path, faults=("membership",), time_limit=0.1, on="sim") == sentence
    check_usable("membership", find("faults", "membership").make(), "sim", Elastic)


def test_faults_say_what_they_ask_of_a_backend():
    able = {name: backends_with(find("faults", name).value.asks) for name in names("faults")}
    assert {name for name in able if "sim" not in able[name]} == {
        "disk-error",
        "full-disk",
        "strict-power-cut",
        "truncated-file",
    }
    assert all({"local", "netns", "ssh"} <= {*backends} for backends in able.values())


@pytest.mark.costly
def test_drawn_clocks_keep_to_the_bound_of_the_system(tmp_path):
    reference = f"{__file__}:Steady"
    for seed in range(20):
        drawn = options(tmp_path, system=reference, faults=("clock-skew",), on="sim", seed=seed)
        for entry in prepare(drawn).spec.plan.faults:
            assert 0.025 <= abs(entry.parameters["drift"]) <= 0.05


@pytest.mark.parametrize(
    ("system", "text", "sizes"),
    [
        ("raft", "3", {"server": 3}),
        ("two-phase-commit", "5", {"participant": 5}),
        ("two-phase-commit", "coordinator=1, participant=2", {"coordinator": 1, "participant": 2}),
        ("raft", "", {}),
    ],
)
def test_a_number_of_nodes_is_for_the_role_that_can_have_another_size(system, text, sizes):
    assert read_sizes(find("systems", system).value, text) == sizes


@pytest.mark.parametrize(
    ("system", "nodes", "words"),
    [
        ("raft", "five", "ROLE=NUMBER"),
        ("raft", "=3", "ROLE=NUMBER"),
        ("raft", "voter=3", "there is server"),
        ("two-phase-commit", "coordinator=2", "has a fixed size of 1"),
        ("kv", "3", "has a fixed size of 1"),  # three of them are no store, but three stores
        ("multipaxos", "2", "at least 3 members, not 2"),
    ],
)
def test_a_size_that_a_system_can_not_have_is_refused_with_what_it_has(system, nodes, words):
    with pytest.raises(UsageError, match=words):
        prepare(RunOptions(system=system, nodes=nodes))


def test_a_bug_of_another_system_is_refused_with_the_right_list_and_its_owner(tmp_path):
    known = "kv has no seeded bug 'forget-vote'; it has: ack-before-sync, torn-tail-as-data, dies-of-garbage."
    assert refusal(tmp_path, bugs=("forget-vote",)) == f"{known} raft has 'forget-vote'."
    assert refusal(tmp_path, bugs=("nobodys",)).endswith("dies-of-garbage.")
    assert "raft has 'R1'" in refusal(tmp_path, plan="bug:R1", time_limit=None)


def planned(system, tmp_path, **more):
    """Return the faults that are drawn when nothing is said."""
    prepared = prepare(options(tmp_path, system=system, **more))
    return {each.fault for each in prepared.spec.plan.faults}


def test_a_run_takes_the_usual_faults_only_as_far_as_the_system_tolerates_them(tmp_path):
    assert planned("raft", tmp_path, time_limit=15) == {"partition", "kill", "pause"}
    assert planned(f"{__file__}:OnlyKills", tmp_path, time_limit=15) == {"kill"}


def test_a_system_that_tolerates_no_usual_fault_gets_those_that_it_does(tmp_path):
    reference = f"{__file__}:SlowDisks"
    assert planned(reference, tmp_path, on="sim") == {"slow-disk"}
    assert planned(reference, tmp_path) == {"slow-disk"}
    assert not prepare(options(tmp_path, system=reference), lacks=["disks"]).spec.plan.faults


def test_the_plan_of_a_bug_brings_the_conditions_that_expose_it(tmp_path):
    # The control of a bug differs from its run in nothing but the bug.
    common = {"system": "raft", "time_limit": None}
    bug = prepare(options(tmp_path, **common, bugs=("truncate-always",))).spec
    control = prepare(options(tmp_path, **common, plan="bug:truncate-always")).spec
    assert control.bugs == ()
    assert (control.members, control.settings, control.plan) == (bug.members, bug.settings, bug.plan)


def test_an_empty_requirement_is_refused_before_anything_starts():
    with pytest.raises(UsageError, match="can't be read"):
        prepare(RunOptions(system="kv", require=""))


@pytest.mark.parametrize("target", ["leader", "one of server", ["n1"]])
def test_a_plan_for_members_that_there_are_not_is_refused_with_those_that_there_are(tmp_path, target):
    path = tmp_path / "plan.json"
    kill = {"id": "k", "fault": "kill", "at": 1, "for": 1, "target": target}
    path.write_text(json.dumps({"version": 2, "seed": 1, "duration": 5, "faults": [kill]}))
    with pytest.raises(UsageError, match=r"coordinator.*participant"):
        prepare(RunOptions(system="two-phase-commit", plan=str(path)))


def test_a_system_can_be_held_to_a_further_promise(tmp_path):
    asked = prepare(options(tmp_path, promises=("atomic-commitment", "linearizable")))
    assert [prop.name for prop in asked.resolved.promises] == ["atomic-commitment"]
    assert asked.resolved.of_history == ("linearizable",), "kv promises it anyway"
    assert "There is no property 'immortality'" in refusal(tmp_path, promises=("immortality",))


def test_without_a_model_nothing_can_be_called_linearizable(tmp_path):
    (tmp_path / "mine.py").write_text(
        "from splitbrain.workloads.kv import KvWorkload\n"
        "class Unjudged(KvWorkload):\n"
        "    name, model = 'unjudged', ''\n"
    )
    told = refusal(tmp_path, workload=f"{tmp_path}/mine.py:Unjudged")
    assert told == ("The workload unjudged has no `model`, which is needed to check that kv is linearizable.")


def test_a_bug_may_say_how_long_clients_have_to_wait_for_it_and_the_caller_has_the_last_word(tmp_path):
    patient = {"system": "map-reduce", "bugs": ("no-atomic-rename",), "nodes": None, "time_limit": None}
    assert prepare(options(tmp_path)).spec.operation_timeout == 1.0
    assert prepare(options(tmp_path, **patient)).spec.operation_timeout == 5.0
    assert prepare(options(tmp_path, **patient, operation_timeout=2.0)).spec.operation_timeout == 2.0


def test_a_misspelt_promise_is_held_against_those_of_the_history_too():
    with pytest.raises(UsageError, match=r"did you mean linearizable\?"):
        prepare(RunOptions("eventual-kv", promises=("linearisable",)))


def test_the_header_of_a_run_has_the_aims_of_its_faults_and_no_id_of_a_build():
    prepared = prepare(RunOptions("two-phase-commit", faults=("kill@participant", "pause"), seed=1))
    built = dataclasses.replace(prepared, spec=replace(prepared.spec, settings={"server.compose": "9f3a"}))
    assert ", kill@participant, pause, " in describe(built)
    assert "9f3a" not in describe(built)


def test_the_faults_of_a_system_are_those_that_a_run_of_it_takes(capsys):
    assert main(["faults", f"{__file__}:Trio", "--json"]) == 0
    listed = {fault["name"] for fault in json.loads(capsys.readouterr().out)["faults"]}
    assert "kill" in listed
    assert "membership" in set(names("faults")) - listed
