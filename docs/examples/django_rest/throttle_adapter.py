import json
import sys
from collections import defaultdict
from http.client import HTTPConnection
from pathlib import Path

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload

SITE, LIMIT = Path(__file__).with_name("rest_site.py"), 3


class Throttle(Servers):
    nodes = {"app": ServerRole(2, port=8000, after="redis"), "redis": ServerRole(port=6379)}
    workloads = ("./throttle_adapter.py:Posting",)
    checked_properties = ("./throttle_adapter.py:WithinLimit",)

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        if node.role == "redis":
            return ["redis-server", "--protected-mode", "no", "--bind", node.address]
        options = ["--preload", "--threads=4", f"--bind={node.address}:8000", "--pythonpath", SITE.parent]
        return [sys.executable, "-m", "gunicorn", *options, SITE.stem]

    def environment(self, node):
        return {"REDIS": f"redis://{node.cluster[-1].address}"}

    def connect(self, node, timeout):
        return HTTPConnection(node.address, node.port, timeout=timeout)

    def post(self, db, key):
        db.request("POST", f"/post/{key}", headers={"Connection": "close"})
        return json.load(db.getresponse()) is True  # the page of a status 500 is no JSON


class Posting(Workload):
    name, summary, functions = "posting", "each caller posts six times", ("post",)

    def generator(self, options, random):
        return gen.cycle([{"f": "post", "key": f"caller-{n}"} for n in range(500) for _ in range(6)])


class WithinLimit(Property):
    name, summary, method = "within-limit", "no caller is admitted more than three times", "operations"

    def check(self, run):
        admitted = defaultdict(list)
        for op in run.operations:
            if op.status == "ok" and op.result:
                admitted[op.key].append((op, "is admitted"))
        for key, cited in admitted.items():
            if len(cited) > LIMIT:
                yield Broken("OVER", f"{key} was admitted {len(cited)} times.", tuple(cited))
