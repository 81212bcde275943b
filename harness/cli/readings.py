"""How a history from anywhere is to be read: the options that say so, and what is tried without."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import click

from splitbrain.histories import HistoryError, Names, read_history
from splitbrain.histories.readers.names import ALIASES

from ..errors import UsageError
from .options import parse_json

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from splitbrain.checkers.beginnings import Beginning
    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.models import Model
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

    from .deciding import Asked

ANY = "any"


def _known_form(
    _context: click.Context, _parameter: click.Parameter, texts: tuple[str, ...]
) -> tuple[str, ...]:
    """Refuse what is neither `any` nor JSON nor KEY=JSON before a file is read."""
    for text in texts:
        if text != ANY:
            _parse(text)
    whole = [text for text in texts if text == ANY or _parse(text)[0] is None]
    if len(whole) > 1:
        raise click.BadParameter(f"{' and '.join(whole)} can't both be the value of every key")
    return texts


def _pairs(
    _context: click.Context, _parameter: click.Parameter, texts: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    """Read `ours=theirs,..`."""
    pairs = [pair.partition("=") for text in texts for pair in text.split(",") if pair]
    for left, equals, _ in pairs:
        if not (left and equals):
            raise click.BadParameter(f"{left or '='} is no pair such as one=other")
    return tuple((left.strip(), right.strip()) for left, _, right in pairs)


def _fields(
    context: click.Context, parameter: click.Parameter, texts: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    pairs = _pairs(context, parameter, texts)
    for own, _ in pairs:
        if own not in ALIASES:
            raise click.BadParameter(f"{own} is none of our fields, which are {', '.join(ALIASES)}")
    return pairs


READING_OPTIONS = (
    click.option(
        "--map",
        "fields",
        multiple=True,
        callback=_fields,
        metavar="OURS=THEIRS,..",
        help="Which field of the file means what, such as process=client,f=op.",
    ),
    click.option(
        "--rename",
        "words",
        multiple=True,
        callback=_pairs,
        metavar="THEIRS=OURS,..",
        help="What the file's functions and types of entries mean, such as Put=put,timeout=info.",
    ),
    click.option(
        "--initial",
        multiple=True,
        callback=_known_form,
        metavar="JSON|KEY=JSON|any",
        help="What each key held before any write, or one key; any: what was read first. [default: null]",
    ),
    click.option(
        "--order",
        type=click.Choice(["lines", "time", "clocks"]),
        help="What tells the order: lines, time stamps, or stamps of clocks that differ. [default: lines]",
    ),
    click.option(
        "--numbers",
        type=click.Choice(["exact", "text"]),
        help="Whether the text of a number is another value (exact), or that number (text). [default: exact]",
    ),
    click.option(
        "--null",
        metavar="WORD",
        help='What the file says where nothing was there, such as "not found" or -1. [default: null]',
    ),
)


def read_as_stated(path: Path, asked: Asked, *, tolerate_torn: bool = False) -> History:
    """Read a history as the options say.

    Raises:
        HistoryError: it isn't one, or not that way.
    """
    names = Names(dict(asked.fields), dict(asked.words))
    history = read_history(
        path,
        format=asked.file_format,
        keyed=asked.keyed,
        names=names,
        data_types=_data_types(asked.model),
        tolerate_torn=tolerate_torn,
    )
    if asked.keyed == "auto":
        _refuse_missing_keys(history)
    if asked.order == "time":
        from splitbrain.histories.time_order import by_time  # noqa: PLC0415  only when asked for

        history = by_time(history)
    if asked.order == "clocks":
        from splitbrain.histories.several_clocks import by_several_clocks  # noqa: PLC0415  only when asked for

        history = by_several_clocks(history)
    if asked.numbers == "text":
        from splitbrain.histories.text_numbers import as_numbers  # noqa: PLC0415  only when asked for

        history = as_numbers(history)
    if asked.null is not None:
        from splitbrain.histories.null_words import with_null  # noqa: PLC0415  only when asked for

        history = with_null(history, asked.null)
    return history


def _data_types(model: str | None) -> list[tuple[str, ...]]:
    """Return the functions of each of our data types that a history may be about."""
    from splitbrain.checkers.models import BUILT_IN  # noqa: PLC0415  `--help` needs none

    return [each.functions for each in BUILT_IN if model in (None, each.name)]


OF_CELLS = frozenset({"read", "write", "cas", "get", "put", "append", "delete"})
"""Functions of one data type: if one of them has a key, all have."""


def _refuse_missing_keys(history: History) -> None:
    """Refuse a history in which an operation has no key that another one like it has.

    Raises:
        HistoryError: it names both lines.
    """
    if None not in history.keys or not history.keyed:
        return
    without = history.keys.index(None)
    first: dict[tuple[str, bool], int] = {}
    for index, (f, key) in enumerate(zip(history.f, history.key, strict=True)):
        name = history.functions[f]
        first.setdefault(("" if name in OF_CELLS else name, key == without), index)
    for (like, missing), index in first.items():
        other = first.get((like, False))
        if missing and other is not None:
            raise HistoryError(
                history.source,
                None,
                f"the {_placed(history, index)} has no key, and the {_placed(history, other)} has one. Give"
                " all operations a key, or say --keyed no if they are about one object",
            )


def _placed(history: History, index: int) -> str:
    """Return the name of an operation and where it stands."""
    position, name = history.invoke[index], history.functions[history.f[index]]
    return (
        f"{name} of position {position}"
        if history.lines is None
        else f"{name} of line {history.lines[position]}"
    )


STATED = ("file_format", "fields", "words", "order", "numbers", "null")
"""The options that say how a file is read, beside those that a certificate of linearizability has anyway."""


def with_reading(result: CheckResult, asked: Asked) -> CheckResult:
    """Return the result with a certificate that says how its history is to be read."""
    default = type(asked)()
    told = {name: getattr(asked, name) for name in STATED if getattr(asked, name) != getattr(default, name)}
    if not told or result.certificate is None:
        return result
    return replace(result, certificate={**result.certificate, "reading": told})


def stated_beginning(history: History, model: Model, asked: Asked, budget: Budget) -> Beginning | None:
    """Return what objects held at first as the options say it; None if they don't.

    Raises:
        UsageError: the history has no such key.
    """
    if not asked.initial:
        return None
    from splitbrain.checkers.beginnings import Beginning  # noqa: PLC0415  only when asked for

    start = Beginning(model.initial)
    named = []
    for text in asked.initial:
        if text == ANY:
            start = shown_beginning(history, model, asked, budget) or start
            continue
        key, value = _parse(text)
        if key is None:
            start = Beginning(value)
        else:
            named.append((_known_key(history, key), value))
    return start._replace(initials=(*start.initials, *named))


def whole_value(texts: Sequence[str], otherwise: Any) -> Any:
    """Return what all keys held at first, for a history that isn't there yet.

    Raises:
        UsageError: that depends on the history.
    """
    if not texts:
        return otherwise
    key, value = (ANY, None) if ANY in texts else _parse(texts[0])
    if key is not None or len(texts) > 1:
        raise UsageError("While a file grows, --initial is one value for all keys.")
    return value


def shown_beginning(
    history: History, model: Model, asked: Asked, budget: Budget, suspect: Any = None
) -> Beginning | None:
    """Return what objects held at first, as far as the history shows it (see `checkers/beginnings.py`)."""
    from splitbrain.checkers.beginnings import beginning  # noqa: PLC0415  only for convictions

    keyed = history.keyed if asked.keyed == "auto" else asked.keyed == "yes"
    return beginning(history, model, keyed=keyed, nil_reads=asked.nil_reads, suspect=suspect, budget=budget)


def _parse(text: str) -> tuple[str | None, Any]:
    """Return the key that a text names, if it does, and the value.

    Raises:
        BadParameter: there is no value in it.
    """
    try:
        return None, parse_json(text)
    except ValueError as error:
        key, equals, value = text.partition("=")
        if not equals:
            raise click.BadParameter(f"{text!r} is not JSON: {error}") from error
        try:
            return key, parse_json(value)
        except ValueError as wrong:
            raise click.BadParameter(f"{value!r}, the value of key {key}, is not JSON: {wrong}") from wrong


def _known_key(history: History, text: str) -> Any:
    """Return the history's key that a text stands for: itself, or what it is as JSON.

    What transactions act on are keys as well, where the history has no others.
    """
    from splitbrain.histories.conventions import is_transaction  # noqa: PLC0415  only when asked for

    keys: Sequence[Any] = history.keys
    if all(key is None for key in keys):
        transactions = filter(is_transaction, history.values)
        keys = list(dict.fromkeys(cell for value in transactions for _, cell, _ in value)) or keys
    if text in keys:
        return text
    try:
        key = parse_json(text)
    except ValueError:
        key = text
    if key in keys:
        return key
    known = ", ".join(str(each) for each in keys[:10])
    raise UsageError(f"{history.source} has no key {text} to begin with a value; its keys are {known}.")
