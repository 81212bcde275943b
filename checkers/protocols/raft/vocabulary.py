"""Parses the notes of Raft nodes into facts.

A note is an event that a node reports about itself. A fact cites its note by a `Place`: the node, and the
position among that node's notes.

These notes are the contract between `systems/raft` and the invariant checks:

    role       {"role": "follower"|"candidate"|"leader", "term": t,
                "leader": name or null}
    voted      {"term": t, "for": name}                 the vote is durable, or is claimed to be
    elected    {"term": t, "last": i, "digest": d}      it becomes leader; its log ends at i with d
    appended   {"first": i, "entries": [[term, digest], ...], "previous": d}
               its log now holds these at i, i+1, ... after the digest d at i-1, and nothing beyond
    truncated  {"from": i}                              entries from index i on are removed; if others
               replace them in the same step, `appended` is the node's very next note
    committed  {"index": i, "term": t, "digest": d, "in_term": u}
               its commit index is now i, an entry of term t; its current term is u
    applied    {"first": i, "digests": [d, ...], "term": t}
               the entries at i, i+1, ... were applied to the state machine
    snapshot-taken      {"index": i, "term": t, "digest": d}
               a snapshot now replaces its entries up to i, which is of term t
    snapshot-installed  {"index": i, "term": t, "digest": d, "last": j}
               it installed another node's snapshot; its log now ends at j
    started    {"pid", "records", "torn"}               from the runtime: a new incarnation begins
    recovered  {"first": i, "entries": [[term, digest], ...], "term": t, "vote": name or null}
               its log after a restart; if that follows a snapshot, so that i > 1, also
               "snapshot": {"index": i-1, "term": t} and "previous", the digest there;
               "cluster": [name, ...], its own cluster, if the system has other clusters or nodes;
               "new_disk": true, if it is another machine under the same name
    configured {"index": i, "term": t, "members": [name, ...]}
               its current members; nothing is concluded from this (see `check.py`)

Indices begin at 1; index 0 is the empty log. Digests are chained over the whole log, including the part in a
snapshot: digest(i) = H(digest(i-1), term, command). Different digests at one index always mean different
prefixes, and equal ones mean the same prefix unless H collides. So a collision can hide a violation but not
invent one.

Other kinds of notes are skipped. A listed note with missing or mistyped fields states no fact and is counted
as malformed. Fields may be a simulated node's own objects, with tuples where a file has lists.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.systems.properties import of_kind

from ..notes import UNREADABLE
from .facts import Digest, Election, Facts, Leadership, LogSpan, Place, Spans, Vote

if TYPE_CHECKING:
    from splitbrain.systems.properties import NodeNote


class MalformedNoteError(Exception):
    """A field is missing or of the wrong type."""


def clusters(notes: Mapping[str, Sequence[NodeNote]]) -> list[dict[str, Sequence[NodeNote]]]:
    """Split the notes by cluster, since each has its own terms and indices.

    If no note names a cluster, all nodes form one. Otherwise a node in no cluster is not a Raft server.
    """
    cluster_of: dict[str, int] = {}
    found: list[dict[str, Sequence[NodeNote]]] = []
    for own in notes.values():
        named = next((note.fields.get("cluster") for note in of_kind(own, "recovered")), None)
        if isinstance(named, (list, tuple)) and cluster_of.keys().isdisjoint(map(str, named)):
            cluster_of.update(dict.fromkeys(map(str, named), len(found)))
            found.append({})
    for node, own in notes.items():
        if node in cluster_of:
            found[cluster_of[node]][node] = own
    return found or [dict(notes)]


def read_facts(notes: Mapping[str, Sequence[NodeNote]]) -> Facts:
    """Return what the notes of one cluster state."""
    facts = Facts(notes, logs={node: Spans() for node in notes})
    for node in notes:
        _NodeReader(facts, node).read_all()
    return facts


class _NodeReader:
    """Adds the facts of one node's notes. Each `read_` method takes one kind, and raises for a bad note."""

    def __init__(self, facts: Facts, node: str) -> None:
        self.facts = facts
        self.node = node
        self.log = facts.logs[node]
        self.startup: NodeNote | None = None
        """The note with which the node's current incarnation began."""
        self.replacements = 0
        """How often the node has come back with a new disk."""
        self.truncation: LogSpan | None = None
        """The truncation that the previous note stated. Whether it counts depends on the next note."""

    def read_all(self) -> None:
        readers = {
            "started": self.read_started,
            "role": self.read_role,
            "elected": self.read_elected,
            "voted": self.read_voted,
            "appended": self.read_appended,
            "recovered": self.read_recovered,
            "truncated": self.read_truncated,
            "committed": self.read_committed,
            "applied": self.read_applied,
            "snapshot-taken": self.read_snapshot,
            "snapshot-installed": self.read_installed,
            UNREADABLE: self.read_unreadable,
        }
        for position, note in enumerate(self.facts.notes[self.node]):
            if self.truncation is not None:
                # It counts unless this next note shows replacement entries or a restart.
                if note.kind not in ("appended", "started"):
                    self.log.append(self.truncation._replace(then=(self.node, position)))
                self.truncation = None
            if read := readers.get(note.kind):
                try:
                    read(note, (self.node, position))
                except MalformedNoteError:
                    self.facts.malformed.append((self.node, position))

    def read_started(self, note: NodeNote, _: Place) -> None:
        self.startup = note

    def read_role(self, note: NodeNote, _: Place) -> None:
        role = note.fields.get("role")
        if not isinstance(role, str):
            raise MalformedNoteError
        if role == "leader":
            self.facts.leaderships.append(Leadership(_number(note.fields, "term"), self.startup, note))

    def read_elected(self, note: NodeNote, _: Place) -> None:
        term = _number(note.fields, "term")
        last = _number(note.fields, "last")
        digest = None if last == 0 else _digest(note.fields.get("digest"))
        self.facts.elections.append(Election(term, last, digest, note))
        self.facts.leaderships.append(Leadership(term, self.startup, note))

    def read_voted(self, note: NodeNote, _: Place) -> None:
        candidate = note.fields.get("for")
        if not isinstance(candidate, str):
            raise MalformedNoteError
        self.facts.votes.append(Vote(_number(note.fields, "term"), candidate, note, self.replacements))

    def read_appended(self, note: NodeNote, place: Place) -> None:
        self.add_span(_span(note.fields, place))

    def read_recovered(self, note: NodeNote, place: Place) -> None:
        span = _span(note.fields, place)
        if span.first > 1:
            snapshot = note.fields.get("snapshot")
            if not isinstance(snapshot, Mapping) or span.before is None:
                raise MalformedNoteError
            if _number(snapshot, "index") != span.first - 1:
                raise MalformedNoteError
            self.add_snapshot(span.first - 1, _number(snapshot, "term"), span.before, place)
        self.replacements += span.is_new_disk
        self.add_span(span)

    def read_truncated(self, note: NodeNote, place: Place) -> None:
        if first := _number(note.fields, "from"):
            self.truncation = LogSpan(first, (), None, place)

    def read_committed(self, note: NodeNote, place: Place) -> None:
        fields = note.fields
        index = _number(fields, "index")
        _number(fields, "term")  # only validated
        self.facts.commits.add(index, _digest(fields.get("digest")), _number(fields, "in_term"), place)

    def read_applied(self, note: NodeNote, place: Place) -> None:
        first = _number(note.fields, "first")
        digests = _list(note.fields, "digests")
        for digest in digests:
            _digest(digest)
        add = self.facts.states.add
        for index, digest in enumerate(digests, first):
            add(index, index, digest, place)

    def read_snapshot(self, note: NodeNote, place: Place) -> None:
        index = _number(note.fields, "index")
        term = _number(note.fields, "term")
        self.add_snapshot(index, term, _digest(note.fields.get("digest")), place)

    def read_installed(self, note: NodeNote, place: Place) -> None:
        last = _number(note.fields, "last")
        self.read_snapshot(note, place)
        # A span without entries says only where the log ends.
        self.log.append(LogSpan(last + 1, (), None, place))

    def read_unreadable(self, _: NodeNote, __: Place) -> None:
        raise MalformedNoteError

    def add_span(self, span: LogSpan) -> None:
        """Record that the log held these entries."""
        add = self.facts.entries.add
        for index, (term, digest) in enumerate(span.entries, span.first):
            add(index, (index, term), digest, span.place)
        self.log.append(span)

    def add_snapshot(self, index: int, term: int, digest: Digest, place: Place) -> None:
        """Record a snapshot up to `index` as two facts: the log had that entry, and it was applied."""
        self.facts.entries.add(index, (index, term), digest, place)
        self.facts.states.add(index, index, digest, place)
        self.facts.snapshots.append(place)


def _span(fields: Mapping[str, Any], place: Place) -> LogSpan:
    first = _number(fields, "first")
    entries = _list(fields, "entries")
    before = fields.get("previous")
    if before is not None:
        _digest(before)
    for pair in entries:
        if not isinstance(pair, (list, tuple)) or len(pair) != 2 or type(pair[0]) is not int:
            raise MalformedNoteError
        _digest(pair[1])
    return LogSpan(first, entries, before, place, None, fields.get("new_disk") is True)


def _number(fields: Mapping[str, Any], name: str) -> int:
    value = fields.get(name)
    if type(value) is not int or value < 0:
        raise MalformedNoteError
    return value


def _digest(value: Any) -> Digest:
    if type(value) is str or type(value) is int:
        return value
    raise MalformedNoteError


def _list(fields: Mapping[str, Any], name: str) -> Sequence[Any]:
    value = fields.get(name)
    if not isinstance(value, (list, tuple)):
        raise MalformedNoteError
    return value
