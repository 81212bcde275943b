"""Reads etcd's own JSON, from its gateway or a client library, as operations of the model `etcd`.

That JSON is made from protobuf, which omits every field that is zero, empty or false. A range without `kvs`
found nothing, and a transaction without `succeeded` failed. The gateway also writes 64-bit numbers as
strings, and keys and values in base64. An answer is recognised as etcd's own by its `header`.

Whatever has an unexpected shape is passed on as it is, for the model to complain about.
"""

from __future__ import annotations

import re
from binascii import a2b_base64
from typing import TYPE_CHECKING, Any

from .errors import DoubtfulConvention
from .unread import Field

if TYPE_CHECKING:
    from .history import Draft

NUMBERS = frozenset(
    {"revision", "create_revision", "mod_revision", "version", "lease", "limit", "count", "deleted"}
)
BYTES = frozenset({"key", "range_end", "value"})
ACTIONS = {"request_put": "put", "request_range": "range", "request_delete_range": "delete"}
RESPONSES = frozenset({"response_put", "response_range", "response_delete_range"})
RELATIONS = {"EQUAL": "=", "NOT_EQUAL": "!=", "LESS": "<", "GREATER": ">"}
TARGETS = {
    "VERSION": "version",
    "CREATE": "create_revision",
    "MOD": "mod_revision",
    "VALUE": "value",
    "LEASE": "lease",
}
OPTIONS_OF_ANSWER = frozenset({"keys_only", "count_only", "prev_kv"})
"""Options of a request that only select what its answer holds."""
JUDGED = {
    "range": {"revision", "kvs", "count"},
    "delete": {"revision", "deleted"},
    "txn": {"revision", "succeeded", "responses"},
}
"""The fields that the model compares. Of other answers it compares the revision."""
NO_KEYS = DoubtfulConvention(
    'no range has "kvs", which may mean that it found nothing; log "kvs": [] if so, and "kvs": null if you'
    " don't record them"
)


def read_etcd(draft: Draft) -> str:
    """Rewrite the requests and answers of a draft in the form that the model takes. Return any doubt."""
    headers = [answer["header"] for answer in draft.results if _has_header(answer)]
    if headers:
        _respell(draft, is_gateway=any(type(header.get("revision")) is str for header in headers))
    # Without headers, a client may have chosen to log only revisions. Then no range has `kvs`.
    logs_keys = any(type(answer) is dict and "kvs" in answer for answer in draft.results)
    doubt = ""
    for index, (request, answer) in enumerate(zip(draft.values, draft.results, strict=True)):
        f = draft.functions[draft.f[index]]
        if type(answer) is dict and type(request) is dict:
            unread: dict[Field, Any] = {}
            is_bare_range = f == "range" and not answer.keys() & {"kvs", "count"}
            is_whole = _has_header(answer) or (logs_keys and is_bare_range)
            if is_bare_range and not is_whole:
                doubt = NO_KEYS
            draft.results[index] = _answer(f, request, answer, unread, is_whole=is_whole)
            draft.add_unread(index, unread)
        draft.values[index] = _request(f, request, is_protobuf=bool(headers))
    return doubt


def _has_header(answer: Any) -> bool:
    return type(answer) is dict and type(answer.get("header")) is dict


def _respell(draft: Draft, *, is_gateway: bool) -> None:
    both = [list(draft.values), list(draft.results)]
    try:
        draft.values, draft.results = _respelled(both, "", in_base64=is_gateway)
    except ValueError:  # the client has decoded keys and values already
        draft.values, draft.results = _respelled(both, "", in_base64=False)


def _respelled(value: Any, name: str, *, in_base64: bool) -> Any:
    """Return a field's value with names in snake case, numbers as numbers, and bytes as text."""
    if type(value) is list:
        return [_respelled(each, name, in_base64=in_base64) for each in value]
    if type(value) is dict:
        fields = {_our_name(theirs): each for theirs, each in value.items()}
        return {ours: _respelled(each, ours, in_base64=in_base64) for ours, each in fields.items()}
    if type(value) is str and name in NUMBERS and re.fullmatch("-?[0-9]{1,20}", value):
        return int(value)
    if type(value) is str and name in BYTES and in_base64:
        return a2b_base64(value, strict_mode=True).decode("latin-1")  # which keeps the order of bytes
    return value


def _our_name(name: Any) -> Any:
    if name == "ID":
        return "lease"
    if type(name) is not str or name.islower():
        return name
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", name).lower()


