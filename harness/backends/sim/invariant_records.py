"""What a simulated run records of its nodes' invariants. Times are nanoseconds since it began."""

from __future__ import annotations

from enum import Enum, auto
from textwrap import shorten
from typing import TYPE_CHECKING

from msgspec import Struct

from splitbrain.systems.invariant import name_of
from splitbrain.systems.json_text import encode
from splitbrain.systems.shortening import ELLIPSIS, beginning_of

if TYPE_CHECKING:
    from splitbrain.systems.invariant import Invariant, Outgoing

MAX_VALUE_CHARACTERS = 40
MAX_EXPLANATION_CHARACTERS = 500
UNTOLD_FIELDS = ("type", "in_reply_to", "digest", "round")


class Checking(Enum):
    """What the simulator checks an invariant against. `judging/inherited_invariants.py` chooses."""

    OFF = auto()
    ON_DISK = auto()
    """What a power cut would leave of the nodes."""
    IN_MEMORY = auto()
    """The running nodes. A node that is down counts as it was when it stopped."""
    PREMISE = auto()
    """Only a node that has restarted. A breach is no violation, but ends the checks that are `IN_MEMORY`."""


class Breach(Struct, frozen=True, forbid_unknown_fields=True):
    """The record of a broken invariant: a node sent a message that the synced data did not justify.

    `what` describes the message, which was sent at `said_at`. The mismatch was found at `time`. `after` is
    the event that caused it, such as "a restart", or is "" if the message was wrong at once. `explanation` is
    the invariant's own sentence on what was true instead.
    """

    node: str
    what: str
    said_at: int
    time: int
    after: str
    explanation: str = ""

    @staticmethod
    def of(said: Outgoing, *, time: int, after: str, explanation: str) -> Breach:
        """Return the record of a broken invariant, with the offending message described in words."""
        verb, _, kind = said.label.partition(" ")
        fields = ", ".join(
            f"{name} {beginning_of(encode(value), MAX_VALUE_CHARACTERS)}"
            for name, value in said.fields.items()
            if name not in UNTOLD_FIELDS
        )
        details = f" ({fields})" if fields else ""
        what = {
            "send": f"sent `{kind}`{details} to {said.dest}",
            "note": f"noted `{kind}`{details}",
            "answer": f"answered a client with `{said.fields.get('type')}`{details}",
        }
        explanation = shorten(explanation, MAX_EXPLANATION_CHARACTERS, placeholder=ELLIPSIS)
        return Breach(said.node, what[verb], said.time, time, after, explanation)


class InvariantRecord(Struct, frozen=True, forbid_unknown_fields=True):
    """What a run found out about one invariant in one group of nodes.

    `claims` counts the messages that were checked. `breach` is the first violation, and `error` is the
    exception that the invariant raised, if any.
    """

    name: str
    rule: str
    is_built_in: bool
    claims: int
    breach: Breach | None = None
    error: str = ""

    @staticmethod
    def of(invariant: type[Invariant], claims: int, breach: Breach | None, error: str) -> InvariantRecord:
        """Return the record of an invariant, whose `rule` is the first paragraph of its docstring."""
        first_paragraph = (invariant.__doc__ or "").strip().partition("\n\n")[0]
        is_built_in = invariant.__module__.startswith("splitbrain.systems.")
        return InvariantRecord(
            name_of(invariant), shorten(first_paragraph, 300), is_built_in, claims, breach, error
        )
