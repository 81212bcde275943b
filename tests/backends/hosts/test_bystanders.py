"""On shared hosts, strangers can't reach a test's server, and its faults spare the other services."""

import errno
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager, suppress
from ipaddress import ip_address
from pathlib import Path

import pytest

from splitbrain.agent.network import bystanders, ports
from splitbrain.agent.network.link_policy import LinkPolicy
from splitbrain.agent.network.sockets import Held, Socket
from splitbrain.backends.base import Kill, SetLinks
from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.errors import HostsAwayError
from splitbrain.runner.deployment import cluster_for
from splitbrain.runner.prepare import RunOptions, prepare
from tests.backends.hosts.conftest import Deployed, servers_in
from tests.backends.hosts.machines import EquippedMachines

NOBODY = 65534
VRRP = 112
SERVER = """
import select, socket, sys
listeners = [socket.create_server(("", int(port))) for port in sys.argv[1:]]
while True:
    for listener in select.select(listeners, [], [])[0]:
        listener.accept()[0].close()
"""
ECHO = """
import socket, sys
echo = socket.socket(type=socket.SOCK_DGRAM)
echo.bind(("", int(sys.argv[-1])))
while True:
    echo.sendto(*echo.recvfrom(99))
"""
ECHO_BESIDE = f"import threading; threading.Thread(target=exec, args=[{ECHO!r}, {{}}]).start()"
SERVICE = f"{Path(__file__).parents[3]}/docs/examples/http_store/store.py:Store"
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


@contextmanager
def idle_servers(hosts, folder, names=("h1", "h2"), faults=("partition",), server=SERVER):
    (folder / "idle.py").write_text(TEST.format(server=server))
    named = tuple(NamedHost(name, config=str(hosts.config)) for name in names)
    prepared = prepare(RunOptions(f"{folder}/idle.py:Idle", faults=faults, hosts=named))
    with cluster_for(prepared.resolved, prepared.spec, folder / "nodes") as cluster:

        def reaches_now(source, port):
            cluster.turn(0.1)  # which renews the leases
            return reaches(hosts, source, port)

        yield cluster, reaches_now


def reaches(hosts, source, port):
    address = hosts.network.addresses["h1"]
    with hosts.network.inside(source), suppress(OSError), socket.create_connection((address, port), 0.5):
        return True
    return False


def cut(cluster):
    Deployed(cluster).do(SetLinks("cut", dict.fromkeys([("n1", "n2"), ("n2", "n1")], LinkPolicy(cut=True))))


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize("firewall", ["nft", "iptables"])
def test_strangers_stay_out_and_a_partition_spares_other_services(
    hosts, tmp_path, wait_until, require, firewall
):
    require(firewall)
    if firewall == "iptables":
        for name in ("h1", "h2"):
            hosts.shell(name, "mount --bind /bin/false /usr/sbin/nft")
    hosts.serve("h1", [sys.executable, "-c", SERVER, "7000"])
    wait_until(lambda: reaches(hosts, "h2", 7000))
    with idle_servers(hosts, tmp_path) as (cluster, now):
        assert [now("h3", port) for port in (7000, 7001, 7002)] == [True, False, False]
        assert [now("h2", port) for port in (7001, 7002)] == [True, True]
        hosts.serve("h1", [sys.executable, "-c", SERVER, "7003"])
        wait_until(lambda: now("h3", 7003))
        cut(cluster)
        assert [now("h2", port) for port in (7000, 7001, 7002, 7003)] == [True, False, False, True]
        hosts.serve("h1", [sys.executable, "-c", SERVER, "7004"])
        wait_until(lambda: now("h2", 7004))
        assert not now("h2", 7002)
        with hosts.network.inside("h1"):
            assert (b"table inet" in subprocess.check_output(["nft", "list", "tables"])) == (
                firewall == "nft"
            )
    with hosts.network.inside("h1"):
        assert b"splitbrain" not in subprocess.check_output(["nft", "list", "ruleset"])


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize(("login", "fault"), [("root", "kill"), ("admin", "power-cut")])
def test_an_undeclared_port_is_never_open_to_strangers(hosts, tmp_path, wait_until, login, fault):
    answers = []
    is_over = threading.Event()

    def keep_calling():
        with hosts.network.inside("h3"):
            while not is_over.wait(0.002):
                with socket.socket() as caller:
                    caller.settimeout(0.01)
                    answers.append(caller.connect_ex((hosts.network.addresses["h1"], 7002)))

    stranger = threading.Thread(target=keep_calling)
    stranger.start()
    try:
        with idle_servers(hosts, tmp_path, (f"{login}@h1", f"{login}@h2"), (fault,)) as (_, now):
            assert now("h2", 7002)
            hosts.serve("h1", [sys.executable, "-c", SERVER, "7003"])
            wait_until(lambda: now("h3", 7003))
    finally:
        is_over.set()
        stranger.join()
    assert errno.ECONNREFUSED in answers
    assert 0 not in answers


