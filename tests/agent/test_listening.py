"""A listening port is seen without a connection."""

import os
import socket

import pytest

from splitbrain.agent.servers import listening


@pytest.fixture(params=["netlink", "table"], autouse=True)
def source(request, monkeypatch):
    if request.param == "table":
        monkeypatch.setattr(listening, "SOCK_DIAG_BY_FAMILY", 999)


def test_a_listener_is_seen_at_its_own_address_and_gets_no_connection():
    with socket.create_server(("127.0.0.2", 0)) as server:
        port = server.getsockname()[1]
        assert listening.listeners_at("127.0.0.2", port)
        assert not listening.listeners_at("127.0.0.3", port)
        assert os.fstat(server.fileno()).st_ino in [found.inode for found in listening.listeners_on(port)]
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_a_socket_that_is_only_bound_is_not_listening():
    with socket.socket() as server:
        server.bind(("127.0.0.2", 0))
        assert not listening.listeners_at(*server.getsockname())


@pytest.mark.skipif(not socket.has_dualstack_ipv6(), reason="needs IPv6")
def test_a_socket_of_ipv6_can_listen_on_an_address_of_ipv4():
    with socket.create_server(("::ffff:127.0.0.2", 0), family=socket.AF_INET6, dualstack_ipv6=True) as server:
        assert listening.listeners_at("127.0.0.2", server.getsockname()[1])


@pytest.mark.skipif(not socket.has_dualstack_ipv6(), reason="needs IPv6")
@pytest.mark.parametrize("takes_ipv4", [True, False])
def test_a_socket_on_all_addresses_of_ipv6_counts_only_if_it_is_known_to_take_ipv4(request, takes_ipv4):
    is_known = request.node.callspec.params["source"] == "netlink"
    with socket.create_server(("::", 0), family=socket.AF_INET6, dualstack_ipv6=takes_ipv4) as server:
        assert bool(listening.listeners_at("127.0.0.2", server.getsockname()[1])) is (takes_ipv4 and is_known)
