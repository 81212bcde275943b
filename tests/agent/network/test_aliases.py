"""Partitions between hosts that have more than one address."""

import socket
import subprocess
import time
from contextlib import closing

import pytest

from splitbrain.agent.commands import undo_all
from splitbrain.agent.event_loop import Loop
from splitbrain.agent.network import host_links, server_links
from splitbrain.agent.network.aliases import aliases_among, own_addresses
from splitbrain.agent.network.firewall import Iptables, Nftables
from splitbrain.backends.netns.network import Network
from splitbrain.errors import UsageError
from splitbrain.systems.external import OWN_SOCKETS

OTHERS = {"IPv6": "fd00::{}", "IPv4": "10.9.0.{}"}
CUT = [("a", "b", {"cut": True}), ("b", "a", {"cut": True})]


@pytest.fixture(scope="module")
def network(require):
    require("nft", "iptables")
    try:
        with Network(["a", "b", "c"]) as made:
            for number, host in enumerate("abc", start=1):
                added = (f"fd00::{number}/64 nodad", f"10.9.0.{number}/24", "172.17.0.1/32")
                script = "".join(f"address add {address} dev eth0\n" for address in added)
                with made.inside(host):
                    subprocess.run(["ip", "-batch", "-"], input=script, text=True, check=True)
            yield made
    except UsageError as error:
        pytest.skip(str(error))


def aliases_of(network):
    found = {}
    for host, address in network.addresses.items():
        with network.inside(host):
            found[address] = own_addresses()
    return aliases_among(found)


@pytest.fixture(params=[Nftables, Iptables])
def links_of_b(request, network, tmp_path, monkeypatch):
    addresses = {host: (address, 4001, 9) for host, address in network.addresses.items()}
    aliases = aliases_of(network)
    for module in (server_links, host_links):
        monkeypatch.setattr(module, "find_firewall", request.param)

    def make(kind):
        if kind == "server":
            links = server_links.ServerLinks(addresses, "b", tmp_path, loop, aliases)
        else:
            links = host_links.RealLinks(addresses, ["b"], tmp_path, None, aliases)
        links.prepare([OWN_SOCKETS, "cut"])
        return links

    with network.inside("b"), closing(Loop(time.monotonic_ns)) as loop:
        yield make
        undo_all(tmp_path)


def connects(network, source, address, within):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with network.inside(source):
        client = socket.socket(family)
    with client, socket.create_server((address, 0), family=family) as server:
        client.settimeout(within)
        return client.connect_ex(server.getsockname()) == 0


def test_an_alias_is_an_address_that_only_one_host_has(network):
    aliases = aliases_of(network)[network.addresses["a"]]
    assert [alias for alias in aliases if not alias.startswith("fe80:")] == ["10.9.0.1", "fd00::1"]


@pytest.mark.parametrize("family", OTHERS)
@pytest.mark.parametrize("kind", ["server", "program"])
def test_a_partition_cuts_every_address_of_a_peer(network, links_of_b, kind, family):
    links = links_of_b(kind)
    address = OTHERS[family].format(2)
    links.lay("partition", CUT)
    assert not connects(network, "a", address, 0.1)
    assert connects(network, "c", address, 5)
    assert all(links.lift("partition").values())
    assert connects(network, "a", address, 5)


def test_a_one_way_cut_lets_acknowledgements_over_ipv6_through(network, links_of_b):
    links_of_b("server").lay("partition", CUT[:1])
    assert connects(network, "a", "fd00::2", 5)  # a handshake has no data
