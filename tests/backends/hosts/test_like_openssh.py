"""Both transports log in exactly where the `ssh` client does, over a table of configurations.

The server is a real sshd on loopback, and the agent a real ssh-agent; the tests start both.
"""

import os
import shutil
import socket
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pytest

from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.backends.hosts.paramiko_transport import ParamikoTransport
from splitbrain.backends.hosts.ssh import OpenSsh, find
from tests.servers.own_servers import eventually

SSHD = shutil.which("sshd", path="/usr/sbin:/usr/bin")
pytestmark = [pytest.mark.cluster, pytest.mark.needs("sshd")]

SERVER = """
HostKey {dir}/host
HostKey {dir}/host_rsa
HostCertificate {dir}/host-cert.pub
AuthorizedKeysFile {dir}/authorized
TrustedUserCAKeys {dir}/ca.pub
KexAlgorithms curve25519-sha256,curve25519-sha256@libssh.org
StrictModes no
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
SetEnv SHLVL=2
"""
USUAL = """
HostName 127.0.0.1
Port {port}
UserKnownHostsFile {here}/known
GlobalKnownHostsFile {here}/global
HostKeyAlgorithms -*-cert-*
"""
CERTIFIED = "HostKeyAlgorithms ssh-ed25519-cert-v01@openssh.com,ssh-ed25519"
KNOWN = "{at} {host}"


class Case(NamedTuple):
    """`refused` is part of our reason where ssh refuses; `paramiko` is whether that library can do it."""

    config: str = ""
    known: str = KNOWN
    identity: str = "{dir}/user"
    refused: str = ""
    paramiko: bool = True
    agent: bool = False
    """Whether SSH_AUTH_SOCK is set. The agent holds the keys `other` and `locked`."""


CASES = {
    "plain": Case(),
    "plain, though the host has a certificate": Case(CERTIFIED),
    # Which hosts are trusted
    "unknown host": Case(known="", refused="not in known_hosts"),
    "changed key": Case(known="{at} {other}", refused="has changed"),
    "two keys of a type, ours first": Case(known="{at} {host}\n{at} {other}"),
    "two keys of a type, ours last": Case(known="{at} {other}\n{at} {host}"),
    "only the RSA key known": Case(known="{at} {host_rsa}"),
    "no port": Case(known="127.0.0.1 {host}"),
    "no port, and another key with it": Case(known="127.0.0.1 {host}\n{at} {other}", refused="has changed"),
    "another port": Case(known="[127.0.0.1]:1 {host}", refused="not in known_hosts"),
    "pattern": Case(known="[127.0.0.*]:* {host}"),
    "negated pattern": Case(known="!*127.0.0.1*,* {host}", refused="not in known_hosts"),
    "lines that mean nothing": Case(known="# é\n{at} ssh-new AAAA\n{at}\n\n  {at} {host}"),
    "alias": Case("HostKeyAlias Db1", known="db1 {host}"),
    "alias that is not known": Case("HostKeyAlias db1", refused="not in known_hosts"),
    "global file": Case("UserKnownHostsFile none\nGlobalKnownHostsFile {here}/known"),
    "token in a file name": Case("UserKnownHostsFile {here}/none {here}/known-%h"),
    "blank in a file name": Case('UserKnownHostsFile "{here}/known too"', paramiko=False),
    "@revoked": Case(known="{at} {host}\n@revoked * {host}", refused="revoked", paramiko=False),
    "@revoked, another key": Case(known="{at} {host}\n@revoked * {other}", paramiko=False),
    "@revoked, another host": Case(known="{at} {host}\n@revoked elsewhere {host}"),
    "@revoked authority": Case(
        CERTIFIED, known="{at} {host}\n@revoked * {ca}", refused="revoked", paramiko=False
    ),
    "@cert-authority": Case(CERTIFIED, known="@cert-authority * {ca}", paramiko=False),
    "RevokedHostKeys": Case("RevokedHostKeys {dir}/host.pub", refused="revoked", paramiko=False),
    "RevokedHostKeys, a KRL": Case("RevokedHostKeys {dir}/krl", refused="revoked", paramiko=False),
    "RevokedHostKeys, missing": Case("RevokedHostKeys {dir}/none", refused="revoked keys", paramiko=False),
    "RevokedHostKeys, another key": Case("RevokedHostKeys {dir}/other.pub", paramiko=False),
    "KnownHostsCommand": Case(
        "KnownHostsCommand /bin/echo @revoked * {host}", refused="revoked", paramiko=False
    ),
    "HostKeyAlgorithms": Case("HostKeyAlgorithms rsa-sha2-512", refused="has changed"),
    "RequiredRSASize": Case("RequiredRSASize 3072", known="{at} {host_rsa}", refused="host key"),
    "a cipher that paramiko lacks": Case("Ciphers chacha20-poly1305@openssh.com", paramiko=False),
    # Which keys are offered
    "wrong key": Case(identity="{dir}/other", refused="accepts no key"),
    "second key": Case("IdentityFile {dir}/other"),
    "RSA key": Case(identity="{dir}/user_rsa"),
    "key that others can read": Case(identity="{dir}/open", refused="accepts no key"),
    "%h in IdentityFile": Case(identity='"{dir}/for %h-%n"'),
    "variable in IdentityFile": Case(identity="${{KEYS}}/user"),
    "certificate beside the key": Case(identity="{dir}/certified"),
    "PubkeyAcceptedAlgorithms": Case("PubkeyAcceptedAlgorithms rsa-sha2-512", refused="accepts no key"),
    "PubkeyAuthentication no": Case("PubkeyAuthentication no", refused="accepts no key", paramiko=False),
    "encrypted key, no agent": Case(identity="{dir}/locked", refused="accepts no key"),
    "agent": Case(identity="{dir}/none", agent=True),
    "IdentitiesOnly, encrypted key": Case("IdentitiesOnly yes", identity="{dir}/locked", agent=True),
    "IdentitiesOnly, public key": Case("IdentitiesOnly yes", identity="{dir}/locked.pub", agent=True),
    "IdentitiesOnly, wrong key": Case(
        "IdentitiesOnly yes", identity="{dir}/other", agent=True, refused="accepts no key"
    ),
    "IdentityAgent": Case("IdentityAgent {agent}", identity="{dir}/none"),
    "IdentityAgent in a variable": Case("IdentityAgent $AGENT", identity="{dir}/none"),
    "IdentityAgent none": Case(
        "IdentityAgent none", identity="{dir}/none", agent=True, refused="accepts no key"
    ),
    "IdentityAgent that is gone": Case("IdentityAgent {dir}/none"),
}


