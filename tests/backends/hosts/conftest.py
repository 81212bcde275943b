"""Hosts for tests: a network of this machine's own, with a real sshd on each host."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from splitbrain.agent.leftovers import processes_of
from splitbrain.agent.process_tree import descendants
from splitbrain.backends.base import Probe
from splitbrain.backends.events import ActionDone
from splitbrain.backends.hosts.made.sshd_hosts import SshdHosts
from splitbrain.backends.hosts.placement import STEP_SECONDS, Hosts
from splitbrain.backends.hosts.remote import Host
from splitbrain.backends.hosts.transport import CommandTransport
from splitbrain.backends.process_cluster import ProcessCluster, stepped
from splitbrain.errors import UsageError
from splitbrain.plugins.registry import Shipment
from splitbrain.systems.contract import Member
from tests.backends.hosts.machines import EmulatedMachines, EquippedMachines, Machines, debian_kernel
from tests.backends.hosts.whole_runs import Runs

RELAY = Shipment(
    "extensions.relay_system:RelayNode", Path(__file__).parents[2] / "backends/local/relay_system.py"
)

PATIENCE = 30_000_000_000


@pytest.fixture(autouse=True)
def _one_cache(tmp_path_factory, monkeypatch):
    """Python is packed once for all tests, and not into the home of whoever runs them."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "cache-for-hosts"))


@pytest.fixture
def runs(tmp_path):
    return Runs(tmp_path)


@pytest.fixture
def folder(tmp_path):
    """Where the hosts keep our files, a folder each."""
    return tmp_path / "hosts"


@pytest.fixture
def here(folder):
    """Return a function that makes n hosts without any login, behind addresses of loopback."""
    folder.mkdir(exist_ok=True)
    return lambda count: [
        Host(f"h{number}", CommandTransport(), f"127.0.0.{number}", folder=str(folder / f"h{number}"))
        for number in range(1, count + 1)
    ]


class Deployed:
    """An open cluster, and how to talk to it without sleeping."""

    def __init__(self, cluster: ProcessCluster) -> None:
        self.cluster = cluster

    def once(self, kind, **fields):
        """Poll until an event of that kind comes, and return it."""
        deadline = self.cluster.now() + PATIENCE
        while self.cluster.now() < deadline:
            for event in self.cluster.poll(deadline):
                if isinstance(event, kind) and all(getattr(event, name) == fields[name] for name in fields):
                    return event
        raise AssertionError(f"no {kind.__name__} with {fields}")

    def attempt(self, action) -> ActionDone:
        return self.once(ActionDone, ticket=self.cluster.perform(action))

    def do(self, action):
        """Perform an action, wait for it and return its outcome."""
        done = self.attempt(action)
        assert done.error is None, done.error
        return done.outcome

    def link(self, source: str, destination: str) -> None:
        """Wait until something gets from one node to another."""
        deadline = self.cluster.now() + PATIENCE
        while not self.do(Probe(source, destination, 0.1))["arrived"]:
            assert self.cluster.now() < deadline, f"nothing gets from {source} to {destination}"


@pytest.fixture
def deploy(tmp_path):
    """Return a function that opens a cluster over hosts, with a node on each."""
    with ExitStack() as clusters:

        def opened(hosts: list[Host], patience=STEP_SECONDS, **options) -> Deployed:
            members = [Member(f"n{number}", "server", "", {}) for number in range(1, len(hosts) + 1)]
            placement = Hosts([member.name for member in members], hosts, "test", patience)
            setup = stepped(RELAY, members, watch=["heard"])
            cluster = ProcessCluster(placement, setup, directory=tmp_path / "nodes", seed=7, **options)
            return Deployed(clusters.enter_context(cluster))

        yield opened


@pytest.fixture
def agent_of():
    """Return a function that finds the agent of a run. Its guard is a fork, and may have the lower pid."""

    def find(run: Path) -> int:
        pids = list(processes_of(run))
        children = {child for pid in pids for child in descendants(pid)}
        (agent,) = (pid for pid in pids if pid not in children)
        return agent

    return find


@contextmanager
def servers_in(folder: Path, count: int, kind=SshdHosts):
    try:
        with kind(folder, count) as servers:
            yield servers
    except UsageError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="module")
def servers(tmp_path_factory, require):
    """Three hosts behind ssh; the thread of the tests is in their network meanwhile."""
    require("sshd", "ip")
    with servers_in(tmp_path_factory.mktemp("ssh"), 3) as made:
        yield made


@pytest.fixture
def machines(tmp_path_factory, require):
    """Three bare hosts behind ssh, with their own files, users and sudo."""
    require("sshd", "ip", "sudo", "nft", "iptables")
    with servers_in(tmp_path_factory.mktemp("machines"), 3, Machines) as made:
        yield made


@pytest.fixture
def equipped_machine(tmp_path_factory, require):
    """One such host, with the programs that are installed here."""
    require("sshd", "ip", "sudo")
    with servers_in(tmp_path_factory.mktemp("equipped"), 1, EquippedMachines) as made:
        yield made


@pytest.fixture
def emulated_machines(tmp_path_factory, require):
    """Two such hosts with a kernel each."""
    require("sshd", "ip", "sudo", "nft", "qemu-system-x86_64", "busybox", "modprobe")
    if debian_kernel() is None:
        pytest.skip("needs Debian's kernel, which `.ci/install nightly` unpacks")
    with servers_in(tmp_path_factory.mktemp("emulated"), 2, EmulatedMachines) as made:
        yield made
