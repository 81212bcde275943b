"""What a page shows beyond a witness: the longest valid prefix, the anomalies by count, and lost elements.

A *witness* is the few operations that show a violation. Three kinds of violation get more:

    prefix_of      linearizability: the last steps of the longest valid order, and why no operation can follow
    anomalies_of   isolation: how often each anomaly occurs, of which the checker shows only one example
    lost_rows      a set: which node acknowledged the lost elements, and which final reads lack them

The evidence names an operation by its *position*, the place of its invocation among all lines of the history.
Its *index* counts only operations, and `history.invoke[index]` is its position.

All of it is computed from the history when the page is made, within a few seconds, so checking costs no more.
"""

from __future__ import annotations

import re
from array import array
from bisect import bisect_left
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from itertools import groupby, islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from splitbrain.checkers.budget import Budget, BudgetExceeded
from splitbrain.checkers.isolation import levels
from splitbrain.checkers.isolation.check import check_isolation
from splitbrain.checkers.linearizability.check import UNSET
from splitbrain.checkers.linearizability.explain.prefix import longest_prefix
from splitbrain.checkers.models import BUILT_IN
from splitbrain.checkers.models.base import ModelMismatch
from splitbrain.checkers.values import freeze, show
from splitbrain.histories.dialects.vocabulary import ADDRESS
from splitbrain.histories.directories import files_of
from splitbrain.histories.errors import HistoryError
from splitbrain.histories.history import INFO, OK

from ..documents import typed
from ..documents.evidence import StoredViolation
from ..history_data import time_text
from ..text import plural, printable
from .labels import label_of, value_text

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from splitbrain.checkers.models import Model
    from splitbrain.histories import History, Operation

    from ..documents.verdict import StoredVerdict

SECONDS, SECONDS_IF_ASKED = 3.0, 15.0
"""The time for one such computation: by default, and if the user has asked for it."""
STEPS_SHOWN, OPTIONAL_SHOWN = 8, 3
MAX_ROUNDS = 50
"""How often `anomalies_of` checks the history again, at most."""
MAX_LOST_ROWS = 200
PAUSE = 10**9
"""Nanoseconds between two lost elements from which they get rows of their own."""
NODE = re.compile(rb'(?:"node":|:node)\s*"([^"\\]{1,80})"')
"""The field `node` in a line of JSON or EDN."""


class StepRow(NamedTuple):
    """An operation in the table of a prefix."""

    label: str
    who: str
    says: str
    """The state after a step, or why it is illegal."""
    position: int


class PrefixView(NamedTuple):
    """The end of a prefix. `scope` says which operations it orders."""

    scope: str
    length: int
    steps: Sequence[StepRow]
    state: str
    illegal: Sequence[StepRow]
    optional: Sequence[StepRow] = ()


def _model(verdict: StoredVerdict) -> Model | None:
    return next((built_in() for built_in in BUILT_IN if built_in.name == verdict.model), None)


def _at(history: History, position: int) -> Operation:
    return history[bisect_left(history.invoke, position)]


def _row(history: History, operation: Operation, says: str) -> StepRow:
    fields = {name: getattr(operation, name) for name in ("f", "value", "result", "status", "applied")}
    who = ", ".join(filter(None, [time_text(history, operation.time), operation.by, operation.place]))
    return StepRow(label_of(fields), printable(who), printable(says), operation.invoke)


