"""What a guest does to an endpoint before it writes anything."""

import select
import socket
from types import SimpleNamespace

import pytest

from splitbrain.servers.guest.entering import inspect_endpoints
from splitbrain.servers.running.adapters.mariadb import RunningMariaDB


class Own(RunningMariaDB):
    def connect(self, node, timeout):
        """A user's library may connect only for its first request."""


class InspectionBeganError(BaseException):
    pass


def end_the_test(*_arguments):
    raise InspectionBeganError


end_the_test.timeout = 5


@pytest.mark.parametrize(("adapter", "is_probed"), [(RunningMariaDB, False), (Own, True)])
def test_only_a_users_adapter_has_its_port_probed(adapter, is_probed):
    """MariaDB counts each connection without a handshake, and blocks a host that has too many."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        node = SimpleNamespace(address="127.0.0.1", port=server.getsockname()[1], endpoint="mariadb://db")
        deployment = SimpleNamespace(clients_per_node=1, operations=1, settings={})
        with pytest.raises(InspectionBeganError):
            inspect_endpoints(adapter, deployment, [SimpleNamespace(node=node, db=object)], end_the_test)
        has_connection, _, _ = select.select([server], [], [], 0.2)
        assert bool(has_connection) == is_probed
