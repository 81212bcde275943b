"""Checks that a server keeps every committed entry that it stored (Ongaro & Ousterhout 2014, 5.4.3).

The proof of leader completeness follows one voter. Its fifth step is that the voter still has the committed
entry when it grants its vote: each leader in between had it too, leaders never remove entries, and followers
remove only entries that conflict with the leader. A server for which this step fails has lost a copy that the
commit relied on. That is a violation whether or not a later election exposes it.

*The rule.* Some node noted that entry i, with digest d, was committed in term u or earlier. A server noted a
log that holds (i, d) and ends in an entry of term u or later. Then no later log of that server, in any
incarnation, may lack (i, d), unless a snapshot covers it.

*Why it holds.* A server's term is at least that of each entry in its log, so it was at least u at that time.
Every leader that the server follows afterwards has a term of at least u. The leader of u has (i, d), since it
committed it or was elected with it; later leaders have it by leader completeness. So no leader conflicts with
the server there. A snapshot that ends before i is a prefix of the server's log, which is therefore kept. A
log is noted when it is durable, so a crash loses none of it.

The condition on the end of the log is needed: a leader of a term below u may lack the entry, and may
correctly make a follower replace it before it comes back.

*When a log lacks it.* `appended` and `recovered` state the log from an index to its end. After
`snapshot-installed` it ends at `last`. `truncated` counts only if the node's next note is in the same
incarnation and is not `appended`; otherwise the entries may have been put back at once.

A server whose `recovered` has `new_disk` is another machine under the same name, and has stored nothing yet.

Nothing is concluded from lost notes: an entry that was never noted as held is not reported as lost.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..notes import violation

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.promise import NodeNote

    from ...result import Violation
    from .facts import Commit, Digest, Facts, LogSpan


class _Held(NamedTuple):
    """A log held an entry: with this digest, when its last entry was of term `bound`."""

    digest: Digest
    bound: int
    note: NodeNote


def retention(facts: Facts) -> Iterator[Violation]:
    """Yield for each node the first committed entry that it stored and lost."""
    if not facts.commits:
        return
    commits = facts.earliest_commits()
    for spans in facts.logs.values():
        found = _lost(spans, commits)
        if found is not None:
            yield found


def _lost(spans: Sequence[LogSpan], commits: Mapping[int, Mapping[Digest, Commit]]) -> Violation | None:
    """Follow one node's log through its notes."""
    held: dict[int, _Held] = {}
    end = 0
    for span in spans:
        if span.note.fields.get("new_disk") is True:
            held.clear()
        first, entries = span.first, span.entries
        last = first + len(entries) - 1
        for index in range(first, end + 1):
            before = held.pop(index, None)
            if before is None or (index <= last and entries[index - first][1] == before.digest):
                continue
            commit = commits[index][before.digest]
            if commit.in_term <= before.bound:
                return _violation(index, commit, before, span)
        end = last
        for index, (_, digest) in enumerate(entries, first):
            if index in commits and digest in commits[index]:
                held[index] = _Held(digest, entries[-1][0], span.note)
    return None


def _violation(index: int, commit: Commit, held: _Held, span: LogSpan) -> Violation:
    node = span.note.node
    last = span.first + len(span.entries) - 1
    now = f"its log ends at {last}" if last < index else f"its log has a different entry {index}"
    cited = [
        (commit.note, f"entry {index} committed with digest {commit.digest}, in term {commit.in_term}"),
        (held.note, f"its log holds entry {index} with that digest, and ends in term {held.bound}"),
        (span.note, now),
    ]
    if span.then is not None:
        cited.append((span.then, "and it never replaced the entries that it had removed"))
    return violation(
        "LC",
        f"Entry {index} was committed in term {commit.in_term} or earlier, and {node} had stored it,"
        f" but lost it: {now}.",
        cited,
    )
