"""Writes the translated entries of a log into the columns of a history.

That needs invocations and completions to alternate and to agree. If they don't, the builder gets them one by
one, since it knows the few exceptions, and words the error otherwise.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import FINAL_MARKS, NEMESIS, HistoryBuilder
from ..builder_fast_path import STATUS_OF_TYPE
from ..coded import NOWHERE, Coded, combined, places_from
from ..columns import add_to, column, counting, filled, picked, put
from ..history import INFO, INTEGER_RANGE, NEVER, NO_TIME, Draft, Lines
from ..keys import identity
from ..tabled import Tabled
from .calls import BEGINS, INTERRUPTS, OTHER, STRAYS

if TYPE_CHECKING:
    from array import array
    from collections.abc import Iterator, Sequence

    from .timeline import Timeline


class Entries(NamedTuple):
    """Entries of one type at some positions of a timeline, as columns. A field that one lacks is None."""

    positions: array[int]
    type: str
    f: Coded[Any]
    value: Coded[Any]
    key: Coded[Any]
    more: Coded[Any]
    """The fields that only some entries have, such as "error", by their names."""
    is_answered: bool = False
    """Whether the system has replied, even if with an error."""
    found_by: str | None = None
    """The log's function, if the values are previous ones or totals."""


class Drafted(NamedTuple):
    """A builder that has all entries, and for each position the index of its operation, or `NOWHERE`."""

    builder: HistoryBuilder
    indices: array[int]

    def of_clients(self, positions: array[int]) -> array[int]:
        """Return some positions without those of the nemesis."""
        return picked(positions, places_from(picked(self.indices, positions), 0))


def drafted(
    source: str, timeline: Timeline, invocations: Sequence[Entries], completions: Sequence[Entries]
) -> Drafted:
    """Return the operations of some entries. Raises `HistoryError` if they are no history."""
    rows = timeline.rows
    begun = timeline.pairs.places_of(BEGINS)
    indices = filled(len(rows), NOWHERE)
    put(indices, begun, counting(len(begun)), 0)

    def of_operations(name: str) -> Coded[Any]:
        return Coded.merged(
            len(begun), ((picked(indices, each.positions), getattr(each, name)) for each in invocations)
        )

    processes = rows.process.at(begun)
    if timeline.pairs.places_of(INTERRUPTS, STRAYS) or not all(map(_is_process, processes.distinct())):
        return _one_by_one(source, timeline, [*invocations, *completions])
    for each in completions:
        put(indices, each.positions, picked(indices, picked(timeline.pairs.partners, each.positions)), 0)
    functions = of_operations("f").unified()
    keys = of_operations("key")
    if "" in functions.values or not all(
        _agree(each, picked(indices, each.positions), functions, keys) for each in completions
    ):
        return _one_by_one(source, timeline, [*invocations, *completions])
    draft = Draft()
    draft.lines = Lines.of(picked(rows.table.lines, rows.numbers))
    draft.nemesis = [{**entry, "position": position} for position, entry in _faults(timeline)]
    draft.process = processes.integers()
    draft.f = functions.map(draft.function_number).integers()
    draft.key = keys.map(draft.keys.number).integers()
    draft.invoke = begun
    draft.time = picked(timeline.times, begun)
    builder = HistoryBuilder(source, draft)
    _complete(builder, timeline, indices, completions, of_operations("value"))
    for each in (*invocations, *completions):
        marked = each.more.where(lambda more: more and True in map(more.get, FINAL_MARKS))
        draft.final.update(picked(indices, picked(each.positions, marked)))
    return Drafted(builder, indices)


def _is_process(name: Any) -> bool:
    return type(name) is int and name in INTEGER_RANGE


def _agree(completions: Entries, indices: array[int], functions: Coded[str], keys: Coded[Any]) -> bool:
    """Return whether completions name no other function or key than their invocations."""

    def fits(stated: Any, invoked: Any) -> bool:
        return stated is None or stated is invoked or bool(identity(stated) == identity(invoked))

    pairs = ((completions.f, functions), (completions.key, keys))
    return all(all(combined(fits, stated, invoked.at(indices)).distinct()) for stated, invoked in pairs)


def _complete(
    builder: HistoryBuilder,
    timeline: Timeline,
    indices: array[int],
    completions: Sequence[Entries],
    values: Coded[Any],
) -> None:
    draft = builder.draft
    total = len(draft.f)
    draft.status = filled(total, INFO)
    draft.complete = filled(total, NEVER)
    draft.end_time = filled(total, NO_TIME)
    results = []
    for each in completions:
        own = picked(indices, each.positions)
        put(draft.status, own, filled(len(own), STATUS_OF_TYPE[each.type]), 0)
        put(draft.complete, own, each.positions, 0)
        put(draft.end_time, own, picked(timeline.times, each.positions), 0)
        if each.type == "ok":
            results.append((own, each.value))
    answers = Coded.merged(total, results)
    table = [*values.values, *answers.values]
    add_to(answers.codes, filled(total, len(values.values)))
    draft.values, draft.results = Tabled.of(table, values.codes), Tabled.of(table, answers.codes)
    unusual = (
        (each.positions[place], {"value": each.value[place], **(each.more[place] or {})})
        for each in completions
        for place in (range(len(each.positions)) if each.type == "info" else each.more.where(bool))
    )
    for position, entry in sorted(unusual, key=lambda pair: pair[0]):
        builder.add_details(indices[position], entry)


def _faults(timeline: Timeline) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield the position and the entry of each line of the nemesis."""
    rows = timeline.rows
    for position in timeline.pairs.places_of(OTHER):
        fields = rows.table.record(rows.numbers[position]).fields
        top = {name: value for name, value in fields.items() if "." not in name}
        yield (
            position,
            {**top, "process": NEMESIS, "f": rows.function[position], "time": _time(timeline, position)},
        )


def _time(timeline: Timeline, position: int) -> int | None:
    return None if timeline.times[position] == NO_TIME else timeline.times[position]


def _one_by_one(source: str, timeline: Timeline, every: Sequence[Entries]) -> Drafted:
    rows = timeline.rows
    builder = HistoryBuilder(source)
    faults = dict(_faults(timeline))
    groups = Coded.merged(
        len(rows), ((each.positions, Coded.same(each, len(each.positions))) for each in every)
    )
    places = filled(len(rows), 0)
    for each in every:
        put(places, each.positions, counting(len(each.positions)), 0)
    indices = column(())
    for position, (process, group, place) in enumerate(zip(rows.process, groups, places, strict=True)):
        entry = faults.get(position)
        if entry is None:
            entry = {"process": process, "type": group.type, "time": _time(timeline, position)}
            entry |= {"value": group.value[place], **(group.more[place] or {})}
            entry |= {"f": group.f[place]} if group.f[place] else {}
            entry |= {} if group.key[place] is None else {"key": group.key[place]}
        builder.add(rows.line(position), entry)
        indices.append(builder.draft.latest.get(process, NOWHERE))
    return Drafted(builder, indices)
