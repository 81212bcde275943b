"""Sends the statements of one trial's transactions in their planned interleaving, and records the results.

A transaction whose statement is blocked (`blocking.py`) loses its turns until the answer comes. A trial ran
as planned unless something other than its own locks changed its order:

    a statement that was taken for blocked was answered, although no lock had just been released,
    a statement or a BEGIN got no answer, although no lock held it up, as behind a full pool of connections,
    a wait for a lock timed out, although its holder could have gone on, or
    a reader began on a replica that lacked the commits before it.

An anomaly counts in any trial, since it rests only on the results. Its absence counts only in one that ran as
planned, and in which the server refused nothing: each error was a conflict with another transaction, or a
key that exists already.
"""

from __future__ import annotations

import re
import time
from collections import deque
from concurrent.futures import FIRST_COMPLETED, wait
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec import Struct

from splitbrain.histories import build_history

from .connection import STALL_SECONDS, StatementError
from .database import REPLICA_SECONDS
from .statements import FINAL_READS, INITIAL, SAVEPOINT, UNDO, fill, probe

if TYPE_CHECKING:
    from collections.abc import Iterator
    from concurrent.futures import Future

    from splitbrain.histories import History

    from .connection import Answer, Connection
    from .database import Database
    from .statements import Statement
    from .trials import Program, Schedule

SHOWN_TABLE = "witness"
"""The name of the table in scripts."""
REFUSED_COMMIT = re.compile(
    r"serializ|deadlock|conflict|constraint|is locked|restart(ing)? transaction", re.IGNORECASE
)
"""Errors after which a commit has surely failed. After any other, it may have succeeded."""
TIMED_OUT = re.compile(r"time[- ]?out|timed out", re.IGNORECASE)
CONFLICT = re.compile(r"serializ|deadlock|conflict|restart(ing)? transaction", re.IGNORECASE)
"""Errors that can end a wait for a lock while its holder goes on."""
KEY_EXISTS = re.compile(
    r"duplicate|unique (constraint|index)|violat.*(unique|primary key)|already exists", re.IGNORECASE
)
WRITES = ("update", "delete-where", "insert", "w")
"""The actions of a history that write."""
CONTROL_SECONDS = 0.25
"""The least time for the statements that begin and end a transaction, before they count as blocked."""
LOCK_WAIT_FACTOR = 8
"""The lock timeout, as a multiple of the time after which a statement counts as blocked.

That is long enough for the lock's holder to take all its steps.
"""
REPLICA_LAG_SECONDS = 0.25
"""How long a reader on the replica waits for the commits before its first turn, unless the run is careful."""


class Line(Struct, frozen=True, omit_defaults=True):
    """A line of a script: a statement on a connection, a comment on what it did, or both."""

    connection: int
    sql: str = ""
    comment: str = ""


class Transcript(Struct, frozen=True):
    """The SQL statements of a trial in the order in which they ran, for people to read and to paste."""

    setup: tuple[str, ...]
    connections: tuple[str, ...]
    lines: tuple[Line, ...]
    afterwards: tuple[Line, ...]


class Recording(NamedTuple):
    """What a trial did. `entries` are the lines of its history."""

    trial: Schedule
    script: Transcript
    entries: list[dict[str, Any]]
    deviation: str = ""
    """Why it did not run as planned, as a clause."""
    has_written: bool = False
    """Whether a transaction committed a write."""

    @property
    def history(self) -> History:
        return build_history(self.entries, keyed="no")

    @property
    def commits(self) -> int:
        return sum(each["type"] == "ok" and each["f"] == "txn" for each in self.entries)


class _Send(NamedTuple):
    """The text of one statement. `statement` is set if it has a result for the history."""

    sql: str
    statement: Statement | None = None
    ends_turn: bool = False
    is_shown: bool = True
    begins: bool = False


@dataclass
class _Transaction:
    number: int
    program: Program
    connection: Connection
    on_replica: bool
    todo: deque[_Send]
    blocked: tuple[_Send, Future[Answer]] | None = None
    sent_at: float = 0.0
    releases_seen: int = 0
    """How often locks had been released when it was blocked."""
    invocation: dict[str, Any] | None = None
    results: list[list[Any]] = field(default_factory=list)

    @property
    def is_open(self) -> bool:
        return self.invocation is not None and bool(self.todo or self.blocked)


def step_through(
    database: Database, level: str, trial: Schedule, table: str, *, careful: bool = False
) -> Recording:
    """Run a trial's interleaved transactions on `table`, which has the initial rows. Return the record.

    With `careful`, it waits longer for each answer, to be sure which statements are blocked.

    Raises:
        UndecidedError: a connection is lost, or gives no answer.
        StatementError: the table can't be read afterwards.
    """
    return _Stepper(database, level, trial, table, careful=careful).run()


