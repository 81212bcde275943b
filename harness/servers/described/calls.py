"""Performs an operation of a TOML file, by HTTP or by a command, and decides what the answer means."""

from __future__ import annotations

import base64
import contextlib
import json
import re
import ssl
import subprocess
from http.client import HTTPConnection, HTTPSConnection
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import urlsplit

from splitbrain.systems.shortening import beginning_of

from .. import Failed
from .form import METHODS
from .templates import arguments, fill

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..endpoints import Endpoint
    from .form import Answer, CallTable

TLS_OPTIONS = ("cacert", "cert", "key")
"""The options of an endpoint's URL. Each names a file."""
MAX_QUOTED_CHARS = 200
"""Characters of an answer that an error quotes."""


class UnclearAnswerError(Exception):
    """An answer matched no outcome, or several. The operation may or may not have happened."""


class Reply(NamedTuple):
    """What came back: an HTTP status or an exit code, whether that means success, and the text."""

    status: int
    success: bool
    text: str

    def search(self, answer: Answer) -> re.Match[str] | None:
        """Return the regex match if this reply has the status and pattern of `answer`, or else None."""
        expected = self.success if answer.status is None else self.status == answer.status
        return re.search(answer.match, self.text) if expected else None

    def __str__(self) -> str:
        return f"status {self.status}: {beginning_of(self.text, MAX_QUOTED_CHARS)!r}"


class DescribedSession:
    """One client of one node. Its HTTP connections stay open between operations."""

    def __init__(
        self, variables: Mapping[str, Any], timeout: float, endpoint: Endpoint | None = None
    ) -> None:
        if endpoint is not None:
            endpoint.refuse_options_but(TLS_OPTIONS)
        self._variables = variables
        self._timeout = timeout
        self._endpoint = endpoint
        self._connections: dict[str, HTTPConnection] = {}

    def perform(self, call: CallTable, **data: Any) -> Any:
        """Return the operation's result.

        Raises:
            Failed: it certainly did not happen.
            UnclearAnswerError: the file doesn't say what the answer means.
        """
        variables = {**self._variables, **data}
        return interpret(
            call, self._request(call, variables) if call.run is None else self._run(call, variables)
        )

    def close(self) -> None:
        for each in self._connections.values():
            each.close()

    def _run(self, call: CallTable, variables: Mapping[str, Any]) -> Reply:
        command = [fill(word, variables) for word in arguments(call.run or ())]
        given = fill(call.stdin, variables).encode()
        try:
            ended = subprocess.run(  # noqa: S603  the user's own command, without a shell
                command, input=given, capture_output=True, timeout=self._timeout, check=False
            )
        except (FileNotFoundError, PermissionError) as error:
            raise Failed(f"{command[0]} can't be run: {error.strerror}") from error
        except subprocess.TimeoutExpired as error:
            raise TimeoutError(f"{command[0]} timed out") from error
        output = ended.stdout + ended.stderr if ended.returncode else ended.stdout
        return Reply(ended.returncode, not ended.returncode, output.decode(errors="replace").strip())

    def _request(self, call: CallTable, variables: Mapping[str, Any]) -> Reply:
        method = next(each for each in METHODS if getattr(call, each) is not None)
        url = urlsplit(fill(getattr(call, method), variables, "url"))
        headers = {name.title(): fill(each, variables) for name, each in call.headers.items()}
        if _is_json(call.body):
            headers.setdefault("Content-Type", "application/json")
        kind = headers.get("Content-Type", "")
        encoding = "escaped" if "json" in kind else "url" if "urlencoded" in kind else "text"
        body = fill(call.body, variables, encoding).encode()
        if url.netloc not in self._connections:
            self._connections[url.netloc] = self._connection(url.netloc)
        if self._endpoint is not None and self._endpoint.user:
            login = f"{self._endpoint.user}:{self._endpoint.password}".encode()
            headers.setdefault("Authorization", f"Basic {base64.b64encode(login).decode()}")
        connection = self._connections[url.netloc]
        if connection.sock is None:
            try:
                connection.connect()
            except OSError as error:
                raise Failed(f"no connection: {error.strerror or error}") from error
        connection.request(method.upper(), url._replace(scheme="", netloc="").geturl(), body or None, headers)
        with connection.getresponse() as response:
            text = response.read().decode(errors="replace").strip()
            return Reply(response.status, 200 <= response.status < 300, text)

    def _connection(self, place: str) -> HTTPConnection:
        if self._endpoint is None or self._endpoint.scheme != "https":
            return HTTPConnection(place, timeout=self._timeout)
        files = self._endpoint.options
        context = ssl.create_default_context(cafile=files.get("cacert"))
        if "cert" in files:
            context.load_cert_chain(files["cert"], files.get("key"))
        return HTTPSConnection(place, timeout=self._timeout, context=context)


def interpret(call: CallTable, reply: Reply) -> Any:
    """Return what a reply means: a value, a list of values, None for absent, True for ok, False for refused.

    Raises:
        Failed: it matches `failed`.
        UnclearAnswerError: it matches no outcome, or more than one.
    """
    matches = {name: found for name, answer in call.answers.items() if (found := reply.search(answer))}
    failed = call.answers.get("failed")
    if not matches and failed and failed.match and re.search(failed.match, reply.text):
        raise UnclearAnswerError(
            f"the answer has the text of `failed`, which needs `status = {reply.status}` to match: {reply}"
        )
    if len(matches) != 1:
        raise UnclearAnswerError(f"the answer matches {' and '.join(matches) or 'no pattern'}: {reply}")
    ((outcome, found),) = matches.items()
    if outcome == "failed":
        raise Failed(str(reply))
    if outcome == "value":
        return _value(call, found)
    if call.values is not None:
        return [_value(call, each) for each in re.finditer(call.values, reply.text)]
    return None if outcome == "absent" else outcome == "ok"


def _value(call: CallTable, found: re.Match[str]) -> Any:
    """Return the pattern's last group: as a JSON value if it is one, such as a number, else as text."""
    text = found[found.re.groups]
    if call.decode == "base64":
        text = base64.b64decode(text, validate=True).decode(errors="replace")
    with contextlib.suppress(ValueError):
        return json.loads(text)
    return text


def _is_json(body: str) -> bool:
    return body.lstrip().startswith(("{", "["))
