"""Labels of operations, such as `write 7` or `cas 1 -> 2`.

A label is never cut at an arbitrary place. A long list loses the elements that no sentence of the witness
mentions; everything else stays, and the renderer wraps it.
"""

from __future__ import annotations

import re
from itertools import groupby
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import name_of_key, some_of

from ...store.evidence import ShownOperation
from ...support.documents import Json, typed
from ..text import as_json, plural, printable

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

OBSERVERS = ("read", "get", "list", "cas", "txn")
READS, ADDS = ("read", "final-read"), ("add", "broadcast")
SET_OPERATIONS = ("add", "remove", "contains")
"""The operations on a set whose result is a pair: the value, and whether it changed or was there."""
REMOVALS = ("dequeue", "pop", "poll", "peek")
"""Operations whose null says that they found nothing."""
MAX_WHOLE_LIST_ITEMS = 6
MAX_VALUE_CHARS = 160
_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|-?\w+(?:\.\d+)?')
_LONG_NUMBER = re.compile(r"(?<![\w.])(-?\d{3})\d{6,}(\d{4})(?![\w.])")


def tokens_of(sentences: Iterable[str]) -> set[str]:
    """Return the words, numbers and quoted strings of some sentences."""
    return {token for sentence in sentences for token in _TOKEN.findall(sentence)}


def with_short_numbers(label: str, mentioned: Collection[str]) -> str:
    """Shorten each long number in `label` by cutting out its middle, unless it is among `mentioned`."""
    return _LONG_NUMBER.sub(
        lambda found: found[0] if found[0] in mentioned else f"{found[1]}…{found[2]}", label
    )


def value_text(value: Any, mentioned: Collection[str] = ()) -> str:
    """Return a value as JSON; a long list keeps its ends and the `mentioned` elements."""
    if not isinstance(value, (list, tuple)):
        return as_json(value, MAX_VALUE_CHARS)
    texts = [as_json(element, MAX_VALUE_CHARS) for element in value]
    if len(texts) <= MAX_WHOLE_LIST_ITEMS and len(", ".join(texts)) <= MAX_VALUE_CHARS:
        return f"[{', '.join(texts)}]"
    kept = {0, len(texts) - 1}
    room = MAX_VALUE_CHARS
    for index, text in enumerate(texts):
        if text in mentioned and (room := room - len(f"{text}, ")) >= 0:
            kept.add(index)
    parts: list[str] = []
    for is_kept, indices in groupby(range(len(texts)), key=kept.__contains__):
        parts += [texts[index] for index in indices] if is_kept else ["…"]
    return f"[{', '.join(parts)}]"


def steps_of(operation: ShownOperation) -> Sequence[Sequence[Any]]:
    """Return the [function, key, value] steps of a transaction; none for any other operation."""
    steps = operation.result if operation.status == "ok" else operation.value
    if operation.f != "txn" or not isinstance(steps, (list, tuple)):
        return ()
    return steps if all(isinstance(step, (list, tuple)) and len(step) == 3 for step in steps) else ()


def step_text(step: Sequence[Any], mentioned: Collection[str] = ()) -> str:
    """Return a step of a transaction, such as `append x 1`."""
    f, key, value = step
    return printable(f"{f} {name_of_key(key)} {value_text(value, mentioned)}")


def label_of(
    operation: ShownOperation | Json, mentioned: Collection[str] = (), elements: Sequence[Any] = ()
) -> str:
    """Return a short label for an operation and its result, such as `write 7` or `cas 1 -> 2`.

    Long values are shortened, but keep the parts that are in `mentioned`. `elements` are the elements of a
    set that the violation is about.
    """
    operation = typed(ShownOperation, operation)
    f = printable(str(operation.f))
    rest = _arguments(operation, mentioned, elements)
    if operation.key is not None:
        return f"{f} {name_of_key(operation.key)}{rest and ': '}{rest}"
    return f"{f}: {rest}" if rest == "empty" else f"{f} {rest}".rstrip()


def _arguments(operation: ShownOperation, mentioned: Collection[str], elements: Sequence[Any]) -> str:  # noqa: PLR0911 - one return a shape
    f = operation.f
    value = operation.value
    result = operation.result
    returned = operation.status == "ok"

    def text(each: Any) -> str:
        return value_text(each, mentioned)

    if f == "cas" and isinstance(value, (list, tuple)) and len(value) == 2:
        return f"{text(value[0])} -> {text(value[1])}{'' if operation.applied else ', unequal'}"
    if steps := steps_of(operation):
        return ", ".join(step_text(each, mentioned) for each in steps)
    if returned and f in SET_OPERATIONS and isinstance(result, (list, tuple)) and len(result) == 2:
        return f"{text(value)} -> {text(result[1])}"
    if returned and f in READS and isinstance(result, (list, tuple)):
        if operation.found is not None:
            return _part_of_set(operation.found, result, elements)
        if elements and len(result) > MAX_WHOLE_LIST_ITEMS:
            return _part_of_set(len(result), [each for each in elements if each in result], elements)
    if returned and f in OBSERVERS:
        return text(result)
    answered = returned and result is not None
    if value is None:
        return text(result) if answered else "empty" if returned and f in REMOVALS else ""
    return (
        f"{text(value)} -> {text(result)}"
        if answered and (result != value or f == "propose")
        else text(value)
    )


def _part_of_set(found: int, present: Sequence[Any], elements: Sequence[Any]) -> str:
    """Describe a read of a large set by the elements that matter: `38 elements, without 17`."""
    missing = [element for element in elements if element not in present]
    parts = [
        f"{word} {some_of(values, value_text)}"
        for word, values in (("with", present), ("without", missing))
        if values
    ]
    return ", ".join([plural(found, "element"), *parts])
