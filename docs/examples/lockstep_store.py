#!/usr/bin/env python3
"""The smallest lockstep program: registers on one node, with a log. See docs/reference/formats.md."""

import json
import sys

for line in sys.stdin:
    event, effects = json.loads(line), []
    if event["event"] == "hello":
        print(json.dumps({"version": 1, "reusable": True}), flush=True)
        continue
    if event["event"] == "start":
        values = {record["key"]: record["value"] for record in event["records"]}
        written = None
    elif event["event"] == "message":
        request = event["body"]
        kind, key = request["type"], request["key"]
        answer = {"type": f"{kind}_ok", "value": values.get(key)}
        if kind not in ("read", "write", "cas"):
            answer = {"type": "error", "code": 10}
        elif kind == "cas" and values.get(key) != request["from"]:
            answer = {"type": "error", "code": 22}
        elif kind != "read":
            values[key] = request["to" if kind == "cas" else "value"]
            written = (written or 0) + 1
            record = {"type": "set", "key": key, "value": values[key]}
            effects.append({"effect": "persist", "id": written, "record": record})
        reply = {"dest": event["src"], "msg_id": request["msg_id"], "body": answer, "after": written}
        effects.append({"effect": "reply", **reply})
    print(json.dumps({"step": event["step"], "effects": effects}), flush=True)
