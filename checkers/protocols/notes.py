"""Reads the notes of a run's nodes, and cites them as evidence.

Each node of a run directory has `nodes/N/notes.jsonl`, with one JSON object `{"time", "kind", "fields"}` per
line, across all restarts. A killed node may leave a last line without its newline, which is dropped. Any
other invalid line is kept as a note of kind `unreadable`, so that no checker can overlook the gap.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from sys import intern
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.systems.promise import NodeNote

from ..result import Violation

if TYPE_CHECKING:
    from pathlib import Path

UNREADABLE = "unreadable"
"""Kind of a line that is not a note; its text is the field `text`."""


def load_notes(
    run_directory: Path, origin: int = 0, origins: Mapping[str, int] | None = None
) -> dict[str, list[NodeNote]]:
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
    folders = [folder for folder in sorted(nodes.iterdir()) if folder.is_dir()]
    reader = _Reader()
    return {
        node.name: reader.read(node.name, _file(node), origins.get(node.name, origin)) for node in folders
    }


def _file(node: Path) -> Path:
    """Return a node's file of notes; runs of the first release have another name for it."""
    old = node / "events.jsonl"
    return old if old.exists() and not (node.parent.parent / "run.json").exists() else node / "notes.jsonl"


def read_notes(node: str, path: Path, origin: int = 0) -> list[NodeNote]:
    """Return the notes in one file, which may be missing.

    Raises:
        OSError: the file exists and can't be read.
    """
    return _Reader().read(node, path, origin)


class _Line(msgspec.Struct, gc=False):
    """A well-formed line, whose fields are not parsed yet."""

    time: int
    kind: str
    fields: msgspec.Raw
    again: bool = False
    margin: int = 0


class _Reader:
    """Keeps equal parts of notes only once. An hour has millions, and replicas mostly note the same."""

    def __init__(self) -> None:
        self._decode = msgspec.json.Decoder(_Line).decode
        self._decode_fields = msgspec.json.Decoder(dict).decode
        self._fields: dict[bytes, Mapping[str, Any]] = {}
        self._time = 0

    def read(self, node: str, path: Path, origin: int) -> list[NodeNote]:
        try:
            with path.open("rb") as file:
                whole = takewhile(lambda line: line.endswith(b"\n"), file)
                return [self._note(node, number, line, origin) for number, line in enumerate(whole)]
        except FileNotFoundError:
            return []

    def _note(self, node: str, number: int, text: bytes, origin: int) -> NodeNote:
        try:
            line = self._decode(text)
            fields = self._shared(bytes(line.fields))
        except (msgspec.DecodeError, ValueError, RecursionError):
            return _odd_note(node, number, text[:-1], origin)
        if line.time - origin != self._time:  # the notes of one step share their time
            self._time = line.time - origin
        return NodeNote(node, number, self._time, intern(line.kind), fields, line.again, line.margin)

    def _shared(self, text: bytes) -> Mapping[str, Any]:
        if (fields := self._fields.get(text)) is None:
            fields = self._fields[text] = {
                intern(name): intern(value) if type(value) is str else value
                for name, value in self._decode_fields(text).items()
            }
        return fields


def _parsed(line: bytes) -> Any:
    """Return the JSON value of a line, or None."""
    try:
        return json.loads(line)  # several times slower, but it also takes NaN and lone surrogates
    except (ValueError, RecursionError):
        return None


def _odd_note(node: str, number: int, line: bytes, origin: int) -> NodeNote:
    """Read a line that msgspec has refused."""
    content = _parsed(line)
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