class _Stepper:
    def __init__(self, database: Database, level: str, trial: Schedule, table: str, *, careful: bool) -> None:
        self._database = database
        self._trial = trial
        self._table = table
        self._patience = database.blocking.patience(careful=careful)
        self._replica_seconds = REPLICA_SECONDS if careful else max(REPLICA_LAG_SECONDS, self._patience)
        self._releases: list[float] = []
        """When a transaction gave up locks."""
        self._deadlocked: set[Future[Answer]] = set()
        """The statements that were all blocked at once, when no transaction could go on."""
        self._deviation = self._refusal = ""
        self._has_written = False
        self._lines: list[Line] = []
        self._entries: list[dict[str, Any]] = []
        self._transactions = []
        for number, program in enumerate(trial.programs):
            side = database.replica if database.replica and program.only_reads else database.primary
            on_replica = side is database.replica
            sends = self._sends(program, side.begin(database.levels[level] if on_replica else level))
            self._transactions.append(
                _Transaction(number, program, side.sessions[number], on_replica, deque(sends))
            )

    def _sends(self, program: Program, begin: list[str]) -> Iterator[_Send]:
        yield from (_Send(sql, begins=True) for sql in begin)
        for sql in self._database.limit_waits(LOCK_WAIT_FACTOR * self._patience):
            yield _Send(sql, is_shown=False, begins=True)
        for each in program.statements:
            own = _Send(each.sql(self._table, self._database.upsert), each, ends_turn=not each.undone)
            yield from (_Send(SAVEPOINT), own, _Send(UNDO, ends_turn=True)) if each.undone else (own,)
        yield _Send("COMMIT" if program.commits else "ROLLBACK", ends_turn=True)

    def run(self) -> Recording:
        observer = len(self._transactions)
        transactions = self._transactions
        for kind in ("invoke", "ok"):
            self._log(observer, kind, "init", {str(key): value for key, value in INITIAL.items()})
        turns = [transactions[turn] for turn in self._trial.turns]
        while any(each.todo or each.blocked for each in transactions):
            blocked = {each.blocked[1]: each for each in transactions if each.blocked}
            ready = next((each for each in turns if each.todo and not each.blocked), None)
            if woken := next((each for answer, each in blocked.items() if answer.done()), None):
                self._take_turn(woken)
            elif ready:
                turns.remove(ready)
                self._take_turn(ready)
            elif wait(blocked, STALL_SECONDS, FIRST_COMPLETED).done:
                self._deadlocked = set(blocked) if len(blocked) > 1 else self._deadlocked
            else:
                raise next(iter(blocked.values())).connection.stalled()
        afterwards = self._read_finally(observer)
        script = Transcript(
            setup=(
                *(each.format(table=SHOWN_TABLE) for each in self._database.engine.create),
                *fill(SHOWN_TABLE),
            ),
            connections=tuple(
                f"T{each.number + 1}{', on the replica' * each.on_replica}" for each in transactions
            ),
            lines=tuple(self._lines),
            afterwards=(*afterwards, Line(0, f"DROP TABLE {SHOWN_TABLE}")),
        )
        return Recording(
            self._trial, script, self._entries, self._refusal or self._deviation, self._has_written
        )

    def _take_turn(self, own: _Transaction) -> None:
        """Send a transaction's statements for its next step, or finish a step that was blocked."""
        if own.invocation is None:
            if own.on_replica and not self._database.await_replica(self._table, self._replica_seconds):
                self._upset("the replica lagged")
            own.invocation = self._log(own.number, "invoke", "txn", [])
        while own.todo or own.blocked:
            resumes = own.blocked is not None
            send, answer = own.blocked or self._send(own)
            own.blocked = None
            if not answer.done():
                own.blocked = (send, answer)
                own.releases_seen = len(self._releases)
                self._show(own, send, "blocks")
                if send.begins and not self._database.engine.in_a_file:
                    self._upset("a transaction could not begin while another was open")
                return
            self._check_answer(own, answer, resumes=resumes)
            comment = self._take_answer(own, send, answer)
            if resumes:
                self._lines.append(Line(own.number, comment=f"goes on{comment and ': '}{comment}"))
            else:
                self._show(own, send, comment)
            if not own.todo or send.sql == UNDO:  # its locks are free, so others may wake
                self._releases.append(time.monotonic())
                self._await(self._blocked_answers(), self._patience)
            if send.ends_turn:
                return

    def _send(self, own: _Transaction) -> tuple[_Send, Future[Answer]]:
        send = own.todo.popleft()
        if send.statement and own.invocation:
            own.invocation["value"].append(send.statement.action())
        answer = own.connection.send(send.sql)
        own.sent_at = time.monotonic()
        if not any(each.is_open for each in self._transactions if each is not own):
            if not wait([answer], STALL_SECONDS).done:
                raise own.connection.stalled()
        else:
            self._await([answer], self._patience if send.statement else max(self._patience, CONTROL_SECONDS))
        return send, answer

    def _blocked_answers(self) -> list[Future[Answer]]:
        return [each.blocked[1] for each in self._transactions if each.blocked]

    def _await(self, answers: list[Future[Answer]], patience: float) -> None:
        """Wait until each of some statements is answered, or counts as blocked."""
        blocking = self._database.blocking
        if not blocking.query:
            wait(answers, patience)
        elif wait(answers, blocking.pause).not_done and not blocking.confirm(
            {*answers, *self._blocked_answers()}, self._table, patience
        ):
            self._upset("a statement got no answer, although it waited for no lock")

    def _check_answer(self, own: _Transaction, answer: Future[Answer], *, resumes: bool) -> None:
        """Mark the trial as not run as planned if an answer shows a timeout or a merely slow statement."""
        error = str(answer.exception() or "")
        if error and answer in self._deadlocked:
            return  # any way to end a deadlock will do
        if TIMED_OUT.search(error):
            self._upset("a statement timed out before the other transactions had had their turns")
        elif resumes and not CONFLICT.search(error) and not self._was_released(own):
            self._database.blocking.note(time.monotonic() - own.sent_at)
            self._upset("a statement was so slow that other transactions overtook it")

    def _check_error(self, own: _Transaction, send: _Send, error: StatementError) -> None:
        """Record a statement's error if it isn't explained by a conflict or a duplicate key in the trial."""
        has_rival = any(each.invocation for each in self._transactions if each is not own)
        may_insert = send.sql == "COMMIT" or (send.statement and send.statement.kind in ("insert", "upsert"))
        is_expected = (error.is_conflict and has_rival) or (may_insert and KEY_EXISTS.search(str(error)))
        if not (is_expected or (TIMED_OUT.search(str(error)) and has_rival)):
            refusal = f"the server refused {send.sql.split()[0]}: {self._shown(str(error))}"
            self._refusal = self._refusal or refusal

    def _was_released(self, own: _Transaction) -> bool:
        """Return whether a blocked statement was answered soon after another transaction gave up locks."""
        if releases := self._releases[own.releases_seen :]:
            # Unless the server has called it blocked, an answer much later shows that it was only slow.
            is_prompt = time.monotonic() - releases[-1] < max(2 * self._patience, CONTROL_SECONDS)
            return is_prompt or bool(self._database.blocking.query)
        # The victim of a deadlock may hear of it a moment after the other has got its locks.
        return any(each.exception() for each in wait(self._blocked_answers(), self._patience).done)

    def _upset(self, why: str) -> None:
        self._deviation = self._deviation or why

    def _take_answer(self, own: _Transaction, send: _Send, answer: Future[Answer]) -> str:
        """Record an answer, and return it in words. After an error the transaction is rolled back."""
        try:
            result = send.statement.result(answer.result()) if send.statement else answer.result()
        except StatementError as error:
            self._check_error(own, send, error)
            is_unsure = send.sql == "COMMIT" and not REFUSED_COMMIT.search(str(error))
            own.todo.clear()
            own.connection.roll_back(probe(self._table))
            self._log(own.number, "info" if is_unsure else "fail", "txn", None)["error"] = self._shown(
                str(error)
            )
            return f"error, then ROLLBACK: {self._shown(str(error))}"
        if not own.todo:
            self._log(own.number, "ok" if own.program.commits else "fail", "txn", own.results)
            self._has_written |= own.program.commits and any(each[0] in WRITES for each in own.results)
        if send.statement is None:
            return ""
        own.results.append(send.statement.action(result))
        return _in_words(send.statement, result)

    def _read_finally(self, process: int) -> list[Line]:
        self._log(process, "invoke", "final-read", [each.action() for each in FINAL_READS])
        results = [
            each.result(self._database.primary.admin.run(each.sql(self._table))) for each in FINAL_READS
        ]
        reads = list(zip(FINAL_READS, results, strict=True))
        self._log(process, "ok", "final-read", [each.action(result) for each, result in reads])
        shown = reads[:1] if results[0] == results[1] else reads
        return [Line(0, each.sql(SHOWN_TABLE), _in_words(each, result)) for each, result in shown]

    def _log(self, process: int, kind: str, f: str, value: Any) -> dict[str, Any]:
        self._entries.append({"process": process, "type": kind, "f": f, "value": value})
        return self._entries[-1]

    def _show(self, own: _Transaction, send: _Send, comment: str) -> None:
        if send.is_shown or comment:
            self._lines.append(Line(own.number, self._shown(send.sql), comment))

    def _shown(self, text: str) -> str:
        return text.replace(self._table, SHOWN_TABLE)


def _in_words(statement: Statement, result: Any) -> str:
    if result is None:
        return ""
    if statement.kind == "count":
        return str(result)
    if isinstance(result, int):
        return f"{result} row{'s' * (result != 1)}"
    rows = (f"({key}, {v // 10}, {v})" if isinstance(v, int) else f"({key}, {v})" for key, v in result)
    return ", ".join(rows) or "no rows"
