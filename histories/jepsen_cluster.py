"""Reads what the files beside a Jepsen or Maelstrom history say about its nodes and its clock.

Versions of Jepsen differ in what they log, and people often leave `jepsen.log` out or compress it. The nodes
are therefore also looked for in the stored test. That is Fressian, of which only two plain fields are read.
"""

from __future__ import annotations

import re
from collections import defaultdict
from contextlib import closing, suppress
from itertools import chain, islice
from typing import TYPE_CHECKING, NamedTuple

from .errors import HistoryError
from .jepsen_store import folder_of
from .readers.packed import Opened, UnpackError
from .readers.source import CHUNK_BYTES, Source

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

HEAD_BYTES = 4 << 20
"""How much of each file is read."""
NAME = re.compile(rb"\w[\w.:-]{0,200}")
NODES = re.compile(rb"^(?: | ?\{):nodes\s+[\[(]([^\])]*)", re.MULTILINE)
CONCURRENCY = re.compile(rb"^(?: | ?\{):concurrency\s+([0-9]{1,9})\b", re.MULTILINE)
_TIME = rb"(?m)^.{0,40}?(\d\d):(\d\d):(\d\d)[,.](\d{3}).{0,200}?"
CLOCK_START = re.compile(_TIME + rb"Relative time begins now")
EVENT = re.compile(_TIME + rb"\s:?([0-9]{1,18}|nemesis)\s+:(?:invoke|ok|fail|info)\s")
LOG_NAME = re.compile(r".*(log|out|err)(\.gz)?")
# The codes are those of org.fressian.impl.Codes. A number below 64 is one byte, and one below 4096 is two.
STORED_CONCURRENCY = re.compile(rb"\xca\xf7\xcd\xe3\x0bconcurrency([\x01-\x3f]|[\x50-\x5f].)", re.DOTALL)
STORED_NODES = re.compile(rb"\xca\xf7\xcd\xdfnodes(?:([\xe5-\xeb])|\xec([\x08-\x3f]))")
STORED_STRING = re.compile(rb"([\xdb-\xe1])|\xe3([\x08-\x3f])")
EMPTY_STRING, EMPTY_LIST, NUMBER_BITS = 0xDA, 0xE4, 0xFFF


class Cluster(NamedTuple):
    """The nodes of a stored test. Times are seconds of the day."""

    folder: Path
    nodes: tuple[str, ...]
    concurrency: int
    began: float | None
    """The time from which the history counts, if the log names it."""
    logged: Mapping[str, Sequence[float]]
    """By process, when each of its invocations and completions was logged, if that is needed."""

    def node_of(self, process: int) -> str:
        """Return a process's node. Threads take the nodes in turn, and keep theirs after a crash."""
        return self.nodes[process % self.concurrency % len(self.nodes)]

    def logs(self) -> list[tuple[str, Path]]:
        """Return each log with its node: `node-logs/NODE.log`, those in `NODE/`, and `NODE-NAME.log`."""
        found = {path: path.name.rpartition(".log")[0] for path in self.folder.glob("node-logs/*.log*")}
        for node in sorted(self.nodes, key=len):  # db-2-server.log is of db-2, and not of db
            found |= dict.fromkeys([*(self.folder / node).rglob("*"), *self.folder.glob(f"{node}-*")], node)
        inside = self.folder.resolve()
        return sorted(
            (node, log)
            for log, node in found.items()
            if LOG_NAME.fullmatch(log.name) and log.is_file() and log.resolve().is_relative_to(inside)
        )


def cluster_of(history: Path) -> Cluster | None:
    """Return what the store around a history says about its nodes, or None if it lies in no store."""
    if not history.name.startswith("history."):
        return None
    folder = folder_of(history)
    log = _beginning(folder, "jepsen.log", "jepsen.log.gz")
    test = _beginning(folder, "test.jepsen", "test.fressian")
    if not log and not test:
        return None
    nodes = NODES.search(log)
    concurrency = CONCURRENCY.search(log)
    start = CLOCK_START.search(log)
    # The history of one key lacks most of the logged events.
    logged = _logged([log]) if start is None and folder == history.absolute().parent else {}
    return Cluster(
        folder,
        tuple(name.decode() for name in (NAME.findall(nodes[1]) if nodes else _stored_nodes(test))),
        int(concurrency[1]) if concurrency else _stored_concurrency(test),
        _second_of_day(start) if start else None,
        logged,
    )


def cluster_in_log(log: Path) -> Cluster | None:
    """Return what a log says about itself, if it is read as the history and its lines have times."""
    blocks = _whole(log) if log.is_file() else iter(())  # a pipe would block
    text = b"".join(islice(blocks, max(1, HEAD_BYTES // CHUNK_BYTES)))
    logged = _logged(chain([text], blocks))
    nodes = NODES.search(text)
    concurrency = CONCURRENCY.search(text)
    start = CLOCK_START.search(text)
    names = tuple(name.decode() for name in NAME.findall(nodes[1])) if nodes else ()
    began = _second_of_day(start) if start else None
    return (
        Cluster(log.absolute().parent, names, int(concurrency[1]) if concurrency else 0, began, logged)
        if logged
        else None
    )


def _whole(log: Path) -> Iterator[bytes]:
    with suppress(OSError, HistoryError), Source(log, is_only_shown=True) as source:
        yield from (block.text for block in source.blocks())


def _logged(parts: Iterable[bytes]) -> dict[str, list[float]]:
    logged = defaultdict(list)
    for event in chain.from_iterable(map(EVENT.finditer, parts)):
        logged[event[5].decode()].append(_second_of_day(event))
    return dict(logged)


def _second_of_day(found: re.Match[bytes]) -> float:
    return int(found[1]) * 3600 + int(found[2]) * 60 + int(found[3]) + int(found[4]) / 1000


def _stored_concurrency(test: bytes) -> int:
    found = STORED_CONCURRENCY.search(test)
    return int.from_bytes(found[1]) & NUMBER_BITS if found else 0


def _stored_nodes(test: bytes) -> list[bytes]:
    """Return all names of the nodes, or none: with a part of them, processes would get the wrong ones."""
    if not (found := STORED_NODES.search(test)):
        return []
    names = []
    end = found.end()
    for _ in range(_length(found, EMPTY_LIST)):
        string = STORED_STRING.match(test, end)
        if string is None or (end := string.end() + _length(string, EMPTY_STRING)) > len(test):
            return []
        names.append(test[string.end() : end])
    return names if all(map(NAME.fullmatch, names)) else []


def _length(found: re.Match[bytes], empty: int) -> int:
    """Return the length of a value in Jepsen's binary test file, from the match of the value's header.

    A short length is added to `empty`, the code of an empty value. A longer one follows the code.
    """
    return ord(found[1]) - empty if found[1] else ord(found[2])


def _beginning(folder: Path, *names: str) -> bytes:
    """Return the beginning of the first of some files that can be read."""
    for name in names:
        with suppress(OSError, UnpackError):
            if (folder / name).is_file():  # a pipe would block
                with closing(Opened(folder / name)) as file:
                    return file.read(HEAD_BYTES)
    return b""
