"""Each fault reaches the server itself: what is asserted here is what the server saw."""

import os
import pwd
import time
from pathlib import Path

import pytest

from splitbrain.backends.base import (
    CLIENTS,
    Arm,
    ClearLinks,
    Kill,
    LinkCounters,
    LinkPolicy,
    Pause,
    PowerCut,
    Probe,
    Restart,
    Resume,
    SetClock,
    SetLinks,
    SpoilDisk,
)
from splitbrain.backends.events import NodeExited, NodeNoted

pytestmark = [pytest.mark.cluster, pytest.mark.costly]

CUT = LinkPolicy(cut=True)
ADDRESSES = {"n1": "10.0.0.1", "n2": "10.0.0.2"}


@pytest.fixture(scope="module")
def pair(toys, fuse):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ETCD_NAME", "inherited")
        needs = ("cut", "delay", "clocks", "disks")
        with toys("Pair", needs, settings=("mode=lazy",), operation_timeout=2.0) as driven:
            yield driven


def heard(pair, source, destination):
    """Return how many heartbeats a server has got from another, and how long the last one took."""
    return pair.state(destination)["heard"].get(ADDRESSES[source], [0, 0])


def await_beats(pair, wait_until, source, destination, count=3):
    before = heard(pair, source, destination)[0]
    wait_until(lambda: heard(pair, source, destination)[0] >= before + count, 20)


def test_a_server_runs_as_its_user_with_its_own_environment_after_its_set_up(pair):
    state = pair.state("n2")
    assert state["uid"] == pwd.getpwnam("nobody").pw_uid
    assert state["environment"]["NUMBER"] == "2"
    assert "ETCD_NAME" not in state["environment"]
    assert state["files"] == ["log", "prepared-n2"]


def test_who_leads_is_reported(pair):
    assert pair.once(NodeNoted, node="n2", fields={"leads": True, "term": 7})
    assert pair.once(NodeNoted, node="n1", fields={"leads": False})


def test_a_one_way_cut_stops_one_direction_and_does_not_stall_the_other(pair, wait_until):
    await_beats(pair, wait_until, "n1", "n2")
    await_beats(pair, wait_until, "n2", "n1")
    pair.do(SetLinks("cut", {("n1", "n2"): CUT}))
    await_beats(pair, wait_until, "n2", "n1")
    before = heard(pair, "n1", "n2")[0]
    await_beats(pair, wait_until, "n2", "n1", 50)  # far more than TCP sends without an acknowledgement
    assert heard(pair, "n1", "n2")[0] == before
    assert not pair.do(Probe("n1", "n2", 0.1))["arrived"]
    assert pair.do(ClearLinks("cut"))["server_packets"] > 0
    await_beats(pair, wait_until, "n1", "n2")


def test_a_cut_of_a_link_that_carries_no_data_has_no_evidence(pair):
    for node in ADDRESSES:
        pair.do(Pause(node))
    pair.do(Kill("n2"))
    pair.do(SetLinks("silent", {("n2", "n1"): CUT}))
    assert pair.do(ClearLinks("silent"))["server_packets"] == 0
    pair.do(Resume("n1"))
    pair.do(Restart("n2"))


def test_loss_hits_the_packets_of_the_server(pair, wait_until):
    before = pair.do(LinkCounters())["lost"]
    pair.do(SetLinks("lossy", {("n1", "n2"): LinkPolicy(loss=0.3)}))
    wait_until(lambda: pair.do(LinkCounters())["lost"] > before, 20)
    pair.do(ClearLinks("lossy"))


def test_a_delay_needs_no_netem(pair, wait_until):
    pair.do(SetLinks("slow", {("n1", "n2"): LinkPolicy(delay=0.3)}))
    probe = pair.do(Probe("n1", "n2", 10))
    assert probe["seconds"] + probe["margin"] >= 0.3
    await_beats(pair, wait_until, "n1", "n2")
    assert heard(pair, "n1", "n2")[1] >= 0.3
    assert pair.do(ClearLinks("slow"))["server_packets"] > 0
    wait_until(lambda: heard(pair, "n1", "n2")[1] < 0.3, 20)


def test_clients_can_be_cut_off_from_one_server(pair):
    pair.do(SetLinks("clients", {(CLIENTS, "n1"): CUT, ("n1", CLIENTS): CUT}))
    assert pair.call("n1", "read", "x").type == "fail"  # it could not even connect
    assert pair.call("n2", "read", "x").type == "ok"
    assert pair.do(ClearLinks("clients"))["client_packets"] > 0
    assert pair.call("n1", "read", "x").type == "ok"


