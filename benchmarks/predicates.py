"""python benchmarks/predicates.py [COUNT]: the time to check 10,000 transactions on groups of four rows."""

from __future__ import annotations

import sys
import time
from random import Random
from typing import Any

import splitbrain

CLIENTS = 5


def groups_of_rows(transactions: int, per_group: int, seed: int = 0) -> list[dict[str, Any]]:
    """Return a strictly serializable history: each transaction takes effect between its two lines."""
    random = Random(seed)
    lines = []
    running = {}
    tables: dict[int, dict[int, int]] = {}
    number = 0
    while number < transactions or running:
        process = random.randrange(CLIENTS)
        if process in running and running[process]["type"] == "ok":
            lines.append(running.pop(process))
        elif process in running:
            asked = running[process]
            done = [_apply(each, tables.setdefault(asked["key"], {})) for each in asked["value"]]
            running[process] = {**asked, "type": "ok", "value": done}
        elif number < transactions:
            actions = [_action(random, 100 + 3 * number + place) for place in range(random.randint(1, 3))]
            lines.append(
                {
                    "process": process,
                    "type": "invoke",
                    "f": "txn",
                    "key": number // per_group,
                    "value": actions,
                }
            )
            running[process] = lines[-1]
            number = number + 1
    return lines


def _action(random: Random, value: int) -> list[Any]:
    row = random.randint(1, 4)
    where = ["mod", 3, random.randrange(3)]
    reads = [["rp", where, None], ["rp", where, None], ["count", where, None], ["r", row, None]]
    return random.choice(
        [*reads, ["w", row, value], ["w", row, value], ["delete", row], ["update", where, value, None]]
    )


def _apply(action: list[Any], table: dict[int, int]) -> list[Any]:
    kind, subject = action[:2]
    if kind == "r":
        return [kind, subject, table.get(subject)]
    if kind == "w":
        table[subject] = action[2]
    elif kind == "delete":
        table.pop(subject, None)
    else:
        found = {row: value for row, value in table.items() if value % 3 == subject[2]}
        table.update(dict.fromkeys(found, action[2]) if kind == "update" else {})
        return [*action[:-1], [list(each) for each in found.items()] if kind == "rp" else len(found)]
    return action


if __name__ == "__main__":
    for size in (3, 10, 30, 1000):
        history = groups_of_rows(int(sys.argv[1]) if sys.argv[1:] else 10_000, size)
        for level in ("strict-serializable", "serializable", "snapshot-isolation"):
            began = time.process_time()
            verdict = splitbrain.check(history, consistency=level)
            print(
                f"groups of {size:>6,}  {level:20}  {verdict.valid!s:8}{time.process_time() - began:5.1f} s"
            )
