"""The rows that come from the nodes' notes: who leads, and the notes that bear on a witness.

These are rows of a failure's story. A note is an event that a node reports about itself, with a `kind` and
`fields`. The witness is the few operations or notes that show the violation. Notes have their times in
nanoseconds, and rows and witnesses in seconds.

A run can have a hundred notes for each operation, of kinds that only its system knows. So they are chosen by
what they share with the witness, in this order:

1. those with the witness's key, or with the name of a note that it cites. A name is a text that only a few
   notes have in a field, such as the ID of a transaction;
2. those with the name that belongs to the operation at fault (`_name_during`);
3. the last ones that a node wrote while it served the wrong answer;
4. those of a kind that is rare in the run, such as a restart or a vote.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from typing import TYPE_CHECKING, TypeAlias

from splitbrain.systems import log_length
from splitbrain.systems.contract import SECOND

from ...support.node_logs import MIN_ROUTINE, ROUTINE_PER_SECOND
from ..narrative.faults_and_notes import STARTED
from ..text import as_json, shorten
from .rows import Row

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote
    from splitbrain.systems.system import Leader

    from ...store.evidence import Evidence
    from ..witness.view import WitnessEvent, WitnessView

Notes: TypeAlias = "Mapping[str, Sequence[NodeNote]]"
Name: TypeAlias = tuple[str, str]
"""A field of a note, and its text."""

MAX_ROWS, MAX_OF_KIND, MAX_RELATED_OF_KIND = 14, 3, 6
MAX_NOTES_OF_NAME, MAX_NOTES_OF_NODE = 20, 100_000
MAX_NOTE_CHARACTERS = 110
UNTOLD_FIELDS = ("pid", "digest", "digests", "previous")
"""The fields of notes that are neither shown, nor used as identifiers that link notes."""
FOLLOWS = "no longer says that it leads"


def leader_rows(notes: Notes, leaders: Mapping[str, Leader]) -> list[Row]:
    """Return each change in whether a node claims a leading role. A restart ends its claim."""
    kinds = {STARTED, *(leader.kind for leader in leaders.values())}
    rows = []
    for node, of_node in notes.items():
        last = FOLLOWS
        for note in (note for note in of_node if note.kind in kinds):
            phrases = (_phrase_of_leading(role, leader, note) for role, leader in leaders.items())
            text = next(filter(None, phrases), FOLLOWS)
            if text != last:
                rows.append(Row(note.time / SECOND, node, text, "leader", leads=text != FOLLOWS))
            last = text
    return sorted(rows)


def _phrase_of_leading(role: str, leader: Leader, note: NodeNote) -> str:
    """Describe a note in which a node says that it leads, with its rank such as the term, or return ""."""
    if not leader.matches(note.kind, note.fields):
        return ""
    rank = note.fields.get(leader.rank_by or "")
    phrase = "says that it leads" if role == "leader" else f"says that it is the {role}"
    if rank is None or isinstance(rank, bool):  # a server without terms only says yes or no
        return phrase
    return f"{phrase} in {leader.rank_by} {as_json(rank)}"


def note_rows(
    notes: Notes,
    told_kinds: Collection[str],
    witness: WitnessView,
    evidence: Evidence,
    span: tuple[float, float],
) -> list[Row]:
    """Return a story's rows for the nodes' notes that are relevant to a witness.

    `span` is the story's period in seconds. Notes of the kinds in `told_kinds` are left out, since they are
    shown in other rows.
    """
    first_ns, last_ns = (second * SECOND for second in span)
    cited = {(note.node, note.line) for note in evidence.notes or ()}
    candidates = _latest_notes(notes, last_ns, left_out={*told_kinds, log_length.NOTE})
    newest_first = sorted(candidates, key=lambda note: -note.time)
    # A note that is repeated on a restart (`again`) tells nothing new.
    of_span = [
        note for note in newest_first if note.time >= first_ns and not (note.again or _is_first_start(note))
    ]

    names = _names_of_witness(witness, cited, newest_first, nodes=notes.keys())
    keys = [witness.key, *(note.fields.get("key") for note in evidence.notes or ())]

    def is_related(note: NodeNote) -> bool:
        if not names.isdisjoint(_names(note, notes.keys())):
            return True  # even if it is older than the span
        key = note.fields.get("key")
        return key is not None and key in keys and note.time >= first_ns

    related = filter(is_related, newest_first)
    during_wrong_answer = _while_served(witness.blamed, of_span)
    witness_nodes = {event.node for event in (*witness.operations, *witness.cited)}
    rare = sorted(_of_rare_kinds(of_span, notes, last_ns), key=lambda note: note.node not in witness_nodes)
    by_priority = [
        *_few_of_each_kind(related, MAX_RELATED_OF_KIND),  # rules 1 and 2
        *_few_of_each_kind(during_wrong_answer, 1)[:MAX_OF_KIND],  # rule 3
        *_few_of_each_kind(rare, MAX_OF_KIND),  # rule 4
    ]
    # The notes that the witness cites have rows already.
    distinct = {(note.node, note.line): note for note in by_priority if (note.node, note.line) not in cited}
    shown = list(distinct.values())[:MAX_ROWS]
    shown.sort(key=lambda note: (note.time, note.node, note.line))
    return [Row(note.time / SECOND, note.node, _text(note), "note") for note in shown]


def _names_of_witness(
    witness: WitnessView,
    cited: Collection[tuple[str | None, int | None]],
    notes: Sequence[NodeNote],
    nodes: Collection[str],
) -> set[Name]:
    """Return the identifiers, such as transaction IDs, that link other notes to a witness.

    Each is a (field, text) pair. They come from the notes in the evidence, which `cited` lists by node and
    line, and from the notes that seem to belong to the operations that are suspected of causing the
    violation.
    """
    notes_by_name = _by_name(notes)
    names: set[Name] = set()
    for note in notes:
        if (note.node, note.line) in cited:
            names.update(name for name in _names(note, nodes) if name in notes_by_name)
    for operation in _at_fault(witness):
        if name := _name_during(operation, notes_by_name, nodes):
            names.add(name)
    return names


def _of_rare_kinds(candidates: Iterable[NodeNote], notes: Notes, elapsed_ns: float) -> list[NodeNote]:
    """Keep the restarts, and the notes whose kind is too seldom among all `notes` to be routine."""
    count_by_kind = Counter(note.kind for of_node in notes.values() for note in of_node)
    max_count = max(MIN_ROUTINE, ROUTINE_PER_SECOND * elapsed_ns / SECOND)
    return [note for note in candidates if count_by_kind[note.kind] <= max_count or note.kind == STARTED]


def _latest_notes(notes: Notes, last: float, left_out: Collection[str]) -> Iterator[NodeNote]:
    """Yield each node's latest notes up to the nanosecond `last`, without the kinds that are `left_out`."""
    for of_node in notes.values():
        wanted = (note for note in of_node if note.time <= last and note.kind not in left_out)
        yield from deque(wanted, maxlen=MAX_NOTES_OF_NODE)


