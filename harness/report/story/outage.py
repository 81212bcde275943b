"""The rows of an outage: each node's last success, and its first failure after that.

These are rows of a failure's story, with times in seconds of the run. They are read from the run's
`history.jsonl`. The violation's `Evidence` says which kinds were `refused` and on which `key`; if it
names none, all count.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

import msgspec

from splitbrain.systems.contract import SECOND

from ...judging.gather import only_reads
from ...judging.rules.attempts import READ_ONLY_TXN, was_served
from ..documents import Document
from ..text import as_json, clock
from .rows import Row

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..documents.evidence import Evidence

MAX_NODES = 9


class _Entry(Document, frozen=True, kw_only=True):
    """A line of a run's history. A `History` doesn't keep the node."""

    process: int
    type: str
    f: str
    time: int
    key: object = None
    node: str = ""
    error: object = None
    value: object = None

    @property
    def kind(self) -> str:
        """The kind of operation as the judge names it, which sets read-only transactions apart."""
        return READ_ONLY_TXN if only_reads(self.f, self.value) else self.f


def is_outage(evidence: Evidence) -> bool:
    """Return whether a violation is that something was not served."""
    return evidence.is_of_stall or evidence.errors is not None


def outage_rows(history: Path, evidence: Evidence, moment: float) -> list[Row]:
    """Return the rows for the operations that were not served. `moment` is a second of the outage."""
    successes: dict[str, Row] = {}
    failures: dict[str, Row] = {}
    for sent, answer in _attempts(history, evidence):
        node = answer.node or sent.node
        ended = answer.time / SECOND
        if answer.time < evidence.last_success:  # followers may have refused all along
            continue
        if not was_served(answer.type, answer.error):
            error = answer.error if isinstance(answer.error, str) else as_json(answer.error)
            text = f"first failure: {sent.f}, sent at {clock(sent.time / SECOND)}, ends with {error}"
            failures.setdefault(node, Row(ended, node, text, "witness", is_wrong=True))
        # A success up to `moment` shows that earlier failures were not this outage. A later success is the
        # recovery, and is ignored if the node has failed.
        elif ended <= moment or node not in failures:
            successes[node] = Row(ended, node, f"last success: {sent.f}", "witness")
            failures.pop(node, None)
    # The nodes that failed first are kept. Operations whose node is not known ("") come last.
    failing = sorted(failures, key=lambda node: (node == "", failures[node]))[:MAX_NODES]
    rows = [row for node in failing for row in (successes.get(node), failures[node]) if row is not None]
    # The node that served last may have been asked no more.
    last = (row for row in successes.values() if row.time == evidence.last_success / SECOND)
    return [*rows, *(row for row in last if row not in rows)]


def _attempts(history: Path, evidence: Evidence) -> Iterator[tuple[_Entry, _Entry]]:
    """Yield the invocation and the completion of each operation of the kind and key that were refused."""
    decoder = msgspec.json.Decoder(_Entry)
    running: dict[int, _Entry] = {}
    with suppress(OSError), history.open("rb") as lines:
        for line in lines:
            try:
                entry = decoder.decode(line)
            except msgspec.DecodeError:  # a line of the nemesis, or a torn one
                continue
            is_of_kind = not evidence.refused or entry.kind in evidence.refused
            if entry.type == "invoke" and is_of_kind and evidence.key in (None, entry.key):
                running[entry.process] = entry
            elif (sent := running.pop(entry.process, None)) is not None:
                yield sent, entry
