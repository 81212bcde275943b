"""Each workload's requests and replies, as a node, a `Service` and an adapter get them.

The examples are operations of a simulated run against a small correct store of the tests. The clients' own
code then turns each into a request, and an adapter's session into the call of a method.
"""

from __future__ import annotations

import json
from functools import cache
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.backends.capabilities import MAELSTROM, can
from splitbrain.plugins import registry
from splitbrain.runner.prepare import prepare
from splitbrain.servers import Servers
from splitbrain.servers.sessions import IGNORE_WRITE_RESULTS, WRITES, Session
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.options import RunOptions
from splitbrain.systems import KeyValueRequests, Requests
from splitbrain.systems.key_value import REQUESTS
from splitbrain.systems.service.system import ServiceRequests
from tests.workloads.reach.cases import CORRECT

from .markdown import code, paragraph, table

if TYPE_CHECKING:
    from collections.abc import Iterator

INTRODUCTION = (
    "## Requests and replies",
    paragraph(
        """Each section below ends with an example of each request, and of a right answer. A node gets the
        request in `serve_any`, or its fields as the arguments of a method such as `serve_transfer`. It gives
        the answer's fields to `answer`, as in `self.answer(request, value=5)`. A `Service` gets the request
        in `request` or `handle`, and returns the answer. For an adapter, the example is the call of its
        method."""
    ),
    paragraph(
        """A `Service` can return `{"type": "error", "code": 14}` to say that an operation had no effect, and
        a node can call `refuse` with that code. If a `cas` finds another value, the code is 22, and an
        adapter returns `False`. A read of a key that has no value, or a `dequeue` of an empty queue, is
        answered with `{"value": null}`."""
    ),
)
FOR_MAELSTROM = (
    "It is for programs that speak [Maelstrom's protocol](../../maelstrom.md). The usual clients of a `Node` "
    "don't send that protocol, so give a node one of the other workloads."
)
OF_COMPOSE_PROJECTS = "splitbrain.servers.compose."
SECONDS = 5
RATE = 30
SEEDS = range(1, 20)
SHOWN_ELEMENTS = 4
STREAMED = {"watch": "yields each change", "poll": ""}
"""The operations that an adapter serves with one generator, and what its method does instead of returning."""


class Example(NamedTuple):
    """An operation that has succeeded, with its result."""

    f: str
    key: Any
    value: Any
    result: Any

    @property
    def answer(self) -> dict[str, Any]:
        """The fields of a node's answer. An operation whose result is its own value needs none."""
        return {} if self.result == self.value else {"value": self.result}


def has_examples(workload: Any) -> bool:
    """Return whether a workload sends its operations through the system's own client."""
    return not (can(workload, MAELSTROM) or workload.__module__.startswith(OF_COMPOSE_PROJECTS))


def client_of_nodes(workload: Any) -> Requests:
    """Return the usual client if it has all operations of a workload, and else the general one."""
    is_key_value = REQUESTS.keys() >= {*workload.functions, *workload.other_functions}
    return KeyValueRequests() if is_key_value else Requests()


@cache
def examples(name: str) -> list[Example]:
    """Return an example of each operation of a workload: a short one, whose result shows something.

    An operation that is sent both with and without a value gets two.
    """
    workload = registry.find("workloads", name).value
    functions = (*workload.functions, *workload.other_functions)
    done: list[Example] = []
    for seed in SEEDS:
        done += _successes(name, seed)
        if {each.f for each in done} >= {*functions}:
            groups = [
                [each for each in done if each.f == f and (each.value is not None) == has_value]
                for f in functions
                for has_value in (False, True)
            ]
            return [min(group, key=_dullness) for group in groups if group]
    raise ValueError(f"Some operation of the workload {name} has never succeeded, so it has no example.")


