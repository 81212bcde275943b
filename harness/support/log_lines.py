"""Reads the logs of unknown servers, and finds each line's time and its kind (its constant words).

Servers write times in many formats, but nearly all have HH:MM:SS near the start of a line. The time zone is
taken from a log's first such line, which was written within minutes of the run's start.
"""

from __future__ import annotations

import gzip
import io
import re
import zlib
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, BinaryIO

from ..agent.exits import without_colours

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

MOST_WORDS = 20
MAX_LINE_CHARACTERS = 300
BLOCK_BYTES, SAMPLE_BYTES = 256 * 1024, 2048
BLOCKS_NEAR = 3
MAX_UNPACKED_BYTES = 64 << 20
DAY_SECONDS, ZONE_STEP_SECONDS = 86_400, 900
WORD = re.compile(r"(?<![\w.-])(?:[A-Za-z][a-z]+|[A-Z]{2,})(?![\w-])")
"""A plain word. What has digits or mixed case is a time, an address, a number or a generated name."""
_WORD_OR_NAME = re.compile(
    rf"{WORD.pattern}|(?<![\w.-])(?:[a-z]+(?:_[a-z]+)+|[A-Z]+(?:_[A-Z]+)+|(?:[A-Z][a-z]{{2,}})+)(?![\w-])"
)
"""Also a name that consists of words, such as `election_won` or `RequestVote`."""
_TIME_OF_DAY = re.compile(r"^.{0,60}?(?<![\d:])(\d\d?):(\d\d):(\d\d(?:[.,]\d+)?)")
COMPLAINT = re.compile(
    r"err|fatal|panic|fail|corrupt|can(no|')t|could not|unable|invalid|missing|\bno\b.*\bfound|not found",
    re.IGNORECASE,
)


def kind_of(text: str) -> str:
    """Return a line of a log, or an error, without what differs from one occurrence to the next."""
    return " ".join(_WORD_OR_NAME.findall(text[:1000])[:MOST_WORDS])


def timed(lines: Iterable[str], began: float) -> Iterator[tuple[float | None, str]]:
    """Yield each line's time in seconds since the Unix time `began`, and the line without colour codes.

    A line without a time stamp gets the time of the line before it, or None before the first stamp.
    """
    time: float | None = None
    for line in map(without_colours, lines):
        if found := _TIME_OF_DAY.match(line):
            since = int(found[1]) * 3600 + int(found[2]) * 60 + float(found[3].replace(",", ".")) - began
            if time is None:
                zone = round(since / ZONE_STEP_SECONDS) * ZONE_STEP_SECONDS
                time = since - zone
            # The date is not read, so a line is taken to be within twelve hours of the one before.
            time += (since - zone - time + DAY_SECONDS / 2) % DAY_SECONDS - DAY_SECONDS / 2
        yield time, line


def has_whole_seconds(lines: Iterable[str]) -> bool:
    """Return whether no time stamp in some lines has a fraction of a second."""
    stamps = filter(None, map(_TIME_OF_DAY.match, lines))
    return all(stamp[3].isdigit() for stamp in stamps)


def open_log(log: Path) -> BinaryIO:
    """Open a log. A compressed one is unpacked up to `MAX_UNPACKED_BYTES`, or up to where it is damaged."""
    if log.suffix != ".gz":
        return log.open("rb")
    unpacked = io.BytesIO()
    with suppress(EOFError, gzip.BadGzipFile, zlib.error), gzip.open(log) as file:
        while unpacked.tell() < MAX_UNPACKED_BYTES and (block := file.read1(BLOCK_BYTES)):
            unpacked.write(block)
    unpacked.seek(0)
    return unpacked


def lines_near(log: Path, began: float, moment: float) -> Iterator[str]:
    """Yield the lines at the start of a log, in about a megabyte on each side of a moment, and at its end.

    Of each block in between, only the first lines are read. They tell where the moment lies, keep `timed` on
    the right day, and show what is routine.
    """
    with open_log(log) as file:
        blocks = range(-(-file.seek(0, io.SEEK_END) // BLOCK_BYTES))
        samples = [_lines_from(file, block, SAMPLE_BYTES) for block in blocks]
        places = (block for block in blocks for _ in samples[block])
        times = zip(places, timed(chain(*samples), began), strict=True)
        found = next(
            (block for block, (time, _) in times if time is not None and time >= moment), len(blocks)
        )
        for block in blocks:
            is_wanted = block in (0, *blocks[-2:]) or -BLOCKS_NEAR - 1 <= block - found < BLOCKS_NEAR
            yield from _lines_from(file, block, BLOCK_BYTES) if is_wanted else samples[block]


def _lines_from(file: BinaryIO, block: int, length: int) -> list[str]:
    """Return the lines of a file that begin within the first `length` bytes of the block number `block`."""
    file.seek(max(0, block * BLOCK_BYTES - 1))
    if block:
        length -= len(file.readline(length + 1)) - 1  # that line began in the block before
    data = file.read(length)
    if data and not data.endswith(b"\n"):
        data += file.readline(BLOCK_BYTES)
    return [line.decode("utf-8", "replace") for line in data.splitlines()]
