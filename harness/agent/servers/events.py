"""Turns the JSON lines that a server appends to a file into notes of the run (`docs/applications.md`).

The agent polls the file, and dates each line by its own clock, which no fault changes. So the time of an
event is when it was first seen, and its `margin` reaches back to when the file was last seen without it.

Antithesis's SDKs get a file of their own, because those for Go, Rust and C++ truncate it when a process
starts, and write at their own offset. So that file is unlinked as soon as it appears, and read through our
descriptor. The next process then creates a new one. A FIFO would be simpler, but Go's SDK gives up on a file
that it can't truncate.

An event is usually seen within 5 ms. A line is left out if it is incomplete, is not a JSON object, or is
longer than 1 MiB. The verdict says so. If that line may have been an assertion or the event of a job, the
properties that depend on it are UNKNOWN.

Two processes with one of those SDKs that start on one node within 25 ms can overwrite each other's lines. An
assertion that never ran can be listed only if the SDK declares it in advance, as Python's does if
`ANTITHESIS_ASSERTION_CATALOG` names a catalog.
"""

from __future__ import annotations

import json
import os
import stat
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.runtime.notes_file import NOTES
from splitbrain.systems.shortening import beginning_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ..clock.process_clocks import Clock
    from ..event_loop import Loop

ASSERTION, BAD_EVENT, SETUP_COMPLETE = "assertion", "bad-event", "setup-complete"
"""The kinds of notes that are made here."""

SDK_FILE = "sdk.jsonl"
QUIET_POLL_SECONDS, POLL_SECONDS = 0.025, 0.005
"""Between two looks at the files: until the first event, which most servers never write, and after it."""

MAX_LINE_BYTES = 1 << 20
MAX_DEPTH = 50
QUOTED_CHARACTERS = 200
READ_BYTES = 1 << 18
"""What one look takes from a file, so that a flood of events doesn't hold up the agent."""
LINGER_NS = 1_000_000_000
"""An unlinked file is kept at least this long: a process may just be opening it."""


def variables(events: str) -> dict[str, str]:
    """Return the environment that tells a server where its events go."""
    return {"SPLITBRAIN_EVENTS": events, "ANTITHESIS_SDK_LOCAL_OUTPUT": str(Path(events).with_name(SDK_FILE))}


@dataclass
class _File:
    """An open file of events. What is still unread in it was written after `since`."""

    descriptor: int
    since: int
    opened: int
    offset: int = 0
    partial: bytes = b""
    is_in_long_line: bool = False


class Events:
    """The events of one node, over all its restarts. `heard` gets the kind and the fields of each."""

    def __init__(
        self,
        path: Path,
        directory: Path,
        loop: Loop,
        heard: Callable[[str, Mapping[str, Any]], None],
        clock: Clock | None = None,
    ) -> None:
        self._path = path
        self._notes = directory / NOTES
        self._loop = loop
        self._heard = heard
        self._sdk_path = path.with_name(SDK_FILE)
        self._files: list[_File] = []
        self._own: _File | None = None
        self._clock = clock
        self._looked = self._now()
        self._interval = QUIET_POLL_SECONDS
        self._poll()

    def _now(self) -> int:
        """Return the run's steady time, which includes idle time that was skipped."""
        return self._loop.clock() + (0 if self._clock is None else self._clock.skipped)

    def _poll(self) -> None:
        has_more = self._look()
        self._loop.after(0.0 if has_more else self._interval, self._poll)

    def flush(self) -> None:
        """Read all that there is, since no process of the node is left. A line without its end is torn."""
        while self._look():
            pass
        for file in self._files:
            self._record(file, self._torn(file))

    def _look(self) -> bool:
        """Read new lines from the server's event files, and return whether more is waiting to be read."""
        now = self._now()
        with suppress(OSError):
            # The server may have deleted the file, and begun another.
            if self._own is None or not os.path.samestat(self._path.stat(), os.fstat(self._own.descriptor)):
                self._own = self._open(self._path, now)
        with suppress(OSError):
            self._open(self._sdk_path, now)
            self._sdk_path.unlink()
        self._looked = now
        has_more = False
        for file in tuple(self._files):
            is_finished = file is not self._own and now > file.opened + LINGER_NS and _has_no_writer(file)
            if self._read(file):
                has_more = True
            elif is_finished:
                self._record(file, self._torn(file))
                self._files.remove(file)
                os.close(file.descriptor)
        return has_more

    def _open(self, path: Path, now: int) -> _File:
        """Begin to follow a file. Raises OSError if it is missing, or no regular file."""
        descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        if not stat.S_ISREG(os.fstat(descriptor).st_mode):
            os.close(descriptor)
            raise OSError(f"{path} is not a regular file")
        self._files.append(_File(descriptor, self._looked, now))
        return self._files[-1]

    def _read(self, file: _File) -> bool:
        now = self._now()
        size = os.fstat(file.descriptor).st_size
        if size < file.offset:
            file.offset = 0
            file.partial = b""
            self._record(file, [_bad("the file was truncated, so some may be missing", b"", may_hide=True)])
        if size > file.offset:
            data = os.pread(file.descriptor, READ_BYTES, file.offset)
            file.offset += len(data)
            self._record(file, list(self._events(file, data)))
        if size <= file.offset:
            file.since = now
        return size > file.offset

    @staticmethod
    def _events(file: _File, data: bytes) -> Iterator[tuple[str, dict[str, Any]]]:
        *lines, file.partial = (file.partial + data).split(b"\n")
        if file.is_in_long_line and lines:
            file.is_in_long_line = False
            del lines[0]
        yield from filter(None, map(event_of, lines))
        if len(file.partial) > MAX_LINE_BYTES and not file.is_in_long_line:
            file.is_in_long_line = True
            yield _bad(f"it is longer than {MAX_LINE_BYTES:,} bytes", file.partial)
        if file.is_in_long_line:
            file.partial = b""

    @staticmethod
    def _torn(file: _File) -> list[tuple[str, dict[str, Any]]]:
        rest, file.partial, file.is_in_long_line = file.partial, b"", False
        event = event_of(rest)  # it may lack nothing but the newline
        return [] if event is None else [_bad("it is torn", rest) if event[0] == BAD_EVENT else event]

    def _record(self, file: _File, events: list[tuple[str, dict[str, Any]]]) -> None:
        if not events:
            return
        self._interval = POLL_SECONDS
        now = self._now()
        self._notes.parent.mkdir(parents=True, exist_ok=True)
        with self._notes.open("a", encoding="utf-8") as notes:
            for kind, fields in events:
                note = {"time": now, "margin": now - file.since, "kind": kind, "fields": fields}
                notes.write(json.dumps(note) + "\n")
                self._heard(kind, fields)


