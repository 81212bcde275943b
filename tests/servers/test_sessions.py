"""A client that may hold a lock on its connection never goes on with another one."""

from types import SimpleNamespace

import pytest

from splitbrain.servers import Failed, ServerNode, Servers
from splitbrain.servers.sessions import Caller, Session

NODE = ServerNode("n1", "server", 1, "127.0.0.1", 1, "data", "home")


class Locks(Servers):
    port, workload = 1, "lock"

    def connect(self, node, timeout):
        return SimpleNamespace(holds=False)

    def acquire(self, db, key):
        db.holds = True
        return True

    def read(self, db, key):
        raise Failed("try again") from ConnectionError()

    def write(self, db, key, value):
        self.has_written_without_the_lock = not db.holds


def session_of(adapter, *, may_reconnect):
    session = Session(adapter, NODE, Caller(1.0), timeout=1.0)
    session.may_reconnect = may_reconnect
    return session


@pytest.mark.parametrize("may_reconnect", [False, True])
@pytest.mark.parametrize("cause", ["a broken connection", "a longer timeout"])
def test_a_holder_ends_with_its_connection(cause, may_reconnect):
    adapter = Locks()
    session = session_of(adapter, may_reconnect=may_reconnect)
    assert session.perform("acquire", "l0", None).type == "ok"
    if cause == "a longer timeout":
        session.allow(10.0)
    else:
        assert session.perform("read", "l0", None).type == "fail"
    assert session.perform("write", "l0", 1).type == ("ok" if may_reconnect else "info")
    assert getattr(adapter, "has_written_without_the_lock", False) == may_reconnect


def test_a_client_that_was_never_served_may_connect_again():
    session = session_of(Locks(), may_reconnect=False)
    assert [session.perform("read", "l0", None).type for _ in range(2)] == ["fail", "fail"]
