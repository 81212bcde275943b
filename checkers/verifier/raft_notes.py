"""Verifies `invariant` and `invariants-held` certificates: Raft's safety properties over the nodes' notes.

Written without the checker's code, from the rules alone (Ongaro & Ousterhout 2014, figure 3), over the
notes' fields as the docs and `checkers.protocols.raft` state them:

    ES   two nodes, or two incarnations of one node, lead the same term; or one voted for two candidates in it
    LM   an entry of the same index and term has two digests
    LC   an entry is committed in a term, and a leader elected in a later one ends below it, or
         has another digest there; or a node whose log held it, and ended in that term or a later one,
         has a log without it afterwards
    SMS  an index was applied with two digests, or a snapshot up to it has another one

A snapshot (taken, installed, or that a recovered log begins in) states the digest of its last entry.

The rules hold within a cluster. The `cluster` field of a `recovered` note gives a node's cluster.

Each rule is a function from any set of notes to the first contradiction in it, or None. A violation is
confirmed by its cited notes, and the absence of violations by all notes of the run. Malformed notes are
ignored.

The certificates cite lines of `nodes/N/notes.jsonl`, or count them and list the terms that each node led:

    {"kind": "invariant", "violation": "ES", "notes": [{"node": "n1", "line": 12}, ...]}
    {"kind": "invariants-held", "checker": "raft", "notes": {"n1": 812}, "leaders": {"n1": [3, 5]}}
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

from .answer import RejectedError, Verification
from .fields import cited_notes, require_counts, word
from .models.steps import show

if TYPE_CHECKING:
    from splitbrain.systems.properties import NodeNote

    from ..budget import Budget

CHECKER = "raft"
NAMES = {
    "ES": "election safety",
    "LM": "log matching",
    "LC": "leader completeness",
    "SMS": "state-machine safety",
}
NOTES_SHOWN = 6


def verify_violation(
    certificate: Mapping[str, Any], notes: Mapping[str, Sequence[NodeNote]], budget: Budget
) -> Verification:
    """Confirm that the cited notes contradict each other in the way that is claimed.

    Raises:
        RejectedError: the certificate is malformed, cites a note that is not there, or they agree.
    """
    rule = word(certificate, "violation", RULES)
    # The rules read each node's notes in the order in which it made them.
    cited = sorted(cited_notes(certificate, notes), key=lambda note: (note.node, note.line))
    contradiction = _contradiction(rule, cited, _clusters(notes), budget)
    if contradiction is None:
        where = ", ".join(f"line {note.line} of {note.node}" for note in cited[:NOTES_SHOWN])
        where += ", ..." if len(cited) > NOTES_SHOWN else ""
        raise RejectedError(f"The cited notes ({where}) do not violate {NAMES[rule]}.")
    return Verification(
        holds=True,
        reason=f"The events that the nodes reported violate {NAMES[rule]}: {contradiction}.",
        checked=len(cited),
    )


def verify_held(
    certificate: Mapping[str, Any], notes: Mapping[str, Sequence[NodeNote]], budget: Budget
) -> Verification:
    """Confirm that these are the notes that were checked, and that no rule is broken in all of them.

    Raises:
        RejectedError: the certificate is malformed, does not fit the notes, or a rule is broken.
    """
    if certificate.get("checker") != CHECKER:
        raise RejectedError(
            f"The certificate's `checker` must be {CHECKER}, not {show(certificate.get('checker'))}."
        )
    require_counts(certificate, notes)
    leaders = certificate.get("leaders")
    if not isinstance(leaders, dict):
        raise RejectedError("The certificate's `leaders` must be an object.")
    everything = [note for node_notes in notes.values() for note in node_notes]
    if not everything:
        raise RejectedError("The run has no notes (events that its nodes report), so nothing was tested.")
    clusters = _clusters(notes)
    for rule in RULES:
        contradiction = _contradiction(rule, everything, clusters, budget)
        if contradiction is not None:
            raise RejectedError(f"The events that the nodes reported violate {NAMES[rule]}: {contradiction}.")
    for node in sorted({*leaders, *notes}):
        led = sorted({term for term, _, _ in _leaders(notes.get(node, ())) if node in clusters})
        if led != leaders.get(node, []):
            raise RejectedError(
                f"According to the notes {show(node)} led the terms {show(led)}, not"
                f" {show(leaders.get(node))}."
            )
    return Verification(
        holds=True,
        reason=(
            f"The {len(everything):,} events that {len(notes)} nodes reported violate none of "
            f"{', '.join(NAMES.values())}."
        ),
        checked=len(everything),
    )


def _clusters(notes: Mapping[str, Sequence[NodeNote]]) -> Mapping[str, str]:
    """Return the cluster of each node, named after the first member that states it."""
    stated = [
        (node, note.fields["cluster"])
        for node, node_notes in notes.items()
        for note in node_notes
        if note.kind == "recovered" and isinstance(note.fields.get("cluster"), (list, tuple))
    ]
    found: dict[str, str] = {}
    for node, members in stated:
        if not any(str(member) in found for member in members):
            found.update({str(member): node for member in members})
    return found if stated else dict.fromkeys(notes, "")


def _contradiction(
    rule: str, notes: Sequence[NodeNote], clusters: Mapping[str, str], budget: Budget
) -> str | None:
    """Return what breaks a rule within one cluster."""
    for cluster in sorted(set(clusters.values())):
        found = RULES[rule]([note for note in notes if clusters.get(note.node) == cluster], budget)
        if found is not None:
            return found
    return None


def _two_leaders(notes: Sequence[NodeNote]) -> str | None:
    seen: dict[int, tuple[str, int]] = {}
    for term, node, incarnation in _leaders(notes):
        if seen.setdefault(term, (node, incarnation)) != (node, incarnation):
            first_leader = seen[term][0]
            again = "again after a restart" if first_leader == node else f"as well as {first_leader}"
            return f"{node} led term {term} {again}"
    return None


def _two_votes(notes: Sequence[NodeNote]) -> str | None:
    cast: dict[tuple[str, int], str] = {}
    for note in notes:
        term = note.fields.get("term")
        candidate = note.fields.get("for")
        if note.kind != "voted" or type(term) is not int or not isinstance(candidate, str):
            continue
        first_choice = cast.setdefault((note.node, term), candidate)
        if first_choice != candidate:
            return f"{note.node} voted for {first_choice} and for {candidate} in term {term}"
    return None


def _logs_differ(notes: Sequence[NodeNote]) -> str | None:
    seen: dict[tuple[int, int], Any] = {}
    logs = ((index, term, digest) for note in notes for index, term, digest, _ in _log(note))
    for index, term, digest in (*logs, *_snapshots(notes)):
        if seen.setdefault((index, term), digest) != digest:
            return f"entry {index} of term {term} has digests {show(seen[index, term])} and {show(digest)}"
    return None


def _states_differ(notes: Sequence[NodeNote]) -> str | None:
    states = [(index, digest) for index, _, digest in _snapshots(notes)]
    for note in notes:
        first = note.fields.get("first")
        digests = note.fields.get("digests")
        if note.kind == "applied" and type(first) is int and isinstance(digests, (list, tuple)):
            states.extend(enumerate(digests, start=first))
    seen: dict[int, Any] = {}
    for index, digest in states:
        if seen.setdefault(index, digest) != digest:
            return f"state machines had digests {show(seen[index])} and {show(digest)} at index {index}"
    return None


def _incomplete_leader(notes: Sequence[NodeNote], budget: Budget) -> str | None:
    commits = list(_commits(notes))
    for note in notes:
        term = note.fields.get("term")
        last = note.fields.get("last")
        if note.kind != "elected" or type(term) is not int or type(last) is not int:
            continue
        budget.charge(1)
        log = _reach_down(last, note.fields.get("digest"), [each for each in notes if each.node == note.node])
        for index, in_term, digest in commits:
            # Raft promises an entry only to leaders of later terms than the one in which it was committed.
            if in_term < term and (index > last or log.get(index, digest) != digest):
                return (
                    f"{note.node}, elected in term {term}, lacks the entry {index} with digest"
                    f" {show(digest)}, committed in term {in_term}"
                )
    return None


def _lost_entry(notes: Sequence[NodeNote], budget: Budget) -> str | None:
    committed: dict[tuple[int, str], int] = {}
    for index, in_term, digest in _commits(notes):
        place = (index, repr(digest))
        # The earliest term binds the most logs.
        committed[place] = min(in_term, committed.get(place, in_term))
    log: dict[int, tuple[str, int]] = {}
    node = None
    end = 0
    for note, following in zip_longest(notes, notes[1:]):
        if note.node != node or note.fields.get("new_disk") is True:
            node = note.node
            log = {}
            end = 0
        stated = _stated(note, following)
        if stated is None:
            continue
        first, entries = stated
        now = dict(enumerate((repr(digest) for _, digest in entries), start=first))
        for index in range(first, end + 1):
            budget.spend()
            digest, bound = log.pop(index, ("", -1))
            if now.get(index) != digest and committed.get((index, digest), bound + 1) <= bound:
                return f"{node} had entry {index} with digest {digest}, which was committed, and lost it"
        end = first + len(entries) - 1
        log.update({index: (digest, entries[-1][0]) for index, digest in now.items()})
    return None


def _stated(note: NodeNote, following: NodeNote | None) -> tuple[int, Sequence[tuple[int, Any]]] | None:
    """Return the first index and the entries of the log suffix that a note states, or None."""
    if note.kind in ("appended", "recovered"):
        first = note.fields.get("first")
        entries = [(term, digest) for _, term, digest, _ in _log(note)]
        listed = note.fields.get("entries")
        whole = isinstance(listed, (list, tuple)) and len(listed) == len(entries)
        return (first, entries) if type(first) is int and whole else None
    if note.kind == "snapshot-installed":
        last = note.fields.get("last")
        return (last + 1, []) if type(last) is int else None
    if note.kind == "truncated":
        first = note.fields.get("from")
        succeeded = following is not None and following.node == note.node and following.line == note.line + 1
        # A truncation alone need not be durable: the append or restart that follows it states what the log
        # holds.
        stands = succeeded and following is not None and following.kind not in ("appended", "started")
        return (first, []) if type(first) is int and stands else None
    return None


def _commits(notes: Sequence[NodeNote]) -> Iterator[tuple[int, int, Any]]:
    """Yield (index, term in which that was known, digest) of each commit index."""
    for note in notes:
        index = note.fields.get("index")
        in_term = note.fields.get("in_term")
        if note.kind == "committed" and type(index) is int and type(in_term) is int:
            yield index, in_term, note.fields.get("digest")


def _reach_down(last: int, digest: Any, notes: Sequence[NodeNote]) -> dict[int, Any]:
    """Return the digests of a node's log by index, from its last entry down as far as its notes allow.

    Each note of an entry also gives the digest before it. The walk stops where that is missing or ambiguous.
    """
    links: dict[tuple[int, str], set[str]] = {}
    texts: dict[str, Any] = {}
    for index, _, above, before in (entry for note in notes for entry in _log(note)):
        if before is not None:
            texts[repr(before)] = before
            links.setdefault((index, repr(above)), set()).add(repr(before))
    log = {last: digest} if last > 0 else {}
    # With two candidates the notes don't say which log was the leader's, so nothing below is claimed.
    while len(below := links.get((last, repr(digest)), set())) == 1:
        last = last - 1
        digest = texts[next(iter(below))]
        log[last] = digest
    return log


def _leaders(notes: Sequence[NodeNote]) -> Iterator[tuple[int, str, int]]:
    """Yield (term, node, incarnation) of each claim to lead. `started` notes count the incarnations."""
    incarnations: dict[str, int] = {}
    for note in notes:
        if note.kind == "started":
            incarnations[note.node] = incarnations.get(note.node, 0) + 1
        term = note.fields.get("term")
        leads = note.kind == "elected" or (note.kind == "role" and note.fields.get("role") == "leader")
        if leads and type(term) is int:
            yield term, note.node, incarnations.get(note.node, 0)


def _snapshots(notes: Sequence[NodeNote]) -> Iterator[tuple[int, int, Any]]:
    """Yield (index, term, digest) of the last entry in each snapshot."""
    for note in notes:
        snapshot: Any = None
        if note.kind == "recovered":
            snapshot = note.fields.get("snapshot")
            digest = note.fields.get("previous")
        elif note.kind in ("snapshot-taken", "snapshot-installed"):
            snapshot = note.fields
            digest = note.fields.get("digest")
        if not isinstance(snapshot, Mapping):
            continue
        index = snapshot.get("index")
        term = snapshot.get("term")
        if type(index) is int and type(term) is int and digest is not None:
            yield index, term, digest


def _log(note: NodeNote) -> Iterator[tuple[int, int, Any, Any]]:
    """Yield (index, term, digest, digest below or None) of the entries that a note states."""
    first = note.fields.get("first")
    entries = note.fields.get("entries")
    if note.kind not in ("appended", "recovered") or type(first) is not int:
        return
    if not isinstance(entries, (list, tuple)):
        return
    below = note.fields.get("previous")
    for index, entry in enumerate(entries, start=first):
        if not isinstance(entry, (list, tuple)) or len(entry) != 2 or type(entry[0]) is not int:
            return
        yield index, entry[0], entry[1], below
        below = entry[1]


RULES: dict[str, Callable[[Sequence[NodeNote], Budget], str | None]] = {
    "ES": lambda notes, _: _two_leaders(notes) or _two_votes(notes),
    "LM": lambda notes, _: _logs_differ(notes),
    "LC": lambda notes, budget: _incomplete_leader(notes, budget) or _lost_entry(notes, budget),
    "SMS": lambda notes, _: _states_differ(notes),
}