def _has_no_writer(file: _File) -> bool:
    """Ask for a read lease, which Linux grants only on a file that nobody has open for writing."""
    import fcntl

    try:
        fcntl.fcntl(file.descriptor, fcntl.F_SETLEASE, fcntl.F_RDLCK)
    except OSError:
        return False
    fcntl.fcntl(file.descriptor, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    return True


def event_of(line: bytes) -> tuple[str, dict[str, Any]] | None:
    """Parse a line of a server's event file into a note's kind and fields, or None if there is none."""
    text = line.decode("utf-8-sig", errors="replace").strip()
    if not text:
        return None
    try:
        event = _plain(json.loads(text, parse_constant=str), MAX_DEPTH)
    except (ValueError, RecursionError):
        return _bad("it is not JSON, or nested too deeply", line)
    return _note_of(event) if isinstance(event, dict) else _bad("it is not a JSON object", line)


def _note_of(event: dict[str, Any]) -> tuple[str, dict[str, Any]] | None:
    match event:
        case {"kind": str(kind), **fields}:
            return kind, fields
        case {"antithesis_assert": dict(assertion)}:
            return ASSERTION, _assertion(assertion)
        case {"antithesis_setup": {"status": "complete"}}:
            return SETUP_COMPLETE, {}
        case {"antithesis_sdk": _} | {"antithesis_guidance": _}:
            return None
        case dict() if len(event) == 1 and isinstance(details := next(iter(event.values())), dict):
            return next(iter(event)), details  # the SDKs' `send_event`
    return "event", event


def _plain(value: Any, depth: int) -> Any:
    """Return a value that every JSON library can write. Raises ValueError if it is nested too deeply."""
    if depth < 0:
        raise ValueError("too deep")
    if isinstance(value, dict):
        return {_plain(name, depth): _plain(item, depth - 1) for name, item in value.items()}
    if isinstance(value, list):
        return [_plain(item, depth - 1) for item in value]
    if isinstance(value, str):
        return value.encode(errors="replace").decode()  # half of a surrogate pair
    is_huge = (
        abs(value) == float("inf") if isinstance(value, float) else value and not -1 << 63 <= value < 1 << 64
    )
    return str(value) if is_huge else value


def _assertion(said: Mapping[str, Any]) -> dict[str, Any]:
    """Return our fields for an assertion of an SDK. One that was not `hit` is only declared."""
    must_hit = said.get("must_hit", True)
    kind = said.get("assert_type")
    if kind == "reachability":
        kind = "reachable" if must_hit else "unreachable"
    elif kind == "always" and not must_hit:
        kind = "always-or-unreachable"
    fields = {
        "type": kind,
        "message": said.get("message"),
        "hit": said.get("hit"),
        "holds": said.get("condition"),
    }
    if isinstance(place := said.get("location"), dict) and place.get("file"):
        fields["place"] = f"{place['file']}:{place.get('begin_line', 0)}"
    return fields | ({"details": said["details"]} if said.get("details") else {})


def _bad(why: str, line: bytes, *, may_hide: bool = False) -> tuple[str, dict[str, Any]]:
    """Return the note for a line of a server's event file that can't be read.

    Its field `hides` says whether the line may have been an assertion or the event of a job.
    """
    hides = [word for word in ("assert", "job-") if may_hide or word.encode() in line]
    text = beginning_of(line.decode(errors="replace"), QUOTED_CHARACTERS)
    return BAD_EVENT, {"why": why, "text": text, "hides": hides}
