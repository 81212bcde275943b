"""Tests that recur in Jepsen's suites, with their operations as those suites log them.

Each has one narrow guarantee, which `checkers/workloads/jepsen_tests.py` checks. They share their functions
with registers and counters, so they are recognised by their values. The reader may have renamed `inc` to
`add`.

Each model, with the suites whose test it is, and where its verdicts differ from theirs:

    g2                 CockroachDB and others.
    sequential-writes  CockroachDB, TiDB.
    comments           CockroachDB. A value whose write failed, or never began, is a violation.
    dirty-reads        Galera, Percona. Rows that differ within a read pass, and the verdict mentions them.
    strong-read        Elasticsearch. Only the strong reads after the last write count.
    monotonic-rows     CockroachDB. Every read is checked, not only the last. The row of a failed add is found
                       by counting the rows that no add acknowledged.
    monotonic-keys     TiDB. A count that has become null has fallen. Two increments with one result pass, and
                       the verdict mentions them.
    monotonic-reads    YugabyteDB, FaunaDB. Time stamps are compared as numbers or dates, if all are such;
                       otherwise as text.
    closed-predicate   MySQL. Every version that a predicate may have seen is tried, so long groups may be
                       UNKNOWN.

Other programs may log the shapes of `comments`, `dirty-reads` and `monotonic-reads` and guarantee more. So
these three pass only with `--model`. In EDN and `jepsen.log` they are guessed, which can give INVALID or
UNKNOWN.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import show
from .base import WorkloadModel, changed_complaint, is_integer

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .base import Call

_CHECKERS = "splitbrain.checkers.workloads.jepsen_tests"


class _JepsenTest(WorkloadModel):
    """A test whose results have the shapes in `results`."""

    as_written: ClassVar[bool] = True
    results: ClassVar[Mapping[str, tuple[str, Callable[[Any], bool]]]] = {}
    """By function, the description and the test of its result."""

    def complaint(self, call: Call) -> str | None:
        if call.f == "write" and not _is_plain(call.value):
            return f"needs a whole number or a string, not {show(call.value)}"
        if problem := changed_complaint(call, ("write", "insert")):
            return problem
        if call.known and call.f in self.results:
            expected, fits = self.results[call.f]
            if not fits(call.result):
                return f"needs {expected} as its result, not {show(call.result)}"
        return super().complaint(call)


def _is_plain(value: Any) -> bool:
    return type(value) in (int, str)


def _is_list(value: Any) -> bool:
    return isinstance(value, list) and all(map(_is_plain, value))


def _results(calls: Sequence[Call], *functions: str) -> list[Any]:
    return [call.result for call in calls if call.known and call.f in functions]


def _has_writes(calls: Sequence[Call]) -> bool:
    return any(call.f == "write" for call in calls)


class G2(_JepsenTest):
    """Adya's G2: each of two transactions inserts a row if a predicate finds neither."""

    name: ClassVar[str] = "g2"
    summary: ClassVar[str] = (
        "Jepsen's G2 test: of insert [a, null] and insert [null, b], one at most succeeds"
    )
    functions: ClassVar[tuple[str, ...]] = ("insert",)
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_g2"

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        return bool(calls)

    def complaint(self, call: Call) -> str | None:
        if not (isinstance(call.value, list) and len(call.value) == 2 and call.value.count(None) == 1):
            return f"needs [id, null] or [null, id], not {show(call.value)}"
        return super().complaint(call)


def _is_read_of_parts(result: Any) -> bool:
    return isinstance(result, list) and len(result) == 2 and isinstance(result[1], list)


