"""Each benchmark runs to its end on a little work, so that it doesn't rot between two measurements."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

FOLDER = Path(__file__).parents[2] / "benchmarks"

IN_CI = {
    "acceptor_restart": "100",
    "checks": "--only ^1,000.op|^kv.0.correct|^echo --seeds 1",
    "costs": f"{shlex.quote(str(Path(sys.executable).with_name('splitbrain')))} --only ^echo",
    "findings": "quorum-kv --failures 1",
    "invalid_memory": "2000",
    "log_forms": "--operations 300 --rounds 1",
    "matrix": "kv --on sim --seeds 2",
    "programs": "Datagrams Maelstrom --seeds 1",
    "rates": "kv --tries 1 --seeds 2 --jobs 1",
    "real_search": "kv:ack-before-sync --on sim --cases 2",
    "replay_drift": "note --only clock-clock-runs-back",
    "run_power": f"{FOLDER}/planted_bugs/new/paxos_one_ballot.py --seeds 1 --independent",
    "simulation": "kv --seeds 2",
    "staleness": "--operations 1000 --rounds 1",
}
AT_NIGHT = {
    "alarms": "kv --seeds 2 --runs 0 --jobs 1",
    "applications": "cost",
    "compare": "--rounds 1 --only queue",
    "cost_of_tests": "--against HEAD --tests tests/support",
    "dask_worker": "--seconds 10 --rounds 1",
    "deployment": f"{shlex.quote(sys.executable)} --rounds 1 -- kv",
    "durability": "etcd --seeds 1",
    "install": "--against HEAD",
    "known_bugs": "kv --pairs 1 --runs 30",
    "mutants": "fast --sample 2 --seed 1",
    "predicates": "300",
    "published_bugs": "celery --tries 1 --seconds 5 --jobs 1",
    "real_runs": f"{shlex.quote(sys.executable)} --rounds 1 -- kv --faults none --time-limit 1",
    "search_times": "kv:ack-before-sync --seconds 0.5",
    "servers": "'etcd --workload watch' --tries 1",
    "systems": "kv",
    "time_under_faults": f"{shlex.quote(sys.executable)} -m splitbrain explore etcd --runs 1 --jobs 1",
}


def test_each_benchmark_is_listed_here():
    scripts = {file.stem for file in FOLDER.glob("*.py") if '__name__ == "__main__"' in file.read_text()}
    assert scripts == {*IN_CI, *AT_NIGHT}


@pytest.mark.parametrize(
    "name",
    [
        *(pytest.param(name, marks=pytest.mark.slow) for name in IN_CI),
        *(pytest.param(name, marks=pytest.mark.nightly(in_turn=True)) for name in AT_NIGHT),
    ],
)
def test_a_benchmark_prints_its_results(name, tmp_path):
    command = [sys.executable, FOLDER / f"{name}.py", *shlex.split((IN_CI | AT_NIGHT)[name])]
    environment = {**os.environ, "PYTHONHASHSEED": "0", "XDG_STATE_HOME": str(tmp_path)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert "Traceback" not in done.stderr, done.stderr
    assert done.returncode in (0, 1), done.stderr  # so little work may miss a benchmark's goal
    assert any(map(str.isdigit, done.stdout))
