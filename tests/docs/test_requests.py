"""The requests and replies of the catalog are those that nodes, services and adapters get in real runs."""

import ast
import json
import re
import sys
from pathlib import Path

import pytest

import splitbrain
from docs.generate import requests
from splitbrain.plugins import registry
from splitbrain.runner.prepare import prepare
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.options import RunOptions
from splitbrain.systems import Node, Requests, Role, Service, System

PAGE = Path(__file__).parents[2] / "docs/reference/catalog/workloads.md"
WORKLOADS = [
    name
    for name in registry.names("workloads")
    if requests.has_examples(registry.find("workloads", name).value)
]


def section(workload):
    return PAGE.read_text(encoding="utf-8").partition(f"\n## {workload}\n")[2].partition("\n## ")[0]


def documented(workload, who):
    """Return the examples on the page, each as what `who` gets and what it answers."""
    rows = re.findall(r"(?m)^\| ([a-z, ]+) \| `(.+)` \| (.+) \|$", section(workload))
    return [(gets, answers.strip("`")) for whom, gets, answers in rows if who in whom.split(", ")]


def form(request):
    """Return a request's type and fields, with the kind of each that is a list or a dictionary."""
    kinds = {name: type(value) if isinstance(value, list | dict) else None for name, value in request.items()}
    return request["type"], kinds


@pytest.mark.slow
@pytest.mark.parametrize("who", ["node", "service"])
@pytest.mark.parametrize("workload", WORKLOADS)
def test_a_simulated_run_sends_the_documented_requests_and_records_the_documented_answers(workload, who):
    examples = [(json.loads(gets), answers) for gets, answers in documented(workload, who)]
    answers = {request["type"]: json.loads(text) if text[0] == "{" else {} for request, text in examples}
    received = []

    def answer(operation):
        received.append(operation)
        return answers[operation["type"]]

    class AsNode(Node):
        def serve_any(self, request, operation):
            self.answer(request, **answer(operation))

    class AsService(Service):
        def main(self): ...

        def handle(self, operation):
            return answer(operation)

    attributes = {"name": "recorder", "summary": "answers as the catalog does", "workloads": (workload,)}
    attributes["roles"] = {"server": Role(AsNode if who == "node" else AsService, 1)}
    if who == "node" and "client = Requests()" in section(workload):
        attributes["client"] = Requests()
    if "has no model" in section(workload):
        attributes["checked_properties"] = ("exactly-once",)  # any will do, since the run is not judged
    with registry.lending({("systems", "recorder"): type("Recorder", (System,), attributes)}):
        run = prepare(RunOptions("recorder", on="sim", faults=(), time_limit=2, rate=30, seed=1))
    lines = simulate(run.spec, run.resolved).lines
    forms = [form(request) for request, _ in examples]
    assert received
    assert [request for request in received if form(request) not in forms] == []
    assert [line for line in lines if line["type"] in ("fail", "info")] == []
    results = [line["value"] for line in lines if line["type"] == "ok"]
    asked = {request["type"] for request in received}
    assert all(answers[kind]["value"] in results for kind in asked if answers[kind])


ADAPTER = """
import json
from splitbrain.servers import Servers

class Recorder(Servers):
    name = "recorder"
    summary = "answers as the catalog does"
    nodes = 1
    port = 7070
    workloads = ({workload!r},)

    def start(self, node):
        return [{python!r}, "-m", "http.server", "--bind", node.address, str(node.port)]

    def connect(self, node, timeout):
        return None

    def ready(self, db):
        return True

def recording(name, result):
    def method(self, db, *arguments):
        # In one write, since several clients print at once.
        print(json.dumps([name, *arguments]) + "\\n", end="", flush=True)
        return result
    return method

for name, result in {results!r}.items():
    setattr(Recorder, name, recording(name, result))
"""


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.parametrize("workload", ["kv", "bank", "plain-bank", "list-append", "queue"])
def test_a_real_run_makes_the_documented_calls_of_an_adapter(workload, tmp_path):
    calls = [(ast.parse(call).body[0].value, returned) for call, returned in documented(workload, "adapter")]
    results = {call.func.id: ast.literal_eval(returned) for call, returned in calls}
    results |= dict.fromkeys(results.keys() & {"final_dequeue"})  # or the queue would never be empty
    text = ADAPTER.format(workload=workload, python=sys.executable, results=results)
    (tmp_path / "recorder.py").write_text(text)
    system = f"{tmp_path / 'recorder.py'}:Recorder"
    verdict = splitbrain.run(system, on="local", faults=[], time_limit=1, rate=40, seed=1, store=tmp_path)
    printed = re.findall(r'(?m)\["\w+".*\]$', Path(verdict.run, "nodes/clients.log").read_text())

    def form_of_call(name, *arguments):
        return name, *(type(each) if isinstance(each, list | dict) else None for each in arguments)

    expected = {form_of_call(call.func.id, *map(ast.literal_eval, call.args[1:])) for call, _ in calls}
    assert {form_of_call(*json.loads(line)) for line in printed} == expected