def _successes(name: str, seed: int) -> Iterator[Example]:
    store = next(case.system for case in CORRECT if case.workload == name)
    rate = 10 * RATE if name == "watch" else RATE  # most of its operations are polls
    options = RunOptions("store", on="sim", workload=name, time_limit=SECONDS, rate=rate, seed=seed)
    with registry.lending({("systems", "store"): store}):
        run = prepare(options)
    usual_values = replace(run.spec, mix=replace(run.spec.mix, takes=()))
    values = {}
    for line in simulate(usual_values, run.resolved).lines:
        if line["type"] == "invoke":
            values[line["process"]] = line["value"]
        elif line["type"] == "ok" and line.get("applied", True):
            is_whole_set = line["f"] == "final-read" and isinstance(line["value"], list)
            result = line["value"][:SHOWN_ELEMENTS] if is_whole_set else line["value"]
            yield Example(line["f"], line.get("key"), values[line["process"]], result)


def _dullness(example: Example) -> tuple[bool, int, bool, int]:
    """Rank an example. A transaction should have steps of several kinds, and a result should not be empty."""
    kinds_of_steps = {step[0] for step in example.value} if example.f == "txn" else ()
    is_empty = any(nothing in json.dumps(example.result) for nothing in ("null", "[]", "{}", '""', ": 0"))
    return not example.answer, -min(len(kinds_of_steps), 2), is_empty, len(json.dumps(example))


def adapters_call(name: str, example: Example) -> str:
    """Return the call of an adapter's method that a session makes for an operation."""
    calls = []

    def call(_method: object, _db: object, *arguments: Any) -> Any:
        calls.append(", ".join(["db", *map(_python, arguments)]))
        return True if example.f == "cas" else example.result

    method = Servers.method_for(name, example.f)
    adapter = SimpleNamespace(workload=name, timeout=60.0, method_for=Servers.method_for, **{method: None})
    adapter.finds_the_leader = lambda: False
    session = Session(adapter, SimpleNamespace(address="", port=0, role=""), call)
    session.db = lambda: None
    session.perform(example.f, example.key, example.value)
    return f"{method}({calls[0]})"


def _python(value: Any) -> str:
    return repr(value).replace("'", '"')


def _rows(name: str, workload: Any, example: Example) -> Iterator[tuple[str, str, str]]:
    f, key, value, result = example
    answer = f"`{json.dumps(example.answer)}`"
    of_node, of_service = (
        f"`{json.dumps(client.request(f, key, value))}`"
        for client in (client_of_nodes(workload), ServiceRequests())
    )
    if ServiceRequests().result(f, value, {"type": "ok", **example.answer}).value != result:
        yield "node", of_node, answer
        yield "service", of_service, "Its result is not recorded, so a service can't pass this workload."
    elif of_node == of_service:
        yield "node, service", of_node, answer
    else:
        yield "node", of_node, answer
        yield "service", of_service, answer
    if f in STREAMED:
        if STREAMED[f]:
            yield "adapter", f"`{adapters_call(name, example)}`", STREAMED[f]
        return
    is_ignored = f in WRITES and (workload.model or name) in IGNORE_WRITE_RESULTS
    returned = True if f == "cas" else None if is_ignored or not example.answer else result
    yield "adapter", f"`{adapters_call(name, example)}`", f"`{_python(returned)}`"


def _on_properties(name: str) -> str:
    """Say that a system needs properties for a workload that has no model, with those of a built-in one."""
    systems = (registry.find("systems", each).value for each in registry.names("systems"))
    system = next(each for each in systems if name in each.workloads)
    return (
        "The workload has no model, so a system has to name [properties](properties.md) in its "
        f"`checked_properties`. For example, `{system.name}` has {code(system.checked_properties)}."
    )


def section(name: str, workload: Any) -> list[str]:
    """Return the parts of a workload's section that show its requests and replies."""
    if can(workload, MAELSTROM):
        return [FOR_MAELSTROM]
    if not has_examples(workload):
        return ["It runs the commands of a [compose project](../../applications.md), and sends no requests."]
    rows = [row for example in examples(name) for row in _rows(name, workload, example)]
    needs_client = not isinstance(client_of_nodes(workload), KeyValueRequests)
    remarks = ["A system of nodes needs `client = Requests()`."] if needs_client else []
    if not (workload.model or workload.checked_properties):
        remarks.append(_on_properties(name))
    if any(each.f == "read" and each.value is not None for each in examples(name)):
        remarks.append("A service's `read` names no accounts, so it has to answer with all of that bank.")
    return [table(("who", "gets", "answers"), rows), paragraph(" ".join(remarks))]
