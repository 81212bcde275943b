"""A small read-only web server for the pages of a store.

The standard library's server is enough for a team. For more, put the exported files behind a real server.
Browsers keep idle connections open, so each has a thread, but pages are rendered one at a time. To prevent
DNS rebinding, a request on loopback must have a loopback Host header.

Every user of the machine can connect, so each path begins with a random token. A cookie would not do, since a
browser sends it to every port of the host.
"""

from __future__ import annotations

import contextvars
import re
import secrets
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from threading import Lock
from typing import TYPE_CHECKING, Any

from ...errors import UsageError
from ...store.masking import mask_page
from .run_links import rewrite_links

if TYPE_CHECKING:
    from .site import Site

IDLE_TIMEOUT_SECONDS = 30
LINK_START = re.compile(r'\b(href|action)="/')
"""Ordinary text can't match, since its quotes are escaped."""
POLICY = (
    "sandbox allow-scripts allow-forms allow-downloads; default-src 'none'; style-src 'unsafe-inline'; "
    "script-src 'unsafe-inline'; img-src data:"
)
"""Runs and their reports are untrusted, so no page may read another."""
HEADERS = {
    "Content-Security-Policy": POLICY,
    "Content-Type": "text/html; charset=utf-8",
    "Cache-Control": "no-store",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}
DOWNLOAD_HEADERS = {"Content-Type": "application/zip", "Content-Disposition": "attachment"}


class Server(ThreadingHTTPServer):
    """Serves a site at a host and a port; port 0 lets the system choose.

    Raises:
        UsageError: the address can't be bound.
    """

    daemon_threads = True

    def __init__(self, site: Site, host: str, port: int) -> None:
        self.site = site
        self.token = secrets.token_hex(16)
        self.turn = Lock()
        # The allowed code is in this thread's context, which the handler threads need too.
        self._context = contextvars.copy_context()
        try:
            super().__init__((host, port), _Handler)
        except OSError as error:
            raise UsageError(
                f"Can't listen on {host}:{port}: {error.strerror}; choose another --host or --port."
            ) from error
        self.local_only = _is_loopback(str(self.server_address[0]))

    @property
    def address(self) -> str:
        """The URL of the first page."""
        host, port = self.server_address[:2]
        return f"http://{host!s}:{port}/{self.token}/"

    def with_token(self, text: str) -> str:
        """Return a part of a page with the token in each of its links."""
        return LINK_START.sub(rf'\1="/{self.token}/', text)

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """Serve one connection, with the code that `--allow` trusts."""
        self._context.copy().run(super().process_request_thread, request, client_address)


class _Handler(BaseHTTPRequestHandler):
    server: Server
    timeout = IDLE_TIMEOUT_SECONDS
    server_version = "splitbrain"
    sys_version = ""

    def do_GET(self) -> None:
        if self.server.local_only and not _is_loopback(_host(self.headers.get("Host", ""))):
            self.send_error(HTTPStatus.FORBIDDEN, "This server accepts only requests to localhost.")
            return
        token, _, rest = self.path.removeprefix("/").partition("/")
        if not secrets.compare_digest(token.encode(), self.server.token.encode()):
            self.send_error(HTTPStatus.FORBIDDEN, "Use the whole address that `splitbrain serve` has printed")
            return
        address = f"/{rest}"
        with self.server.turn:
            page = self.server.site.page(address)
        text = rewrite_links(address, page.text, self.server.with_token)
        if not self.server.local_only:
            text = mask_page(text, self.server.site.secrets)
        body = page.download or text.encode("utf-8", "replace")
        self.send_response(page.status)
        for name, value in (HEADERS | (DOWNLOAD_HEADERS if page.download else {})).items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_HEAD = do_GET  # noqa: N815  the name is the library's

    def log_message(self, *_: object) -> None:
        """Suppress the request log."""


def _host(header: str) -> str:
    """Return the host of a Host header, without its port."""
    return header[1 : header.find("]")] if header.startswith("[") else header.partition(":")[0]


def _is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ip_address(host).is_loopback
    except ValueError:
        return False
