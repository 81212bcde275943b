#!/usr/bin/env python3
"""Maelstrom broadcast: gossip what a neighbour has not acknowledged, five times a second."""

import json
import sys
import threading
import time

RETRY = True
seen = set()
owed = {}
lock = threading.Lock()
me = None


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def gossip():
    while True:
        time.sleep(0.2)
        with lock:
            for peer, messages in owed.items():
                if messages:
                    send(peer, type="gossip", messages=sorted(messages))
                    if not RETRY:
                        messages.clear()


def learn(messages, source):
    for message in messages:
        if message not in seen:
            seen.add(message)
            for peer in owed:
                if peer != source:
                    owed[peer].add(message)


threading.Thread(target=gossip, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    src = message["src"]
    me = message["dest"]
    kind = body["type"]
    result = {}
    with lock:
        if kind == "topology":
            owed = {peer: set() for peer in body["topology"][me]}
        elif kind == "broadcast":
            learn([body["message"]], src)
        elif kind == "read":
            result = {"messages": sorted(seen)}
        elif kind == "gossip":
            learn(body["messages"], src)
            send(src, type="heard", messages=body["messages"])
        elif kind == "heard":
            owed[src] -= set(body["messages"])
        if "msg_id" in body:
            send(src, type=kind + "_ok", in_reply_to=body["msg_id"], **result)
