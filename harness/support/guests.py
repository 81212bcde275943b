"""What splitbrain needs as a guest of a running system: its address, its password, and a name for our data.

An *endpoint* is a URL that the user named. Its password is kept apart from it, so that printing or storing
the endpoint is always safe. A *guest name* is the random name of the one table or prefix that we create, by
which leftovers are told from the owner's data.
"""

from __future__ import annotations

import json
import os
import re
import secrets
import sys
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

PASSWORD = "SPLITBRAIN_PASSWORD"  # noqa: S105  the name of a variable
"""The environment variable with the password of each endpoint whose URL has none."""
HIDDEN = "SPLITBRAIN_HIDDEN_URLS"
"""The variable in which `hide_passwords` passes the whole URLs to the restarted command."""
MASK = "***"

_URL = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*):(//[^/?#]*)?([^?]*)(?:\?(.*))?", re.DOTALL)
_SECRET_OPTION = re.compile(r"passw|pwd|secret|token", re.IGNORECASE)
_GUEST_NAME = re.compile(r"splitbrain_[0-9a-f]{12}(_\w+)?")


@dataclass(frozen=True)
class Endpoint:
    """A URL, taken apart. `str` and `repr` leave out the password and other secret options."""

    url: str
    """The URL without its secrets."""
    scheme: str
    host: str = ""
    port: int | None = None
    user: str = ""
    path: str = ""
    options: dict[str, str] = field(default_factory=dict, repr=False)
    """The query of the URL, apart from `password`."""
    password: str = field(default="", repr=False)

    def __str__(self) -> str:
        return self.url

    @property
    def database(self) -> str:
        """The path without its slash, which names the database on a server."""
        return self.path.removeprefix("/")

    @classmethod
    def parse(cls, text: str) -> Endpoint:
        """Read a URL. Without a password of its own it gets that of the environment.

        Raises:
            UsageError: it is no URL. The message doesn't repeat it, since it may hold a password.
        """
        found = _URL.fullmatch(json.loads(os.environ.get(HIDDEN, "{}")).get(text, text))
        if found is None or (found[2] is None and re.match(r"[^/]*@", found[3])):
            raise UsageError("An endpoint must be a URL, such as postgresql://user@host:5432/database.")
        scheme, authority, path, query = (part or "" for part in found.groups())
        escape = f"write characters such as /, ?, # and @ in a password as %2F, or use ${PASSWORD}"
        login, _, address = authority.removeprefix("//").rpartition("@")
        try:
            place = urlsplit(f"//{address}")
            host, port = unquote(place.hostname or ""), place.port
        except ValueError:
            raise UsageError(f"The URL has no valid host and port: {escape}.") from None
        if authority != "//" and authority and "@" in path + query:
            raise UsageError(f"The URL has an @ after its host: {escape}.")
        user, _, password = login.partition(":")
        options = dict(parse_qsl(query.replace("+", "%2B"), keep_blank_values=True))
        public = [each for each in query.split("&") if not _SECRET_OPTION.search(each.partition("=")[0])]
        shown = f"{scheme}:{authority and '//'}{user}{user and '@'}{address}{path}"
        shown += f"?{'&'.join(public)}" if any(public) else ""
        password = options.pop("password", unquote(password)) or os.environ.get(PASSWORD, "")
        return cls(shown, scheme.lower(), host, port, unquote(user), unquote(path), options, password)

    def scrub(self, text: object) -> str:
        """Return a text, such as a driver's error, without the secrets of this endpoint."""
        hidden = [self.password, *(v for name, v in self.options.items() if _SECRET_OPTION.search(name))]
        forms = {form for each in filter(None, hidden) for form in (each, quote(each, ""), repr(each)[1:-1])}
        scrubbed = str(text)
        for form in sorted(forms, key=len, reverse=True):
            scrubbed = scrubbed.replace(form, MASK)
        return scrubbed


def remember_secrets(text: str) -> Endpoint:
    """Read a URL, and let this process and its children find its secrets by the URL without them."""
    endpoint = Endpoint.parse(text)
    if endpoint.url != text:
        os.environ[HIDDEN] = json.dumps({**json.loads(os.environ.get(HIDDEN, "{}")), endpoint.url: text})
    return endpoint


@contextmanager
def secrets_forgotten() -> Iterator[None]:
    """Forget at the end of the block what `remember_secrets` was told in it."""
    before = os.environ.get(HIDDEN)
    try:
        yield
    finally:
        os.environ.pop(HIDDEN, None)
        os.environ.update({} if before is None else {HIDDEN: before})


def refuse_secrets(urls: Iterable[str], file: str) -> None:
    """Raise `UsageError` if a URL has a password, which a `file` that others read would hold."""
    for url in urls:
        if (endpoint := Endpoint.parse(url)).url != url:
            raise UsageError(f"{file} must hold no password; write {endpoint}, and set ${PASSWORD}.")


def scrubber(endpoints: Iterable[Endpoint]) -> Callable[[object], str]:
    """Return a function that takes the secrets of all these endpoints out of a text."""
    endpoints = tuple(endpoints)

    def scrub(text: object) -> str:
        for endpoint in endpoints:
            text = endpoint.scrub(text)
        return str(text)

    return scrub


def hide_passwords() -> None:
    """Restart this command with its URLs' passwords in the environment, where `ps` doesn't show them.

    It returns if no argument is a URL with a password. Call it before doing anything else.
    """
    words, hidden = list(sys.orig_argv), {}
    for place, word in enumerate(words):
        option, url = re.fullmatch(r"(--[\w-]+=)?(.*)", word, re.DOTALL).groups("")  # type: ignore[union-attr]  # it always matches
        try:
            shown = Endpoint.parse(url).url
        except UsageError:
            continue
        if shown != url and "://" in url:
            words[place], hidden[shown] = option + shown, url
    if hidden and HIDDEN not in os.environ:
        environment = {**os.environ, HIDDEN: json.dumps(hidden)}
        os.execve(sys.executable, [sys.executable, *words[1:]], environment)  # noqa: S606  this very command


def new_guest_name() -> str:
    """Return a name that no one else uses. It is a valid table name, key prefix and bucket folder."""
    return f"splitbrain_{secrets.token_hex(6)}"


def is_guest_name(name: str) -> bool:
    """Return whether a name is one of `new_guest_name`, with or without a suffix such as `_2`."""
    return _GUEST_NAME.fullmatch(name) is not None
