"""A `requests` session for client libraries that post JSON, at a fraction of the CPU time.

`requests` spends over a millisecond on each call. Clients share their cores with the servers under test, and
many bugs need thousands of writes during one fault.
"""

from __future__ import annotations

import json
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import urlsplit

import requests


class LeanSession(requests.Session):
    """Posts JSON over one plain HTTP connection, from one thread, and never retries.

    Any other request, such as one with `stream=True`, is left to `requests`.
    """

    def __init__(self, host: str, port: int, timeout: float) -> None:
        super().__init__()
        self.trust_env = False
        self._connection = HTTPConnection(host, port, timeout=timeout)

    def post(self, url: Any, *arguments: Any, **options: Any) -> requests.Response:
        """Post as `requests` does, with its exceptions."""
        if (
            arguments
            or options.keys() - {"data"} != {"json", "timeout"}
            or not isinstance(options.get("data"), str | None)
            or options["timeout"] != self._connection.timeout
        ):
            return super().post(url, *arguments, **options)
        response = requests.Response()
        try:
            body = options.get("data") or json.dumps(options["json"])
            self._connection.request("POST", urlsplit(url).path, body.encode())
            with self._connection.getresponse() as answer:
                vars(response).update(
                    status_code=answer.status, reason=answer.reason, encoding="utf-8", _content=answer.read()
                )
        except (OSError, HTTPException) as error:
            self._connection.close()  # or a late answer would be taken for that of the next request
            kind = requests.Timeout if isinstance(error, TimeoutError) else requests.ConnectionError
            raise kind(f"{type(error).__name__}: {error}") from error
        return response

    def close(self) -> None:
        self._connection.close()
        super().close()
