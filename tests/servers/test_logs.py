"""A server's log is whole, however it is written."""

import json

import pytest

from tests.servers.test_runs import plan, splitbrain, variant

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.needs("perl")]

LOGGING = r"""user = "nobody"

    def start(self, node):
        script = f'''
            echo to stderr >/dev/stderr
            echo to stdout >/dev/stdout
            echo own file >>{node.home}/server.log
            printf '\\033[31mred\\033[0m\\n'
            seq 100000
            perl -e 'print "from perl\\n"; open F, ">printed"; sleep 100' &
            until rm printed 2>/dev/null; do sleep 0.01; done
            exec "$@"
        '''
        return ["sh", "-c", script, "sh", *super().start(node)]
"""


def test_nothing_is_held_back_emptied_or_coloured_over_a_kill(tmp_path):
    kill = plan(tmp_path, {"fault": "kill", "at": 0.5, "for": 0.2})
    options = ("--on", "local", "--plan", kill, "--rate", 30, "--json")
    ended = splitbrain("run", variant(tmp_path, LOGGING), *options, folder=tmp_path)
    assert ended.stdout, ended.stderr
    assert_is_whole(tmp_path / json.loads(ended.stdout)["run"] / "nodes" / "n1")


def assert_is_whole(node):
    lines = (node / "node.log").read_bytes().decode().split("\n")
    for line in ("to stderr", "to stdout", "red", "from perl"):
        assert lines.count(line) == 2, line
    assert [int(line) for line in lines if line.isdecimal()] == [*range(1, 100_001)] * 2
    assert (node / "home" / "server.log").read_text() == "own file\n" * 2
