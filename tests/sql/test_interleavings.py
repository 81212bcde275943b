"""A trial counts only if it ran in its planned order."""

import re
import time

import pytest

from splitbrain.sql.engines import MySQL, PostgreSQL, SQLite
from splitbrain.sql.guest import visit
from splitbrain.sql.stepper import step_through
from splitbrain.sql.trials import ANOMALY_OF_SHAPE, SHAPES
from splitbrain.sql.witnesses import finding_of
from splitbrain.support.guests import Endpoint

from ..servers.own_servers import proxy, servers

DIRTY_WRITE = SHAPES[0]
REPEATED_READ = next(shape for shape, anomaly in ANOMALY_OF_SHAPE.items() if anomaly == "non-repeatable-read")


def test_a_write_that_is_overtaken_because_it_is_slow_does_not_count():
    class Stalling(SQLite):
        seconds = 0

        def execute(self, db, cursor, statement):
            time.sleep(self.seconds * statement.startswith("UPDATE"))
            return super().execute(db, cursor, statement)

    engine = Stalling()
    with visit(engine, Endpoint.parse("sqlite:")) as guest:
        assert not step_through(guest, "SERIALIZABLE", REPEATED_READ, guest.table, careful=True).deviation
        engine.seconds = 0.05 + 3 * guest.blocking.patience(careful=True)
        assert "so slow" in step_through(guest, "SERIALIZABLE", REPEATED_READ, guest.table).deviation


@pytest.mark.slow
@pytest.mark.every_push
@pytest.mark.parametrize("can_ask", [True, False])
def test_slow_writes_hide_no_anomaly(postgresql, can_ask):
    class Engine(PostgreSQL):
        blocked = PostgreSQL.blocked if can_ask else ()

    port = re.search(r":(\d+)/", postgresql.url)[1]
    with servers(None) as own:
        slow = proxy(own, int(port), lambda data: 0.2 * (b"UPDATE splitbrain" in data))
        with visit(Engine(), Endpoint.parse(postgresql.url.replace(port, str(slow)))) as guest:
            recording = step_through(guest, "READ COMMITTED", REPEATED_READ, guest.table, careful=True)
            assert bool(guest.blocking.query) == can_ask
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
def test_mariadb_tells_who_is_blocked(mariadb):
    with visit(MySQL(), Endpoint.parse(f"mariadb://test@127.0.0.1:{mariadb}/test")) as guest:
        recording = step_through(guest, "READ COMMITTED", DIRTY_WRITE, guest.table, careful=True)
        assert (bool(guest.blocking.query), recording.deviation) == (True, "")
    assert "blocks" in [line.comment for line in recording.script.lines]
