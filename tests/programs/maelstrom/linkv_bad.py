#!/usr/bin/env python3
"""Maelstrom lin-kv: the first node holds the data, and the others forward to it."""

import json
import sys

LOCAL_READS = True
data = {}
pending = {}
number = 0
me = None
first = None


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def apply(body):
    key = body["key"]
    if body["type"] == "write":
        data[key] = body["value"]
        return {"type": "write_ok"}
    if key not in data:
        return {"type": "error", "code": 20}
    if body["type"] == "read":
        return {"type": "read_ok", "value": data[key]}
    if data[key] != body["from"]:
        return {"type": "error", "code": 22}
    data[key] = body["to"]
    return {"type": "cas_ok"}


for line in sys.stdin:
    message = json.loads(line)
    body, src = message["body"], message["src"]
    if body["type"] == "init":
        me = body["node_id"]
        first = min(body["node_ids"])
        send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif "in_reply_to" in body:
        if asked := pending.pop(body["in_reply_to"], None):
            if body["type"] == "read_ok":
                data[asked[2]] = body["value"]
            send(asked[0], {**body, "in_reply_to": asked[1]})
    elif me == first or (LOCAL_READS and body["type"] == "read" and body["key"] in data):
        send(src, {**apply(body), "in_reply_to": body["msg_id"]})
    else:
        number += 1
        pending[number] = src, body["msg_id"], body["key"]
        send(first, {**body, "msg_id": number})
