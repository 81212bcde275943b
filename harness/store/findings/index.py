"""The SQLite index of a store: the options and verdict of each run.

The run directories are the source of truth, so the index may be deleted at any time. Runs don't register with
it. Before a query, `refresh` compares it with the folders. A folder with an unchanged modification time has
neither gained nor lost a run, so 100,000 runs are up to date after checking a few folders. Only runs that had
no verdict when they were last read are read again.

    runs      a row for each run: its options, verdict and measurements
    faults    each run's kinds of faults, and the moment of each: the effect that triggered it, or `planned`
    totals    run counts by the columns in `SORT`, maintained by SQLite triggers
    folders   the modification time of each system's folder
    others    counts of the runs that left no directory, but only a line in a journal (`run_journals.py`)
    tried     the same runs, counted by fault
    journals  how much of each journal has been read

A run's directory is `STORE/SYSTEM/RUN`, and its `path` is `SYSTEM/RUN`. A run that can't be read has the
verdict `damaged`, with the reason.
"""

from __future__ import annotations

import os
import re
import sqlite3
import time
from contextlib import ExitStack, closing, suppress
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, TypeVar
from zlib import crc32

from ..directory import RunDirectory, is_run
from ..recognise import RUN_SUFFIX
from ..run_journals import TABLES, read_journals
from .index_rows import MEASURED, row_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

Result = TypeVar("Result")

INDEX = "index.sqlite"
APPLICATION_ID = int.from_bytes(b"splt")
OUR_HEAD = re.compile(
    rb"SQLite format 3\0(.{52}splt|.*CREATE TABLE runs \([^)]*path TEXT[^)]*verdict TEXT, kinds TEXT)",
    re.DOTALL,
)
"""How an index begins. One without an application ID is known by its columns."""
SCHEMA_BYTES = 1 << 17
UNAVAILABLE = (
    *(sqlite3.SQLITE_BUSY, sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_FULL),
    *(sqlite3.SQLITE_IOERR, sqlite3.SQLITE_READONLY),
)
"""The errors of SQLite which say that an index can't be used now, and not that it is damaged."""
VERDICTS = ("invalid", "unknown", "damaged", "running", "missed", "valid")
"""The verdicts of runs, the worst first. `missed` is a valid run that missed a performance bound."""
MTIME_SETTLE_NS = 2_000_000_000
"""A folder that was modified less than this many nanoseconds ago is listed again at the next refresh.

File times are coarse, so the folder could change again without getting a new time.
"""

SEARCHED = ("reason", "path", "heading", "bugs", "failures", "settings", "workload", "backend")
"""The columns of a run in which a search looks for words. `failures` has the IDs of its findings."""
SORT = ("system", "bugs", "verdict", "fault", "moment")
"""The columns by which the table `totals` counts runs. Its rows with the fault "" count all runs."""


def _counting_trigger(table: str, event: str) -> str:
    """Return the trigger that keeps `totals` right when a row of `runs` or `faults` comes or goes.

    It adds 1 or -1 to the run's count: under the fault '' for a row of `runs`, or else under the row's fault.
    """
    is_insert = event == "INSERT"
    when = "AFTER" if is_insert else "BEFORE"  # the row of `runs` must exist while the trigger reads it
    row = "new" if is_insert else "old"
    change = 1 if is_insert else -1
    run = "id" if table == "runs" else "run"  # the column that identifies the run
    fault = "'', ''" if table == "runs" else f"{row}.fault, {row}.moment"
    return f"""
    CREATE TRIGGER {table}_{event} {when} {event} ON {table} BEGIN
        INSERT INTO totals SELECT system, bugs, verdict, {fault}, {change} FROM runs WHERE id = {row}.{run}
        ON CONFLICT ({", ".join(SORT)}) DO UPDATE SET runs = runs + excluded.runs;
    END;"""  # noqa: S608  names of our own


