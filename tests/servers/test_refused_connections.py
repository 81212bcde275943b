"""Sessions whose node is down don't make each other's operations indeterminate."""

import subprocess
import sys

REFUSED_TOGETHER = """
import socket
from concurrent.futures import ThreadPoolExecutor

from splitbrain.servers.connections import Connections, watch_connections

def count_certain_failures(address):
    connections, certain = Connections(address[0]), 0
    for _ in range(500):
        connections.begin()
        try:
            socket.create_connection(address)
        except ConnectionRefusedError as error:
            certain += connections.sent_nothing(error)
        connections.end_session()
    return certain

watch_connections()
with socket.socket() as not_listening, ThreadPoolExecutor(8) as pool:
    not_listening.bind(("127.0.0.1", 0))
    print(sum(pool.map(count_certain_failures, [not_listening.getsockname()] * 8)))
"""


def test_a_closed_socket_of_another_session_leaves_no_doubt():
    # Watching connections can't be undone, so it needs a process of its own.
    assert int(subprocess.check_output([sys.executable, "-c", REFUSED_TOGETHER])) == 8 * 500
