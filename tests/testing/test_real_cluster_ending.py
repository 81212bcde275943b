"""A scenario on real servers fails when the server is broken, and only then."""

import json

import pytest

from splitbrain.testing import Cluster, IdleStep, Inconclusive, SimulationFailure, ViolationFound
from tests.testing.redis_adapters import FullAfterRestart, One, Pair

pytestmark = [
    pytest.mark.filterwarnings("error::splitbrain.testing.IdleStep"),
    pytest.mark.slow,
    pytest.mark.cluster,
    pytest.mark.needs("redis-server", "ip"),
]


def history_in(store):
    (history,) = store.glob("*/2*/history.jsonl")
    return [json.loads(line) for line in history.read_text().splitlines()]


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("workload", "write"),
    [("set", ("add", "set", 1)), ("register", ("write", "x", 1)), ("kv", ("put", "x", "a"))],
)
def test_a_server_that_never_takes_a_write_again_fails(workload, write):
    cluster = Cluster(FullAfterRestart, workload=workload).start()
    cluster.call(*write)
    cluster.restart("n1")
    with pytest.raises((ViolationFound, Inconclusive), match=r"(?s)did not\s+recover.*recovers=False"):
        cluster.check()


@pytest.mark.parametrize("restarts", [(), ("n2",)])
def test_a_standby_gets_no_warning_and_is_not_waited_for(restarts, tmp_path):
    with Cluster(Pair, directory=tmp_path) as cluster:
        cluster.call("add", "set", 1)
        cluster.restart(*restarts)
    of_standby = [(line["f"], line["type"]) for line in history_in(tmp_path) if line.get("node") == "n2"]
    assert 0 < of_standby.count(("add", "fail")) <= 3
    assert ("final-read", "ok") in of_standby


@pytest.mark.parametrize("seed", [1, 3])
def test_a_power_cut_loses_what_was_not_synced(seed):
    cluster = Cluster(One, settings={"sync": "no"}, seed=seed).start()
    cluster.call("write", "x", 1)
    cut = cluster.power_cut("n1")
    assert cut.observations[0].outcome["kept"] == 0
    with pytest.raises(ViolationFound, match="only after the test's last step"):
        cluster.check()


def test_a_failure_of_the_steps_is_not_blamed_on_the_ending():
    cluster = Cluster(One, settings={"sync": "no"}).start()
    cluster.call("write", "x", 1)
    cluster.end(cluster.power_cut("n1"))
    assert cluster.call("read", "x") is None
    with pytest.raises(SimulationFailure) as failure:
        cluster.check()
    assert "recovers" not in str(failure.value)


class Volatile(One):
    tolerates = ("pause",)

    def start(self, node):
        return ["redis-server", "--bind", node.address, "--protected-mode", "no", "--save", ""]


def test_what_a_fault_that_is_not_tolerated_has_lost_is_only_a_warning():
    cluster = Cluster(Volatile, workload="register").start()
    cluster.call("write", "x", 1)
    cluster.restart("n1")
    with pytest.warns(IdleStep, match=r'Key "x".*`tolerates = \("pause", "kill"\)`'):
        cluster.check()


def test_a_loss_that_the_steps_have_seen_fails_under_any_fault():
    cluster = Cluster(Volatile, workload="register").start()
    cluster.call("write", "x", 1)
    cluster.restart("n1")
    cluster.call("read", "x")
    assert cluster.violations() == ("LIN",)


def test_after_such_a_fault_nothing_is_said_if_all_is_there(tmp_path):
    with Cluster("redis", directory=tmp_path) as cluster:
        cluster.call("write", "x", 1)
        cluster.begin("pause", "n1")
    assert [line["f"] for line in history_in(tmp_path) if line["type"] == "ok"][:2] == ["write", "read"]