def _is_first_start(note: NodeNote) -> bool:
    return note.kind == STARTED and note.line == 0


def _names(note: NodeNote, nodes: Collection[str]) -> Iterator[Name]:
    """Yield the text fields of a note, except those that hold the name of one of the `nodes`."""
    for field, value in note.fields.items():
        if isinstance(value, str) and value not in nodes and field not in UNTOLD_FIELDS:
            yield field, value


def _by_name(notes: Iterable[NodeNote]) -> dict[Name, list[NodeNote]]:
    """Group notes by each (field, text) pair that only a few of them have, such as a transaction's ID."""
    groups = defaultdict(list)
    for note in notes:
        for name in _names(note, ()):
            groups[name].append(note)
    return {name: group for name, group in groups.items() if len(group) <= MAX_NOTES_OF_NAME}


def _at_fault(witness: WitnessView) -> list[WitnessEvent]:
    """Return the operations that the violation names as its cause, or else the last one that a fault hit."""
    suspects = [event for event in (*witness.operations, *witness.cited) if event.is_suspect]
    struck = [
        event
        for event in witness.operations
        if any((event.time or 0.0) <= fault.began <= (event.end_time or 0.0) for fault in witness.faults)
    ]
    return suspects or struck[-1:]


def _name_during(
    operation: WitnessEvent, notes_by_name: Mapping[Name, Sequence[NodeNote]], nodes: Collection[str]
) -> Name | None:
    """Guess the identifier, such as a transaction ID, under which nodes noted their work on `operation`.

    Notes don't say which request they belong to. An identifier qualifies if several nodes noted it, first
    while the operation ran, and if the node that answered is among them. The one whose notes have the rarest
    combination of kinds wins, such as a transaction with a vote and no decision. In a tie, the one that the
    answering node noted last wins.
    """
    began = (operation.time or 0.0) * SECOND
    ended = (operation.end_time or operation.time or 0.0) * SECOND
    shapes = {name: tuple(sorted(note.kind for note in notes)) for name, notes in notes_by_name.items()}
    count_by_shape = Counter(shapes.values())
    ranks = {}
    for name, notes in notes_by_name.items():
        _, text = name
        is_shared = len({note.node for note in notes}) > 1 and text not in nodes
        times_on_its_node = [
            note.time for note in notes if note.node == operation.node and note.time <= ended
        ]
        is_served_there = bool(times_on_its_node) or operation.complete is None
        first_noted = min(note.time for note in notes)
        if is_shared and is_served_there and began <= first_noted <= ended:
            ranks[name] = (count_by_shape[shapes[name]], -max(times_on_its_node, default=0))
    return min(ranks, key=ranks.__getitem__, default=None)


