"""The operations that read back what a scenario has written, and write anew (`scenario_driver.py`).

A workload knows how to read the keys that it has chosen itself. A test chooses other keys, cells and
accounts, so the workload's reads are fitted to the scenario's completed operations, which are called `done`.
"""

from __future__ import annotations

from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any

from .. import generators as gen
from ..workloads import leases, queues, sets
from ..workloads.queues import FifoQueue, QueueWorkload
from ..workloads.sets import SetWorkload
from .interpreter import NEMESIS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from random import Random

    from ..workloads.base import Workload

ON_ONE_KEY = (SetWorkload, QueueWorkload, FifoQueue)
"""The final operations of these workloads name a fixed key."""
MODELS_OF_CELLS = ("list-append", "rw-register")
LAST_PROPOSAL = "last proposal"


def completions(lines: Iterable[Mapping[str, Any]]) -> Iterator[gen.Completion]:
    """Yield the operations of a history that have ended."""
    begun: dict[int, gen.Invocation] = {}
    for line in lines:
        process = line["process"]
        if line["type"] == "invoke":
            begun[process] = gen.Invocation(line["f"], line.get("key"), line["value"], process, line["time"])
        elif process != NEMESIS:
            yield gen.Completion(
                begun.pop(process), line["type"], line["value"], line["time"], line.get("error"), {}
            )


def final_operations(
    workload: Workload, options: Mapping[str, Any], done: Sequence[gen.Completion], random: Random
) -> list[gen.Liftable]:
    """Return the workload's final operations, fitted to the keys that a test has used.

    If the workload has one fixed key, its final operations are repeated for each of the test's keys.
    """
    final = workload.final_generator(options, random)
    if final is None:
        return []
    if not (done and isinstance(workload, ON_ONE_KEY)):
        return [final]
    keys = _distinct(completion.invocation.key for completion in done)
    return [gen.map_operations(partial(_on_key, key), final) for key in keys]


def _on_key(key: Any, operation: gen.Invocation) -> gen.Invocation:
    return operation._replace(key=key)


def reads_of_keys(
    workload: Workload, options: Mapping[str, Any], done: Sequence[gen.Completion]
) -> dict[str, Mapping[str, Any]]:
    """Return a read for each key that the completed operations `done` have used, by the key's `repr`.

    Keys that the workload has no way to read are left out.
    """
    by_key: dict[str, list[gen.Invocation]] = {}
    for completion in done:
        by_key.setdefault(repr(completion.invocation.key), []).append(completion.invocation)
    reads = {name: _read(workload, options, operations) for name, operations in by_key.items()}
    return {name: read for name, read in reads.items() if read is not None}


def _read(
    workload: Workload, options: Mapping[str, Any], operations: Sequence[gen.Invocation]
) -> Mapping[str, Any] | None:
    """Return an operation that reads back what some operations on one key have touched, or None.

    For transactions, it reads each object that they name. For bank transfers, it reads each account.
    """
    key = operations[0].key
    values = [operation.value for operation in operations]
    if workload.model == "consensus" and "propose" in workload.functions:
        return {"f": "propose", "key": key, "value": LAST_PROPOSAL}  # the answer is what has been decided
    if workload.model in MODELS_OF_CELLS and "txn" in workload.functions:
        steps = [step for value in values if isinstance(value, list) for step in value]
        cells = _distinct(step[1] for step in steps if isinstance(step, list) and len(step) > 1)
        return {"f": "txn", "key": key, "value": [["r", cell, None] for cell in cells]} if cells else None
    read = workload.read_back(key, options)
    if read is not None and workload.model == "overdraft-bank":
        transfers = [value for value in values if isinstance(value, dict)]
        named = [transfer[end] for transfer in transfers for end in ("from", "to") if end in transfer]
        return {**read, "value": _distinct(named) or read["value"]}
    return read


def first_write(
    workload: Workload,
    options: Mapping[str, Any],
    done: Sequence[gen.Completion],
    number: int,
    *,
    had_faults: bool,
) -> Mapping[str, Any] | None:
    """Return a write with which to test, before a scenario's final reads, that the system takes writes.

    `done` are the scenario's completed operations, and `number` makes the written value unique. Return None
    if the workload needs no such write.
    """
    keys = [completion.invocation.key for completion in done]
    if isinstance(workload, SetWorkload):
        return {"f": "add", "key": keys[-1] if keys else sets.KEY, "value": number}
    if isinstance(workload, QueueWorkload | FifoQueue):
        return {"f": "enqueue", "key": keys[-1] if keys else queues.KEY, "value": number}
    return _write_after_faults(workload, options, done, number) if had_faults else None


def _write_after_faults(
    workload: Workload, options: Mapping[str, Any], done: Sequence[gen.Completion], number: int
) -> Mapping[str, Any] | None:
    if workload.name == "lease":
        return {"f": "grant", "key": f"{leases.PREFIX}{number}", "value": options["ttl"]}
    if workload.name == "sessions":
        keys = [completion.invocation.key for completion in done]
        return {"f": "put", "key": new_key("new", keys), "value": number}
    transfers = [one.invocation for one in done if one.invocation.f == "transfer" and one.type == "ok"]
    if workload.name == "plain-bank" and transfers:
        last = transfers[-1]
        back = {"from": last.value["to"], "to": last.value["from"], "amount": 1}
        return {"f": "transfer", "key": last.key, "value": back}
    return None


def new_write(
    workload: Workload, options: Mapping[str, Any], key: Any, number: int
) -> Mapping[str, Any] | None:
    """Return an operation that writes the new `key` at the end of a scenario, or None if there is none.

    The written value is made from `number`.
    """
    if workload.model == "consensus":
        return {"f": "propose", "key": key, "value": f"p{number}"}
    if workload.model == "overdraft-bank":
        return {"f": "transfer", "key": key, "value": {"from": "a0", "to": "a1", "amount": number % 1000 + 1}}
    return workload.write_back(key, options, number)


def new_key(key: Any, used: Sequence[Any]) -> Any:
    """Return `key` if it is None or not in `used`, and otherwise a similar key that is unused."""
    if key is None or key not in used:
        return key
    candidates = count(key) if isinstance(key, int) else (f"{key}-{number}" for number in count(1))
    return next(candidate for candidate in candidates if candidate not in used)


def _distinct(values: Iterable[Any]) -> list[Any]:
    return list({repr(value): value for value in values}.values())
