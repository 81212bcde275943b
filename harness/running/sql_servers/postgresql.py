"""How we connect to PostgreSQL, and what we look for there before we create a table."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from ..hazards import CHANGE_FEED, CONNECTIONS, EVENT_TRIGGER, PUBLICATION

if TYPE_CHECKING:
    from ..endpoints import Endpoint
    from ..hazards import Ask, Inspection

OF_ALL_TABLES = "SELECT pubname FROM pg_publication WHERE puballtables"
OF_OUR_SCHEMA = """
    SELECT pubname FROM pg_publication p
    JOIN pg_publication_namespace ON pnpubid = p.oid JOIN pg_namespace n ON n.oid = pnnspid
    WHERE nspname = current_schema()"""
DECODING_SLOTS = """
    SELECT slot_name FROM pg_replication_slots
    WHERE database = current_database() AND plugin NOT IN ('pgoutput', 'pglogical_output')"""
"""Those two plugins send only the tables that were published. Others, such as wal2json, send all."""
EVENT_TRIGGERS = """
    SELECT evtname FROM pg_event_trigger
    WHERE evtenabled IN ('O', 'A') AND evtevent IN ('ddl_command_start', 'ddl_command_end', 'sql_drop')
    AND (evttags IS NULL OR evttags && ARRAY['CREATE TABLE', 'CREATE INDEX', 'DROP TABLE'])"""
FREE_CONNECTIONS = """
    WITH others AS (
        SELECT * FROM pg_stat_activity
        WHERE datname IS NOT NULL AND usename IS NOT NULL AND pid <> pg_backend_pid()
    )
    SELECT 'max_connections', current_setting('max_connections')::int - (SELECT count(*) FROM others)
        - current_setting('superuser_reserved_connections')::int
        - coalesce(current_setting('reserved_connections', true)::int, 0)
    UNION ALL SELECT 'the connection limit of the database', datconnlimit - count(pid)
        FROM pg_database LEFT JOIN others USING (datname)
        WHERE datname = current_database() AND datconnlimit >= 0 GROUP BY datconnlimit
    UNION ALL SELECT 'the connection limit of the role', rolconnlimit - count(*)
        FROM pg_roles JOIN others ON usename = rolname
        WHERE rolname = session_user AND rolconnlimit >= 0 GROUP BY rolconnlimit"""
"""A role's limit counts only if others use that role."""


def connect(psycopg: Any, endpoint: Endpoint, timeout: float, usual_port: int | None = None) -> Any:
    """Connect in autocommit mode. libpq reads the URL, so its options and lists of hosts all work."""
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
    return psycopg.connect(**options, autocommit=True, prepare_threshold=None)


def inspect(ask: Ask, inspection: Inspection) -> bool:
    """Look for hazards, and return whether our tables have to be unlogged to stay out of the way."""
    feeds: dict[str, str] = {}
    with inspection.looking_for(PUBLICATION, "whether a publication would include our tables"):
        for catalogue, query in (
            ("pg_publication", OF_ALL_TABLES),
            ("pg_publication_namespace", OF_OUR_SCHEMA),
        ):
            for name in _names(ask, catalogue, query):
                feeds[PUBLICATION] = (
                    f"the publication {name} would include our tables, which stops each of its subscribers"
                )
    with inspection.looking_for(CHANGE_FEED, "whether a replication slot would decode our writes"):
        for name in _names(ask, "pg_replication_slots", DECODING_SLOTS):
            feeds[CHANGE_FEED] = f"the replication slot {name} would pass our writes on to its consumer"
    with inspection.looking_for(EVENT_TRIGGER, "whether an event trigger would run for our tables"):
        if names := _names(ask, "pg_event_trigger", EVENT_TRIGGERS):
            inspection.found(
                EVENT_TRIGGER,
                f"the event trigger {names[0]} would run for our tables, and may publish or copy them",
            )
    with inspection.looking_for(CONNECTIONS, "how many connections are free"):
        for limit, free in ask(FREE_CONNECTIONS):
            inspection.check_connections(int(free), limit)
    if feeds and not inspection.tests_durability:
        inspection.remarks.append(f"Our tables are unlogged. Otherwise {' and '.join(feeds.values())}.")
        return True
    for hazard, harm in feeds.items():
        inspection.found(hazard, harm)
    return False


def _names(ask: Ask, catalogue: str, query: str) -> list[str]:
    """Return the first column of a query, or nothing if this version or engine lacks the catalogue."""
    exists = ask(f"SELECT to_regclass('pg_catalog.{catalogue}') IS NOT NULL")[0][0]
    return [name for (name,) in ask(query)] if exists else []
