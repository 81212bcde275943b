"""Exports a history as JSON lines, Jepsen's EDN, or Porcupine's operations.

Information that a format can't express is dropped conservatively: a cas that compared unequal becomes a
fail in EDN, and failed operations are omitted for Porcupine.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import count
from typing import Any

from .history import LAST, History, Operation

_KEYWORD = re.compile(r"[A-Za-z][\w.*+!?-]*")
_REPEATED = ("write", "put", "append")
"""The operations whose completions repeat the written value in the output, as other checkers expect."""


def to_jsonl(history: History) -> Iterator[str]:
    """Yield the lines of a history in the native format."""
    for _, entry in _entries(history):
        yield json.dumps(entry, ensure_ascii=False)


def to_edn(history: History) -> Iterator[str]:
    """Yield the lines of a history as Jepsen writes them; a key is the first part of a value."""
    for index, (operation, entry) in enumerate(_entries(history)):
        fields = {"index": index, **entry}
        if history.keyed:
            del fields["key"]
            fields["value"] = [operation.key, fields["value"]]
        if fields.pop("final", False):
            fields["seek-to-beginning?" if operation.f == "assign" else "final?"] = True
        if fields.pop("applied", True) is False:
            fields["type"] = "fail"
            fields["error"] = "unequal"
        named = [f":{name} {_edn(value, name)}" for name, value in fields.items()]
        yield f"{{{', '.join(named)}}}"


def to_porcupine(history: History) -> Iterator[str]:
    """Yield the lines of a JSON array of whole operations, with positions for times."""
    lines = [
        json.dumps(_whole(each), ensure_ascii=False) for each in _apart(history) if each.status != "fail"
    ]
    yield "["
    yield ",\n".join(lines)
    yield "]"


FORMS = {".jsonl": to_jsonl, ".edn": to_edn, ".json": to_porcupine}
"""The writers by file extension."""


def _apart(history: History) -> Iterator[Operation]:
    """Yield the operations, giving a new process number to any that overlaps another of its process.

    That happens to the dequeues into which a queue's `drain` was split.
    """
    spare = count(max(history.process, default=0) + 1)
    busy = dict[int, int]()
    for each in history:
        if each.invoke < busy.get(each.process, 0):
            yield replace(each, process=next(spare))
        else:
            busy[each.process] = LAST if each.complete is None else each.complete
            yield each


def _with_version(action: list[Any], version: float) -> list[Any]:
    """Return an action with its version, or a Kafka send with its offset, as the readers take them."""
    return [*action[:2], [version, action[2]]] if action[0] == "send" else [*action, {"version": version}]


def _entries(history: History) -> Iterator[tuple[Operation, dict[str, Any]]]:
    """Yield each operation twice, where it began and where it ended, in the order of the file."""
    operations = list(_apart(history))
    events = [(each.invoke, each, False) for each in operations]
    events += [(each.complete, each, True) for each in operations if each.complete is not None]
    for _, operation, ended in sorted(events, key=lambda event: event[0]):
        time = operation.end_time if ended else operation.time
        told = operation.result if ended and operation.status == "ok" else operation.value
        if told is None and operation.f in _REPEATED:
            told = operation.value
        elif not ended and operation.f in ("read", "get"):
            told = told or None  # Go invokes them with ""
        if ended and operation.index in history.versions:
            actions = zip(told, history.versions[operation.index], strict=True)
            told = [
                action if version is None else _with_version(action, version) for action, version in actions
            ]
        yield (
            operation,
            {
                "process": operation.process,
                "type": operation.status if ended else "invoke",
                "f": operation.f,
                **({} if operation.key is None else {"key": operation.key}),
                "value": told,
                **({"applied": False} if ended and not operation.applied else {}),
                **({"error": operation.error} if ended and operation.error is not None else {}),
                **({"final": True} if operation.index in history.final else {}),
                **({} if time is None else {"time": time}),
            },
        )


def _whole(operation: Operation) -> dict[str, Any]:
    returned = operation.status == "ok" and operation.complete is not None
    return {
        "ClientId": operation.process,
        "Input": {"f": operation.f, "key": operation.key, "value": operation.value},
        "Call": operation.invoke,
        "Output": {"value": operation.result, "applied": operation.applied, "unknown": not returned},
        "Return": operation.complete if returned else LAST,
    }


def _edn(value: Any, name: str = "") -> str:
    """Return a JSON value as EDN; functions, types and the names of actions are keywords."""
    if value is None:
        return "nil"
    if isinstance(value, Mapping):
        return f"{{{', '.join(f'{_edn(key)} {_edn(each)}' for key, each in value.items())}}}"
    if isinstance(value, (list, tuple)):
        is_action = len(value) in (3, 4) and value[0] in ("r", "w", "append")
        parts = [_edn(each, "f" if is_action and not number else "") for number, each in enumerate(value)]
        return f"[{' '.join(parts)}]"
    if name in ("f", "type", "error") and _KEYWORD.fullmatch(str(value)):
        return f":{value}"
    return json.dumps(value, ensure_ascii=False)
