"""Verifier rule for batch jobs: the output of a job depends only on its input.

word-count   the words of the input, each with its count
sort         the input in order
join         for each key the pairs of a left and a right value
"""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

from .rule import Rule, RunEvidence, position_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...budget import Budget

PROGRAMS = ("word-count", "sort", "join")


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[int, str]]:
    """Yield each job whose output differs from that of a sequential execution."""
    for operation in evidence.operations:
        lines = operation.value
        if operation.f not in PROGRAMS or operation.status != "ok" or not isinstance(lines, list):
            continue
        if not all(type(line) is str for line in lines):
            continue
        budget.charge(1 + sum(map(len, lines)))
        if not _is_right(operation.f, lines, operation.result, budget):
            yield operation.invoke, f"the {operation.f} job at position {operation.invoke} has a wrong output"


def _is_right(f: str, lines: Sequence[str], output: Any, budget: Budget) -> bool:
    if f == "sort":
        return bool(output == sorted(lines))
    expected: list[Any] = []
    if f == "word-count":
        words = " ".join(lines).split()
        budget.charge(len(words))
        expected = [[word, count] for word, count in Counter(words).items()]
    else:
        tables: dict[str, dict[str, list[str]]] = {"left": defaultdict(list), "right": defaultdict(list)}
        for table, key, value in (row for line in lines if len(row := line.split(maxsplit=2)) == 3):
            if table in tables:
                tables[table][key].append(value)
        for key, values in tables["left"].items():
            budget.charge(len(values) * len(tables["right"][key]))
            expected += [[key, left, right] for left in values for right in tables["right"][key]]
    return isinstance(output, list) and sorted(map(json.dumps, output)) == sorted(map(json.dumps, expected))


RULE = Rule(
    "jobs",
    broken,
    position_of,
    "job with a wrong output",
    judges=lambda operation: operation.f in PROGRAMS,
)
