"""What follows a proof shares one budget, and a check keeps within the memory that it can get."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

import splitbrain
from benchmarks.made_up_stores import history_of
from splitbrain import limits
from splitbrain.checkers import budget
from splitbrain.checkers.budget import Budget
from splitbrain.checkers.staleness.conclusions import NOT_MEASURED

MB = limits.MEGABYTE
CALLS = [("append", "a", "a"), ("append", "b", "b"), ("get", None, "a"), ("get", None, "ab")]
STALE_READ = [
    {"process": 0, "type": kind, "f": f, "key": "k", "value": value, "time": (2 * step + lasting) * 10**8}
    for step, (f, argument, result) in enumerate(CALLS, start=10)
    for kind, value, lasting in (("invoke", argument, 0), ("ok", result, 1))
]


def test_the_steps_after_a_proof_share_half_a_second(monkeypatch):
    now = [0.0]
    monkeypatch.setattr(budget.time, "process_time", lambda: now[0])
    brief = Budget(is_brief=True)
    with brief.follow_up(0.1, 1_000) as witness:
        now[0] += 0.2
    with brief.second_look(0.1, 1_000) as other_readings:
        now[0] += 0.2
    with brief.follow_up(0.1, 1_000) as remark:
        assert (witness.timeout, remark.timeout) == pytest.approx((0.5, 0.1))
    assert other_readings.timeout > budget.THOROUGH_SECONDS


def test_a_least_bound_that_there_was_no_time_for_comes_with_verbose(monkeypatch):
    assert splitbrain.check(STALE_READ, "kv").checks[0].staleness["least_bound"] > 0
    monkeypatch.setattr("splitbrain.checkers.staleness.conclusions.BISECTION_SECONDS_PER_OPERATION", 1)
    brief = splitbrain.check(STALE_READ, "kv")
    assert (brief.valid, NOT_MEASURED in brief.remarks) == (False, True)
    assert splitbrain.check(STALE_READ, "kv", verbose=True).checks[0].staleness["least_bound"] > 0


@pytest.mark.parametrize(
    ("files", "megabytes"),
    [
        ({}, 4096),
        (
            {
                "proc/self/cgroup": "0::/jobs/mine\n",
                "sys/fs/cgroup/jobs/mine/memory.max": "max\n",
                "sys/fs/cgroup/jobs/memory.max": f"{500 * MB}\n",
                "sys/fs/cgroup/jobs/memory.current": f"{400 * MB}\n",
                "sys/fs/cgroup/jobs/memory.stat": f"anon 1\ninactive_file {5 * MB}\nactive_file {40 * MB}\n"
                f"slab_reclaimable {5 * MB}\nshmem {99 * MB}\n",
            },
            150,
        ),
        (
            {
                "proc/self/cgroup": "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n",
                "sys/fs/cgroup/memory/memory.limit_in_bytes": f"{300 * MB}\n",
                "sys/fs/cgroup/memory/memory.usage_in_bytes": f"{100 * MB}\n",
                "sys/fs/cgroup/memory/memory.stat": f"total_inactive_file 0\ntotal_active_file {20 * MB}\n",
            },
            220,
        ),
    ],
    ids=["machine", "cgroup above", "container of version 1"],
)
def test_the_available_memory_is_the_least_of_the_machine_and_its_cgroups(tmp_path, files, megabytes):
    for name, text in {"proc/meminfo": "MemTotal: 9 kB\nMemAvailable: 4194304 kB\n", **files}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert limits.available_megabytes(str(tmp_path)) == megabytes


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells how much memory is left")
def test_a_search_ends_with_a_reason_before_the_memory_does(tmp_path):
    lines = history_of("BoundedQueue", 1_000, 0.1, broken=True, clients=30)
    (tmp_path / "hard.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    model = Path(__file__).parents[2] / "benchmarks/own_model.py:BoundedQueue"
    check = [Path(sys.executable).with_name("splitbrain"), "check", "hard.jsonl", "--model", model, "--json"]
    limited = ["sh", "-c", 'ulimit -v 300000; exec "$@"', "sh", *check]
    done = subprocess.run(limited, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2, done.stderr
    assert "three quarters of the memory" in json.loads(done.stdout)["reason"]


def test_further_keys_get_no_witness_once_the_time_for_words_is_spent(monkeypatch):
    lines = [{**line, "key": key} for key in "xy" for line in STALE_READ]
    assert len(splitbrain.check(lines, "kv").violations) == 2
    monkeypatch.setattr(budget, "BRIEF_SECONDS", -1)
    monkeypatch.setattr(budget, "READING_SECONDS_PER_OPERATION", -1)
    hurried = splitbrain.check(lines, "kv")
    assert "2 keys are invalid, 1 of them with a witness" in hurried.reason
