"""Our stay in someone's database: the connections, the scratch tables, and what the engine turns out to have.

There are four connections to the database, and four more to a replica. All tables begin with one random name,
and are dropped however the stay ends. Nothing else is created or set beyond our own sessions.
"""

from __future__ import annotations

import time
from concurrent.futures import wait
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from ..errors import UndecidedError, UsageError
from ..support.guests import is_guest_name, new_guest_name
from .connection import Connection, StatementError
from .statements import FINAL_READS, INITIAL, SAVEPOINT, UNDO, Statement, Where, fill, probe
from .trials import MAX_TRANSACTIONS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..support.guests import Endpoint
    from .engines import Engine

CLOSE_SECONDS = 5.0
REPLICA_SECONDS = 10.0
"""How long a replica may take to show the rows of a new trial."""


class Side:
    """The connections to one endpoint: one for each transaction, and one for all else."""

    def __init__(self, engine: Engine, endpoint: Endpoint, stack: ExitStack) -> None:
        self.engine, self.endpoint = engine, endpoint
        self.admin = Connection(engine, endpoint, commits_each=True)
        stack.callback(lambda: wait([self.admin.send(None)], CLOSE_SECONDS))
        self.sessions: list[Connection] = []

    def open_sessions(self, stack: ExitStack) -> None:
        # All are closed at once, since one may wait for the locks of another.
        stack.callback(lambda: wait([each.send(None) for each in self.sessions], CLOSE_SECONDS))
        for _ in range(MAX_TRANSACTIONS):
            self.sessions.append(Connection(self.engine, self.endpoint))

    def begin(self, level: str) -> list[str]:
        return [each.format(level=level) for each in self.engine.begin]

    def refusal(self, level: str, table: str, statements: Sequence[str]) -> str:
        """Return the error that some statements get in a transaction, which is rolled back, or ""."""
        try:
            for each in (*self.begin(level), *statements):
                self.sessions[0].run(each)
        except StatementError as error:
            return str(error)
        finally:
            self.sessions[0].roll_back(probe(table))
        return ""


