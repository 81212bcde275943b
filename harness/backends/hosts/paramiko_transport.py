"""An SSH transport based on paramiko: one thread logs in, and three copy the standard streams.

All blocking calls run in those threads. Paramiko has no overall timeout, so the caller times out by closing
the transport, which makes the blocked call fail.
"""

from __future__ import annotations

import logging
import os
import shlex
import socket
import threading
from contextlib import suppress
from dataclasses import dataclass, field
from typing import IO, TYPE_CHECKING

import paramiko

from ...agent.time_limits import stretched
from .failures import HostError, HostFailure, no_answer
from .paramiko_login import log_in
from .transport import Ends

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .ssh_config import SshConfig
    from .transport import CommandTransport

CHUNK_BYTES = 1 << 16
FAMILIES = {"inet": socket.AF_INET, "inet6": socket.AF_INET6}
"""By the values of `AddressFamily`."""
CALL_TIMEOUT_SECONDS = 60.0
"""The timeout of a single paramiko call, in seconds. The caller's overall timeout is shorter."""

logging.getLogger("paramiko").addHandler(logging.NullHandler())  # it would print tracebacks


@dataclass
class _Account:
    """The state that all logins of one user at one SSH server share.

    A server may block a machine after a few failed logins. So logins take turns, and once paramiko has
    failed, the others use the fallback at once. They stop taking turns when one has worked, since on a slow
    host the last would otherwise miss its deadline.
    """

    turn: threading.Lock = field(default_factory=threading.Lock)
    needs_fallback: bool = False
    has_worked: bool = False


_ACCOUNTS: dict[tuple[str, ...], _Account] = {}


class ParamikoTransport:
    """One SSH connection, for one command. If paramiko can't log in, the `fallback` takes over."""

    def __init__(self, config: SshConfig, fallback: CommandTransport | None = None) -> None:
        self._config = config
        self._fallback = fallback
        self._successor: CommandTransport | None = None
        """The fallback, once it has taken over."""
        self._transport: paramiko.Transport | None = None
        self._socket: socket.socket | None = None
        self._failure: HostFailure | None = None
        self._closed = False

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        """Log in and start a command on the host, in background threads. Return the pipes to that command."""
        output, tell = os.pipe()
        orders, order = os.pipe()
        errors = os.dup(log.fileno())
        threading.Thread(target=self._serve, args=(command, tell, orders, errors), daemon=True).start()
        return Ends(output, order)

    def _serve(self, command: Sequence[str], tell: int, orders: int, errors: int) -> None:
        """Log in, start the command, and carry its output until it ends."""
        threads = []
        try:
            if not self._try_login():
                self._hand_over(command, (orders, tell, errors))
                return
            channel = self._start(shlex.join(command))
            for carry in (
                lambda: _copy_from_channel(channel.recv_stderr, errors),
                lambda: _copy_to_channel(channel, orders),
            ):
                threads.append(threading.Thread(target=carry, daemon=True))
                threads[-1].start()
            _copy_from_channel(channel.recv, tell)
            threads[0].join()
        except Exception as error:  # noqa: BLE001  any error makes the host unusable
            self._failure = self._why(error)
        finally:
            os.close(tell)  # last, because the reader calls `failure` on EOF
            os.close(errors)
            self.close()
            if len(threads) > 1:
                threads[1].join()  # ends when the other end of `told` is closed
            os.close(orders)

    def _log_in(self) -> None:
        config = self._config
        host = config.one("hostname")
        port = int(config.one("port", "22"))
        family = FAMILIES.get(config.one("addressfamily"), socket.AF_UNSPEC)
        self._socket = _connect(host, port, family)
        if self._closed:
            raise ConnectionAbortedError("it was closed")
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        transport = self._transport = paramiko.Transport(self._socket)
        log_in(transport, config, stretched(CALL_TIMEOUT_SECONDS))

    def _try_login(self) -> bool:
        """Log in, or return False if the fallback may do better.

        A host that is not trusted, or does not answer, gets no second try.
        """
        account = _ACCOUNTS.setdefault(tuple(map(self._config.one, ("user", "hostname", "port"))), _Account())
        with account.turn:
            if not account.has_worked:
                return self._log_in_to(account)
        return self._log_in_to(account)

    def _log_in_to(self, account: _Account) -> bool:
        if self._fallback is not None and account.needs_fallback:
            return False
        try:
            self._log_in()
        except Exception as error:
            account.has_worked = False
            lacks_algorithms = isinstance(error, paramiko.ssh_exception.IncompatiblePeer)
            if self._fallback is None or not (lacks_algorithms or self._why(error).step == "login"):
                raise
            account.needs_fallback = True
            return False
        account.has_worked = True
        return True

    def _hand_over(self, command: Sequence[str], streams: tuple[int, int, int]) -> None:
        """Run the command to its end through the fallback transport, since paramiko could not log in."""
        assert self._fallback is not None
        self._disconnect()
        process = self._fallback.start(command, *streams)
        self._successor = self._fallback
        if self._closed:  # before there was a successor to close
            process.kill()
        process.wait()

    def _start(self, command: str) -> paramiko.Channel:
        assert self._transport is not None
        channel = self._transport.open_session(timeout=stretched(CALL_TIMEOUT_SECONDS))
        channel.exec_command(command)
        return channel

    def _why(self, error: Exception) -> HostFailure:
        config = self._config
        where = f"{config.one('hostname')} port {config.one('port', '22')}"
        command = shlex.join([*config.command, "true"])
        match error:
            case HostError():
                return error.failure
            case paramiko.ssh_exception.IncompatiblePeer():
                return HostFailure(
                    "connection", "paramiko and the host have no algorithm in common", "Use via=openssh."
                )
            case OSError() | EOFError() | paramiko.SSHException():
                return no_answer(
                    where, getattr(error, "strerror", None) or str(error) or "it closed the connection"
                )
        return HostFailure("login", f"{type(error).__name__}: {error}", f"Check that `{command}` works.")

    def failure(self, stderr: str) -> HostFailure:
        """Return why the login failed or the command ended."""
        if self._successor is not None:
            return self._successor.failure(stderr)
        return self._failure or HostFailure(
            "agent", stderr.strip() or "it exited without a message", "Try again.", passing=True
        )

    def close(self) -> None:
        """Close the connection in any state. Idempotent."""
        self._closed = True
        self._disconnect()
        if self._successor is not None:
            self._successor.close()

    def _disconnect(self) -> None:
        if self._socket is not None:
            with suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)
            self._socket.close()
        if self._transport is not None:
            self._transport.close()


def _copy_from_channel(receive: Callable[[int], bytes], target: int) -> None:
    """Copy received data to `target` until EOF.

    If the reader is gone, data is still drained so that the host does not block.
    """
    while data := receive(CHUNK_BYTES):
        with suppress(OSError):
            while data:
                data = data[os.write(target, data) :]


def _copy_to_channel(channel: paramiko.Channel, source: int) -> None:
    with suppress(OSError, EOFError):
        while data := os.read(source, CHUNK_BYTES):
            channel.sendall(data)
        channel.shutdown_write()


def _connect(host: str, port: int, family: int) -> socket.socket:
    """Connect to the first of a host's addresses in a family that answers."""
    *others, last = (str(found[4][0]) for found in socket.getaddrinfo(host, port, family, socket.SOCK_STREAM))
    for address in others:
        with suppress(OSError):
            return socket.create_connection((address, port), stretched(CALL_TIMEOUT_SECONDS))
    return socket.create_connection((last, port), stretched(CALL_TIMEOUT_SECONDS))
