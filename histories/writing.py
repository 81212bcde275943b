"""Exports a history as JSON lines, Jepsen's EDN, or Porcupine's operations.

Information that a format can't express is dropped conservatively: a cas that compared unequal becomes a
fail in EDN, and failed operations are omitted for Porcupine.

Lines are made a batch at a time, field by field, so that each different value is formatted once.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, NamedTuple

from .coded import Coded, combined, places_from
from .columns import column, counting, filled, joined, picked, places_in_order
from .history import FAIL, LAST, NEVER, NO_TIME, OK, STATUSES, History

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Iterable, Iterator, Sequence

LINES_PER_BATCH = 5000
_json = json.JSONEncoder(ensure_ascii=False).encode
_KEYWORD = re.compile(r"[A-Za-z][\w.*+!?-]*")
_REPEATED = ("write", "put", "append")
"""The operations whose completions repeat the written value in the output, as other checkers expect."""
_NEVER_RETURNED = f', "unknown": true}}, "Return": {LAST}}}'


class _Entries(NamedTuple):
    """Consecutive entries of a history, as columns. An error may be None, and a time `NO_TIME`."""

    process: Coded[int]
    type: Coded[str]
    f: Coded[str]
    key: Coded[Any]
    value: Coded[Any]
    unequal: Coded[bool]
    error: Coded[Any]
    final: Coded[bool]
    time: array[int]


def to_jsonl(history: History) -> Iterator[str]:
    """Yield the lines of a history in the native format."""
    for entries in _entries(history):
        yield from _lines(
            entries.process.map('{{"process": {}'.format),
            entries.type.map(', "type": "{}"'.format),
            entries.f.map(partial(_member, "f")),
            entries.key.map(partial(_member, "key")),
            entries.value.map(lambda value: f', "value": {_json(value)}'),
            entries.unequal.map(', "applied": false'.__mul__),
            entries.error.map(partial(_member, "error")),
            entries.final.map(', "final": true'.__mul__),
            ["}" if time == NO_TIME else f', "time": {time}}}' for time in entries.time],
        )


def _member(name: str, value: Any) -> str:
    return "" if value is None else f', "{name}": {_json(value)}'


def to_edn(history: History) -> Iterator[str]:
    """Yield the lines of a history as Jepsen writes them; a key is the first part of a value."""
    is_keyed = history.keyed
    indices = count()

    def last(function: str, is_final: bool, is_unexplained: bool) -> str:  # noqa: FBT001 - they are cells
        mark = ", :seek-to-beginning? true" if function == "assign" else ", :final? true"
        return f"{mark * is_final}{', :error :unequal' * is_unexplained}}}"

    def error(reason: Any, is_unequal: bool) -> str:  # noqa: FBT001 - a cell
        return "" if reason is None else f", :error {_edn('unequal' if is_unequal else reason, 'error')}"

    for entries in _entries(history):
        values = entries.value.map(_edn)
        unexplained = combined(
            lambda reason, unequal: unequal and reason is None, entries.error, entries.unequal
        )
        yield from _lines(
            [f"{{:index {next(indices)}" for _ in entries.time],
            entries.process.map(", :process {}".format),
            combined(
                lambda kind, unequal: f", :type :{'fail' if unequal else kind}", entries.type, entries.unequal
            ),
            entries.f.map(lambda function: f", :f {_edn(function, 'f')}, :value "),
            *(
                [entries.key.map(lambda key: f"[{_edn(key)} "), values.map("{}]".format)]
                if is_keyed
                else [values]
            ),
            combined(error, entries.error, entries.unequal),
            ["" if time == NO_TIME else f", :time {time}" for time in entries.time],
            combined(last, entries.f, entries.final, unexplained),
        )


def to_porcupine(history: History) -> Iterator[str]:
    """Yield the lines of a JSON array of whole operations, with positions for times."""
    processes = _apart(history)
    kept = Coded.apart(history.status).where(FAIL.__ne__)
    yield "["
    for indices in _batches(kept):
        ends = [history.complete[index] if history.status[index] == OK else NEVER for index in indices]
        yield from _lines(
            map('{{"ClientId": {}, "Input": {{"f": '.format, picked(processes, indices)),
            Coded(picked(history.f, indices), history.functions).map(_json),
            Coded(picked(history.key, indices), history.keys).map(
                lambda key: f', "key": {_json(key)}, "value": '
            ),
            _cells(history.values, indices).map(_json),
            map('}}, "Call": {}, "Output": {{"value": '.format, picked(history.invoke, indices)),
            _cells(history.results, indices).map(_json),
            _among(history.unapplied, indices).map(lambda unequal: f', "applied": {_json(not unequal)}'),
            [f', "unknown": false}}, "Return": {end}}}' if end != NEVER else _NEVER_RETURNED for end in ends],
            ["" if index == kept[-1] else "," for index in indices],
        )
    yield from ["]"] if kept else ["", "]"]


FORMS = {".jsonl": to_jsonl, ".edn": to_edn, ".json": to_porcupine}
"""The writers by file extension."""


def _lines(*columns: Iterable[str]) -> Iterator[str]:
    return map("".join, zip(*columns, strict=True))


def _batches(places: array[int]) -> Iterator[array[int]]:
    return (places[start : start + LINES_PER_BATCH] for start in range(0, len(places), LINES_PER_BATCH))


def _cells(values: Sequence[Any], indices: array[int]) -> Coded[Any]:
    return Coded.of(list(map(values.__getitem__, indices)))


def _among(chosen: Collection[int], indices: Sequence[int]) -> Coded[bool]:
    return (
        Coded.of(list(map(chosen.__contains__, indices)))
        if chosen
        else Coded.same(value=False, length=len(indices))
    )


def _apart(history: History) -> array[int]:
    """Return the process of each operation, with a new number for any that overlaps another of its process.

    That happens to the dequeues into which a queue's `drain` was split.
    """
    spare = count(max(history.process, default=0) + 1)
    busy = dict[int, int]()
    processes = column(history.process)
    for index, (process, invoke, complete) in enumerate(
        zip(processes, history.invoke, history.complete, strict=True)
    ):
        if invoke < busy.get(process, 0):
            processes[index] = next(spare)
        else:
            busy[process] = LAST if complete == NEVER else complete
    return processes


def _with_version(action: list[Any], version: float) -> list[Any]:
    """Return an action with its version, or a Kafka send with its offset, as the readers take them."""
    return [*action[:2], [version, action[2]]] if action[0] == "send" else [*action, {"version": version}]


def _entries(history: History) -> Iterator[_Entries]:
    """Yield each operation twice, where it began and where it ended, in the order of the file."""
    processes = _apart(history)
    total = len(history)
    ended = places_from(history.complete, 0)
    # An event is the number of an invocation, or that of a completion after those.
    operations = joined([counting(len(history)), ended])
    types = joined([filled(len(history), len(STATUSES)), picked(history.status, ended)])
    times = joined([history.time, picked(history.end_time, ended)])
    for events in _batches(places_in_order(joined([history.invoke, picked(history.complete, ended)]))):
        indices = picked(operations, events)
        kinds = Coded(picked(types, events), (*STATUSES, "invoke"))
        functions = Coded(picked(history.f, indices), history.functions)
        completed = [NEVER if event < total else index for event, index in zip(events, indices, strict=True)]
        values = combined(
            _told, kinds, functions, _cells(history.values, indices), _cells(history.results, indices)
        )
        if history.versions:
            values = Coded.apart(list(map(_with_versions, values, map(history.versions.get, completed))))
        yield _Entries(
            Coded.of(picked(processes, indices).tolist()),
            kinds,
            functions,
            Coded(picked(history.key, indices), history.keys),
            values,
            _among(history.unapplied, completed),
            Coded.of(list(map(history.errors.get, completed))),
            _among(history.final, indices),
            picked(times, events),
        )


def _told(kind: str, function: str, value: Any, result: Any) -> Any:
    """Return the value of an entry of some type."""
    told = result if kind == "ok" else value
    if told is None and function in _REPEATED:
        return value
    return told or None if kind == "invoke" and function in ("read", "get") else told  # Go invokes with ""


def _with_versions(actions: Any, versions: Sequence[float | None] | None) -> Any:
    if versions is None:
        return actions
    pairs = zip(actions, versions, strict=True)
    return [action if version is None else _with_version(action, version) for action, version in pairs]


def _edn(value: Any, name: str = "") -> str:
    """Return a JSON value as EDN; functions, types and the names of actions are keywords."""
    if value is None or type(value) is int:
        return "nil" if value is None else str(value)
    if isinstance(value, Mapping):
        return f"{{{', '.join(f'{_edn(key)} {_edn(each)}' for key, each in value.items())}}}"
    if isinstance(value, (list, tuple)):
        is_action = len(value) in (3, 4) and value[0] in ("r", "w", "append")
        parts = [_edn(each, "f" if is_action and not number else "") for number, each in enumerate(value)]
        return f"[{' '.join(parts)}]"
    if name in ("f", "type", "error") and _KEYWORD.fullmatch(str(value)):
        return f":{value}"
    return _json(value)