class Guest:
    """The state of one stay. `visit` makes it."""

    def __init__(self, primary: Side, replica: Side | None) -> None:
        self.engine, self.primary, self.replica = primary.engine, primary, replica
        self.table = new_guest_name()
        self.levels: dict[str, str] = {}
        """The levels that work, each with the one that transactions on the replica get instead."""
        self.kinds: set[str] = set()
        """The kinds of statements that work, and "savepoint"."""
        self.upsert = ""
        self.limit_waits = ""
        self.round_trip = 0.0
        self.remarks: list[str] = []
        self._tables: list[str] = []
        self._numbers = count(2)

    def create(self, table: str) -> None:
        """Create a table with the initial rows."""
        self._tables.append(table)  # first, since we may be interrupted while it is made
        try:
            for each in self.engine.create:
                self.primary.admin.run(each.format(table=table))
        except StatementError as error:
            raise UsageError(f"Can't create a scratch table in {self.primary.endpoint}: {error}.") from None
        self.reset(table)

    @contextmanager
    def fresh_table(self) -> Iterator[str]:
        """Create another table for the time of a block. After an exception it is dropped with the first."""
        table = f"{self.table}_{next(self._numbers)}"
        self.create(table)
        yield table
        self._drop(table)

    def reset(self, table: str) -> None:
        """Give a table its initial rows, also on the replica."""
        if self.replica:
            # The replica may still show the initial rows of an earlier trial, but never this row.
            self._replace_rows(table, fill(table, {0: next(self._numbers)}))
        self._replace_rows(table, fill(table))

    def _replace_rows(self, table: str, inserts: Sequence[str]) -> None:
        try:
            for each in (Statement("delete").sql(table), *inserts):
                self.primary.admin.run(each)
        except StatementError as error:
            raise UndecidedError(
                f"Can't fill the scratch table in {self.primary.endpoint}: {error}."
            ) from None
        if self.replica and not self.await_replica(table, REPLICA_SECONDS):
            raise UndecidedError(
                f"{self.replica.endpoint} did not show the rows of {self.primary.endpoint} within"
                f" {REPLICA_SECONDS:g} s. Is it a replica of that database?"
            )

    def await_replica(self, table: str, seconds: float) -> bool:
        """Wait until the replica has the committed rows of a table, and return whether it does."""
        assert self.replica is not None
        read, deadline = FINAL_READS[0], time.monotonic() + seconds
        while time.monotonic() < deadline:
            with suppress(StatementError):  # the table may not have arrived yet
                own, copy = (
                    read.result(each.admin.run(read.sql(table))) for each in (self.primary, self.replica)
                )
                if own == copy:
                    return True
            time.sleep(0.001)
        return False

    def learn(self) -> None:
        """Try each level and each kind of statement once.

        Raises:
            UsageError: not even a transaction that reads works.
        """
        engine, primary, read = self.engine, self.primary, FINAL_READS[0].sql(self.table)
        refusals = {level: primary.refusal(level, self.table, [read]) for level in engine.levels}
        working = [level for level in engine.levels if not refusals[level]]
        if not working:
            raise UsageError(f"{primary.endpoint} refuses every level: {[*refusals.values()][-1]}.")
        self.remarks += [f"{level} was left out: {why}." for level, why in refusals.items() if why]
        self.levels = {level: self._on_replica(level, working) for level in working}
        seen = FINAL_READS[0].result(primary.sessions[0].run(read))
        primary.sessions[0].roll_back(probe(self.table))
        if seen != [list(row) for row in INITIAL.items()]:
            raise UsageError(
                f"One connection to {primary.endpoint} doesn't see the rows that another has inserted. "
                "All must reach the same database."
            )
        self._learn_statements(working[-1])
        times = []
        for _ in range(5):
            began = time.monotonic()
            primary.admin.run(read)
            times.append(time.monotonic() - began)
        self.round_trip = sorted(times)[2]

    def _on_replica(self, level: str, working: Sequence[str]) -> str:
        """Return the strongest level up to this one that the replica offers."""
        if self.replica is None:
            return level
        why = ""
        for weaker in working[working.index(level) :: -1]:
            refusal = self.replica.refusal(weaker, self.table, [FINAL_READS[0].sql(self.table)])
            if not refusal:
                self.remarks += (
                    [f"Beside {level}, readers on the replica use {weaker}: {why}."] if why else []
                )
                return weaker
            why = why or refusal
        raise UsageError(f"{self.replica.endpoint} refuses to read at {level}: {why}.")

    def _learn_statements(self, level: str) -> None:
        def refusal(*statements: str) -> str:
            return self.primary.refusal(level, self.table, statements)

        one, table = Where("id", 1, 1), self.table
        upserts = {
            each: refusal(Statement("upsert", one, 11).sql(table, each)) for each in self.engine.upserts
        }
        self.upsert = next((each for each, why in upserts.items() if not why), "")
        samples = [
            Statement("lock", one),
            Statement("count"),
            Statement("update", one, 11),
            Statement("delete", one),
        ]
        samples += [Statement("select"), Statement("insert", Where("id", 2, 2), 21)]
        refusals: dict[str, str] = {each.kind: refusal(each.sql(table)) for each in samples}
        refusals["upsert"] = "" if self.upsert else next(iter(upserts.values()), "the engine has none")
        refusals["savepoint"] = refusal(SAVEPOINT, UNDO)
        for needed in ("update", "insert", "delete"):
            if refusals[needed]:
                raise UsageError(f"{self.primary.endpoint} refuses to {needed} a row: {refusals[needed]}.")
        self.kinds = {kind for kind, why in refusals.items() if not why}
        words = {"lock": "FOR UPDATE"}
        self.remarks += [
            f"No trial uses {words.get(kind, kind)}, which the database refuses: {why}."
            for kind, why in refusals.items()
            if why
        ]
        if self.engine.limit_waits:
            why = refusal(self.engine.limit_waits.format(milliseconds=1000))
            self.limit_waits = "" if why else self.engine.limit_waits
            self.remarks += [f"Waits for locks are not limited: {why}."] if why else []

    def drop_tables(self) -> None:
        """Drop our tables, over a new connection if the old one is lost.

        Raises:
            UndecidedError: one is left.
        """
        for table in self._tables[::-1]:
            try:
                try:
                    self._drop(table)
                except (StatementError, UndecidedError):
                    self.primary.admin.send(None)
                    self.primary.admin = Connection(self.engine, self.primary.endpoint, commits_each=True)
                    if self._exists(table):
                        self._drop(table)
            except (StatementError, UndecidedError, UsageError) as error:
                raise UndecidedError(
                    f"The table {table} may be left in {self.primary.endpoint} "
                    f"({str(error).removesuffix('.')}). Remove it with `splitbrain sql URL --clean`."
                ) from None

    def _exists(self, table: str) -> bool:
        try:
            self.primary.admin.run(probe(table))
        except StatementError:
            return False
        return True

    def _drop(self, table: str) -> None:
        self.primary.admin.run(f"DROP TABLE {table}")
        self._tables.remove(table)


