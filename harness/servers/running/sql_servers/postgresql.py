"""How we connect to PostgreSQL, and what we look for there before we create a table."""

from __future__ import annotations

import math
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import quote, urlencode

from ...hazards import (
    CHANGE_FEED,
    CONNECTIONS,
    EMPTY,
    EVENT_TRIGGER,
    PUBLICATION,
    Absent,
    Present,
    Unknown,
    answer_to,
)
from . import postgresql_dumps

if TYPE_CHECKING:
    from ...endpoints import Endpoint
    from ...hazards import Answer, Ask, Inspection


class _Search(NamedTuple):
    """A query of a PostgreSQL catalogue for objects, such as publications, that make the test risky.

    `harm` says what the first object that is found would cause.
    """

    hazard: str
    what: str
    catalogue: str
    names: str
    harm: str


OF_ALL_TABLES = _Search(
    PUBLICATION,
    "whether a publication would include our tables",
    "pg_publication",
    "SELECT pubname FROM pg_publication WHERE puballtables",
    "the publication {} would include our tables, which stops each of its subscribers",
)
OF_OUR_SCHEMA = OF_ALL_TABLES._replace(
    catalogue="pg_publication_namespace",
    names="""SELECT pubname FROM pg_publication p
        JOIN pg_publication_namespace ON pnpubid = p.oid JOIN pg_namespace n ON n.oid = pnnspid
        WHERE nspname = current_schema()""",
)
DECODING_SLOTS = _Search(
    CHANGE_FEED,
    "whether a replication slot would decode our writes",
    "pg_replication_slots",
    """SELECT slot_name FROM pg_replication_slots
        WHERE database = current_database() AND plugin NOT IN ('pgoutput', 'pglogical_output')""",
    "the replication slot {} would pass our writes on to its consumer",
)
"""Finds the replication slots that would decode our writes.

The two plugins that the query excludes send only published tables. Others, such as wal2json, send all.
"""
EVENT_TRIGGERS = _Search(
    EVENT_TRIGGER,
    "whether an event trigger would run for our tables",
    "pg_event_trigger",
    """SELECT evtname FROM pg_event_trigger
        WHERE evtenabled IN ('O', 'A') AND evtevent IN ('ddl_command_start', 'ddl_command_end', 'sql_drop')
        AND (evttags IS NULL OR evttags && ARRAY['CREATE TABLE', 'CREATE INDEX', 'DROP TABLE', 'GRANT'])""",
    "the event trigger {} would run for our tables, and may publish or copy them",
)

OF_SERVER = """
    SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0)"""
OF_DATABASE = "SELECT datconnlimit FROM pg_database WHERE datname = current_database()"
OF_ROLE = "SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user"
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE datname IS NOT NULL AND usename IS NOT NULL"
BACKENDS = "SELECT sum(numbackends) FROM pg_stat_database WHERE datname IS NOT NULL"
"""A second way to count connections, for an account from which `pg_stat_activity` is hidden."""


def connect(
    psycopg: Any, endpoint: Endpoint, timeout: float, usual_port: int | None = None, kind: Any = None
) -> Any:
    """Connect in autocommit mode. libpq reads the URL, so its options and lists of hosts all work.

    `kind` is a subclass of psycopg's `Connection`.
    """
    query = urlencode(endpoint.options, quote_via=quote)
    given = psycopg.conninfo.conninfo_to_dict(
        f"postgresql://{endpoint.address}/{quote(endpoint.database, '')}?{query}"
    )
    usual = {
        "user": endpoint.user,
        "password": endpoint.password,
        "port": None if "service" in given else usual_port,
        "connect_timeout": math.ceil(timeout),
        "fallback_application_name": "splitbrain",
    }
    options = {name: value for name, value in usual.items() if value} | given
    # A pooler may give each transaction another session, which lacks our prepared statements.
    return (kind or psycopg).connect(**options, autocommit=True, prepare_threshold=None)


def inspect(ask: Ask, inspection: Inspection) -> bool:
    """Check how the test could harm this server. Return whether our tables must be unlogged to avoid that.

    By default any account may run all these queries, so each of them has to be answered.
    """
    avoided: dict[str, str] = {}
    for search in (OF_ALL_TABLES, OF_OUR_SCHEMA, DECODING_SLOTS, EVENT_TRIGGERS):

        def question(search: _Search = search) -> Answer:
            answer = _search(ask, search)
            if (
                isinstance(answer, Present)
                and search is not EVENT_TRIGGERS
                and not inspection.tests_durability
            ):
                avoided[search.hazard] = answer.harm
                return Absent()
            return answer

        inspection.rule_out(search.hazard, search.what, question)
    inspect_limits(ask, inspection)
    postgresql_dumps.inspect(ask, inspection)
    if avoided:
        inspection.remarks.append(
            "The test's tables are unlogged, so durability is not tested. Otherwise "
            f"{' and '.join(avoided.values())}."
        )
    return bool(avoided)


def _search(ask: Ask, search: _Search) -> Answer:
    if not int(ask(f"SELECT count(to_regclass('pg_catalog.{search.catalogue}'))")[0][0]):
        return Absent()  # this version or engine has no such thing
    count, first = ask(f"SELECT count(*), min(name::text) FROM ({search.names}) AS found (name)")[0]
    return Present(search.harm.format(first)) if int(count) else Absent()


def inspect_limits(ask: Ask, inspection: Inspection) -> None:
    """Check the connection limits of the server, database and role, which even a reader could use up."""

    def lack(limit: str, most: str, counts: list[str], *, if_shared: bool = False) -> Answer:
        allowed = int(ask(most)[0][0])
        if allowed < 0:
            return Absent()

        def by(count: str) -> Answer:
            connected = int(ask(count)[0][0])
            if not connected:  # not even we are counted
                return Unknown(EMPTY)
            if if_shared and connected == 1:
                return Absent()
            return inspection.lack_of_connections(allowed - connected + 1, limit)

        return answer_to(*(partial(by, count) for count in counts))

    here = [f"{count} AND datname = current_database()" for count in (BACKENDS, SESSIONS)]
    ours = [f"{SESSIONS} AND usename = session_user"]
    for question in (
        partial(lack, "max_connections", OF_SERVER, [BACKENDS, SESSIONS]),
        partial(lack, "the connection limit of the database", OF_DATABASE, here),
        partial(lack, "the connection limit of the role", OF_ROLE, ours, if_shared=True),
    ):
        inspection.rule_out(CONNECTIONS, "how many connections are free", question)
