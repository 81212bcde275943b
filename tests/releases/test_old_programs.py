"""Programs that were written against the first release do what they did, and are told the new form."""

import pickle
import subprocess
import sys
from dataclasses import fields
from random import Random

import pytest

from splitbrain import History, check, load_history
from splitbrain.checkers import models
from splitbrain.compat.forwarding import OldFormWarning
from splitbrain.errors import UsageError
from splitbrain.faults.base import Draw, Fault, Injection, Room, check_usable
from splitbrain.faults.plan import Plan, PlannedFault, validate_plan
from splitbrain.faults.targets import Cluster, ClusterView
from splitbrain.plugins import registry
from splitbrain.systems import contract
from splitbrain.systems.kv import KvSystem
from splitbrain.systems.kv.node import KvNode
from splitbrain.testing import ViolationFound, simulate
from tests.releases.records import RELEASES, unpacked

SAME_EXAMPLE = ("01f1afb", "8cbafac", "5575604")
"""These have the pytest example of the release before them, which takes a minute."""
REAL_SCENARIOS = "test_real_scenarios.py"
"""This example has a test of its own: it names the reader's SSH hosts, and is meant to find a bug of etcd."""


def run_examples(release, tmp_path, *arguments):
    examples = unpacked(release, tmp_path) / "examples"
    command = [sys.executable, "-m", "pytest", *arguments]
    return subprocess.run(command, cwd=examples, capture_output=True, text=True, check=False)


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "release",
    [
        pytest.param(name, marks=[pytest.mark.nightly(in_turn=True)] * (name in SAME_EXAMPLE))
        for name in RELEASES
    ],
)
def test_the_pytest_example_of_a_release_passes(release, tmp_path):
    done = run_examples(release, tmp_path, f"--ignore={REAL_SCENARIOS}")
    assert done.returncode == 0, done.stdout


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.needs("etcd", "ip", "nft")
def test_the_real_scenarios_of_a_release_end_as_its_manual_says(tmp_path):
    done = run_examples("472ef21", tmp_path, REAL_SCENARIOS, "-k", "not ssh")
    assert "1 failed, 3 passed, 1 deselected" in done.stdout, done.stdout
    assert f"FAILED {REAL_SCENARIOS}::test_a_watch_sees_a_delete_at_the_compacted_revision" in done.stdout
    assert "missed revision 3" in " ".join(done.stdout.split())


@pytest.mark.costly
def test_an_old_import_warns_at_its_line_and_names_the_new_one():
    program = "import warnings; warnings.simplefilter('always')\nfrom splitbrain.plan import PlannedFault"
    said = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stderr
    assert said.startswith(
        "<string>:2: OldFormWarning: splitbrain.plan.PlannedFault is deprecated;"
        " use splitbrain.faults.plan.PlannedFault."
    )


def test_a_name_that_never_was_is_not_forwarded():
    with pytest.raises(ImportError):
        from splitbrain.plan import Nothing  # noqa: F401


@pytest.mark.slow
@pytest.mark.every_push
def test_a_subclass_of_our_system_that_names_another_node_tests_that_node():
    class Forgetful(KvNode):
        def surviving(self, event):
            return []

    with pytest.warns(OldFormWarning, match="System.node is deprecated; use System.roles"):

        class Mine(KvSystem):
            node = Forgetful

    with pytest.raises(ViolationFound, match="LIN"):
        simulate(Mine, seeds=30, faults=["kill"], shrink_seconds=0, check_determinism=False)


@pytest.mark.slow
@pytest.mark.every_push
def test_an_old_node_gets_back_the_values_that_it_wrote():
    seen = []
    with pytest.warns(OldFormWarning) as warned:  # the name Node warns too, if this is its first use

        class Old(contract.Node):
            def __init__(self, name, peers, settings):
                super().__init__(name, peers, settings)

            def step(self, event, now):
                if not isinstance(event, contract.Started):
                    return []
                seen.append((self.name, self.peers, list(event.records)))
                return [contract.Replace(0, ["text", 1]), contract.Persist(1, [2, {"a": None}])]

    assert any("use Node.__init__(me, members)" in str(warning.message) for warning in warned)
    with pytest.raises(AssertionError):  # it serves nobody
        simulate(Old, seeds=3, nodes=3, faults=["kill"], shrink_seconds=0, check_determinism=False)
    assert ("n1", ("n2", "n3"), ["text", 1, [2, {"a": None}]]) in seen


