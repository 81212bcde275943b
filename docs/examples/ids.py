#!/usr/bin/env python3
"""A Maelstrom node that hands out IDs. Its threads share a counter without a lock, which is the bug."""

import json
import sys
import threading

issued = 0
output = threading.Lock()


def handle(request):
    global issued
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"]}
    number = issued + 1
    body["id"] = "-".join([request["dest"], str(number)])
    issued = number
    with output:
        print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)


for line in sys.stdin:
    threading.Thread(target=handle, args=[json.loads(line)]).start()
