"""How we connect to MySQL or MariaDB, and what we look for there before we create a table."""

from __future__ import annotations

import inspect as introspection
import re
import secrets
from contextlib import suppress
from dataclasses import replace
from threading import Lock
from typing import TYPE_CHECKING, Any

from ....errors import meant
from ...hazards import CONNECTIONS, EMPTY, QUOTA, REPLICA, Absent, Present, Unknown
from . import mysql_replicas

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...endpoints import Endpoint
    from ...hazards import Answer, Ask, Inspection

SECONDS = ("connect_timeout", "read_timeout", "write_timeout")
INTEGERS = ("port", "client_flag", "max_allowed_packet")
FLAGS = (
    *("autocommit", "binary_prefix", "compress", "defer_connect", "local_infile", "named_pipe"),
    *("ssl", "ssl_disabled", "ssl_verify_cert", "ssl_verify_identity", "use_unicode"),
)
SSL_MODES: Mapping[str, Mapping[str, Any]] = {
    "disabled": {"ssl_disabled": True},
    "preferred": {},
    "required": {"ssl": True},
    "verify_ca": {"ssl_verify_cert": True},
    "verify_identity": {"ssl_verify_cert": True, "ssl_verify_identity": True},
}
"""PyMySQL's parameters for each `ssl-mode` of MySQL's own URLs."""
OF_ACCOUNT = (
    "SELECT count(*) FROM information_schema.processlist WHERE user = SUBSTRING_INDEX(USER(), '@', 1)"
)
_CANCELLING = Lock()
"""Lets one thread cancel a statement at a time, so that cancelling takes only one more connection."""
DUMPS = (
    "A dump of this database may fail if it is under way when we create or drop our tables. One that locks "
    "all tables waits for our transactions. Avoid the time of your backups."
)


def connect(pymysql: Any, endpoint: Endpoint, *, usual: Mapping[str, Any], fixed: Mapping[str, Any]) -> Any:
    """Connect to the first host that answers. The URL's options override the `usual`, and not the `fixed`."""
    *earlier, last = endpoint.hosts
    for host, port in earlier:
        with suppress(pymysql.OperationalError):
            return _connect(pymysql, replace(endpoint, host=host, port=port), usual, fixed)
    chosen = replace(endpoint, host=last[0], port=last[1]) if earlier else endpoint
    return _connect(pymysql, chosen, usual, fixed)


def _connect(pymysql: Any, endpoint: Endpoint, usual: Mapping[str, Any], fixed: Mapping[str, Any]) -> Any:
    given = {"host": endpoint.host, "port": endpoint.port, "user": endpoint.user}
    given |= {"database": endpoint.database, "unix_socket": endpoint.socket}
    options = {
        "program_name": "splitbrain",
        "password": endpoint.password.encode(),
        **usual,
        **{name: value for name, value in given.items() if value},
        **_typed(endpoint.options, list(introspection.signature(pymysql.Connection).parameters)),
    }
    return pymysql.connect(**{**options, "defer_connect": False, "use_unicode": True, **fixed})


def _typed(options: Mapping[str, str], known: list[str]) -> dict[str, Any]:
    """Return the query of a URL as PyMySQL's parameters. Raises ValueError for any that it lacks."""
    typed: dict[str, Any] = {}
    for written, text in options.items():
        name = written.replace("-", "_")
        try:
            if name in ("ssl_mode", "sslmode"):
                typed |= SSL_MODES[text.lower().replace("-", "_")]
            elif name in FLAGS:
                typed[name] = _flag(text)
            else:
                typed[name] = float(text) if name in SECONDS else int(text) if name in INTEGERS else text
        except (KeyError, ValueError):
            raise ValueError(f"the option {written} can't be {text!r}") from None
    for name in typed.keys() - set(known):
        raise ValueError(f"PyMySQL has no option {name!r}{meant(name, known)}")
    if typed.pop("ssl", False):
        typed["ssl"] = {"check_hostname": False}  # PyMySQL takes a dictionary, and an empty one for no TLS
    return typed


def _flag(text: str) -> bool:
    words = {"true": True, "1": True, "yes": True, "on": True, "required": True, "optional": True}
    return {**words, "false": False, "0": False, "no": False, "off": False, "none": False}[text.lower()]


def make_cancellable(db: Any, reconnect: Callable[[], Any]) -> Callable[[], None]:
    """Return a function that ends the statement under way on a connection, through a second one.

    That may reach another server, where the connection's ID belongs to the owner's application. So the
    connection takes a lock with a random name, and only the holder of that lock is interrupted.
    """
    lock = f"splitbrain_{secrets.token_hex(16)}"
    with suppress(Exception), db.cursor() as cursor:  # some clusters have no such locks
        cursor.execute("SELECT GET_LOCK(%s, 0)", (lock,))

    def cancel() -> None:
        with _CANCELLING, reconnect() as other, other.cursor() as cursor:
            cursor.execute("SELECT IS_USED_LOCK(%s)", (lock,))
            if holder := cursor.fetchone()[0]:
                cursor.execute(f"KILL QUERY {int(holder)}")

    return cancel


def inspect_role(ask: Ask, inspection: Inspection) -> None:
    """Check that the server which the test must write to is not a replica. `inspection` gets the result."""
    inspection.rule_out(REPLICA, mysql_replicas.WHAT, lambda: mysql_replicas.Replicas().answer(ask))


def inspect(ask: Ask, inspection: Inspection) -> None:
    """Add to `inspection` how the test could harm this server. `inspect_role` checks for a replica."""
    inspect_limits(ask, inspection)
    inspection.warnings.append(DUMPS)


def inspect_limits(ask: Ask, inspection: Inspection) -> None:
    """Check the server's limits on connections and its quotas, which even a reader could use up.

    Any account may run these queries.
    """

    def of_server() -> Answer:
        most = ask("SELECT @@GLOBAL.max_connections")[0][0]
        connected = int(ask("SHOW GLOBAL STATUS LIKE 'Threads_connected'")[0][1])
        if not connected:  # not even we are counted
            return Unknown(EMPTY)
        return inspection.lack_of_connections(most - connected + 1, "max_connections")

    def of_account() -> Answer:
        most = int(ask("SELECT @@SESSION.max_user_connections")[0][0])
        if most <= 0:
            return Absent()
        connected = int(ask(OF_ACCOUNT)[0][0])
        if connected <= 1:  # the limit counts only if others use the account
            return Absent() if connected else Unknown(EMPTY)
        return inspection.lack_of_connections(most - connected + 1, "max_user_connections")

    def hourly_quota() -> Answer:
        account = ask("SHOW CREATE USER CURRENT_USER()")[0][0]
        if quota := re.search(r"MAX_(QUERIES|UPDATES|CONNECTIONS)_PER_HOUR [1-9]\d*", account):
            return Present(f"we would use up the account's {quota[0]}, for all who share it")
        return Absent() if account else Unknown(EMPTY)

    def has_no_accounts() -> Answer:
        """Rule out a quota if the server runs with `skip_grant_tables`, where the query for quotas fails."""
        return Absent() if ask("SELECT @@GLOBAL.skip_grant_tables")[0][0] == 1 else Unknown(EMPTY)

    inspection.rule_out(CONNECTIONS, "how many connections are free", of_server)
    inspection.rule_out(CONNECTIONS, "how many connections the account has left", of_account)
    inspection.rule_out(QUOTA, "whether the account has an hourly quota", hourly_quota, has_no_accounts)
