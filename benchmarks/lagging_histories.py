"""Histories of a store whose reads lag."""

from __future__ import annotations

import random
from bisect import bisect_right
from typing import Any

SECOND = 10**9
STEP = SECOND // 100
KEYS, CLIENTS, SHARE_OF_WRITES = "abcde", 10, 0.3
LONG_AGO = -SECOND * 10**6
NEVER_WRITTEN = 10**7


def lagging(
    count: int, lag: float, *, seed: int = 1, flaw: str = "", values: int = 0, model: str = "register"
) -> list[dict[str, Any]]:
    """Return the lines of `count` operations, whose reads lag by up to `lag` seconds.

    With the flaw "lost", one acknowledged write has no effect, and its key is then only read. With
    "invented", one read returns a value that nobody wrote. Writes draw from so many `values`, or else
    are unique. A counter adds where a register writes.
    """
    draw = random.Random(seed)
    is_counter = model == "counter"
    versions: dict[str, tuple[list[int], list[Any]]] = {
        key: ([LONG_AGO], [0 if is_counter else None]) for key in KEYS
    }
    lines = []
    frozen = None
    for number in range(count):
        at = STEP * (number + 2)
        key = draw.choice(KEYS)
        times, held = versions[key]
        flawed = flaw if number == count // 2 else ""
        f = "read"
        sent: int | None = None
        if flawed == "lost" or (key != frozen and not flawed and draw.random() < SHARE_OF_WRITES):
            f, sent = ("add", 1) if is_counter else ("write", draw.randrange(values) if values else number)
            got = sent
            if flawed:
                frozen = key
            else:
                times.append(at)
                held.append(held[-1] + 1 if is_counter else sent)
        elif flawed:
            got = NEVER_WRITTEN
        else:
            seen_at = at - draw.randint(0, round(lag * SECOND))
            got = held[bisect_right(times, seen_at) - 1]
        common = {"process": number % CLIENTS, "f": f, "key": key}
        lines.append({"time": at - draw.randint(1, STEP), "type": "invoke", "value": sent, **common})
        lines.append({"time": at + draw.randint(1, STEP), "type": "ok", "value": got, **common})
    return sorted(lines, key=lambda line: line["time"])
