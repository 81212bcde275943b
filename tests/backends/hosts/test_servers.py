"""Unmodified servers on hosts behind ssh, which outlive a run: so nothing may be left on them."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

TOY = Path(__file__).parents[2] / "servers" / "toy.py"


@pytest.fixture
def start(servers, tmp_path):
    """Return a function that starts a run of two toy servers under faults."""

    def started(lasts, *faults):
        entries = [{"id": each["fault"], "at": 0.2, "for": lasts, **each} for each in faults]
        plan = {"seed": 1, "duration": lasts + 0.5, "recovery": 0.5, "faults": entries}
        (tmp_path / "plan.json").write_text(json.dumps(plan))
        command = [sys.executable, "-m", "splitbrain", "run", f"{TOY}:Pair", "--plan=plan.json", "--rate=30"]
        for name in servers.names[:2]:
            command += ["--host", f"{name} config={servers.config} folder={folder}/{name}"]
        environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path / "state")}
        return subprocess.Popen(command, cwd=tmp_path, env=environment, stdout=subprocess.DEVNULL)

    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)  # the servers run as nobody
        started.folder = Path(folder)
        yield started


def rules(servers):
    found = ""
    for name in servers.names[:2]:
        with servers.network.inside(name):
            for command in (["nft", "list", "ruleset"], ["iptables-save"]):
                found += subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return found


def test_a_partition_with_clients_hits_the_servers_and_spares_the_login(servers, start, tmp_path):
    start(2, {"fault": "partition", "parameters": {"shape": "one-node", "clients": True}}).wait()
    run = tmp_path / "store/pair/latest"
    (fault,) = json.loads((run / "run.json").read_text())["outcome"]["faults"]
    assert (fault["took_effect"], fault["has_ended"]) == (True, True)
    lifted = next(each["outcome"] for each in fault["evidence"] if each["action"] == "ClearLinks")
    assert min(lifted["server_packets"], lifted["client_packets"]) > 0
    assert "toy server listens" in (run / "nodes/n2/node.log").read_text()
    assert "splitbrain" not in rules(servers)
    assert not list(start.folder.glob("*/*-server-*"))


def test_no_rule_and_no_file_is_left_after_sigkill(servers, start, tmp_path, wait_until):
    with start(50, {"fault": "partition"}, {"fault": "slow"}) as controller:
        try:
            journal = tmp_path / "store/pair/latest/faults.jsonl"
            wait_until(lambda: journal.exists() and journal.read_text().count('"phase":"on"') == 2)
            assert "NFQUEUE" in rules(servers)
            assert len(list(start.folder.glob("*/*-server-*"))) == 2
        finally:
            controller.kill()
    wait_until(lambda: not list(start.folder.glob("*/*-server-*")), 30)
    assert "splitbrain" not in rules(servers)


def test_a_search_finds_a_bug_on_hosts_and_leaves_nothing_there(servers, tmp_path):
    command = [sys.executable, "-m", "splitbrain", "explore", "kv", "--bug=ack-before-sync", "--json"]
    command += ["--runs=12", "--jobs=2", "--shrink=0"]
    command += ["--host", f"h1 config={servers.config} folder={tmp_path}/h1"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    run = Path(tmp_path, json.loads(done.stdout)["violations"][0]["run"])
    assert json.loads((run / "run.json").read_text())["spec"]["on"] == "ssh"
    assert not [each for each in (tmp_path / "h1").iterdir() if each.is_dir()]
