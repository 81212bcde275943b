"""On shared hosts, strangers can't reach a test's server, and its faults spare the other services."""

import subprocess
import sys

import pytest

from splitbrain.agent.network import bystanders
from splitbrain.agent.network.link_policy import LinkPolicy
from splitbrain.agent.network.sockets import Socket
from splitbrain.backends.base import SetLinks
from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.made.machines import EquippedMachines
from splitbrain.runner.deployment import cluster_for
from splitbrain.runner.prepare import RunOptions, prepare
from tests.backends.hosts.conftest import Deployed, servers_in

SERVER = """
import select, socket, sys
listeners = [socket.create_server(("", int(port))) for port in sys.argv[1:]]
while True:
    for listener in select.select(listeners, [], [])[0]:
        listener.accept()[0].close()
"""
CALLER = "import socket, sys; socket.create_connection((sys.argv[1], int(sys.argv[2])), 1)"
TEST = """
from splitbrain.servers import Servers

class Idle(Servers):
    port = 7001
    nodes = 2
    def start(self, node):
        return ["python3", "-c", {server!r}, "7001", "7002"]
    def connect(self, node, timeout):
        return __import__("socket").create_connection((node.address, node.port), timeout)
    def read(self, db, key):
        return None
    def write(self, db, key, value):
        pass
    def cas(self, db, key, old, new):
        return False
"""


@pytest.fixture
def hosts(tmp_path_factory, require):
    require("sshd", "ip", "nft")
    with servers_in(tmp_path_factory.mktemp("hosts"), 3, EquippedMachines) as made:
        yield made


@pytest.mark.cluster
@pytest.mark.slow
def test_strangers_stay_out_and_a_partition_spares_another_service(hosts, tmp_path, wait_until):
    def reaches(source, port):
        with hosts.network.inside(source):
            words = [sys.executable, "-c", CALLER, hosts.network.addresses["h1"], str(port)]
            return subprocess.run(words, capture_output=True, check=False).returncode == 0

    hosts.serve("h1", [sys.executable, "-c", SERVER, "7000"])
    wait_until(lambda: reaches("h2", 7000))
    (tmp_path / "idle.py").write_text(TEST.format(server=SERVER))
    named = tuple(NamedHost(name, config=str(hosts.config)) for name in ("h1", "h2"))
    prepared = prepare(RunOptions(f"{tmp_path}/idle.py:Idle", faults=("partition",), hosts=named))
    with cluster_for(prepared.resolved, prepared.spec, tmp_path / "nodes") as cluster:

        def now(source, port):
            cluster.turn(0.1)  # which renews the leases
            return reaches(source, port)

        assert [now("h3", 7001), now("h3", 7000), now("h2", 7001), now("h2", 7002)] == [
            False,
            True,
            True,
            True,
        ]
        wait_until(lambda: not now("h3", 7002))
        Deployed(cluster).do(
            SetLinks("cut", dict.fromkeys([("n1", "n2"), ("n2", "n1")], LinkPolicy(cut=True)))
        )
        assert [now("h2", 7001), now("h2", 7002), now("h2", 7000)] == [False, False, True]
    with hosts.network.inside("h1"):
        assert subprocess.run(["nft", "list", "tables"], capture_output=True, check=True).stdout == b""


@pytest.mark.cluster
@pytest.mark.slow
def test_a_server_is_refused_where_strangers_can_not_be_kept_out(equipped_machine, runs, tmp_path):
    (tmp_path / "idle.py").write_text(TEST.format(server=SERVER))
    words = (
        "idle.py:Idle",
        "--nodes=1",
        "--faults=none",
        f"--host=guest@h1 config={equipped_machine.config}",
    )
    assert "add network=trusted to its line" in runs.refusal(*words)


def test_a_service_that_a_node_uses_is_cut_unless_another_program_uses_it_too(monkeypatch):
    sockets = [Socket("tcp", None, 40_000, "10.0.0.2", 2379, 1)]
    monkeypatch.setattr(bystanders, "all_sockets", lambda: sockets)
    monkeypatch.setattr(bystanders, "own_inodes", lambda: {1})
    others = bystanders.Bystanders("10.0.0.1", {"10.0.0.2": [("tcp", 2379), ("udp", 53)]}, {})
    others.look()
    assert {rule.peer_port for rule in others.sparing()} == {53}
    assert [rule.peer_port for rule in others.requests_to("10.0.0.2")] == [2379]
    sockets.append(sockets[0]._replace(port=40_001, inode=2))
    with pytest.raises(OSError, match="both use port 2379"):
        others.look()
