"""How each twin is started, called and judged. `shown_by` are the faults that show its bug."""

import json
import sys
from http.client import HTTPConnection
from pathlib import Path

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload

APP = ServerRole(2, port=8000, after="store")
POSTGRESQL = ServerRole(port=5432, user="postgres")


def posting(operation):
    def post(self, db, key):
        db.request("POST", f"/{operation}/{key}")
        return json.load(db.getresponse())  # the body of an error is no JSON

    return post


class Twin(Servers):
    nodes = {"app": APP, "store": POSTGRESQL}
    path = ("$PATH", "/usr/lib/postgresql/*/bin")
    settings = {"bug": False, "disguises": "none"}
    defaults = {"operation_timeout": 20}
    bill, create, draw, pay, ship, submit = map(posting, ("bill", "create", "draw", "pay", "ship", "submit"))

    def prepare(self, node):
        script = "initdb --no-sync -E UTF8 -U app . && echo host all all all trust > pg_hba.conf"
        return [["sh", "-c", script]] if node.port == POSTGRESQL.port else []

    def start(self, node):
        if node.role != "store":
            return [sys.executable, Path(__file__).with_name("node.py"), type(self).__name__, node.role]
        if node.port == POSTGRESQL.port:
            return ["postgres", "-D", ".", "-h", node.address, "-k", "", "-F"]
        return ["redis-server", "--protected-mode", "no", "--save", "", "--bind", node.address]

    def environment(self, node):
        peers = [other.address for other in node.cluster if other.role == node.role]
        return {
            "ADDRESS": node.address,
            "STORE": next(other.address for other in node.cluster if other.role == "store"),
            "FIRST_OF_SEVERAL": int(len(peers) > 1 and node.address == peers[0]),
            "BUG": int(self.settings["bug"]),
            "DISGUISES": self.settings["disguises"].replace("+", " ").replace("none", ""),
        }

    def connect(self, node, timeout):
        return HTTPConnection(node.address, node.port, timeout=timeout)


class Invoices(Twin):
    workloads = ("./twin_adapters.py:Billing",)
    checked_properties = ("./twin_adapters.py:Numbered",)
    shown_by = "hold-request"


class Payments(Twin):
    workloads = ("./twin_adapters.py:Paying",)
    checked_properties = ("./twin_adapters.py:PaidOnce",)
    shown_by = "lose-reply"


class Parcels(Twin):
    workloads = ("./twin_adapters.py:Shipping",)
    checked_properties = ("./twin_adapters.py:ShippedOnce",)
    shown_by = "hold-request"


class Tickets(Twin):
    nodes = {"app": APP, "store": ServerRole(port=6379)}
    workloads = ("./twin_adapters.py:Drawing",)
    checked_properties = ("./twin_adapters.py:Numbered",)
    shown_by = "hold-request"


class Stamps(Tickets):
    workloads = ("./twin_adapters.py:Stamping",)
    checked_properties = ("./twin_adapters.py:Distinct",)
    stamp = posting("stamp")


class Jobs(Twin):
    nodes = {
        "app": ServerRole(port=8000, after="store", tolerates=()),
        "worker": ServerRole(2, after="store"),
        "store": POSTGRESQL,
    }
    workloads = ("background-jobs",)
    shown_by = "kill"
    defaults = {**Twin.defaults, "workload_options": {"patience": 8}}


class InTurn(Workload):
    def generator(self, options, random):
        return gen.cycle([{"f": f, "key": f"order-{n}"} for n in range(500) for f in self.functions])


class Billing(InTurn):
    name = "billing"
    summary = "bill orders"
    functions = ("bill",)


class Paying(InTurn):
    name = "paying"
    summary = "pay orders"
    functions = ("pay",)


class Shipping(InTurn):
    name = "shipping"
    summary = "create, pay and ship orders"
    functions = ("create", "pay", "ship")


class Drawing(InTurn):
    name = "drawing"
    summary = "draw numbers"
    functions = ("draw",)


class Stamping(InTurn):
    name = "stamping"
    summary = "stamp orders"
    functions = ("stamp",)


class Distinct(Property):
    name = "distinct"
    summary = "no order has a number twice"
    method = "operations"

    def check(self, run):
        for op in run.operations:
            if op.status == "ok" and len(set(op.result)) < len(op.result):
                yield Broken("TWICE", f"{op.key} has a number twice.", ((op, "sees it"),))


class Numbered(Property):
    name = "numbered"
    summary = "no number is given twice"
    method = "operations"

    def check(self, run):
        first = {}
        for op in run.operations:
            if op.status == "ok" and first.setdefault(op.result, op) is not op:
                yield Broken(
                    "TWICE", "A number was given twice.", ((first[op.result], "gets it"), (op, "too"))
                )


class PaidOnce(Property):
    name = "paid-once"
    summary = "one request makes at most one payment"
    method = "operations"

    def check(self, run):
        for op in run.operations:
            if op.status == "ok" and op.result > 1:
                yield Broken("TWICE", f"One request paid {op.key} twice.", ((op, "pays"),))


class ShippedOnce(Property):
    name = "shipped-once"
    summary = "no order is shipped twice"
    method = "operations"

    def check(self, run):
        first = {}
        for op in run.operations:
            if op.status == "ok" and op.f == "ship" and op.result and first.setdefault(op.key, op) is not op:
                yield Broken("TWICE", f"{op.key} was shipped twice.", ((first[op.key], "ships"), (op, "too")))
