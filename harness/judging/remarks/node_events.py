"""What a verdict says about the events of nodes: bad lines, and assertions that were not covered."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.protocols.assertions import coverage_of
from splitbrain.systems.properties import of_kind

from ...agent.servers.events import BAD_EVENT

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

MOST_NAMED = 10


def remarks_on_events(notes: Mapping[str, Sequence[NodeNote]]) -> list[str]:
    """Return remarks on the nodes that wrote unreadable events, and on assertions that were not reached."""
    remarks = []
    for node, own in notes.items():
        if bad := [note.fields for note in of_kind(own, BAD_EVENT)]:
            count = f"{len(bad):,} lines of its events were" if len(bad) > 1 else "A line of its events was"
            remarks.append(f"{node}: {count} left out; {bad[0].get('why')}: {bad[0].get('text')!r}.")
    return [*remarks, *filter(None, [not_covered(coverage_of(notes))])]


def not_covered(covered: Mapping[str, bool]) -> str:
    """Return a sentence that names the assertions that were never satisfied, "" if there are none."""
    missed = [f'"{message}"' for message, is_covered in covered.items() if not is_covered]
    if not missed:
        return ""
    named = ", ".join(missed[:MOST_NAMED])
    more = f" and {len(missed) - MOST_NAMED:,} more" if len(missed) > MOST_NAMED else ""
    return f"The run never reached or satisfied these assertions in your code: {named}{more}."
