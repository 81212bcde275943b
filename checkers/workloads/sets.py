"""Eventually consistent sets: Maelstrom's broadcast and g-set, and Jepsen's set and set-full.

An element is known from the moment its add was acknowledged or some read returned it. A read that begins
later and lacks it is stale. That is allowed, except for a final read. There the element is

    lost      if no later read has it, and no client's last read either,
    missing   if some do, but this was the client's last read: its node has not converged, or
    late      if some do, and the client has read again. That is allowed, unless the set is linearizable.

This is stricter than Jepsen's set-full in two ways. That checker looks only at the last of the final reads,
so it passes a cluster in which other nodes never get an element. It also ignores elements that were never
added.

A store that keeps the set as a list shows an add that it applied twice: the element is duplicated.
Broadcast may deliver a message any number of times.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..values import freeze, show, some_of
from .report import Anomaly, Report, Subject, counted, end_of, final_reads, named, unexplained

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from splitbrain.histories.history import Operation


LOST, MISSING, LATE = "lost-write", "missing-elements", "late-elements"


class _Known(NamedTuple):
    """An element, and the first operation to complete that proves it is in the set."""

    value: Any
    by: Operation


def check_set(subject: Subject, *, allows_lateness: bool = True) -> Report:
    """Each client's last read has every known element, and no read has an element that was never added."""
    adds = [each for each in subject.operations if not each.f.endswith("read")]
    reads = [each for each in subject.operations if each.f.endswith("read") and each.status == "ok"]
    finals = final_reads(subject, reads)
    known, anomalies = _known_elements(subject, adds, reads)
    anomalies += _duplicates(subject, adds, reads)
    if not finals:
        untested = f"no {'final ' if reads else ''}read succeeded, so a lost element would not have been seen"
        return Report(anomalies, untested=untested)
    final = {read.index for read in finals}
    stale = set[Any]()
    gaps = []
    for read, missing in _missing_elements(subject, reads, known):
        stale |= missing
        if read.index in final and missing:
            gaps.append((read, missing))
    last = _last_reads(subject, finals)
    found = _anomalies_of_gaps(subject, gaps, reads, last, known) if gaps else []
    late = [each for each in found if each.name == LATE]
    checked = sum(end_of(each.by) < finals[-1].invoke for each in known.values())
    last = last or finals
    which = f"the {counted(len(last), 'final read')}" if len(last) > 1 else named(last[0])
    summary = f"no element was lost: {which} returned all {checked:,} known elements."
    if stale:
        values = [known[each].value for each in known if each in stale]
        lacked = f"{counted(len(values), 'element')}: {some_of(values)}"
        summary += (
            " Some elements were late: the final reads had to be repeated, and earlier"
            f" reads lacked {lacked}."
            if late
            else f" Earlier reads, which may be stale, lacked {lacked}."
        )
    untested = "" if checked else "no element was added before the last read, so no loss could be seen"
    others = [each for each in found if each.name != LATE]
    return Report([*others, *anomalies, *(() if allows_lateness else late)], summary, untested)


def check_prompt_set(subject: Subject) -> Report:
    """Check a set as `check_set` does, but require that even the first final reads have every element.

    This is for a system that claims to be linearizable.
    """
    return check_set(subject, allows_lateness=False)


def _last_reads(subject: Subject, finals: Sequence[Operation]) -> list[Operation]:
    """Return those of the final reads that were their client's last attempt to read."""
    attempts = (
        each for each in subject.operations if each.index in subject.final and each.f.endswith("read")
    )
    last = {each.process: each.invoke for each in attempts}
    return [read for read in finals if last.get(read.process, read.invoke) == read.invoke]


def _anomalies_of_gaps(
    subject: Subject,
    gaps: Sequence[tuple[Operation, set[Hashable]]],
    reads: Sequence[Operation],
    last: Sequence[Operation],
    known: dict[Hashable, _Known],
) -> list[Anomaly]:
    """Return the anomalies for the elements that the final reads of a set lack, lost elements first.

    An element is lost if no later read has it, and no client's last read does. Otherwise it is missing if
    this was the client's last read, and late if the client read again.
    """
    is_last = {read.index for read in last}
    lacking = {read.index for read, _ in gaps}
    has_whole_copy = not is_last <= lacking
    # For each element the read that vouches for it longest: a client's last one, or else the latest.
    holders: dict[Hashable, Operation] = {}
    for read in (*(each for each in reads if each.invoke > gaps[0][0].invoke), *last):
        holders |= dict.fromkeys(_elements(subject, read), read)
    # One client of several may have asked a node that lags, while other nodes have the element.
    is_one_view = (
        len({read.process for read in last}) == 1 < len({each.process for each in subject.operations})
    )
    anomalies: dict[tuple[str, frozenset[Hashable]], Anomaly] = {}  # reads with the same gap show one anomaly
    for read, missing in gaps:
        held = {
            each
            for each in missing & holders.keys()
            if holders[each].index in is_last or holders[each].invoke > read.invoke
        }
        for name, elements in ((LOST, missing - held), (MISSING if read.index in is_last else LATE, held)):
            if elements and (name, frozenset(elements)) not in anomalies:
                ordered = [each for each in known if each in elements]
                anomaly = _gap(
                    name,
                    read,
                    [known[each] for each in ordered],
                    len(known),
                    holders.get(ordered[0]),
                    is_one_view=is_one_view,
                )
                if name == MISSING:
                    anomaly = anomaly._replace(details={**(anomaly.details or {}), "lags": has_whole_copy})
                anomalies[name, frozenset(elements)] = anomaly
    absent = frozenset().union(*(elements for name, elements in anomalies if name == MISSING))
    for (name, lacked), anomaly in anomalies.items():
        if name == MISSING and lacked < absent:
            total = f"In all, {len(absent):,} elements are missing on some node"
            anomalies[name, lacked] = anomaly._replace(sentence=f"{anomaly.sentence}. {total}")
    return sorted(anomalies.values(), key=lambda each: each.name != LOST)


