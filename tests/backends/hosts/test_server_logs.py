"""A server's log is whole over SSH too."""

import pytest

from tests.servers.test_logs import LOGGING, assert_is_whole
from tests.servers.test_runs import plan, variant

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.needs("perl")]


def test_what_a_server_prints_and_its_own_file_come_back(equipped_machine, runs, tmp_path):
    kill = plan(tmp_path, {"fault": "kill", "at": 0.5, "for": 0.2})
    options = ("--plan", str(kill), "--rate=30", *equipped_machine.options("root"))
    verdict = runs.verdict(variant(tmp_path, LOGGING), *options)
    assert_is_whole(tmp_path / verdict["run"] / "nodes" / "n1")
