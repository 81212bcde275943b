"""Rules of a real firewall, between hosts of a network that the test makes for itself."""

import socket
import subprocess
import time

import pytest

from splitbrain.agent import commands
from splitbrain.agent.commands import UndoJournal, undo_all
from splitbrain.agent.network.firewall import Iptables, Nftables, Rule, find_firewall
from splitbrain.agent.network.host_links import RealLinks
from splitbrain.backends.netns.network import Network
from splitbrain.errors import UsageError
from splitbrain.systems.external import OWN_SOCKETS

PORT = 4001
OTHER = 4002
OPEN_SECONDS = 5.0


@pytest.fixture(scope="module")
def network(require):
    require("nft", "iptables")
    try:
        with Network(["a", "b", "c"]) as made:
            with made.inside("b"):  # whose owner lets everything in
                subprocess.run(["iptables", "-I", "INPUT", "-j", "ACCEPT"], check=True)
                for hook in ("PREROUTING", "OUTPUT"):
                    subprocess.run(["iptables", "-t", "raw", "-I", hook, "-j", "ACCEPT"], check=True)
            yield made
    except UsageError as error:
        pytest.skip(str(error))


@pytest.fixture(params=[Nftables, Iptables])
def firewall(request, network, tmp_path):
    """Ours on host b. What its owner has there before is there after."""
    with network.inside("b"):
        before = rules()
        firewall = request.param("splitbrain-test", UndoJournal(tmp_path))
        yield firewall
        undo_all(tmp_path)
        assert rules() == before


def rules():
    tables = subprocess.run(["nft", "-s", "list", "ruleset"], capture_output=True, text=True, check=True)
    saved = subprocess.run(["iptables-save", "-t", "raw"], capture_output=True, text=True, check=True)
    kept = [line for line in saved.stdout.splitlines() if not line.startswith("#")]
    return [line for line in tables.stdout.splitlines() if line.strip()], kept


def connects(network, source, destination, port, within):
    """Tell whether a connection is made in time."""
    with network.inside(destination):
        server = socket.create_server((network.addresses[destination], port))
    with network.inside(source):
        client = socket.socket()
    with server, client:
        client.settimeout(within)
        try:
            client.connect((network.addresses[destination], port))
        except TimeoutError:
            return False
        return True


def test_a_cut_hits_one_direction_of_one_link_even_where_the_host_accepts_everything(network, firewall):
    firewall.replace([Rule(network.addresses["a"], PORT, 1.0)])
    assert not connects(network, "a", "b", PORT, 0.2)
    assert firewall.counts()["dropped"] >= 1
    assert connects(network, "b", "a", PORT, OPEN_SECONDS)
    assert connects(network, "c", "b", PORT, OPEN_SECONDS)
    assert connects(network, "a", "b", OTHER, OPEN_SECONDS)


def test_new_rules_replace_the_old_ones_and_the_counters_go_on(network, firewall):
    firewall.replace([Rule(network.addresses["a"], None, 1.0)])
    assert not connects(network, "a", "b", OTHER, 0.1)
    counted = firewall.counts()["dropped"]
    firewall.replace([Rule(network.addresses["c"], PORT, 1.0)])
    assert connects(network, "a", "b", OTHER, OPEN_SECONDS)
    assert firewall.counts()["dropped"] >= counted > 0
    firewall.replace([])
    assert connects(network, "c", "b", PORT, OPEN_SECONDS)


def test_loss_takes_some_packets_and_is_counted_apart(network, firewall, wait_until):
    firewall.replace([Rule(network.addresses["a"], PORT, 0.3)])
    deadline = time.monotonic() + 10
    while not firewall.counts()["lost"]:
        assert time.monotonic() < deadline
        connects(network, "a", "b", PORT, 0.01)
    wait_until(lambda: connects(network, "a", "b", PORT, 0.1))  # anew: TCP's own retries back off
    assert firewall.counts()["dropped"] == 0


def test_cleanup_removes_the_rules_of_a_dead_agent(network, firewall, tmp_path):
    before = rules()
    firewall.replace([Rule(network.addresses["a"], PORT, 1.0)])
    assert rules() != before
    undo_all(tmp_path)
    assert rules() == before
    undo_all(tmp_path)


