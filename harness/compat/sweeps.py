"""The field `books` of a sweep's JSON, which scripts for 0.6.0 read. `messages` has replaced it."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

REASONS = {"struck": "step", "not-struck": "step", "at-rest": "periodic", "rare": "read"}
"""The old `reason` of each status that has another name."""


def old_books(messages: Sequence[Mapping[str, Any]]) -> dict[str, Any] | None:
    """Return the `messages` of a verdict in the old form."""
    if not messages:
        return None
    accounts: dict[str, dict[str, Any]] = {}
    totals: dict[tuple[str, str], Counter[str]] = {}
    for group in messages:
        reason = REASONS.get(group["status"], group["status"])
        unit = "bytes" if reason.startswith("unread") else "messages"
        head = {"reason": reason, "meaning": group["meaning"], "unit": unit, "is_doubt": group["is_doubt"]}
        entries = accounts.setdefault(reason, {**head, "entries": []})["entries"]
        for kind in group["kinds"]:
            entries.append({name: kind[name] for name in ("asker", "asked", "label", "count")})
            if reason != "after-a-fault":
                totals.setdefault((kind["asker"], kind["asked"]), Counter())[unit] += kind["count"]
    links = [
        {"asker": asker, "asked": asked, "messages": counts["messages"], "unread_bytes": counts["bytes"]}
        for (asker, asked), counts in totals.items()
    ]
    return {"links": links, "accounts": list(accounts.values())}