SCHEMA = f"""
CREATE TABLE runs (
    id INTEGER PRIMARY KEY, path TEXT UNIQUE, system TEXT, started TEXT, backend TEXT, workload TEXT,
    nodes INTEGER,
    clients INTEGER, seed, bugs TEXT, verdict TEXT, kinds TEXT, reason TEXT, operations INTEGER,
    bytes INTEGER, revision TEXT, finding TEXT, cause TEXT, shape TEXT, sentence TEXT, other_findings TEXT,
    title TEXT, title_rank INTEGER, heading TEXT, failures TEXT, is_replay INTEGER DEFAULT 0, settings TEXT,
    {", ".join(f"{name} REAL" for name in MEASURED)}
);
CREATE INDEX by_start ON runs (started);
CREATE INDEX by_verdict ON runs (verdict, system, started);
CREATE INDEX by_system ON runs (system, started);
CREATE INDEX by_settings ON runs (system, settings, is_replay, bugs, verdict);
CREATE INDEX by_seed ON runs (seed);
CREATE INDEX replays ON runs (system, bugs) WHERE is_replay;
CREATE INDEX undecided ON runs (path) WHERE operations IS NULL;
-- A finding is the ID of a fingerprint, as of release 0.11.0. A change of this text makes indexes anew.
CREATE INDEX by_finding ON runs (finding) WHERE finding <> '';
CREATE TABLE faults (
    run INTEGER, fault TEXT, moment TEXT, times INTEGER, PRIMARY KEY (run, fault, moment)
) WITHOUT ROWID;
CREATE TRIGGER forget BEFORE DELETE ON runs BEGIN DELETE FROM faults WHERE run = old.id; END;
CREATE TABLE totals ({", ".join(SORT)}, runs INTEGER, PRIMARY KEY ({", ".join(SORT)})) WITHOUT ROWID;
{"".join(_counting_trigger(table, event) for table in ("runs", "faults") for event in ("INSERT", "DELETE"))}
CREATE TABLE folders (name TEXT PRIMARY KEY, changed INTEGER);
{TABLES}"""  # noqa: S608  as above
VERSION = crc32(SCHEMA.encode()) >> 1
"""The index's version: a checksum of the schema, cut to the 31 bits that SQLite keeps."""


@dataclass(frozen=True)
class Query:
    """A filter on runs, where None matches any. The fields are those of URLs and `splitbrain runs`."""

    system: str | None = None
    verdict: str | None = None
    kind: str | None = None
    """A kind of violation, such as LIN."""
    workload: str | None = None
    backend: str | None = None
    bug: str | None = None
    fault: str | None = None
    moment: str | None = None
    """The effect that set a fault off, such as `send vote`; `planned` for faults at planned times."""
    since: str | None = None
    """The earliest start, as ISO 8601 in UTC."""
    text: str | None = None
    """Words that each occur in one of the run's `SEARCHED` columns."""
    paths: str | None = None
    """The only runs to consider, as a list in JSON."""

    def words(self) -> dict[str, str]:
        """Return the fields that are set."""
        return {name: value for name, value in asdict(self).items() if value is not None}

    @property
    def table(self) -> str:
        """The FROM clause. A text search reads every row, which is fastest without an index."""
        return "runs NOT INDEXED" if self.text else "runs"

    def condition(self) -> tuple[str, list[str]]:
        """Return the SQL condition and its parameters."""
        parts = ["1"]
        values = []
        for name in ("system", "verdict", "workload", "backend"):
            if (value := getattr(self, name)) is not None:
                parts.append(f"{name} = ?")
                values.append(value)
        for column, value in (("kinds", self.kind), ("bugs", self.bug)):
            if value is not None:
                parts.append(f"instr(' ' || {column} || ' ', ?)")
                values.append(f" {value} ")
        wanted = {"fault": self.fault, "moment": self.moment}
        if given := {column: value for column, value in wanted.items() if value is not None}:
            struck = " AND ".join(f"{column} = ?" for column in given)
            parts.append(f"id IN (SELECT run FROM faults WHERE {struck})")  # noqa: S608  names of our own
            values += given.values()
        if self.paths is not None:
            parts.append("path IN (SELECT value FROM json_each(?))")
            values.append(self.paths)
        if self.since is not None:
            parts.append("started >= ?")
            values.append(self.since)
        for word in sorted((self.text or "").split(), key=len, reverse=True):  # long words are rare
            parts.append("(" + " OR ".join(f"{column} LIKE ? ESCAPE '\\'" for column in SEARCHED) + ")")
            escaped = word.replace("\\", "\\\\").replace("%", "\\%").replace("_", "\\_")
            values += [f"%{escaped}%"] * len(SEARCHED)
        return " AND ".join(parts), values


