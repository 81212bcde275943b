"""Checks leader completeness: each leader holds what earlier terms committed (theory: `check.py`).

The evidence is the nodes' notes, the events that they report about themselves. A digest is a hash of a
log up to some index. The note of an election states only the last index of the leader's log, and the digest
there. Against a commit of an earlier term, that log can be wrong in two ways:

- It ends below the committed index (`_find_missing`).
- It has another digest at that index (`_find_different`).

To learn the digests below the log's end, the leader's own notes of its entries are linked into a chain. If
it noted the digests a, b, c at the indices 1, 2, 3, the chain leads from (3, c) to b, and from (2, b) to a.
Where a link is missing, or two notes disagree about it, the walk stops and nothing is concluded.

A `Place` identifies a note by its node and position. `Pages.at(index)` returns the dictionary for a range of
indices.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, TypeAlias

from ..notes import violation
from .pages import Pages

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.systems.properties import NodeNote

    from ...result import Violation
    from .facts import Commit, Digest, Election, Facts, Place, Spans, Statement

Chain: TypeAlias = "Pages[tuple[int, Digest], Statement | None]"
"""For an index and its digest, the digest below it by one node's notes; None where they disagree."""


def leader_completeness(facts: Facts) -> Iterator[Violation]:
    """Yield a violation for each election whose leader provably lacked a committed entry, by rising term."""
    elections: dict[str, list[Election]] = defaultdict(list)
    for election in facts.elections:
        elections[election.note.node].append(election)
    found: list[tuple[int, Violation]] = []
    for node, of_node in elections.items():
        chain = _build_chain(facts.logs[node])
        for election in sorted(of_node, key=lambda election: election.term):
            broken = _find_missing(election, facts) or _find_different(election, chain, facts)
            if broken is not None:
                found.append((election.term, broken))
    for _, broken in sorted(found, key=lambda pair: pair[0]):
        yield broken


def _build_chain(spans: Spans) -> Chain:
    """Return a map from each entry that a node's log ever held to the digest of the entry before it.

    The keys are pairs of an index and a digest. Each value also has the place of the note that says so. It is
    None if two notes disagree.
    """
    chain: Chain = Pages()
    for span in spans:
        before = span.before
        for index, (_, digest) in enumerate(span.entries, span.first):
            if before is not None:
                page = chain.at(index)
                known = page.setdefault((index, digest), (before, span.place))
                if known is not None and known[0] != before:
                    page[index, digest] = None
            before = digest
    return chain


def _find_missing(election: Election, facts: Facts) -> Violation | None:
    """Return the violation if the leader's log ended before an index that an earlier term had committed."""
    highest = facts.commits.highest_in_term
    if not any(term < election.term and index > election.last for term, index in highest.items()):
        return None
    commit = next(commit for commit in facts.commits.above(election.last) if commit.in_term < election.term)
    cited = [(election.note, f"leader of term {election.term}, its log ends at {election.last}")]
    story = _explain_by_snapshot(commit, election.note, facts)
    return _violation(election, commit, facts, f"whose log ended at {election.last}", cited, story=story)


def _explain_by_snapshot(commit: Commit, elected: NodeNote, facts: Facts) -> list[str]:
    """Return an explanation if the leader had the entry until it installed a snapshot."""
    node = elected.node
    holders = (span for span in facts.logs[node] if commit.digest in [digest for _, digest in span.entries])
    held = next(holders, None)
    if held is None:
        return []
    # The leader's snapshots after it had held the entry. The latest before its election is tried first.
    own = [place for place in facts.snapshots if place[0] == node and place > held.place]
    for snapshot in map(facts.note_at, reversed(own)):
        if snapshot.line > elected.line or snapshot.kind != "snapshot-installed":
            continue
        last = snapshot.fields["last"]
        if last < commit.last:
            story = f"{node} once held entry {commit.last}, and then installed a snapshot up to"
            return [f"{story} {snapshot.fields['index']} that left its log ending at {last}."]
    return []


def _walk_down(election: Election, chain: Chain) -> Iterator[tuple[int, Digest, Place | None]]:
    """Yield each index and digest of a leader's log from its end down, with the note that led there."""
    index, digest = election.last, election.digest
    place = None
    while digest is not None and index > 0:
        link = chain.at(index).get((index, digest))
        yield index, digest, place
        if link is None:
            return
        index -= 1
        digest, place = link


def _find_different(election: Election, chain: Chain, facts: Facts) -> Violation | None:
    """Return a violation if a new leader's log has another entry than an earlier term committed, or None."""
    # The lowest index at which the log differs from a commit of this term or a later one. That is no
    # violation for this election, but may be one for the node's next.
    lowest_dispute = election.last + 1
    for index, digest, _ in _walk_down(election, chain):
        for committed, (in_term, _) in facts.commits.terms_at(index).items():
            if committed == digest:
                continue
            if in_term < election.term:
                how = f"whose log had a different entry there (digest {digest})"
                cited = _cite_chain(election, chain, index, facts)
                return _violation(election, facts.commits.get(index, committed), facts, how, cited)
            lowest_dispute = index  # a leader of a later term has to get this far again
    # No commit differs from the chain below `lowest_dispute`. Drop those links, so that the walk for the
    # node's next election stops there.
    for index, digest, _ in _walk_down(election, chain):
        if index <= lowest_dispute:
            chain.at(index).pop((index, digest), None)
    return None


def _cite_chain(election: Election, chain: Chain, lowest: int, facts: Facts) -> list[tuple[NodeNote, str]]:
    """Return the notes that lead from the end of a leader's log down to an index."""
    end = f"leader of term {election.term}, its log ends at {election.last} with digest {election.digest}"
    cited = [(election.note, end)]
    previous = None
    for index, _, place in _walk_down(election, chain):
        if index < lowest:
            break
        if place is not None and place != previous:
            cited.append((facts.note_at(place), f"its log at index {index + 1} and below"))
        previous = place
    return cited


def _violation(
    election: Election,
    commit: Commit,
    facts: Facts,
    how: str,
    cited: Sequence[tuple[NodeNote, str]],
    *,
    story: Sequence[str] = (),
) -> Violation:
    committed = f"entry {commit.last} committed with digest {commit.digest}, in term {commit.in_term}"
    summary = (
        f"Entry {commit.last} was committed in term {commit.in_term} or earlier, but is missing"
        f" from the log of {election.note.node}, elected in term {election.term}, {how}."
    )
    return violation("LC", summary, [(facts.note_at(commit.place), committed), *cited], story)
