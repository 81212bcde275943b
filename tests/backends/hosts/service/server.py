"""Registers in memory. It reads its port from a file beside it."""

import json
import socketserver
from pathlib import Path

values = {}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        asked = json.loads(self.rfile.readline())
        if asked["type"] == "write":
            values[asked["key"]] = asked["value"]
        self.wfile.write(json.dumps({"value": values.get(asked["key"])}).encode())


port = int(Path(__file__).with_name("port.txt").read_text())
socketserver.TCPServer.allow_reuse_address = True
socketserver.TCPServer(("", port), Handler).serve_forever()
