"""What is wrong with an adapter or a request is one sentence, before anything is started."""

import json
from pathlib import Path

import pytest

from splitbrain.backends.hosts.inventory import read_host
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.errors import UsageError
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.servers import Servers
from splitbrain.servers.launch import Deployment, describe
from splitbrain.spec.options import run_words
from splitbrain.systems import System

TOY = Path(__file__).with_name("toy.py")

ADAPTER = """\
from splitbrain.servers import Servers

class Mine(Servers):
    port = 1
    def start(self, node): return ["db"]
    def connect(self, node, timeout): ...
    def read(self, db, key): ...
    def write(self, db, key, value): ...
    def cas(self, db, key, old, new): ...
    {}
"""


@pytest.mark.parametrize(
    ("line", "said"),
    [
        (
            "del cas",
            r"Mine \(.*mine.py, line 3\) has no method cas\(self, db, key, old, new\), which the workload",
        ),
        ("del connect", r"has no method connect\(self, node, timeout\)"),
        ("def read(self, key): ...", r"line 10.*read\(self, db, key\)"),
        ("del port", "needs `port`"),
        ("nodes, port = {'a': 1, 'b': 1}, {'a': 1}", "needs `port` for the role b"),
        ("nodes = {'front end': 1}", "the role 'front end' .* can't have a blank"),
        ("nodes = '3'", "`nodes` must be a number"),
        ("clients_use = 'proxy'", "`clients_use` has to be one of the roles server"),
        ("tolerates = 'kill'", r"`tolerates` must be a tuple; write \('kill',\)"),
        ("defaults = {'time-limit': 3}", "`defaults` has no 'time-limit' .did you mean time_limit"),
        (
            "def start(self, node): return node.adress",
            r"Mine.start \(.*mine.py, line 10\) failed: AttributeError",
        ),
        ("def start(self, node): return 'db --fast'", "line 10.*a command must be a list"),
        ("def prepare(self, node): return ['initdb', '-D']", "Mine.prepare.*a command must be a list"),
        ("def files(self, node): return {'/etc/db.conf': ''}", "outside node.home and node.folder"),
        ("import kazoo.no_such_module as _", "line 10, can't be loaded: ModuleNotFoundError"),
    ],
)
def test_a_mistake_in_an_adapter_is_named_with_its_place(tmp_path, line, said):
    (tmp_path / "mine.py").write_text(ADAPTER.format(line))
    with pytest.raises(UsageError, match=said):
        prepare(RunOptions(f"{tmp_path}/mine.py:Mine"))


def test_a_restarted_node_is_one_of_its_own_cluster(tmp_path):
    line = "def start(self, node): return [node.first_incarnation, *(n.name for n in node.cluster if n is not node)]"  # noqa: E501
    (tmp_path / "mine.py").write_text(ADAPTER.format(line))
    system = prepare(RunOptions(f"{tmp_path}/mine.py:Mine")).resolved.system
    nodes = [(name, "server", "10.0.0.1", "/x") for name in ("n1", "n2")]
    described = describe(system, Deployment("", "register", {}, 1.0, nodes))["n1"]
    assert (described["start"], described["restart_command"]) == (["True", "n2"], ["False", "n2"])


def test_a_missing_client_library_is_named_with_its_package(tmp_path):
    (tmp_path / "mine.py").write_text("raise ModuleNotFoundError(\"No module named 'nats'\", name='nats')")
    with pytest.raises(UsageError, match="pip install nats-py"):
        prepare(RunOptions(f"{tmp_path}/mine.py:Mine"))


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"faults": ("duplicate",)}, "duplicate can't be used on pair"),
        ({"faults": ("hostile-clients",)}, "hostile-clients can't be used on pair"),
        ({"faults": ("partition",), "on": "local"}, "use --on netns"),
        ({"faults": ("membership",)}, "has no methods remove_node"),
        ({"on": "sim"}, "can't be simulated"),
        ({"hosts": (read_host("only"),)}, "there are 1 for 2 nodes"),
    ],
)
def test_what_would_not_reach_a_server_is_refused(options, said):
    with pytest.raises(UsageError, match=said):
        prepare(RunOptions(f"{TOY}:Pair", **options))


def test_a_trigger_is_refused(tmp_path):
    fault = {"id": "k", "fault": "kill", "for": 1, "when": {"effect": "send vote"}}
    (tmp_path / "plan.json").write_text(json.dumps({"seed": 1, "duration": 5, "faults": [fault]}))
    with pytest.raises(UsageError, match="a trigger"):
        prepare(RunOptions(f"{TOY}:Toy", plan=str(tmp_path / "plan.json")))


def test_explore_refuses_servers_and_says_what_to_use():
    with pytest.raises(UsageError, match=r"can't be simulated. (Leave out|.* without) `--on sim`"):
        open_space(f"{TOY}:Toy", (), Limits())


def test_on_local_the_usual_faults_are_those_that_work_there(tmp_path):
    (tmp_path / "mine.py").write_text(ADAPTER.format(""))
    usual, local = (
        prepare(RunOptions(f"{tmp_path}/mine.py:Mine", on=on, time_limit=15)).spec for on in (None, "local")
    )
    assert (usual.on, usual.faults) == ("netns", {"partition", "kill", "pause"})
    assert local.faults == {"kill", "pause"}


@pytest.mark.costly
def test_a_campaign_runs_a_server_on_netns_with_each_value_of_a_setting(tmp_path):
    path = tmp_path / "night.toml"
    path.write_text(f'runs = 2\n[[tests]]\nsystem = "{TOY}:Toy"\nsettings = {{mode = ["sync", "lazy"]}}\n')
    commands = [[*run_words(test.options(None))][2:] for test in read_plan(path)[1] if not test.canary]
    assert commands == [["--on", "netns", "--setting", f"mode={mode}"] for mode in ("sync", "lazy")]
    path.write_text(path.read_text().replace("mode =", "mood ="))
    with pytest.raises(UsageError, match=r"night.toml:4:\d+: toy has no setting 'mood'"):
        read_plan(path)


@pytest.mark.parametrize("base", [Servers, System])
@pytest.mark.parametrize(("text", "faults"), [("none", []), ("kill, power-cut", ["kill", "power-cut"])])
def test_default_faults_may_be_given_as_on_the_command_line(base, text, faults):
    assert type("Db", (base,), {"defaults": {"faults": text}}).defaults["faults"] == faults
