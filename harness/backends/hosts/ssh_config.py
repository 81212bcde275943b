"""Reads the user's OpenSSH configuration for a host: options, known keys and identity files.

All queries go to OpenSSH's own programs (`ssh -G`, `ssh-keygen -F`), so parsing and host pattern matching
can't differ from `ssh`.
"""

from __future__ import annotations

import os
import pwd
import shlex
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ...errors import UsageError
from .failures import HostError, HostFailure

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .inventory import NamedHost


class KnownKey(NamedTuple):
    """A line of a known_hosts file. `marker` is "@revoked", "@cert-authority" or empty."""

    marker: str
    kind: str
    base64: str
    host: str
    file: Path

    @property
    def forget(self) -> str:
        """The `ssh-keygen` command that removes this host's keys from the known_hosts file."""
        return shlex.join(["ssh-keygen", "-f", str(self.file), "-R", self.host])


class SshConfig(NamedTuple):
    """The effective ssh configuration of a host (`ssh -G`): the values of each keyword."""

    named: NamedHost
    values: Mapping[str, Sequence[str]]

    def one(self, keyword: str, default: str = "") -> str:
        """Return the value of a single-valued keyword."""
        return next(iter(self.values.get(keyword, ())), default)

    def is_set(self, keyword: str) -> bool:
        """Return whether an option is turned on or has a value."""
        return self.one(keyword, "none") not in ("none", "no", "false")

    @property
    def command(self) -> list[str]:
        """The command that logs in by hand."""
        options = ["-F", self.named.config] if self.named.config else []
        return ["ssh", *options, self.named.name]

    @property
    def jump(self) -> str:
        """The jump host or proxy, or "" for a direct connection."""
        return next((self.one(config) for config in ("proxyjump", "proxycommand") if self.is_set(config)), "")

    @property
    def agent(self) -> str | None:
        """The socket of the key agent, if one is to be used."""
        named = self.one("identityagent", "SSH_AUTH_SOCK")
        if named == "SSH_AUTH_SOCK" or (named.startswith("$") and not named.startswith("${")):
            return os.environ.get(named.removeprefix("$"))
        return None if named == "none" else str(self._expand(named))

    @property
    def known_hosts_files(self) -> list[str]:
        """The paths of the user's and the system's known_hosts files.

        `ssh -G` doesn't quote them, so a path that contains a space is wrongly split in pieces.
        """
        names = f"{self.one('userknownhostsfile')} {self.one('globalknownhostsfile')}".split()
        return [name for name in names if name != "none"]

    def known_keys(self) -> list[list[KnownKey]]:
        """Return the host's known_hosts entries: one list for each name that ssh looks up, in ssh's order."""
        host = self.one("hostname")
        port = self.one("port", "22")
        names = [host] if port == "22" else [f"[{host}]:{port}", host]
        if self.one("hostkeyalias"):
            names = [self.one("hostkeyalias")]
        # `ssh -G` has filled in the tokens of these already, so a % that is left is part of the name.
        named = (self._expand(name.replace("%", "%%")) for name in self.known_hosts_files)
        files = [path for path in named if os.access(path, os.R_OK)]
        return [[key for path in files for key in _look_up(name, path)] for name in names]

    def identity_files(self) -> list[Path]:
        """Return the files of the user's keys. Some may not exist."""
        return [self._expand(name) for name in self.values.get("identityfile", ()) if name != "none"]

    def _expand(self, name: str) -> Path:
        """Return a file name with `~`, tokens such as `%h` and `${VARIABLE}` filled in."""
        if "%" in name or "${" in name:
            # `ssh -G` prints IdentityFile as it was written, but fills in the same tokens in ControlPath.
            quoted = name.replace("\\", "\\\\").replace('"', '\\"')
            name = read_ssh_config(self.named, ask(self.named, f'-oControlPath="{quoted}"')).one(
                "controlpath"
            )
        if name.startswith("~/"):
            return Path(pwd.getpwuid(os.getuid()).pw_dir, name[2:])  # ssh ignores $HOME
        return Path(os.path.expanduser(name))  # noqa: PTH111  Path's raises for an unknown user


def ask(named: NamedHost, *options: str) -> subprocess.Popen[str]:
    """Start `ssh -G` for a host. Raises UsageError if there is no `ssh`."""
    command = ["ssh", "-G", "-T", *options, *(["-F", named.config] if named.config else []), "--", named.name]
    try:
        return subprocess.Popen(  # noqa: S603  a list
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors="surrogateescape"
        )
    except FileNotFoundError:
        raise UsageError("There is no `ssh` on this machine; install the OpenSSH client.") from None


def read_ssh_config(named: NamedHost, asked: subprocess.Popen[str]) -> SshConfig:
    """Parse the output of `ssh -G`. Raises HostError if ssh rejects its configuration."""
    printed, complaint = asked.communicate()
    if asked.returncode:
        raise HostError(
            HostFailure("configuration", " ".join(complaint.split()), "Correct the ssh configuration.")
        )
    values = defaultdict(list)
    for line in printed.splitlines():
        keyword, _, value = line.partition(" ")
        values[keyword].append(value)
    return SshConfig(named, values)


def describe_key(identity: Path) -> list[str]:
    """Return size, fingerprint, comment and type of an identity, which may be encrypted or only a `.pub`."""
    for path in (identity, Path(f"{identity}.pub")):
        if os.access(path, os.R_OK) and (words := _keygen("-l", "-f", str(path)).split()):
            return words
    return []


def _look_up(host: str, file: Path) -> list[KnownKey]:
    """Return the lines of a file that match a host. `ssh-keygen` is fast on large and hashed files."""
    found = []
    for line in _keygen("-F", host, "-f", str(file)).splitlines():
        words = line.split()
        marker = words.pop(0) if line.lstrip().startswith("@") else ""
        if len(words) >= 3 and not words[0].startswith("#"):
            found.append(KnownKey(marker, words[1], words[2], host, file))
    return found


def _keygen(*arguments: str) -> str:
    return subprocess.run(  # noqa: S603  a list
        ["ssh-keygen", *arguments],  # noqa: S607  wherever `ssh` is
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    ).stdout
