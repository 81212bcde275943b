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

from typing import TYPE_CHECKING, TypeAlias

from ..notes import violation
from .pages import Pages

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...result import Violation
    from .facts import Commit, Digest, Facts, LogSpan, Place, Spans

_Held: TypeAlias = "tuple[Digest, int, Place]"
"""A log held an entry: its digest, the term of that log's last entry, and the note."""


def retention(facts: Facts) -> Iterator[Violation]:
    """Yield for each node the first committed entry that it stored and lost."""
    for spans in facts.logs.values():
        found = _first_loss(spans, facts)
        if found is not None:
            yield found


def _first_loss(spans: Spans, facts: Facts) -> Violation | None:
    """Follow one node's log through its notes."""
    held: Pages[int, _Held] = Pages()
    end = 0
    for span in spans:
        if span.is_new_disk:
            held = Pages()
        first, entries = span.first, span.entries
        last = first + len(entries) - 1
        for index in range(first, end + 1):
            before = held.at(index).pop(index, None)
            if before is None:
                continue
            digest, last_term, _ = before
            is_kept = index <= last and entries[index - first][1] == digest
            if not is_kept and digest in facts.commits.terms_at(index):
                commit = facts.commits.get(index, digest)
                if commit.in_term <= last_term:
                    return _violation(commit, before, span, facts)
        end = last
        for index, (_, digest) in enumerate(entries, first):
            held.at(index)[index] = (digest, entries[-1][0], span.place)
    return None


def _violation(commit: Commit, held: _Held, span: LogSpan, facts: Facts) -> Violation:
    node, _ = span.place
    _, last_term, held_at = held
    index = commit.last
    last = span.first + len(span.entries) - 1
    now = f"its log ends at {last}" if last < index else f"its log has a different entry {index}"
    cited = [
        (commit.place, f"entry {index} committed with digest {commit.digest}, in term {commit.in_term}"),
        (held_at, f"its log holds entry {index} with that digest, and ends in term {last_term}"),
        (span.place, now),
    ]
    if span.then is not None:
        cited.append((span.then, "and it never replaced the entries that it had removed"))
    return violation(
        "LC",
        f"Entry {index} was committed in term {commit.in_term} or earlier, and {node} had stored it,"
        f" but lost it: {now}.",
        [(facts.note_at(place), says) for place, says in cited],
    )
