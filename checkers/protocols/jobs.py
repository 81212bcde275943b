"""Checks the output of batch jobs against a sequential computation over the whole input.

A job is an operation whose value is its input, lines of text, and whose result is its output. The expected
output is computed here without tasks, partitions or workers:

    word-count   [word, count] for each word of the input, once, in any order
    sort         the lines in order
    join         [key, left, right] for each row `left KEY VALUE` and each row `right KEY VALUE` of its key

Other operations are ignored. Missing records are LOST, surplus ones DUP, and any other wrong output OUTPUT.
"""

from __future__ import annotations

import json
from collections import Counter
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems.properties import Broken, ClientOperation, Property, Run

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence


class Jobs(Property):
    """The output of each job matches its input."""

    name: ClassVar[str] = "jobs"
    summary: ClassVar[str] = "the output of a job contains each expected record exactly once"
    method: ClassVar[str] = "operations"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the jobs with a wrong output, in the order of the history."""
        for operation in filter(_is_done_job, run.operations):
            found = _difference(operation.f, operation.value, operation.result)
            if found is not None:
                kind, sentence = found
                summary = f"The {operation.f} job at position {operation.invoke} {sentence}."
                yield Broken(kind, summary, ((operation, "its output is wrong"),))

    check_so_far = check

    def untested(self, run: Run) -> str:
        done = any(map(_is_done_job, run.operations))
        return "" if done else f"No job ({', '.join(ELEMENTS)}) returned an output"


def _is_done_job(operation: ClientOperation) -> bool:
    is_done = operation.f in ELEMENTS and operation.status == "ok"
    lines = operation.value
    return is_done and isinstance(lines, list) and all(isinstance(line, str) for line in lines)


def _difference(f: str, lines: Sequence[str], output: Any) -> tuple[str, str] | None:
    """Return how a job's output differs from the correct one, or None if it is correct.

    The result is the kind of violation, and a phrase such as "returned all of its lines, but not in order".
    """
    if not isinstance(output, list):
        return "OUTPUT", f"returned {_show(output)}, which is not a list of records"
    wrong = _wrong_counts(output) if f == "word-count" else None
    if wrong is not None:
        return wrong
    found = Counter(map(_show, output))
    if f == "word-count":
        found = Counter({_show(word): count for word, count in output})
    expected = Counter(map(_show, ELEMENTS[f](lines)))
    missing = expected - found
    more = found - expected
    foreign = next((each for each in more if each not in expected), None)
    if foreign is not None:
        wrong = "OUTPUT", f"returned {foreign}, which doesn't follow from its input"
    elif more:
        wrong = "DUP", f"returned {_times(more, found, expected)}"
    elif missing:
        wrong = "LOST", f"returned {_times(missing, found, expected)}"
    elif f == "sort" and output != sorted(output):
        wrong = "OUTPUT", "returned all of its lines, but not in order"
    return wrong


def _wrong_counts(output: Sequence[Any]) -> tuple[str, str] | None:
    """Return a violation if word counts are malformed or list a word twice."""
    words: set[str] = set()
    for record in output:
        match record:
            case [str(word), int(count)] if type(count) is int and count > 0:
                if word in words:
                    return "DUP", f"returned two counts of {_show(word)}"
                words.add(word)
            case _:
                return "OUTPUT", f"returned {_show(record)}, which is not a word count"
    return None


def _times(wrong: Counter[str], found: Counter[str], expected: Counter[str]) -> str:
    """Describe the first element with a wrong count, and how many others there are."""
    element = next(iter(wrong))
    others = f" (and {len(wrong) - 1} more like it)" if len(wrong) > 1 else ""
    return f"{element} {_count(found[element])} instead of {_count(expected[element])}{others}"


def _count(times: int) -> str:
    return {0: "never", 1: "once"}.get(times, f"{times} times")


def _show(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)


def _words(lines: Sequence[str]) -> list[str]:
    return [word for line in lines for word in line.split()]


def _joined(lines: Sequence[str]) -> list[list[str]]:
    rows = [line.split(maxsplit=2) for line in lines]
    return [
        [left[1], left[2], right[2]]
        for left in rows
        for right in rows
        if len(left) == len(right) == 3 and (left[0], right[0]) == ("left", "right") and left[1] == right[1]
    ]


ELEMENTS: Mapping[str, Callable[[Sequence[str]], Sequence[Any]]] = {
    "word-count": _words,
    "sort": list,
    "join": _joined,
}
"""For each kind of job, the elements that its output must account for: words, lines, pairs of rows."""