def test_a_pause_and_a_kill_reach_a_child_that_left_the_process_group(pair, wait_until):
    counter = Path(pair.state("n1")["counter"])

    def stands_still():
        size = counter.stat().st_size
        other = Path(pair.state("n2")["counter"])
        goal = other.stat().st_size + 10
        wait_until(lambda: other.stat().st_size >= goal)
        return counter.stat().st_size == size

    assert pair.do(Pause("n1")).items() >= {"stopped": True, "processes": 2}.items()
    assert stands_still()
    pair.do(Resume("n1"))
    wait_until(lambda: not stands_still())
    assert pair.do(Kill("n1"))["processes"] == 2
    assert stands_still()
    pair.do(Restart("n1"))


def test_a_clock_jump_moves_the_clock_of_the_server(pair):
    assert pair.do(SetClock("n1", offset=3600)) == {"rate": 1.0, "offset": 3600}
    assert pair.state("n1")["time"] > time.time() + 3500
    assert pair.state("n2")["time"] < time.time() + 100
    pair.do(SetClock("n1"))


def test_a_kill_keeps_unsynced_writes_and_a_power_cut_loses_them(pair):
    pair.call("n1", "write", "x", "a" * 40_000)
    pair.do(Kill("n1"))
    pair.do(Restart("n1"))
    assert pair.call("n1", "read", "x").value == "a" * 40_000
    pair.call("n1", "write", "y", "b" * 40_000)  # the kernel may have written the older one back by now
    cut = pair.do(PowerCut("n1", seed=1))
    assert cut["kept"] < 40_000 <= cut["unsynced"]
    pair.do(Restart("n1"))
    assert pair.call("n1", "read", "y").value is None
    assert "prepared-n1" in pair.state("n1")["files"]


def test_an_exit_that_no_fault_explains_is_a_crash_with_the_log(pair):
    pair.call("n1", "ask", "crash")
    exited = pair.once(NodeExited, node="n1")
    assert (exited.status, exited.error) == ("exit status 9", "")
    assert "asked to crash" in exited.log
    pair.do(Restart("n1"))


def test_damage_reaches_the_files_and_a_server_may_refuse_to_start_on_them(pair):
    pair.call("n2", "write", "x", "a" * 1000)
    pair.do(Kill("n2"))
    assert pair.do(SpoilDisk("n2", "truncate", 1))["file"] == "log"
    pair.do(Restart("n2"))
    assert pair.call("n2", "read", "x").value is None
    pair.call("n2", "write", "x", "a" * 1000)
    pair.do(Kill("n2"))
    assert pair.do(SpoilDisk("n2", "bit-rot", 1))["spoiled"] == 1
    assert pair.do(Restart("n2")) == {"pid": None, "exited": "exit status 1"}
    assert pair.once(NodeExited, node="n2")
    pair.do(SpoilDisk("n2", "wipe"))
    pair.do(Restart("n2"))
    assert pair.state("n2")["files"] == ["log", "prepared-n2"]  # it was set up again


def test_actions_for_our_own_protocol_are_errors(pair):
    assert "own protocol" in pair.attempt(Arm("n1", "t", "send vote")).error


@pytest.mark.parametrize(
    ("f", "arguments", "outcome", "text"),
    [
        ("write", ("y", 1), "ok", 1),  # not the library's "OK"
        ("later", (None, 0), "ok", "done"),
        ("refuse", (), "fail", "not now"),
        ("abort", (), "fail", "error 14 from n1: 40001"),
        ("broken", (), "info", "ConnectionError: lost"),
        ("later", (None, 3600), "info", "TimeoutError"),
        ("raw", (), "info", "raw returned b'bytes', which is not a JSON value"),
        ("txn", ("g", [["r", "x", None]]), "info", "txn has to return its steps"),
        ("mistaken", (), "info", "toy.py, line "),
        ("elsewhere", (["10.0.0.254", 9],), "info", "10.0.0.254 is not a node of this run"),
    ],
)
def test_what_a_method_does_decides_the_outcome(pair, f, arguments, outcome, text):
    complete = pair.call("n1", f, *arguments)
    assert complete.type == outcome
    assert complete.value == text if outcome == "ok" else text in complete.error


def test_a_call_that_hangs_holds_up_nothing_else(pair):
    pair.cluster.send("hung", "n1", {"f": "hang", "key": None, "value": None})
    assert pair.call("n1", "cas", "z", [1, 2]).fields == {"applied": False}
    assert pair.do(Pause("n1"))["stopped"]
    pair.do(Resume("n1"))


def test_every_thread_of_the_client_process_is_in_the_network_of_the_run(pair):
    tasks = Path(f"/proc/{pair.cluster.clients._process.pid}")
    assert (tasks / "ns/net").readlink() == Path("/proc/thread-self/ns/net").readlink()
    assert (tasks / "ns/net").readlink() != Path(f"/proc/{os.getppid()}/ns/net").readlink()
