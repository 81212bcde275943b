"""A running database under test: the connections, the scratch tables, and what the engine turns out to have.

There are four connections to the database, and four more to a replica. All tables begin with one random name,
and are dropped however the command ends. Nothing else is created or set beyond our own sessions.
"""

from __future__ import annotations

import math
import signal
import time
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from itertools import count
from threading import current_thread, main_thread
from typing import TYPE_CHECKING

from ..errors import UndecidedError, UsageError
from ..servers.hazards import Inspection, announce
from ..servers.running.names import new_data_name
from ..servers.running.undo import UndoRecord
from .blocking import PATIENCE_FACTOR, Blocking
from .calibration import calibrate
from .connection import CANCEL_SECONDS, Connection, StatementError, close_all
from .files import is_temporary, located
from .statements import FINAL_READS, INITIAL, SAMPLES, SAVEPOINT, UNDO, Statement, fill, probe
from .trials import MAX_TRANSACTIONS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ..servers.endpoints import Endpoint
    from .engines import Engine

MIN_LOCK_SECONDS = 2
"""The shortest lock timeout, for an engine that takes whole seconds. MySQL finds deadlocks at once."""
REPLICA_SECONDS = 10.0
"""How long a replica may take to show the rows of a new trial."""
ROLE_SECONDS = 1.0
"""How often the server is asked whether a failover has made it a replica."""


class Side:
    """The connections to one endpoint, primary or replica: one per transaction, and one for the rest."""

    def __init__(self, engine: Engine, endpoint: Endpoint, stack: ExitStack) -> None:
        self.engine = engine
        self.endpoint = endpoint
        self.admin = Connection(engine, endpoint, commits_each=True)
        stack.callback(lambda: close_all([self.admin]))
        self.sessions: list[Connection] = []

    def open_sessions(self, stack: ExitStack) -> None:
        stack.callback(close_all, self.sessions)
        for _ in range(MAX_TRANSACTIONS):
            self.sessions.append(Connection(self.engine, self.endpoint))

    def begin(self, level: str) -> list[str]:
        return [each.format(level=level) for each in self.engine.begin]

    def refusal(self, level: str, table: str, statements: Sequence[str]) -> str:
        """Try `statements` in a transaction at `level`, and roll it back. Return the error message, or ""."""
        try:
            for each in (*self.begin(level), *statements):
                self.sessions[0].run(each)
        except StatementError as error:
            return str(error)
        finally:
            self.sessions[0].roll_back(probe(table))
        return ""


