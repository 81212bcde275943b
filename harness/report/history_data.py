"""Encodes a history for the pages' scripts, as compressed columns of integers.

Positions and times are delta-encoded, and keys and labels are interned. A column is as many bytes wide as its
largest number needs. It is stored in byte planes, the lowest first, which deflate compresses well. `unpack`
in `templates/history.js` decodes it. Times are microseconds.
"""

from __future__ import annotations

import sys
import zlib
from array import array
from base64 import b64encode
from bisect import bisect_left
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.clock import SECOND, has_ticks, origin_of
from splitbrain.histories.history import LAST, NEVER, NO_TIME, STATUSES
from splitbrain.histories.nemesis import faults_of

from ..store.evidence import ShownOperation
from .text import as_json, clock, printable, shorten
from .witness.labels import label_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from splitbrain.histories import History

    from ..analysis.file_context import HistoryFile

MAX_OPERATIONS = 1_000_000
"""The most operations in a page. Of a longer history, it has those around the first violation."""
MAX_FAULTS = 2_000
MAX_LABEL_CHARS = 40
MAX_SEARCHED_CHARS, ALL_LABELS_CHARS = 400, 4_000_000
"""The limits on the length of one operation's label, and of all labels together.

Labels are longer than a bar can show, because the page's search reads them.
"""
MAX_UNREAD_CHARS = 200
MICROSECOND = 1000
MAX_LAG_SHARE = 0.05
_WIDTHS = ((1, "B"), (2, "H"), (4, "I"), (8, "Q"))


class FaultSpan(NamedTuple):
    """A fault with the positions and times of its begin and end. Those of one that never ended are None."""

    name: str
    begin: int
    end: int | None
    began: int | None
    ended: int | None


def pack(numbers: Sequence[int]) -> dict[str, Any]:
    """Encode a column as its minimum, the byte width of the offsets from it, and their byte planes."""
    low = min(numbers, default=0)
    most = max(numbers, default=0) - low
    width, code = next(each for each in _WIDTHS if most < 1 << 8 * each[0])
    column = array(code, [number - low for number in numbers] if low else numbers)
    if sys.byteorder == "big":
        column.byteswap()
    plain = column.tobytes()
    planes = b"".join(plain[place::width] for place in range(width))
    return {"low": low, "width": width, "bytes": _compressed(planes)}


def pack_texts(texts: Iterable[str]) -> str:
    """Join texts that have no line breaks into lines, and return them compressed and in base64."""
    return _compressed("\n".join(texts).encode("utf-8", "replace"))


def _compressed(plain: bytes) -> str:
    return b64encode(zlib.compress(plain, 6)).decode()


def differences(values: Iterable[int]) -> list[int]:
    """Return the difference of each number from the one before, and of the first from 0."""
    return [later - earlier for earlier, later in pairwise([0, *values])]


