"""Maintenance tasks and membership changes, from the adapter's methods to the cluster."""

import json
import shutil
from pathlib import Path
from random import Random

import pytest

from splitbrain.backends.base import ChangeMembers, Kill, Maintain, Restart, SpoilDisk
from splitbrain.backends.events import ActionDone, ClientMessage, NodeExited, NodeNoted
from splitbrain.errors import UsageError
from splitbrain.faults.base import not_promised
from splitbrain.faults.lookup import find_fault
from splitbrain.faults.plan import PlannedFault
from splitbrain.faults.targets import ClusterView, UnresolvedTargetError
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.servers.launch import Deployment
from tests.servers.test_runs import plan, splitbrain

TOY = Path(__file__).with_name("toy.py")
TOML = """\
port = 1
start = "server ${address}"
[read]
run = "cli get ${key}"
value = '(\\d+)'
absent = '^$'
[write]
run = "cli put ${key} ${value}"
ok = "OK"
"""


@pytest.fixture
def kept(toys):
    with toys("Kept", on="local") as cluster:
        yield cluster


def maintain(cluster, node, task):
    cluster.do(Maintain(node, task, task))
    return cluster.attempt(Maintain(node, task, task, stop=True))


@pytest.mark.costly
@pytest.mark.cluster
def test_a_task_is_repeated_until_it_succeeds_even_after_its_window(kept):
    done = maintain(kept, "n3", "third-time")
    [call] = done.outcome["calls"]
    assert call == {"on": "n3", "attempts": 3, "result": 3, "time": call["time"]}
    assert 0 < call["time"] <= kept.cluster.now()


@pytest.mark.costly
@pytest.mark.cluster
def test_a_task_that_never_succeeds_is_an_error_with_its_reason(kept):
    assert "the last, on n1: ConnectionError: not today." in maintain(kept, "n1", "never").error


@pytest.mark.costly
@pytest.mark.cluster
def test_a_task_of_the_leader_goes_to_the_node_that_leads_now(kept):
    kept.once(NodeNoted, node="n2")
    assert maintain(kept, "n1", "step-down").outcome["result"] == 2


@pytest.mark.costly
@pytest.mark.cluster
def test_a_node_whose_removal_is_not_confirmed_keeps_its_data(kept):
    assert "Kept.remove_node" in kept.attempt(ChangeMembers("n3", "remove")).error
    assert "removal was not confirmed" in kept.do(SpoilDisk("n3", "replace"))["why"]
    assert kept.state("n3")["files"] == ["log"]


@pytest.mark.costly
@pytest.mark.cluster
def test_a_refusal_is_no_error_and_only_a_missing_answer_leaves_doubt(toys):
    with toys("Unwilling", on="local") as cluster:
        refused = cluster.do(ChangeMembers("n1", "remove"))
        assert (refused["removed"], refused["in_doubt"], "1 attempt;" in refused["why"]) == (
            False,
            False,
            True,
        )
        assert cluster.do(SpoilDisk("n1", "replace"))["spoiled"] == 0
        asked = [cluster.do(ChangeMembers(node, "request", 5.0, through="n3")) for node in ("n1", "n2")]
        assert [outcome["in_doubt"] for outcome in asked] == [False, True]


@pytest.mark.costly
@pytest.mark.cluster
def test_a_crash_ends_the_wait_for_a_join_and_no_other_node_loses_its_data_then(kept):
    kept.call("n1", "ask", "crash")
    kept.once(NodeExited, node="n1")
    kept.do(ChangeMembers("n1", "remove"))
    assert (
        "in 1 attempt; the last, on n1, which had exited" in kept.attempt(ChangeMembers("n1", "await")).error
    )
    assert kept.do(ChangeMembers("n2", "remove"))["why"] == "n1 had not joined again."


@pytest.mark.cluster
@pytest.mark.slow
def test_a_task_waits_for_a_node_that_a_fault_has_stopped(kept):
    kept.do(Kill("n1"))
    kept.do(Maintain("n1", "task", "third-time"))
    ticket = kept.cluster.perform(Maintain("n1", "task", "third-time", stop=True))
    for _ in range(2):  # each takes as long as a task is tried on a node that runs
        assert maintain(kept, "n2", "never").error
    kept.do(Restart("n1"))
    assert kept.once(ActionDone, ticket=ticket).outcome["successes"] == 1


