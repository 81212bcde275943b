"""The operations of one key, with node and error: `splitbrain explain RUN --key K --around T`.

A witness is as small as it can be. To judge it, people want what else went on with that key.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.checkers.isolation.evidence import described
from splitbrain.checkers.values import name_of_key
from splitbrain.systems.contract import SECOND

from ..errors import UsageError
from ..judging.context import entries_at
from ..store.stored_verdict import KeyHistory
from ..support.documents import Json, typed
from .text import as_json, clock, plural, printable
from .witness.labels import label_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories import History


MAX_OPERATIONS = 40
MAX_KEYS_NAMED = 8


def key_history(
    history: History, key: str, around: float | None, faults: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the operations on `key` and the faults during them, as JSON data.

    If `around` is given, only the operations nearest to that second of the run are included.

    Raises:
        UsageError: the history has no such key, or no times.
    """
    every = [op for op in history if key in (op.key, as_json(op.key, 10_000))]
    if not every:
        keys = list(dict.fromkeys(name_of_key(op.key) for op in history if op.key is not None))
        named = ", ".join(keys[:MAX_KEYS_NAMED]) + (", ..." if len(keys) > MAX_KEYS_NAMED else "")
        raise UsageError(
            f"No operation has the key {key!r}; the keys are {named or 'none: leave out --key'}."
        )
    shown = every
    if around is not None:
        if any(op.time is None for op in every):
            raise UsageError("The history has no times, so leave out --around.")
        middle = bisect_left(every, around * SECOND, key=lambda op: op.time or 0)
        first = max(0, min(middle - MAX_OPERATIONS // 2, len(every) - MAX_OPERATIONS))
        shown = every[first : first + MAX_OPERATIONS]
    entries = entries_at(history, {op.complete for op in shown if op.complete is not None})
    operations = [
        {
            **described(op),
            "time": None if op.time is None else op.time / SECOND,
            "end_time": None if op.end_time is None else op.end_time / SECOND,
            "node": entries.get(-1 if op.complete is None else op.complete, {}).get("node"),
            "error": op.error,
        }
        for op in shown
    ]
    begin = (shown[0].time or 0) / SECOND
    end = max(op.end_time or op.time or 0 for op in shown) / SECOND
    during = [fault for fault in faults if fault["began"] <= end and (fault["ended"] or end) >= begin]
    return {"key": every[0].key, "of": len(every), "operations": operations, "faults": during}


def render_key_history(document: KeyHistory | Json) -> str:
    """Return a row for each operation, and one where a fault begins or ends."""
    document = typed(KeyHistory, document)
    rows = []
    for op in document.operations:
        times = f"{_time(op.time)}  {_time(op.end_time)}"
        who = f"{printable(str(op.node or '')):<8}{op.process!s:>7}  {op.position:>8}"
        label = label_of(replace(op, key=None)) + ("" if op.error is None else f"  ({op.error})")
        rows.append((op.time or 0.0, f"{times}  {who}  {op.status:<7}  {printable(label)}"))
    for fault in sorted(document.faults, key=lambda fault: fault.began or 0.0):
        name = printable(f"{fault.fault} ({fault.effect})")
        changes = ((fault.began, "begins"), (fault.ended, "ends"))
        rows += [(time, f"{_time(time)}  ** {name} {verb}") for time, verb in changes if time is not None]
    count = len(document.operations)
    part = "" if count == document.of else f"{count} of the "
    title = f"{part}{plural(document.of, 'operation')} on the key {printable(name_of_key(document.key))}:"
    head = f"{'sent':>9}  {'ended':>9}  {'node':<8}process  position  outcome  operation"
    return "\n".join([title, head, *(row for _, row in sorted(rows, key=lambda row: row[0]))])


def _time(seconds: float | None) -> str:
    return f"{'' if seconds is None else clock(seconds):>9}"
