"""Flattens entries with nested objects, such as a request and a response, or Porcupine's events.

{"ClientId": 0, "Input": {"Op": "put", "Key": "x"}, "Call": 1, "Output": {"Value": ""}, "Return": 2}
{"ClientId": 0, "Kind": false, "Value": {"Op": "put", "Key": "x"}, "Id": 7}    Kind is true for the response
{"client": 0, "op": {"Put": {"key": "x"}}, "ret": {"Ok": 5}}                   as Rust writes its enums
"""

from __future__ import annotations

import re
from collections.abc import Container, Mapping
from typing import Any, NamedTuple

from ..answers import FOUND
from ..conventions import compared

INSIDE = (
    "attributes",
    "attrs",
    "fields",
    "payload",
    "params",
    "data",
    "args",
    "arguments",
    "context",
    "body",
)
"""Names of nested objects that may hold fields of the entry."""
OF_ENTRIES = frozenset({"key", "value", "op", "f", "operation", "client", "process", "type"})
"""A nested object is flattened only if it has one of these fields. Otherwise it is a value."""
ASKED, TOLD = ("input", "request"), ("output", "response", "result", "ret")
ANSWERS = ("value", "result", "output", "val")
KINDS = {"false": "invoke", "0": "invoke", "call": "invoke", "true": "ok", "1": "ok", "return": "ok"}
"""Porcupine's event kinds and the corresponding entry types."""


def plain(name: str) -> str:
    """Normalise a name: drop case, separators and a trailing unit in brackets."""
    return re.sub(r"[ _-]|\(.*\)$", "", name).lower()


OPERATIONS = ("op", "operation", "f", "action", "command", "input", "request")
"""Fields that may hold `{function: arguments}`."""


class Flat(NamedTuple):
    """An entry with the fields of its nested objects at the top level."""

    fields: dict[str, Any]
    request: Mapping[str, Any] | None
    answer: Mapping[str, Any] | None
    rest_of_answer: dict[str, Any]
    """The fields of the answer that are not among `fields`. Their names may mean something else there."""

    @property
    def has_value(self) -> bool:
        """Whether the answer is an object with a field for its value."""
        return any(plain(name) in ANSWERS for name in self.answer or ())


def flattened(entry: Mapping[str, Any], lifted: Container[str]) -> Flat:
    """Flatten an entry. Of its answer only the value and the fields in `lifted` go to the top level."""
    names = {plain(name): name for name in entry}
    if names.keys() >= {"clientid", "kind", "value"}:
        entry = _event(entry, names)
        names = {plain(name): name for name in entry}
    fields = dict(entry)
    for name in filter(None, map(names.get, OPERATIONS)):
        operation = entry[name]
        if isinstance(operation, Mapping) and len(operation) == 1:
            ((function, inner),) = operation.items()
            if isinstance(inner, Mapping):
                del fields[name]
                return flattened({"f": function, **inner, **fields}, lifted)
    for name in filter(None, map(names.get, INSIDE)):
        inner = entry.get(name)
        if isinstance(inner, Mapping) and OF_ENTRIES & set(map(plain, inner)):
            del fields[name]
            fields = {**inner, **fields}
    request = _take_object(fields, names, ASKED)
    answer = _take_object(fields, names, TOLD)
    fields = {**(request or {}), **fields}
    rest = _lift_answer(answer, lifted, fields) if answer is not None else {}
    if "value" not in names:
        _pair_arguments(fields)
    return Flat(fields, request, answer, rest)


def _take_object(
    fields: dict[str, Any], names: Mapping[str, str], words: tuple[str, ...]
) -> Mapping[str, Any] | None:
    """Remove and return the first field with one of these names, if it is an object."""
    name = next((names[word] for word in words if word in names), "")
    found = fields.get(name)
    if not isinstance(found, Mapping):
        return None
    del fields[name]
    return found


def _lift_answer(answer: Mapping[str, Any], lifted: Container[str], fields: dict[str, Any]) -> dict[str, Any]:
    """Add an answer's result and lifted fields to `fields`, and return its other fields."""
    fields.update({name: value for name, value in answer.items() if plain(name) in lifted})
    rest = {name: value for name, value in answer.items() if plain(name) not in lifted}
    value_field = next((name for name in answer if plain(name) in ANSWERS), None)
    if value_field is None:
        fields["result"] = rest or None
        return rest
    rest.pop(value_field, None)
    is_absent = any(plain(name) in FOUND and value is False for name, value in answer.items())
    fields["result"] = None if is_absent else answer[value_field]
    return rest


def _pair_arguments(fields: dict[str, Any]) -> None:
    """Make the named arguments of a cas its value. A Go struct has them in every request, beside `Value`."""
    pair = compared(fields)
    if pair is None:
        return
    own_value = next((name for name in fields if plain(name) == "value"), None)
    if own_value is None or (any(pair) and not fields[own_value]):
        fields[own_value or "value"] = pair


def _event(entry: Mapping[str, Any], names: Mapping[str, str]) -> Mapping[str, Any]:
    """Convert a Porcupine event to the field names of a Porcupine operation."""
    kind, value = entry[names["kind"]], entry[names["value"]]
    known = KINDS.get(plain(str(kind)).removesuffix("event"))
    if known is None:
        return entry
    field = "input" if known == "invoke" else "output"
    return {"ClientId": entry[names["clientid"]], "type": known, field: value}
