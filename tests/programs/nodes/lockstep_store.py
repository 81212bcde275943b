#!/usr/bin/env python3
"""Registers in a lockstep program. It logs each request, and answers when that record is synced."""

import json
import sys


def apply(values, request):
    kind = request["type"]
    key = str(request["key"])
    if kind == "cas" and values.get(key) != request["from"]:
        return {"type": "error", "code": 22}
    if kind != "read":
        values[key] = request["to" if kind == "cas" else "value"]
    return {"type": f"{kind}_ok", "value": values.get(key)}


def main(*, waits):
    for line in sys.stdin:
        event = json.loads(line)
        effects = []
        if event["event"] == "hello":
            print(json.dumps({"version": 1, "reusable": True}), flush=True)
            continue
        if event["event"] == "start":
            values = {}
            written = 0
            for record in event["records"]:
                apply(values, record["request"])
        elif event["event"] == "message":
            request = event["body"]
            written += 1
            answer = {"dest": event["src"], "msg_id": request["msg_id"], "body": apply(values, request)}
            effects.append({"effect": "persist", "id": written, "record": {"type": "op", "request": request}})
            effects.append({"effect": "reply", "after": written if waits else None, **answer})
        print(json.dumps({"step": event["step"], "effects": effects}), flush=True)


if __name__ == "__main__":
    main(waits=True)
