"""Eventually consistent sets: Maelstrom's broadcast and g-set, and Jepsen's set and set-full.

An element is *known* from the moment its add was acknowledged or some read returned it. A read that begins
later and lacks it is *stale*. That is allowed, except for a final read: there the element is *lost*.

This is stricter than Jepsen's set-full in two ways. That checker looks only at the last of the final reads,
so it passes a cluster in which other nodes never get an element. It also ignores elements that were never
added.

A store that keeps the set as a list shows an add that it applied twice: the element is *duplicated*.
Broadcast may deliver a message any number of times.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..values import freeze, show
from .report import Anomaly, Report, Subject, counted, end_of, final_reads, named, some_of, unexplained

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from splitbrain.histories.history import Operation


class _Known(NamedTuple):
    """An element, and the first operation to complete that proves it is in the set."""

    value: Any
    by: Operation


def check_set(subject: Subject) -> Report:
    """Final reads have every known element, and no read has an element that was never added."""
    adds = [each for each in subject.operations if not each.f.endswith("read")]
    reads = [each for each in subject.operations if each.f.endswith("read") and each.status == "ok"]
    finals = final_reads(subject, reads)
    known, anomalies = _known_elements(subject, adds, reads)
    anomalies += _duplicates(subject, adds, reads)
    final = {read.index for read in finals}
    stale: set[Hashable] = set()
    losses = []
    reported: list[set[Hashable]] = []  # final reads that lack the same elements show one loss
    for read, missing in _missing_elements(subject, reads, known):
        if read.index in final and missing and missing not in reported:
            reported.append(missing)
            losses.append(_loss(read, [known[each] for each in known if each in missing], len(known)))
        stale |= missing
    if not finals:
        untested = f"no {'final ' if reads else ''}read succeeded, so a lost element would not have been seen"
        return Report(anomalies, untested=untested)
    checked = sum(end_of(each.by) < finals[-1].invoke for each in known.values())
    which = f"the {counted(len(finals), 'final read')}" if len(finals) > 1 else named(finals[0])
    summary = f"no element was lost: {which} returned all {checked:,} known elements."
    if stale:
        late = [known[each].value for each in known if each in stale]
        lacked = f"{counted(len(late), 'element')}: {some_of(late)}"
        summary += f" Earlier reads, which may be stale, lacked {lacked}."
    untested = "" if checked else "no element was added before the last read, so no loss could be seen"
    return Report([*losses, *anomalies], summary, untested)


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


def _loss(read: Operation, lost: Sequence[_Known], total: int) -> Anomaly:
    values, proof = [each.value for each in lost], lost[0].by
    how = "was returned by" if proof.f.endswith("read") else "was added by"
    sentence = (
        f"{len(lost):,} of {counted(total, 'element')} {'is' if len(lost) == 1 else 'are'} lost: at the end,"
        f" {named(read)} lacks {some_of(values)}. Element {show(values[0])} {how} {named(proof)}, which had"
        " completed before"
    )
    return Anomaly("lost-write", sentence, read, [proof, read], {"lost": values})
