"""Coverage features of a real run, read from its files.

An unmodified server reports no code coverage. Its log is the next best thing: a new kind of line means that
code ran which had not run before. Clients' errors, leader changes and crash points complete the picture.
"""

from __future__ import annotations

import json
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from ...support.log_lines import kind_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from pathlib import Path

    from ...store.stored_verdict import StoredVerdict

LOG_LINE, ERROR, LEADER_CHANGES = "log line", "error", "leader changes"
CRASH_POINT, STRIKE = "crash point seen", "crash point hit"
ASSERTION, SATISFIED = "assertion seen", "assertion satisfied"
MOST_LOG_LINES = 50_000
"""Lines that are read of each node's log."""


class Feature(NamedTuple):
    """One item of coverage that a run reached, such as a kind of log line or a crash point.

    `sort` is the category, such as `LOG_LINE`, and `name` identifies the item within it.
    """

    sort: str
    name: str


def features_of(run: Path, verdict: StoredVerdict) -> frozenset[Feature]:
    """Return the coverage of a stored run: its kinds of log line and error, crash points and the like."""
    found = {Feature(ERROR, error) for error in _errors(run / "history.jsonl")}
    for log in run.glob("nodes/*/node.log"):
        with log.open(encoding="utf-8", errors="replace") as lines:
            found.update(Feature(LOG_LINE, kind_of(line)) for line in islice(lines, MOST_LOG_LINES))
    for point in verdict.coverage.crash_points:
        name = f"{point.effect} after {point.follows}"
        found.add(Feature(CRASH_POINT, name))
        found.update([Feature(STRIKE, name)] if point.hit else ())
    for message, is_covered in verdict.coverage.assertions.items():
        found.update([Feature(ASSERTION, message), *([Feature(SATISFIED, message)] if is_covered else [])])
    # Counts matter only by their order of magnitude, as in AFL.
    found.add(Feature(LEADER_CHANGES, str(verdict.coverage.leader_changes.bit_length())))
    return frozenset(feature for feature in found if feature.name)


def assertions_in(seen: Collection[Feature]) -> dict[str, bool]:
    """Return the assertions that must hold at least once in a search, each with whether it held in any run.

    `seen` is the coverage of the search's runs.
    """
    return {name: Feature(SATISFIED, name) in seen for sort, name in sorted(seen) if sort == ASSERTION}


def _errors(history: Path) -> Iterator[str]:
    with suppress(FileNotFoundError), history.open("rb") as lines:
        for line in lines:
            if b'"error"' in line and line.endswith(b"\n"):
                operation = json.loads(line)
                if "error" in operation:
                    yield f"{operation['f']} {operation['type']}: {kind_of(str(operation['error']))}"