def _while_served(answer: WitnessEvent | None, notes: Iterable[NodeNote]) -> list[NodeNote]:
    if answer is None or answer.time is None or answer.end_time is None:
        return []
    began = answer.time * SECOND
    ended = answer.end_time * SECOND
    return [note for note in notes if note.node == answer.node and began <= note.time <= ended]


def _few_of_each_kind(notes: Iterable[NodeNote], most: int) -> list[NodeNote]:
    """Return the first `most` notes of each kind, ordered so that every kind appears before any repeats."""
    by_kind = defaultdict(list)
    for note in notes:
        by_kind[note.kind].append(note)
    return [of_kind[turn] for turn in range(most) for of_kind in by_kind.values() if turn < len(of_kind)]


def lag_rows(notes: Notes, witness: WitnessView, node: str, began: float) -> list[Row]:
    """Return the rows for the time from the second `began` on, in which `node` stayed behind its peers.

    They end with the peer's last position. What the node kept noting meanwhile often shows why it is stuck.
    """
    rows = [Row(began, node, "makes no progress from here on", "witness", is_wrong=True)]
    rows += [
        Row(event.time, event.node, f"{event.label} {event.fields}", "witness")
        for event in witness.cited
        if event.time is not None and event.time > began
    ]
    meanwhile = [note for note in notes.get(node, ()) if began <= note.time / SECOND <= max(rows).time]
    for kind, count in Counter(note.kind for note in meanwhile).most_common(MAX_OF_KIND):
        last = next(note for note in reversed(meanwhile) if note.kind == kind)
        again = f" (the last of {count:,} such notes while it is stuck)" if count > 1 else ""
        rows.append(Row(last.time / SECOND, node, _text(last) + again, "note"))
    return rows


def _text(note: NodeNote) -> str:
    fields = ", ".join(
        f"{name} {as_json(value)}" for name, value in note.fields.items() if name not in UNTOLD_FIELDS
    )
    kind = f"{note.kind} again" if note.again else note.kind
    return shorten(f"{kind}: {fields}" if fields else kind, MAX_NOTE_CHARACTERS)