class Database:
    """Our connections and scratch tables in one database. `open_database` makes it."""

    def __init__(self, table: str, primary: Side, replica: Side | None) -> None:
        self.engine = primary.engine
        self.primary = primary
        self.replica = replica
        self.table = table
        self.levels: dict[str, str] = {}
        """The levels that work, each with the one that transactions on the replica get instead."""
        self.weakest_writing = ""
        """The weakest of them at which a row can be updated."""
        self.kinds: set[str] = set()
        """The kinds of statements that work, and "savepoint"."""
        self.upsert = ""
        self.blocking = Blocking(primary.admin)
        self.most_open = MAX_TRANSACTIONS
        """How many transactions can be open at a time."""
        self.remarks: list[str] = []
        self._limits_waits = False
        self._create = self.engine.create
        self._drop_seconds = CANCEL_SECONDS
        """How long a DROP may take before it is cancelled. Some databases are slow to change their schema."""
        self._create_seconds = 0.0
        self._tables: list[str] = []
        self._numbers = count(2)
        self._accepted: Collection[str] = ()
        self._role_asked = -math.inf

    def inspect(self, accepted: Collection[str]) -> None:
        """Before the first write, check how the test could harm the database's users, and print warnings.

        Raise `UsageError` for a risk that is not in `accepted`.
        """
        engine = self.engine
        ask = self.primary.admin.rows
        self._accepted = accepted
        inspections = [self._inspection(self.primary)]
        engine.inspect_role(ask, inspections[0])
        self._create = engine.inspect(ask, inspections[0])
        if self.replica:
            inspections.append(self._inspection(self.replica))
            engine.inspect_replica(self.replica.admin.rows, inspections[1])
        self.remarks += [remark for each in inspections for remark in each.conclude()]
        announce([*self.remarks, *(warning for each in inspections for warning in each.warnings)])

    def inspect_sessions(self) -> None:
        """Check on each connection that its server is not a replica. Raises UsageError.

        Each is checked because a load balancer may send each connection to another server.
        """
        for session in self.primary.sessions:
            self._inspect_role(session).conclude()

    def _inspection(self, side: Side) -> Inspection:
        return Inspection(
            side.endpoint,
            connections=MAX_TRANSACTIONS + 1,
            tests_durability=self.replica is not None,
            accepted=self._accepted,
        )

    def _inspect_role(self, connection: Connection) -> Inspection:
        inspection = self._inspection(self.primary)
        self.engine.inspect_role(connection.rows, inspection)
        return inspection

    def _check_role(self) -> None:
        """Raise `UndecidedError` unless the server is still shown to be no replica."""
        if self._inspect_role(self.primary.admin).is_refused:
            raise UndecidedError(
                f"{self.primary.endpoint} is no longer shown to be a primary, so the test has stopped "
                "writing to it."
            )
        self._role_asked = time.monotonic()

    def limit_waits(self, seconds: float) -> list[str]:
        """Return the statement that limits a transaction's waits for locks, if the engine has one."""
        whole = max(MIN_LOCK_SECONDS, math.ceil(seconds))
        statement = self.engine.limit_waits.format(milliseconds=round(1000 * seconds), seconds=whole)
        return [statement] if self._limits_waits else []

    def create(self, table: str) -> None:
        """Create a table with the initial rows."""
        self._tables.append(table)  # first, since we may be interrupted while it is made
        began = time.monotonic()
        try:
            self._create_table(table)
            seconds = time.monotonic() - began
            self._drop_seconds = max(self._drop_seconds, PATIENCE_FACTOR * seconds)
            self._create_seconds += seconds
        except StatementError as error:
            raise UsageError(f"Can't create a scratch table in {self.primary.endpoint}: {error}.") from None
        self.reset(table)

    def _create_table(self, table: str) -> None:
        run = self.primary.admin.run
        statements = [each.format(table=table) for each in self._create]
        optional = [
            each.format(table=table) for each in (self.engine.keep_unanalyzed, self.engine.grant) if each
        ]
        if optional:
            with suppress(StatementError):  # another engine with this protocol may not take them at once
                run("; ".join([*statements, *optional]))
                return
        for each in statements:
            run(each)
        for each in optional:
            with suppress(StatementError):  # or may lack such a statement
                run(each)

    def fresh_table(self) -> str:
        """Return a table with the initial rows, which is new unless the engine `reuses_table`.

        All are dropped together at the end, since each DROP is a moment in which a backup could fail.
        """
        if self.engine.reuses_table:
            self.reset(self.table)
            return self.table
        table = f"{self.table}_{next(self._numbers)}"
        self.create(table)
        return table

    def reset(self, table: str) -> None:
        """Give a table its initial rows, also on the replica."""
        if time.monotonic() - self._role_asked > ROLE_SECONDS:
            self._check_role()
        if self.replica:
            # The replica may still show the initial rows of an earlier trial, but never this row.
            self._replace_rows(table, fill(table, {0: next(self._numbers)}))
        self._replace_rows(table, fill(table))

    def _replace_rows(self, table: str, inserts: Sequence[str]) -> None:
        try:
            for each in (Statement("delete").sql(table), *inserts):
                with self.blocking.timing():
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
        read = FINAL_READS[0]
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            with suppress(StatementError):  # the table may not have arrived yet
                original, copy = (
                    read.result(each.admin.run(read.sql(table))) for each in (self.primary, self.replica)
                )
                if original == copy:
                    return True
            time.sleep(0.001)
        return False

    def learn(self) -> None:
        """Find out which isolation levels and kinds of statements the database supports, by trying each.

        Raises:
            UsageError: not even a transaction that reads works.
        """
        engine = self.engine
        primary = self.primary
        read = FINAL_READS[0].sql(self.table)
        refusals = {level: primary.refusal(level, self.table, [read]) for level in engine.levels}
        working = [level for level in engine.levels if not refusals[level]]
        if not working:
            raise UsageError(f"{primary.endpoint} refuses every isolation level: {[*refusals.values()][-1]}.")
        self.remarks += [
            f"The isolation level {level} was left out: {why}." for level, why in refusals.items() if why
        ]
        self.levels = {level: self._on_replica(level, working) for level in working}
        seen = FINAL_READS[0].result(primary.sessions[0].run(read))
        primary.sessions[0].roll_back(probe(self.table))
        if seen != [list(row) for row in INITIAL.items()]:
            raise UsageError(
                f"One connection to {primary.endpoint} doesn't see the rows that another has inserted. "
                "All must reach the same database."
            )
        self._learn_statements(working[-1])
        update = SAMPLES["update"].sql(self.table)
        self.weakest_writing = next(
            each for each in working if not primary.refusal(each, self.table, [update])
        )

    def _on_replica(self, level: str, working: Sequence[str]) -> str:
        """Return the strongest level up to this one that the replica offers."""
        if self.replica is None:
            return level
        why = ""
        for weaker in working[working.index(level) :: -1]:
            refusal = self.replica.refusal(weaker, self.table, [FINAL_READS[0].sql(self.table)])
            if not refusal:
                self.remarks += (
                    [f"While the primary is tested at {level}, readers on the replica use {weaker}: {why}."]
                    if why
                    else []
                )
                return weaker
            why = why or refusal
        raise UsageError(f"{self.replica.endpoint} refuses to read at {level}: {why}.")

    def _learn_statements(self, level: str) -> None:
        def refusal(*statements: str) -> str:
            return self.primary.refusal(level, self.table, statements)

        table = self.table
        upserts = {each: refusal(SAMPLES["upsert"].sql(table, each)) for each in self.engine.upserts}
        self.upsert = next((each for each, why in upserts.items() if not why), "")
        refusals: dict[str, str] = {
            kind: refusal(each.sql(table)) for kind, each in SAMPLES.items() if kind != "upsert"
        }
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
            why = refusal(self.engine.limit_waits.format(milliseconds=1000, seconds=MIN_LOCK_SECONDS))
            self._limits_waits = not why
            self.remarks += [f"The database refused a timeout for locks: {why}."] if why else []

    def drop_tables(self) -> None:
        """Drop our tables, over a new connection if the old one is lost.

        Raises:
            UndecidedError: one is left.
        """
        try:
            try:
                self.primary.admin.finish()  # after an interrupt or a stall, a statement may be under way
                self._drop(self._tables)
            except (StatementError, UndecidedError):
                close_all([self.primary.admin])
                self.primary.admin = Connection(self.engine, self.primary.endpoint, commits_each=True)
                self._drop([table for table in self._tables if self._exists(table)])
        except (StatementError, UndecidedError, UsageError) as error:
            raise UndecidedError(
                f"The table {self.table} may be left in {self.primary.endpoint} "
                f"({str(error).removesuffix('.')}). Remove it with `splitbrain sql URL --clean`."
            ) from None

    def _drop(self, tables: Sequence[str]) -> None:
        if tables:
            admin = self.primary.admin
            self._check_role()
            seconds = self._drop_seconds + self._create_seconds  # one statement may drop them all
            self.engine.drop(admin.rows, partial(admin.run_or_cancel, seconds=seconds), tables)

    def _exists(self, table: str) -> bool:
        admin = self.primary.admin
        with suppress(StatementError):  # an engine of one's own need not be able to list its tables
            return any(str(name).lower() == table for name, *_ in admin.rows(self.engine.tables))
        try:
            admin.run(probe(table))
        except StatementError:
            return False
        return True


