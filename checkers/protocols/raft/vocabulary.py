"""Parses the notes of Raft nodes into facts.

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
               "cluster": [name, ...], its own cluster, if the system has other clusters or nodes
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

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ..notes import UNREADABLE
from .facts import Commit, Digest, Election, Facts, Leadership, LogSpan, Vote

if TYPE_CHECKING:
    from splitbrain.systems.promise import NodeNote


class MalformedNoteError(Exception):
    """A field is missing or of the wrong type."""


def clusters(notes: Mapping[str, Sequence[NodeNote]]) -> list[dict[str, Sequence[NodeNote]]]:
    """Split the notes by cluster, since each has its own terms and indices.

    If no note names a cluster, all nodes form one. Otherwise a node in no cluster is not a Raft server.
    """
    cluster_of: dict[str, int] = {}
    found: list[dict[str, Sequence[NodeNote]]] = []
    for own in notes.values():
        named = next((note.fields.get("cluster") for note in own if note.kind == "recovered"), None)
        if isinstance(named, (list, tuple)) and cluster_of.keys().isdisjoint(map(str, named)):
            cluster_of.update(dict.fromkeys(map(str, named), len(found)))
            found.append({})
    for node, own in notes.items():
        if node in cluster_of:
            found[cluster_of[node]][node] = own
    return found or [dict(notes)]


def read_facts(notes: Mapping[str, Sequence[NodeNote]]) -> Facts:
    """Return what the notes of one cluster state."""
    facts = Facts()
    reader_of = _READERS.get
    for own in notes.values():
        startup: NodeNote | None = None
        cut: NodeNote | None = None
        for note in own:
            if cut is not None:
                _cut(cut, note, facts)
            cut = note if note.kind == "truncated" else None
            reader = reader_of(note.kind)
            if reader is None:
                if note.kind == "started":
                    startup = note
                continue
            try:
                reader(note, note.fields, startup, facts)
            except MalformedNoteError:
                facts.malformed.append(note)
    return facts


def _role(note: NodeNote, fields: Mapping[str, Any], startup: NodeNote | None, facts: Facts) -> None:
    role = fields.get("role")
    if not isinstance(role, str):
        raise MalformedNoteError
    if role == "leader":
        facts.leaderships.append(Leadership(_number(fields, "term"), startup, note))


def _elected(note: NodeNote, fields: Mapping[str, Any], startup: NodeNote | None, facts: Facts) -> None:
    term = _number(fields, "term")
    last = _number(fields, "last")
    digest = None if last == 0 else _digest(fields.get("digest"))
    facts.elections.append(Election(term, last, digest, note))
    facts.leaderships.append(Leadership(term, startup, note))


def _voted(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    candidate = fields.get("for")
    if not isinstance(candidate, str):
        raise MalformedNoteError
    facts.votes.append(Vote(_number(fields, "term"), candidate, note))


def _appended(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    _hold(_span(note, fields), facts)


def _recovered(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    span = _span(note, fields)
    if span.first > 1:
        snapshot = fields.get("snapshot")
        if not isinstance(snapshot, Mapping) or span.before is None:
            raise MalformedNoteError
        if _number(snapshot, "index") != span.first - 1:
            raise MalformedNoteError
        _compact(span.first - 1, _number(snapshot, "term"), span.before, note, facts)
    _hold(span, facts)


def _committed(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    index = _number(fields, "index")
    _term = _number(fields, "term")
    digest = _digest(fields.get("digest"))
    in_term = _number(fields, "in_term")
    facts.commits.append(Commit(index, digest, in_term, note))


def _applied(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    first = _number(fields, "first")
    digests = _list(fields, "digests")
    for digest in digests:
        _digest(digest)
    add = facts.states.add
    for index, digest in enumerate(digests, first):
        add(index, digest, note)


def _snapshot(note: NodeNote, fields: Mapping[str, Any], _: NodeNote | None, facts: Facts) -> None:
    index = _number(fields, "index")
    term = _number(fields, "term")
    digest = _digest(fields.get("digest"))
    _compact(index, term, digest, note, facts)


def _installed(note: NodeNote, fields: Mapping[str, Any], startup: NodeNote | None, facts: Facts) -> None:
    last = _number(fields, "last")
    _snapshot(note, fields, startup, facts)
    facts.logs.setdefault(note.node, []).append(LogSpan(last + 1, (), None, note))


def _truncated(_: NodeNote, fields: Mapping[str, Any], __: NodeNote | None, ___: Facts) -> None:
    _number(fields, "from")


def _unreadable(_: NodeNote, __: Mapping[str, Any], ___: NodeNote | None, ____: Facts) -> None:
    raise MalformedNoteError


_READERS: dict[str, Callable[[NodeNote, Mapping[str, Any], NodeNote | None, Facts], None]] = {
    "role": _role,
    "elected": _elected,
    "appended": _appended,
    "recovered": _recovered,
    "committed": _committed,
    "applied": _applied,
    "snapshot-taken": _snapshot,
    "snapshot-installed": _installed,
    "truncated": _truncated,
    "voted": _voted,
    UNREADABLE: _unreadable,
}
"""Each adds the facts of one note, given its fields and its incarnation's `started` note, or raises."""


def _cut(note: NodeNote, then: NodeNote, facts: Facts) -> None:
    """Record a truncation, unless the next note shows replacement entries or a restart."""
    first = note.fields.get("from")
    if then.kind not in ("appended", "started") and type(first) is int and first > 0:
        facts.logs.setdefault(note.node, []).append(LogSpan(first, (), None, note, then))


def _hold(span: LogSpan, facts: Facts) -> None:
    """A log held these entries."""
    note = span.note
    add = facts.entries.add
    for index, (term, digest) in enumerate(span.entries, span.first):
        add((index, term), digest, note)
    facts.logs.setdefault(note.node, []).append(span)


def _compact(index: int, term: int, digest: Digest, note: NodeNote, facts: Facts) -> None:
    """A state machine has the prefix up to the entry of an index and a term, from a snapshot."""
    facts.entries.add((index, term), digest, note)
    facts.states.add(index, digest, note)
    facts.snapshots.append(note)


def _span(note: NodeNote, fields: Mapping[str, Any]) -> LogSpan:
    first = _number(fields, "first")
    entries = _list(fields, "entries")
    before = fields.get("previous")
    if before is not None:
        _digest(before)
    for pair in entries:
        if not isinstance(pair, (list, tuple)) or len(pair) != 2 or type(pair[0]) is not int:
            raise MalformedNoteError
        _digest(pair[1])
    return LogSpan(first, entries, before, note)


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