def prefix_of(
    violation: StoredViolation,
    verdict: StoredVerdict,
    history: History,
    proof: Mapping[str, Any] | None,
) -> PrefixView | None:
    """Return the longest valid prefix before a violation of linearizability, if there is one to show."""
    evidence = violation.evidence
    model = _model(verdict)
    # A cut says at which operation the checker's search got `stuck`, and which `order` it had by then.
    cut = evidence.furthest or evidence.cut
    stuck = cut.stuck if cut else evidence.stuck
    is_about_an_order = violation.kind == "LIN" and evidence.anomaly is None
    if not is_about_an_order or stuck is None or not history:
        return None
    prefix = None
    if model is not None and not model.dependencies:
        with suppress(BudgetExceeded, ModelMismatch):
            prefix = longest_prefix(
                history, model, stuck, Budget(SECONDS), (proof or {}).get("initial", UNSET)
            )
    if prefix is not None and prefix.illegal:
        return PrefixView(
            f"key {show(evidence.key)}" if history.keyed else "the history",
            len(prefix.steps),
            [_row(history, call, show(state)) for call, state in prefix.steps[-STEPS_SHOWN:]],
            printable(show(prefix.state)),
            [_row(history, call, why) for call, why in prefix.illegal],
            [_row(history, call, show(state)) for call, state in prefix.optional[-OPTIONAL_SHOWN:]],
        )
    if cut is None or cut.order is None:
        return None
    # A user's model is not run for a page, so this is how far its search of the witness came.
    steps = [_row(history, _at(history, call), "") for call in cut.order[-STEPS_SHOWN:]]
    illegal = _row(history, _at(history, stuck), f"the model refuses it in the state {cut.words}")
    return PrefixView("the operations above", cut.order_in_all, steps, printable(cut.words), [illegal])


class Anomalies(NamedTuple):
    """The anomalies of a history by name. `is_all` says whether the counting came to its end."""

    holds: str | None
    """The strongest level that holds; None if none does, and "" if that is not known."""
    counts: Sequence[tuple[str, int]]
    is_all: bool
    further: Sequence[StoredViolation] = ()
    """The violations that the verdict lacks, if they share no transaction with an earlier one."""


def anomalies_of(verdict: StoredVerdict, history: History, seconds: float = SECONDS) -> Anomalies | None:
    """Count the anomalies in a history of transactions, or return None if its verdict has none.

    The checker shows one cycle of each class. To find more, *forget* the transactions of each witness, and
    check again. A forgotten transaction looks as if it had timed out: its reads are gone, which breaks its
    cycle and invents no anomaly. The rounds end when the history passes, or nothing new shows.
    """
    found = [
        violation.evidence
        for violation in verdict.violations
        if violation.evidence.holds is not msgspec.UNSET
    ]
    if not found:
        return None
    holds = None if found[0].holds is None else str(found[0].holds)
    level = verdict.checks[0].checker
    model = _model(verdict)
    counts: Counter[str] = Counter()
    further: list[StoredViolation] = []
    # The checker has counted some anomalies itself. `counts | totals` takes the larger number of each.
    totals = Counter[str]({str(evidence.anomaly): evidence.times or 1 for evidence in found})
    budget = Budget(seconds)
    forgotten = set[int]()
    for _ in range(MAX_ROUNDS):
        fresh = set[int]()
        for anomaly in found:
            members = {bisect_left(history.invoke, operation.position) for operation in anomaly.operations}
            # Each witness of the verdict counts. A later one counts only if it has an ok transaction that no
            # earlier witness had.
            is_new = any(history.status[index] == OK for index in members - forgotten - fresh)
            counts[str(anomaly.anomaly)] += is_new or not forgotten
            fresh |= members
        if fresh <= forgotten or model is None or not model.dependencies or level not in levels.LEVELS:
            break
        forgotten |= fresh
        result = check_isolation(_without_reads(history, forgotten), model, consistency=level, budget=budget)
        if result.valid is not False:
            return Anomalies(
                holds,
                _named(counts | totals),
                result.valid is True or forgotten.issuperset(range(len(history))),
                further,
            )
        again = [typed(StoredViolation, violation.to_json()) for violation in result.violations]
        found = [violation.evidence for violation in again]
        altered = {history.invoke[index] for index in forgotten}
        further += [
            violation
            for violation in again
            if violation.evidence.times is None  # that would count only what has not been forgotten
            and altered.isdisjoint(operation.position for operation in violation.evidence.operations)
        ]
    return Anomalies(holds, _named(counts | totals), is_all=False, further=further)


def _named(counts: Counter[str]) -> list[tuple[str, int]]:
    return [(levels.in_words(name), count) for name, count in counts.most_common() if count]


def _without_reads(history: History, indices: Collection[int]) -> History:
    """Return a history in which these transactions have an unknown outcome, and so no results."""
    status = array("q", history.status)
    results = list(history.results)
    for index in indices:
        if status[index] == OK:
            status[index] = INFO
            results[index] = None
    versions = {index: version for index, version in history.versions.items() if index not in indices}
    return replace(history, status=status, results=results, versions=versions)


