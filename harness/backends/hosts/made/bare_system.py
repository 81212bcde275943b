"""Makes the /usr of a bare host: sshd, a shell and some tools, but no Python, compiler, tar or server.

They are this machine's programs with their libraries, so nothing is downloaded.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from ..bundle import shared_libraries

PROGRAMS = (
    *("sshd", "sh", "sudo", "mount", "umount", "hostname", "find", "grep", "flock", "pidof", "gzip"),
    *("cat", "chmod", "dirname", "env", "head", "id", "ln", "ls", "mkdir", "mknod", "mktemp", "mv"),
    *("rm", "rmdir", "sha256sum", "sleep", "stat", "tail", "timeout", "touch", "tr", "uname"),
    *("ip", "tc", "nft", "iptables", "iptables-restore", "iptables-save"),
)
LIBRARIES = (
    *(f"lib/*-linux-gnu/lib{name}.so.?" for name in ("dl", "m", "pthread", "rt")),  # the rest of glibc
    "lib/openssh/sshd-*",
    "libexec/sudo/sudoers.so",
    "lib/*/security/pam_permit.so",
    *(
        f"lib/*/xtables/libxt_{name}.so"
        for name in (
            "standard",
            "tcp",
            "udp",
            "NFQUEUE",
            "statistic",
            "length",
            "u32",
            "addrtype",
            "owner",
            "recent",
        )
    ),
)


def make_usr(usr: Path) -> None:
    """Fill a new folder. A program that this machine lacks is left out."""
    found = (shutil.which(name, path="/usr/sbin:/usr/bin") for name in PROGRAMS)
    libraries = [file for pattern in LIBRARIES for file in Path("/usr").glob(pattern)]
    programs = [*map(Path, filter(None, found)), *libraries]
    for file in (*programs, *shared_libraries(programs)):
        copy = usr / os.path.relpath(file, "/usr" if file.is_relative_to("/usr") else "/")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)
