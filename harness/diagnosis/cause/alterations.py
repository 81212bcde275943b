"""What a probe may put in place of a value: each undoes a mistake that is common in protocols."""

from __future__ import annotations

import inspect
from enum import Enum
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.node import NEWEST, Node

from .sites import Kind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .sites import Site

OPPOSITES: dict[str, Callable[..., Any]] = {"min": max, "max": min, "any": all, "all": any}
SMALL = 1000
"""Integers below this count things, so they may be off by one."""
DEPTH, WIDTH = 2, 4
"""How deep a parameter is searched for a part to return, and how many parts of each level."""
PLAIN = (int, float, str, bytes)


class Way(Enum):
    """A kind of alteration, and the words for it."""

    TRUE = "`{text}` is true"
    FALSE = "`{text}` is false"
    SKIP = "`{text}` is skipped"
    REPLACE = "`{text}` is `{other}`"
    PARAMETER = "`{other}` takes the place of `{text}`"
    WAIT = "the effect waits for the disk, instead of `after={text}`"
    PERSIST = "the record of `{text}` is written to disk"
    NUMBER = "`{text}` is {other}"
    LESS = "`{text}` {other}"


class Alteration(NamedTuple):
    """One way to alter the value at a site."""

    way: Way
    other: str = ""

    def in_words(self, site: Site) -> str:
        """Return it as a clause, such as "`a < b` is false"."""
        return self.way.value.format(text=site.text, other=self.other)


def alterations(site: Site, value: Any, parameters: Sequence[Any]) -> dict[Alteration, Any]:
    """Return the alterations that would change the value at a site, each with what it gives."""
    if site.kind is Kind.STATEMENT:
        return {Alteration(Way.SKIP): False}
    if site.kind is Kind.BOUNDARY:
        return {Alteration(Way.REPLACE, site.others[0]): True}
    if site.kind is Kind.WAIT:
        return {} if value is NEWEST else {Alteration(Way.WAIT): NEWEST}
    if site.kind is Kind.CALLEE:
        return _of_callee(site, value)
    if site.kind is Kind.CONDITION or type(value) is bool:
        return {Alteration(Way.FALSE): False} if value else {Alteration(Way.TRUE): True}
    found = dict(_of_result(value)) if site.kind is Kind.RESULT else {}
    for name, parameter in zip(site.others, parameters, strict=True):
        for text, part in _parts(name, parameter, DEPTH if site.kind is Kind.RESULT else 0):
            if _could_replace(part, value):
                found[Alteration(Way.PARAMETER, text)] = part
    return found


def _of_callee(site: Site, callee: Any) -> dict[Alteration, Any]:
    if opposite := OPPOSITES.get(site.text):
        return {Alteration(Way.REPLACE, opposite.__name__): opposite}
    if not isinstance(node := getattr(callee, "__self__", None), Node):
        return {}

    def persist(*arguments: Any, **named: Any) -> None:
        fields = inspect.signature(callee).bind(*arguments, **named).arguments
        node.persist(site.text.rpartition(".wrote_")[2], **fields)

    return {Alteration(Way.PERSIST): persist}


def _of_result(value: Any) -> Iterator[tuple[Alteration, Any]]:
    kind = type(value)
    if kind is int and abs(value) < SMALL:
        yield Alteration(Way.NUMBER, "one more"), value + 1
        yield Alteration(Way.NUMBER, "one less"), value - 1
    elif kind in (int, float):
        yield Alteration(Way.NUMBER, "doubled"), value * 2
        yield Alteration(Way.NUMBER, "halved"), kind(value / 2)
    elif kind in (list, tuple, dict, set, frozenset):
        if value:
            yield Alteration(Way.LESS, "is empty"), kind()
        if kind is list and len(value) > 1:
            yield Alteration(Way.LESS, "lacks its first element"), value[1:]
            yield Alteration(Way.LESS, "lacks its last element"), value[:-1]
    elif value is not None:
        yield Alteration(Way.LESS, "is None"), None


def _parts(text: str, value: Any, depth: int) -> Iterator[tuple[str, Any]]:
    """Yield a value and its first parts, each with the expression that gives it."""
    yield text, value
    if depth and isinstance(value, list | tuple):
        names = getattr(value, "_fields", None)
        for at, part in enumerate(islice(value, WIDTH)):
            yield from _parts(f"{text}.{names[at]}" if names else f"{text}[{at}]", part, depth - 1)


def _could_replace(one: Any, other: Any) -> bool:
    """Tell whether two values are plain data of one type, and differ."""
    if type(one) in (list, tuple) and type(other) in (list, tuple):
        alike = not one or not other or type(one[0]) is type(other[0])
        return alike and repr(list(one)) != repr(list(other))
    return type(one) is type(other) and type(one) in PLAIN and one != other