@pytest.mark.costly
@pytest.mark.cluster
def test_a_removed_node_comes_back_empty_and_its_clients_follow_it(kept):
    def ask_number(session):
        kept.cluster.send(session, "n1", {"f": "number", "key": None, "value": None})
        return kept.once(ClientMessage, client=session).body["result"][:2]

    kept.call("n1", "write", "k", 1)
    assert ask_number("before") == ["ok", 1]
    assert kept.do(ChangeMembers("n1", "remove"))["result"] in ("n1 by n2", "n1 by n3")
    assert (ask_number("before"), ask_number("during")) == (["info", None], ["ok", 2])
    for action in (Kill("n1"), SpoilDisk("n1", "replace"), ChangeMembers("n1", "add"), Restart("n1")):
        kept.do(action)
    kept.do(ChangeMembers("n1", "await"))
    assert (ask_number("during"), ask_number("after")) == (["info", None], ["ok", 1])
    assert kept.call("n1", "read", "k").value is None
    kept.call("n1", "ask", "crash")
    kept.once(NodeExited, node="n1")  # an empty folder is no damage, which would excuse this


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.timeout(300)
def test_etcd_stays_valid_while_its_leader_is_replaced_and_compacts(namespaces, tmp_path):
    if not shutil.which("etcd"):
        pytest.skip("this needs etcd-server")
    change = {"fault": "membership", "at": 1, "for": 2, "target": "leader", "parameters": {"live": True}}
    compact = {"fault": "compact", "at": 0.5, "for": 3, "parameters": {"every": 0.5}}
    options = ("--plan", plan(tmp_path, change, compact, duration=4, recovery=1), "--rate=50", "--json")
    verdict = json.loads(splitbrain("run", "etcd", *options, folder=tmp_path).stdout)
    assert [each["valid"] for each in verdict["checks"]] == [True, True]
    assert {"faults-took-effect", "faults-ended"} <= {
        each["gate"] for each in verdict["gates"] if each["held"]
    }
    logs = [each.read_text() for each in (tmp_path / verdict["run"]).glob("nodes/*/node.log")]
    assert all("removed member" in each for each in logs)


@pytest.mark.parametrize(("live", "first"), [(False, [Kill, ChangeMembers]), (True, [ChangeMembers, Kill])])
def test_the_folder_is_emptied_last(live, first):
    run = prepare(RunOptions(f"{TOY}:Kept", faults=()))
    entry = PlannedFault("m", "membership", 1.0, 1.0, parameters={"live": live})
    fault = find_fault(run.resolved.system, "membership").make().with_parameters(entry)
    injection = fault.begin(entry, ClusterView(run.resolved.cluster(run.spec)), Random(0))
    assert [type(each) for each in injection.begin] == first
    assert (injection.end[0].step, type(injection.end[1]), injection.in_order) == ("remove", SpoilDisk, True)


@pytest.mark.parametrize(
    ("parameters", "view"), [({}, {"under_way": {"membership"}}), ({"cut_off": True}, {"hit": {"n1"}})]
)
def test_a_change_waits_for_another_to_end_and_for_its_partition_to_begin(parameters, view):
    run = prepare(RunOptions(f"{TOY}:Kept", faults=()))
    entry = PlannedFault("m", "membership", 1.0, 1.0, parameters=parameters)
    fault = find_fault(run.resolved.system, "membership").make().with_parameters(entry)
    with pytest.raises(UnresolvedTargetError):
        fault.begin(entry, ClusterView(run.resolved.cluster(run.spec), **view), Random(0))


def test_a_task_is_planned_like_any_fault_and_has_to_be_survived():
    run = prepare(RunOptions(f"{TOY}:Kept", faults=("step-down", "third-time", "membership"), seed=1))
    assert run.spec.faults == {"step-down", "third-time", "membership"}
    assert not not_promised(run.resolved.system, run.spec.faults)
    with pytest.raises(UsageError, match="did you mean step-down"):
        prepare(RunOptions(f"{TOY}:Kept", faults=("stepdown",)))


def test_tables_of_a_toml_file_are_tasks_and_membership(tmp_path):
    tables = """
[maintenance.flush-log]
run = "echo flushed ${name}"
ok = "flushed n1"
[remove-node]
run = "echo ${node.name} by ${name}"
ok = "n2 by n1"
"""
    (tmp_path / "db.toml").write_text(TOML + tables)
    run = prepare(RunOptions(str(tmp_path / "db.toml"), faults=("flush-log", "membership")))
    adapter = run.resolved.system()
    places = [(name, "server", "10.0.0.1", "/x") for name in ("n1", "n2")]
    first, second = Deployment("", "read-write", {}, 5.0, places).cluster(run.resolved.system)
    db = adapter.connect(first, 30.0)
    assert (adapter.flush_log(db), adapter.remove_node(db, second)) == (True, True)


@pytest.mark.parametrize(
    ("table", "said"),
    [
        ('[maintenance.kill]\nrun = "x"\nok = ""', "has the name of a fault"),
        ('[maintenance.start]\nrun = "x"\nok = ""', "needs another name"),
        ('[maintenance.flush]\nrun = "x"', r"\[maintenance.flush\] needs `ok`"),
        ('[maintenance.flush]\nrun = "x"\nok = ""\non = "leader"', "needs a method `leads`"),
        ("[variations]\nsize = [1]", "`variations` has 'size'"),
    ],
)
def test_a_mistake_in_a_table_is_a_sentence(tmp_path, table, said):
    (tmp_path / "db.toml").write_text(TOML + table)
    with pytest.raises(UsageError, match=said):
        prepare(RunOptions(str(tmp_path / "db.toml")))
