"""The trace: a step-by-step record of a simulated run.

The trace defines determinism (two runs of one seed have the same trace), is the source of stories, and is
covered by the digest of a replay file. It costs time and memory, so bulk exploration runs without it and
repeats the failing runs.

    kind       node, peer, message, fields
    start      node, -, -, {"life", "records", "torn"}     an incarnation begins
    send       node, destination, message, body           reply: a send to a client
    lost       source, destination, message, why          cut, lost, down, refused
    copy       source, destination, message, {"of"}       a second copy of a message
    receive    node, source, message, body
    timer      node, -, -, name
    synced     node, -, -, id
    persist    node, -, -, record                         replace: records
    set-timer, cancel-timer
    note       node, -, -, {"kind", **fields}
    kill, power-cut, restart, pause, resume, raised, clock, disk, links, stop, release
    request    client, destination, message, body         a client sends; answer: it receives

Message numbers are unique in a run.
"""

from __future__ import annotations

from bisect import bisect_right
from hashlib import blake2b
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias

from orjson import dumps

from splitbrain.systems.contract import SECOND, Reply, Send
from splitbrain.systems.outbox import label

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

DIGEST_BYTES = 16
BATCH = 256
"""Lines that go into the digest at a time."""
MAX_LINES = 200_000
"""The most lines of a trace that are kept as text, to compare two runs. The digest covers all lines."""

PROBE = "probe"
"""The type of the messages by which hosts find out whether a link works; no node sends them."""


_new = tuple.__new__
"""Creates a `TraceEntry` at half the cost of calling the class."""


class TraceEntry(NamedTuple):
    """One entry of the trace; `time` is true time in nanoseconds since the run began."""

    time: int
    kind: str
    node: str
    peer: str = ""
    message: int = 0
    fields: Any = None

    def line(self) -> str:
        """Return the entry as a line of text. Lines are equal if their entries are the same JSON."""
        time, kind, node, peer, message, fields = self
        return f"{time} {kind} {node} {peer} {message} {_text(fields)}"


def _text(fields: Any) -> str:
    """Return the fields of an entry as JSON if they are a dictionary, which is much quicker than `repr`."""
    try:
        return dumps(fields).decode() if type(fields) is dict else repr(fields)
    except TypeError:  # a number above 64 bits, a lone surrogate, or deep nesting
        return repr(fields)


Keep: TypeAlias = Literal["all", "entries", "lines", "all and lines"]


class Trace:
    """The trace as it grows. `lines` and the digest show each entry as it was when it was added.

    Args:
        keep: "all" keeps the entries and their digest, "entries" only those. "lines" keeps the lines and
            their digest, and only the last second of the entries, which saves time and memory in a long run.
            "all and lines" keeps everything.
    """

    def __init__(self, keep: Keep = "all") -> None:
        self.entries: list[TraceEntry] = []
        self.lines: list[str] = []
        self._keep = keep
        self.is_whole = keep != "lines"
        self._digest = None if keep == "entries" else blake2b(digest_size=DIGEST_BYTES)
        self._new_lines: list[str] = []

    def add(  # noqa: PLR0917  the fields of an entry
        self, time: int, kind: str, node: str, peer: str = "", message: int = 0, fields: Any = None
    ) -> None:
        entry = _new(TraceEntry, (time, kind, node, peer, message, fields))
        self.entries.append(entry)
        if self._digest is not None:
            self._new_lines.append(entry.line())
            if len(self._new_lines) >= BATCH:
                self.digest()

    def digest(self) -> str:
        """Return the digest of all entries so far, in hexadecimal digits; `lines` is complete afterwards."""
        assert self._digest is not None
        lines, self._new_lines = self._new_lines, []
        self._digest.update("\n".join([*lines, ""]).encode("utf-8", "surrogatepass"))
        if self._keep in ("lines", "all and lines"):
            self.lines += lines[: MAX_LINES - len(self.lines)]
        if not self.is_whole:
            del self.entries[: last_second(self.entries)]
        return self._digest.hexdigest()


def performed(entries: Iterable[TraceEntry], nodes: Collection[str]) -> Iterator[tuple[str, str, Any]]:
    """Yield each message that the `nodes` sent and each write that they made in a trace.

    Each is a tuple of the node, a label such as "send vote" (`systems/outbox.py`), and the fields.
    """
    for each in entries:
        if each.node not in nodes or (each.kind == "send" and each.fields["type"] == PROBE):
            continue
        if each.kind == "send":
            body = each.fields
            effect = Send(each.peer, body) if each.peer in nodes else Reply(each.peer, 0, body)
            yield each.node, label(effect), body
        elif each.kind == "persist":
            record = each.fields if isinstance(each.fields, dict) else {}
            yield each.node, f"persist {record.get('type', 'record')}", record
        elif each.kind == "replace":
            yield each.node, "replace log", {}


def last_second(entries: Sequence[TraceEntry]) -> int:
    """Return the position at which the last second of some entries begins."""
    return bisect_right(entries, entries[-1].time - SECOND, key=attrgetter("time")) if entries else 0