def test_the_host_is_asked_which_tool_works(network, tmp_path, monkeypatch):
    assert isinstance(find_firewall("splitbrain-test", UndoJournal(tmp_path)), Nftables)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(commands, "WHERE", "")
    with pytest.raises(OSError, match="Links can't be cut here"):
        find_firewall("splitbrain-test", UndoJournal(tmp_path))


def test_named_counters_count_each_direction_and_an_accepted_packet_meets_no_later_rule(network, firewall):
    peer = network.addresses["a"]
    firewall.replace(
        [
            Rule(peer, PORT, action="count", counter="answers", leaving=True),
            *(Rule(peer, action="accept", header_words=words) for words in range(5, 16)),
            Rule(peer),
        ]
    )
    assert connects(network, "a", "b", PORT, OPEN_SECONDS)  # a handshake has no data
    counts = firewall.counts()
    assert counts["answers"] >= 1
    assert counts["dropped"] == 0


@pytest.mark.parametrize(
    ("kind", "removal"),
    [
        (Nftables, "nft flush ruleset"),
        (Nftables, "nft flush table inet splitbrain-test"),
        (Iptables, "iptables -t raw -F PREROUTING"),
        (Iptables, "iptables -t raw -F splitbrain-test"),
        (Iptables, "iptables -t raw -F && iptables -t raw -X"),
    ],
)
def test_rules_that_something_else_removed_are_noticed_and_later_ones_work(network, tmp_path, kind, removal):
    firewall = kind("splitbrain-test", UndoJournal(tmp_path))
    losses = []
    firewall.on_loss = losses.append
    cut = [Rule(network.addresses["a"], PORT)]
    with network.inside("c"):
        firewall.replace(cut)
        firewall.replace(cut)
        assert losses == []
        subprocess.run(removal, shell=True, check=True)
        assert firewall.counts()["dropped"] == 0
        firewall.replace(cut)
        assert losses == ["firewall rules"]
        assert not connects(network, "a", "c", PORT, 0.1)
        undo_all(tmp_path)


@pytest.mark.parametrize("is_used_meanwhile", [False, True])
def test_a_table_that_iptables_made_for_us_goes_unless_it_has_got_other_rules(
    network, tmp_path, is_used_meanwhile
):
    with network.inside("a" if is_used_meanwhile else "c"):
        firewall = Iptables("splitbrain-test", UndoJournal(tmp_path), hits_forwarded=False, queue=1)
        firewall.replace([Rule(network.addresses["b"], PORT, 1.0)])
        if is_used_meanwhile:
            subprocess.run(["iptables", "-t", "mangle", "-A", "OUTPUT", "-j", "ACCEPT"], check=True)
        undo_all(tmp_path)
        assert ("mangle" in "".join(rules()[0])) is is_used_meanwhile


def test_a_cut_of_all_ports_spares_a_login_from_the_peers_host(network, tmp_path, monkeypatch):
    monkeypatch.setenv("SSH_CONNECTION", f"{network.addresses['a']} 50000 {network.addresses['b']} {OTHER}")
    with network.inside("b"):
        links = RealLinks({host: (network.addresses[host], 1, 2) for host in "ab"}, ["b"], tmp_path, None)
        links.prepare([OWN_SOCKETS, "cut"])
        try:
            links.lay("partition", [("a", "b", {"cut": True})])
            assert connects(network, "a", "b", OTHER, OPEN_SECONDS)
            assert not connects(network, "a", "b", PORT, 0.2)
        finally:
            undo_all(tmp_path)


def test_a_lifted_cut_says_how_many_packets_it_met(network, tmp_path):
    addresses = {host: (network.addresses[host], OTHER, PORT) for host in "abc"}
    with network.inside("b"):
        links = RealLinks(addresses, ["b"], tmp_path, None)
        links.prepare(["cut"])
        try:
            links.lay("met", [("a", "b", {"cut": True})])
            links.lay("idle", [("c", "b", {"cut": True})])
            assert not connects(network, "a", "b", PORT, 0.2)
            assert links.lift("met")["packets"] > 0
            assert links.lift("idle")["packets"] == 0
            assert links.counts().keys() <= {"dropped", "lost"}
        finally:
            undo_all(tmp_path)
