"""A trial counts only if it ran in its planned order."""

import re
import time

import pytest

from splitbrain.running.endpoints import Endpoint
from splitbrain.sql.database import open_database
from splitbrain.sql.engines import MySQL, PostgreSQL, SQLite
from splitbrain.sql.stepper import step_through
from splitbrain.sql.trials import ANOMALY_OF_SHAPE
from splitbrain.sql.witnesses import finding_of

from ..servers.own_servers import dead_port, proxy, servers

DIRTY_WRITE, REPEATED_READ, LOST_UPDATE = (
    next(shape for shape, own in ANOMALY_OF_SHAPE.items() if own == anomaly)
    for anomaly in ("G0", "non-repeatable-read", "lost-update")
)


def test_a_write_that_is_overtaken_because_it_is_slow_does_not_count():
    class Stalling(SQLite):
        seconds = 0

        def execute(self, db, cursor, statement):
            time.sleep(self.seconds * statement.startswith("UPDATE"))
            return super().execute(db, cursor, statement)

    engine = Stalling()
    with open_database(engine, Endpoint.parse("sqlite:")) as database:
        assert not step_through(
            database, "SERIALIZABLE", REPEATED_READ, database.table, careful=True
        ).deviation
        engine.seconds = 0.05 + 3 * database.blocking.patience(careful=True)
        assert "so slow" in step_through(database, "SERIALIZABLE", REPEATED_READ, database.table).deviation


def test_a_timeout_counts_only_as_the_end_of_a_deadlock():
    class Impatient(SQLite):
        seconds = 0

        def execute(self, db, cursor, statement):
            if self.seconds and statement.startswith("UPDATE"):
                time.sleep(self.seconds)
                raise TimeoutError("lock timeout")
            return super().execute(db, cursor, statement)

    engine = Impatient()
    with open_database(engine, Endpoint.parse("sqlite:")) as database:
        engine.seconds = 0.3 + 4 * database.blocking.patience(careful=False)
        assert not step_through(database, "SERIALIZABLE", LOST_UPDATE, database.table).deviation
        assert "timed out" in step_through(database, "SERIALIZABLE", REPEATED_READ, database.table).deviation


@pytest.mark.slow
@pytest.mark.every_push
@pytest.mark.parametrize("can_ask", [True, False])
def test_slow_writes_hide_no_anomaly(postgresql, can_ask):
    class Engine(PostgreSQL):
        blocked = PostgreSQL.blocked if can_ask else ()

    port = re.search(r":(\d+)/", postgresql.url)[1]
    with servers(None) as own:
        slow = proxy(own, int(port), lambda data: 0.2 * (b"UPDATE splitbrain" in data))
        with open_database(Engine(), Endpoint.parse(postgresql.url.replace(port, str(slow)))) as database:
            recording = step_through(database, "READ COMMITTED", REPEATED_READ, database.table, careful=True)
            assert bool(database.blocking.query) == can_ask
    assert (recording.deviation, finding_of(recording).anomaly) == ("", "non-repeatable-read")


@pytest.mark.slow
@pytest.mark.needs("pgbouncer")
@pytest.mark.parametrize(
    ("size", "untried"), [(1, {"G0", "phantom", "lost-write"}), (2, {"OTV", "read-only"})], ids=["one", "two"]
)
def test_a_small_pool_withholds_the_pass(splitbrain, postgresql, size, untried):
    ended = splitbrain("sql", postgresql.pooled(size), "--level", "serializable", "--json")
    [column] = ended.json["sql"]["levels"]
    assert (ended.code, "serializable" in column["held"]) == (2, False)
    assert {name for name, cell in column["anomalies"].items() if not cell["tried"]} >= untried
    assert column["anomalies"]["lost-update"]["tried"] == (size > 1)


@pytest.mark.nightly
def test_mariadb_is_found_in_a_list_of_hosts_and_tells_who_is_blocked(mariadb):
    url = "mariadb://test@127.0.0.1:{},127.0.0.1:{}/test?connect_timeout=5"
    with dead_port() as dead, open_database(MySQL(), Endpoint.parse(url.format(dead, mariadb))) as database:
        recording = step_through(database, "READ COMMITTED", DIRTY_WRITE, database.table, careful=True)
        assert (bool(database.blocking.query), recording.deviation) == (True, "")
    assert "blocks" in [line.comment for line in recording.script.lines]
