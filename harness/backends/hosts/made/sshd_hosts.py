"""Real sshd servers, each in a network namespace of this machine.

A host accepts only the key that is made with it. Its sshd dies with the thread that started it.
"""

from __future__ import annotations

import shutil
import socket
import subprocess
import time
from pathlib import Path
from typing import TYPE_CHECKING, Self

from ....agent.process_tree import die_with_parent
from ....errors import UsageError
from ...netns.network import Network

if TYPE_CHECKING:
    from collections.abc import Sequence

SSH_PORT = 22
SSHD = """
HostKey "{folder}/host_key"
AuthorizedKeysFile "{folder}/authorized_keys"
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
Subsystem sftp internal-sftp
SetEnv SHLVL=2
"""
"""With that level a bash doesn't read the start-up files of this machine's user."""
RETRY_SECONDS = 0.02


class SshdHosts:
    """Hosts h1, h2, ... with an sshd each, and the file `config` with which `ssh -F` logs in to them.

    Their files go into `folder`. They have the given `addresses`, or else those of `Network`. Within a `with`
    block they are up, and the calling thread is in their network.
    """

    boot_seconds = 60

    def __init__(self, folder: Path, count: int, addresses: Sequence[str] = ()) -> None:
        self.folder = folder
        self.names = host_names(count)
        self.network = Network(self.names, dict(zip(self.names, addresses, strict=False)))
        self.config = folder / "config"
        self.known = folder / "known_hosts"
        self.key = folder / "key"
        self._daemons: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        self.network.open()
        try:
            self._start_hosts()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for daemon in self._daemons:
            daemon.kill()
            daemon.wait()
        self.network.close()

    def _start_hosts(self) -> None:
        self.make_key(self.key)
        lines = ["Host *", "User root", "IdentitiesOnly yes"]
        files = {"IdentityFile": self.key, "UserKnownHostsFile": self.known}
        lines += [f'{option} "{file}"'.replace("%", "%%") for option, file in files.items()]
        for name, address in self.network.addresses.items():
            self.boot(name)
            lines += [f"Host {name}", f"  HostName {address}"]
        self.config.write_text("\n".join(lines) + "\n", encoding="utf-8")
        self.know()
        for name in self.names:
            self.wait_for_port(name, SSH_PORT)

    def boot(self, name: str) -> None:
        """Start a host. This one shares all but its network with the machine."""
        Path("/run/sshd").mkdir(exist_ok=True)  # which sshd wants, and Debian makes at its start
        home = self.folder / name
        self.configure_sshd(home, seen_as=home)
        self.serve(name, ["/usr/sbin/sshd", "-D", "-e", "-f", str(home / "sshd_config")])

    def configure_sshd(self, home: Path, seen_as: Path) -> None:
        """Make the folder `home` with the keys and settings of an sshd, which sees it as `seen_as`."""
        home.mkdir()
        self.make_key(home / "host_key")
        shutil.copy(self.key.with_suffix(".pub"), home / "authorized_keys")
        (home / "sshd_config").write_text(SSHD.format(folder=seen_as), encoding="utf-8")

    def serve(self, name: str, command: Sequence[str | Path]) -> subprocess.Popen[bytes]:
        """Have a host run a daemon."""
        with self.network.inside(name), self._log(name).open("ab") as log:
            daemon = subprocess.Popen(  # noqa: S603  a list
                command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=die_with_parent,  # noqa: PLW1509  it takes no lock
            )
        self._daemons.append(daemon)
        return daemon

    def know(self) -> None:
        """Write down the hosts' keys as those of their addresses."""
        with self.known.open("w", encoding="utf-8") as known:
            for name, address in self.network.addresses.items():
                key = (self.folder / name / "host_key.pub").read_text(encoding="utf-8")
                known.write(f"{address} {key}")

    @staticmethod
    def make_key(path: Path) -> None:
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)  # noqa: S603, S607  wherever it is installed

    def wait_for_port(self, name: str, port: int) -> None:
        """Wait until a host listens on a port. Raises UsageError if it doesn't in time, or all have ended."""
        deadline = time.monotonic() + self.boot_seconds
        while True:
            try:
                socket.create_connection((self.network.addresses[name], port)).close()
            except OSError:
                have_ended = all(daemon.poll() is not None for daemon in self._daemons)
                if have_ended or time.monotonic() > deadline:
                    said = self._log(name).read_text(encoding="utf-8", errors="replace").strip()
                    last_line = said.rpartition("\n")[2] or "It printed nothing."
                    raise UsageError(f"Nothing listens on port {port} of {name}. {last_line}") from None
                time.sleep(RETRY_SECONDS)
            else:
                return

    def _log(self, name: str) -> Path:
        return self.folder / f"{name}.log"


def host_names(count: int) -> list[str]:
    return [f"h{number}" for number in range(1, count + 1)]
