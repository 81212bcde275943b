"""Bank transfers in one PostgreSQL server. The twin commits the debit and the credit separately."""

import psycopg

from splitbrain.servers import Servers

TABLE = "CREATE TABLE IF NOT EXISTS accounts (bank text, name text, balance bigint, PRIMARY KEY (bank, name))"
ADD = """
INSERT INTO accounts VALUES (%s, %s, %s)
ON CONFLICT (bank, name) DO UPDATE SET balance = accounts.balance + excluded.balance
"""


class Good(Servers):
    nodes = 1
    port = 5432
    user = "postgres"
    path = ("/usr/lib/postgresql/*/bin",)
    workloads = ("bank",)
    tolerates = ("kill", "pause")

    def prepare(self, node):
        return [["sh", "-c", "initdb --no-sync -U app . && echo host all all all trust > pg_hba.conf"]]

    def start(self, node):
        return ["postgres", "-D", ".", "-h", node.address, "-k", ""]

    def connect(self, node, timeout):
        url = f"postgresql://app@{node.address}:{node.port}/postgres"
        return psycopg.connect(url, autocommit=True, connect_timeout=2)

    def form(self, dbs):
        dbs[0].execute(TABLE)

    def ready(self, db):
        db.execute("SELECT 1")

    def book(self, db, key, move):
        for name, change in sorted([(move["from"], -move["amount"]), (move["to"], move["amount"])]):
            db.execute(ADD, [key, name, change])

    def transfer(self, db, key, move):
        with db.transaction():
            self.book(db, key, move)

    def read(self, db, key, accounts):
        rows = db.execute("SELECT name, balance FROM accounts WHERE bank = %s", [key]).fetchall()
        balances = dict(rows)
        return {name: balances.get(name, 0) for name in accounts}


class Bad(Good):
    def transfer(self, db, key, move):
        self.book(db, key, move)
