"""The fields that a JSON file has beside its list of operations.

`initial` states the initial value, or that of each key. Any other field describes the test and is only named,
unless it is called like a state, has an entry for a key of the history, or lists further operations.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .dialects import vocabulary
from .dialects.reading import Choice, Question
from .dialects.records import word_of
from .errors import OuterFields
from .keys import is_transaction

if TYPE_CHECKING:
    from .history import History

INITIAL_NAMES = frozenset({"initial", "initialvalue", "initialvalues", "initialstate"})
BEGINNINGS = frozenset({"initial", "init", "preload", "preloaded", "seeded"})
MOMENTS = BEGINNINGS | {"start", "starting", "seed", "default", "final", "end"}
STATES = frozenset({"value", "values", "val", "state", "data", "contents", "balance", "balances"})
EMPTY: tuple[Any, ...] = (None, [], {})


def is_named_like_state(path: str) -> bool:
    """Return whether a name is such as `init`, `start_value` or `finalState`."""
    first, *rest = vocabulary.parts(vocabulary.last_name(path)) or ("",)
    return first in MOMENTS and STATES.issuperset(rest) if rest else first in BEGINNINGS


def question_about_state(path: str) -> Question:
    """Return the question about a field that may say what was stored."""
    advice = (
        f"If the log's field {path} holds the database's contents, give the starting value with"
        " --initial, or log the contents as operations."
    )
    return Question(path, Choice(ignored=(path,)), (), is_required=True, advice=advice)


def initial_values(history: History) -> list[tuple[Any, Any]]:
    """Return the keys with the initial values that the file states. The key None stands for all."""
    return [pair for name, value in _members(history).items() for pair in _initial(history, name, value)]


def questions(history: History, *, is_initial_given: bool) -> list[Question]:
    """Return a question for each field that is not read, and may bear on the verdict."""
    members = _members(history)
    keys = _keys(history) if members else {}
    return [
        question_about_state(name)
        for name, value in members.items()
        if not (is_initial_given and BEGINNINGS.intersection(vocabulary.parts(name)))
        if not _initial(history, name, value) and _may_matter(name, value, keys)
    ]


def _members(history: History) -> dict[str, Any]:
    notes = (each for each in history.notes if isinstance(each, OuterFields))
    return {name: value for note in notes for name, value in note.members.items()}


def _keys(history: History) -> dict[str, Any]:
    """Return the keys of the operations or of their transactions, by their names in a JSON object."""
    cells = (action[1] for value in history.values if is_transaction(value) for action in value)
    return {
        key if type(key) is str else word_of(key): key for key in (history.keys if history.keyed else cells)
    }


def _initial(history: History, name: str, value: Any) -> list[tuple[Any, Any]]:
    if vocabulary.plain(name) not in INITIAL_NAMES or value in EMPTY:
        return []
    if isinstance(value, dict) and (keys := _keys(history)):
        return [(keys[key], each) for key, each in value.items() if key in keys and each not in EMPTY]
    is_one_value = not isinstance(value, dict | list) or type(value) in map(type, history.results)
    return [(None, value)] if is_one_value else []


def _may_matter(name: str, value: Any, keys: dict[str, Any]) -> bool:
    if value in EMPTY or (isinstance(value, dict) and all(each in EMPTY for each in value.values())):
        return False
    if is_named_like_state(name) or name in keys:
        return True
    if isinstance(value, dict):
        return any(_may_matter(*member, keys) for member in value.items())
    rows = (each for each in value if isinstance(each, dict)) if isinstance(value, list) else ()
    words = (word for row in rows for word in row.values() if type(word) is str)
    return any(word in keys or vocabulary.function_in(word) for word in words)