def _request(f: str, request: Any, *, is_protobuf: bool) -> Any:
    if type(request) is not dict:
        return request
    if f == "txn":
        return {name: _branch(name, steps, is_protobuf=is_protobuf) for name, steps in request.items()}
    # An option with its zero value is not set. An empty `range_end` means the key alone.
    ours = {
        name: value
        for name, value in request.items()
        if name in ("key", "value") or (value and name not in OPTIONS_OF_ANSWER)
    }
    if f == "put" and is_protobuf:
        ours.setdefault("value", "")
    return ours


def _branch(name: str, steps: Any, *, is_protobuf: bool) -> Any:
    if type(steps) is not list:
        return steps
    if name == "compare":
        return list(map(_comparison, steps))
    actions = list(filter(None, map(_action, steps)))
    if len(actions) < len(steps):
        return steps
    return [{f: _request(f, request, is_protobuf=is_protobuf)} for f, request in actions]


def _action(step: Any) -> tuple[str, dict[str, Any]] | None:
    """Return the function and the request of a transaction's step."""
    if type(step) is dict and len(step) == 1:
        ((name, request),) = step.items()
        if type(request) is dict:
            return ACTIONS.get(name, str(name)), request
    return None


def _comparison(comparison: Any) -> Any:
    if type(comparison) is not dict:
        return comparison
    ours = dict(comparison)
    if target := TARGETS.get(str(ours.get("target"))):
        del ours["target"]
        ours.setdefault(target, "" if target == "value" else 0)
    if relation := RELATIONS.get(str(ours.get("result"))):
        ours["result"] = relation
    return ours


def _answer(f: str, request: dict[str, Any], answer: Any, unread: dict[Field, Any], *, is_whole: bool) -> Any:
    """Return one of etcd's answers in the form that the model takes.

    With `is_whole`, the zero fields that protobuf omits are filled in. Fields that the model doesn't check
    are recorded in `unread`.
    """
    if type(answer) is not dict:
        return answer
    ours = dict(answer)
    if _has_header(ours):
        ours = {"revision": ours.pop("header").get("revision"), **ours}
    if is_whole and f == "range":
        _fill_range(request, ours, has_values=_has_header(answer))
    elif is_whole and f == "delete":
        ours.setdefault("deleted", 0)
    elif is_whole and f == "txn":
        ours.setdefault("succeeded", False)
        ours["responses"] = _responses(request, ours, unread)
    for name in ours.keys() - JUDGED.get(f, {"revision"}):
        unread[Field("answer", str(name))] = ours[name]
    return ours


def _fill_range(request: dict[str, Any], answer: dict[str, Any], *, has_values: bool) -> None:
    found = answer.pop("kvs", None) or []
    if not found:
        answer.setdefault("count", 0)
    if request.get("count_only"):
        return
    answer["kvs"] = found
    if type(found) is not list or not all(type(each) is dict for each in found):
        return
    if type(answer.get("count")) is int and answer.get("more") == (answer["count"] > len(found)):
        del answer["more"]  # it follows from the two, which are compared
    if request.get("keys_only"):
        answer["kvs"] = [{name: each[name] for name in each if name != "value"} for each in found]
    elif has_values:
        answer["kvs"] = [{"value": "", "lease": 0, **each} for each in found]


def _responses(request: dict[str, Any], answer: dict[str, Any], unread: dict[Field, Any]) -> Any:
    steps = request.get("success" if answer["succeeded"] else "failure", [])
    responses = answer.get("responses", [])
    if type(steps) is not list or type(responses) is not list or len(steps) != len(responses):
        return responses
    ours = []
    for step, wrapped in zip(steps, responses, strict=True):
        action = _action(step)
        if action is None or type(wrapped) is not dict:
            return responses
        response = next((wrapped[name] for name in wrapped if name in RESPONSES), wrapped)
        ours.append(_answer(*action, response, unread, is_whole=True))
        if _has_header(response) and not _is_within(ours[-1]["revision"], answer.get("revision")):
            unread[Field("answer", "responses.header.revision")] = response["header"]
    return ours


def _is_within(of_step: Any, of_transaction: Any) -> bool:
    """Return whether the revision of a step in a transaction can be ignored, since it says nothing new.

    That is so if it is missing, or is the revision just before or after the transaction.
    """
    return type(of_transaction) is int and of_step in (None, of_transaction, of_transaction - 1)
