"""The MapReduce programs: a map and a reduce function for each kind of job (Dean & Ghemawat 2004, section 2).

    map     (record)         -> pairs (key, value)
    reduce  (key, [values])  -> records of the output

Records are lines of text. All pairs of a key meet in one reduce call, since a partitioning function sends
them to the same reduce task (section 4.1).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple
from zlib import crc32

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .. import Json


class Program(NamedTuple):
    """The functions of one kind of job."""

    map: Callable[[str], Iterator[tuple[str, Json]]]
    reduce: Callable[[str, list[Json]], Iterator[Json]]
    partition: Callable[[str, int], int]


def by_hash(key: str, parts: int) -> int:
    """Spread keys evenly, on all workers alike: Python's own hash differs from process to process."""
    return crc32(key.encode(errors="surrogatepass")) % parts


def by_range(key: str, parts: int) -> int:
    """Return the reduce task for a key by its first letter, so that the joined outputs are sorted (5.3)."""
    place = (ord(key[:1] or "a") - ord("a")) * parts // 26
    return max(0, min(place, parts - 1))


def words(line: str) -> Iterator[tuple[str, Json]]:
    """Word count (section 2.1): emit a count of 1 for each word."""
    return ((word, 1) for word in line.split())


def total(word: str, counts: list[Json]) -> Iterator[Json]:
    """Sum the counts of a word."""
    yield [word, sum(counts)]


def itself(line: str) -> Iterator[tuple[str, Json]]:
    """Sort (section 5.3): the line is its own key, and the framework sorts by keys."""
    yield line, None


def copies(line: str, times: list[Json]) -> Iterator[Json]:
    """The reduce function of a sort: yield a line once for each time that it occurred."""
    return (line for _ in times)


def row(line: str) -> Iterator[tuple[str, Json]]:
    """Join: a line is a row of the table "left" or "right", such as `left KEY VALUE`."""
    fields = line.split(maxsplit=2)
    if len(fields) == 3:
        yield fields[1], [fields[0], fields[2]]


def matches(key: str, rows: list[Json]) -> Iterator[Json]:
    """The reduce function of a join: pair each "left" row of a key with each "right" row."""
    right = [value for table, value in rows if table == "right"]
    return ([key, value, other] for table, value in rows if table == "left" for other in right)


PROGRAMS = {
    "join": Program(row, matches, by_hash),
    "sort": Program(itself, copies, by_range),
    "word-count": Program(words, total, by_hash),
}
