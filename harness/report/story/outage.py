"""Makes a story's rows for an outage: each node's last success, its first failure, and the lasting error.

These are rows of a failure's story, with times in seconds of the run. They are read from the run's
`history.jsonl`. The violation's `Evidence` says which `nodes` `refused` which kinds, and on which `key`.
Where it names none, all count.

A request that meets a fault may fail, so the first failure is that of a request which met none. That does not
hold if the violation is that the system had to serve during the fault.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from splitbrain.systems.contract import SECOND

from ...judging.gather import only_reads
from ...judging.rules.attempts import READ_ONLY_TXN, commonest_errors, was_served
from ...support.documents import Document
from ..text import as_json, clock, plural
from .rows import Row

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from ...store.evidence import Evidence
    from ..witness.where import FaultWindow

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


class OutageRows(NamedTuple):
    """How an outage began, and at most one row on how it went on."""

    beginning: Sequence[Row] = ()
    lasting: Sequence[Row] = ()


class _Failure(NamedTuple):
    """A request that was not served. Times are seconds."""

    ended: float
    node: str
    f: str
    sent: float
    error: str


def is_outage(evidence: Evidence) -> bool:
    """Return whether a violation is that something was not served."""
    return evidence.is_of_stall or evidence.errors is not None or bool(evidence.ended)


def outage_rows(
    history: Path, evidence: Evidence, moment: float, faults: Sequence[FaultWindow]
) -> OutageRows:
    """Return the rows for the operations that were not served. `moment` is a second of the outage."""
    must_serve_in_faults = evidence.is_of_stall or bool(evidence.during)
    # A fault without an end, such as a node's death, is one that the system has to live with.
    unclaimed_faults = [] if must_serve_in_faults else [fault for fault in faults if fault.ended is not None]
    successes, failures = _follow_nodes(history, evidence, moment, unclaimed_faults)
    if unclaimed_faults and not failures:
        return outage_rows(history, evidence, moment, ())
    # The nodes that failed first are kept. Operations whose node is not known ("") come last.
    failing = sorted(failures, key=lambda node: (node == "", failures[node][0]))[:MAX_NODES]
    rows = [successes[node] for node in failing if node in successes]
    for node in failing:
        since = successes[node].time if node in successes else 0.0
        rows.append(_first_failure(failures[node][0], since, unclaimed_faults))
    # The node that served last may have been asked no more.
    last = [
        row for row in successes.values() if row.time == evidence.last_success / SECOND and row not in rows
    ]
    later = sorted(failure for of_node in failures.values() for failure in of_node[1:])
    return OutageRows([*rows, *last], [_lasting_error(later)] if later else [])


def _follow_nodes(
    history: Path, evidence: Evidence, moment: float, unclaimed_faults: Sequence[FaultWindow]
) -> tuple[dict[str, Row], dict[str, list[_Failure]]]:
    """Return each node's last success before an outage, and the later failures of the nodes that it affects.

    Failures during `unclaimed_faults`, under which the system need not serve, are left out.
    """
    successes: dict[str, Row] = {}
    failures: dict[str, list[_Failure]] = {}
    recovered = set[str]()
    for sent, answer in _attempts(history, evidence):
        node = answer.node or sent.node
        began = sent.time / SECOND
        ended = answer.time / SECOND
        is_too_early = answer.time < evidence.last_success  # followers may have refused all along
        is_too_late = 0 < evidence.ended < sent.time
        if is_too_early or is_too_late or node in recovered:
            continue
        if not was_served(answer.type, answer.error):
            is_accused = not evidence.nodes or node in (*evidence.nodes, "")
            if is_accused and not any(_met(fault, began, ended) for fault in unclaimed_faults):
                error = answer.error if isinstance(answer.error, str) else as_json(answer.error)
                failures.setdefault(node, []).append(_Failure(ended, node, sent.f, began, error))
        # A success up to `moment` shows that earlier failures were not this outage.
        elif ended <= moment or node not in failures:
            successes[node] = Row(ended, node, f"last success: {sent.f}", "witness")
            failures.pop(node, None)
        else:
            recovered.add(node)
    return successes, failures


def _met(fault: FaultWindow, began: float, ended: float) -> bool:
    return fault.is_on(began, ended) and began != fault.ended


def _first_failure(failure: _Failure, last_success: float, faults: Sequence[FaultWindow]) -> Row:
    is_after_fault = any(fault.is_on(last_success, failure.sent) for fault in faults)
    which = "first failure after the fault" if is_after_fault else "first failure"
    text = f"{which}: {failure.f}, sent at {clock(failure.sent)}, ends with {failure.error}"
    return Row(failure.ended, failure.node, text, "witness", is_wrong=True)


def _lasting_error(failures: Sequence[_Failure]) -> Row:
    """Return a row that quotes the commonest error in the second half of an outage's `failures`.

    The first half is ignored, since a node that is starting refuses connections at first.
    """
    [(error, _)] = commonest_errors((failure.error for failure in failures[len(failures) // 2 :]), limit=1)
    last = failures[-1]
    text = f"still failing, {plural(len(failures), 'request')} later; the error that lasted: {error}"
    return Row(last.ended, last.node, text, "witness", is_wrong=True)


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
