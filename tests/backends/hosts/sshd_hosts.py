"""Real sshd servers on hosts of a network of this machine's own."""

from __future__ import annotations

import shutil
import socket
import subprocess
import time
from pathlib import Path

from splitbrain.backends.netns.network import Network

SSHD = """
HostKey {folder}/host_key
AuthorizedKeysFile {folder}/authorized_keys
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
SetEnv SHLVL=2
"""
"""With that level a bash doesn't read the start-up files of the user who runs the tests."""


class Servers:
    """Hosts h1, h2, ... of a network of their own, with an sshd each, and the way there for `ssh -F`."""

    boot_seconds = 60

    def __init__(self, folder: Path, count: int) -> None:
        self.folder = folder
        self.names = [f"h{number}" for number in range(1, count + 1)]
        self.network = Network(self.names)
        self.config = folder / "config"
        self.known = folder / "known_hosts"
        self.key = folder / "key"
        self._daemons: list[subprocess.Popen] = []

    def __enter__(self):
        self.network.open()
        try:
            self._start_hosts()
        except BaseException:
            self.__exit__()
            raise
        return self

    def _start_hosts(self) -> None:
        Path("/run/sshd").mkdir(exist_ok=True)  # which sshd wants, and Debian makes at its start
        self.make_key(self.key)
        lines = ["Host *", "User root", "IdentitiesOnly yes"]
        lines += [f"IdentityFile {self.key}", f"UserKnownHostsFile {self.known}"]
        for name, address in self.network.addresses.items():
            self.boot(name)
            lines += [f"Host {name}", f"  HostName {address}"]
        self.config.write_text("\n".join(lines) + "\n")
        self.know()
        for name in self.names:
            self.wait_for_port(name, 22)

    def boot(self, name: str) -> None:
        home = self.folder / name
        self.configure_sshd(home, seen_as=home)
        self.serve(name, ["/usr/sbin/sshd", "-D", "-e", "-f", str(home / "sshd_config")])

    def configure_sshd(self, home: Path, seen_as: Path) -> None:
        home.mkdir()
        self.make_key(home / "host_key")
        shutil.copy(self.key.with_suffix(".pub"), home / "authorized_keys")
        (home / "sshd_config").write_text(SSHD.format(folder=seen_as))

    def __exit__(self, *_):
        for daemon in self._daemons:
            daemon.kill()
            daemon.wait()
        self.network.close()

    def serve(self, name: str, command: list[str]) -> subprocess.Popen:
        """Have a host run a daemon."""
        with self.network.inside(name), (self.folder / f"{name}.log").open("ab") as log:
            self._daemons.append(subprocess.Popen(command, stdout=log, stderr=log))
        return self._daemons[-1]

    def know(self) -> None:
        """Write down the hosts' keys as those of their addresses."""
        keys = {name: (self.folder / name / "host_key.pub").read_text() for name in self.names}
        self.known.write_text("".join(f"{self.network.addresses[name]} {key}" for name, key in keys.items()))

    @staticmethod
    def make_key(path: Path) -> None:
        command = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(path)]
        subprocess.run(command, check=True)

    def wait_for_port(self, name: str, port: int) -> None:
        deadline = time.monotonic() + self.boot_seconds
        while True:
            try:
                socket.create_connection((self.network.addresses[name], port)).close()
            except OSError:
                assert time.monotonic() < deadline, f"nothing listens on {name} port {port}"
                time.sleep(0.02)
            else:
                return
