"""Translates `operations.json` of etcd's robustness tests into operations of the model `etcd`.

An entry is a Porcupine operation with the request and response in the test's own types. Field names are
translated to those of etcd's JSON API. An operation whose response was lost may have been found in etcd's
log (`Persisted`), perhaps with its revision. It then took effect at some time after its invocation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import Caveat, HistoryError
from ..history import LAST
from .source import Entry

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

PARTS = {"put-operation": "put", "delete-operation": "delete", "range-operation": "range"}
WITHOUT_EFFECT = frozenset({"leaseGrant", "defragment", "compact"})
"""Requests that change no key."""
SKIPPED = Caveat("lease grants, compactions and defragmentations were skipped, because they change no key")


def translate_etcd(name: str, entries: Iterable[Entry], remarks: list[str]) -> Iterator[Entry]:
    """Yield the invocation and the completion of each operation."""
    for line, entry in entries:
        try:
            if entry["Input"]["Type"] not in WITHOUT_EFFECT:
                yield from _operation(line, entry)
            elif SKIPPED not in remarks:
                remarks.append(SKIPPED)
        except (KeyError, TypeError, AttributeError) as error:
            why = f"the operation is not in the format of etcd's tests: {error} is missing or invalid"
            raise HistoryError(name, line, why) from error


def _operation(line: int, entry: Mapping[str, Any]) -> Iterator[Entry]:
    asked = entry["Input"]
    told = entry.get("Output") or {}
    f, value = _request(asked)
    common = {"process": entry.get("ClientId", entry.get("ClientID", 0)), "f": f}
    yield Entry(line, {**common, "type": "invoke", "value": value, "time": entry["Call"]})
    revision = told.get("PersistedRevision")
    # A persisted put may have had no effect if its lease was gone.
    if told.get("Persisted") and (revision or not _is_leased(value)):
        known = {"revision": revision} if revision else None
        yield Entry(line, {**common, "type": "ok", "value": known, "time": LAST})
        return
    error = told.get("Error") or told.get("ClientError")
    if error or told.get("Persisted") or entry["Return"] >= LAST:
        yield Entry(
            line, {**common, "type": "info", "error": error or None, "time": min(entry["Return"], LAST)}
        )
        return
    yield Entry(line, {**common, "type": "ok", "value": _answer(asked, told), "time": entry["Return"]})


def _is_leased(value: Mapping[str, Any]) -> bool:
    parts = (*value.get("success", ()), *value.get("failure", ()))
    return any("lease" in asked for part in parts for asked in part.values())


def _request(asked: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    if asked["Type"] == "leaseRevoke":
        return "revoke", {"lease": asked["LeaseRevoke"]["LeaseID"]}
    if asked["Type"] == "range":
        revision = asked["Range"].get("Revision")
        return "range", {**_range(asked["Range"]), **({"revision": revision} if revision else {})}
    transaction = asked["Txn"]
    actions = [_part(each) for each in transaction["OperationsOnSuccess"] or ()]
    otherwise = [_part(each) for each in transaction["OperationsOnFailure"] or ()]
    compared = [_comparison(each) for each in transaction["Conditions"] or ()]
    return "txn", {"compare": compared, "success": actions, "failure": otherwise}


def _range(asked: Mapping[str, Any]) -> dict[str, Any]:
    optional = {"range_end": asked.get("End"), "limit": asked.get("Limit")}
    return {"key": asked["Start"], **{name: value for name, value in optional.items() if value}}


def _part(action: Mapping[str, Any]) -> dict[str, Any]:
    f = PARTS[action["Type"]]
    if f == "range":
        return {f: _range(action["Range"])}
    if f == "delete":
        return {f: {"key": action["Delete"]["Key"]}}
    put = action["Put"]
    lease = {"lease": put["LeaseID"]} if put.get("LeaseID") else {}
    return {f: {"key": put["Key"], "value": _held(put["Value"]), **lease}}


def _comparison(condition: Mapping[str, Any]) -> dict[str, Any]:
    if condition.get("ExpectedVersion"):
        return {"key": condition["Key"], "version": condition["ExpectedVersion"]}
    return {"key": condition["Key"], "mod_revision": condition.get("ExpectedRevision", 0)}


def _answer(asked: Mapping[str, Any], told: Mapping[str, Any]) -> dict[str, Any]:
    revision = {"revision": told["Revision"]} if told.get("Revision", 0) > 0 else {}
    if asked["Type"] == "leaseRevoke":
        return revision
    if asked["Type"] == "range":
        return {**_found(told["Range"], asked["Range"]), **revision}
    answer = told["Txn"]
    branch = asked["Txn"]["OperationsOnFailure" if answer["Failure"] else "OperationsOnSuccess"] or ()
    parts = [_told(action, each) for action, each in zip(branch, answer["Results"] or (), strict=True)]
    return {"succeeded": not answer["Failure"], "responses": parts, **revision}


def _told(action: Mapping[str, Any], answer: Mapping[str, Any]) -> dict[str, Any]:
    if action["Type"] == "range-operation":
        return _found(answer, action["Range"])
    return {"deleted": answer["Deleted"]} if action["Type"] == "delete-operation" else {}


def _found(answer: Mapping[str, Any], asked: Mapping[str, Any]) -> dict[str, Any]:
    """Translate a range response. The empty values of a keys-only request are dropped."""
    found = [
        {
            "key": each["Key"],
            **({} if asked.get("KeysOnly") else {"value": _held(each.get("Value") or "")}),
            **{name: each[field] for name, field in _NUMBERS.items() if each.get(field)},
        }
        for each in answer["KVs"] or ()
    ]
    return {"kvs": found, "count": answer["Count"]}


_NUMBERS = {"mod_revision": "ModRevision", "version": "Version"}


def _held(value: Any) -> Any:
    """Return a value, or the hash that replaces a long one."""
    if isinstance(value, dict):
        return value.get("Hash") or value.get("Value", "")
    return value
