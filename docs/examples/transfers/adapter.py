import json
import sys
import uuid
from http.client import HTTPConnection
from pathlib import Path

from splitbrain.servers import ServerRole, Servers


class Transfers(Servers):
    nodes = {"app": ServerRole(2, port=8000, after="db"), "db": ServerRole(port=5432, user="postgres")}
    path, workloads, settings = ("/usr/lib/postgresql/*/bin",), ("bank",), {"broken": False}
    defaults = {"rate": 40, "concurrency": 4}

    @staticmethod
    def serves(up):
        return up.members.all

    def prepare(self, node):
        trust = "initdb --no-sync -U app . && echo host all all all trust > pg_hba.conf"
        return [["sh", "-c", trust]] if node.role == "db" else []

    def start(self, node):
        postgres = ["postgres", "-D", ".", "-h", node.address, "-k", ""]
        return postgres if node.role == "db" else [sys.executable, Path(__file__).with_name("service.py")]

    def environment(self, node):
        url = f"postgresql://app@{node.cluster[-1].address}/postgres"
        return {"ADDRESS": node.address, "DATABASE_URL": url, "BROKEN": int(self.settings["broken"])}

    def connect(self, node, timeout):
        return HTTPConnection(node.address, node.port, timeout=timeout)

    def transfer(self, db, key, move):
        db.request("POST", "/transfer", json.dumps([key, uuid.uuid4().hex, move]).encode())
        json.load(db.getresponse())

    def read(self, db, key, accounts):
        db.request("POST", "/read", json.dumps([key]).encode())
        return dict.fromkeys(accounts, 0) | json.load(db.getresponse())
