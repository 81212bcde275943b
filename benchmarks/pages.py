"""How long reports take to open, and the index of a store to answer.

python benchmarks/pages.py                  reports of 100,000 and a million operations, and 100,000 runs
python benchmarks/pages.py reports 10000    reports of such lengths only
python benchmarks/pages.py index 1000       an index of so many runs only

Runs and histories are made up; files, index, pages and browser are real. Needs Chromium and playwright.
"""

from __future__ import annotations

import json
import random
import shutil
import sys
import tempfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from machine import machine, peak_memory_mb
from splitbrain.findings.catalog import findings
from splitbrain.report.run_page import kept_verdict, write_report
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.runner.record import Outcome, finish
from splitbrain.runner.run import begin_record
from splitbrain.store.index import Index, Query

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

KEYS, PROCESSES = 100, 50
GAP = 30_000
"""Nanoseconds from one invocation to the next, on average: some 30,000 operations a second."""
BEGAN = datetime(2026, 12, 1, tzinfo=UTC)


def history(operations: int) -> Iterator[str]:
    """Yield the lines of a linearizable history of registers, in batches of operations that overlap."""
    chance, values, now, written = random.Random(1), [None] * KEYS, 0, 0
    for _ in range(0, operations, PROCESSES):
        calls = []
        for process in range(PROCESSES):
            key = chance.randrange(KEYS)
            f = chance.choice(("read", "read", "write"))
            written += f == "write"
            calls.append(
                {"process": process, "f": f, "key": f"k{key}", "value": written if f == "write" else None}
            )
            now += chance.randrange(GAP)
            yield json.dumps({**calls[-1], "type": "invoke", "time": now})
        for call in calls:
            key = int(call["key"][1:])
            if call["f"] == "write":
                values[key] = call["value"]
            now += chance.randrange(GAP)
            yield json.dumps({**call, "type": "ok", "value": values[key], "time": now})


def open_report(operations: int, folder: Path) -> None:
    """Make a run of such a length, and print what its report costs."""
    prepared = prepare(RunOptions(system="kv", on="local", faults=(), seed=1))
    directory, record = begin_record(prepared, folder, BEGAN)
    with directory.history.open("w") as file:
        file.writelines(f"{line}\n" for line in history(operations))
    finish(directory, record, Outcome(ended=operations * GAP))
    kept_verdict(directory)
    begin = time.process_time()
    path, verdict = write_report(directory)
    writing = time.process_time() - begin
    size, valid = path.stat().st_size / 1e6, verdict["checks"][0]["valid"]
    print(
        f"report of {operations:,} operations (linearizable: {valid}): {size:.1f} MB, "
        f"written in {writing:.1f} s, {_opened(path)}, peak memory {peak_memory_mb():.0f} MB",
        flush=True,
    )


def _opened(path: Path) -> str:
    from playwright.sync_api import sync_playwright  # noqa: PLC0415  only for reports

    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        times = []
        for _ in range(3):
            page = browser.new_page()
            begin = time.perf_counter()
            page.goto(path.as_uri())
            page.wait_for_selector("html[data-opened]", state="attached")
            times.append(time.perf_counter() - begin)
            page.close()
        browser.close()
    return f"open within {sorted(times)[1]:.2f} s (median of 3)"


def search_runs(number: int, folder: Path) -> None:
    """Make so many runs, and print how long the index takes to learn of them and to answer."""
    chance = random.Random(1)
    for each in range(number):
        system = chance.choice(("raft", "paxos", "kv", "quorum-kv"))
        _made_up_run(folder / system / f"run-{each}", system, each, chance)
    index = Index(folder)
    _timed("learn of them", lambda: index.refresh(time.time_ns()))
    time.sleep(2.1)  # so that the folders count as settled
    index.refresh(time.time_ns())
    questions: dict[str, Callable[[], object]] = {
        "see that nothing changed": lambda: index.refresh(time.time_ns()),
        "list the newest": lambda: index.find(Query(), limit=100),
        "count all by verdict": lambda: index.count(Query(), "verdict"),
        "list one system's failures": lambda: index.find(Query(system="raft", verdict="invalid"), limit=100),
        "search for two words": lambda: index.find(Query(text="key k77 stale"), limit=100),
        "count what two words find": lambda: index.count(Query(text="k7 stale"), "verdict"),
        "group them into findings": lambda: findings(index, BEGAN.date()),
        "group by system, fault and moment": lambda: index.count(
            Query(), "system", "fault", "moment", "verdict"
        ),
    }
    for name, question in questions.items():
        _timed(name, question)


def _made_up_run(path: Path, system: str, number: int, chance: random.Random) -> None:
    path.mkdir(parents=True)
    faults = [{"fault": each} for each in chance.sample(("partition", "kill", "pause", "slow"), 2)]
    valid = chance.random() > 0.05
    stale = (
        f'Key "k{number % 1000}" is not linearizable: read {number} (process 7, position {number}) is stale.'
    )
    passed = f"{number:,} completed operations on 23 keys have a linearization. No node ended by itself."
    documents = {
        "run.json": {
            "started": (BEGAN + timedelta(seconds=number)).isoformat(),
            "spec": {"system": system, "workload": "register", "on": "local", "seed": number},
            "outcome": {"faults": faults},
        },
        "verdict.json": {
            "valid": valid,
            "reason": passed if valid else stale,
            "operations": number,
            "violations": [] if valid else [{"kind": "LIN", "evidence": {"anomaly": f"G{number % 100}"}}],
            "measurements": {"p99": chance.random()},
        },
    }
    for name, document in documents.items():
        (path / name).write_text(json.dumps(document))


def _timed(name: str, question: Callable[[], object]) -> None:
    begin, used = time.perf_counter(), time.process_time()
    question()
    print(
        f"  {name}: {time.perf_counter() - begin:.3f} s ({time.process_time() - used:.3f} s of processor)",
        flush=True,
    )


def main(arguments: Sequence[str]) -> None:
    """Measure what was asked for, or all."""
    what, *sizes = arguments or ("all",)
    print(machine())
    with tempfile.TemporaryDirectory() as folder:
        if what in ("all", "reports"):
            for operations in map(int, sizes or (100_000, 1_000_000)):
                open_report(operations, Path(folder) / "reports")
        if what in ("all", "index"):
            for number in map(int, sizes or (100_000,)):
                print(f"an index of {number:,} runs takes to")
                search_runs(number, Path(folder) / f"index-{number}")


if __name__ == "__main__":
    main(sys.argv[1:])
