"""A history of list-append in which a primary that was cut off loses the appends that it acknowledged."""

import json
from copy import deepcopy
from random import Random

MILLISECOND = 10**6
KEYS = ("x", "y", "z")
CUT, FAILOVER, HEALED, END = 20, 28, 40, 70
"""The steps, of 100 ms each, at which n1 is cut off, n2 takes over, the cut ends, and the history ends."""


def write_history(path, seed=1):
    random = Random(seed)
    lists = {key: [] for key in KEYS}
    lines = []
    for step in range(END):
        time = step * 100 * MILLISECOND
        if step in (CUT, HEALED):
            f = "start-partition" if step == CUT else "stop-partition"
            cut = ["isolated", {"n1": ["n2", "n3"], "n2": ["n1"], "n3": ["n1"]}] if step == CUT else "healed"
            lines += [
                {"process": "nemesis", "type": "info", "f": f, "value": value, "time": time + delay}
                for delay, value in enumerate((None, cut))
            ]
        if step == CUT:
            replicated = deepcopy(lists)
        if step == FAILOVER:
            lists = replicated
        appended, read = random.sample(KEYS, 2)
        lists[appended].append(step)
        line = {"process": step % 5, "f": "txn", "node": "n1" if step < FAILOVER else "n2"}
        for kind, seen, delay in (("invoke", None, 10), ("ok", list(lists[read]), 30)):
            steps = [["append", appended, step], ["r", read, seen]]
            lines.append({**line, "type": kind, "value": steps, "time": time + delay * MILLISECOND})
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return path
