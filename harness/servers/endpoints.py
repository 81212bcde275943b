"""The address and the password of a running system.

An endpoint is a URL that the user named. Its password is kept apart from it, so that printing or storing
the endpoint is always safe.

If the URL has a password, the command restarts itself at once, so that `ps` doesn't show it. An option of the
URL is hidden too if its name, or a part of its value, mentions a password, secret, token, credential or
private key. The token of temporary S3 credentials may also come from `AWS_SESSION_TOKEN`, unless
`AWS_ACCESS_KEY_ID` names another key than the URL.

Secrets travel in the environment variable `HIDDEN`, as a JSON object from each URL without its secrets to the
URL as it was typed. `Endpoint.parse` looks there first, so the public URL is enough for this process and its
children.
"""

from __future__ import annotations

import json
import os
import re
import sys
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from ..errors import UsageError, meant
from ..support.python import for_our_python

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

PASSWORD = "SPLITBRAIN_PASSWORD"  # noqa: S105  the name of a variable
"""The environment variable with the password of each endpoint whose URL has none."""
HIDDEN = "SPLITBRAIN_HIDDEN_URLS"
"""The variable in which `hide_passwords` passes the whole URLs to the restarted command."""
MASK = "***"

_URL = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*):(//[^/?#]*)?([^?]*)(?:\?(.*))?", re.DOTALL)
"""The scheme, the authority with its slashes, the path and the query."""
_SECRET = re.compile(
    r"passw|pwd|passphrase|secret|token|credential|signature|(api|access|private|scram_\w+)[-_]?key",
    re.IGNORECASE,
)
_SECRET_OPTIONS = ("pass", "auth", "authorization", "sig", "jwt")
_ESCAPE = f"write characters such as /, ?, # and @ in a password as %2F, or use ${PASSWORD}"


@dataclass(frozen=True)
class Endpoint:
    """A URL, taken apart. `str` and `repr` leave out the password and other secret options."""

    url: str
    """The URL without its secrets."""
    scheme: str
    host: str = ""
    """The URL's host, or the first one if the URL lists several."""
    port: int | None = None
    user: str = ""
    path: str = ""
    options: dict[str, str] = field(default_factory=dict, repr=False)
    """The query of the URL, apart from `password`."""
    password: str = field(default="", repr=False)
    address: str = ""
    """The hosts with their ports, as they were written."""

    def __str__(self) -> str:
        return self.url

    @property
    def database(self) -> str:
        """The path without its slash, which names the database on a server."""
        return self.path.removeprefix("/")

    @property
    def hosts(self) -> list[tuple[str, int | None]]:
        """Each host of the URL's list, with its port."""
        return [_host_and_port(place) for place in self.address.split(",")]

    @property
    def socket(self) -> str:
        """The path of the Unix socket that the URL names, if it does."""
        if self.scheme == "unix":
            return self.path
        named = self.options.get("unix_socket") or self.options.get("socket") or ""
        return self.host if self.host.startswith("/") else named

    @classmethod
    def parse(cls, text: str) -> Endpoint:
        """Read a URL. Without a password of its own it gets that of the environment.

        Raises:
            UsageError: it is no URL. The message doesn't repeat it, since it may hold a password.
        """
        found = _URL.fullmatch(with_secrets(text))
        # Without slashes, `user:password@host` would pass as a URL with the scheme `user`.
        if found is None or (found[2] is None and re.match(r"[^/]*@", found[3])):
            raise UsageError("An endpoint must be a URL, such as postgresql://user@host:5432/database.")
        scheme, authority, path, query = (part or "" for part in found.groups())
        login, _, address = authority.removeprefix("//").rpartition("@")
        host, port = [_host_and_port(place) for place in address.split(",")][0]  # noqa: RUF015  all are checked
        # MongoDB's drivers also take a semicolon between options.
        pairs = re.split("[&;]" if scheme.lower().startswith("mongodb") else "&", query)
        # An unescaped / or ? in a password ends the authority early, and the rest of the password would be
        # shown.
        if address and "@" in path + "".join(pair.partition("=")[0] for pair in pairs):
            raise UsageError(f"The URL has an @ after its host: {_ESCAPE}.")
        user, _, password = login.partition(":")
        # A plus stays a plus, and is not read as a space.
        options = dict(parse_qsl("&".join(pairs).replace("+", "%2B"), keep_blank_values=True))
        public = [pair for pair in pairs if not _secrets_in(*map(unquote, pair.partition("=")[::2]))]
        shown = f"{scheme}:{authority and '//'}{user}{user and '@'}{address}{path}"
        shown += f"?{'&'.join(public)}" if any(public) else ""
        password = options.pop("password", unquote(password)) or os.environ.get(PASSWORD, "")
        return cls(
            shown, scheme.lower(), host, port, unquote(user), unquote(path), options, password, address
        )

    def refuse_options_but(self, known: Collection[str]) -> None:
        """Raise `UsageError` if the URL has another option, which would be ignored."""
        for name in self.options.keys() - set(known):
            choice = f"choose from {', '.join(known)}" if known else "it takes none"
            raise UsageError(f"The option {name!r} of {self} is unknown{meant(name, known)}; {choice}.")

    def scrub(self, text: object) -> str:
        """Return a text, such as a driver's error, without the secrets of this endpoint."""
        hidden = [self.password, *(secret for pair in self.options.items() for secret in _secrets_in(*pair))]
        # A driver may print a secret as it is, percent-encoded, or escaped as by `repr`. The longest form is
        # masked first, since a shorter one may be part of it.
        forms = {
            form
            for secret in filter(None, hidden)
            for form in (secret, quote(secret, ""), repr(secret)[1:-1])
        }
        scrubbed = str(text)
        for form in sorted(forms, key=len, reverse=True):
            scrubbed = scrubbed.replace(form, MASK)
        return scrubbed


def _host_and_port(text: str) -> tuple[str, int | None]:
    try:
        place = urlsplit(f"//{text}")
        return unquote(place.hostname or ""), place.port
    except ValueError:
        raise UsageError(f"The URL has no valid host and port: {_ESCAPE}.") from None


def _secrets_in(option: str, value: str) -> list[str]:
    """Return the secrets of an option. Its value may be a list, as in `AWS_SESSION_TOKEN:abc,NAME:x`."""
    if _SECRET.search(option) or option.lower() in _SECRET_OPTIONS:
        return [value]
    parts = re.findall(r"([\w.-]+) *[:=] *['\"]?([^\s,;'\"]+)", value)
    # The parts with a secret's name, and the password of any URL inside the value.
    return [secret for name, secret in parts if _SECRET.search(name)] + re.findall(
        r"://[^/@]*:([^/@]+)@", value
    )


def with_secrets(url: str) -> str:
    """Return a URL as it was typed, if this process knows its secrets."""
    return str(json.loads(os.environ.get(HIDDEN, "{}")).get(url, url))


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
    words = list(sys.orig_argv)
    hidden = {}
    for place, word in enumerate(words):
        option, url = re.fullmatch(r"(--[\w-]+=)?(.*)", word, re.DOTALL).groups("")  # type: ignore[union-attr]  # it always matches
        try:
            shown = Endpoint.parse(url).url
        except UsageError:
            continue
        if shown != url and "://" in url:
            words[place] = option + shown
            hidden[shown] = url
    # The restarted command has the variable set, so it never restarts again.
    if hidden and HIDDEN not in os.environ:
        environment = {**for_our_python(os.environ), HIDDEN: json.dumps(hidden)}
        os.execve(sys.executable, [sys.executable, *words[1:]], environment)  # noqa: S606  this very command