def keygen(*arguments):
    subprocess.run(["ssh-keygen", "-q", *map(str, arguments)], check=True, capture_output=True)


def make_keys(folder):
    """Return the public keys by name."""
    for name in ("host", "user", "other", "locked", "ca", "certified"):
        keygen("-t", "ed25519", "-N", "", "-C", "", "-f", folder / name)
    for name in ("host_rsa", "user_rsa"):
        keygen("-t", "rsa", "-b", 2048, "-N", "", "-C", "", "-f", folder / name)
    public = {path.stem: path.read_text().strip() for path in folder.glob("*.pub")}
    keygen("-s", folder / "ca", "-I", "host", "-h", "-n", "127.0.0.1", folder / "host.pub")
    keygen("-s", folder / "ca", "-I", "user", "-n", folder.owner(), folder / "certified.pub")
    keygen("-k", "-f", folder / "krl", folder / "host.pub")
    (folder / "authorized").write_text(
        "".join(f"{public[name]}\n" for name in ("user", "user_rsa", "locked"))
    )
    shutil.copy(folder / "user", folder / "for 127.0.0.1-db")
    Path(shutil.copy(folder / "user", folder / "open")).chmod(0o644)
    return public


def serve(listener, config):
    """Give each connection to an sshd of its own, until the listener is shut down."""
    daemons = []
    with suppress(OSError):
        while True:
            with listener.accept()[0] as connection:
                command = [SSHD, "-i", "-E", f"{config}.log", "-f", config]
                daemons.append(subprocess.Popen(command, stdin=connection, stdout=connection))
    for daemon in daemons:
        daemon.kill()
        daemon.wait()


@pytest.fixture(scope="module")
def server():
    """The words that cases fill in."""
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    # The path of a socket must be short.
    with tempfile.TemporaryDirectory() as name, socket.create_server(("127.0.0.1", 0)) as listener:
        folder = Path(name)
        port = listener.getsockname()[1]
        words = {**make_keys(folder), "dir": folder, "port": port, "at": f"[127.0.0.1]:{port}"}
        words["agent"] = f"{folder}/agent"
        (folder / "sshd_config").write_text(SERVER.format(**words))
        thread = threading.Thread(target=serve, args=(listener, folder / "sshd_config"))
        thread.start()
        with subprocess.Popen(["ssh-agent", "-D", "-a", words["agent"]], stdout=subprocess.PIPE) as agent:
            try:
                agent.stdout.readline()
                add = ["ssh-add", "-q", folder / "other", folder / "locked"]
                subprocess.run(add, env={**os.environ, "SSH_AUTH_SOCK": words["agent"]}, check=True)
                keygen("-p", "-P", "", "-N", "a passphrase", "-a", 1, "-f", folder / "locked")
                yield words
            finally:
                agent.terminate()
                listener.shutdown(socket.SHUT_RDWR)
                thread.join()


