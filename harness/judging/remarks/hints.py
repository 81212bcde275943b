"""Hints for the author of a system: dropped messages, restarts, and the errors of clients.

Each function looks in the nodes' notes or the history for one common cause of a puzzling verdict, and returns
sentences on it. `ranking.py` puts them in order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.unsuccessful import never_succeeded, no_longer_succeeded
from splitbrain.systems.properties import all_of_kind, of_kind

from ...backends.capabilities import OWN_CLIENT, can
from ...backends.events import RESTARTED
from ...backends.sim.environment import EVEN, USUAL
from ...remarks import Aside
from ...support.server_records import GAVE_UP, LEFT
from .client_errors import many_errors, nothing_succeeded, seldom_succeeded, stopped_serving

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History
    from splitbrain.systems.properties import NodeNote
    from splitbrain.systems.system import System

    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from ...verdict import SanityCheck

MAX_HINTS = 8
OF_SERVICE = ("CRASH", "LIVE", "UNREADABLE", "UNWRITABLE")
"""The kinds of violation that are about crashes or availability, and not about a wrong answer."""


def hints_for_the_author(history: History, notes: Mapping[str, Sequence[NodeNote]]) -> list[str]:
    """Return hints for the system's author: unhandled messages, and why no operation succeeded."""
    hints = [
        f"{note.node} dropped {note.fields['message']!r} from {note.fields['src']}: {note.fields['why']}."
        for note in all_of_kind(notes, "dropped")
        if note.fields.keys() >= {"message", "src", "why"}  # not a server's event
    ]
    for kind, hint in (
        (GAVE_UP, "{} refused to run on its damaged disk ({}) and stayed down."),
        (LEFT, "{} exited after its removal from the cluster ({}); this is not a violation."),
    ):
        hints += [hint.format(note.node, note.fields.get("status")) for note in all_of_kind(notes, kind)]
    hints += _describe_restarts(notes)
    hints += map(Aside, nothing_succeeded(history))
    return list(dict.fromkeys(hints))[:MAX_HINTS]


def remarks_on_bank_reads(resolved: Resolved, violations: Sequence[Violation]) -> list[str]:
    """Warn that a correct store fails the workload `bank` if its adapter reads one account after another."""
    has_wrong_read = any(violation.kind not in OF_SERVICE for violation in violations[:1])
    if not (has_wrong_read and resolved.workload.name == "bank" and can(resolved.system, OWN_CLIENT)):
        return []
    remark = (
        "The workload bank needs a `read` that sees all accounts at one moment. If yours reads them one by "
        "one, this may be no bug: use --workload plain-bank."
    )
    return [remark]


def _describe_restarts(notes: Mapping[str, Sequence[NodeNote]]) -> list[str]:
    """Return a hint for each node that exited by itself and was started again by its restart policy."""
    hints = []
    for node, node_notes in notes.items():
        exits = [note.fields for note in of_kind(node_notes, RESTARTED)]
        if exits:
            times = "once" if len(exits) == 1 else f"{len(exits):,} times"
            status_and_reason = ": ".join(filter(None, map(str, exits[-1].values()))).rstrip(".")
            hints.append(
                f"{node} exited by itself {times}, and its restart policy started it again. "
                f"The last exit: {status_and_reason}."
            )
    return hints


def remarks_on_errors(
    history: History, resolved: Resolved, gates: Sequence[SanityCheck], violations: Sequence[Violation]
) -> list[str]:
    """Return remarks on the clients' errors, unless a violation shows them."""
    if any("errors" in violation.evidence for violation in violations[:1]):
        return []
    unserved = any(not sanity_check.held for sanity_check in gates if sanity_check.gate.startswith("served-"))
    specific = [
        *map(Aside, stopped_serving(history) if unserved else ()),
        *(seldom_succeeded(history) if can(resolved.system, OWN_CLIENT) else ()),
    ]
    return specific or [*map(Aside, many_errors(history))]  # a card has a row for the commonest error


def remarks_on_failures(history: History, resolved: Resolved) -> list[str]:
    """Return remarks for a passing run if a kind of operation never succeeded, or none did at the end."""
    is_told_with_its_error = can(resolved.system, OWN_CLIENT) and seldom_succeeded(history)
    never = "" if is_told_with_its_error else never_succeeded(history)
    return [remark for remark in (never, no_longer_succeeded(history)) if remark]


def other_size(spec: RunSpec, system: type[System]) -> str:
    """Return a sentence if a search or the shrinker gave a simulated run an unusual number of nodes."""
    is_as_run_makes_it = spec.operations is None and spec.environment in (EVEN, USUAL)
    if is_as_run_makes_it or spec.scenario:
        return ""
    sizes = []
    for name, role in system.roles.items():
        count = sum(member.role == name for member in spec.members)
        usual = role.count * role.groups
        noun = f"`{name}` node" if len(system.roles) > 1 else "node"
        if count != usual:
            sizes.append(f"{count} {noun}{'s' * (count != 1)} instead of the usual {usual}")
    return f"splitbrain gave this run {' and '.join(sizes)}." if sizes else ""
