"""Turns a URL with a list of hosts into an endpoint for each.

A `mongodb+srv://` URL is resolved to such a list. PostgreSQL's list stays one endpoint, and libpq chooses
among its hosts by `target_session_attrs`.
"""

from __future__ import annotations

import re
from importlib import import_module
from typing import TYPE_CHECKING
from urllib.parse import quote, urlencode

from ...errors import UsageError
from ..endpoints import remember_secrets, with_secrets

if TYPE_CHECKING:
    from ..endpoints import Endpoint

OF_LIBPQ = ("postgresql", "postgres")
"""The URL schemes in which a list of hosts stays one endpoint.

For these, libpq itself chooses among the hosts, by `target_session_attrs`.
"""
SEED_LIST = "mongodb+srv"


def endpoints_in(url: str) -> list[Endpoint]:
    """Return the endpoints that a URL names, and remember their secrets. Raises UsageError."""
    endpoint = remember_secrets(url)
    if endpoint.scheme == SEED_LIST:
        return _of_seed_list(endpoint)
    hosts = endpoint.address.split(",")
    if len(hosts) == 1 or endpoint.scheme.partition("+")[0] in OF_LIBPQ:
        return [endpoint]
    parts = re.fullmatch(r"([^/]*//(?:[^/?#]*@)?)[^/?#]*(.*)", with_secrets(url), re.DOTALL)
    assert parts is not None
    return [remember_secrets(f"{parts[1]}{host}{parts[2]}") for host in hosts]


def _of_seed_list(endpoint: Endpoint) -> list[Endpoint]:
    """Return the members that DNS names for a cluster of MongoDB, with the options that it gives them."""
    of_lookup = {name: value for name, value in endpoint.options.items() if name.lower().startswith("srv")}
    try:
        url = f"{SEED_LIST}://{endpoint.address}/?{urlencode(of_lookup)}".removesuffix("?")
        found = import_module("pymongo.uri_parser").parse_uri(url)
    except Exception as error:  # noqa: BLE001  of the driver, or of its resolver
        raise UsageError(f"The members of {endpoint} can't be looked up: {error}.") from None
    own = {name: value for name, value in endpoint.options.items() if name not in of_lookup}
    own_names = {name.lower().replace("ssl", "tls") for name in own}
    of_dns = {
        name: str(value).lower() if isinstance(value, bool) else value
        for name, value in found["options"].items()
        if name.lower() not in own_names and not name.lower().startswith("srv")
    }
    login = re.match(r"[^/]*//([^/?#]*@)?", with_secrets(endpoint.url))
    assert login is not None
    rest = f"/{quote(endpoint.database)}?{urlencode(of_dns | own, quote_via=quote)}"
    return [
        remember_secrets(f"mongodb://{login[1] or ''}{host}:{port}{rest}")
        for host, port in sorted(found["nodelist"])
    ]
