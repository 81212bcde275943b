"""Nodes over several hosts: an agent on each, and nothing left of it."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from typing import TYPE_CHECKING

import pytest

from splitbrain.agent.leftovers import processes_of
from splitbrain.backends.base import Kill, Pause, Probe, Restart, Resume
from splitbrain.backends.events import Aborted, HostLost, NodeExited, NodeUp
from splitbrain.backends.hosts.admin import clean
from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.ssh import reach

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.cluster


def left_in(folder: Path) -> list[str]:
    """Return what runs have left on a host: processes and folders."""
    runs = [entry for entry in folder.glob("*") if entry.is_dir()]
    return [f"{run.name}: {[*processes_of(run)]}" for run in runs]


def wait_until_clean(folder: Path) -> None:
    deadline = time.monotonic() + 30
    while left := left_in(folder):
        assert time.monotonic() < deadline, f"still there: {left}"


@pytest.mark.slow
def test_nodes_on_several_hosts_are_killed_paused_and_restarted_and_their_notes_come_back(
    deploy, here, folder, tmp_path
):
    old = folder / "h1/splitbrain-agent-old.pyz"
    old.parent.mkdir(0o700)
    old.touch()
    os.utime(old, (0, 0))
    cluster = deploy(here(2))
    assert not old.exists()
    cluster.link("n1", "n2")
    assert cluster.do(Pause("n1"))["stopped"]
    assert not cluster.do(Probe("n2", "n1", 0.1))["arrived"]
    cluster.do(Resume("n1"))
    killed = cluster.do(Kill("n2"))["pid"]
    assert cluster.do(Restart("n2"))["pid"] != killed
    cluster.link("n1", "n2")  # which has its old port, so that its peer finds it again
    (folder / "h1/splitbrain-run-earlier").mkdir()
    reports = clean(here(2), patience=30.0)
    assert reports["h1"].told == {"cleaned": ["earlier"], "going_on": ["test-h1"]}
    assert cluster.do(Probe("n1", "n2", 5.0))["arrived"]  # cleanup skips a run that is in progress
    cluster.cluster.close()
    assert left_in(folder / "h1") == left_in(folder / "h2") == []
    assert (tmp_path / "nodes/n2/notes.jsonl").read_text().count('"started"') == 2


@pytest.mark.costly
def test_a_host_that_is_lost_is_named_and_answers_for_what_was_asked_of_it(deploy, here, folder, agent_of):
    cluster = deploy(here(2))
    os.kill(agent_of(folder / "h2/splitbrain-run-test-h2"), signal.SIGKILL)
    assert cluster.once(HostLost | Aborted).nodes == ("n2",)
    assert "h2" in cluster.attempt(Kill("n2")).error
    cluster.cluster.close()
    wait_until_clean(folder / "h2")


@pytest.mark.costly
def test_the_connections_end_even_if_the_files_of_a_node_cannot_be_stored(deploy, here, folder, tmp_path):
    hosts = here(2)
    cluster = deploy(hosts).cluster
    in_the_way = tmp_path / "nodes/n1"
    in_the_way.touch()
    with pytest.raises(FileExistsError):
        cluster.close()
    assert all(host.transport._process.returncode is not None for host in hosts)
    wait_until_clean(folder / "h1")
    wait_until_clean(folder / "h2")


@pytest.mark.costly
def test_a_cause_outside_the_run_is_told_with_its_host(deploy, here):
    cluster = deploy(here(2))
    os.kill(cluster.once(NodeUp, node="n2").pid, signal.SIGKILL)
    assert "memory may have run out on the host h2;" in cluster.once(NodeExited).error


@pytest.mark.slow
def test_hosts_that_give_up_on_a_stalled_controller_are_not_blamed(deploy, here, folder):
    cluster = deploy(here(1))
    wait_until_clean(folder / "h1")  # meanwhile nothing renews the lease
    assert cluster.once(Aborted).why.startswith("splitbrain itself did not run for 1")


@pytest.mark.slow
def test_a_host_that_hears_nothing_any_more_cleans_up_by_itself(servers, deploy, tmp_path):
    """No end of file reaches it, as when a cable is pulled: only its lease tells it."""
    hosts = [
        NamedHost(name, config=str(servers.config), folder=str(tmp_path / name)) for name in ("h1", "h2")
    ]
    cluster = deploy(reach(hosts))
    assert left_in(tmp_path / "h2")
    subprocess.run(["ip", "link", "set", "port2", "down"], check=True)
    try:
        assert cluster.once(HostLost).host == "h2"
        cluster.cluster.close()
        wait_until_clean(tmp_path / "h2")
    finally:
        subprocess.run(["ip", "link", "set", "port2", "up"], check=True)
