"""JSON values: their identity, and their short form in sentences.

Python says `1 == True == 1.0`, and lists can't be hashed. A checker that compared raw values would let
a store that turns the number 1 into the boolean true pass, so every comparison goes through `freeze`.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from typing import Any

_SELF_FROZEN_TYPES = (str, int, type(None))
"""Exact types that are their own frozen form; no frozen form of another type equals one of theirs."""
_FLAT = frozenset(_SELF_FROZEN_TYPES)
MAX_SHOWN_CHARS = 60
"""Characters of a value that a sentence shows."""
MAX_CUT_DEPTH = 3
"""A value with more levels of lists and objects is cut like a text. A transaction on lists has three."""
MAX_NAMED_VALUES = 8


class _Anything:
    """Equal to every value: the result of an observation that any state explains."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return True

    def __ne__(self, other: object) -> bool:
        return False

    def __hash__(self) -> int:
        return 0

    def __repr__(self) -> str:
        return "anything"


ANYTHING = _Anything()


def freeze(value: Any) -> Hashable:  # noqa: PLR0911 - one line a JSON type
    """Return a hashable form of a JSON value; two are equal exactly if the JSON values are.

    Integers, floats and booleans differ from each other even where Python calls them equal.
    A value outside JSON (a model's own state) is its own form and must be hashable.
    """
    kind = value.__class__
    if kind in _SELF_FROZEN_TYPES:
        return value  # type: ignore[no-any-return]  # the branch admits str, int and None only
    if kind is bool:
        return ("boolean", "true" if value else "false")
    if kind is float:
        return ("float", repr(value))
    if isinstance(value, list):
        return ("list", *map(freeze, value))
    if isinstance(value, tuple):
        return ("tuple", *map(freeze, value))
    if kind is dict and _FLAT.issuperset(map(type, value.values())) and _FLAT.issuperset(map(type, value)):
        return ("object", frozenset(value.items()))  # the states of most models; a third of the cost
    if isinstance(value, Mapping):
        return ("object", frozenset((freeze(name), freeze(item)) for name, item in value.items()))
    if value is ANYTHING:
        return ("anything",)
    return ("other", kind, value)


def same(left: Any, right: Any) -> bool:
    """Return whether two JSON values are the same value of the same JSON type."""
    if left.__class__ in _SELF_FROZEN_TYPES and left.__class__ is right.__class__:
        return bool(left == right)
    return freeze(left) == freeze(right)


def show(value: Any, around: Collection[int] = ()) -> str:
    """Return a value for a sentence: its JSON, shortened, without terminal control characters.

    A long list or object is cut between its elements. It keeps its ends, and a list also the elements at the
    indices `around`, with their neighbours. A long text keeps both of its ends, because padded texts differ
    only there, and gets its length.
    """
    if type(value) is int and value.bit_length() < MAX_SHOWN_CHARS:
        return str(value)
    from splitbrain.histories.errors import printable

    try:
        text = json.dumps(value, ensure_ascii=False, default=str)
    except ValueError:  # Python writes no integer of thousands of digits
        return "a number too long to show"
    if len(text) <= MAX_SHOWN_CHARS:
        return printable(text)
    if isinstance(value, (list, tuple)) and _is_shallow(value):
        return f"[{_some_parts(value, show, around)}]"
    if isinstance(value, dict) and _is_shallow(value):
        return f"{{{_some_parts([*value.items()], _show_entry, ())}}}"
    length = f" ({len(value):,} characters)" if isinstance(value, str) else ""
    kept = (MAX_SHOWN_CHARS - len(f"…{length}")) // 2
    return printable(f"{text[:kept].rstrip()}…{text[-kept:].lstrip()}{length}")


