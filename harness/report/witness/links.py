"""Arrows for the anomalies that the checker proves without a cycle, such as a lost update."""

from __future__ import annotations

from itertools import permutations, product
from typing import TYPE_CHECKING

from splitbrain.checkers.values import name_of_key, same

from .labels import tokens_of, value_text
from .view import Edge

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .view import TransactionStep, WitnessEvent, WitnessView

OF_A_WRONG_WRITE = ("G1a", "G1b", "dirty-update")
"""In these anomalies, a transaction read a write that nobody may see."""


def with_links(witness: WitnessView, anomaly: str | None) -> WitnessView:
    """Return a witness that has no cycle with the dependencies of which its anomaly consists."""
    mentioned = tokens_of([witness.summary])
    links = [
        link
        for one, other in permutations(witness.operations, 2)
        if (link := next(_links(anomaly, one, other, mentioned), None))
    ]
    reasons = [f"T{link.text[1:]}." for link in links]
    return witness._replace(cycle=links, story=[*witness.story, *reasons])


def _links(
    anomaly: str | None, one: WitnessEvent, other: WitnessEvent, mentioned: set[str]
) -> Iterator[Edge]:
    assert one.position is not None
    assert other.position is not None
    written = [step.key for step in one.steps if not step.reads]
    for ours, theirs in product(one.steps, other.steps):
        key = name_of_key(ours.key)
        if ours.key != theirs.key or ours.reads == theirs.reads or not tokens_of([key]) <= mentioned:
            continue
        if anomaly == "lost-update" and ours.reads and ours.key in written and not _shows(ours, theirs):
            text = (
                f"transaction {one.position} wrote {key}, although its read of that key lacked the "
                f"{value_text(theirs.value)} of transaction {other.position}"
            )
            yield Edge(one.position, other.position, "rw", text)
        elif anomaly in OF_A_WRONG_WRITE and theirs.reads and _shows(theirs, ours):
            text = (
                f"transaction {other.position} read {key} with the {value_text(ours.value)} of transaction "
                f"{one.position}"
            )
            yield Edge(one.position, other.position, "wr", text)


def _shows(read: TransactionStep, write: TransactionStep) -> bool:
    found = read.value if isinstance(read.value, list) else [read.value]
    return any(same(each, write.value) for each in found)