@pytest.fixture
def configure(server, tmp_path, monkeypatch):
    """Return a function that writes the files of a case, and returns the name of its configuration."""

    def write(case):
        words = {**server, "here": tmp_path}
        for name in ("known", "known too", "known-127.0.0.1"):
            (tmp_path / name).write_text(case.known.format(**words) + "\n", encoding="utf-8")
        (tmp_path / "config").write_text(
            f"{case.config}\nIdentityFile {case.identity}{USUAL}".format(**words)
        )
        monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
        monkeypatch.setenv("SSH_AUTH_SOCK" if case.agent else "AGENT", server["agent"])
        monkeypatch.setenv("KEYS", str(server["dir"]))
        return str(tmp_path / "config")

    return write


def attempt(config, via):
    """Log in; return why that failed, or None."""
    hosts, failures = find([NamedHost("db", via=via, config=config)])
    if failures:
        return str(failures["db"])
    transport = hosts[0].transport
    with tempfile.TemporaryFile() as log:
        read, write = transport.run(["echo", "logged in"], log)
        os.close(write)
        with os.fdopen(read) as output:
            said = output.read()
        transport.close()
        log.seek(0)
        return None if said == "logged in\n" else str(transport.failure(log.read().decode()))


def ssh_logs_in(config):
    command = ["ssh", "-F", config, "-oBatchMode=yes", "db", "true"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
@pytest.mark.slow
def test_each_transport_logs_in_where_ssh_does_and_nowhere_else(configure, case):
    config = configure(case)
    assert ssh_logs_in(config) == (not case.refused)
    for via in ("openssh", "paramiko") if case.paramiko else (None,):
        failure = attempt(config, via)
        assert case.refused in (failure or "") if case.refused else failure is None, (via, failure)
    (host,), _ = find([NamedHost("db", config=config)])
    assert isinstance(host.transport, OpenSsh) != case.paramiko
    if not case.paramiko:
        assert "paramiko does not support" in attempt(config, "paramiko")


@pytest.mark.costly
@pytest.mark.parametrize("via", ["openssh", "paramiko"])
def test_hashed_names_are_found(configure, tmp_path, via):
    config = configure(Case())
    keygen("-H", "-f", tmp_path / "known")
    assert "127.0.0.1" not in (tmp_path / "known").read_text()
    assert attempt(config, via) is None


@pytest.mark.costly
@pytest.mark.parametrize("via", ["openssh", "paramiko"])
def test_an_unknown_host_is_refused_even_where_ssh_would_accept_it(configure, via):
    config = configure(Case("StrictHostKeyChecking accept-new", known=""))
    assert "not in known_hosts" in attempt(config, via)
    assert ssh_logs_in(config)
    assert attempt(config, via) is None, "the suggested command works"


@pytest.mark.slow
def test_ssh_takes_over_after_one_failed_login_of_paramiko(configure, server, tmp_path):
    """The key was signed after the agent got it, so only its certificate is in a file."""
    key = shutil.copy(server["dir"] / "other.pub", tmp_path / "key.pub")
    keygen("-s", server["dir"] / "ca", "-I", "user", "-n", tmp_path.owner(), key)
    config = configure(Case("IdentitiesOnly yes", identity="{here}/key", agent=True))
    log = server["dir"] / "sshd_config.log"
    log.write_text("")  # earlier tests have been refused too
    assert "accepts no key" in attempt(config, "paramiko")
    refused = "authenticating user"  # as in "Connection closed by ..." and "Disconnected from ..."
    eventually(lambda: refused in log.read_text())
    log.write_text("")
    with ThreadPoolExecutor() as logins:
        assert list(logins.map(attempt, [config] * 4, [None] * 4)) == [None] * 4
    assert log.read_text().count(refused) == 1
    assert "accepts no key" in attempt(configure(Case(identity="{dir}/other")), None)


@pytest.mark.slow
def test_logins_overlap_once_one_has_worked(configure, monkeypatch):
    config = configure(Case())
    assert attempt(config, "paramiko") is None
    both = threading.Barrier(2, timeout=20)
    log_in = ParamikoTransport._log_in
    monkeypatch.setattr(ParamikoTransport, "_log_in", lambda self: (both.wait(), log_in(self)))
    with ThreadPoolExecutor() as logins:
        assert list(logins.map(attempt, [config] * 2, ["paramiko"] * 2)) == [None] * 2


@pytest.mark.slow
def test_a_certificate_in_a_file_of_its_own_is_left_to_ssh(configure, server, tmp_path):
    shutil.copy(server["dir"] / "certified", tmp_path / "key")
    config = configure(Case("CertificateFile {dir}/certified-cert.pub", identity="{here}/key"))
    assert attempt(config, None) is None