class SequentialWrites(_JepsenTest):
    """`write k` writes several parts one after another, and `read k` reads them in the opposite order."""

    name: ClassVar[str] = "sequential-writes"
    summary: ClassVar[str] = "Jepsen's sequential test: write k; read k -> [k, its parts, the last one first]"
    functions: ClassVar[tuple[str, ...]] = ("write", "read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_sequential_writes"
    results: ClassVar = {"read": ("[key, [part or null, ...]]", _is_read_of_parts)}

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        return _has_writes(calls) and bool(_results(calls, "read"))


class DirtyReads(_JepsenTest):
    """`write v` sets all rows to v in one transaction, and `read` returns all rows."""

    name: ClassVar[str] = "dirty-reads"
    summary: ClassVar[str] = (
        "Jepsen's dirty-reads test: write v to all rows; read -> rows, none of a failed write"
    )
    functions: ClassVar[tuple[str, ...]] = ("write", "read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_dirty_reads"
    is_ambiguous: ClassVar[bool] = True
    results: ClassVar = {"read": ("a list of values", _is_list)}

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether the history looks like Jepsen's dirty-reads test.

        It does if it has writes, all reads returned lists of one length, and a value repeats in one of them.
        """
        reads = _results(calls, "read")
        repeats = any(len(set(each)) < len(each) for each in reads)
        return _has_writes(calls) and repeats and len(set(map(len, reads))) == 1


class Comments(_JepsenTest):
    """Blind inserts, and reads of all of them. Jepsen also calls it causal-reverse."""

    name: ClassVar[str] = "comments"
    summary: ClassVar[str] = (
        "Jepsen's comments test: write v; read -> set, with all that preceded what it has"
    )
    functions: ClassVar[tuple[str, ...]] = ("write", "read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_comments"
    is_ambiguous: ClassVar[bool] = True
    results: ClassVar = {"read": ("a list of values", _is_list)}

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise writes of single values, and reads of lists."""
        return _has_writes(calls) and any(_results(calls, "read"))


class StrongReads(_JepsenTest):
    """`write v` adds an element, `read v` succeeds if it finds it, and `strong-read` returns all."""

    name: ClassVar[str] = "strong-read"
    summary: ClassVar[str] = "Jepsen's dirty-read test: write v, read v; strong-read -> all that was seen"
    functions: ClassVar[tuple[str, ...]] = ("write", "read", "refresh", "strong-read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_strong_reads"
    results: ClassVar = {
        "read": ("the element", lambda result: result is None or _is_plain(result)),
        "strong-read": ("a list of elements", _is_list),
    }

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        return any(call.f == "strong-read" for call in calls)


def _is_row(result: Any) -> bool:
    return isinstance(result, dict) and is_integer(result.get("val")) and "sts" in result


class MonotonicRows(_JepsenTest):
    """CockroachDB's form: `add` inserts the greatest `val` plus one, and `read` lists rows by time stamp."""

    name: ClassVar[str] = "monotonic-rows"
    summary: ClassVar[str] = 'Jepsen\'s monotonic test: add -> {"val", "sts"}; read -> rows by sts, rising'
    functions: ClassVar[tuple[str, ...]] = ("add", "read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_monotonic_rows"
    results: ClassVar = {
        "add": ('a row with "val" and "sts"', _is_row),
        "read": ("a list of rows", lambda result: isinstance(result, list) and all(map(_is_row, result))),
    }

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        return bool(_results(calls, "add")) and all(call.value is None for call in calls)


def _are_counts(result: Any) -> bool:
    return isinstance(result, dict) and all(each is None or is_integer(each) for each in result.values())


class MonotonicKeys(_JepsenTest):
    """TiDB's form: `inc k` and `read` return the counts of some keys, and all must fit one order."""

    name: ClassVar[str] = "monotonic-keys"
    summary: ClassVar[str] = "Jepsen's monotonic test: inc k, read -> {k: count}; no count falls in real time"
    functions: ClassVar[tuple[str, ...]] = ("inc", "add", "read")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_monotonic_keys"
    results: ClassVar = dict.fromkeys(functions, ("an object of whole numbers", _are_counts))

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether the history looks like TiDB's monotonic test.

        It does if it has increments with results, and each read names the keys whose counts it asks for.
        """
        reads = [call for call in calls if call.f == "read"]
        return bool(_results(calls, "inc", "add") and reads) and all(
            _are_counts(each.value) for each in reads
        )


def _is_count(result: Any) -> bool:
    match result:
        case [str(), count]:
            return is_integer(count)
    return result is None or is_integer(result)


class MonotonicReads(_JepsenTest):
    """YugabyteDB's form: no client sees a counter fall. In FaunaDB's, results are [time stamp, count]."""

    name: ClassVar[str] = "monotonic-reads"
    summary: ClassVar[str] = "Jepsen's monotonic test: inc, read -> count, which never falls for one client"
    functions: ClassVar[tuple[str, ...]] = ("inc", "add", "read", "read-at")
    checked_by: ClassVar[str] = f"{_CHECKERS}:check_monotonic_reads"
    is_ambiguous: ClassVar[bool] = True
    results: ClassVar = dict.fromkeys(functions, ("a whole number or [time stamp, number]", _is_count))

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return whether the history looks like this test: it has reads, and increments without an argument.

        If the increments return a plain number, the model `counter` is meant instead.
        """
        increments = [call for call in calls if call.f in ("inc", "add")]
        is_bare = all(each.value is None and not is_integer(each.result) for each in increments)
        return bool(increments) and is_bare and any(_results(calls, "read", "read-at"))
