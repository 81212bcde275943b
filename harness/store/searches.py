"""`STORE/searches.jsonl`: a line with the verdict of each `explore`, for the overview of a store.

A search keeps only the runs that fail. Without this file, one that ended UNKNOWN would leave no trace.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Literal

from msgspec import DecodeError
from msgspec.json import decode

from .appending import append_lines
from .stored_verdict import Conclusion

if TYPE_CHECKING:
    from pathlib import Path

SEARCHES = "searches.jsonl"


class StoredSearch(Conclusion, frozen=True, kw_only=True, omit_defaults=True):
    """The verdict of a search. `system` also names the backend, faults and seeded bugs that were given."""

    version: Literal[1]
    system: str
    ended: str
    runs: int


def record_search(store: Path, test: str, verdict: Conclusion, runs: int) -> None:
    """Append the verdict of a search. Raises UsageError if the store can't be written."""
    line = StoredSearch(
        version=1,
        system=test,
        ended=datetime.now(UTC).isoformat(timespec="seconds"),
        runs=runs,
        valid=verdict.valid,
        reason=verdict.reason,
        steps=verdict.steps,
    )
    append_lines(store / SEARCHES, [line])


def newest_searches(store: Path) -> list[StoredSearch]:
    """Return the newest search of each test, the newest first. A line that is damaged is passed over."""
    newest: dict[str, StoredSearch] = {}
    with suppress(OSError):
        for line in reversed((store / SEARCHES).read_bytes().splitlines()):
            with suppress(DecodeError, UnicodeDecodeError):
                search = decode(line, type=StoredSearch)
                newest.setdefault(search.system, search)
    return list(newest.values())
