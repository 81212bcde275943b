"""Drops the tables and removes the scratch database files that a killed `splitbrain sql` left behind."""

from __future__ import annotations

import re
import shutil
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ..errors import UndecidedError, UsageError
from ..plugins import registry
from ..servers.endpoints import Endpoint
from ..servers.hazards import Inspection
from ..servers.running.leftovers import by_data_name, some_of, triage
from ..servers.running.names import data_name_of
from ..servers.running.undo import undo_records
from .connection import Connection, StatementError
from .database import Side
from .files import file_of, is_stand_in, is_temporary

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..servers.running.undo import UndoRecord
    from .engines import Engine

_SCRATCH_TABLE = re.compile(r"splitbrain_[0-9a-f]{12}(_\d+)?", re.IGNORECASE)


class Cleaned(NamedTuple):
    """What was `dropped` and is gone, and sentences on what was `kept`."""

    dropped: list[str]
    kept: list[str]


def remove_leftovers(
    engine: Engine, endpoint: Endpoint, *, named: Collection[str] = (), accepted: Collection[str] = ()
) -> Cleaned:
    """Drop the tables of each run that is dead, if they are provably ours or `named`.

    Raises:
        UsageError: the endpoint can't be reached, or refuses.
        UndecidedError: a table is still there.
    """
    with ExitStack() as stack:
        dead = dict[str, "UndoRecord"]()
        live = list[str]()
        for record in undo_records():
            if not record.claim():
                live.append(record.data_name)
                continue
            stack.callback(record.release)
            if record.engine:
                dead[record.data_name] = record
        place = _Place(engine, endpoint, accepted, stack)
        names = place.names()
        recorded = by_data_name(names).keys() & dead.keys()
        others = [name for name in names if data_name_of(name) not in recorded]
        removable, kept = triage(others, place.pulse, named=named, live=live)
        dropped = place.remove({*recorded, *removable})
        for data_name in recorded:
            dead[data_name].has_data = False
        if rest := [name for name in place.names() if data_name_of(name) in (*recorded, *removable)]:
            kept.append(f"Left alone, because `splitbrain sql` makes no such table: {some_of(rest)}.")
        return Cleaned(dropped, kept)


def drop_tables_of(record: UndoRecord) -> list[str]:
    """Drop the tables that the run in `record` left behind, and return their names.

    It raises the same errors as `remove_leftovers`.
    """
    engine = registry.find("engines", record.engine).make()
    endpoint = Endpoint.parse(record.endpoints[0])
    if engine.in_a_file and not Path(endpoint.address + endpoint.path).parent.is_dir():
        return []
    with ExitStack() as stack:
        place = _Place(engine, endpoint, record.settings.get("accept", ()), stack)
        return place.remove([record.data_name])


class _Place:
    """Where leftovers are looked for: a database, and the folder of its file if it has one."""

    def __init__(
        self, engine: Engine, endpoint: Endpoint, accepted: Collection[str], stack: ExitStack
    ) -> None:
        self._engine = engine
        self._endpoint = endpoint
        self._accepted = accepted
        self._stack = stack
        self._admin: Connection | None = None
        self._folder: Path | None = None
        self._exists = not is_temporary(engine, endpoint)
        if engine.in_a_file and self._exists:
            file = file_of(endpoint)
            self._endpoint = replace(endpoint, path=str(file))
            self._folder = file.parent
            self._exists = file.exists()

    def names(self) -> list[str]:
        return [*self._stand_ins(), *self._tables()]

    def pulse(self, data_name: str) -> object:
        """Return a snapshot of a run's tables or scratch files, which keeps changing while the run is alive.

        Return None if it has none, or if the tables lack our columns.
        """
        try:
            if folder := self._stand_ins().get(data_name):
                return sorted((file.name, file.stat().st_mtime_ns) for file in folder.iterdir())
            tables = self._scratch_tables([data_name])
            rows = [(name, self._connection().rows(f"SELECT id, k, v FROM {name}")) for name in tables]
        except (StatementError, FileNotFoundError):
            return None
        return [(name, sorted(map(str, own))) for name, own in rows] or None

    def remove(self, data_names: Collection[str]) -> list[str]:
        """Remove what some runs have left, check that it is gone, and return its names."""
        folders = {
            data_name: folder for data_name, folder in self._stand_ins().items() if data_name in data_names
        }
        for folder in folders.values():
            shutil.rmtree(folder)
        others = set(data_names).difference(folders)
        tables = self._scratch_tables(others) if others else []
        if not tables:
            return sorted(folders)
        inspection = Inspection(self._endpoint, connections=1, accepted=self._accepted)
        self._engine.inspect_role(self._connection().rows, inspection)
        inspection.conclude()
        try:
            self._engine.drop(self._connection().rows, self._connection().run_or_cancel, tables)
        except StatementError as error:
            raise UsageError(f"Can't remove {some_of(tables)} from {self._endpoint}: {error}.") from None
        if left := self._scratch_tables(others):
            raise UndecidedError(f"{self._endpoint} still has {some_of(left)}.")
        return sorted([*folders, *tables])

    def _connection(self) -> Connection:
        """Return the connection, opening it on first use, because it locks the owner out of a DuckDB file."""
        self._admin = self._admin or Side(self._engine, self._endpoint, self._stack).admin
        return self._admin

    def _stand_ins(self) -> dict[str, Path]:
        found = self._folder.glob("splitbrain_*") if self._folder else ()
        return {
            each.name: each for each in found if data_name_of(each.name) == each.name and is_stand_in(each)
        }

    def _tables(self) -> list[str]:
        try:
            return [row[0] for row in self._connection().rows(self._engine.tables)] if self._exists else []
        except StatementError as error:
            raise UsageError(f"Can't list the tables of {self._endpoint}: {error}.") from None

    def _scratch_tables(self, data_names: Collection[str]) -> list[str]:
        names = {name for name in self._tables() if _SCRATCH_TABLE.fullmatch(name)}
        return sorted(name for name in names if data_name_of(name) in data_names)
