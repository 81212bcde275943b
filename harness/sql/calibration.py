"""Measures a database before the test: how slow statements are, and how many transactions can be open."""

from __future__ import annotations

import time
from concurrent.futures import wait
from contextlib import suppress
from statistics import median
from typing import TYPE_CHECKING

from .blocking import SLOW_SECONDS
from .connection import StatementError
from .statements import FINAL_READS, SAMPLES, probe
from .trials import MAX_TRANSACTIONS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .database import Database, Side

ROUNDS = 3
BLOCK_SECONDS = 0.5
"""The extra seconds that the server gets to report a statement that is certainly blocked."""


def calibrate(database: Database) -> None:
    """Measure the database's speed and its limit on open transactions, and store both in `database`.

    They go into `database.blocking` and `database.most_open`.
    """
    level = database.weakest_writing
    database.blocking.usual = _slowest_statement(database, level)
    if not database.engine.in_a_file:  # a file has no pool, so there any wait is the engine's own
        sides = [
            (database.primary, level),
            *([(database.replica, database.levels[level])] if database.replica else []),
        ]
        database.most_open, side = min(
            ((_most_open(database, *each), each[0]) for each in sides), key=lambda x: x[0]
        )
        if database.most_open < MAX_TRANSACTIONS:
            database.remarks.append(
                f"{side.endpoint} lets only {database.most_open} of our transactions be open at a time, as "
                f"a small pool of connections does. The test needs {MAX_TRANSACTIONS}."
            )
            return
    database.blocking.query = _query_for_blocked(database, level)


def _slowest_statement(database: Database, level: str) -> float:
    """Return the usual seconds of the slowest kind of statement. The commit of a write is one kind."""
    session = database.primary.sessions[0]
    table = database.table
    samples = [each.sql(table, database.upsert) for kind, each in SAMPLES.items() if kind in database.kinds]
    rounds: list[list[float]] = []
    for _ in range(ROUNDS):
        database.reset(table)
        rounds.append([])
        for each in (*database.primary.begin(level), *samples, "COMMIT"):
            began = time.monotonic()
            with suppress(StatementError):  # a level may refuse what the strongest took
                session.run(each)
            rounds[-1].append(time.monotonic() - began)
        session.roll_back(probe(table))
    database.reset(table)
    return float(max(map(median, zip(*rounds, strict=True))))


def _most_open(database: Database, side: Side, level: str) -> int:
    """Open a transaction that only reads on one connection after the other, and count those that answer."""
    opening = [*side.begin(level), FINAL_READS[0].sql(database.table)]
    opened = 0
    seconds = SLOW_SECONDS + len(opening) * database.blocking.patience(careful=True)
    for session in side.sessions:
        answers = [session.send(each) for each in opening]
        if wait(answers, seconds).not_done or any(each.exception() for each in answers):
            break
        opened += 1
    for session in side.sessions[: opened + 1]:
        session.roll_back(probe(database.table))
    return opened


def _query_for_blocked(database: Database, level: str) -> str:
    """Make one update wait for another, and return the first engine query that detects this, or ""."""
    blocking = database.blocking
    table = database.table
    (holder, waiter, third) = database.primary.sessions
    queries = [each for each in database.engine.blocked if blocking.count(each, table) == 0]
    if not queries:
        return ""
    update = SAMPLES["update"].sql(table)
    begin = database.primary.begin(level)

    def first_that_tells(candidates: Sequence[str]) -> str:
        deadline = time.monotonic() + BLOCK_SECONDS + blocking.patience(careful=True)
        while not answer.done() and time.monotonic() < deadline:
            if found := next((each for each in candidates if blocking.count(each, table) == 1), ""):
                return found
            wait([answer], blocking.patience(careful=False))
        return ""

    try:
        with suppress(StatementError):
            # The third is open because a pool may have no connection left for the question then.
            for session, statements in (
                (third, [*begin, probe(table)]),
                (holder, [*begin, update]),
                (waiter, begin),
            ):
                for each in statements:
                    session.run(each)
            answer = waiter.send(update)
            return first_that_tells(queries)
        return ""
    finally:
        for session in (third, holder, waiter):
            session.roll_back(probe(table))