class LostRow(NamedTuple):
    """Elements that one node acknowledged one after the other, and that the same final reads lack."""

    node: str
    when: str
    total: int
    elements: str
    lacking: str


def lost_rows(violations: Sequence[StoredViolation], history: History) -> tuple[list[LostRow], int]:
    """Return the rows of the table of lost elements, by node and time, and how many elements there are."""
    # For each lost (key, element), the final reads that lack it. The stuck read lacks all of them.
    lacking: dict[Any, list[Operation]] = {}
    for evidence in (violation.evidence for violation in violations):
        if evidence.lost is not None and evidence.stuck is not None:
            read = _at(history, evidence.stuck)
            key = history.key[read.index]
            lost = set(map(freeze, evidence.lost))
            for final_read in _final_reads(history, read):
                for element in lost.difference(
                    map(freeze, final_read.result) if final_read.index != read.index else ()
                ):
                    lacking.setdefault((key, element), []).append(final_read)
    if not lacking:
        return [], 0
    adds: dict[Any, Operation] = {}
    for index, (key, value) in enumerate(zip(history.key, history.values, strict=True)):
        if value is not None and (element := (key, freeze(value))) in lacking and element not in adds:
            adds[element] = history[index]
    nodes = _nodes(history, [*adds.values(), *(read for reads in lacking.values() for read in reads)])
    # For each lost element: the node that acknowledged it, the position of its add, the nodes whose reads
    # lack it, and the index of its add. Neighbours with the same node and readers share a row.
    placed = sorted(
        (
            nodes[add.index],
            add.invoke,
            ", ".join(dict.fromkeys(nodes[read.index] for read in lacking[element])),
            add.index,
        )
        for element, add in adds.items()
    )
    rows = (
        _lost_row(history, node, run, readers)
        for (node, readers), group in groupby(placed, key=lambda placement: (placement[0], placement[2]))
        for run in _runs([history[placement[3]] for placement in group])
    )
    return list(islice(rows, MAX_LOST_ROWS)), len(adds)


def _final_reads(history: History, read: Operation) -> list[Operation]:
    """Return a read that lacks elements, and the other final reads of its key: a checker names only one."""
    others = (history[index] for index in sorted(history.final - {read.index}))
    alike = (other for other in others if (other.f, other.key, other.status) == (read.f, read.key, "ok"))
    return [read, *(other for other in alike if isinstance(other.result, list))]


def _runs(adds: Sequence[Operation]) -> Iterator[list[Operation]]:
    """Split adds wherever more than `PAUSE` lies between two of them."""
    run: list[Operation] = []
    for add in adds:
        if run and (add.time or 0) - (run[-1].time or 0) > PAUSE:
            yield run
            run = []
        run.append(add)
    yield run


def _lost_row(history: History, node: str, adds: Sequence[Operation], readers: str) -> LostRow:
    moments = dict.fromkeys(time_text(history, add.time) or add.place for add in (adds[0], adds[-1]))
    elements = value_text([add.value for add in adds])[1:-1]
    lacking = readers if readers.count(",") < STEPS_SHOWN else plural(readers.count(",") + 1, "reader")
    return LostRow(printable(node), " to ".join(moments), len(adds), printable(elements), printable(lacking))


def _nodes(history: History, operations: Sequence[Operation]) -> dict[int, str]:
    """Return by index the node that answered each operation, or else its client."""
    nodes = {}
    for operation in operations:
        # Among the fields that the reader did not use, an address is taken for the node.
        unread = history.unread.get(operation.index, {}).values()
        named = (element for element in unread if isinstance(element, str) and ADDRESS.fullmatch(element))
        nodes[operation.index] = next(named, operation.by)
    if (lines := history.lines) is None:
        return nodes
    wanted = {lines[operation.complete or operation.invoke]: operation.index for operation in operations}
    with suppress(OSError, HistoryError):  # a history doesn't keep the field `node`, and its file may be gone
        source = files_of(Path(history.source))[0]
        if source.is_file():
            with source.open("rb") as file:
                for number, line in enumerate(islice(file, max(wanted)), start=1):
                    if number in wanted and len(found := NODE.findall(line)) == 1:
                        nodes[wanted[number]] = found[0].decode(errors="replace")
    return nodes
