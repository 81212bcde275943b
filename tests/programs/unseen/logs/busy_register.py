"""Prints the history of a correct register that begins at 0: busy_register.py SEED OPERATIONS [stale]

Fifty clients use thirty values, and one change in ten times out. With `stale`, one read returns a 99.
"""

import json
import random
import sys

CLIENTS, VALUES = 50, 30
draw = random.Random(int(sys.argv[1]))
count = int(sys.argv[2])
value = begun = 0
running = {}
processes = list(range(CLIENTS))


def log(client, type_, call, **more):
    print(
        json.dumps(
            {"process": processes[client], "type": type_, "f": call["f"], "value": call["value"], **more}
        )
    )


def read_alone(result):
    log(0, "invoke", {"f": "read", "value": None})
    log(0, "ok", {"f": "read", "value": result})


read_alone(0)
while begun < count or running:
    client = draw.randrange(CLIENTS)
    call = running.get(client)
    if call is None and begun < count:
        begun += 1
        f = draw.choice(("read", "write", "cas"))
        new = draw.randint(1, VALUES)
        running[client] = {
            "f": f,
            "value": {"read": None, "write": new, "cas": [draw.randint(1, VALUES), new]}[f],
        }
        log(client, "invoke", running[client])
    elif call is not None and "outcome" not in call:  # the operation takes effect now
        call["outcome"] = "fail" if call["f"] == "cas" and call["value"][0] != value else "ok"
        if call["f"] == "read":
            call["value"] = value
        elif call["outcome"] == "ok":
            value = call["value"] if call["f"] == "write" else call["value"][1]
    elif call is not None:
        timed_out = call["f"] != "read" and draw.random() < 0.1
        log(client, "info" if timed_out else call["outcome"], running.pop(client))
        processes[client] += CLIENTS * timed_out
if sys.argv[3:]:
    read_alone(99)
