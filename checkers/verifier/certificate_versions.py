"""Migrates the first release's certificates of liveness and of Raft's invariants."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping

VERSION = 1
FIELDS = {"stall": {"calm": "span"}, "progress": {"calms": "spans"}}


def current_certificate(certificate: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a certificate with the current field names. The input is unvalidated JSON."""
    kind = certificate.get("kind")
    if kind == "invariants-held" and certificate.get("checker") == "raft-invariants":
        return {**certificate, "checker": "raft", "leaders": _terms(certificate.get("leaders"))}
    if isinstance(kind, str) and kind in FIELDS:
        return {FIELDS[kind].get(name, name): value for name, value in certificate.items()}
    return certificate


def _terms(leaders: Any) -> Any:
    """Turn the leader of each term into the terms of each leader."""
    if not isinstance(leaders, dict) or not all(term.isdecimal() and len(term) < 20 for term in leaders):
        return None
    terms: dict[str, list[int]] = {}
    for term in sorted(leaders, key=int):
        terms.setdefault(str(leaders[term]), []).append(int(term))
    return terms


def versioned(certificate: Mapping[str, Any]) -> dict[str, Any]:
    """Add the format version to a certificate for storage."""
    return {"version": VERSION, **certificate}
