"""Readers for the formats of PolySI, Plume and dbcop: sessions of transactions without time stamps.

    w(0,1,2,3)                       PolySI and Plume: a write of key 0, value 1, in session 2, transaction 3.
                                     Transaction -1 stands for those that aborted.
    [[{"events": [...], "committed": true}, ...], ...]
                                     dbcop's JSON: a list for each session, alone or as the field "data"
    [x:=1 y==?] [y==2]!              dbcop's text: ! marks an aborted transaction, and --- ends a session

In all of them an unwritten key reads as 0, which becomes null here. Transactions keep the order of the
file, and thus of each session. The order between sessions is meaningless, which `WITHOUT_CLOCK` signals to
the checker.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import show
from ..errors import HistoryError
from .json_array import Window, read_entries
from .source import Entry, Source

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


_SESSIONS = r'\[\s*(?:\[\s*\]\s*,\s*)*\[\s*\{\s*"(?:events|committed|success)"'
IS_POLYSI = re.compile(rb"[rw]\([0-9]+, ?[0-9]+, ?[0-9]+, ?-?[0-9]+\)")
IS_DBCOP_JSON = re.compile(rf'{_SESSIONS}|\{{.{{0,4096}}?"data"\s*:\s*{_SESSIONS}'.encode(), re.DOTALL)
IS_DBCOP_TEXT = re.compile(rb"(?:[-\s]|//.*\n)*\[\s*[A-Za-z_]\w*(?::=|==)")
DATA = re.compile(r'"data"\s*:\s*(?=\[)')
EVENT = re.compile(rb"([rw])\(([0-9]{1,20}), ?([0-9]{1,20}), ?([0-9]{1,18}), ?(-?[0-9]{1,20})\)")
TRANSACTION = re.compile(r"\s*\[([^\[\]]*)\](!?)")
ACTION = re.compile(r"([A-Za-z_]\w*)(?::=([0-9]{1,20})|==([0-9]{1,20}|\?))")
ABORTED = -1


def is_dbcop(head: bytes) -> bool:
    return bool(IS_DBCOP_JSON.match(head) or IS_DBCOP_TEXT.match(head))


def is_polysi(head: bytes) -> bool:
    return bool(IS_POLYSI.match(head))


class _Transaction(NamedTuple):
    line: int
    session: int
    actions: list[list[Any]]
    committed: bool


def read_polysi(source: Source) -> Iterator[Entry]:
    """Yield the entries of a history in the text format of PolySI and Plume."""
    transactions: dict[tuple[int, int], _Transaction] = {}
    for line, text in _lines(source):
        found = EVENT.fullmatch(text)
        if found is None:
            expected = "expected r(key,value,session,transaction) or the same with w"
            raise HistoryError(source.name, line, f"found {show(text.decode(errors='replace'))}, {expected}")
        key, value, session, number = map(int, found.groups()[1:])
        name = (ABORTED, line) if number == ABORTED else (session, number)
        transaction = transactions.setdefault(name, _Transaction(line, session, [], number != ABORTED))
        transaction.actions.append([found[1].decode(), key, value])
    return _entries(list(transactions.values()))


def read_dbcop(source: Source) -> Iterator[Entry]:
    """Yield the entries of a history in either format of dbcop."""
    is_text = IS_DBCOP_TEXT.match(source.head) or not source.head.strip()
    return _entries(list(_of_text(source) if is_text else _of_json(source)))


def _entries(transactions: Sequence[_Transaction]) -> Iterator[Entry]:
    committed = (action for each in transactions if each.committed for action in each.actions)
    with_zero = {key for f, key, value in committed if f == "w" and value == 0}
    for line, session, actions, is_committed in transactions:
        asked = [[f, key, value if f == "w" else None] for f, key, value in actions]
        told = [
            [f, key, None if (f, value) == ("r", 0) and key not in with_zero else value]
            for f, key, value in actions
        ]
        common = {"process": session, "f": "txn"}
        yield Entry(line, {**common, "type": "invoke", "value": asked})
        yield Entry(line, {**common, "type": "ok" if is_committed else "fail", "value": told})


def _lines(source: Source) -> Iterator[tuple[int, bytes]]:
    for block in source.blocks():
        for number, line in enumerate(block.lines, block.first):
            if text := line.strip():
                yield number, text


def _of_text(source: Source) -> Iterator[_Transaction]:
    session = 0
    for line, raw in _lines(source):
        text, _, comment = (part.strip() for part in raw.decode().partition("//"))
        doubt = "has a transaction in a comment" if "[" in comment and ACTION.search(comment) else ""
        source.left_out.add(source.name, line, comment, doubt, is_quiet=True)
        start = 0
        if text and not text.strip("-"):
            session += 1
            continue
        while start < len(text):
            found = TRANSACTION.match(text, start)
            events = [ACTION.fullmatch(each) for each in found[1].split()] if found else []
            if found is None or None in events:
                expected = "expected a transaction such as [x:=1 y==2 z==?]"
                raise HistoryError(source.name, line, f"found {show(text[start:])}, {expected}")
            actions = [
                ["w", key, int(written)] if written else ["r", key, None if read == "?" else int(read)]
                for key, written, read in (each.groups() for each in events if each)
            ]
            yield _Transaction(line, session, actions, committed=not found[2])
            start = found.end()


def _of_json(source: Source) -> Iterator[_Transaction]:
    window = Window(source)
    wrapped = window.peek() == "{"
    if wrapped and (data := DATA.search(window.text, window.start)):
        window.advance(data.end())
    _expect(window, source, "[")
    session = 0
    while window.peek() != "]":
        if session:
            _expect(window, source, ",")
        _expect(window, source, "[", keep=True)
        for line, fields in read_entries(window, source):
            yield _transaction(source, line, session, fields)
        session += 1
    _expect(window, source, "]")
    if not wrapped and window.peek():
        raise HistoryError(
            source.name, window.line, "something follows the sessions, expected the end of the file"
        )


def _expect(window: Window, source: Source, mark: str, *, keep: bool = False) -> None:
    found = window.peek()
    if found != mark:
        what = repr(found) if found else "the end of the file"
        raise HistoryError(source.name, window.line, f"found {what}, expected {mark} in a list of sessions")
    window.advance(window.start + (not keep))


def _transaction(source: Source, line: int, session: int, fields: dict[str, Any]) -> _Transaction:
    events = fields.get("events")
    committed = fields.get("committed", fields.get("success"))
    if not isinstance(events, list) or not isinstance(committed, bool):
        expected = 'expected a transaction such as {"events": [], "committed": true}'
        raise HistoryError(source.name, line, f"found {show(fields)}, {expected}")
    actions: list[list[Any]] = []
    for event in events:
        match event:
            case ["r" | "w", int() | str(), _]:
                actions.append(event)
            case {"Read": {"variable": int() | str() as key, "version": value}}:
                actions.append(["r", key, value])
            case {"Write": {"variable": int() | str() as key, "version": value}}:
                actions.append(["w", key, value])
            case {"write": bool(writes), "variable": int(key), "value": value, "success": bool(succeeded)}:
                actions += (
                    [["w" if writes else "r", key, value]] if succeeded else []
                )  # as older versions write it
            case _:
                expected = 'expected an event such as ["r", 0, 1] or {"Read": {"variable": 0, "version": 1}}'
                raise HistoryError(source.name, line, f"found {show(event)}, {expected}")
    return _Transaction(line, session, actions, committed)
