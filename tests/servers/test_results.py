"""What a session records of the value that an adapter's method returns."""

import pytest

from splitbrain.plugins import registry
from splitbrain.servers import ServerNode, Servers
from splitbrain.servers.sessions import IGNORE_WRITE_RESULTS, WRITES, Caller, Session

NODE = ServerNode("n1", "server", 1, "127.0.0.1", 1, "data", "home")


def recorded(f, result, model="", workload="own"):
    methods = {"port": 1, "workload": workload, "connect": lambda *_: None, f: lambda *_: result}
    session = Session(type("Mine", (Servers,), methods)(), NODE, Caller(1.0), model=model)
    complete = session.perform(f, "key", 7)
    assert complete.type == "ok"
    return complete.value


@pytest.mark.parametrize("model", ["etcd", "set", "versioned-register", "./mine.py:Mine", ""])
@pytest.mark.parametrize("result", [{"revision": 1}, [7, False], 0, False])
def test_a_model_that_may_read_the_result_of_a_write_gets_it(model, result):
    assert [recorded(f, result, model) for f in WRITES] == [result] * len(WRITES)


def test_a_model_that_defines_no_result_gets_the_written_value():
    assert recorded("write", "OK", "cas-register") == 7
    assert recorded("release", 1, workload="lock") == 7
    assert IGNORE_WRITE_RESULTS - set(registry.names("models")) == {"lock"}


def test_an_object_of_a_library_is_recorded_by_its_type():
    assert recorded("put", b"OK", "./mine.py:Mine") == "<bytes>"
