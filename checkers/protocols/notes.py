"""Reads the notes of a run's nodes, and cites them as evidence.

A note is an event that a node reports about itself, such as a vote or a commit.

Each node of a run directory has `nodes/N/notes.jsonl`, with one JSON object `{"time", "kind", "fields"}` per
line, across all restarts. A killed node may leave a last line without its newline, which is dropped. Any
other invalid line is kept as a note of kind `unreadable`, so that no checker can overlook the gap.

An hour of Raft has about ten million notes, so those of a long run stay in their files (`NoteFile`).
"""

from __future__ import annotations

import json
from array import array
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from operator import attrgetter
from sys import intern
from typing import TYPE_CHECKING, Any, NamedTuple, overload

import msgspec

from splitbrain.systems.properties import IndexedNotes, NodeNote

from ..result import Violation

if TYPE_CHECKING:
    from pathlib import Path

UNREADABLE = "unreadable"
"""Kind of a line that is not a note; its text is the field `text`."""

MAX_BYTES_IN_MEMORY = 2 << 20
"""Files of notes that together have no more than this are read into lists, which are faster to go through."""
BLOCK_BYTES = 1 << 16
"""How much of a file is read at a time. A block then has at most 65,536 lines, whose places fit two bytes."""


def load_notes(
    run_directory: Path, origin: int = 0, origins: Mapping[str, int] | None = None
) -> dict[str, Sequence[NodeNote]]:
    """Return the notes of each node, in order. A node without notes has an empty list.

    `origin` is the nodes' steady time at the start of the run, in nanoseconds. `origins` overrides it for
    nodes on other hosts.

    Raises:
        OSError: a file of notes exists and can't be read.
    """
    nodes = run_directory / "nodes"
    if not nodes.is_dir():
        return {}
    origins = origins or {}
    files = {folder.name: _file(folder) for folder in sorted(nodes.iterdir()) if folder.is_dir()}
    sizes = {node: file.stat().st_size for node, file in files.items() if file.exists()}
    is_long = sum(sizes.values()) > MAX_BYTES_IN_MEMORY
    notes: dict[str, Sequence[NodeNote]] = {}
    for node, file in files.items():
        read = NoteFile if is_long and sizes.get(node) else read_notes
        notes[node] = read(node, file, origins.get(node, origin))
    return notes


def _file(node: Path) -> Path:
    """Return a node's file of notes; runs of the first release have another name for it."""
    old = node / "events.jsonl"
    return old if old.exists() and not (node.parent.parent / "run.json").exists() else node / "notes.jsonl"


def read_notes(node: str, path: Path, origin: int = 0) -> list[NodeNote]:
    """Return the notes in one file, which may be missing.

    Raises:
        OSError: the file exists and can't be read.
    """
    try:
        lines = chain.from_iterable(_blocks_of_lines(path))
        return [_note(node, number, line, origin) for number, line in enumerate(lines)]
    except FileNotFoundError:
        return []


def count_kinds(notes: Mapping[str, Sequence[NodeNote]]) -> Counter[str]:
    """Return how many notes of each kind all nodes have made."""
    counts: Counter[str] = Counter()
    for of_node in notes.values():
        counts.update(of_node.counts if isinstance(of_node, NoteFile) else (note.kind for note in of_node))
    return counts


class _Block(NamedTuple):
    """Consecutive lines of a file, which take `size` bytes from `offset` on.

    `places` says for each kind of note which of these lines have it, counted from `first_line`.
    """

    first_line: int
    offset: int
    size: int
    places: Mapping[str, Sequence[int]]


class NoteFile(IndexedNotes):
    """The notes that a file had when this was made. Each loop reads them again, a block at a time.

    Only an index stays in memory: where each block is, and the kind of each line. So `of_kind` skips the
    blocks without that kind, and parses only the lines that have it.

    Raises:
        OSError: the file can't be read.
    """

    def __init__(self, node: str, path: Path, origin: int = 0) -> None:
        self._node = node
        self._path = path.absolute()
        self._origin = origin
        self._blocks: list[_Block] = []
        self._length = 0
        self._newest_read: tuple[int, list[bytes]] = (-1, [])
        """The offset and the lines of the block that was read last."""
        self.counts: Counter[str] = Counter()
        offset = 0
        for lines in _blocks_of_lines(path):
            places: dict[str, array[int]] = defaultdict(lambda: array("H"))
            for place, line in enumerate(lines):
                places[_kind(line)].append(place)
            size = sum(map(len, lines))
            self._blocks.append(_Block(self._length, offset, size, places))
            self.counts.update({kind: len(found) for kind, found in places.items()})
            self._length += len(lines)
            offset += size

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[NodeNote]:
        for block in self._blocks:
            for number, line in enumerate(self._lines(block), block.first_line):
                yield _note(self._node, number, line, self._origin)

    @overload
    def __getitem__(self, index: int) -> NodeNote: ...
    @overload
    def __getitem__(self, index: slice) -> list[NodeNote]: ...
    def __getitem__(self, index: int | slice) -> NodeNote | list[NodeNote]:
        numbers = range(self._length)
        if isinstance(index, slice):
            return [self[number] for number in numbers[index]]
        number = numbers[index]
        block = self._blocks[bisect_right(self._blocks, number, key=attrgetter("first_line")) - 1]
        return _note(self._node, number, self._lines(block)[number - block.first_line], self._origin)

    def of_kind(self, *kinds: str) -> Iterator[NodeNote]:
        present = self.counts.keys() & kinds
        if not present:
            return
        for block in self._blocks:
            places = sorted(chain.from_iterable(block.places.get(kind, ()) for kind in present))
            lines = self._lines(block) if places else []
            for place in places:
                yield _note(self._node, block.first_line + place, lines[place], self._origin)

    def _lines(self, block: _Block) -> list[bytes]:
        offset, lines = self._newest_read
        if offset != block.offset:
            with self._path.open("rb") as file:
                file.seek(block.offset)
                lines = file.read(block.size).split(b"\n")[:-1]
            self._newest_read = block.offset, lines
        return lines


