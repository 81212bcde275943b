"""Says what each node of a stalled run did in its last second, for the evidence of a liveness violation."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from splitbrain.systems.shortening import beginning_of

from .trace import PROBE, last_second

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .host import Host
    from .trace import TraceEntry

MAX_TEXT_CHARS = 60


def waits(entries: Sequence[TraceEntry], hosts: Mapping[str, Host], roles: Sequence[str]) -> list[str]:
    """Return sentences on what the nodes sent and received in the last second of a stalled run.

    Nodes with the same role and behaviour share a sentence. `roles` are the kinds of note that tell a role.
    """
    own: dict[str, list[TraceEntry]] = defaultdict(list)
    for entry in entries[last_second(entries) :]:
        if entry.kind in ("send", "receive") and entry.fields.get("type") != PROBE:
            own[entry.node].append(entry)
    alike: dict[tuple[str, str], list[str]] = defaultdict(list)
    for name, host in hosts.items():
        with_nodes = [each for each in own[name] if each.peer in hosts and each.peer != name]
        with_clients = [each for each in own[name] if each.peer not in hosts]
        clauses = [
            _requests(with_clients, name),
            *([_messages(with_nodes)] if len(hosts) > 1 else []),
            *([] if host.timers else ["had no timer set"]),
        ]
        did = "did not run" if host.node is None else _listed(clauses)
        alike[_role(host, roles), did].append(name)
    return [f"In the last second, {_listed(nodes)}{role} {did}." for (role, did), nodes in alike.items()]


def _role(host: Host, roles: Sequence[str]) -> str:
    newest = next((note for note in reversed(host.notes) if note.kind in roles), None)
    if newest is None:
        return ""
    return f" ({', '.join(f'{name} {value}' for name, value in newest.fields.items() if value is not None)})"


def _requests(entries: Sequence[TraceEntry], node: str) -> str:
    requests = sum(each.kind == "receive" for each in entries)
    replies = [each.fields for each in entries if each.kind == "send"]
    refusals = [str(each.get("text", "")) for each in replies if each.get("type") == "error"]
    if not requests and not replies:
        return "got no request"
    if not replies:
        return "answered no request"
    if len(refusals) < len(replies):
        return "answered some requests"
    text = beginning_of(Counter(refusals).most_common(1)[0][0].replace(node, "it"), MAX_TEXT_CHARS)
    which = "every request" if len(refusals) >= requests else "some requests, and answered no other"
    return f'refused {which} ("{text}")' if text else f"refused {which}"


def _messages(entries: Sequence[TraceEntry]) -> str:
    if not entries:
        return "exchanged no message with other nodes"
    sent = _by_type([each for each in entries if each.kind == "send"], "to")
    received = _by_type([each for each in entries if each.kind == "receive"], "from")
    return f"sent {sent or 'nothing to other nodes'}, received {received or 'nothing from other nodes'}"


def _by_type(entries: Sequence[TraceEntry], preposition: str) -> str:
    peers: dict[str, set[str]] = defaultdict(set)
    for each in entries:
        peers[str(each.fields.get("type"))].add(each.peer)
    return " and ".join(f"`{kind}` {preposition} {', '.join(sorted(peers[kind]))}" for kind in sorted(peers))


def _listed(words: Sequence[str]) -> str:
    return " and ".join(words) if len(words) < 3 else f"{', '.join(words[:-1])}, and {words[-1]}"
