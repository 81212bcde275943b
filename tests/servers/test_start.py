"""Starting a cluster disturbs nothing, and a role that is `after` another waits until that is ready."""

import json

import pytest

from tests.servers.test_runs import splitbrain, variant

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SEED_AND_MEMBER = """from splitbrain.servers import ServerRole
    nodes = {"seed": 1, "member": ServerRole(after="seed")}
    clients_use = ("seed", "member")
    asked = []

    def start(self, node):
        joins = f"test -e {node.cluster[0].home}/is-ready && " * (node.role == "member")
        return ["sh", "-c", joins + 'exec "$@"', "sh", *super().start(node)[:5]]

    def connect(self, node, timeout):
        self.seed = node.cluster[0]
        return super().connect(self.seed, timeout)

    def ready(self, db):
        self.asked.append(db)
        if len(self.asked) < 5:
            return False
        return Path(self.seed.home, "is-ready").touch()
"""


def test_a_role_of_the_clients_starts_only_when_another_of_them_is_ready(tmp_path):
    options = ("--on", "local", "--faults", "none", "--time-limit", 1, "--json")
    ended = splitbrain("run", variant(tmp_path, SEED_AND_MEMBER), *options, folder=tmp_path)
    assert ended.stdout, ended.stderr
    assert json.loads(ended.stdout)["operations"] > 0


ONE_CONNECTION = """def start(self, node):
        listens = f"import socket; server = socket.create_server(({node.address!r}, {node.port}))"
        return [PYTHON, "-ISc", f"{listens}; raise SystemExit(server.accept()[0].recv(5) or 'an empty one')"]

    def connect(self, node, timeout):
        time.sleep(0.3)
        link = socket.create_connection((node.address, node.port), timeout)
        link.sendall(b"hello")
        link.recv(1)
        raise ConnectionError
"""


@pytest.mark.parametrize("on", ["local", pytest.param("netns", marks=pytest.mark.needs("nft"))])
def test_the_first_connection_that_a_server_gets_is_that_of_a_client(tmp_path, on):
    ended = splitbrain(
        "run", variant(tmp_path, ONE_CONNECTION), "--on", on, "--faults", "none", folder=tmp_path
    )
    assert "b'hello'" in ended.stderr
