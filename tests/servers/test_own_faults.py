"""A fault of one's own has the seed, a state and an undo, and each of its steps is on record."""

import json
from pathlib import Path
from random import Random

import pytest

from splitbrain.backends.base import ClearLinks, Restart, Resume, RunCommand, SetLinks
from splitbrain.faults import Call, Cut, Kill, MayExit, Pause, Run, in_steps
from splitbrain.faults.occurrence import Occurrence
from splitbrain.faults.plan import PlannedFault
from splitbrain.faults.targets import ClusterView
from splitbrain.plugins.registry import find
from tests.faults.test_random_plan import cluster
from tests.servers.test_runs import plan, variant

RECONFIGURE = f"{Path(__file__).parents[2]}/docs/examples/reconfigure.py:Reconfigure"
ENTRY = PlannedFault("mine-1", "mine", 1.0, 1.0)
NODES = ("n1", "n2", "n3")

SHUFFLES = """@maintenance
    def shuffle(self, db, random):
        return random.random()

    @shuffle.undo
    def sort(self, db):
        return "sorted"

    def mark(self, db, word):
        return word.upper()

    def unmark(self, db):
        return "unmarked"
"""
MARKS = """
from splitbrain.faults import Call, Fault, Kill, Run, in_steps


class Marks(Fault):
    name = "marks"
    summary = "mark a node"

    def begin(self, entry, view, random):
        view.state["times"] = times = view.state.get("times", 0) + 1
        command = Run("n1", ["echo", "begun", times], undo=["echo", "undone"])
        return in_steps(entry, view, Call("n1", "mark", [f"time {times}"], undo="unmark"), command,
        Kill("n1"))
"""


def view():
    return ClusterView(cluster(3))


def recorded_steps(ended):
    assert ended.code == 0, ended.verdict
    lines = map(json.loads, (ended.run / "faults.jsonl").read_text().splitlines())
    return [step for line in lines for step in line.get("evidence", ())]


def test_steps_are_undone_in_reverse():
    steps = Call("n1", "drain", undo="fill"), Call("n1", "look"), Cut(["n2"]), Pause("n3"), Kill("n1")
    injection = in_steps(ENTRY, view(), *steps, Run("n1", ["mv", 1, 2], undo=["mv", 2, 1]))
    assert [type(action) for action in injection.begin] == [Call, Call, SetLinks, Pause, Kill, RunCommand]
    command, *others = injection.end
    assert (command.step, command.commands["end"]) == ("end", ["mv", "2", "1"])
    assert others == [Restart("n1"), Resume("n3"), ClearLinks("mine-1/3"), Call("n1", "fill")]
    assert injection.in_order


def test_a_node_that_may_exit_need_not_serve_and_is_started_again():
    injection = in_steps(ENTRY, view(), MayExit("n2"), Call("n1", "remove", undo="add"))
    assert (injection.lost, injection.end) == (("n2",), (Call("n1", "add"), Restart("n2")))


def test_slow_steps_do_not_use_up_the_time_of_their_fault():
    injection = in_steps(ENTRY, view(), Run("n1", ["sleep", 3]))
    occurrence = Occurrence(ENTRY, find("faults", RECONFIGURE).value(), 0, injection=injection)
    assert occurrence.ends(4 * 10**9) == 5 * 10**9


def test_a_cut_has_to_be_seen_on_the_links_between_its_nodes_and_all_others():
    injection = in_steps(ENTRY, view(), Cut(["n2"]))
    assert set(injection.took_effect.links) == {("n1", "n2"), ("n2", "n1"), ("n2", "n3"), ("n3", "n2")}


def test_a_command_in_one_text_is_refused_since_no_shell_reads_it():
    with pytest.raises(TypeError, match="a list of words"):
        in_steps(ENTRY, view(), Run("n1", "rm -r wal"))


def test_the_manuals_nemesis_disturbs_only_a_replica_that_leaves():
    fault, there, replicas = find("faults", RECONFIGURE).value(), view(), set(NODES)
    disturbed = []
    for seed in range(20):
        call, *others = fault.begin(ENTRY, there, Random(seed)).begin
        [new] = call.arguments
        assert bool(others) == (set(new) != replicas)
        disturbed += [type(action) for action in others]
        assert all(action.node in replicas - set(new) for action in others if isinstance(action, Kill))
        replicas = set(new)
    assert set(disturbed) == {Kill, SetLinks}


@pytest.mark.slow
@pytest.mark.cluster
def test_each_step_is_recorded_with_its_time_and_its_result(judged, tmp_path):
    (tmp_path / "marks.py").write_text(MARKS)
    name = f"{tmp_path}/marks.py:Marks"
    twice = plan(tmp_path, *({"fault": name, "at": at, "for": 0.3} for at in (0.3, 2.5)), duration=4.0)
    ended = judged(
        "run", variant(tmp_path, SHUFFLES), "--on", "local", "--plan", twice, "--allow", tmp_path / "marks.py"
    )
    steps = recorded_steps(ended)
    once = ["Call", "RunCommand", "Kill", "Restart", "RunCommand", "Call"]
    assert [step["action"] for step in steps] == once * 2
    assert [step["time"] for step in steps] == sorted(step["time"] for step in steps)
    results = [step["outcome"]["result"] for step in steps if step["action"] == "Call"]
    assert results == ["TIME 1", "unmarked", "TIME 2", "unmarked"]


@pytest.mark.slow
@pytest.mark.cluster
def test_a_task_draws_from_the_seed_and_is_undone(judged, tmp_path):
    adapter = variant(tmp_path, SHUFFLES)
    task = plan(tmp_path, {"fault": "shuffle", "at": 0.3, "for": 0.3}, duration=1.0)

    def results(seed):
        ended = judged("run", adapter, "--on", "local", "--plan", task, "--seed", seed, "--rate", 60)
        return [call["result"] for step in recorded_steps(ended) for call in step["outcome"].get("calls", ())]

    first, again, other = map(results, (1, 1, 2))
    assert first == again != other
    assert first[-1] == "sorted"