def echo_of(hosts, source, target, port):
    with hosts.network.inside(source), socket.socket(type=socket.SOCK_DGRAM) as caller, suppress(OSError):
        caller.settimeout(0.02)
        caller.sendto(b"hello", (hosts.network.addresses[target], port))
        return caller.recv(9)
    return None


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize("firewall", ["nft", "iptables"])
def test_a_udp_port_is_never_open_to_strangers_and_other_programs_keep_theirs(
    hosts, tmp_path, wait_until, require, firewall
):
    require(firewall)
    if firewall == "iptables":
        hosts.shell("h1", "mount --bind /bin/false /usr/sbin/nft")
    for host in ("h1", "h3"):
        hosts.serve(host, [sys.executable, "-c", ECHO, "7000"])
        wait_until(lambda host=host: echo_of(hosts, "h2", host, 7000))
    echoes = {7000: [], 7002: []}
    is_over = threading.Event()

    def keep_calling():
        while not is_over.wait(0.002):
            for port, answers in echoes.items():
                answers.append(echo_of(hosts, "h3", "h1", port))

    def comes(*way):
        cluster.turn(0.01)
        return echo_of(hosts, *way)

    stranger = threading.Thread(target=keep_calling)
    stranger.start()
    try:
        with idle_servers(hosts, tmp_path, server=f"{ECHO_BESIDE}{SERVER}") as (cluster, _):
            wait_until(lambda: comes("h2", "h1", 7002))
            wait_until(lambda: comes("h3", "h1", 7000))
            is_over.set()
            stranger.join()
            # Each try has a new port, of which the door can't know.
            wait_until(lambda: all(comes("h1", "h3", 7000) for _ in range(5)))
            assert not comes("h3", "h1", 7002)
    finally:
        is_over.set()
        stranger.join()
    assert any(echoes[7000])
    assert not any(echoes[7002])


@pytest.mark.cluster
@pytest.mark.slow
def test_a_service_class_is_refused_where_strangers_can_not_be_kept_out(equipped_machine, runs):
    host = f"--host=guest@h1 config={equipped_machine.config}"
    assert "add network=trusted to its line" in runs.refusal(SERVICE, "--faults=none", host)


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


def ports_after_a_look(monkeypatch, held, *sockets):
    listening = [Socket("tcp", ip_address(0), port, "", 0, port, user) for port, user in sockets]
    monkeypatch.setattr(ports, "all_sockets", lambda: listening)
    monkeypatch.setattr(ports, "held_below", lambda _: held)
    seen = ports.Ports([1], declared=[7001], before=[("tcp", 22, "")])
    seen.look()
    return [sorted(port for _, port in each) for each in (seen.ours, seen.others)]


def test_a_new_port_is_not_taken_for_another_service_if_the_server_may_hold_it(monkeypatch):
    sockets = [(22, 0), (7001, 5), (7002, 5), (8000, 0)]
    assert ports_after_a_look(monkeypatch, Held({7001, 7002}, set()), *sockets) == [[7001, 7002], [22, 8000]]
    assert ports_after_a_look(monkeypatch, Held(set(), {5}), *sockets) == [[7001], [22, 8000]]
    assert ports_after_a_look(monkeypatch, Held(set(), set()), *sockets) == [[7001], [22]]


def test_a_service_that_a_node_uses_is_cut_unless_another_program_uses_it_too(monkeypatch):
    sockets = [Socket("tcp", None, 40_000, "10.0.0.2", 2379, 1, 0)]
    monkeypatch.setattr(bystanders, "all_sockets", lambda: sockets)
    monkeypatch.setattr(bystanders, "held_below", lambda _: Held({1}, set()))
    monkeypatch.setattr(ports, "all_sockets", list)
    services = {"10.0.0.2": [("tcp", 2379, ""), ("udp", 53, "")]}
    others = bystanders.Bystanders("10.0.0.1", services, {}, ports.Ports([1], [], []))
    others.look()
    assert {rule.peer_port for rule in others.sparing() if rule.peer} == {53}
    assert [rule.peer_port for rule in others.requests_to("10.0.0.2")] == [2379]
    sockets.append(sockets[0]._replace(port=40_001, inode=2))
    with pytest.raises(OSError, match="both use port 2379"):
        others.look()


