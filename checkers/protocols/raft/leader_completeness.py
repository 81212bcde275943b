"""Checks leader completeness: each leader holds what earlier terms committed (theory: `check.py`)."""

from __future__ import annotations

from bisect import bisect_right
from itertools import accumulate
from sys import maxsize
from typing import TYPE_CHECKING, TypeAlias

from ..notes import violation

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.promise import NodeNote

    from ...result import Violation
    from .facts import Commit, Digest, Election, Facts, LogSpan

ChainLink: TypeAlias = "tuple[Digest, NodeNote]"
"""The digest below an entry, and the note of the node that states it."""


def leader_completeness(facts: Facts) -> Iterator[Violation]:
    """Yield a violation for each election whose leader provably lacked a committed entry."""
    if not facts.elections:
        return
    commits = facts.earliest_commits()
    indices = list(commits)
    # From each of these on, the earliest term in which an entry was committed.
    terms = (min(commit.in_term for commit in commits[index].values()) for index in reversed(indices))
    earliest = [*accumulate(terms, min, initial=maxsize)][::-1]
    chains: dict[str, dict[tuple[int, Digest], ChainLink | None]] = {}
    for election in sorted(facts.elections, key=lambda each: each.term):
        node = election.note.node
        is_too_short = earliest[bisect_right(indices, election.last)] < election.term
        found = _missing(election, commits, facts) if is_too_short else None
        if found is None:
            if node not in chains:
                chains[node] = _chain(facts.logs.get(node, ()))
            found = _different(election, commits, chains[node])
        if found is not None:
            yield found


def _chain(spans: Sequence[LogSpan]) -> dict[tuple[int, Digest], ChainLink | None]:
    """Return the digest below each digest, by a node's notes; None where they disagree."""
    below: dict[tuple[int, Digest], ChainLink | None] = {}
    for first, entries, previous, note, _ in spans:
        before = previous
        for index, (_, digest) in enumerate(entries, first):
            if before is not None:
                known = below.setdefault((index, digest), (before, note))
                if known is not None and known[0] != before:
                    below[index, digest] = None
            before = digest
    return below


def _missing(
    election: Election, commits: Mapping[int, Mapping[Digest, Commit]], facts: Facts
) -> Violation | None:
    """The leader's log ended before an index that an earlier term had committed."""
    for index, candidates in commits.items():
        if index <= election.last:
            continue
        for commit in candidates.values():
            if commit.in_term < election.term:
                return _violation(
                    election,
                    commit,
                    f"whose log ended at {election.last}",
                    [(election.note, f"leader of term {election.term}, its log ends at {election.last}")],
                    _dropped(commit, election.note, facts),
                )
    return None


def _dropped(commit: Commit, elected: NodeNote, facts: Facts) -> list[str]:
    """Return an explanation if the leader had the entry until it installed a snapshot."""
    node = elected.node
    for snapshot in reversed(facts.snapshots):
        if snapshot.node != node or snapshot.line > elected.line or snapshot.kind != "snapshot-installed":
            continue
        last = snapshot.fields["last"]
        if last < commit.last and any(
            (commit.digest in [digest for _, digest in span.entries]) and span.note.line < snapshot.line
            for span in facts.logs.get(node, ())
        ):
            story = f"{node} once held entry {commit.last}, and then installed a snapshot up to"
            return [f"{story} {snapshot.fields['index']} that left its log ending at {last}."]
    return []


def _different(
    election: Election,
    commits: Mapping[int, Mapping[Digest, Commit]],
    below: dict[tuple[int, Digest], ChainLink | None],
) -> Violation | None:
    """The leader's digest chain differs from a digest that an earlier term had committed."""
    end = f"leader of term {election.term}, its log ends at {election.last} with digest {election.digest}"
    cited: list[tuple[NodeNote, str]] = [(election.note, end)]
    index, digest = election.last, election.digest
    undisputed: list[tuple[int, Digest]] = []
    while digest is not None and index > 0:
        for committed, commit in commits.get(index, {}).items():
            if committed != digest and commit.in_term < election.term:
                return _violation(
                    election, commit, f"whose log had a different entry there (digest {digest})", cited
                )
            if committed != digest:
                undisputed.clear()  # a leader of a later term has to get this far again
        link = below.get((index, digest))
        if link is None:
            break
        undisputed.append((index, digest))
        index = index - 1
        (digest, note) = link
        if cited[-1][0] is not note:
            cited.append((note, f"its log at index {index + 1} and below"))
    # No commit differs from the chain below these, so the node's next election need not go through it.
    for entry in undisputed:
        del below[entry]
    return None


def _violation(
    election: Election,
    commit: Commit,
    how: str,
    cited: Sequence[tuple[NodeNote, str]],
    story: Sequence[str] = (),
) -> Violation:
    committed = f"entry {commit.last} committed with digest {commit.digest}, in term {commit.in_term}"
    summary = (
        f"Entry {commit.last} was committed in term {commit.in_term} or earlier, but is missing"
        f" from the log of {election.note.node}, elected in term {election.term}, {how}."
    )
    return violation("LC", summary, [(commit.note, committed), *cited], story)
