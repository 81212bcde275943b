"""Applications: the examples of the tutorial, events under faults, and the fault `stop`."""

import json
import shutil
import time
from pathlib import Path

import pytest

from splitbrain.backends.base import Kill, Restart, Terminate
from splitbrain.backends.events import NodeExited, NodeNoted
from tests.servers.test_roles import adapter
from tests.servers.test_runs import plan, splitbrain

pytestmark = pytest.mark.cluster

EXAMPLES = Path(__file__).parents[2] / "docs/examples"
TINY_QUEUE = f"{EXAMPLES}/tiny_queue/adapter.py:TinyQueue"
TRANSFERS = f"{EXAMPLES}/transfers/adapter.py:Transfers"

WORKERS = """nodes = {
        "db": 1, "polite": ServerRole(stop_signal="SIGUSR1"), "deaf": ServerRole(stop_grace=0.3)
    }

    def start(self, node):
        if node.role == "db":
            return super().start(node)
        ready = '''echo '{"antithesis_setup": {"status": "complete"}}' >> $ANTITHESIS_SDK_LOCAL_OUTPUT'''
        bye = '''bye() { date +'{"kind":"bye","now":%s}' >> $SPLITBRAIN_EVENTS; exit 7; }'''
        work = "while date > now; do sleep 0.02; done"
        return ["sh", "-c", f"{bye}; trap '' TERM; trap bye USR1; {ready}; {work}"]
"""


def verdict_of(folder, *words):
    done = splitbrain("run", *words, "--json", folder=folder)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def assert_verified(folder, verdict):
    certificates = list((folder / verdict["run"]).glob("certificates/*.json"))
    assert certificates
    for certificate in certificates:
        done = splitbrain("verify", certificate, verdict["run"], folder=folder)
        assert done.returncode == 0, done.stdout + done.stderr


def kinds(verdict):
    return {violation["kind"] for violation in verdict["violations"]}


@pytest.mark.costly
def test_a_server_gets_its_signal_and_then_its_grace_and_neither_is_a_crash(toys, namespaces, tmp_path):
    with toys(adapter(tmp_path, WORKERS)) as cluster:
        for node, how in (("polite", "exit status 7"), ("deaf", "not within 0.3 s")):
            assert cluster.once(NodeNoted, node=node).kind == "setup-complete"
            assert "signal" in cluster.do(Terminate(node))
            assert cluster.do(Terminate(node, wait=True)) == {"stopped": how}
            cluster.do(Kill(node))
            cluster.do(Restart(node))
            assert cluster.once(NodeNoted, node=node).kind == "setup-complete"
        assert not any(isinstance(event, NodeExited) for event in cluster.events)


@pytest.mark.slow
def test_an_event_survives_a_stop_and_has_its_true_time_under_a_clock_jump(namespaces, tmp_path):
    jump = {"fault": "clock-jump", "at": 0.2, "for": 2.5, "target": "polite", "parameters": {"by": 3600}}
    stop = {"fault": "stop", "at": 1, "for": 0.3, "target": "polite"}
    verdict = verdict_of(
        tmp_path, adapter(tmp_path, WORKERS), "--plan", plan(tmp_path, jump, stop, duration=3)
    )
    run = tmp_path / verdict["run"]
    began = json.loads((run / "run.json").read_text())["outcome"]["clock"]
    notes = map(json.loads, (run / "nodes/polite/notes.jsonl").read_text().splitlines())
    [bye] = [note for note in notes if note["kind"] == "bye"]
    assert bye["fields"]["now"] > time.time() + 3000
    assert 1 <= (bye["time"] - began) / 1e9 < 600
    assert not verdict["violations"]


@pytest.mark.slow
def test_the_correct_queue_keeps_every_property(namespaces, tmp_path, conclusive):
    options = ("--time-limit", 5)
    verdict = conclusive(lambda: verdict_of(tmp_path, TINY_QUEUE, *options), lambda verdict: verdict)
    assert verdict["valid"] is True, verdict["reason"]
    assert len(verdict["checks"]) == 6
    assert_verified(tmp_path, verdict)


@pytest.mark.parametrize(
    ("bug", "kind"),
    [
        pytest.param("forgets-delivered-job", "LOST", marks=pytest.mark.slow),
        pytest.param("keeps-refused-job", "PHANTOM", marks=pytest.mark.nightly(in_turn=True)),
        pytest.param("retries-whole-job", "DUP", marks=pytest.mark.nightly(in_turn=True)),
        pytest.param("ignores-locks", "MUTEX", marks=pytest.mark.nightly(in_turn=True)),
        pytest.param("worker-gives-up", "IDLE", marks=pytest.mark.nightly(in_turn=True)),
    ],
)
def test_each_bug_of_the_queue_breaks_its_property(namespaces, tmp_path, conclusive, bug, kind):
    fault = {"fault": "lost-reply", "at": 0.5, "for": 6, "parameters": {"every": 0.02}}
    options = ("--setting", f"bug={bug}", "--plan", plan(tmp_path, fault, duration=7, recovery=2))
    verdict = conclusive(lambda: verdict_of(tmp_path, TINY_QUEUE, *options), dict)
    assert kinds(verdict) - ({"MUTEX"} if kind == "DUP" else set()) == {kind}  # it runs again, unlocked
    assert_verified(tmp_path, verdict)
    assert splitbrain("report", verdict["run"], "--issue", "issue", folder=tmp_path).returncode == 0
    broker = json.loads((tmp_path / "issue/nodes/broker/start.json").read_text())["address"]
    assert f"tiny_queue.py worker1 {broker}) &" in (tmp_path / "issue/issue.md").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("broken", [True, False])
def test_the_lost_reply_to_a_commit_breaks_only_the_broken_transfer_service(namespaces, tmp_path, broken):
    if not list(Path("/usr/lib/postgresql").glob("*/bin/initdb")):
        pytest.skip("needs PostgreSQL")
    commit = {"fault": "lost-reply", "at": 0.5, "for": 2, "parameters": {"request_bytes": 12, "strikes": 2}}
    options = ("--setting", f"broken={json.dumps(broken)}", "--plan", plan(tmp_path, commit, duration=3))
    verdict = verdict_of(tmp_path, TRANSFERS, *options)
    assert kinds(verdict) == ({"LIN"} if broken else set())
    [remark] = [remark for remark in verdict["remarks"] if remark.startswith("Faults broke a connection")]
    assert not broken or "on port 5432, after a request of 12 bytes" in remark


@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize("library", ["celery", "dramatiq"])
def test_real_queues_pass_without_faults(namespaces, tmp_path, library):
    pytest.importorskip(library)
    if not shutil.which("redis-server"):
        pytest.skip("needs Redis")
    reference = f"{EXAMPLES}/job_queues/{library}_adapter.py:{library.title()}"
    verdict = verdict_of(tmp_path, reference, "--faults", "none", "--time-limit", 8)
    assert verdict["valid"] is True, verdict["reason"]
