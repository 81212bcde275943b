"""A service that moves money between accounts in PostgreSQL. Each transfer has an idempotency key.

With BROKEN=1 it checks the key only once, before its retries. That is wrong if a commit succeeds and its
reply is lost.
"""

import json
import os
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg

BROKEN = os.environ.get("BROKEN") == "1"
SCHEMA = """
    SELECT pg_advisory_xact_lock(1);
    CREATE TABLE IF NOT EXISTS done (key text PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS account (bank text, name text, balance bigint, PRIMARY KEY (bank, name))
"""
ADD = """
    INSERT INTO account VALUES (%s, %s, %s)
    ON CONFLICT (bank, name) DO UPDATE SET balance = account.balance + excluded.balance
"""
local = threading.local()


def retrying(action):
    for _ in range(100):
        try:
            if not hasattr(local, "db") or local.db.closed:
                local.db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, connect_timeout=2)
            return action(local.db)
        except psycopg.OperationalError:
            time.sleep(0.05)
    raise TimeoutError


def transfer(bank, key, move):
    def apply(db):
        with db.transaction():
            is_new = db.execute("INSERT INTO done VALUES (%s) ON CONFLICT DO NOTHING", [key]).rowcount
            if is_new or BROKEN:
                for name, amount in sorted([(move["from"], -move["amount"]), (move["to"], move["amount"])]):
                    db.execute(ADD, [bank, name, amount])

    if not retrying(lambda db: db.execute("SELECT FROM done WHERE key = %s", [key]).rowcount):
        retrying(apply)


def read(bank):
    query = "SELECT name, balance FROM account WHERE bank = %s"
    return dict(retrying(lambda db: db.execute(query, [bank]).fetchall()))


class Handler(BaseHTTPRequestHandler):
    """Takes the arguments of `transfer` or `read` as JSON."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1  # send a response in one piece

    def do_POST(self):
        arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        function = transfer if self.path == "/transfer" else read
        body = json.dumps(function(*arguments)).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


retrying(lambda db: db.execute(SCHEMA))
ThreadingHTTPServer((os.environ["ADDRESS"], 8000), Handler).serve_forever()
