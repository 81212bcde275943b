"""What a page shows beyond a witness: the longest valid prefix, the anomalies by count, and lost elements.

A witness is the few operations that show a violation. Three kinds of violation get more:

    prefix_of      linearizability: the last steps of the longest valid order, and why no operation can follow
    anomalies_of   isolation: how often each anomaly occurs, of which the checker shows only one example
    lost_rows      a set: which node acknowledged the lost elements, and which final reads lack them

The evidence names an operation by its position, the place of its invocation among all lines of the history.
Its index counts only operations, and `history.invoke[index]` is its position.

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
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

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
from splitbrain.histories.history import INFO, OK, as_logged

from ...store.evidence import StoredViolation
from ...support.documents import typed
from ..history_data import time_text
from ..text import plural, printable
from .labels import label_of, value_text

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from splitbrain.checkers.models import Model
    from splitbrain.histories import History, Operation

    from ...store.evidence import Evidence
    from ...store.stored_verdict import StoredVerdict

SECONDS, SECONDS_IF_ASKED = 3.0, 15.0
"""The time limit for one further analysis of a history: by default, and if the user has asked for it."""
STEPS_SHOWN, OPTIONAL_SHOWN = 8, 3
"""How often `anomalies_of` checks the history again, at most."""
MAX_LOST_ROWS = 200
PAUSE = 10**9
"""Lost elements get separate rows if their adds are more than this many nanoseconds apart."""
NODE = re.compile(rb'(?:"node":|:node)\s*"([^"\\]{1,80})"')
"""The field `node` in a line of JSON or EDN."""


class StepRow(NamedTuple):
    """An operation as a row in the table that shows the longest linearizable prefix of a history."""

    label: str
    who: str
    says: str
    """The state after a step, or why it is illegal."""
    position: int


class PrefixView(NamedTuple):
    """The last steps of the longest linearizable prefix of a history, and the operations that can't follow.

    `scope` says which operations the prefix covers, such as those of one key.
    """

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
    operation = as_logged(operation)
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
    """How often each transaction anomaly occurs in a history. `is_all` is False if there may be more."""

    holds: str | None
    """The strongest level that holds; None if none does, and "" if that is not known."""
    counts: Sequence[tuple[str, int]]
    is_all: bool
    further: Sequence[StoredViolation] = ()
    """The violations that the verdict lacks, if they share no transaction with an earlier one."""


def anomalies_of(verdict: StoredVerdict, history: History, seconds: float = SECONDS) -> Anomalies | None:
    """Count the anomalies in a history of transactions, or return None if its verdict has none.

    The checker shows one cycle of each class. To find more, forget the transactions of each witness, and
    check again. A forgotten transaction looks as if it had timed out: its reads are gone, which breaks its
    cycle and invents no anomaly. That ends when the history passes, nothing new shows, or time is up.
    """
    # Only the evidence of an isolation anomaly says which level `holds`.
    anomalies = [
        violation.evidence
        for violation in verdict.violations
        if violation.evidence.holds is not msgspec.UNSET
    ]
    if not anomalies:
        return None
    holds = None if anomalies[0].holds is None else str(anomalies[0].holds)
    level = verdict.checks[0].checker
    model = _model(verdict)
    counted_by_checker = Counter[str]({str(anomaly.anomaly): anomaly.times or 1 for anomaly in anomalies})
    counted_here: Counter[str] = Counter()
    further: list[StoredViolation] = []
    budget = Budget(seconds)
    forgotten = set[int]()
    is_all = False
    while True:
        in_witnesses = _count_new_anomalies(anomalies, history, forgotten, counted_here)
        if in_witnesses <= forgotten or budget.ended:
            break
        if model is None or not model.dependencies or level not in levels.LEVELS:
            break  # the check can't be repeated here, as with a user's own model
        forgotten |= in_witnesses
        result = check_isolation(_without_reads(history, forgotten), model, consistency=level, budget=budget)
        if result.valid is not False:
            is_all = result.valid is True or forgotten.issuperset(range(len(history)))
            break
        violations = [typed(StoredViolation, violation.to_json()) for violation in result.violations]
        anomalies = [violation.evidence for violation in violations]
        further += _unaffected_by_forgetting(violations, history, forgotten)
    larger_counts = counted_here | counted_by_checker
    # A kind that showed only in the edited history has no example that the page could draw.
    shown = {*counted_by_checker, *(str(violation.evidence.anomaly) for violation in further)}
    found = {name: count for name, count in larger_counts.most_common() if count}
    counts = [(levels.in_words(name), count) for name, count in found.items() if name in shown]
    return Anomalies(holds, counts, is_all and found.keys() <= shown, further)


def _count_new_anomalies(
    anomalies: Sequence[Evidence], history: History, forgotten: set[int], counts: Counter[str]
) -> set[int]:
    """Add the anomalies of one repeated check to `counts`, and return the indices of their transactions.

    `forgotten` are the transactions of the anomalies from earlier checks. In the first check every anomaly
    counts. Later, one counts only if it has an ok transaction that no earlier anomaly had.
    """
    is_first_round = not forgotten
    in_witnesses = set[int]()
    for anomaly in anomalies:
        positions = {operation.position for operation in anomaly.operations}.difference(anomaly.cited)
        members = {bisect_left(history.invoke, position) for position in positions}
        is_new = any(history.status[index] == OK for index in members - forgotten - in_witnesses)
        counts[str(anomaly.anomaly)] += int(is_first_round or is_new)
        in_witnesses |= members
    return in_witnesses


def _unaffected_by_forgetting(
    violations: Sequence[StoredViolation], history: History, forgotten: Collection[int]
) -> list[StoredViolation]:
    """Return the violations that involve none of the `forgotten` transactions, whose reads were removed.

    These were found in an edited history, but also hold in the original one.
    """
    forgotten_positions = {history.invoke[index] for index in forgotten}
    return [
        violation
        for violation in violations
        if violation.evidence.times is None  # that would count only what has not been forgotten
        and forgotten_positions.isdisjoint(operation.position for operation in violation.evidence.operations)
    ]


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


_Element: TypeAlias = tuple[Any, Any]
"""The key of a set, and a frozen value in it."""


class _LostAdd(NamedTuple):
    """The operation that added an element which a set has lost. The order of the fields is the sort order."""

    node: str
    """The node that acknowledged it."""
    position: int
    readers: str
    """The nodes whose final reads lack the element, with commas between them."""
    operation_index: int


def lost_rows(violations: Sequence[StoredViolation], history: History) -> tuple[list[LostRow], int]:
    """Return the rows of the table of lost elements, by node and time, and how many elements there are."""
    reads_without = _find_reads_without_lost_elements(violations, history)
    if not reads_without:
        return [], 0
    adds = _find_first_adds(history, reads_without.keys())
    all_reads = [read for reads in reads_without.values() for read in reads]
    node_by_index = _find_nodes(history, [*adds.values(), *all_reads])
    lost_adds = []
    for element, add in adds.items():
        readers = dict.fromkeys(node_by_index[read.index] for read in reads_without[element])
        lost_adds.append(_LostAdd(node_by_index[add.index], add.invoke, ", ".join(readers), add.index))
    rows = _group_into_rows(history, sorted(lost_adds))
    return list(islice(rows, MAX_LOST_ROWS)), len(adds)


def _find_reads_without_lost_elements(
    violations: Sequence[StoredViolation], history: History
) -> dict[_Element, list[Operation]]:
    """Return for each lost element the final reads that lack it."""
    reads_without: dict[_Element, list[Operation]] = {}
    for violation in violations:
        evidence = violation.evidence
        if evidence.lost is None or evidence.stuck is None:
            continue
        blamed_read = _at(history, evidence.stuck)
        key = history.key[blamed_read.index]
        lost = set(map(freeze, evidence.lost))
        for read in _final_reads(history, blamed_read):
            # The blamed read lacks all of them.
            returned = () if read.index == blamed_read.index else read.result
            for value in lost.difference(map(freeze, returned)):
                reads_without.setdefault((key, value), []).append(read)
    return reads_without


def _find_first_adds(history: History, elements: Collection[_Element]) -> dict[_Element, Operation]:
    """Return for each element the first operation that has it as its key and value."""
    adds: dict[_Element, Operation] = {}
    for index, (key, value) in enumerate(zip(history.key, history.values, strict=True)):
        if value is None:
            continue
        element = (key, freeze(value))
        if element in elements and element not in adds:
            adds[element] = history[index]
    return adds


def _group_into_rows(history: History, lost_adds: Sequence[_LostAdd]) -> Iterator[LostRow]:
    """Yield the rows of the table of lost elements, merging consecutive adds into one row where possible.

    Adds share a row if the same node acknowledged them, the same final reads lack them, and no long pause
    lies between them.
    """
    for (node, readers), group in groupby(lost_adds, key=lambda add: (add.node, add.readers)):
        for adds in _split_at_pauses([history[add.operation_index] for add in group]):
            yield _lost_row(history, node, adds, readers)


def _final_reads(history: History, read: Operation) -> list[Operation]:
    """Return `read` and all other successful final reads of the same set.

    The checker names only one read that lacks elements, but the others may lack them too.
    """
    others = (history[index] for index in sorted(history.final - {read.index}))
    alike = (other for other in others if (other.f, other.key, other.status) == (read.f, read.key, "ok"))
    return [read, *(other for other in alike if isinstance(other.result, list))]


def _split_at_pauses(adds: Sequence[Operation]) -> Iterator[list[Operation]]:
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
    elements = value_text([add.value for add in adds])[1:-1]  # without the brackets of the list
    reader_count = readers.count(",") + 1
    lacking = readers if reader_count <= STEPS_SHOWN else plural(reader_count, "reader")
    return LostRow(printable(node), " to ".join(moments), len(adds), printable(elements), printable(lacking))


def _find_nodes(history: History, operations: Sequence[Operation]) -> dict[int, str]:
    """Return by index the node that answered each operation, or else its client."""
    nodes = {}
    for operation in operations:
        # Among the fields that the reader did not use, an address is taken for the node.
        unread = history.unread.get(operation.index, {}).values()
        named = (element for element in unread if isinstance(element, str) and ADDRESS.fullmatch(element))
        nodes[operation.index] = next(named, operation.by)
    if (lines := history.lines) is None:
        return nodes
    index_by_line = {
        lines[operation.complete or operation.invoke]: operation.index for operation in operations
    }
    with suppress(OSError, HistoryError):  # a history doesn't keep the field `node`, and its file may be gone
        source = files_of(Path(history.source))[0]
        if source.is_file():
            with source.open("rb") as file:
                for number, line in enumerate(islice(file, max(index_by_line)), start=1):
                    if number in index_by_line and len(found := NODE.findall(line)) == 1:
                        nodes[index_by_line[number]] = found[0].decode(errors="replace")
    return nodes
