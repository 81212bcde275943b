"""All that a sweep of service.py needs."""

import json
import sys
from http.client import HTTPConnection
from pathlib import Path

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload


class Coupons(Servers):
    """How to start the service and its database, and how to call it."""

    nodes = {
        "app": ServerRole(2, port=8000, after="db"),  # clients use the first role
        "db": ServerRole(port=5432, user="postgres"),
    }
    path = ("/usr/lib/postgresql/*/bin",)
    workloads = ("./coupons.py:Redeeming",)
    checked_properties = ("./coupons.py:RedeemedOnce",)
    settings = {"fixed": False}

    @staticmethod
    def serves(up):
        return up.members.all

    def prepare(self, node):
        if node.role == "db":
            return [["sh", "-c", "initdb --no-sync -U app . && echo host all all all trust > pg_hba.conf"]]
        return []

    def start(self, node):
        if node.role == "db":
            return ["postgres", "-D", ".", "-h", node.address, "-k", ""]
        return [sys.executable, Path(__file__).with_name("service.py")]

    def environment(self, node):
        db = next(other for other in node.cluster if other.role == "db")
        url = f"postgresql://app@{db.address}/postgres"
        return {"ADDRESS": node.address, "DATABASE_URL": url, "FIXED": int(self.settings["fixed"])}

    def connect(self, node, timeout):
        return HTTPConnection(node.address, node.port, timeout=timeout)

    def redeem(self, db, code):
        db.request("POST", f"/redeem/{code}")
        return json.load(db.getresponse())


class Redeeming(Workload):
    """Which operations there are, and what their keys look like."""

    name, summary = "redeeming", "redeem a few coupons again and again"
    functions = ("redeem",)

    def generator(self, options, random):
        return gen.cycle([{"f": "redeem", "key": f"coupon-{number}"} for number in range(100)])


class RedeemedOnce(Property):
    """What must never happen."""

    name, summary, method = "redeemed-once", "no coupon is redeemed twice", "operations"

    def check(self, run):
        first = {}
        for op in run.operations:
            if op.status == "ok" and op.result:
                if op.key in first:
                    cited = ((first[op.key], "redeems it"), (op, "again"))
                    yield Broken("TWICE", f"{op.key} was redeemed twice.", cited)
                first[op.key] = op
