"""Hosts behind sshd that share only this machine's kernel: each has its own files, processes and network.

They keep a test's servers and faults apart from the machine, but are no barrier against hostile code: their
root is the machine's root.
"""

from __future__ import annotations

import os
import pwd
import shutil
import stat
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

from .bare_system import make_usr
from .sshd_hosts import SshdHosts

if TYPE_CHECKING:
    from collections.abc import Mapping

COPIED_FROM_ETC = ("alternatives", "ld.so.cache", "protocols")
FOLDERS = ("dev", "etc", "mnt", "proc", "run/sshd", "sys", "tmp", "usr", "var/lib", "var/log", "var/tmp")
CLOCK_STEP_SECONDS = 100_000
"""How far apart the hosts' monotonic clocks are, as if they had booted at different times."""

INIT = """#!/bin/sh -e
mount -t tmpfs tmpfs /dev
mknod -m 666 /dev/null c 1 3
mknod -m 666 /dev/zero c 1 5
mknod -m 666 /dev/random c 1 8
mknod -m 666 /dev/urandom c 1 9
mknod -m 666 /dev/fuse c 10 229
mkdir /dev/pts
mkdir -m 1777 /dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts /dev/pts
ln -s pts/ptmx /dev/ptmx
ln -s /proc/self/fd /dev/fd
ln -s /proc/self/fd/0 /dev/stdin
ln -s /proc/self/fd/1 /dev/stdout
ln -s /proc/self/fd/2 /dev/stderr
hostname {name}
/usr/sbin/sshd -D -e -f /sshd_config &
wait
"""

ENTER_ROOT = """
mount --rbind "$0" "$0"
mount -o remount,bind,exec,suid "$0"
cd "$0"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys || echo "This machine lets no host have /sys." >&2
pivot_root . mnt
umount --lazy /mnt
exec env -i PATH=/usr/sbin:/usr/bin /init
"""

SHARE_USR = r"""
mount --rbind /usr "$0/usr"
findmnt --noheadings --list --output TARGET | while read -r mounted; do
    case $mounted in /usr | /usr/*) mount -o remount,bind,ro "$0$mounted" || [ ! -e "$0$mounted" ] ;; esac
done
mount -o remount,bind,ro "$0/usr"
"""
"""Each mount below /usr has to be made read-only by itself."""


class BareMachines(SshdHosts):
    """Hosts without Python, a compiler or a server (`bare_system.py`). They start in a moment."""

    def boot(self, name: str) -> None:
        """Start a host in namespaces of its own."""
        root = self.install(name)
        mounts = self.furnish(root)
        clock = ["--time", "--monotonic", str(CLOCK_STEP_SECONDS * (1 + self.names.index(name)))]
        apart = ["unshare", "--mount", "--uts", "--ipc", "--pid", "--kill-child", *clock]
        self.serve(name, [*apart, "sh", "-ec", mounts + ENTER_ROOT, root])

    def users(self) -> Mapping[str, int]:
        """Return the IDs of a host's users. Each can log in with the hosts' key."""
        return {"root": 0, "sshd": 100, "nobody": 65534}

    def furnish(self, root: Path) -> str:
        """Give a host its programs, and return the commands that mount any others."""
        if not (usr := self.folder / "usr").exists():
            make_usr(usr)
        shutil.copytree(usr, root / "usr", copy_function=os.link, dirs_exist_ok=True)
        return ""

    def copy_settings(self, etc: Path) -> None:
        """Copy what a host needs of this machine's /etc."""
        found = [name for name in COPIED_FROM_ETC if Path("/etc", name).exists()]
        subprocess.run(["cp", "-a", *found, etc], cwd="/etc", check=True)  # noqa: S603, S607  wherever it is installed

    def files(self, name: str) -> dict[str, str]:
        """Return the texts of the files that are written for a host, by their paths from its root."""
        users = self.users().items()
        return {
            "etc/passwd": "".join(f"{user}:*:{uid}:{uid}::/:/bin/sh\n" for user, uid in users),
            "etc/group": "".join(f"{user}:*:{uid}:\n" for user, uid in users),
            "etc/hosts": f"127.0.0.1 localhost {name}\n",
            "etc/pam.d/other": "account required pam_permit.so\nsession required pam_permit.so\n",
            "init": INIT.format(name=name),
        }

    def install(self, name: str) -> Path:
        """Make the root folder of a host."""
        root = self.folder / name
        self.configure_sshd(root, seen_as=Path("/"))
        for folder in FOLDERS:
            (root / folder).mkdir(parents=True)
        for folder in ("tmp", "var/tmp"):
            (root / folder).chmod(0o1777)
        for folder in ("bin", "sbin", "lib", "lib64"):
            (root / folder).symlink_to(f"usr/{folder}")
        (root / "var/run").symlink_to("../run")
        self.copy_settings(root / "etc")
        for path, text in self.files(name).items():
            (root / path).parent.mkdir(exist_ok=True)
            (root / path).write_text(text, encoding="utf-8")
        (root / "init").chmod(0o755)
        return root


class EquippedMachines(BareMachines):
    """Hosts that see this machine's /usr, read-only, and so have its servers and interpreters.

    Those need their users and settings too. So a host gets the names of the machine's users, and a copy of
    the files in /etc that every user may read.
    """

    def users(self) -> Mapping[str, int]:
        return {**super().users(), **{user.pw_name: user.pw_uid for user in pwd.getpwall()}}

    def furnish(self, root: Path) -> str:  # noqa: ARG002  the script gets it as $0
        return SHARE_USR

    def files(self, name: str) -> dict[str, str]:
        return {
            **super().files(name),
            "etc/hostname": f"{name}\n",
            "etc/resolv.conf": "",
            # The machine's own sources of users may say that root's account is locked.
            "etc/nsswitch.conf": "".join(
                f"{kind}: files\n" for kind in ("passwd", "group", "shadow", "hosts")
            ),
        }

    def copy_settings(self, etc: Path) -> None:
        # A copied link in place of one of these could lead its text into a file of the machine.
        written = {Path("/", *Path(path).parts[:2]) for path in self.files("")}

        def left_out(folder: str, names: list[str]) -> list[str]:
            paths = (Path(folder, name) for name in names)
            return [path.name for path in paths if path in written or not _is_public(path)]

        shutil.copytree("/etc", etc, symlinks=True, ignore=left_out, dirs_exist_ok=True)


def _is_public(path: Path) -> bool:
    mode = path.lstat().st_mode
    return bool(mode & stat.S_IROTH) and (stat.S_ISREG(mode) or stat.S_ISDIR(mode) or stat.S_ISLNK(mode))
