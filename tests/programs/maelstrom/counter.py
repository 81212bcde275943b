#!/usr/bin/env python3
"""Maelstrom g-counter: each node counts its own adds, and gossips all counts."""

import asyncio
import json
import sys

counts = {}
peers = []
node = {}


def send(dest, **body):
    print(json.dumps({"src": node["id"], "dest": dest, "body": body}), flush=True)


async def gossip():
    while True:
        await asyncio.sleep(0.5)
        for peer in peers:
            send(peer, type="counts", counts=counts)


async def main(merge):
    node["gossip"] = asyncio.create_task(gossip())
    loop = asyncio.get_running_loop()
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        message = json.loads(line)
        body = message["body"]
        result = {}
        if body["type"] == "init":
            me = node["id"] = body["node_id"]
            peers.extend(name for name in body["node_ids"] if name != me)
        elif body["type"] == "add":
            counts[me] = counts.get(me, 0) + body["delta"]
        elif body["type"] == "read":
            result = {"value": sum(counts.values())}
        elif body["type"] == "counts":
            for name, count in body["counts"].items():
                counts[name] = merge(counts.get(name, 0), count)
        if "msg_id" in body:
            send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **result)


if __name__ == "__main__":
    asyncio.run(main(merge=max))
