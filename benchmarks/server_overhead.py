"""Servers: what the harness adds to an operation, how many it drives, and how soon it begins. A minute.

    python benchmarks/server_overhead.py [overhead] [throughput] [start]

To be reached: at most 0.5 ms more than the same client in a bare loop (medians, measured in turn); 5,000
operations a second against one Redis; and the first operation on three etcd members within 20 s of the
command. The Redis adapter is the tutorial's. It needs redis-server, etcd and the extra `servers`.
"""

from __future__ import annotations

import argparse
import random
import re
import resource
import runpy
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path, PurePosixPath
from statistics import median

from hosts import start, until_served, verdict_of
from machine import machine
from splitbrain import read_history
from splitbrain.servers import ServerNode

CHAPTER = Path(__file__).parents[1] / "docs" / "tutorial" / "6-your-own-server.md"
MOST_ADDED, LEAST_RATE, MOST_START = 0.5, 5_000, 20.0
ROUNDS, SECONDS = 3, 2


def save_adapter(folder: Path) -> Path:
    """Save the tutorial's adapter as a reader would."""
    found = re.search(r"```python\n(.*?)```", CHAPTER.read_text(encoding="utf-8"), re.DOTALL)
    assert found is not None
    (folder / "cache.py").write_text(found[1], encoding="utf-8")
    return folder / "cache.py"


def bare_loop(folder: Path) -> float:
    """Return the median milliseconds of the adapter's operations, called directly in the workload's mix."""
    adapter = runpy.run_path(str(save_adapter(folder)))["Cache"]()
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    node = ServerNode("n1", "server", 1, "127.0.0.1", port, PurePosixPath(folder), PurePosixPath(folder))
    command = [*map(str, adapter.start(node)), "--port", str(port)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as server:
        try:
            db = None
            while db is None and server.poll() is None:
                with suppress(Exception):
                    db = adapter.connect(node, 1.0)
            mix = [(adapter.read, ()), (adapter.read, ()), (adapter.write, (1,)), (adapter.cas, (1, 1))]
            took, end = [], time.perf_counter() + SECONDS
            while time.perf_counter() < end:
                method, arguments = random.choice(mix)
                began = time.perf_counter()
                method(db, "k", *arguments)
                took.append(time.perf_counter() - began)
        finally:
            server.kill()
    return 1000 * median(took)


def flat_out(folder: Path, clients: int, seconds: int) -> Path:
    """Run Redis without faults and without a rate; return the history."""
    options = ("--faults", "none", "--rate", "0", "--concurrency", str(clients), "--time-limit", str(seconds))
    verdict = verdict_of(start(folder / "store", (), f"{save_adapter(folder)}:Cache", *options))
    return Path(verdict["run"], "history.jsonl")


def overhead(folder: Path) -> tuple[str, bool]:
    """Compare one client with and without the harness."""
    bare, latencies, periods = [], [], []
    for _ in range(ROUNDS):
        bare.append(bare_loop(folder))
        history = read_history(flat_out(folder, 1, SECONDS))
        latencies.append(median(b - a for a, b in zip(history.time, history.end_time, strict=True)) / 1e6)
        periods.append(median(b - a for a, b in zip(history.time, history.time[1:], strict=False)) / 1e6)
    alone, latency, period = median(bare), median(latencies), median(periods)
    return (
        f"bare {alone:.3f} ms; recorded latency {latency:.3f} ms; from one invocation to the next "
        f"{period:.3f} ms: {period - alone:.3f} ms more ({period / alone:.1f} times)"
    ), period - alone <= MOST_ADDED


def throughput(folder: Path) -> tuple[str, bool]:
    """Count the operations of eight clients. Processor time includes the start and the check."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    history = read_history(flat_out(folder, 8, 5))
    used = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
    done = sum(each.status == "ok" for each in history)
    rate = done / (max(history.end_time) / 1e9)
    return f"{rate:,.0f} ok a second; {1e6 * used / done:.0f} µs of processor time each", rate >= LEAST_RATE


def first_operation(folder: Path) -> tuple[str, bool]:
    """Measure the time from the command to the first operation."""
    run = start(folder, (), "etcd", "--faults", "none", "--time-limit", "1")
    took = until_served(folder, run)
    valid = verdict_of(run)["valid"]
    return f"the first operation after {took:.1f} s; valid: {valid}", took <= MOST_START and valid is True


PARTS = {"overhead": overhead, "throughput": throughput, "start": first_operation}


def main() -> int:
    """Print each figure; return how many were missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=", ".join(PARTS))
    print(machine())
    missed = 0
    for name in parser.parse_args().parts or PARTS:
        with tempfile.TemporaryDirectory() as folder:
            told, reached = PARTS[name](Path(folder))
        print(f"{name}: {told}{'' if reached else '  MISSED'}", flush=True)
        missed += not reached
    return missed


if __name__ == "__main__":
    sys.exit(main())
