"""The manual's scenario, on hosts behind ssh."""

import pytest

from docs.examples import test_real_scenarios as example
from splitbrain.testing import ViolationFound

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.needs("nft")]


def test_a_scenario_shows_a_stale_read_and_leaves_nothing_behind(servers, folder, tmp_path):
    folder.mkdir()
    hosts = [f"{name} config={servers.config} folder={folder}/{name}" for name in servers.names]
    where = {"on": "ssh", "hosts": hosts, "bugs": ["unconfirmed-read"], "directory": tmp_path / "store"}
    with pytest.raises(ViolationFound, match="not linearizable"):
        example.test_a_deposed_leader_answers_no_read("raft", where)
    assert not list(folder.rglob("node.log"))
