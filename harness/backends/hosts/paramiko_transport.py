"""The way to a host by paramiko: a thread logs in, and three carry what the command says and is told.

All that may wait for the host does so there. None of its calls has a limit that covers everything, so whoever
waits closes the transport, and the call fails.
"""

from __future__ import annotations

import logging
import os
import shlex
import socket
import subprocess
import threading
from contextlib import suppress
from pathlib import Path
from typing import IO, TYPE_CHECKING

import paramiko
from paramiko.hostkeys import HostKeyEntry

from .transport import Ends
from .trouble import Trouble, changed_key, no_answer, no_login, unknown_key

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .ssh import Way

CHUNK = 1 << 16
LONGEST = 60.0
"""Seconds for a single call. Whoever waits for the whole has less patience."""

logging.getLogger("paramiko").addHandler(logging.NullHandler())  # it would print tracebacks


class _UnknownKeyError(Exception):
    """The host's key is not known here; the text is its fingerprint."""


class _Refuse(paramiko.MissingHostKeyPolicy):
    def missing_host_key(self, _client: paramiko.SSHClient, _hostname: str, key: paramiko.PKey) -> None:
        raise _UnknownKeyError(_fingerprint(key))


class ParamikoTransport:
    """One login."""

    def __init__(self, way: Way) -> None:
        self._way = way
        self._client = paramiko.SSHClient()
        self._socket: socket.socket | None = None
        self._trouble: Trouble | None = None
        self._closed = False

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        """Log in and start a command there, in threads of their own."""
        said, tell = os.pipe()
        told, order = os.pipe()
        errors = os.dup(log.fileno())
        threading.Thread(
            target=self._serve, args=(shlex.join(command), tell, told, errors), daemon=True
        ).start()
        return Ends(said, order)

    def _serve(self, command: str, tell: int, told: int, errors: int) -> None:
        """Log in, start the command, and carry its output until it ends."""
        threads = []
        try:
            channel = self._start(command)
            for carry in (lambda: _pour(channel.recv_stderr, errors), lambda: _feed(channel, told)):
                threads.append(threading.Thread(target=carry, daemon=True))
                threads[-1].start()
            _pour(channel.recv, tell)
            threads[0].join()
        except Exception as error:  # noqa: BLE001  whatever it raises, this is why the host can't be used
            self._trouble = self._why(error)
        finally:
            os.close(tell)  # last: who sees this end asks for the trouble
            os.close(errors)
            self._client.close()
            if len(threads) > 1:
                threads[1].join()  # ends when the other end of `told` is closed
            os.close(told)

    def _start(self, command: str) -> paramiko.Channel:
        way = self._way
        host, port = way.one("hostname"), int(way.one("port", "22"))
        alias = way.one("hostkeyalias")
        name = alias or (host if port == 22 else f"[{host}]:{port}")
        for entry in _known_keys(name, way):
            self._client.get_host_keys().add(name, entry.key.get_name(), entry.key)
        self._client.set_missing_host_key_policy(_Refuse())
        self._socket = socket.create_connection((host, port), LONGEST)
        if self._closed:
            raise ConnectionAbortedError("it was closed")
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        files = [Path(file).expanduser() for file in way.values.get("identityfile", ())]
        self._client.connect(
            name,  # together with a socket it is only looked up among the known keys
            username=way.one("user"),
            sock=self._socket,
            key_filename=[str(file) for file in files if file.exists()],  # type: ignore[arg-type]  # or several
            look_for_keys=False,
            allow_agent=way.one("identityagent") != "none" and way.one("identitiesonly") != "yes",
            banner_timeout=LONGEST,
            auth_timeout=LONGEST,
            channel_timeout=LONGEST,
        )
        transport = self._client.get_transport()
        assert transport is not None
        channel = transport.open_session(timeout=LONGEST)
        channel.exec_command(command)
        return channel

    def _why(self, error: Exception) -> Trouble:
        way = self._way
        name, where = way.named.name, f"{way.one('hostname')} port {way.one('port', '22')}"
        command = shlex.join([*way.command, "true"])
        match error:
            case _UnknownKeyError():
                return unknown_key(name, str(error), command)
            case paramiko.BadHostKeyException():
                known = way.one("userknownhostsfile").partition(" ")[0]
                forget = f"ssh-keygen -f {known} -R {shlex.quote(error.hostname)}"
                return changed_key(name, _fingerprint(error.key), forget)
            case paramiko.AuthenticationException() | paramiko.PasswordRequiredException():
                return no_login(way.one("user"), command)
            case OSError() | EOFError() | paramiko.SSHException():
                return no_answer(
                    where, getattr(error, "strerror", None) or str(error) or "it closed the connection"
                )
        return Trouble("login", f"{type(error).__name__}: {error}", f"`{command}` must work by itself.")

    def trouble(self, said: str) -> Trouble:
        """Say why the login failed, or the command ended."""
        return self._trouble or Trouble("agent", said.strip() or "it ended", "Try again.", passing=True)

    def close(self) -> None:
        """Break the connection, whatever it is doing. Idempotent."""
        self._closed = True
        if self._socket is not None:
            with suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)
        self._client.close()


def _pour(receive: Callable[[int], bytes], target: int) -> None:
    """Write what comes until it ends.

    When nobody takes it any more it is still read, so that the host isn't held up.
    """
    while data := receive(CHUNK):
        with suppress(OSError):
            while data:
                data = data[os.write(target, data) :]


def _feed(channel: paramiko.Channel, source: int) -> None:
    """Send what is written until its end."""
    with suppress(OSError, EOFError):
        while data := os.read(source, CHUNK):
            channel.sendall(data)
        channel.shutdown_write()


def _known_keys(name: str, way: Way) -> Iterator[HostKeyEntry]:
    """Yield the keys under which a host is known.

    `ssh-keygen` finds them in files of any size, hashed or not.
    """
    for file in " ".join((way.one("userknownhostsfile"), way.one("globalknownhostsfile"))).split():
        path = Path(file).expanduser()
        if path.exists():
            command = ["ssh-keygen", "-F", name, "-f", str(path)]
            found = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603  our words
            for line in found.stdout.splitlines():
                entry = None if line.startswith(("#", "@")) else HostKeyEntry.from_line(line)
                if entry is not None and entry.key is not None:
                    yield entry


def _fingerprint(key: paramiko.PKey) -> str:
    return f"{key.get_name()} {key.fingerprint}"
