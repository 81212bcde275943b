"""However a run ends, no process and no port of it is left."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

from splitbrain.backends.base import Kill, Pause, Restart
from splitbrain.backends.events import Aborted, NodeUp
from splitbrain.backends.local.placement import Local
from splitbrain.backends.process_cluster import ProcessCluster, stepped
from splitbrain.plugins.registry import Shipment
from splitbrain.systems.contract import Member

pytestmark = [pytest.mark.cluster, pytest.mark.needs("ps")]

RELAY = Path(__file__).parent / "relay_system.py"

CONTROLLER = """
import json, sys
from pathlib import Path
from splitbrain.backends.base import Pause
from splitbrain.backends.events import ActionDone, NodeUp
from splitbrain.backends.local.placement import Local
from splitbrain.backends.process_cluster import ProcessCluster, stepped
from splitbrain.plugins.registry import Shipment
from splitbrain.systems.contract import Member

system = Shipment("extensions.relay_system:RelayNode", Path(sys.argv[1]))
members = [Member(name, "server", "", {}) for name in ("n1", "n2", "n3")]
placement = Local(["n1", "n2", "n3"])
cluster = ProcessCluster(placement, stepped(system, members), directory=Path(sys.argv[2]), seed=1)
try:
    cluster.open()
    pids = [event.pid for event in cluster.poll(0) if isinstance(event, NodeUp)]
    cluster.perform(Pause("n2"))
    while not any(isinstance(event, ActionDone) for event in cluster.poll(cluster.now() + 10**9)):
        pass
    ports = [port for _, port in cluster.listening.values()]
    print(json.dumps({"pids": [*pids, cluster.placement.supervisor.pid], "ports": ports}), flush=True)
    while True:
        cluster.poll(cluster.now() + 10**9)
finally:
    cluster.close()
"""


def alive(pid: int) -> bool:
    """Tell whether a process runs; one that only waits to be reaped doesn't."""
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    state = subprocess.run(
        ["ps", "-o", "stat=", "-p", str(pid)], capture_output=True, text=True, check=False
    ).stdout
    return bool(state.strip()) and not state.strip().startswith("Z")


