"""Logging in with paramiko by OpenSSH's rules: the same host keys are trusted, the same user keys offered.

Paramiko's own client has other rules. It keeps one known key of each type, knows no revocation, and uses
all of the agent's keys or none. So this module drives its transport directly, and `unsupported` names what
only the system's `ssh` can do.
"""

from __future__ import annotations

import copy
import os
import shlex
import socket
from contextlib import closing, suppress
from typing import TYPE_CHECKING

import paramiko
from paramiko.agent import AgentSSH

from .failures import HostError, HostFailure, changed_key, no_login, unknown_key
from .ssh_config import KnownKey, SshConfig, describe_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path


UNSUPPORTED = (
    *("ProxyJump", "ProxyCommand", "BindAddress", "BindInterface"),
    *("RevokedHostKeys", "KnownHostsCommand", "CheckHostIP", "VerifyHostKeyDNS", "GSSAPIKeyExchange"),
    "NoHostAuthenticationForLocalhost",
)
"""Options that change the route to a host or which hosts are trusted, and that paramiko would ignore."""

OTHER_LOGINS = ("CertificateFile", "PKCS11Provider", "HostbasedAuthentication")
"""Options for logins that only `ssh` can do. To ignore them is safe: at worst the login fails."""

ALGORITHMS = {
    "ciphers": "Ciphers",
    "digests": "MACs",
    "kex": "KexAlgorithms",
    "key_types": "HostKeyAlgorithms",
}
"""Paramiko's lists of algorithms, and the options that restrict them."""

RSA_SIGNATURES = ("rsa-sha2-512", "rsa-sha2-256")


def unsupported(config: SshConfig) -> str | None:
    """Return what in a host's configuration paramiko can't honour, or None."""
    for option in UNSUPPORTED:
        if config.is_set(option.lower()):
            return f"{option} {config.one(option.lower())}"
    methods = config.one("preferredauthentications", "publickey").split(",")
    if "publickey" not in methods or not config.is_set("pubkeyauthentication"):
        return "a login without public keys"
    if not all(name.startswith(("/", "~")) for name in config.known_hosts_files):
        return "a known_hosts file with a relative path, or with a blank in its name"
    for key in (key for keys in config.known_keys() for key in keys if key.marker):
        return f"the {key.marker} line in {key.file}"
    with socket.socket() as unused:
        offered = paramiko.Transport(unused).get_security_options()
        for name, option in ALGORITHMS.items():
            if not _allowed(config, option, getattr(offered, name)):
                return f"{option} {config.one(option.lower())}"
    return None


def logs_in_otherwise(config: SshConfig) -> bool:
    """Return whether the user has credentials that only `ssh` can use, such as a hardware key."""
    return any(config.is_set(option.lower()) for option in OTHER_LOGINS) or any(
        word.endswith("-SK)") for file in config.identity_files() for word in describe_key(file)[-1:]
    )


def log_in(transport: paramiko.Transport, config: SshConfig, seconds: float) -> None:
    """Check the host's key and authenticate; each step may take `seconds`.

    Raises:
        HostError: the host is not trusted, or accepts none of the user's keys.
        OSError: the connection failed. EOFError and paramiko's SSHException can mean the same.
    """
    known = next((keys for keys in config.known_keys() if keys), [])
    options = transport.get_security_options()
    for name, option in ALGORITHMS.items():
        setattr(options, name, _allowed(config, option, getattr(options, name)))
    kinds = {kind for key in known for kind in _algorithms(key.kind)}
    options.key_types = sorted(options.key_types, key=lambda kind: kind not in kinds)  # known types first
    accepted = _allowed(config, "PubkeyAcceptedAlgorithms", transport.preferred_pubkeys)
    transport.disabled_algorithms = {"pubkeys": [each for each in RSA_SIGNATURES if each not in accepted]}
    transport.banner_timeout = transport.auth_timeout = seconds
    transport.start_client(timeout=seconds)
    _check_host_key(transport.get_remote_server_key(), known, config)

    with closing(_Agent(config.agent, seconds)) as agent:
        for key in _user_keys(config, agent.get_keys()):
            is_accepted = _allowed(config, "PubkeyAcceptedAlgorithms", _algorithms(key.get_name()))
            if is_accepted and _is_long(key, config):
                # A refused key, an agent that won't sign, or a host that hangs up after too many keys.
                with suppress(paramiko.SSHException):
                    transport.auth_publickey(config.one("user"), key)
                if transport.is_authenticated():
                    return
    raise HostError(no_login(config.one("user"), shlex.join([*config.command, "true"])))