class Index:
    """An open connection to the SQLite index of a store's runs.

    The index is kept in memory if its file can't be written, or is somebody else's. The same goes for a store
    without runs, so that no file is created under a mistyped path.
    """

    def __init__(self, store: Path) -> None:
        self.store = store
        deserves_a_file = (store / INDEX).exists() or any(map(is_run, store.glob("*/*/")))
        self._database = _open_file(store / INDEX) if deserves_a_file else _open_in_memory()
        self._derived: tuple[Sequence[str], Mapping[str, object]] = ((), {})

    def close(self) -> None:
        self._database.close()

    def refresh(self, now: int, *, rebuild: bool = False) -> None:
        """Update the index from the store. `now` is in nanoseconds since 1970."""
        self._despite_damage(lambda: self._refresh(now, rebuild=rebuild))

    def derive(self, statements: Sequence[str], values: Mapping[str, object]) -> None:
        """Run statements that fill temporary tables. They are run again if the index has to be made anew."""
        self._despite_damage(lambda: self._derive(statements, values))
        self._derived = statements, values

    def _derive(self, statements: Sequence[str], values: Mapping[str, object]) -> None:
        for statement in statements:
            self._database.execute(statement, values)

    def _despite_damage(self, work: Callable[[], Result]) -> Result:
        """Return the result of some work on the index. If the file fails, do it on an index made anew.

        Damage shows only when its page is read, so any query may meet it. A damaged file is replaced. If the
        file can't grow or stays locked, this process goes on with an index in memory.
        """
        try:
            return work()
        except (sqlite3.DatabaseError, UnicodeDecodeError) as error:
            is_damaged = not _is_unavailable(error)
        if is_damaged:
            self._database.close()
            with suppress(OSError):
                if _is_ours(self.store / INDEX):
                    (self.store / INDEX).unlink()
            with suppress(sqlite3.DatabaseError):
                self._begin_anew(_open_file(self.store / INDEX))
                return work()
        self._begin_anew(_open_in_memory())
        return work()

    def _begin_anew(self, database: sqlite3.Connection) -> None:
        self._database.close()
        self._database = database
        self._refresh(time.time_ns(), rebuild=False)
        self._derive(*self._derived)

    def _refresh(self, now: int, *, rebuild: bool) -> None:
        with self._database as database:
            database.execute("BEGIN IMMEDIATE")  # before anything is read, since others may refresh too
            if rebuild:
                for table in ("runs", "faults", "totals", "folders", "others", "tried", "journals"):
                    database.execute(f"DELETE FROM {table}")  # noqa: S608  names of our own
            self._refresh_folders(now)
            # Only a verdict gives a row its number of `operations`.
            undecided = database.execute("SELECT path FROM runs WHERE operations IS NULL").fetchall()
            self._read(path for (path,) in undecided)
            read_journals(self.store, database)

    def _refresh_folders(self, now: int) -> None:
        """Add and drop the runs of each system's folder that has changed since the last refresh."""
        database = self._database
        indexed_mtimes = dict(database.execute("SELECT name, changed FROM folders"))
        mtimes = dict(_folder_mtimes(self.store))
        for deleted_folder in indexed_mtimes.keys() - mtimes.keys():
            self._keep_only(deleted_folder, set())
            database.execute("DELETE FROM folders WHERE name = ?", (deleted_folder,))
        for folder, mtime in mtimes.items():
            if indexed_mtimes.get(folder) == mtime:
                continue
            with os.scandir(self.store / folder) as entries:
                on_disk = {f"{folder}/{run.name}" for run in entries if _may_be_counted(run)}
            already_indexed = self._keep_only(folder, on_disk)
            self._read(sorted(on_disk - already_indexed))
            # None equals no time, so the next refresh lists the folder again.
            settled_mtime = mtime if now - mtime > MTIME_SETTLE_NS else None
            database.execute("REPLACE INTO folders VALUES (?, ?)", (folder, settled_mtime))

    def read_again(self, path: str) -> None:
        """Update the row of a run whose verdict has changed."""

        def read() -> None:
            with self._database:
                self._read([path])

        self._despite_damage(read)

    def _keep_only(self, folder: str, on_disk: set[str]) -> set[str]:
        """Drop the rows of a folder's runs that are not `on_disk` any more. Return the paths that remain."""
        # "0" is the character after "/", so this range has exactly the paths within the folder.
        rows = self._database.execute(
            "SELECT path FROM runs WHERE path >= ? AND path < ?", (f"{folder}/", f"{folder}0")
        )
        indexed = {path for (path,) in rows}
        deleted = [(path,) for path in indexed - on_disk]
        self._database.executemany("DELETE FROM runs WHERE path = ?", deleted)
        return indexed & on_disk

    def _read(self, paths: Iterable[str]) -> None:
        """Read these runs from their directories, and replace their rows."""
        for path in paths:
            directory = RunDirectory(self.store / path)
            if not is_run(directory.path) and not directory.nodes.is_dir():
                continue  # not a run directory
            row, faults = row_of(directory)
            row = {"path": path, **row}
            names = ", ".join(row)
            places = ", ".join("?" * len(row))
            self._database.execute("DELETE FROM runs WHERE path = ?", (path,))
            inserted = self._database.execute(
                f"INSERT INTO runs ({names}) VALUES ({places})",  # noqa: S608  as above
                [*map(_storable, row.values())],
            )
            fault_rows = [
                (inserted.lastrowid, fault, moment, times) for (fault, moment), times in faults.items()
            ]
            self._database.executemany("INSERT INTO faults VALUES (?, ?, ?, ?)", fault_rows)

    # Queries.

    def find(
        self, query: Query, *, limit: int = -1, offset: int = 0, oldest_first: bool = False
    ) -> list[dict[str, Any]]:
        """Return the runs that match a query, by default the newest first."""
        condition, values = query.condition()
        order = "started, path" if oldest_first else "started DESC, path DESC"
        return self.ask(
            f"SELECT * FROM {query.table} WHERE {condition} ORDER BY {order} LIMIT ? OFFSET ?",  # noqa: S608  as above
            [*values, limit, offset],
        )

    def get(self, path: str) -> dict[str, Any] | None:
        """Return the run at a path within the store, if there is one."""
        return next(iter(self.ask("SELECT * FROM runs WHERE path = ?", [path])), None)

    def ask(
        self, question: str, values: Sequence[object] | Mapping[str, object] = ()
    ) -> list[dict[str, Any]]:
        """Run an SQL query and return its rows as dictionaries."""

        def answer() -> list[dict[str, Any]]:
            rows = self._database.execute(question, values)
            names = [column[0] for column in rows.description or ()]
            return [dict(zip(names, row, strict=True)) for row in rows]

        return self._despite_damage(answer)

    def count_unstored(self) -> dict[tuple[str, str], int]:
        """Count the runs whose folders were not kept, by system and kind of fault.

        Such runs are known from the journals of searches. The entry with the fault "" is a system's total.
        """
        rows = self.ask("SELECT system, fault, sum(runs) AS runs FROM tried GROUP BY system, fault")
        return {(row["system"], row["fault"]): row["runs"] for row in rows}

    def count(self, query: Query, *by: str) -> dict[tuple[str, ...], int]:
        """Count the runs that match a query, grouped `by` columns of `runs`, or `fault` and `moment`."""
        condition, values = query.condition()
        columns = ", ".join(by)
        by_fault = bool({"fault", "moment"} & {*by})
        is_beyond_totals = query.words() or not {*by} <= {*SORT}  # `totals` has no filters and few columns
        if is_beyond_totals:
            joined = " JOIN faults ON run = id" if by_fault else ""
            counted = f"count(*) FROM {query.table}{joined} WHERE {condition}"
        else:
            counted = f"sum(runs) FROM totals WHERE runs AND fault {'<>' if by_fault else '='} ''"
        rows = self.ask(f"SELECT {columns}, {counted} GROUP BY {columns}", values)
        return {tuple(names): count for *names, count in map(dict.values, rows)}


