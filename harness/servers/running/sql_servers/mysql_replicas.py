"""Tells whether a MySQL or MariaDB server is a replica: one with a source, be it running, stopped or reset.

A replica takes writes unless its owner has set `read_only`, and one write can stop its replication. The list
of its sources needs a right: `REPLICATION CLIENT` on MySQL, and `SLAVE MONITOR` on MariaDB.

Any account may wait for a position of the source's log, and may profile its own statements. That wait has a
stage which only a server with a source enters. But a profile without the stage proves nothing, since
`Relay_log_info::wait_for_pos` returns before it unless the relay log is initialised. `RESET REPLICA` undoes
that and keeps the source (`reset_slave`, in MySQL's rpl_replica.cc and in MariaDB's sql_repl.cc).

- MySQL stays in that state through a restart, and then looks like a new server. So without the list, its role
  is unknown.
- MariaDB deletes the source's files, and so forgets it at a restart. Without the list, we take it for a
  primary if it has never applied a source's transaction, and has run no `CHANGE MASTER` or `RESET` since it
  started. That misses only a stopped source with a name, set before a restart, that has never sent anything.

`run` asks before each transaction, and `sql` once a second.

- After a promotion, we write to the new primary once the list shows that its source is removed, as
  `RESET REPLICA ALL` does.
- If we can't tell, name the primary first, and add `--accept maybe-replica`. We then make our tables there,
  and write to no other server whose role is unknown.
- `--accept replica` lets us write to any server without `read_only`, and may stop its replication.
"""

from __future__ import annotations

import re
import secrets
from functools import partial
from typing import TYPE_CHECKING, Any

from ...hazards import EMPTY, Absent, Present, Unknown, answer_to

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...hazards import Answer, Ask

WHAT = "whether it is a replica, whose replication a write can stop"
READ_ONLY = Present("it has read_only=ON, as a replica whose replication a write can stop")
REPLICATES = Present("it replicates another server, and a write can stop that")
MYSQL_HIDES_SOURCES = Unknown("to list its sources, this account needs the right REPLICATION CLIENT")
MARIADB_HIDES_SOURCES = Unknown("to list its sources, this account needs the right SLAVE MONITOR")

SOURCES = ("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS", "SHOW SLAVE STATUS")
"""The statements that list a replica's sources in MariaDB, in MySQL and in older MySQL.

Each needs the right to monitor replication.
"""
WAITS = ("MASTER_POS_WAIT", "SOURCE_POS_WAIT")
"""The old name of the function that waits for a replica's position, and MySQL's new name.

It returns at once for a log whose name has no number.
"""
WAITING_STAGE = re.compile(r"waiting for the (replica|slave)", re.IGNORECASE)
SYNTAX_ERROR, NO_RIGHT, SEVERAL_CHANNELS = 1064, 1227, 3079


def server_id(ask: Ask) -> int:
    """Return the number that tells a server from its source and its replicas."""
    return int(ask("SELECT @@GLOBAL.server_id")[0][0])


def is_read_only(ask: Ask) -> bool:
    """Return whether `read_only` is on. The server takes an administrator's writes all the same."""
    return _is_on(ask("SELECT @@GLOBAL.read_only")[0][0])


class Replicas:
    """Asks MySQL or MariaDB servers whether they are replicas, and remembers which queries they refuse."""

    def __init__(self) -> None:
        self._refused: set[str] = set()

    def answer(self, ask: Ask) -> Answer:
        """Return whether the connection's server is a replica now. This may leave profiling switched on."""
        return answer_to(partial(self._ask_role, ask))

    def _ask_role(self, ask: Ask) -> Answer:
        read_only, version = ask("SELECT @@GLOBAL.read_only, VERSION()")[0]
        if _is_on(read_only):
            return READ_ONLY
        sources = self._sources(ask)
        threads = [_is_on(value) for _, value in ask("SHOW GLOBAL STATUS LIKE 'Slave%running'")]
        if sources or any(threads):
            return REPLICATES
        is_mariadb = "MariaDB" in version
        if is_mariadb and not threads:  # MySQL 8 has none
            return Unknown(EMPTY)
        # An empty list is checked too, since a proxy may have answered in the server's place.
        answer = answer_to(*(partial(_ask_profile, ask, each) for each in WAITS))
        if sources is not None or not isinstance(answer, Absent):
            return answer
        if not is_mariadb:
            return MYSQL_HIDES_SOURCES
        return MARIADB_HIDES_SOURCES if _may_have_hidden_source(ask) else answer

    def _sources(self, ask: Ask) -> Sequence[Sequence[Any]] | None:
        """Return the status row of each replication source, or None if this account may not list them."""
        for statement in (each for each in SOURCES if each not in self._refused):
            try:
                return ask(statement)
            except Exception as error:  # noqa: BLE001  of the driver, or of `splitbrain sql`
                if _has_code(error, SYNTAX_ERROR, NO_RIGHT):
                    self._refused.add(statement)  # or each transaction would add to the owner's audit log
        return None


def _may_have_hidden_source(ask: Ask) -> bool:
    """Return whether MariaDB may have a source that no profile shows: one that was reset, or has a name."""
    counts = ask("SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_change_master', 'Com_reset')")
    return _is_on(counts[0][1]) or _is_on(counts[1][1]) or ask("SELECT @@GLOBAL.gtid_slave_pos")[0][0] != ""


def _ask_profile(ask: Ask, function: str) -> Answer:
    def profiled_wait() -> list[int]:
        """Return the number of the wait's profile. A driver or proxy may send statements in between."""
        log = f"splitbrain_{secrets.token_hex(4)}"
        ask(f"SELECT {function}('{log}', 0, 1)")
        return [int(number) for number, _, text in ask("SHOW PROFILES") if log in text]

    try:
        if not (numbers := profiled_wait()):
            ask("SET SESSION profiling = 1, profiling_history_size = 5")
            numbers = profiled_wait()
    except Exception as error:
        if _has_code(error, SEVERAL_CHANNELS):
            return REPLICATES
        raise
    stages = [stage.lower() for stage, *_ in ask(f"SHOW PROFILE FOR QUERY {numbers[0]}")]
    if any(map(WAITING_STAGE.match, stages)):
        return REPLICATES
    return Absent() if "executing" in stages else Unknown(EMPTY)


def _is_on(value: object) -> bool:
    if value is None:
        raise LookupError
    return str(value) not in ("0", "OFF")


def _has_code(error: Exception, *codes: int) -> bool:
    return str(error).startswith(tuple(f"({code}," for code in codes))