def history_data(
    file: HistoryFile, near: int | None, proof: Mapping[str, Any] | None = None
) -> dict[str, Any]:
    """Encode a history as compressed columns for the script of a page.

    If it has too many operations, only those around the position `near` are included. If `proof` has a
    linearization, each operation's place in it is included too.
    """
    history = file.history
    chosen = _chosen(history, near)
    label_chars = max(MAX_LABEL_CHARS, min(MAX_SEARCHED_CHARS, ALL_LABELS_CHARS // max(1, len(chosen))))
    nodes, are_derived = file.nodes(chosen)
    part = slice(chosen.start, chosen.stop)
    labels: dict[str, int] = {}
    invokes = history.invoke[part]
    ends = history.complete[part]
    numbers = [labels.setdefault(text, len(labels)) for text in _labels(history, chosen, label_chars)]
    data: dict[str, Any] = {
        "operations": len(history),
        "count": len(chosen),
        "invoke": pack(differences(invokes)),
        "span": pack([0 if end == NEVER else end - begin for begin, end in zip(invokes, ends, strict=True)]),
        "process": pack(history.process[part]),
        "clients": dict(history.clients),
        "status": pack(history.status[part]),
        "function": pack(history.f[part]),
        "functions": [printable(each) for each in history.functions],
        "key": pack(history.key[part]) if history.keyed else None,
        "keys": [key_text(key) for key in history.keys] if history.keyed else [],
        # None: each has a label of its own, in order.
        "label": None if len(labels) == len(chosen) else pack(numbers),
        "labels": pack_texts(labels),
        **_interned("node", nodes, MAX_LABEL_CHARS),
        "nodes_are_derived": are_derived,
        **_interned("error", _errors(history, chosen), label_chars),
        "faults": list(fault_spans(history))[:MAX_FAULTS],
        "unread": pack_texts(unread_text(history, index) for index in chosen) if history.unread else None,
        **_times(history, part),
    }
    if proof is not None and proof.get("kind") == "linearizations":
        data["rank"] = pack(_ranks(invokes, proof))
        data["ranked_by_key"] = len(proof["keys"]) > 1
    return data


def _interned(name: str, texts: Sequence[str], most_chars: int) -> dict[str, Any]:
    """Encode `texts` as a column of indexes under the key `name`, and the distinct texts under its plural.

    Index 0 stands for the empty text.
    """
    numbers = {text: number for number, text in enumerate(dict.fromkeys(["", *texts]))}
    return {
        name: pack([numbers[text] for text in texts]) if len(numbers) > 1 else None,
        f"{name}s": pack_texts(shorten(printable(text), most_chars) for text in numbers),
    }


def _errors(history: History, chosen: range) -> list[str]:
    texts = [""] * len(chosen)
    for index, error in history.errors.items():
        if index in chosen:
            texts[index - chosen.start] = (
                error if isinstance(error, str) else as_json(error, MAX_SEARCHED_CHARS)
            )
    return texts


def _chosen(history: History, near: int | None) -> range:
    count = len(history)
    if count <= MAX_OPERATIONS:
        return range(count)
    middle = count if near is None else bisect_left(history.invoke, near)
    first = max(0, min(middle - MAX_OPERATIONS // 2, count - MAX_OPERATIONS))
    return range(first, first + MAX_OPERATIONS)


def key_text(key: Any) -> str:
    """Return a key as the page shows it."""
    return shorten(printable(as_json(key)), MAX_LABEL_CHARS)


def _labels(history: History, chosen: range, most_chars: int) -> Iterator[str]:
    """Yield the label of each operation. Labels are cached, since they take most of the time here."""
    cache: dict[tuple[Any, ...], str] = {}
    for index in chosen:
        value = history.values[index]
        result = history.results[index]
        applied = index not in history.unapplied
        plain = (history.f[index], history.status[index], applied, value, result)
        # Only numbers and strings are safe cache keys: True equals 1, and lists are unhashable.
        known = type(value) in _PLAIN and type(result) in _PLAIN
        text = cache.get(plain) if known else None
        if text is None:
            operation = ShownOperation(
                f=history.functions[history.f[index]],
                value=value,
                result=result,
                status=STATUSES[history.status[index]],
                applied=applied,
            )
            text = shorten(label_of(operation), most_chars)
            if known:
                cache[plain] = text
        yield text


_PLAIN = (int, str, type(None))


def unread_text(history: History, index: int) -> str:
    """Return as text the extra fields of an operation in its history file, which the model has ignored."""
    fields = history.unread.get(index, {}).items()
    text = ", ".join(f"{field.name} {as_json(value, MAX_LABEL_CHARS)}" for field, value in fields)
    return shorten(printable(text), MAX_UNREAD_CHARS)


def time_text(history: History, time: int | None) -> str:
    """Return a time stamp as the pages show it; "" if there is none."""
    if time is None:
        return ""
    return f"time {time}" if has_ticks(history) else clock((time - origin_of(history)) / SECOND)


def _times(history: History, part: slice) -> dict[str, Any]:
    """Return the start and duration of each operation, if all starts were recorded and are in order."""
    begins = history.time[part]
    ends = history.end_time[part]
    # Jepsen's threads take their time stamps before they log them, so these may be a little out of order.
    latest = list(accumulate(begins, max))
    lag = max((most - begin for most, begin in zip(latest, begins, strict=True)), default=0)
    if NO_TIME in begins or (lag and lag > MAX_LAG_SHARE * (latest[-1] - latest[0])):
        return {"time": None, "length": None}
    origin = origin_of(history)
    unit = 1 if has_ticks(history) else MICROSECOND
    starts = [(begin - origin) // unit for begin in latest]
    lengths = [
        -1 if end in (NO_TIME, LAST) else max(0, (end - origin) // unit - begin)
        for begin, end in zip(starts, ends, strict=True)
    ]
    return {"time": pack(differences(starts)), "length": pack(lengths), "ticks": unit == 1}


def fault_spans(history: History) -> Iterator[FaultSpan]:
    """Yield the faults of a history's nemesis."""
    origin = origin_of(history)
    unit = 1 if has_ticks(history) else MICROSECOND

    def moment(time: int | None) -> int | None:
        return None if time is None else (time - origin) // unit

    for fault in faults_of(history.nemesis):
        begin = fault.begin
        end = fault.end and fault.end.completed_position
        ended = fault.end and fault.end.completed_time
        yield FaultSpan(printable(fault.name), begin.position, end, moment(begin.time), moment(ended))


def _ranks(invokes: Sequence[int], proof: Mapping[str, Any]) -> list[int]:
    """Return each operation's place in its key's order, counted from 1; 0 for one that is not in it."""
    places = {
        position: rank for each in proof["keys"] for rank, position in enumerate(each["order"], start=1)
    }
    return [places.get(position, 0) for position in invokes]
