"""Registers in SQLite behind a threaded HTTP server. The twin's compare-and-set is not one transaction."""

import json
import sqlite3
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from splitbrain.systems import PRECONDITION_FAILED, Service

PORT = 8000


def connect():
    return closing(sqlite3.connect("registers.db", isolation_level=None, timeout=5))


def read(db, key):
    rows = db.execute("SELECT value FROM registers WHERE key = ?", [key]).fetchall()
    return rows[0][0] if rows else None


def write(db, key, value):
    db.execute("INSERT OR REPLACE INTO registers VALUES (?, ?)", [key, value])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        operation = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with connect() as db:
            body = json.dumps(self.execute(db, operation)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def execute(self, db, operation):
        key = operation["key"]
        if operation["type"] == "read":
            return {"value": read(db, key)}
        if operation["type"] == "write":
            write(db, key, operation["value"])
        elif not self.swap(db, key, operation["from"], operation["to"]):
            return {"type": "error", "code": PRECONDITION_FAILED}
        return {}

    def swap(self, db, key, old, new):
        update = "UPDATE registers SET value = ? WHERE key = ? AND value = ?"
        return db.execute(update, [new, key, old]).rowcount == 1


class RacyHandler(Handler):
    def swap(self, db, key, old, new):
        if read(db, key) != old:
            return False
        write(db, key, new)
        return True


class Good(Service):
    nodes = 1
    workloads = ("register",)
    tolerates = ("kill", "pause", "power-cut")
    handler = Handler

    def main(self):
        with connect() as db:
            db.execute("PRAGMA journal_mode = WAL")
            db.execute("CREATE TABLE IF NOT EXISTS registers (key TEXT PRIMARY KEY, value INTEGER)")
        ThreadingHTTPServer(("", PORT), self.handler).serve_forever()

    def request(self, operation):
        with closing(HTTPConnection(self.host, PORT, timeout=2)) as connection:
            connection.request("POST", "/", json.dumps(operation))
            return json.load(connection.getresponse())


class Bad(Good):
    handler = RacyHandler