def children(parent: int) -> list[int]:
    """Return the processes that a process has started."""
    table = subprocess.run(["ps", "-axo", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    return [int(pid) for pid, its_parent in map(str.split, table.splitlines()) if int(its_parent) == parent]


def wait_until_gone(pids: list[int], ports: list[int]) -> None:
    deadline = time.monotonic() + 30
    while left := [pid for pid in pids if alive(pid)]:
        assert time.monotonic() < deadline, f"still there: {left}"
    for port in ports:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", port))


def ports_of(cluster: ProcessCluster) -> list[int]:
    return [address[1] for address in cluster.listening.values() if address]


@pytest.fixture
def controller(tmp_path):
    """A controller in a process of its own, with one of its three nodes stopped, and what it runs."""
    process = subprocess.Popen(
        [sys.executable, "-c", CONTROLLER, str(RELAY), str(tmp_path / "nodes")],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    what = json.loads(process.stdout.readline())
    what["pids"] = [*children(what["pids"][-1]), what["pids"][-1]]  # the guard too
    yield process, what
    for pid in [*what["pids"], process.pid]:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    process.wait()
    process.stdout.close()
    process.stderr.close()


@pytest.mark.costly
def test_nothing_is_left_after_close_and_closing_twice_is_fine(deploy, tmp_path):
    harness = deploy(3)
    ports = ports_of(harness.cluster)
    harness.events += harness.cluster.poll(0)
    pids = [event.pid for event in harness.events if isinstance(event, NodeUp)]
    supervisor = harness.cluster.placement.supervisor.pid
    harness.do(Pause("n3"))
    harness.cluster.close()
    harness.cluster.close()
    assert len(pids) == len(ports) == 3
    wait_until_gone([*pids, supervisor], ports)
    assert not (tmp_path / "nodes/agent.pyz").exists()


@pytest.mark.costly
def test_nothing_is_left_after_the_controller_was_killed(controller):
    process, what = controller
    process.kill()
    process.wait()
    wait_until_gone(what["pids"], what["ports"])


@pytest.mark.costly
def test_nothing_is_left_after_the_supervisor_was_killed_while_a_node_was_stopped(deploy):
    harness = deploy(3)
    ports = ports_of(harness.cluster)
    harness.events += harness.cluster.poll(0)
    pids = [event.pid for event in harness.events if isinstance(event, NodeUp)]
    harness.do(Pause("n2"))
    harness.cluster.placement.supervisor.kill()
    wait_until_gone(pids, ports)
    (event,) = harness.cluster.poll(harness.cluster.now() + 10**10)
    assert isinstance(event, Aborted)
    assert "stops the nodes on this machine ended" in event.why
    harness.cluster.close()
    assert not harness.cluster.placement.archive.exists()


@pytest.mark.costly
def test_nothing_is_left_after_controller_and_supervisor_were_killed_together(controller):
    process, what = controller
    process.kill()
    os.kill(what["pids"][-1], signal.SIGKILL)
    process.wait()
    wait_until_gone(what["pids"], what["ports"])


@pytest.mark.costly
def test_nothing_is_left_after_the_controller_was_killed_while_the_supervisor_stood_still(controller):
    process, what = controller
    os.kill(what["pids"][-1], signal.SIGSTOP)
    process.kill()
    process.wait()
    wait_until_gone(what["pids"], what["ports"])


@pytest.mark.costly
def test_a_node_that_is_stuck_in_its_own_code_does_not_outlive_its_supervisor(deploy):
    harness = deploy(1)
    pid = harness.once(NodeUp).pid
    harness.cluster.send("c1", "n1", {"type": "spin", "msg_id": 1})
    log = harness.cluster.directory / "n1/node.log"
    harness.settle(lambda: "spinning" in log.read_text())
    harness.cluster.placement.supervisor.kill()
    wait_until_gone([pid], [])


@pytest.mark.costly
def test_nothing_is_left_after_a_keyboard_interrupt(controller):
    process, what = controller
    process.send_signal(signal.SIGINT)
    _, complaint = process.communicate(timeout=60)
    assert "KeyboardInterrupt" in complaint
    wait_until_gone(what["pids"], what["ports"])


@pytest.mark.costly
def test_an_interrupt_of_the_controllers_process_group_reaches_no_node(controller):
    process, what = controller
    assert all(os.getsid(pid) != os.getsid(process.pid) for pid in what["pids"])
    groups = {os.getpgid(pid) for pid in what["pids"]}
    assert len(groups) == len(what["pids"])


@pytest.mark.costly
def test_nothing_is_left_when_opening_is_interrupted(tmp_path):
    interrupts = []

    def clock() -> int:
        if not interrupts and cluster is not None and cluster.placement.agents:  # nodes are starting
            interrupts.append(cluster.placement.supervisor.pid)
            raise KeyboardInterrupt
        return time.monotonic_ns()

    cluster = None

    system = Shipment("extensions.relay_system:RelayNode", RELAY)
    members = [Member(name, "server", "", {}) for name in ("n1", "n2")]
    cluster = ProcessCluster(
        Local(["n1", "n2"]), stepped(system, members), directory=tmp_path / "nodes", seed=1, clock=clock
    )
    with pytest.raises(KeyboardInterrupt):
        cluster.open()
    wait_until_gone(interrupts, [])
    assert not (tmp_path / "nodes/agent.pyz").exists()


@pytest.mark.costly
def test_the_supervisor_itself_kills_everything_when_it_is_told_to_terminate(deploy):
    harness = deploy(2)
    harness.events += harness.cluster.poll(0)
    pids = [event.pid for event in harness.events if isinstance(event, NodeUp)]
    ports = ports_of(harness.cluster)
    harness.cluster.placement.supervisor.terminate()
    wait_until_gone(pids, ports)


@pytest.mark.costly
def test_a_supervisor_that_is_told_to_terminate_does_not_carry_out_a_waiting_restart(deploy):
    cluster = deploy(1).cluster
    supervisor = cluster.placement.supervisor
    supervisor.send_signal(signal.SIGSTOP)  # so that it gets both orders and the signal at once
    os.waitpid(supervisor.pid, os.WUNTRACED)
    cluster.perform(Kill("n1"))
    cluster.perform(Restart("n1"))
    supervisor.terminate()
    supervisor.send_signal(signal.SIGCONT)
    assert supervisor.wait(timeout=20) == 0


@pytest.mark.costly
@pytest.mark.parametrize("error", [OSError("No space left on device"), KeyboardInterrupt()])
def test_nothing_is_left_when_closing_the_clients_fails(error, deploy, monkeypatch):
    cluster = deploy(2).cluster
    pids = [event.pid for event in cluster.poll(0) if isinstance(event, NodeUp)]
    ports = ports_of(cluster)

    def fail():
        raise error

    monkeypatch.setattr(cluster.clients, "close", fail)
    with pytest.raises(type(error)):
        cluster.close()
    assert cluster.placement.supervisor.poll() == 0
    wait_until_gone(pids, ports)
