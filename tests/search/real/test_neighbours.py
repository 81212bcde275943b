"""What one cluster does to another convicts nobody, and a rare bug doesn't hide behind that."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from splitbrain.search.real.neighbours import Ended, Neighbours
from tests.fixtures.results import stored
from tests.servers.test_runs import splitbrain, variant

EXIT = {"kind": "CRASH", "summary": "n1 exited.", "evidence": {"status": "exit status 1", "log": ""}}
SEGFAULT = {**EXIT, "evidence": {"status": "signal 11 (SIGSEGV)", "log": ""}}
LOST = {"kind": "LIN", "summary": "A write was lost."}


@pytest.mark.parametrize(
    ("violation", "shares", "alone", "expected"),
    [
        (EXIT, True, True, True),
        (EXIT, True, False, False),
        (EXIT, True, None, "unknown"),
        (EXIT, False, True, "unknown"),
        (SEGFAULT, True, True, "unknown"),
        (SEGFAULT, False, True, False),
        (LOST, True, True, True),
        (LOST, False, True, False),
    ],
)
def test_which_run_counts(tmp_path, violation, shares, alone, expected):
    neighbours = Neighbours()
    files = frozenset({"/srv/store.db"})
    neighbours._runs_by_file.update(dict.fromkeys(files, 1 + shares))
    beside = Ended(tmp_path / "beside", stored({"valid": False, "violations": [violation]}), files)
    repeat = None if alone is None else Ended(tmp_path / "alone", stored({"valid": alone}))
    verdict = neighbours.decide(beside, repeat).verdict
    assert verdict.valid == expected
    assert neighbours.disturb_each_other is (expected is not False)
    assert ("/srv/store.db" in f"{verdict.reason} {verdict.remarks}") is (shares and expected is not False)


LOCKING = """workloads, defaults, recovery = ("read-write",), {"rate": 40}, 1.0

    def start(self, node):
        lock = Path(__file__).with_name(f"{node.name}.lock")
        return ["sh", "-c", f'exec 7>{lock}; flock -n 7 && exec "$@"', "sh", *super().start(node)]
"""


@pytest.mark.cluster
@pytest.mark.slow
def test_a_server_with_a_fixed_file_is_searched_one_cluster_at_a_time(tmp_path):
    words = ("--on=local", "--faults=pause", "--jobs=2", "--runs=3", "--shrink=0", "--json")
    found = json.loads(splitbrain("explore", variant(tmp_path, LOCKING), *words, folder=tmp_path).stdout)
    assert (found["runs"], found["violations"]) == (3, [])
    assert "never-came-up" not in json.dumps(found["undecided"])
    assert any(f"seem to share {tmp_path}/n1.lock" in remark for remark in found["remarks"])


@pytest.mark.cluster
@pytest.mark.slow
def test_another_program_s_listener_is_not_taken_for_a_node(tmp_path, wait_until):
    body = """def start(self, node):
        told = f"echo {node.address} {node.port} >{Path(__file__).with_name('address')}"
        return ["sh", "-c", f"{told}; exec sleep 60"]"""
    words = ("run", variant(tmp_path, body), "--on=local", "--nodes=1", "--faults=none")
    told = tmp_path / "address"
    with ThreadPoolExecutor() as thread:
        run = thread.submit(splitbrain, *words, folder=tmp_path)
        wait_until(lambda: told.exists() and told.read_text().endswith("\n"))
        address, port = told.read_text().split()
        with socket.create_server((address, int(port))):
            assert f"another program already listens on {address}:{port}" in run.result().stderr
