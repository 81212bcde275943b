"""Checks that the books of a sweep balance. It shares no code with the sorting, and sees only its result.

One side is what was counted on each link as it came from the taps. The other is the verdict as the user gets
it: its lists of messages, and its grid.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence


def imbalances(books: Mapping[str, Any], grid: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield a clause for each link whose sums differ, and for each step that has no row."""
    difference: Counter[tuple[str, str, str]] = Counter()
    for link in books["links"]:
        difference[link["asker"], link["asked"], "messages"] += link["messages"]
        difference[link["asker"], link["asked"], "bytes"] += link["unread_bytes"]
    steps = {re.sub(r" #\d+$", "", row["step"]) for row in grid}  # without the occurrence
    for account in books["accounts"]:
        for entry in account["entries"]:
            if account["reason"] != "after-a-fault":  # those are not of the run that was counted
                difference[entry["asker"], entry["asked"], account["unit"]] -= entry["count"]
            step = f"{entry['asker']} > {entry['asked']}: {entry['label']}"
            if account["reason"] == "step" and step not in steps:
                yield f"`{step}` counts as a step, and has no row"
    for (asker, asked, unit), amount in difference.items():
        if amount:
            how = "are in no list" if amount > 0 else "too many are listed"
            yield f"of the {unit} from {asker} to {asked}, {abs(amount):,} {how}"