def _elements(subject: Subject, read: Operation) -> dict[Hashable, Any]:
    values = read.result or ()
    subject.budget.charge(len(values))
    plain = set(map(type, values)) <= {int, str}  # these are their own frozen form
    return dict(zip(values if plain else map(freeze, values), values, strict=True))


def _known_elements(
    subject: Subject, adds: Sequence[Operation], reads: Sequence[Operation]
) -> tuple[dict[Hashable, _Known], list[Anomaly]]:
    """Return the elements in the order in which they became known, and the reads that no add explains."""
    attempts: dict[Hashable, Operation] = {}
    # Failed adds last, so that an element is blamed on one only if no other add explains it.
    for add in sorted(adds, key=lambda add: add.status == "fail"):
        attempts.setdefault(freeze(add.value), add)
    known: dict[Hashable, _Known] = {}
    reported: set[Hashable] = set()
    anomalies = []
    for operation in sorted([*(add for add in adds if add.status == "ok"), *reads], key=end_of):
        if not operation.f.endswith("read"):
            known.setdefault(freeze(operation.value), _Known(operation.value, operation))
            continue
        elements = _elements(subject, operation)
        for element in sorted(elements.keys() - known.keys() - reported, key=repr):
            anomaly = unexplained(operation, elements[element], attempts.get(element), [elements[element]])
            if anomaly is None:
                known[element] = _Known(elements[element], operation)
            else:
                reported.add(element)
                anomalies.append(anomaly)
    return known, anomalies


def _duplicates(subject: Subject, adds: Sequence[Operation], reads: Sequence[Operation]) -> Iterator[Anomaly]:
    """Yield the first read that has an element more often than it can have been added."""
    added = Counter(freeze(add.value) for add in adds if add.f == "add" and add.status != "fail")
    if not added:
        return
    for read in reads:
        elements = _elements(subject, read)
        if len(elements) == len(read.result or ()):
            continue
        for element, count in Counter(map(freeze, read.result)).items():
            if count > added[element] > 0:
                value = elements[element]
                sentence = (
                    f"{named(read)} returned the element {show(value)} {count:,} times, but only"
                    f" {counted(added[element], 'add')} of it can have happened"
                )
                yield Anomaly("duplicate-elements", sentence, read, [replace(read, result=[value] * count)])
                return


def _missing_elements(
    subject: Subject, reads: Sequence[Operation], known: dict[Hashable, _Known]
) -> Iterator[tuple[Operation, set[Hashable]]]:
    """Yield each read with the elements that were known before it began, and that it lacks."""
    waiting = list(reversed(known))
    due: set[Hashable] = set()
    for read in reads:
        while waiting and end_of(known[waiting[-1]].by) < read.invoke:
            due.add(waiting.pop())
        yield read, due.difference(_elements(subject, read))


def _gap(
    name: str,
    read: Operation,
    absent: Sequence[_Known],
    total: int,
    holder: Operation | None,
    *,
    is_one_view: bool,
) -> Anomaly:
    values = [each.value for each in absent]
    proof = absent[0].by
    how = "was returned by" if proof.f.endswith("read") else "was added by"
    count = f"{len(absent):,} of {counted(total, 'element')} {'is' if len(absent) == 1 else 'are'}"
    lacks = (
        f"{named(read)} lacks {some_of(values)}. Element {show(values[0])} {how} {named(proof)}, which had"
        " completed before"
    )
    if name == LOST or holder is None:
        fate = "lost, or missing on a node" if is_one_view else "lost"
        return Anomaly(name, f"{count} {fate}: at the end, {lacks}", read, [proof, read], {"lost": values})
    what = "missing on a node: at the end," if name == MISSING else "late, which is not linearizable:"
    sentence = f"{count} {what} {lacks}, and {named(holder)} has it"
    return Anomaly(name, sentence, read, [proof, read], {"elements": values})
