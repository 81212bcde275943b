"""Accounts in SQLite, over HTTP: bankserver.py ADDRESS FOLDER [lazy]."""

import json
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

address, folder, *flags = sys.argv[1:]
db = sqlite3.connect(Path(folder, "bank.db"))
db.execute("pragma synchronous = off")
db.execute("create table if not exists accounts (bank, name, balance, primary key (bank, name))")


def add(bank, name, amount):
    db.execute(
        "insert into accounts values (?, ?, ?) on conflict do update set balance = balance + ?",
        (bank, name, amount, amount),
    )


def transfer(bank, move):
    add(bank, move["from"], -move["amount"])
    add(bank, move["to"], move["amount"])
    if "lazy" not in flags:
        db.commit()


def balance(bank, name):
    row = db.execute("select balance from accounts where bank = ? and name = ?", (bank, name)).fetchone()
    return row[0] if row else 0


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        result = {"/transfer": transfer, "/balance": balance}[self.path](*arguments)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())


HTTPServer.request_queue_size = 64
HTTPServer((address, 7000), Handler).serve_forever()
