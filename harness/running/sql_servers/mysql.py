"""How we connect to MySQL or MariaDB, and what we look for there before we create a table."""

from __future__ import annotations

import inspect as introspection
import re
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...errors import meant
from ..hazards import CONNECTIONS, QUOTA, REPLICA

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..endpoints import Endpoint
    from ..hazards import Ask, Inspection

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
SOURCES = ("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS", "SHOW SLAVE STATUS")
"""MariaDB's statement, MySQL's, and that of older MySQL. Each needs a right to monitor replication."""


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


def is_read_only(ask: Ask) -> bool:
    """Return whether `read_only` is on. The server takes an administrator's writes all the same."""
    return str(ask("SELECT @@GLOBAL.read_only")[0][0]) not in ("0", "OFF")


def is_replicating(ask: Ask) -> bool:
    """Return whether a replication thread runs. Any account may see that, except in MySQL 8 and later."""
    return any(value not in ("0", "OFF") for _, value in ask("SHOW GLOBAL STATUS LIKE 'Slave%running'"))


def has_source(ask: Ask) -> bool | None:
    """Return whether replication is set up, even if it is stopped. None if this account may not look."""
    for statement in SOURCES:
        with suppress(Exception):
            return bool(ask(statement))
    return None


def inspect_role(ask: Ask, inspection: Inspection) -> None:
    """Note a hazard if the one server that we have to write to is a replica."""
    with inspection.looking_for(REPLICA, "whether it is a replica"):
        if is_read_only(ask):
            inspection.found(REPLICA, "it has read_only=ON, as a replica whose replication a write can stop")
        elif is_replicating(ask) or has_source(ask):
            inspection.found(REPLICA, "it replicates another server, and a write can stop that")


def inspect(ask: Ask, inspection: Inspection) -> None:
    """Look for hazards, other than that the server is a replica."""
    with inspection.looking_for(REPLICA, "whether it is a replica whose replication is stopped"):
        is_numbered = ask("SELECT @@GLOBAL.server_id")[0][0] > 1  # a server on its own seldom is
        if is_numbered and has_source(ask) is None and not (is_read_only(ask) or is_replicating(ask)):
            raise PermissionError("this account may not monitor replication")
    with inspection.looking_for(CONNECTIONS, "how many connections are free"):
        [(of_all, of_account)] = ask("SELECT @@GLOBAL.max_connections, @@SESSION.max_user_connections")
        [(_, connected)] = ask("SHOW GLOBAL STATUS LIKE 'Threads_connected'")
        inspection.check_connections(of_all - int(connected) + 1, "max_connections")
        [(others,)] = ask(
            "SELECT count(*) - 1 FROM information_schema.processlist "
            "WHERE user = SUBSTRING_INDEX(USER(), '@', 1)"
        )
        if of_account > 0 and others:
            inspection.check_connections(of_account - others, "max_user_connections")
    with inspection.looking_for(QUOTA, "whether the account has an hourly quota"):
        grants = " ".join(text for (text,) in ask("SHOW GRANTS"))
        with suppress(Exception):  # MySQL 8 shows limits only here
            grants += ask("SHOW CREATE USER CURRENT_USER()")[0][0]
        if quota := re.search(r"MAX_(QUERIES|UPDATES|CONNECTIONS)_PER_HOUR [1-9]\d*", grants):
            inspection.found(QUOTA, f"we would use up the account's {quota[0]}, for all who share it")