@contextmanager
def open_database(
    engine: Engine,
    endpoint: Endpoint,
    replica: Endpoint | None = None,
    *,
    accepted: Collection[str] = (),
    reference: str = "",
) -> Iterator[Database]:
    """Connect, check the database for risks, create a scratch table, and yield the `Database`.

    `accepted` names the risks that the user accepts. `reference` names the engine, so that `splitbrain clean`
    can drop the table if this process is killed.

    Raises:
        UsageError: an endpoint is down, refuses the login, lacks a right, or has a hazard.
        UndecidedError: it fails later.
    """
    record = UndoRecord(new_data_name(), "", [endpoint.url], {"accept": list(accepted)}, engine=reference)
    with ExitStack() as stack:
        stack.enter_context(_hangup_as_interrupt())
        stack.callback(record.release)
        primary = Side(engine, stack.enter_context(located(engine, endpoint, record.data_name)), stack)
        database = Database(
            record.data_name, primary, None if replica is None else Side(engine, replica, stack)
        )
        database.inspect(accepted)
        if reference and not is_temporary(engine, endpoint):
            with suppress(
                OSError, RuntimeError, ImportError
            ):  # `--clean` finds the tables without a record, too
                record.claim()
                record.has_data = True
                record.was_found = engine.in_a_file  # a path can't lead elsewhere
                record.save()

        @stack.callback
        def leave() -> None:
            database.drop_tables()
            record.has_data = False

        for side in filter(None, (primary, database.replica)):
            side.open_sessions(stack)
        database.inspect_sessions()
        try:
            database.create(database.table)
            database.learn()
            calibrate(database)
            yield database
        except StatementError as error:
            raise UndecidedError(f"A statement on the scratch table in {endpoint} failed: {error}.") from None


@contextmanager
def _hangup_as_interrupt() -> Iterator[None]:
    """Let a closed terminal end the block as Ctrl-C does. A second SIGHUP would cut the cleaning short."""

    def interrupt(_signal: int, _frame: object) -> None:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        raise KeyboardInterrupt

    can_hear = hasattr(signal, "SIGHUP") and current_thread() is main_thread()
    if not can_hear or signal.getsignal(signal.SIGHUP) is not signal.SIG_DFL:
        yield  # as under nohup
        return
    signal.signal(signal.SIGHUP, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)