@contextmanager
def visit(engine: Engine, endpoint: Endpoint, replica: Endpoint | None = None) -> Iterator[Guest]:
    """Connect and create the scratch table for the time of a block.

    Raises:
        UsageError: an endpoint is down, refuses the login, or lacks a right.
        UndecidedError: it fails later.
    """
    with ExitStack() as stack:
        primary = Side(engine, stack.enter_context(_located(engine, endpoint)), stack)
        guest = Guest(primary, None if replica is None else Side(engine, replica, stack))
        stack.callback(guest.drop_tables)
        for side in filter(None, (primary, guest.replica)):
            side.open_sessions(stack)
        try:
            guest.create(guest.table)
            guest.learn()
            yield guest
        except StatementError as error:
            raise UndecidedError(f"A statement on the scratch table in {endpoint} failed: {error}.") from None


def is_temporary(engine: Engine, endpoint: Endpoint) -> bool:
    """Return whether a URL names no database, but asks for a new one, as `sqlite:` does."""
    return engine.in_a_file and not endpoint.host and endpoint.path.lstrip("/") in ("", ":memory:")


@contextmanager
def _located(engine: Engine, endpoint: Endpoint) -> Iterator[Endpoint]:
    """Give an endpoint that is a file its path. A file that doesn't exist is made in a temporary folder."""
    file = Path(endpoint.host + endpoint.path)
    if not engine.in_a_file:
        yield endpoint
    elif not is_temporary(engine, endpoint) and file.exists():
        yield replace(endpoint, path=str(file))
    elif is_temporary(engine, endpoint) or file.parent.is_dir():
        with TemporaryDirectory(
            prefix="splitbrain-", dir=None if is_temporary(engine, endpoint) else file.parent
        ) as folder:
            yield replace(endpoint, path=str(Path(folder, "scratch.db")))
    else:
        raise UsageError(f"Can't open {endpoint}: the folder {file.parent} does not exist.")


def remove_leftovers(engine: Engine, endpoint: Endpoint) -> list[str]:
    """Drop the tables that a killed command has left, and return their names.

    Raises:
        UsageError: the endpoint can't be reached, or refuses.
    """
    with ExitStack() as stack:
        admin = Side(engine, stack.enter_context(_located(engine, endpoint)), stack).admin
        try:
            listed = admin.run(engine.tables)
            assert not isinstance(listed, int)
            ours = sorted({name for name, *_ in listed if is_guest_name(name.lower())})
            for table in ours:
                admin.run(f"DROP TABLE {table}")
        except StatementError as error:
            raise UsageError(f"Can't remove our tables from {endpoint}: {error}.") from None
    return ours
