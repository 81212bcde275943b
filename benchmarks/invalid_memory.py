"""Compare the peak memory of checking a valid history and the same one with a single stale read.

Run `python benchmarks/invalid_memory.py [OPERATIONS]`. Exit code 1 if an invalid history takes more than
twice the memory.
"""

from __future__ import annotations

import json
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator

CLIENTS, STALE_BY = 10, 10


def invocation(model: str, chance: random.Random, unique: int) -> dict[str, Any]:
    """Return an operation that writes no value but `unique` and the next three."""
    if model == "register":
        written = unique if chance.random() < 0.5 else None
        return {"f": "read" if written is None else "write", "key": chance.randrange(20), "value": written}
    actions: list[list[Any]] = []
    for value in range(unique, unique + chance.randint(1, 4)):
        key = unique // 1000 * 10 + chance.randrange(10) if model == "list-append" else chance.randrange(100)
        read = ["r", key, None]
        reads_only = chance.random() < 0.5
        actions += (
            [read]
            if reads_only
            else [["append", key, value]]
            if model == "list-append"
            else [read, ["w", key, value]]
        )
    return {"f": "txn", "value": actions}


def lines(model: str, operations: int, *, stale: bool) -> Iterator[dict[str, Any]]:
    """Yield a history in which each operation takes effect when it completes."""
    chance = random.Random(1)
    written: dict[int, list[int]] = {}
    running: dict[int, dict[str, Any]] = {}

    def step(is_read: bool, key: int, value: Any) -> Any:  # noqa: FBT001 - local
        nonlocal stale
        values = written.setdefault(key, [])
        if not is_read:
            values.append(value)
            return value
        if stale and time > operations and len(values) > STALE_BY:
            values = values[:-STALE_BY]
            stale = False
        return list(values) if model == "list-append" else values[-1] if values else None

    for time in range(2 * operations):
        process = chance.randrange(CLIENTS)
        asked = running.pop(process, None)
        if asked is None:
            running[process] = invocation(model, chance, 4 * time)
            yield {"process": process, "type": "invoke", **running[process], "time": time}
            continue
        if asked["f"] == "txn":
            answer = [[f, key, step(f == "r", key, value)] for f, key, value in asked["value"]]
        else:
            answer = step(asked["f"] == "read", asked["key"], asked["value"])
        yield {"process": process, "type": "ok", **asked, "value": answer, "time": time}


def peak_megabytes(path: Path, exit_code: int) -> float:
    """Return the peak memory of checking a file, which must end with that exit code."""
    command = [sys.executable, "-m", "splitbrain", "check", str(path)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert os.waitstatus_to_exitcode(status) == exit_code
    return usage.ru_maxrss / 1024


def main() -> int:
    """Print a row for each model; return the exit code."""
    operations = int(sys.argv[1]) if len(sys.argv) > 1 else 200_000
    ratios = []
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "history.jsonl"
        for model in ("register", "list-append", "rw-register"):
            peaks = []
            for stale in (False, True):
                with path.open("w") as file:
                    file.writelines(f"{json.dumps(line)}\n" for line in lines(model, operations, stale=stale))
                peaks.append(peak_megabytes(path, int(stale)))
            ratios.append(peaks[1] / peaks[0])
            print(f"{model:<12} valid {peaks[0]:4.0f} MB, invalid {peaks[1]:4.0f} MB: {ratios[-1]:.2f} times")
    return int(max(ratios) > 2)


if __name__ == "__main__":
    sys.exit(main())