def _blocks_of_lines(path: Path) -> Iterator[list[bytes]]:
    """Yield the whole lines of a file, in blocks."""
    with path.open("rb") as file:
        while lines := file.readlines(BLOCK_BYTES - 1):
            if not lines[-1].endswith(b"\n"):
                # If the node is still writing, the next read would begin in the middle of this line.
                yield lines[:-1]
                return
            yield lines


class _Line(msgspec.Struct, gc=False):
    """A well-formed line.

    `again` marks a note that was repeated on a restart. The event may have happened up to `margin`
    nanoseconds before `time`.
    """

    time: int
    kind: str
    fields: dict[str, Any]
    again: bool = False
    margin: int = 0


_decode = msgspec.json.Decoder(_Line).decode
_REFUSALS = (msgspec.DecodeError, ValueError, RecursionError)
_new = tuple.__new__
"""Makes a `NodeNote` from a tuple of its fields, at half the cost of calling the class."""


def _note(node: str, number: int, text: bytes, origin: int) -> NodeNote:
    try:
        line = _decode(text)
    except _REFUSALS:
        return _odd_note(node, number, text.removesuffix(b"\n"), origin)
    time = line.time - origin
    return _new(NodeNote, (node, number, time, intern(line.kind), line.fields, line.again, line.margin))


def _kind(text: bytes) -> str:
    try:
        return intern(_decode(text).kind)
    except _REFUSALS:
        return _odd_note("", 0, text, 0).kind


def _parse_line(line: bytes) -> Any:
    """Return the JSON value of a line, or None."""
    try:
        return json.loads(line)  # several times slower, but it also takes NaN and lone surrogates
    except (ValueError, RecursionError):
        return None


def _odd_note(node: str, number: int, line: bytes, origin: int) -> NodeNote:
    """Parse a line of notes that the fast decoder has rejected.

    If the line is no valid note, the result is a note of the kind `unreadable` that holds its text.
    """
    content = _parse_line(line)
    if isinstance(content, dict):
        time = content.get("time")
        kind = content.get("kind")
        fields = content.get("fields")
        if type(time) is int and isinstance(kind, str) and isinstance(fields, dict):
            again = content.get("again") is True
            margin = content.get("margin")
            return NodeNote(
                node, number, time - origin, intern(kind), fields, again, margin if type(margin) is int else 0
            )
    return NodeNote(node, number, 0, UNREADABLE, {"text": line.decode("utf-8", "replace")})


MAX_CITED_ITEMS = 6
"""Items of a list in a note's fields that the evidence repeats; the file has them all."""


def violation(
    kind: str, summary: str, cited: Sequence[tuple[NodeNote, str]], explanation: Sequence[str] = ()
) -> Violation:
    """Build a violation. `cited` pairs each supporting note with a remark on it."""
    lines = [{"node": note.node, "line": note.line} for note, _ in cited]
    certificate = {"kind": "invariant", "violation": kind, "notes": lines}
    evidence = {"notes": cited_notes(cited), "explanation": list(explanation), "certificate": certificate}
    return Violation(kind, summary, evidence)


def cited_notes(cited: Iterable[tuple[NodeNote, str]]) -> list[dict[str, Any]]:
    """Return notes and their remarks in the format of evidence."""
    return [
        {
            "node": note.node,
            "line": note.line,
            "kind": note.kind,
            "says": says,
            "fields": {name: shortened(value) for name, value in note.fields.items()},
        }
        for note, says in cited
    ]


def shortened(value: Any) -> Any:
    """Return a JSON-native copy with long lists cut. A simulated node's fields may be its live objects."""
    if isinstance(value, (list, tuple)):
        shown = [shortened(item) for item in value[:MAX_CITED_ITEMS]]
        return [*shown, f"and {len(value) - MAX_CITED_ITEMS} more"] if len(value) > MAX_CITED_ITEMS else shown
    if isinstance(value, Mapping):
        return {name: shortened(item) for name, item in value.items()}
    return value
