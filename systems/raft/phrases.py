"""Raft's messages and notes in words, for the story of a failure, as in "n1 votes for n2 in term 3".

`{to}` in a text is replaced by the receivers. Unexpected input raises, and is then shown as raw fields.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

QUIET = frozenset(
    {
        "acknowledged",
        "answered",
        "applied",
        "appended",
        "members-committed",
        "pre-voted",
        "read-answered",
        "recovered",
        "voted",
    }
)
"""Notes that duplicate messages or carry little information."""


def message(body: Mapping[str, Any]) -> tuple[str, str]:
    """Return a message's family and description. Raise KeyError for an unknown message.

    A story treats messages of the same family as alike, such as all heartbeats of a term.
    """
    text = MESSAGES[body["type"]](body)
    if body["type"] == "append_entries" and not body["entries"]:
        return f"heartbeat {body['term']}", text
    return text, text


def _describe_append(body: Mapping[str, Any]) -> str:
    term = body["term"]
    entries = body["entries"]
    previous = body["previous"]
    if not entries:
        return f"sends {{to}} heartbeats of term {term}"
    first = previous + 1
    last = previous + len(entries)
    which = f"entry {first}" if first == last else f"entries {first} to {last}"
    return f"sends {{to}} {which} in term {term} (committed: {body['commit']})"


def _describe_vote(body: Mapping[str, Any]) -> str:
    if body["granted"]:
        return f"votes for {{to}} in term {body['term']}"
    return f"refuses {{to}} a vote in term {body['term']}"


def _describe_prevote(body: Mapping[str, Any]) -> str:
    return f"would{'' if body['granted'] else ' not'} vote for {{to}} in term {body['for']}"


def _describe_vote_request(body: Mapping[str, Any]) -> str:
    return f"asks {{to}} for votes in term {body['term']} (its log ends at {body['last_index']})"


def _describe_prevote_request(body: Mapping[str, Any]) -> str:
    return f"asks {{to}} for a pre-vote in term {body['for']}"


def _describe_snapshot(body: Mapping[str, Any]) -> str:
    part = "the last part" if body["done"] else "a part"
    return (
        f"sends {{to}} {part} of its snapshot of entries up to {body['index']} (from byte {body['offset']})"
    )


def _describe_snapshot_received(body: Mapping[str, Any]) -> str:
    return f"has received {body['offset']} bytes of {{to}}'s snapshot of entries up to {body['index']}"


MESSAGES: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "append_entries": _describe_append,
    "appended": lambda body: f"acknowledges {{to}}'s entries up to {body['match']}",
    "recognised": lambda body: f"accepts {{to}} as leader; their logs match up to {body['match']}",
    "rejected": lambda body: f"rejects {{to}}'s entries for lack of the preceding entry {body['previous']}",
    "outdated": lambda body: f"rejects {{to}}'s stale term (the current term is {body['term']})",
    "request_vote": _describe_vote_request,
    "vote": _describe_vote,
    "request_prevote": _describe_prevote_request,
    "prevote": _describe_prevote,
    "is_log_empty": lambda _: "asks {to} whether its log is empty",
    "log_is_empty": lambda _: "tells {to} that its log is empty",
    "request_admission": lambda _: "has a new disk, and asks {to} to admit it",
    "admit": lambda body: f"admits {{to}}, which may vote once it has entry {body['commit']}",
    "install_snapshot": _describe_snapshot,
    "snapshot_received": _describe_snapshot_received,
}


def note(kind: str, fields: Mapping[str, Any]) -> str:
    """Return a note's description. Raise KeyError for an unknown note."""
    return NOTES[kind](fields)


def _describe_role(fields: Mapping[str, Any]) -> str:
    role = fields["role"]
    term = fields["term"]
    leader = fields.get("leader")
    if role == "follower":
        return f"follows {leader} in term {term}" if leader else f"knows no leader in term {term}"
    return f"is {role} in term {term}"


NOTES: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "role": _describe_role,
    "elected": lambda fields: f"is elected in term {fields['term']}, with its log ending at {fields['last']}",
    "voted": lambda fields: f"votes for {fields['for']} in term {fields['term']}",
    "committed": lambda fields: f"commits up to {fields['index']} (of term {fields['term']})",
    "snapshot-taken": lambda fields: f"takes a snapshot of its entries up to {fields['index']}",
    "truncated": lambda fields: f"truncates its log from entry {fields['from']}",
}
