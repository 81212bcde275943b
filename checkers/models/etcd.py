"""The etcd model: keys under one revision counter, and transactions with comparisons.

Every change takes the next revision, and every answer carries the current revision. A key records the
revisions of its creation and last modification, and its number of writes since creation (its version). Fields
that an answer omits are not compared: a client may record only the revision, or keys without their values.

For reads at an older revision (`"revision"` in a range), only the answer's revision is checked, because the
model keeps no history. Nested transactions are not supported.

A key may be put under a lease. Revoking the lease deletes all keys attached to it at that time. The model
does not check that a lease was granted, and does not support lease expiry.

Requests and answers have the fields of etcd's JSON:

    put {"key": "a", "value": "1"}        -> {"revision": 2}
    range {"key": "a", "range_end": "b"}  -> {"revision": 2, "kvs": [{"key": "a", "value": "1"}]}
    txn {"compare": [...], "success": [...], "failure": [...]}
    revoke {"lease": 7}

etcd's own JSON can be logged as it is, also with the base64 and the quoted numbers of its gateway. An answer
with a `header` is taken to be complete, and etcd omits what is zero: a range without `kvs` found nothing, and
a `txn` without `succeeded` failed. In an answer without a `header` you choose which fields to log, and only
those are compared. But once any range has `kvs`, one with neither `kvs` nor `count` found nothing. If no
range has either, the verdict is UNKNOWN.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple, TypeAlias

from ..values import ANYTHING, same, show
from .base import ILLEGAL, Call, Model, cannot_begin, is_integer, unapplied_complaint

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from .base import Model as AnyModel

    Request: TypeAlias = Mapping[str, Any]
    Answer: TypeAlias = dict[str, Any]

TARGETS: Final = ("value", "create_revision", "mod_revision", "version", "lease")
"""The fields that a comparison can test, in the order of `Cell`."""
RELATIONS: Final[Mapping[str, Callable[[Any, Any], bool]]] = {
    "=": same,
    "!=": lambda held, asked: not same(held, asked),
    "<": lambda held, asked: held < asked,
    ">": lambda held, asked: held > asked,
}
_NEEDED: Final = {"put": {"key", "value"}, "delete": {"key"}, "range": {"key"}}
_ALLOWED: Final = {"put": {"lease"}, "delete": {"range_end"}, "range": {"range_end", "limit", "revision"}}
_TRANSACTION: Final = ("compare", "success", "failure")
_EVERYTHING: Final = "\0"
"""The `range_end` that selects all keys from the first one on."""
ASSUMED: Final = "assumed"
"""The third element of a state. It marks a store that is only assumed to be empty at the start."""


class Cell(NamedTuple):
    """The value and metadata of one key."""

    value: Any = None
    create_revision: int = 0
    mod_revision: int = 0
    version: int = 0
    lease: int = 0


class Store:
    """A mutable store. `replaced` has the previous cells of the keys that the last request changed."""

    __slots__ = ("cells", "replaced", "revision")

    def __init__(self, state: Any) -> None:
        self.revision: int = state[0]
        self.cells: dict[str, Cell] = {key: Cell(*cell) for key, *cell in state[1]}
        self.replaced: dict[str, Cell | None] = {}

    def state(self) -> Any:
        """Return the revision, and each key with its cell."""
        return self.revision, tuple((key, *self.cells[key]) for key in sorted(self.cells))

    def serve(self, f: str, asked: Request) -> Answer | None:
        """Apply a request and return the full answer, or None if it reads a future revision."""
        self.replaced = {}
        if f == "txn":
            succeeded = all(map(self._holds, asked.get("compare", ())))
            branch = asked.get("success" if succeeded else "failure", ())
            if any(action.get("range", {}).get("revision", 0) > self.revision for action in branch):
                return None
            done = [self._do(*action) for each in branch for action in each.items()]
            answer = {"succeeded": succeeded, "responses": done}
        else:
            if f == "range" and asked.get("revision", 0) > self.revision:
                return None
            answer = self._do(f, asked)
        # Etcd gives a whole transaction one revision, and none if it changed nothing.
        if self.replaced:
            self.revision += 1
        answer["revision"] = self.revision
        return answer

    def undo(self, replaced: Mapping[str, Cell | None]) -> None:
        """Undo the most recent change that is not yet undone."""
        for key, cell in replaced.items():
            if cell is None:
                self.cells.pop(key, None)
            else:
                self.cells[key] = cell
        self.revision -= bool(replaced)

    def _holds(self, comparison: Request) -> bool:
        cell = self.cells.get(comparison["key"], Cell())
        (target,) = (name for name in TARGETS if name in comparison)
        if target == "value" and not cell.version:
            return False  # every value comparison on a missing key fails, even !=
        return RELATIONS[comparison.get("result", "=")](getattr(cell, target), comparison[target])

    def _do(self, f: str, asked: Request) -> Answer:
        if f == "put":
            held = self._replace(asked["key"])
            revision = self.revision + 1
            created = held.create_revision or revision
            self.cells[asked["key"]] = Cell(
                asked["value"], created, revision, held.version + 1, asked.get("lease", 0)
            )
            return {}
        if f == "revoke":
            for key in [key for key, cell in self.cells.items() if cell.lease == asked["lease"]]:
                self._replace(key)
                del self.cells[key]
            return {}
        found = self._find(asked["key"], asked.get("range_end"))
        if f == "delete":
            for key in found:
                self._replace(key)
                del self.cells[key]
            return {"deleted": len(found)}
        # After a change of this very transaction, the current revision is an older one too.
        if 0 < asked.get("revision", 0) < self.revision + bool(self.replaced):
            return {}
        listed = found[: asked.get("limit") or None]
        return {
            "count": len(found),
            "kvs": [{"key": key, **self.cells[key]._asdict()} for key in listed],
        }

    def _find(self, key: str, end: str | None) -> list[str]:
        if end is None:
            return [key] if key in self.cells else []
        return sorted(each for each in self.cells if each >= key and (end == _EVERYTHING or each < end))

    def _replace(self, key: str) -> Cell:
        """Return the current cell of `key`, and save it in `replaced` so that the change can be undone."""
        held = self.cells.get(key)
        self.replaced.setdefault(key, held)
        return held or Cell()


class Etcd(Model):
    """`put`, `delete`, `range`, `txn` and `revoke`, with the fields of etcd's own JSON."""

    name: ClassVar[str] = "etcd"
    summary: ClassVar[str] = "keys under one revision counter: put, delete, range, txn with comparisons"
    functions: ClassVar[tuple[str, ...]] = ("put", "delete", "range", "txn", "revoke")
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.revisions:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.revisions:Revisions"
    initial: Any = None
    by_key: ClassVar[bool] = False

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise requests that name their key as a field; a `put` of other stores has the value alone."""
        return all(isinstance(call.value, Mapping) for call in calls)

    def complaint(self, call: Call) -> str | None:
        return (
            super().complaint(call)
            or unapplied_complaint(call)
            or _request_complaint(call.f, call.value)
            or (_answer_complaint(call.result) if call.known else None)
        )

    def starting(self, initial: Any) -> tuple[AnyModel, Any]:
        """Accept the revision and the keys, in the format of the answer to a range over all keys."""
        if initial is None:
            return self, (1, (), ASSUMED)
        state = _from_answer(initial) if isinstance(initial, Mapping) else _own_form(initial)
        if state is None:
            example = '{"revision": 7, "kvs": [{"key": "a", "value": "1", "mod_revision": 5}]}'
            raise cannot_begin(self.name, initial, f"give a range response such as {example}")
        return self, state

    def is_observer(self, call: Call) -> bool:
        return takes_revision(call) is False

    def loosen(self, call: Call) -> Call:
        """Return the call unchanged: a null answer already matches every state."""
        return call

    def step(self, state: Any, call: Call) -> Any:
        store = Store(state)
        answer = store.serve(call.f, call.value)
        if call.known and (answer is None or not agrees(call.result, answer)):
            return ILLEGAL
        return store.state() if store.replaced else state


def agrees(reported: Any, true: Any) -> bool:
    """Return whether a recorded, possibly partial answer is consistent with the full answer."""
    if reported is None or reported is ANYTHING:
        return True
    if isinstance(true, Mapping):
        return all(name not in true or agrees(each, true[name]) for name, each in reported.items())
    if isinstance(true, list):
        return len(reported) == len(true) and all(map(agrees, reported, true))
    return same(reported, true)


def takes_revision(call: Call) -> bool | None:
    """Return whether a call changes the store when it is legal, or None if that depends on the state."""
    reported = call.result if call.known and isinstance(call.result, Mapping) else {}
    if call.f == "revoke":
        return None  # there may be no key under the lease
    if call.f != "txn":
        return _changes([{call.f: call.value}], [reported])
    compared = call.value.get("compare")
    succeeded = reported.get("succeeded") if compared else True
    ways = {
        _changes(call.value.get(name, ()), reported.get("responses") if succeeded is not None else None)
        for name, taken in (("success", True), ("failure", False))
        if succeeded in (None, taken)
    }
    return ways.pop() if len(ways) == 1 else None


def _changes(actions: Sequence[Request], reported: Sequence[Any] | None) -> bool | None:
    if any("put" in action for action in actions):
        return True
    answers = reported or [None] * len(actions)
    deleted = [
        (answer or {}).get("deleted")
        for action, answer in zip(actions, answers, strict=False)
        if "delete" in action
    ]
    return True if any(deleted) else None if None in deleted else False


def _request_complaint(f: str, value: Any) -> str | None:
    if not isinstance(value, Mapping):
        return f"needs an object with its key, not {show(value)}"
    if f == "revoke":
        fits = set(value) == {"lease"} and is_integer(value["lease"]) and value["lease"] > 0
        return None if fits else f'needs {{"lease": 7}}, with a lease ID, not {show(value)}'
    if f != "txn":
        return _action_complaint(f, value)
    if not set(value) <= set(_TRANSACTION) or not all(map(_is_list, value.values())):
        return f"needs the lists {', '.join(_TRANSACTION)}, not {show(value)}"
    for comparison in value.get("compare", ()):
        if not _is_comparison(comparison):
            return f'needs comparisons such as {{"key": "a", "mod_revision": 5}}, not {show(comparison)}'
    actions = (*value.get("success", ()), *value.get("failure", ()))
    return next(filter(None, map(_part_complaint, actions)), None)


def _part_complaint(action: Any) -> str | None:
    if not isinstance(action, Mapping) or len(action) != 1 or not set(action) <= set(_NEEDED):
        return f'needs actions such as {{"put": {{"key": "a", "value": "1"}}}}, not {show(action)}'
    return next(_action_complaint(f, asked) for f, asked in action.items())


def _action_complaint(f: str, asked: Any) -> str | None:
    needed = _NEEDED[f]
    allowed = _NEEDED[f] | _ALLOWED[f]
    if not isinstance(asked, Mapping) or not needed <= set(asked) <= allowed:
        return f"needs an object with {' and '.join(sorted(needed))}, not {show(asked)}"
    texts = [asked["key"], asked.get("range_end", "")]
    numbers = [asked.get(name, 0) for name in ("limit", "revision", "lease")]
    if not all(isinstance(text, str) for text in texts) or not _is_plain(asked.get("value", "")):
        return f"has a key that is not a string, or a value that is not a string or number: {show(asked)}"
    if not all(map(is_integer, numbers)) or min(numbers) < 0:
        return f"has a limit, a revision or a lease that is not a whole number: {show(asked)}"
    return None


def _is_list(value: Any) -> bool:
    return isinstance(value, (list, tuple))


def _is_comparison(comparison: Any) -> bool:
    if not isinstance(comparison, Mapping) or not isinstance(comparison.get("key"), str):
        return False
    named = [name for name in TARGETS if name in comparison]
    relation = comparison.get("result", "=")
    if len(named) != 1 or set(comparison) - {"key", "result", *named} or relation not in tuple(RELATIONS):
        return False
    against = comparison[named[0]]
    if named == ["value"]:
        return _is_plain(against) and relation in ("=", "!=")
    return is_integer(against)


def _is_plain(value: Any) -> bool:
    return isinstance(value, (str, int, float))


def _answer_complaint(reported: Any) -> str | None:
    if reported is None:
        return None
    if not isinstance(reported, Mapping):
        return f"needs an object as its answer, not {show(reported)}"
    answers = reported.get("responses") or ()
    if not _is_list(answers) or not all(each is None or _is_answer(each) for each in (reported, *answers)):
        return f"has an answer that is not in etcd's format: {show(reported)}"
    return None


def _is_answer(reported: Any) -> bool:
    return (
        isinstance(reported, Mapping)
        and _are_numbers(reported, ("revision", "deleted", "count"))
        and reported.get("succeeded") in (None, True, False)
        and _is_list(reported.get("kvs") or ())
        and all(
            isinstance(each, Mapping) and isinstance(each.get("key"), str) and _are_numbers(each, TARGETS[1:])
            for each in reported.get("kvs") or ()
        )
    )


def _are_numbers(reported: Request, names: Iterable[str]) -> bool:
    return all(reported.get(name) is None or is_integer(reported[name]) for name in names)


def _from_answer(answer: Request) -> Any:
    """Return the store's state from the answer to a read of all keys, or None if that is malformed."""
    revision = answer.get("revision")
    found = answer.get("kvs") or ()
    if not is_integer(revision) or _answer_complaint(answer) is not None:
        return None
    cells = []
    for each in found:
        modified = each.get("mod_revision", revision)
        cells.append(
            (
                each["key"],
                each.get("value"),
                each.get("create_revision", modified),
                modified,
                each.get("version", 1),
                each.get("lease", 0),
            )
        )
    return _own_form((revision, sorted(cells)))


def _own_form(state: Any) -> Any:
    """Return an initial state that is given in this model's own format, with its lists turned into tuples.

    That format is a revision and a list of cells. Returns None if `state` has another format.
    """
    if not isinstance(state, (list, tuple)) or not is_integer((*state, None)[0]):
        return None
    revision, *rest = state
    if len(rest) not in (1, 2) or rest[1:] not in ([], [ASSUMED]) or not _are_cells(rest[0]):
        return None
    return (revision, tuple(map(tuple, rest[0])), *rest[1:])


def _are_cells(cells: Iterable[Any]) -> bool:
    return _is_list(cells) and all(
        _is_list(each)
        and len(each) == 1 + len(TARGETS)
        and isinstance(each[0], str)
        and _is_plain(each[1])
        and all(map(is_integer, each[2:]))
        for each in cells
    )