def _storable(value: object) -> object:
    """Return a value as SQLite can hold it. A seed may have more than its 64 bits, and is then a text."""
    return str(value) if isinstance(value, int) and value.bit_length() >= 64 else value


def _is_unavailable(error: Exception) -> bool:
    return getattr(error, "sqlite_errorcode", 0) & 0xFF in UNAVAILABLE  # the higher bits give details


def _is_ours(path: Path) -> bool:
    """Return whether a file is missing, empty, or an index of any release. No other is even opened."""
    try:
        with path.open("rb") as file:
            head = file.read(SCHEMA_BYTES)
    except OSError:
        return not os.path.lexists(path)
    return not head or OUR_HEAD.match(head) is not None


def _open_file(path: Path) -> sqlite3.Connection:
    """Open the index, made anew if it is damaged or of another version. Fall back on one in memory."""
    for _ in range(2):  # the second attempt follows the deletion of an unusable file
        if not _is_ours(path):
            break
        try:
            with ExitStack() as unless_usable:
                database = unless_usable.enter_context(closing(sqlite3.connect(path, timeout=30)))
                database.execute("PRAGMA temp_store = MEMORY")  # the disk may be full
                if _make_ready(database):
                    unless_usable.pop_all()
                    return database
        except (sqlite3.DatabaseError, UnicodeDecodeError) as error:
            if _is_unavailable(error):
                break  # no place for it, such as a store that may only be read
        with suppress(OSError):
            path.unlink()
    return _open_in_memory()


