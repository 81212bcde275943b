#!/usr/bin/env python3
"""Maelstrom unique-ids: the node's name, the number of its start, and a counter."""

import itertools
import json
import os
import sys
from pathlib import Path


def count_start():
    file = Path("starts")
    starts = int(file.read_text()) + 1 if file.exists() else 1
    with Path("starts.new").open("w") as draft:
        draft.write(str(starts))
        draft.flush()
        os.fsync(draft.fileno())
    Path("starts.new").replace(file)
    os.fsync(os.open(".", os.O_RDONLY))
    return starts


def main(start):
    counter = itertools.count()
    for line in sys.stdin:
        message = json.loads(line)
        body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
        if body["type"] == "generate_ok":
            body["id"] = f"{message['dest']}-{start}-{next(counter)}"
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)


if __name__ == "__main__":
    main(count_start())
