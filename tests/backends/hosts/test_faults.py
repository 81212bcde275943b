"""What hosts behind ssh lay on their links, and that it goes whatever becomes of those who laid it."""

from __future__ import annotations

import os
import signal
import subprocess
import time

import pytest

from splitbrain.backends.base import ClearLinks, LinkPolicy, Pause, Probe, Resume, SetLinks
from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.ssh import reach

pytestmark = pytest.mark.cluster

CUT = {("n1", "n2"): LinkPolicy(cut=True)}


@pytest.mark.costly
@pytest.mark.needs("nft")
def test_a_partition_ends_with_its_fault_and_with_the_agent_that_laid_it(servers, deploy, tmp_path, agent_of):
    def tables():
        with servers.network.inside("h2"):
            return subprocess.run(
                ["nft", "list", "tables"], capture_output=True, text=True, check=True
            ).stdout

    named = [
        NamedHost(name, config=str(servers.config), folder=str(tmp_path / name)) for name in ("h1", "h2")
    ]
    cluster = deploy(reach(named), needs=("cut",))
    cluster.link("n1", "n2")
    cluster.do(SetLinks("first", CUT))
    assert not cluster.do(Probe("n1", "n2", 0.2))["arrived"]
    cluster.link("n2", "n1")
    cluster.do(ClearLinks("first"))
    cluster.link("n1", "n2")

    cluster.do(SetLinks("second", CUT))
    assert "splitbrain" in tables()
    os.kill(agent_of(tmp_path / "h2/splitbrain-run-test-h2"), signal.SIGKILL)
    deadline = time.monotonic() + 30
    while "splitbrain" in tables():
        assert time.monotonic() < deadline


@pytest.mark.costly
def test_a_pause_that_something_else_ends_has_lapsed(here, deploy):
    cluster = deploy(here(1))
    cluster.do(Pause("n1"))
    assert "lapsed" not in cluster.do(Resume("n1"))
    os.kill(cluster.do(Pause("n1"))["pid"], signal.SIGCONT)
    assert cluster.do(Resume("n1"))["lapsed"] == ["something else let n1 continue (SIGCONT)"]
