"""Tells whether a MySQL or MariaDB server is a replica, also through an account that has no special right.

A replica takes writes unless its owner has set `read_only`, and one write can stop its replication. Its
status needs a right, and MySQL 8 shows an ordinary account no replication thread. But any account may wait
for a position of the source's log, and may profile its own statements. That wait has a stage which only a
server with a source enters, even while its replication is stopped. A profile without the stage is our proof.

`run` asks before each transaction, and `sql` once a second.

- After a promotion, we write to the new primary once its source is removed, with `RESET REPLICA ALL`. It is
  also enough to stop replication and switch `read_only` off, if we have seen it on. On MySQL, that second way
  needs an account with `REPLICATION CLIENT`.
- If we can't tell, name the primary first, and add `--accept maybe-replica`. We then make our tables there,
  and write to no other server whose role is unknown.
- `--accept replica` lets us write to any server without `read_only`, and may stop its replication.
"""

from __future__ import annotations

import re
import secrets
from functools import partial
from typing import TYPE_CHECKING, Any

from ..hazards import EMPTY, Absent, Present, Unknown, answer_to

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..hazards import Answer, Ask

WHAT = "whether it is a replica, whose replication a write can stop"
READ_ONLY = Present("it has read_only=ON, as a replica whose replication a write can stop")
REPLICATES = Present("it replicates another server, and a write can stop that")
MAY_HAVE_NAMED_SOURCE = Unknown("it has been one, and this account may not list its sources")

SOURCES = ("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS", "SHOW SLAVE STATUS")
"""MariaDB's statement, MySQL's, and that of older MySQL. Each needs a right to monitor replication."""
WAITS = ("MASTER_POS_WAIT", "SOURCE_POS_WAIT")
"""The function's old name, and MySQL's new one. It returns at once for a log whose name has no number."""
WAITING_STAGE = re.compile(r"waiting for the (replica|slave)", re.IGNORECASE)
SYNTAX_ERROR, NO_RIGHT, SEVERAL_CHANNELS = 1064, 1227, 3079


def server_id(ask: Ask) -> int:
    """Return the number that tells a server from its source and its replicas."""
    return int(ask("SELECT @@GLOBAL.server_id")[0][0])


def is_read_only(ask: Ask) -> bool:
    """Return whether `read_only` is on. The server takes an administrator's writes all the same."""
    return _is_on(ask("SELECT @@GLOBAL.read_only")[0][0])


class Replicas:
    """Asks servers for their role, again and again. What each was before tells a promotion from a pause."""

    def __init__(self) -> None:
        self._refused: set[str] = set()
        self._were_read_only: set[int] = set()
        self._had_source: set[int] = set()
        self._had_named_source: set[int] = set()

    def answer(self, ask: Ask) -> Answer:
        """Return whether the server of a connection is a replica now. The connection keeps its profiling."""
        return answer_to(partial(self._ask_role, ask))

    def _ask_role(self, ask: Ask) -> Answer:
        server, read_only, version = ask("SELECT @@GLOBAL.server_id, @@GLOBAL.read_only, VERSION()")[0]
        if _is_on(read_only):
            self._were_read_only.add(server)
            return READ_ONLY
        sources = self._sources(ask)
        threads = [_is_on(value) for _, value in ask("SHOW GLOBAL STATUS LIKE 'Slave%running'")]
        is_mariadb = "MariaDB" in version
        if is_mariadb and not threads:  # MySQL 8 has none
            return Unknown(EMPTY)
        if server in self._were_read_only and _is_stopped(threads, sources):
            return Absent()  # it was promoted, and its source was not removed
        answer = REPLICATES if sources else answer_to(*(partial(_ask_profile, ask, each) for each in WAITS))
        if isinstance(answer, Present):
            self._had_source.add(server)
        elif any(threads):
            self._had_named_source.add(server)
            return REPLICATES
        elif is_mariadb and sources is None and self._may_have_named_source(ask, server):
            return MAY_HAVE_NAMED_SOURCE
        return answer

    def _sources(self, ask: Ask) -> Sequence[Sequence[Any]] | None:
        """Return the status of each source, or None if this account may not look."""
        for statement in (each for each in SOURCES if each not in self._refused):
            try:
                return ask(statement)
            except Exception as error:  # noqa: BLE001  of the driver, or of `splitbrain sql`
                if _has_code(error, SYNTAX_ERROR, NO_RIGHT):
                    self._refused.add(statement)  # or each transaction would add to the owner's audit log
        return None

    def _may_have_named_source(self, ask: Ask, server: int) -> bool:
        """Return whether MariaDB may have a stopped source with a name, which no profile shows."""
        if server in self._had_named_source:
            return True
        if server in self._had_source or server in self._were_read_only:
            return False
        applied, logged = ask("SELECT @@GLOBAL.gtid_slave_pos, @@GLOBAL.gtid_binlog_pos")[0]
        return bool(applied) and f"-{server}-" not in logged  # a primary has written last itself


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


def _is_stopped(threads: Sequence[bool], sources: Sequence[Sequence[Any]] | None) -> bool:
    """Return whether the server has shown that no replication thread runs."""
    if threads:
        return not any(threads)
    return bool(sources) and not any(value in ("Yes", "Connecting") for row in sources or () for value in row)


def _is_on(value: object) -> bool:
    if value is None:
        raise LookupError
    return str(value) not in ("0", "OFF")


def _has_code(error: Exception, *codes: int) -> bool:
    return str(error).startswith(tuple(f"({code}," for code in codes))