def _is_shallow(value: Any, depth: int = MAX_CUT_DEPTH) -> bool:
    """Return whether a value's lists and objects are nested at most `depth` levels deep.

    Only then does shortening each part by itself give a short text.
    """
    if not isinstance(value, (list, tuple, dict)):
        return True
    parts = value.values() if isinstance(value, dict) else value
    return depth > 0 and all(_is_shallow(part, depth - 1) for part in parts)


def _show_entry(entry: tuple[Any, Any]) -> str:
    name, value = entry
    return f"{show(str(name))}: {show(value)}"


def _some_parts(parts: Sequence[Any], show_part: Callable[[Any], str], around: Collection[int]) -> str:
    """Return a shortened, comma-separated text of `parts`, with "..." for those that are left out.

    It shows the first and the last part, and those at the indices `around` with their neighbours. If `around`
    is empty, as many parts from both ends are shown as fit.
    """
    last = len(parts) - 1
    wanted = {0, last, *(index + step for index in around for step in (-1, 0, 1))}
    texts = {index: show_part(parts[index]) for index in wanted if 0 <= index <= last}
    room = 0 if around else MAX_SHOWN_CHARS - len(", ".join(["[...]", *texts.values()]))
    for step in range(1, (last + 1) // 2):
        pair = {index: show_part(parts[index]) for index in (step, last - step)}
        room -= sum(len(f"{text}, ") for text in pair.values())
        if room < 0:
            break
        texts |= pair
    shown = []
    for index in sorted(texts):
        follows_gap = index > 0 and index - 1 not in texts
        shown += ["...", texts[index]] if follows_gap else [texts[index]]
    return ", ".join(shown)


def is_cut(value: Any) -> bool:
    """Return whether `show` leaves out a part of a value."""
    return len(json.dumps(value, ensure_ascii=False, default=str)) > MAX_SHOWN_CHARS


def some_of(values: Sequence[Any], show_value: Callable[[Any], str] = show) -> str:
    """Name the first values, and count the others."""
    more = [f"{len(values) - MAX_NAMED_VALUES:,} more"] if len(values) > MAX_NAMED_VALUES else []
    return listed([*map(show_value, values[:MAX_NAMED_VALUES]), *more])


def show_name(name: str) -> str:
    """Return the name of an operation for a sentence: quoted and cut short where it is no plain word."""
    return name if name and name.isprintable() and len(name) <= MAX_SHOWN_CHARS else show(name)


_TRIPLE = 3


def name_of_key(key: Any) -> str:
    """Return a key as it is if it is a plain word, else as JSON."""
    return key if isinstance(key, str) and key.isidentifier() else show(key)


def micro_operations(value: Any) -> str | None:
    """Return a transaction's operations as `r x [1], append y 2`, or None if they have another shape."""
    if not isinstance(value, (list, tuple)) or not value:
        return None
    parts = []
    for each in value:
        if not isinstance(each, (list, tuple)) or len(each) != _TRIPLE or not isinstance(each[0], str):
            return None
        f, key, argument = each
        parts.append(f"{f} {name_of_key(key)} {show(argument)}")
    return ", ".join(parts)


def sentence(clause: str) -> str:
    """Capitalise a clause that begins with "the". Any other is unchanged, as it may begin with a name."""
    return clause[:1].upper() + clause[1:] if clause.startswith("the ") else clause


def listed(names: Sequence[str], word: str = "and") -> str:
    """Join names as in "a, b and c". `word` is put before the last one."""
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} {word} {names[-1]}"


def with_text_keys(value: Any) -> Any:
    """Return a value for a certificate: if it is a mapping, numbers as keys become text, as JSON needs."""
    if not isinstance(value, Mapping):
        return value
    return {str(key) if type(key) is int else key: each for key, each in value.items()}


def show_duration(nanoseconds: int) -> str:
    """Return a duration as an option takes it, such as "477 ms" or "1.5 s"."""
    if nanoseconds < 10**9:
        return f"{nanoseconds / 10**6:g} ms"
    return f"{nanoseconds / 10**9:.9g} s"
