import json
import sys
from http.client import HTTPConnection
from pathlib import Path

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload

SITE = Path(__file__).with_name("rest_site.py")


class Rotation(Servers):
    nodes = {
        "app": ServerRole(2, port=8000, after="migrate"),
        "migrate": ServerRole(once=True, after="db"),
        "db": ServerRole(port=5432, user="postgres"),
    }
    path = ("/usr/lib/postgresql/*/bin",)
    workloads = ("./rotation_adapter.py:Refreshing",)
    checked_properties = ("./rotation_adapter.py:UsedOnce",)
    tokens = {}

    @staticmethod
    def serves(up):
        return up.members.all

    def prepare(self, node):
        script = "initdb --no-sync -E UTF8 -U app . && echo host all all all trust > pg_hba.conf"
        return [["sh", "-c", script]] if node.role == "db" else []

    def start(self, node):
        if node.role == "db":
            return ["postgres", "-D", ".", "-h", node.address, "-k", "", "-F"]
        if node.role == "migrate":
            return [sys.executable, SITE]
        options = ["--preload", "--threads=4", f"--bind={node.address}:8000", "--pythonpath", SITE.parent]
        return [sys.executable, "-m", "gunicorn", *options, SITE.stem]

    def environment(self, node):
        return {"DB": node.cluster[-1].address}

    def connect(self, node, timeout):
        return HTTPConnection(node.address, node.port, timeout=timeout)

    def post(self, db, path, **body):
        db.request(
            "POST", path, json.dumps(body), {"Content-Type": "application/json", "Connection": "close"}
        )
        return json.load(db.getresponse())  # the page of a status 500 is no JSON

    def login(self, db, key):
        self.tokens.setdefault(key, self.post(db, "/token/", username="ann", password="test")["refresh"])
        return True

    def refresh(self, db, key):
        return "access" in self.post(db, "/refresh/", refresh=self.tokens.get(key, "none"))


class Refreshing(Workload):
    name, summary, functions = "refreshing", "log in, and use the refresh token twice", ("login", "refresh")

    def generator(self, options, random):
        calls = ("login", "refresh", "refresh")
        return gen.cycle([{"f": f, "key": f"session-{n}"} for n in range(100) for f in calls])


class UsedOnce(Property):
    name, summary, method = "used-once", "no refresh token is accepted twice", "operations"

    def check(self, run):
        first = {}
        for op in run.operations:
            if (
                op.f == "refresh"
                and op.status == "ok"
                and op.result
                and first.setdefault(op.key, op) is not op
            ):
                cited = ((first[op.key], "uses it"), (op, "uses it again"))
                yield Broken("TWICE", f"The token of {op.key} was accepted twice.", cited)
