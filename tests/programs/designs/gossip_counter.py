#!/usr/bin/env python3
"""A Maelstrom node for a grow-only counter, which gossips a count for each node and keeps its own on disk.

The twin overwrites its counts with a peer's, instead of taking the larger ones.
"""

import json
import os
import sys
import threading
import time
from pathlib import Path


class Good:
    def __init__(self):
        self.lock = threading.Lock()
        self.name = None
        self.peers = []
        self.counts = {}

    def send(self, dest, **body):
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def save(self):
        with open("count.new", "w") as file:
            file.write(str(self.counts[self.name]))
            file.flush()
            os.fsync(file.fileno())
        os.replace("count.new", "count")
        folder = os.open(".", os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)

    def merge(self, counts):
        for name, count in counts.items():
            self.counts[name] = max(count, self.counts.get(name, 0))

    def handle(self, src, body):
        result = {}
        if body["type"] == "init":
            self.name = body["node_id"]
            self.peers = [name for name in body["node_ids"] if name != self.name]
            self.counts[self.name] = int(Path("count").read_text()) if Path("count").exists() else 0
        elif self.name is None:
            return
        elif body["type"] == "gossip":
            self.merge(body["counts"])
            return
        elif body["type"] == "add":
            self.counts[self.name] += body["delta"]
            self.save()
        elif body["type"] == "read":
            result["value"] = sum(self.counts.values())
        self.send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **result)

    def gossip(self):
        while True:
            time.sleep(0.5)
            with self.lock:
                for peer in self.peers:
                    self.send(peer, type="gossip", counts=self.counts)

    def run(self):
        threading.Thread(target=self.gossip, daemon=True).start()
        for line in sys.stdin:
            message = json.loads(line)
            with self.lock:
                self.handle(message["src"], message["body"])


class Bad(Good):
    def merge(self, counts):
        self.counts.update(counts)


if __name__ == "__main__":
    Good().run()