def test_an_old_fault_checks_its_own_parameters_and_names_its_backends():
    checked = []
    with pytest.warns(OldFormWarning, match=r"use Fault.check\(entry, cluster\)"):

        class Old(Fault):
            name = "old"
            summary = "an old fault"
            backends = ("sim",)

            def draw(self, random, room):
                return Draw(None, {}, 1)

            def check(self, entry, nodes, roles):
                checked.append((entry.parameters, nodes, roles))

            def begin(self, entry, view, random):
                return Injection(("n1",), ("n1",), (), ())

    raft = registry.find("systems", "raft").value
    plan = Plan(0, 5.0, faults=(PlannedFault("a", "old", 1.0, at=1.0, parameters={"depth": 2}),))
    validate_plan(plan, {"old": Old()}, Cluster(raft.members({"server": 3}), ("leader",)))
    assert checked == [({"depth": 2}, ("n1", "n2", "n3"), ("leader",))]
    injection = Old().begin(None, None, None)
    assert (injection.lost, injection.begin) == (("n1",), ())
    with pytest.raises(UsageError, match="use --on sim"):
        check_usable("old", Old(), "local", raft)


def test_a_fault_is_tried_with_a_room_and_a_view_that_were_built_from_names():
    nodes = ("n1", "n2", "n3")
    pause = registry.find("faults", "pause").make()
    with pytest.warns(OldFormWarning, match=r"use Room\(cluster"):
        rooms = Room(nodes, ("leader",), 1, 0), Room(nodes=nodes, roles=(), spare=3, turn=1, clock_bound=0.5)
    assert [
        (each.nodes, each.roles, each.spare, each.turn, each.clock_bound, each.wild) for each in rooms
    ] == [
        (nodes, ("leader",), 1, 0, 0.0, False),
        (nodes, (), 3, 1, 0.5, True),
    ]
    assert pause.draw(Random(0), rooms[0]).target in ("leader", "one", "minority")
    with pytest.warns(OldFormWarning, match=r"use ClusterView\(cluster"):
        view = ClusterView(nodes, roles={"leader": "n2", "backup": None}, noter="n3")
    assert (view.nodes, view.roles, view.noter) == (nodes, {"leader": "n2", "backup": None}, "n3")
    entry = PlannedFault("a", "pause", 1.0, at=1.0, target="leader")
    assert pause.begin(entry, view, Random(0)).nodes == ("n2",)


def test_a_draw_remembers_what_it_was_said_to_lose():
    drawn = pickle.loads(pickle.dumps(Draw("one", {}, 2)))
    assert (drawn.lost, drawn, Draw("one", {}).lost) == (2, Draw("one", {}), 0)


def queue_history(*dequeued):
    calls = [("enqueue", 1), ("enqueue", 2), *(("dequeue", each) for each in dequeued)]
    return load_history(
        [
            {"process": 0, "type": kind, "f": f, "value": value}
            for f, value in calls
            for kind in ("invoke", "ok")
        ]
    )


def test_a_history_takes_all_its_first_arguments_by_position():
    history = queue_history(1)
    names = [each.name for each in fields(History) if not each.kw_only][:18]
    assert list(History(*(getattr(history, name) for name in names))) == list(history)
    with pytest.warns(OldFormWarning, match="History"):
        old = History(*(getattr(history, name) for name in names if name != "versions"))
    assert list(old) == list(history)


def test_a_model_has_its_discipline_and_one_that_gave_it_up_is_judged_by_its_own_rules():
    with pytest.warns(OldFormWarning, match="use Model.fast"):

        class Newest(models.FifoQueue):
            discipline = ""

            def with_item(self, items, value):
                return (value, *items)

    classes = (models.Register, models.Queue, models.OwnedMutex, models.FencedLock, models.SetFull)
    assert [each.discipline for each in classes] == ["", "queue", "mutex", "", "grow-set"]
    assert check(queue_history(2, 1), model=Newest()).valid is True
    assert check(queue_history(1, 2), model=Newest()).valid is False
