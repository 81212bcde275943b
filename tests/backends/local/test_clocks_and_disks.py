"""Clocks and disks of real nodes, which the host where they live makes fail."""

import os
import signal
import time
from pathlib import Path

import pytest

from splitbrain.agent.disk.mounts import device_problem
from splitbrain.backends.base import Kill, PowerCut, Request, Restart, SetClock, SetDisk, SpoilDisk
from splitbrain.backends.events import ActionDone, NodeExited
from splitbrain.backends.local.placement import Local
from splitbrain.backends.process_cluster import ProcessCluster, stepped
from splitbrain.errors import UsageError
from splitbrain.plugins.registry import Shipment
from splitbrain.systems.contract import Member

pytestmark = pytest.mark.cluster

RELAY = Shipment("extensions.relay_system:RelayNode", Path(__file__).parents[1] / "local/relay_system.py")
SECOND = 1_000_000_000


class Deployed:
    def __init__(self, cluster):
        self.cluster = cluster
        self.exits = []

    def do(self, action):
        ticket = self.cluster.perform(action)
        deadline = self.cluster.now() + 30 * SECOND
        while self.cluster.now() < deadline:
            for event in self.cluster.poll(deadline):
                if isinstance(event, NodeExited):
                    self.exits.append(event)
                if isinstance(event, ActionDone) and event.ticket == ticket:
                    assert event.error is None, event.error
                    return event.outcome
        raise AssertionError(f"{action} was not done")

    def ask(self, **body):
        return self.do(Request("n1", body, within=10.0))["answer"]


@pytest.fixture
def deployed(tmp_path_factory):
    """One node whose clock and disk can be set. No two tests share it, since each leaves records."""
    if os.geteuid() != 0 or device_problem():
        pytest.skip("needs root and /dev/fuse")
    members = [Member("n1", "server", "", {})]
    directory = tmp_path_factory.mktemp("run") / "nodes"
    options = {"seed": 7, "needs": ("clocks", "disks", "full-disk")}
    with ProcessCluster(Local(["n1"]), stepped(RELAY, members), directory=directory, **options) as cluster:
        yield Deployed(cluster)
    assert str(directory) not in Path("/proc/mounts").read_text(encoding="utf-8")
    assert [each.name for each in directory.iterdir()] == ["n1"]


@pytest.mark.costly
def test_a_clock_is_reported_as_the_node_itself_reads_it(deployed):
    assert deployed.do(SetClock("n1", 1.25, -3600.0)) == {"rate": 1.25, "offset": -3600.0}
    deployed.do(Kill("n1"))
    assert deployed.do(SetClock("n1", 0.5, 60.0)) == {"rate": 0.5, "offset": 60.0}, "it is down"
    deployed.do(Restart("n1"))
    assert deployed.do(SetClock("n1", 0.5, 60.0)) == {"rate": 0.5, "offset": 60.0}
    assert deployed.do(SetClock("n1")) == {"rate": 1.0, "offset": 0.0}


@pytest.mark.costly
def test_of_what_a_lying_disk_has_synced_a_power_cut_takes_a_part(deployed):
    for number in range(5):
        assert deployed.ask(type="write", value=number)["type"] == "write_ok"
    deployed.do(SetDisk("n1", lose_syncs=True))
    for number in range(5, 200):
        deployed.ask(type="write", value=number)
    cut = deployed.do(PowerCut("n1", seed=3))
    assert cut["unsynced"] > cut["kept"]
    deployed.do(SetDisk("n1"))
    deployed.do(Restart("n1"))
    values = deployed.ask(type="read")["values"]
    assert values == list(range(len(values)))
    assert 5 <= len(values) < 200


@pytest.mark.costly
def test_a_node_that_ends_since_its_disk_is_full_does_as_it_has_to(deployed):
    before = deployed.ask(type="read")["values"]
    deployed.do(SetDisk("n1", full=True))
    assert deployed.ask(type="write", value="more") is None
    deployed.do(SetDisk("n1"))
    deployed.do(Kill("n1"))
    deployed.do(Restart("n1"))
    assert deployed.ask(type="read")["values"] in (before, [*before, "more"]), "it was never acknowledged"
    stopped = deployed.cluster.records["n1"].lives[-2]
    assert stopped.had_bad_disk  # by which the judge excuses it
    assert "No space left on device" in stopped.error


@pytest.mark.costly
def test_a_kill_that_comes_just_after_a_full_disk_ended_the_node_makes_no_crash_of_it(deployed):
    stat = Path(f"/proc/{deployed.do(Restart('n1'))['pid']}/stat")
    deployed.do(SetDisk("n1", full=True))
    # The supervisor stands still meanwhile, so that it hears of the kill before it reaps the node.
    supervisor = deployed.cluster.placement.supervisor.pid
    os.kill(supervisor, signal.SIGSTOP)
    try:
        assert deployed.ask(type="write", value="more") is None
        while stat.read_text(encoding="utf-8").rpartition(")")[2].split()[0] != "Z":
            time.sleep(0.01)
        deployed.cluster.perform(Kill("n1"))
    finally:
        os.kill(supervisor, signal.SIGCONT)
    deployed.do(SetDisk("n1"))
    deployed.do(Restart("n1"))
    stopped, restarted = deployed.cluster.records["n1"].lives[-2:]
    assert (stopped.had_bad_disk, restarted.had_bad_disk) == (True, False)  # by which the judge excuses it
    assert "No space left on device" in stopped.error


@pytest.mark.costly
def test_a_disk_rots_or_is_replaced_while_its_node_is_down(deployed):
    deployed.ask(type="write", value="kept")
    deployed.do(Kill("n1"))
    assert deployed.do(SpoilDisk("n1", "bit-rot", seed=1))["spoiled"] == 1
    spoiled = deployed.do(SpoilDisk("n1", "wipe"))
    assert spoiled["spoiled"] == spoiled["records"] > 0
    deployed.do(Restart("n1"))
    assert deployed.ask(type="read")["values"] == []


@pytest.mark.costly
def test_a_host_that_can_not_do_what_faults_will_ask_refuses_before_any_node_starts(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))  # a library that was compiled earlier would do
    members = [Member("n1", "server", "", {})]
    cluster = ProcessCluster(
        Local(["n1"]), stepped(RELAY, members), directory=tmp_path / "nodes", seed=7, needs=["clocks"]
    )
    with pytest.raises(UsageError, match=r"need a C compiler.*Leave out the faults that need it"):
        cluster.open()
    assert not (tmp_path / "nodes/n1/notes.jsonl").exists()
