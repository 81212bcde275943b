"""Registers in files, over HTTP: fileserver.py ADDRESS PORT FOLDER rename|nothing."""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

address, port, folder, saving = sys.argv[1:]
values = {file.name: file.read_text() for file in Path(folder).iterdir()}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        key = self.path[1:]
        self.answer(200 if key in values else 404, values.get(key, ""))

    def do_PUT(self):
        key, _, value = self.path[1:].partition("?")
        if saving == "rename":
            draft = Path(folder, "draft")
            draft.write_text(value)
            draft.replace(Path(folder, key))
        values[key] = value
        self.answer(200, "done")

    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


HTTPServer.request_queue_size = 64
HTTPServer((address, int(port)), Handler).serve_forever()
