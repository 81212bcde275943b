"""The verifier's model of etcd, a store with a revision counter: one register.

    step         legal                                       afterwards
    serve R      the response matches all recorded           the changes are made, and if there are any
                 fields of R's response                      the revision is one greater

The register holds the revision and a value, creation, last modification, version and lease for each key.
Every request is a transaction: comparisons, and the actions on success and on failure. `left` is the request
and `found` the response: its revision, whether the comparisons held, and what each action found. None means
not recorded.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from .steps import ILLEGAL, DataType, ModelRequest, Rule, Transition, cannot_begin, identity, malformed

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping


Cells = dict[str, tuple[Any, int, int, int, int]]
FIELDS = ("value", "create_revision", "mod_revision", "version", "lease")
ACTIONS = ("put", "delete", "range", "revoke")


class _Asked(NamedTuple):
    """A transaction in hashable form."""

    comparisons: tuple[tuple[str, str, str, Hashable], ...]
    success: tuple[tuple[Any, ...], ...]
    failure: tuple[tuple[Any, ...], ...]


class _Response(NamedTuple):
    """A recorded answer."""

    revision: int | None
    succeeded: bool | None
    actions: tuple[Any, ...] | None


def _translate(request: ModelRequest) -> tuple[Transition, ...]:
    try:
        asked = _asked(request)
        reported = _response(request) if request.known else None
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise malformed(request, "must be an etcd request with its response") from error
    if request.known and not request.applied:
        raise malformed(request, "must not be marked as not applied")
    return (Transition("serve", found=reported, left=asked),)


def _asked(request: ModelRequest) -> _Asked:
    value = request.value
    if request.f != "txn":
        return _Asked((), (_action(request.f, value),), ())
    unknown = set(value) - {"compare", "success", "failure"}
    if unknown:
        raise ValueError(unknown)
    branches = [
        tuple(_action(*next(iter(each.items()))) for each in value.get(name, ()))
        for name in ("success", "failure")
    ]
    return _Asked(tuple(map(_comparison, value.get("compare", ()))), *branches)


def _action(name: str, asked: Mapping[str, Any]) -> tuple[Any, ...]:
    if name == "put":
        return name, _text(asked["key"]), identity(asked["value"]), int(asked.get("lease", 0))
    if name == "revoke":
        return name, int(asked["lease"])
    if name not in ACTIONS:
        raise ValueError(name)
    end = asked.get("range_end")
    limit = int(asked.get("limit", 0))
    revision = int(asked.get("revision", 0))
    return name, _text(asked["key"]), None if end is None else _text(end), limit, revision


def _comparison(each: Mapping[str, Any]) -> tuple[str, str, str, Hashable]:
    (target,) = (name for name in FIELDS if name in each)
    relation = each.get("result", "=")
    if relation not in ("=", "!=", "<", ">") or (target == "value" and relation in "<>"):
        raise ValueError(relation)
    against = identity(each[target]) if target == "value" else int(each[target])
    return _text(each["key"]), target, relation, against


def _text(value: Any) -> str:
    if not isinstance(value, str):
        raise TypeError(value)
    return value


def _response(request: ModelRequest) -> _Response:
    result = request.result or {}
    answers = result.get("responses") if request.f == "txn" else [result]
    actions = None if answers is None else tuple(None if each is None else _answer(each) for each in answers)
    return _Response(result.get("revision"), result.get("succeeded") if request.f == "txn" else None, actions)


def _answer(each: Mapping[str, Any]) -> tuple[Any, ...]:
    """Return an action's recorded result: deleted, count, and the keys with their recorded fields."""
    found = each.get("kvs")
    return (
        each.get("deleted"),
        each.get("count"),
        None
        if found is None
        else tuple(
            (_text(cell["key"]), *(identity(cell.get(name, _OMITTED)) for name in FIELDS)) for cell in found
        ),
    )


_OMITTED = ["omitted"]
"""Marks a field that was not recorded. No value of a key is a list."""


def _serve(step: Transition, held: Any) -> Hashable:
    asked: Any = step.left
    reported: Any = step.found
    revision = held[0]
    cells = {key: tuple(rest) for key, *rest in held[1]}
    succeeded = all(_holds(cells, *each) for each in asked.comparisons)
    actions = asked.success if succeeded else asked.failure
    if any(action[0] == "range" and action[4] > revision for action in actions):
        return held if reported is None else ILLEGAL  # etcd refuses the whole request
    answers = []
    changed = False
    for action in actions:
        changed |= action[0] == "put" or (action[0] != "range" and bool(_within(cells, action)))
        answers.append(_act(cells, action, revision, changed=changed))
    # A transaction takes one revision however many keys it changes, and none if it changes nothing.
    after = revision + changed
    if reported is not None and not _fits(reported, after, succeeded, answers):
        return ILLEGAL
    return (after, frozenset((key, *cell) for key, cell in cells.items())) if changed else held