def with_firewall(hosts, firewall):
    if firewall == "iptables":
        for name in ("h1", "h2"):
            hosts.shell(name, "mount --bind /bin/false /usr/sbin/nft")


def connects(hosts, source, address, port, user=0):
    call = f"import socket; socket.create_connection(({address!r}, {port}), 0.5)"
    with hosts.network.inside(source):
        return not subprocess.call(["/usr/bin/python3", "-Sc", call], user=user, stderr=subprocess.DEVNULL)


def ip(hosts, host, *commands):
    with hosts.network.inside(host):
        for command in commands:
            subprocess.run(["ip", *command.split()], check=True)


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize("firewall", ["nft", "iptables"])
def test_rules_go_by_address_protocol_and_owner(hosts, tmp_path, wait_until, require, firewall):
    require(firewall)
    h1, h2, h3 = (hosts.network.addresses[name] for name in ("h1", "h2", "h3"))
    second, behind = f"{h1.rpartition('.')[0]}.77", "192.0.2.9"
    ip(hosts, "h1", f"address add {second}/32 dev eth0", f"route add {behind} via {h3}")
    ip(hosts, "h2", f"route add {behind} via {h1}")
    ip(hosts, "h3", f"address add {behind}/32 dev eth0")
    with hosts.network.inside("h1"):
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            name, value = setting.split("=")
            Path("/proc/sys/net/ipv4", *name.split(".")).write_text(value)
    with_firewall(hosts, firewall)
    hosts.serve("h1", [sys.executable, "-c", SERVER.replace('""', repr(second)), "7001"])
    hosts.serve("h3", [sys.executable, "-c", SERVER, "7001"])
    wait_until(lambda: connects(hosts, "h2", second, 7001) and connects(hosts, "h2", behind, 7001))
    own_address = f"__import__('os').popen('ip route get {h3}').read().split('src ')[1].split()[0]"
    server = SERVER.replace('""', own_address)
    with idle_servers(hosts, tmp_path, server=server) as (cluster, _):

        def now(*way):
            cluster.turn(0.1)
            return connects(hosts, *way)

        wait_until(lambda: not now("h2", h1, 7002, NOBODY))
        assert [now("h3", address, 7001) for address in (h1, second)] == [False, True]
        for source in ("h1", "h2"):
            assert [now(source, h1, 7001, user) for user in (0, NOBODY)] == [True, False]
            assert now(source, second, 7001, NOBODY)
        cut(cluster)
        assert [now("h2", address, 7001) for address in (h1, second, behind)] == [False, True, True]
        with hosts.network.inside("h1"), socket.socket(type=socket.SOCK_RAW, proto=VRRP) as backup:
            with hosts.network.inside("h2"), socket.socket(type=socket.SOCK_RAW, proto=VRRP) as master:
                master.sendto(b"advertisement", (h1, 0))
            backup.settimeout(2)
            assert backup.recvfrom(99)[1][0] == h2


@pytest.mark.cluster
@pytest.mark.slow
@pytest.mark.parametrize("firewall", ["nft", "iptables"])
def test_removed_rules_are_put_back_and_the_run_says_so(hosts, tmp_path, wait_until, require, firewall):
    require(firewall)
    with_firewall(hosts, firewall)
    with idle_servers(hosts, tmp_path) as (cluster, now):
        with hosts.network.inside("h1"):
            subprocess.run(["nft", "flush", "ruleset"], check=True)
        wait_until(lambda: not now("h3", 7001))
        assert now("h2", 7001)
    (remark,) = (remark for remark in cluster.placement.remarks if "were open for at most" in remark)
    assert remark.startswith("Something on h1 removed")


@pytest.mark.cluster
@pytest.mark.slow
def test_a_second_run_of_servers_is_refused_with_the_name_of_the_first(hosts, tmp_path, monkeypatch):
    monkeypatch.setattr("splitbrain.backends.hosts.turns.WAIT_SECONDS", 2)
    first = tmp_path / "first"
    first.mkdir()
    with idle_servers(hosts, first) as (cluster, _):
        Deployed(cluster).do(Kill("n1"))  # so that its port is free
        named = (NamedHost("h1", config=str(hosts.config)),)
        prepared = prepare(RunOptions(f"{first}/idle.py:Idle", faults=(), nodes="1", hosts=named))
        second = cluster_for(prepared.resolved, prepared.spec, tmp_path / "nodes")
        turn = second.turn
        second.turn = lambda seconds: (cluster.turn(0), turn(seconds))  # the first renews its leases
        with pytest.raises(HostsAwayError, match=r"h1: claim: the run first-\w+ has its servers there"):
            second.open()
    with idle_servers(hosts, tmp_path) as (_, now):
        assert now("h2", 7001)
