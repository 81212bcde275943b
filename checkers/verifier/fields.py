"""Reads the fields that several kinds of certificates have. Each function may raise `RejectedError`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .answer import RejectedError
from .models.steps import show

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from splitbrain.histories.history import Operation
    from splitbrain.systems.properties import NodeNote


def word(certificate: Mapping[str, Any], name: str, known: Collection[str]) -> str:
    """Return the certificate's field `name`. Raise `RejectedError` unless it is one of `known`."""
    value = certificate.get(name)
    if not isinstance(value, str) or value not in known:
        raise RejectedError(
            f"The certificate's `{name}` must be one of {', '.join(known)}, not {show(value)}."
        )
    return value


def entries(certificate: Mapping[str, Any], name: str) -> list[Any]:
    """Return a field that must be a list."""
    value = certificate.get(name)
    if not isinstance(value, list):
        raise RejectedError(f"The certificate's `{name}` must be a list.")
    return value


def positions(certificate: Mapping[str, Any], name: str) -> list[int]:
    """Return a field that must be a list of positions."""
    value = certificate.get(name)
    # Not `isinstance`: Python would take true for position 1.
    if not isinstance(value, list) or not all(type(position) is int for position in value):
        raise RejectedError(f"The certificate's `{name}` must be a list of positions, as whole numbers.")
    return value


def cited_operations(certificate: Mapping[str, Any], operations: Iterable[Operation]) -> list[Operation]:
    """Return the operations at the positions in `operations`, each once."""
    wanted = dict.fromkeys(positions(certificate, "operations"))
    found = {operation.invoke: operation for operation in operations if operation.invoke in wanted}
    for position in wanted.keys() - found.keys():
        raise RejectedError(
            f"The history has no operation at position {show(position)}, which the certificate cites."
        )
    return [found[position] for position in wanted]


def cited_notes(certificate: Mapping[str, Any], notes: Mapping[str, Sequence[NodeNote]]) -> list[NodeNote]:
    """Return the notes that `notes` names by node and line, each once."""
    known = {(note.node, note.line): note for node_notes in notes.values() for note in node_notes}
    cited = {}
    for entry in entries(certificate, "notes"):
        node, line = (entry.get("node"), entry.get("line")) if isinstance(entry, dict) else (None, None)
        if not isinstance(node, str) or type(line) is not int:
            raise RejectedError(
                f"Each entry of `notes` must have a `node` and a `line`, and one is {show(entry)}."
            )
        if (node, line) not in known:
            raise RejectedError(
                f"The notes of {show(node)} have no line {show(line)}, which the certificate cites."
            )
        cited[node, line] = known[node, line]
    return list(cited.values())


def require_counts(certificate: Mapping[str, Any], notes: Mapping[str, Sequence[NodeNote]]) -> None:
    """Check that `notes` counts the notes of each node, so that none was added or lost since the verdict."""
    counts = certificate.get("notes")
    if not isinstance(counts, dict):
        raise RejectedError("The certificate's `notes` must be an object.")
    for node in sorted({*counts, *notes}):
        count = len(notes.get(node, ()))
        claimed = counts.get(node)
        if type(claimed) is not int or claimed != count:
            raise RejectedError(
                f"The node {show(node)} noted {count} events, but the certificate says {show(claimed)}."
            )