def _check_host_key(key: paramiko.PKey, known: Sequence[KnownKey], config: SshConfig) -> None:
    name = config.named.name
    fingerprint = f"{key.get_name()} {key.fingerprint}"
    if not _is_long(key, config):
        why = f"{name} has an RSA key of {key.get_bits()} bits, fewer than RequiredRSASize"
        raise HostError(HostFailure("host key", why, "Give the host a longer SSH host key."))
    if not known:
        raise HostError(unknown_key(name, fingerprint, shlex.join([*config.command, "true"])))
    if any(each.marker for each in known) or key.get_base64() not in (each.base64 for each in known):
        raise HostError(changed_key(name, fingerprint, known[0].forget))


def _allowed(config: SshConfig, option: str, algorithms: Sequence[str]) -> list[str]:
    """Return those of the `algorithms` that an option of the SSH configuration allows, in its order.

    All are returned if the installed `ssh` doesn't have that option.
    """
    listed = config.one(option.lower(), ",".join(algorithms)).split(",")
    return [each for each in listed if each in algorithms]


def _algorithms(kind: str) -> Sequence[str]:
    return RSA_SIGNATURES if kind.startswith("ssh-rsa") else (kind,)


def _is_long(key: paramiko.PKey, config: SshConfig) -> bool:
    return not key.get_name().startswith("ssh-rsa") or key.get_bits() >= int(
        config.one("requiredrsasize", "1024")
    )


def _user_keys(config: SshConfig, in_agent: Sequence[paramiko.PKey]) -> Iterator[paramiko.PKey]:
    """Yield keys in ssh's order: the agent's that are configured, the agent's others, then files."""
    files = {file: describe_key(file)[1:2] for file in config.identity_files()}
    held = [key for words in files.values() for key in in_agent if [key.fingerprint] == words]
    yield from held
    if not config.is_set("identitiesonly"):
        yield from (key for key in in_agent if [key.fingerprint] not in files.values())
    for file in files:
        loaded = _load(file)
        if loaded is not None and loaded.public_blob is not None:
            yield loaded  # with the certificate beside it
            loaded = copy.copy(loaded)
            loaded.public_blob = None
        if loaded is not None and all(key.fingerprint != loaded.fingerprint for key in held):
            yield loaded


def _load(file: Path) -> paramiko.PKey | None:
    """Return a private key; None if it is missing, encrypted, of an unknown type, or open to others."""
    try:
        status = file.stat()
        if status.st_uid == os.getuid() and status.st_mode & 0o077:
            return None
        return paramiko.PKey.from_path(file)
    except Exception:  # noqa: BLE001  each underlying library has its own exceptions
        return None


class _Agent(AgentSSH):
    """A connection to the SSH key agent at a given socket. If the agent is not running, it has no keys.

    Paramiko's own class can only use the socket in SSH_AUTH_SOCK.
    """

    def __init__(self, path: str | None, seconds: float) -> None:
        super().__init__()
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(seconds)
        if path:
            with suppress(OSError, paramiko.SSHException):
                self._socket.connect(path)
                self._connect(self._socket)  # type: ignore[attr-defined]  # what subclasses call

    def close(self) -> None:
        self._socket.close()
