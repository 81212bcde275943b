"""Two commands that test servers on the same hosts take turns."""

import json
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.turns import taking_turns, wait_for_turn
from tests.backends.hosts.conftest import servers_in
from tests.backends.hosts.machines import EquippedMachines
from tests.backends.hosts.test_bystanders import SERVER, TEST

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

QUICK = ("--faults=none", "--time-limit=1", "--rate=10", "--nodes=1", "--workload=read-write")
HOLDER = """
import sys
from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.turns import taking_turns, wait_for_turn
with taking_turns("holder"):
    wait_for_turn([NamedHost("h1", config=sys.argv[1])])
    print("held", flush=True)
    sys.stdin.read()
"""


@pytest.fixture
def hosts(tmp_path_factory, require):
    require("sshd", "ip", "nft")
    with servers_in(tmp_path_factory.mktemp("hosts"), 1, EquippedMachines) as made:
        yield made


@pytest.fixture
def start(hosts, tmp_path, monkeypatch):
    """Return a function that starts Python with some arguments. Each process is killed at the end."""
    monkeypatch.chdir(tmp_path)
    stored = TEST.replace("return None", "return CELLS.get(key)").replace("pass", "CELLS[key] = value")
    adapter = stored.format(server=SERVER).replace("nodes = 2", 'workloads = ("read-write",)')
    Path("idle.py").write_text(f"CELLS = dict()\n{adapter}")
    Path("hosts").write_text(f"h1 config={hosts.config}\n")
    with ExitStack() as started:

        def python(*words):
            pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
            process = started.enter_context(subprocess.Popen([sys.executable, *words], text=True, **pipes))
            started.callback(process.kill)
            return process

        yield python


def run(store, *more):
    return "-m", "splitbrain", "run", "./idle.py:Idle", "--hosts=hosts", *QUICK, f"--store={store}", *more


def ends(store):
    return sorted(run.stat().st_mtime for run in Path(store).glob("idle/2*/history.jsonl"))


def test_a_second_command_waits_for_all_runs_of_the_first(start):
    first = start(*run("first", "--runs=3", "--json"))
    deadline = time.monotonic() + 60
    while not any(file.stat().st_size for file in Path("first").glob("idle/*/history.jsonl")):
        assert time.monotonic() < deadline
        assert first.poll() is None, first.stderr.read()
        time.sleep(0.1)
    second = start(*run("second", "--json"))
    assert "error" not in json.loads(second.communicate()[0])
    first.communicate()
    assert len(ends("first")) == 3
    assert ends("first")[-1] < ends("second")[0]


def test_a_search_says_for_whom_it_waits_and_gets_the_hosts_of_a_command_that_is_killed(start, hosts):
    holder = start("-c", HOLDER, str(hosts.config))
    assert holder.stdout.readline() == "held\n"
    search = start("-m", "splitbrain", "explore", "./idle.py:Idle", "--hosts=hosts", "--nodes=1", "--runs=1")
    waiting = next(line for line in search.stderr if "Waiting" in line)
    assert f"(process {holder.pid} on " in waiting
    assert not Path("store/idle").exists()
    holder.kill()
    assert any("runs" in line for line in search.stderr)
    search.terminate()
    search.communicate()


def test_a_command_that_has_ended_leaves_no_claim(hosts, capsys):
    for verb in ("first", "second"):
        with taking_turns(verb):
            wait_for_turn([NamedHost("h1", config=str(hosts.config))])
            with hosts.network.inside("h1"):
                assert f"@splitbrain/turn/{verb}-" in Path("/proc/thread-self/net/unix").read_text()
    assert capsys.readouterr().err == ""
