"""Resolves SSH hosts from the user's configuration (`ssh_config.py`) and picks a client for each.

There are two clients. The `paramiko` library needs no process per host and reports precise errors. `openssh`
is the system's `ssh`, used wherever paramiko can't honour the configuration.

Which client is used, by what the configuration has:

    IdentityFile with tokens, IdentitiesOnly, IdentityAgent, HostKeyAlias, RequiredRSASize, AddressFamily,
    lists of algorithms; known hosts that are hashed, have several keys or lack the port
        By default: paramiko. With `via=paramiko`: works.
    @revoked or @cert-authority lines for the host, RevokedHostKeys, KnownHostsCommand, CheckHostIP,
    VerifyHostKeyDNS, NoHostAuthenticationForLocalhost, GSSAPIKeyExchange
        By default: `ssh`. With `via=paramiko`: refused.
    ProxyJump, ProxyCommand, BindAddress, BindInterface; only algorithms that paramiko lacks; logins without
    public keys
        By default: `ssh`. With `via=paramiko`: refused.
    hardware keys, CertificateFile, PKCS11Provider, HostbasedAuthentication
        By default: `ssh`. With `via=paramiko`: other keys are tried.

The configuration does not show all: an agent may hold certificates, and a server may restrict its algorithms
or ask for Kerberos. So by default `ssh` takes over after paramiko has failed to log in, also for the host's
further logins.

Both clients differ from plain `ssh` in two ways: they never prompt, and they refuse an unknown or changed
host key whatever `StrictHostKeyChecking` says.
"""

from __future__ import annotations

import hashlib
import re
import shlex
import socket
from dataclasses import replace
from importlib.util import find_spec
from typing import TYPE_CHECKING

from ...agent.bootstrap import DEFAULT_FOLDER
from ...errors import UsageError
from .failures import HostError, HostFailure, no_name, read_ssh, refuse
from .remote import Host
from .ssh_config import SshConfig, ask, read_ssh_config
from .transport import CommandTransport, Transport

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .inventory import NamedHost


def reach(hosts: Sequence[NamedHost]) -> list[Host]:
    """Return the hosts, ready for login.

    Raises:
        UsageError: some hosts are unusable. The message names each, with advice.
        UndecidedError: the same, for transient failures.
    """
    found, failures = find(hosts)
    if failures:
        raise refuse(failures)
    return found


def reach_for_each(nodes: Sequence[str], hosts: Sequence[NamedHost]) -> list[Host]:
    """Return one `Host` entry for each node, assigning the hosts round-robin.

    A host with several nodes gets several entries, and so several logins. This raises what `reach` raises.
    """
    logins = reach(hosts)
    while waiting := nodes[len(logins) :]:
        further = zip(waiting, reach(hosts[: len(waiting)]), strict=False)
        logins += [replace(host, name=f"{host.name}+{node}", shares=host.name) for node, host in further]
    return logins


def find(hosts: Sequence[NamedHost]) -> tuple[list[Host], dict[str, HostFailure]]:
    """Return the hosts that can be tried, and why the others can't.

    Raises:
        UsageError: there is no `ssh` here, or a host is named twice.
    """
    names = [named.name for named in hosts]
    for name in names:
        if names.count(name) > 1:
            raise UsageError(f"The host {name} is named twice.")
    found = []
    failures = {}
    for named, asked in [(named, ask(named)) for named in hosts]:  # all at once
        try:
            found.append(_host(read_ssh_config(named, asked)))
        except HostError as error:
            failures[named.name] = error.failure
    return found, failures


def _host(config: SshConfig) -> Host:
    """Resolve a host. Raises HostError if it can't be reached."""
    named = config.named
    first, last = named.ports.split("-")
    address = named.address or _address(config)
    if ":" in address:
        raise HostError(_needs_ipv4(address))
    return Host(
        named.name,
        _transport(config),
        address,
        (int(first), int(last)),
        named.folder or default_folder(config.one("user")),
        config.jump,
        is_remote=True,
        is_exposed=named.network is None and not address.startswith("127."),
    )


def default_folder(user: str) -> str:
    """Return the folder that splitbrain uses on a host for an SSH user, unless another is chosen.

    It is derived from the user's name, because it is needed before the login, when the numeric ID is not
    known. The path is short and has no special characters, for the sake of Unix sockets and of scripts.
    """
    is_plain = re.fullmatch(r"[\w.-]{1,12}", user, re.ASCII)
    return DEFAULT_FOLDER + (user if is_plain else hashlib.sha256(user.encode()).hexdigest()[:12])


def _transport(config: SshConfig) -> Transport:
    via = config.named.via
    if via == "openssh" or (via is None and find_spec("paramiko") is None):
        return OpenSsh(config)
    if find_spec("paramiko") is None:
        advice = "Leave out via=paramiko to use the system's ssh."
        raise HostError(HostFailure("configuration", "paramiko is not installed", advice))
    from .paramiko_login import logs_in_otherwise, unsupported
    from .paramiko_transport import ParamikoTransport

    lacking = unsupported(config)
    if via is None and (lacking or logs_in_otherwise(config)):
        return OpenSsh(config)
    if lacking:
        advice = "Leave out via=paramiko to use the system's ssh."
        raise HostError(HostFailure("configuration", f"paramiko does not support {lacking}", advice))
    return ParamikoTransport(config, OpenSsh(config) if via is None else None)


def _address(config: SshConfig) -> str:
    """Return the IPv4 address of a host. Raises HostError if its name does not resolve."""
    name = config.one("hostname", config.named.name)
    try:
        return str(socket.getaddrinfo(name, None, socket.AF_INET, socket.SOCK_STREAM)[0][4][0])
    except (socket.gaierror, UnicodeError) as error:
        failure = no_name(name)
        if _has_ipv6(name):
            failure = _needs_ipv4(name)
        elif config.jump:
            advice = "Give the address at which the host's nodes can be reached: address=IP."
            failure = HostFailure("address", f"{name} can't be resolved from this machine", advice)
        elif getattr(error, "errno", None) == socket.EAI_AGAIN:
            failure = failure._replace(why=f"{name} can't be looked up at the moment", passing=True)
        raise HostError(failure) from error


def _has_ipv6(name: str) -> bool:
    try:
        return bool(socket.getaddrinfo(name, None, socket.AF_INET6))
    except (socket.gaierror, UnicodeError):
        return False


def _needs_ipv4(name: str) -> HostFailure:
    why = f"{name} is reached only over IPv6, and nodes and their faults need IPv4"
    return HostFailure("address", why, "Give the host an IPv4 address too, and name that with address=IP.")


class OpenSsh(CommandTransport):
    """A transport that uses the system's `ssh`.

    It never prompts, and never uses a shared connection, which could end at any time.
    """

    def __init__(self, config: SshConfig) -> None:
        options = (
            "BatchMode=yes",
            "StrictHostKeyChecking=yes",
            "ControlPath=none",
            "ClearAllForwardings=yes",
            "RequestTTY=no",
            "RemoteCommand=none",
        )
        # With -v, ssh prints the fingerprint of an unknown host.
        *ssh, host = config.command
        super().__init__([*ssh, "-v", *(f"-o{option}" for option in options), "--", host], one_line=True)
        self._config = config

    def failure(self, stderr: str) -> HostFailure:
        config = self._config
        return read_ssh(stderr, config.named.name, config.one("user"), shlex.join([*config.command, "true"]))
