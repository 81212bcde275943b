"""Raft's safety properties, decided from its nodes' notes (Ongaro & Ousterhout 2014, figure 3).

These properties are not visible in a client history, only in the notes (`vocabulary`). A violation must be
certain although the notes are incomplete: a crash may lose a node's last notes, and no clock orders the notes
of two nodes. So nothing is concluded from a missing note, and events are compared by term, never by time.
Each violation is a set of notes that no correct execution can produce together:

*ES, election safety (5.2)*: at most one leader is elected in a term. It is violated if two nodes note that
they lead one term, or if one node leads the same term before and after a restart: a candidate persists its
new term before it asks for votes, so a later incarnation can only be elected in a later term. A follower's
belief about the leader is second-hand and is not used. Election safety rests on one vote per server and term
(5.2), across crashes. A node that notes votes for two candidates in one term violates it, whether or not both
were elected. A vote is noted when it is durable, so a crash does not justify the second. A new disk does,
since the server is then another machine under the same name.

*LM, log matching (5.3)*: an index and a term identify one entry and its whole prefix, in all logs and at all
times. The leader of the term creates that entry once, after a prefix that it never changes, and a follower
accepts it only after the same prefix. It is violated by two logs, of any nodes and incarnations, that held
entry (i, t) with different digests. An entry that was noted and then lost in a power cut is no exception,
since its term is never led again. A snapshot names its last entry, which some log held.

*LC, leader completeness (5.4)*: an entry committed in a term is in the log of the leader of every later term.
A commit index noted in term u was reached in u or earlier, so every leader elected in a term above u must
have it, regardless of clocks. The leader's log is reconstructed from its own notes alone. `elected` states
its end (i, d). If the end is below the committed index, the entry is missing. If it is at that index, the
digests must match. If it is beyond, the digest chain must lead to the committed prefix: each note of an entry
states the digest below it, so the leader's notes determine its log's digests step by step down from (i, d).
Where the chain breaks (a lost note, or a collision: two notes that disagree about what is below a digest),
nothing is concluded. A log that begins with a snapshot needs no special rule. Its first entry is noted with
the snapshot's digest, so the chain reaches the snapshot's index and is compared there; it continues below
only if the node once noted those entries. Leader completeness rests on `retention`: a server keeps every
committed entry that it has stored. A server that loses one violates LC, even if the others made up for it.

*SMS, state-machine safety (5.4.3)*: no two servers apply different entries at one index. An applied digest
covers everything applied before it, so two different digests at one index are a violation. They may come from
two nodes or from two incarnations of one, since applied entries are committed and never change. A snapshot
holds only committed and applied entries, so its digest counts too, whether the snapshot was taken, installed
from another node or recovered at a restart.

Some conclusions would be uncertain and are not drawn. A snapshot is not a claim of commitment for LC: its
notes don't state the current term, and the node's other notes, which may have waited for the disk, don't
bound it. `configured` notes prove nothing: single-server membership changes leave ES unchanged, and two
configurations can't be known to be consecutive, since others between them may be lost, truncated or inside a
snapshot.

All of this applies to one cluster. If a system has several, such as one per shard, each is checked
separately.

Valid means that there were notes, all could be read, and none contradict each other.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from splitbrain.systems.properties import Broken, NodeNote, Property, Run

from ...result import CheckResult, Violation
from ..notes import violation
from .leader_completeness import leader_completeness
from .retention import retention
from .vocabulary import clusters, read_facts

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .facts import Facts, Leadership, Vote

METHOD = "notes"


class RaftSafety(Property):
    """Election safety, log matching, leader completeness and state-machine safety, as one property."""

    name = "raft"
    summary = "Raft's safety properties, checked on the nodes' notes"

    def check(self, run: Run) -> Iterator[Broken]:
        for found in self.decide(run.notes).violations:
            yield Broken(found.kind, found.summary, ())

    check_so_far = check

    def decide(self, notes: Mapping[str, Sequence[NodeNote]]) -> CheckResult:
        """Decide whether the notes keep Raft's four invariants.

        Unknown if no note states anything, or if some can't be understood and the others agree.
        """
        total = sum(map(len, notes.values()))
        all_facts = [read_facts(cluster) for cluster in clusters(notes)]
        violations = [found for facts in all_facts for found in contradictions(facts)]
        if violations:
            return CheckResult(
                checker=self.name,
                valid=False,
                method=METHOD,
                reason=violations[0].summary,
                violations=violations,
                certificate=violations[0].evidence["certificate"],
            )
        if all(facts.empty for facts in all_facts):
            reason = f"None of the {total} notes is about the protocol"
            reason = reason if total else "The nodes reported no events (notes)"
            return CheckResult(self.name, "unknown", METHOD, f"{reason}, so no invariant was tested.")
        malformed = sum(len(facts.malformed) for facts in all_facts)
        if malformed:
            first = next(facts.note_at(facts.malformed[0]) for facts in all_facts if facts.malformed)
            return CheckResult(
                checker=self.name,
                valid="unknown",
                method=METHOD,
                reason=f"{malformed} of {total} notes are malformed; the first is a {first.kind!r} at "
                f"line {first.line} of {first.node}. The others violate no invariant.",
            )
        return self._held(notes, all_facts)

    def _held(self, notes: Mapping[str, Sequence[NodeNote]], all_facts: Sequence[Facts]) -> CheckResult:
        led = sorted(
            {
                (leadership.note.node, leadership.term)
                for facts in all_facts
                for leadership in facts.leaderships
            }
        )
        leaders: dict[str, list[int]] = {}
        for node, term in led:
            leaders.setdefault(node, []).append(term)
        certificate: dict[str, Any] = {
            "kind": "invariants-held",
            "checker": self.name,
            "notes": {node: len(node_notes) for node, node_notes in notes.items()},
            "leaders": leaders,
        }
        filled = sum(
            len({index for index, _ in page})
            for facts in all_facts
            for page in facts.entries.first.starting_at()
        )
        committed = sum(max(facts.commits.highest_in_term.values(), default=0) for facts in all_facts)
        return CheckResult(
            checker=self.name,
            valid=True,
            method=METHOD,
            reason=(
                f"No Raft invariant is violated in {sum(map(len, notes.values())):,} events that "
                f"{len(notes)} nodes reported;"
            )
            + (f" clusters: {len(all_facts)}," if len(all_facts) > 1 else "")
            + f" terms with a leader: {len(led)},"
            f" log indices filled: {filled:,},"
            f" committed: {committed:,},"
            f" applied: {sum(map(_highest_applied, all_facts)):,},"
            f" snapshots: {sum(len(facts.snapshots) for facts in all_facts)}.",
            certificate=certificate,
        )


def _highest_applied(facts: Facts) -> int:
    return max((index for page in facts.states.first.starting_at() for index in page), default=0)


def contradictions(facts: Facts) -> Iterator[Violation]:
    """Yield what the notes of one cluster break, invariant by invariant."""
    yield from election_safety(facts)
    yield from log_matching(facts)
    yield from leader_completeness(facts)
    yield from retention(facts)
    yield from state_machine_safety(facts)


def election_safety(facts: Facts) -> Iterator[Violation]:
    """Yield a violation for each term with two leaders, or else with a server that voted twice."""
    unsafe = dict(_two_leaders(facts))
    yield from unsafe.values()
    yield from _two_votes(facts, set(unsafe))


def _two_leaders(facts: Facts) -> Iterator[tuple[int, Violation]]:
    """Yield each term with two leaders, and the violation."""
    terms: dict[int, list[Leadership]] = defaultdict(list)
    for leadership in facts.leaderships:
        terms[leadership.term].append(leadership)
    for term, leaderships in sorted(terms.items()):
        first = leaderships[0]
        story = [
            f"{node} voted for {' and for '.join(candidates)} in term {term}."
            for node, candidates in _votes(facts, term).items()
            if len(candidates) > 1
        ]
        rival = next(
            (leadership for leadership in leaderships if leadership.note.node != first.note.node), None
        )
        if rival is not None:
            names = sorted({leadership.note.node for leadership in leaderships})
            who = f"{' and '.join(names)} were both" if len(names) == 2 else f"{', '.join(names)} were all"
            summary = f"{who} elected leader of term {term}."
            says = f"it leads term {term}"
            yield term, violation("ES", summary, [(first.note, says), (rival.note, says)], story)
            continue
        again = next(
            (leadership for leadership in leaderships if leadership.startup is not first.startup), None
        )
        if again is not None:
            cited = [
                (first.note, f"it leads term {term}"),
                (again.startup or again.note, "it restarts"),
                (again.note, f"it leads term {term} again"),
            ]
            summary = f"{first.note.node} was elected leader of term {term} before and after a restart."
            yield term, violation("ES", summary, cited, story)


def _two_votes(facts: Facts, reported: set[int]) -> Iterator[Violation]:
    """Yield a violation for each server that voted for two candidates in a term not in `reported`."""
    cast: dict[tuple[int, str, int], Vote] = {}
    for vote in facts.votes:
        first = cast.setdefault((vote.term, vote.note.node, vote.replacements), vote)
        if first.candidate != vote.candidate and vote.term not in reported:
            reported = {*reported, vote.term}
            yield violation(
                "ES",
                f"{vote.note.node} voted for {first.candidate} and for {vote.candidate} in term {vote.term}.",
                [(one.note, f"it votes for {one.candidate} in term {one.term}") for one in (first, vote)],
            )


def _votes(facts: Facts, term: int) -> dict[str, list[str]]:
    votes: dict[str, list[str]] = {}
    for vote in facts.votes:
        if vote.term == term and vote.candidate not in votes.setdefault(vote.note.node, []):
            votes[vote.note.node].append(vote.candidate)
    return votes


def log_matching(facts: Facts) -> Iterator[Violation]:
    """Yield a violation for the lowest entry that two logs hold with different digests."""
    if facts.entries.lowest_conflict is None:
        return
    (index, term), (one, first_place), (two, second_place) = facts.entries.lowest_conflict
    first = facts.note_at(first_place)
    second = facts.note_at(second_place)
    places = len(facts.entries.disputed)
    logs = f"The logs of {first.node} and {second.node} both"
    if first.node == second.node:
        logs = f"The log of {first.node} at two different times"
    yield violation(
        "LM",
        f"{logs} held entry {index} of term {term}, but with different contents up to that index.",
        [
            (first, f"entry {index} of term {term} with digest {one}"),
            (second, f"entry {index} of term {term} with digest {two}"),
        ],
        [f"In total, {places} entries exist in two versions."] if places > 1 else [],
    )


def state_machine_safety(facts: Facts) -> Iterator[Violation]:
    """Yield the lowest index up to which two state machines had applied different entries."""
    if facts.states.lowest_conflict is None:
        return
    index, (one, first_place), (two, second_place) = facts.states.lowest_conflict
    first = facts.note_at(first_place)
    second = facts.note_at(second_place)
    story = []
    if index > 1 and index - 1 not in facts.states.first.at(index - 1):
        story.append("The nodes' notes don't show whether their logs already differed at an earlier index.")
    yield violation(
        "SMS",
        _describe_difference(index, first, second),
        [
            (note, f"{_WAYS.get(note.kind, note.kind)} at index {index}: digest {digest}")
            for digest, note in ((one, first), (two, second))
        ],
        story,
    )


def _describe_difference(index: int, one: NodeNote, two: NodeNote) -> str:
    """Return a sentence saying that two notes disagree about the entries applied up to `index`.

    Each note is of an applied entry or of a snapshot.
    """
    if one.kind == two.kind == "applied":
        if one.node == two.node:
            return f"{one.node} applied two different entries at index {index}."
        return f"{one.node} and {two.node} applied different entries at index {index}."
    if "applied" not in (one.kind, two.kind):
        if one.node == two.node:
            return f"Two snapshots of {one.node} up to index {index} hold different entries."
        return f"The snapshots of {one.node} and {two.node} up to index {index} hold different entries."
    snapshot, counterpart = (two, one) if one.kind == "applied" else (one, two)
    who = "it" if snapshot.node == counterpart.node else counterpart.node
    return f"The snapshot of {snapshot.node} up to index {index} differs from the entries that {who} applied."


_WAYS = {
    "applied": "applied",
    "snapshot-taken": "took a snapshot",
    "snapshot-installed": "installed a snapshot",
    "recovered": "restarted from a snapshot",
}
"""How a state machine reached the prefix that a note states, by the kind of the note."""
