"""Keeps our tables out of the way of the owner's `pg_dump`.

A dump fails if it may not read a table, and if a table that it has listed is gone when it locks it. So
everyone may read our tables, and they are dropped all at once, when no dump is connected. A dump on a
standby, or by another program, can't be seen. That holds for every server, so only the manual says it.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from ....errors import UndecidedError
from ...hazards import Absent, Present, answer_to, present_if

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...hazards import Ask, Inspection

GRANT = "GRANT SELECT ON {table} TO PUBLIC"
"""Lets any account's `pg_dump` read our table, whose rows hold only small numbers.

It must run in the transaction that creates the table.
"""
WAIT_SECONDS, POLL_SECONDS = 15.0, 0.02
"""For how long to wait for a running `pg_dump` to lock our tables, and how often to look.

A dump that has not locked them by then began before they existed, or leaves them out.
"""
DUMPS = "pg_stat_activity WHERE application_name = 'pg_dump' AND datname = current_database()"
"""Selects the sessions of `pg_dump` in this database. Any account can see the two columns that it tests."""
HAS_BEGUN = "splitbrain waits for the dump with the process ID "
FAIL_BESIDE_A_DUMP = f"SELECT ('{HAS_BEGUN}' || pid)::int FROM {DUMPS}"
"""A query that fails if a `pg_dump` is running, and so undoes the statement that was sent before it."""
NOT_READABLE = (
    "Not every role may use the schema of our tables, or read them, so a pg_dump by such a role fails while "
    "they exist."
)


def inspect(ask: Ask, inspection: Inspection) -> None:
    """Add a warning to `inspection` for each way in which our tables could still make a `pg_dump` fail."""
    query = "SELECT has_schema_privilege('public', current_schema(), 'USAGE')"
    if answer_to(lambda: present_if(not ask(query)[0][0], NOT_READABLE)) != Absent():
        inspection.warnings.append(NOT_READABLE)
    if answer_to(lambda: present_if(_count(ask, DUMPS), "")) not in (Absent(), Present("")):
        inspection.warnings.append("A dump may fail if it is under way when we drop our tables.")


def drop(ask: Ask, run: Callable[[str], object], tables: Sequence[str]) -> None:
    """Drop some tables between dumps. `run` sends its statements in one transaction.

    Raises:
        UndecidedError: a long dump has them locked. To queue for the lock would fail a parallel dump.
    """
    statement = f"DROP TABLE IF EXISTS {', '.join(tables)}"
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        dumping = answer_to(lambda: present_if(_count(ask, DUMPS), ""))
        if isinstance(dumping, Absent):
            try:
                run(f"{statement}; {FAIL_BESIDE_A_DUMP}")
            except Exception as error:
                if HAS_BEGUN not in str(error):
                    raise
            else:
                return
        elif not isinstance(dumping, Present):
            break
        time.sleep(POLL_SECONDS)
    locks = f"pg_locks WHERE {on_tables(tables)} AND pid IN (SELECT pid FROM {DUMPS})"
    if isinstance(answer_to(lambda: present_if(_count(ask, locks), "")), Present):
        raise UndecidedError("A pg_dump has our tables locked, so they can be dropped only after it.")
    run(statement)


def on_tables(tables: Sequence[str]) -> str:
    """Return the condition for the rows of `pg_locks` that are about some of our tables."""
    relations = ", ".join(f"to_regclass('{table}')" for table in tables)
    database = "(SELECT oid FROM pg_database WHERE datname = current_database())"
    return f"database = {database} AND relation IN ({relations})"


def _count(ask: Ask, rows: str) -> int:
    return int(ask(f"SELECT count(*) FROM {rows}")[0][0])
