"""An operation fails only if none of it can have been sent. The hooks are for good, so a child has them."""

import subprocess
import sys

import pytest

PROGRAM = """
import contextvars, http.client, socket
from concurrent.futures import ThreadPoolExecutor
from splitbrain.servers import Failed, ServerNode, Servers
from splitbrain.servers.connections import watch_connections
from splitbrain.servers.sessions import Caller, Session

watch_connections()
store = socket.create_server(("127.0.0.1", 0))
dead = socket.socket()
dead.bind(("127.0.0.1", 0))  # it never listens, so it refuses

class Lazy(Servers):
    port, workload, connects = 1, "own", 0
    def connect(self, node, timeout):
        self.connects += 1
        return http.client.HTTPConnection(*dead.getsockname())
    def refused(self, db):
        db.request("GET", "/")
    def pool(self, db):
        self.pooled = socket.create_connection(store.getsockname())
    def both(self, db):
        self.pooled.sendall(b"write")
        self.refused(db)
    def in_a_pool(self, db):
        threads.submit(context.run, write).result()
        self.refused(db)
    def broken(self, db):
        raise Failed("closed") from ConnectionError()

def write():
    with socket.create_connection(store.getsockname()) as link:
        link.sendall(b"write")

adapter, threads = Lazy(), ThreadPoolExecutor(1)
node = ServerNode("n1", "server", 1, "127.0.0.1", 1, "data", "home")
one, other = (Session(adapter, node, Caller(1.0)) for _ in range(2))
def outcome(f, session=one):
    return session.perform(f, None, None).type

assert [outcome("refused"), outcome("broken"), outcome("refused")] == ["fail"] * 3
assert adapter.connects == 3, "a broken session is replaced"
context = contextvars.Context()
assert outcome("in_a_pool") == "info", "a pool's thread has written, and closed its socket"
assert outcome("refused", other) == "fail", "that was before this operation"
one.disconnect()
context = contextvars.copy_context()
assert outcome("in_a_pool") == "info", "a thread that another session started may work for this one"
one.disconnect()
outcome("pool", other)
assert outcome("refused") == "fail", "another session's socket was not used"
assert outcome("both") == "info", "it was used"
one.disconnect(), other.disconnect()
assert outcome("refused") == "info", "a pool's thread may have used it"
"""


@pytest.mark.costly
def test_a_refusal_is_a_failure_only_if_nothing_was_sent():
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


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


@pytest.mark.slow
def test_a_closed_socket_of_another_session_leaves_no_doubt():
    assert int(subprocess.check_output([sys.executable, "-c", REFUSED_TOGETHER])) == 8 * 500