def _holds(cells: Cells, key: str, target: str, relation: str, against: Any) -> bool:
    if target == "value" and key not in cells:
        return False
    has: Any = cells.get(key, (None, 0, 0, 0, 0))[FIELDS.index(target)]
    if relation in ("=", "!="):
        return bool((has == against) == (relation == "="))
    return bool(has < against if relation == "<" else has > against)


def _within(cells: Cells, action: tuple[Any, ...]) -> list[str]:
    if action[0] == "revoke":
        return [key for key, cell in cells.items() if cell[-1] == action[1]]
    _, key, end, *_ = action
    if end is None:
        return [key] if key in cells else []
    return sorted(name for name in cells if key <= name and (end == "\0" or name < end))


def _act(cells: Cells, action: tuple[Any, ...], revision: int, *, changed: bool) -> tuple[Any, ...]:
    """Apply one action of an etcd request to `cells`, and return the result that it should report.

    The result has the number of deleted keys, the count, and the keys found. A part that doesn't apply is
    None.
    """
    if action[0] == "put":
        _, key, value, lease = action
        _, created, _, version, _ = cells.get(key, (None, revision + 1, 0, 0, 0))
        cells[key] = (value, created, revision + 1, version + 1, lease)
        return (None, None, None)
    found = _within(cells, action)
    if action[0] != "range":
        for key in found:
            del cells[key]
        return (len(found) if action[0] == "delete" else None, None, None)
    # Older revisions are not kept, so what such a read found is accepted unseen.
    if 0 < action[4] < revision + changed:
        return (None, None, None)
    return (None, len(found), tuple((key, *cells[key]) for key in found[: action[3] or None]))


def _fits(reported: _Response, revision: int, succeeded: bool, answers: list[tuple[Any, ...]]) -> bool:  # noqa: FBT001 - a value to compare
    if reported.revision not in (None, revision) or (reported.succeeded not in (None, succeeded)):
        return False
    if reported.actions is None:
        return True
    return len(reported.actions) == len(answers) and all(map(_agrees, reported.actions, answers))


def _agrees(reported: tuple[Any, ...] | None, true: tuple[Any, ...]) -> bool:
    """Whether a recorded result matches the true one in all fields that both have."""
    if reported is None:
        return True
    for one, other in zip(reported[:2], true[:2], strict=True):
        if one is not None and other is not None and one != other:
            return False
    if reported[2] is None or true[2] is None:
        return True
    omitted = identity(_OMITTED)
    return len(reported[2]) == len(true[2]) and all(
        all(one in (omitted, other) for one, other in zip(cell, held, strict=True))
        for cell, held in zip(reported[2], true[2], strict=True)
    )


def _observes(step: Transition) -> bool:
    """Whether a request changes no store in which its recorded answer is right."""
    asked: Any = step.left
    reported: Any = step.found
    succeeded = True if not asked.comparisons else None if reported is None else reported.succeeded
    branches = [asked.success] * (succeeded is not False) + [asked.failure] * (succeeded is not True)
    answers = reported.actions if reported is not None and succeeded is not None else None
    return all(_finds_nothing(branch, answers) for branch in branches)


def _finds_nothing(actions: Iterable[tuple[Any, ...]], answers: tuple[Any, ...] | None) -> bool:
    for number, action in enumerate(actions):
        reported = answers[number] if answers is not None and number < len(answers) else None
        if action[0] in ("put", "revoke") or (
            action[0] == "delete" and (reported is None or reported[0] != 0)
        ):
            return False
    return True


def _start(model: str, initial: Any) -> Hashable:
    try:
        revision, cells = (1, []) if initial is None else _beginning(initial)
        held = (
            int(revision),
            frozenset(
                (_text(key), identity(value), *map(int, (*rest, 0)[:4])) for key, value, *rest in cells
            ),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise cannot_begin(model, initial) from error
    return held


def _beginning(initial: Any) -> tuple[int, list[Any]]:
    if not isinstance(initial, dict):
        return initial[0], initial[1]
    revision = initial["revision"]
    cells = []
    for each in initial.get("kvs") or ():
        modified = each.get("mod_revision", revision)
        cells.append(
            [
                each["key"],
                each.get("value"),
                each.get("create_revision", modified),
                modified,
                each.get("version", 1),
                each.get("lease", 0),
            ]
        )
    return revision, cells


RULES: Mapping[str, Rule] = {"serve": Rule(_serve, _observes)}
MODELS: Mapping[str, DataType] = {"etcd": DataType((*ACTIONS, "txn"), _translate, _start)}