def _make_ready(database: sqlite3.Connection) -> bool:
    """Give an empty database its tables, and return whether it is an index of this version."""
    if database.execute("PRAGMA user_version").fetchone()[0] == VERSION:
        _require_writable(database)
        return True
    is_empty = not database.execute("SELECT count(*) FROM sqlite_master").fetchone()[0]
    if is_empty:
        try:
            _create_tables(database)
        except sqlite3.OperationalError as error:
            if _is_unavailable(error):
                raise
            database.rollback()  # another command has just made them
    return bool(database.execute("PRAGMA user_version").fetchone()[0] == VERSION)


def _open_in_memory() -> sqlite3.Connection:
    database = sqlite3.connect(":memory:")
    _create_tables(database)
    return database


def _create_tables(database: sqlite3.Connection) -> None:
    marks = f"PRAGMA user_version = {VERSION}; PRAGMA application_id = {APPLICATION_ID};"
    database.executescript(f"BEGIN IMMEDIATE; {SCHEMA} {marks} COMMIT;")


def _require_writable(database: sqlite3.Connection) -> None:
    """Raise `sqlite3.OperationalError` if the database is read-only. Only an attempt to write shows that."""
    database.execute("BEGIN IMMEDIATE")
    database.execute(f"PRAGMA user_version = {VERSION}")
    database.rollback()


def _may_be_counted(entry: os.DirEntry[str]) -> bool:
    """Return whether an entry of a system's folder in the store may be a run that the index should list.

    A shrunk copy of a run is not listed. Nor is the link `latest`, which becomes a copy when a store is
    zipped.
    """
    return (
        entry.is_dir(follow_symlinks=False) and entry.name != "latest" and not entry.name.endswith(RUN_SUFFIX)
    )


def _folder_mtimes(store: Path) -> Iterator[tuple[str, int]]:
    """Yield the name and the modification time of each folder in the store."""
    with suppress(FileNotFoundError), os.scandir(store) as entries:  # perhaps nothing has run yet
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                yield entry.name, entry.stat().st_mtime_ns
