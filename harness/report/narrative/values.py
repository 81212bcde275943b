"""Long values in a story: shortened, but never so that two different ones look the same.

Which part of a value matters depends on the others in the story. So the sentences are made once to learn
them, and if two values were shortened alike, once more with the part in which they differ.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from contextvars import ContextVar
from dataclasses import dataclass, field
from os.path import commonprefix
from typing import TYPE_CHECKING, Any, TypeVar

from ..text import as_json, shorten

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

T = TypeVar("T")

MIN_SAVED_CHARS = 20
"""A value is shortened only if that saves this much."""
CHARS_BEFORE, CHARS_AFTER, CHARS_AT_ENDS = 5, 8, 8
"""Characters that are kept before and from the first difference, and at each end."""


@dataclass
class _Story:
    alike: defaultdict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The whole texts, by what they were shortened to."""
    labels: dict[str, str] = field(default_factory=dict)


_STORY: ContextVar[_Story | None] = ContextVar("_STORY", default=None)


def in_full(value: Any) -> str:
    """Return a value as JSON on one line, however long."""
    return as_json(value, sys.maxsize)


def say_value(value: Any, longest: int = 60) -> str:
    """Return a value as JSON, shortened to about `longest` characters."""
    text = in_full(value)
    story = _STORY.get()
    short = text if len(text) < longest + MIN_SAVED_CHARS else shorten(text, longest)
    if story is None or short == text:
        return short
    story.alike[short].add(text)
    return story.labels.get(text, short)


def told_apart(tell: Callable[[], T]) -> T:
    """Call `tell`, ensuring that `say_value` shortens different values differently."""
    story = _Story()
    token = _STORY.set(story)
    try:
        told = tell()
        confused = {text for texts in story.alike.values() if len(texts) > 1 for text in texts}
        story.labels.update(_labels(sorted(confused)))
        return tell() if confused else told
    finally:
        _STORY.reset(token)


def _labels(texts: list[str]) -> Iterator[tuple[str, str]]:
    """Yield each of the sorted `texts` with a short form that keeps the part in which it is unique.

    That is where it first differs from the most similar text, which is next to it in the list.
    """
    alike: defaultdict[str, list[str]] = defaultdict(list)
    for at, text in enumerate(texts):
        neighbours = (*texts[max(0, at - 1) : at], *texts[at + 1 : at + 2])
        place = max(len(commonprefix([text, each])) for each in neighbours)  # noqa: RUF071  these are not paths
        alike[_around(text, place)].append(text)
    for label, group in alike.items():
        # As with runs of one character that differ only in length.
        for number, text in enumerate(group, start=1):
            yield text, f"{label} (variant {number})" if len(group) > 1 else label


def _around(text: str, place: int) -> str:
    start = max(0, place - CHARS_BEFORE)
    end = place + CHARS_AFTER
    head = text[:start] if start <= CHARS_AT_ENDS + 1 else f"{text[:CHARS_AT_ENDS]}…"
    tail = text[end:] if len(text) - end <= CHARS_AT_ENDS + 1 else f"…{text[-CHARS_AT_ENDS:]}"
    return head + text[start:end] + tail
