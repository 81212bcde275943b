"""The lockstep protocol: encodes events as JSON and decodes a program's effects."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..contract import (
    CancelTimer,
    Note,
    Persist,
    Received,
    Replace,
    Reply,
    Send,
    SetTimer,
    Started,
    TimerFired,
)
from ..json_text import encode

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..contract import Effect, Event, Json, Member

VERSION = 1


def event_fields(event: Event, me: Member, members: Sequence[Member]) -> dict[str, Json]:
    if isinstance(event, Received):
        return {"event": "message", "src": event.src, "body": event.body}
    if isinstance(event, TimerFired):
        return {"event": "timer", "name": event.name}
    if isinstance(event, Started):
        return {
            "event": "start",
            "name": me.name,
            "members": [{"name": each.name, "role": each.role, "group": each.group} for each in members],
            "settings": dict(me.settings),
            "records": list(event.records),
            "torn": event.torn,
        }
    return {"event": "persisted", "id": event.id}


class _Type(NamedTuple):
    """The type of a field: a description and a predicate."""

    words: str
    fits: Callable[[Any], bool]


def _is_typed(value: Any) -> bool:
    return type(value) is dict and type(value.get("type")) is str


_STRING = _Type("a string", lambda value: type(value) is str)
_ID = _Type("an integer, 0 or more", lambda value: type(value) is int and value >= 0)
_AFTER = _Type("the id of a record, or null", lambda value: value is None or _ID.fits(value))
_DELAY = _Type("a number of nanoseconds, 0 or more", lambda value: type(value) in (int, float) and value >= 0)
_TYPED = _Type('an object with a string in "type"', _is_typed)
_OBJECT = _Type("an object", lambda value: value is None or type(value) is dict)
_AGAIN = _Type("true or false", lambda value: value is None or type(value) is bool)
_RECORDS = _Type(
    'a list of objects, each with a string in "type"',
    lambda value: type(value) is list and all(map(_is_typed, value)),
)

EFFECTS: Mapping[str, tuple[Callable[..., Effect], Mapping[str, _Type]]] = {
    "send": (Send, {"dest": _STRING, "body": _TYPED, "after": _AFTER}),
    "reply": (Reply, {"dest": _STRING, "msg_id": _ID, "body": _TYPED, "after": _AFTER}),
    "set_timer": (lambda name, delay: SetTimer(name, round(delay)), {"name": _STRING, "delay": _DELAY}),
    "cancel_timer": (CancelTimer, {"name": _STRING}),
    "persist": (
        lambda number, record: Persist(number, record["type"], encode(record)),
        {"id": _ID, "record": _TYPED},
    ),
    "replace": (
        lambda number, records: Replace(number, [encode(each) for each in records]),
        {"id": _ID, "records": _RECORDS},
    ),
    "note": (
        lambda kind, fields, after, again: Note(kind, fields or {}, after, bool(again)),
        {"kind": _STRING, "fields": _OBJECT, "after": _AFTER, "again": _AGAIN},
    ),
}
"""Each effect's constructor and its fields, in order. A missing field is null."""


def read_effects(answer: Json, step: int) -> list[Effect]:
    """Return the effects in the answer to a step.

    Raises:
        ValueError: the answer is invalid. The message describes what was expected.
    """
    if type(answer) is not dict or "effects" not in answer or answer.get("step") != step:
        raise ValueError(f'{{"step": {step}, "effects": [...]}}')
    effects = answer["effects"]
    if effects is not None and type(effects) is not list:  # Go writes null for an empty slice
        raise ValueError('a list in "effects"')
    return [_read_effect(each) for each in effects or ()]


def _read_effect(effect: Json) -> Effect:
    kind = effect.get("effect") if type(effect) is dict else None
    if type(kind) is not str or kind not in EFFECTS:
        raise ValueError(f'each effect to be an object whose "effect" is one of {", ".join(EFFECTS)}')
    make, fields = EFFECTS[kind]
    values = []
    known = 1
    for name, (words, fits) in fields.items():
        value = effect.get(name)
        if not fits(value):
            raise ValueError(f'"{name}" of the effect {kind} to be {words}')
        values.append(value)
        known += name in effect
    if known < len(effect):  # a misspelt "after" must not pass for an effect that waits for nothing
        unknown = next(name for name in effect if name not in fields and name != "effect")
        raise ValueError(f'no "{unknown}" in the effect {kind}, which has {", ".join(fields)}')
    return make(*values)
