"""Uploads the agent's archive to a host and executes it.

This module is never imported there. The host's Python reads its source as the first line of standard input,
and its orders as the second. The archive follows if the host reports that it has none with that digest:

    {"run": name, "mode": "serve", "digest": sha256, "size": bytes, "folder": path or null} -> {"booted":
    {"have": true | false, "python": version}}   or   {"unfit": {"step": "folder", "why": text, "full": bool}}

The orders may also have `environment` for the agent, `timeout`, and `sudo`. With that, a login that may use
sudo answers {"again": login} and starts over as root. It is sent both lines again, with `login` among the
orders, and turns back into that user, but keeps the capabilities that faults need.

All files are in one folder owned by the user: the archive, cached for the next run, and a subfolder per run.
`/var/tmp` is on a local disk and survives a reboot, so leftovers can still be found. Runs share the folder,
and the last one may delete it. Its lock must therefore be held to change it or to rely on its contents.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import hashlib
import json
import os
import shutil
import signal
import stat
import subprocess
import sys
import time
from contextlib import suppress
from io import FileIO
from pathlib import Path
from typing import Any

INPUT_TIMEOUT_SECONDS = 10
"""The timeout in seconds for input from the controller, in case the connection broke unnoticed."""

MIN_FREE_BYTES = 100_000_000
"""Bytes that a run may need on a host."""

MARK = "SPLITBRAIN_RUN"
"""An environment variable of every process of a run, by which `leftovers.py` finds them."""

LOCK_RETRIES = 10
"""How often the folder may vanish during the wait for its lock before that is an error."""

ARCHIVE_TTL_SECONDS = 7 * 86_400
"""Seconds after which an archive, an uploaded file or a Python that no run has used is deleted."""

RUN, ARCHIVE = "splitbrain-run-", "splitbrain-agent-"
"""The prefixes of the names of a run's folder and of the agent's archive.

The user may choose a folder that holds other things too, and those are never touched.
"""

DEFAULT_FOLDER = "/var/tmp/splitbrain-of-"  # noqa: S108  `make_private` checks it
"""The folder on a remote host if the user names none. The name of the SSH user is appended to it."""

CACHE, PYTHON = "splitbrain-uploads", "splitbrain-python-"
"""The name of the folder of uploaded files, and the prefix of the folder of an uploaded Python."""

LOCK = "splitbrain-lock"
"""A file in our folder that is locked while runs begin or are cleaned up."""

OWNER = "owner"
"""A file in a run's folder with the mode of its agent. It is locked while the agent or its guard runs."""

PRIVILEGED = "SPLITBRAIN_PRIVILEGED"
"""An environment variable with the ID of the agent's process, if it has `CAPABILITIES`."""

CAPABILITIES = (
    1,  # CAP_DAC_OVERRIDE: to open /dev/fuse, and a server's files whatever their mode
    12,  # CAP_NET_ADMIN: to hold packets in a queue
    13,  # CAP_NET_RAW: to reset connections
    21,  # CAP_SYS_ADMIN: to mount the faulty disks
)
CAPABILITY_VERSION = 0x20080522
PR_SET_KEEPCAPS, PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE = 8, 47, 2


def main() -> None:
    """Read the orders, install the archive and execute the agent. On failure, leave no files behind."""
    signal.signal(signal.SIGALRM, give_up)
    orders = FileIO(0, closefd=False)  # unbuffered: what follows the archive is the agent's to read
    order = json.loads(orders.readline())
    signal.alarm(0)  # the loader set it
    timeout = order.get("timeout", INPUT_TIMEOUT_SECONDS)
    if "login" in order:
        return_to_login(**order["login"])
    elif order.get("sudo") and may_use_sudo(timeout):
        start_over_as_root()
    os.environ.update(order.get("environment", {}))
    signal.alarm(timeout)
    try:
        folder = Path(order["folder"] or numbered_folder())
        with suppress(FileNotFoundError):  # `enter` distinguishes a failure from a concurrent clean-up
            make_private(folder)
        archive = folder / f"{ARCHIVE}{order['digest'][:16]}.pyz"
        content = read(archive, order["digest"])
        say({"booted": {"have": bool(content), "python": sys.version.split()[0]}})
        content = content or receive(orders, order["size"], timeout)
        signal.alarm(0)
        # No clean-up may see the run's folder before it has an owner. This lock ends with the exec.
        _held = enter(folder)
        if not read(archive, order["digest"]):
            archive.unlink(missing_ok=True)  # runs that are going on have links to it
            archive.touch(0o600)  # it has the source of the user's system
            archive.write_bytes(content)
        archive.touch()
        for file in (folder / LOCK, *folder.glob(f"{ARCHIVE}*")):
            file.chmod(0o600)  # earlier releases left them readable
        expire(folder)
        run = folder / f"{RUN}{order['run']}"
        run.mkdir(0o700)
        claim(run, order["mode"])
        os.link(archive, run / "agent.pyz")  # so that the run keeps it if the other one is cleaned up
    except OSError as error:
        with suppress(OSError):
            folder.rmdir()  # if it is empty, it was made for this run
        full = error.errno in (errno.ENOSPC, errno.EDQUOT)
        with suppress(OSError):  # it may be the controller that is gone
            say({"unfit": {"step": "folder", "why": f"{error.filename}: {error.strerror}", "full": full}})
        sys.exit(1)
    os.environ[MARK] = str(run)
    os.environ["TMPDIR"] = str(run)  # for the files of a compiler that is killed
    command = [sys.executable, "-I", "-S", str(run / "agent.pyz"), order["mode"], str(run)]
    os.execv(sys.executable, command)  # noqa: S606  no shell is wanted


def numbered_folder() -> Path:
    """Return the default folder for splitbrain's files on this host, named after the numeric user ID.

    It is used if the controller names none. Earlier releases used it on remote hosts too.
    """
    return Path(f"/var/tmp/splitbrain-{os.getuid()}")  # noqa: S108  `make_private` checks it


def expire(folder: Path) -> None:
    """Delete the cached archives, uploaded files and copies of Python that no run has used for a while."""
    for kept in (*folder.glob(f"{ARCHIVE}*"), *folder.glob(f"{CACHE}/*"), *brought_pythons(folder)):
        with suppress(FileNotFoundError):  # uploads don't take the lock
            if kept.stat().st_mtime < time.time() - ARCHIVE_TTL_SECONDS:
                remove(kept)


def brought_pythons(folder: Path) -> set[Path]:
    """Return the copies of Python that splitbrain has uploaded to this host.

    They are in `folder`, or beside the running Python if programs can't be executed from that folder.
    """
    running = Path(sys.prefix)
    places = {folder, running.parent} if running.name.startswith(PYTHON) else {folder}
    return {python for place in places for python in place.glob(f"{PYTHON}*")}


def remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path, ignore_errors=True)
    else:
        path.unlink(missing_ok=True)


def may_use_sudo(timeout: int) -> bool:
    """Return whether sudo would give this login `CAPABILITIES`, without asking for a password."""
    if os.getuid() == 0:
        return False
    # The root of a container may lack them too.
    show = "print(open('/proc/self/status').read().partition('CapPrm:')[2].split()[0])"
    command = ["sudo", "-n", sys.executable, "-I", "-S", "-c", show]
    try:
        shown = subprocess.check_output(  # noqa: S603  this very Python
            command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, timeout=timeout
        )
        permitted = int(shown, 16)
    except (OSError, ValueError, subprocess.SubprocessError):
        return False
    return all(permitted & (1 << capability) for capability in CAPABILITIES)


def start_over_as_root() -> None:
    login = {"user": os.getuid(), "group": os.getgid(), "groups": os.getgroups()}
    say({"again": {**login, "environment": dict(os.environ)}})
    os.execvp("sudo", ["sudo", "-n", sys.executable, *sys.orig_argv[1:]])  # noqa: S606, S607  wherever the host has it


def return_to_login(user: int, group: int, groups: list[int], environment: dict[str, str]) -> None:
    """Undo what sudo did, except for `CAPABILITIES`."""
    prctl(PR_SET_KEEPCAPS, 1)
    os.setgroups(groups)
    os.setgid(group)
    os.setuid(user)
    set_capabilities(inherited=True)
    os.environ.clear()
    os.environ.update(environment)
    os.environ[PRIVILEGED] = str(os.getpid())


def set_capabilities(*, inherited: bool, capabilities: tuple[int, ...] = CAPABILITIES) -> None:
    """Set this thread's Linux capabilities to exactly `capabilities`.

    With `inherited`, the programs that it executes get them too.
    """
    mask = sum(1 << capability for capability in capabilities)
    header = (ctypes.c_uint32 * 2)(CAPABILITY_VERSION, 0)
    # Effective, permitted and inheritable: for the first 32 capabilities, and then for the others.
    sets = (ctypes.c_uint32 * 6)(mask, mask, mask if inherited else 0)
    call_libc("capset", header, sets)
    if inherited:
        for capability in capabilities:
            prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability)


def prctl(option: int, first: int, second: int = 0) -> None:
    call_libc("prctl", option, *map(ctypes.c_ulong, (first, second, 0, 0)))


def call_libc(name: str, *arguments: object) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)


def give_up(_signal: int, _frame: object) -> None:
    """A signal handler that raises `TimeoutError` when the controller has sent nothing for too long."""
    raise TimeoutError(errno.ETIMEDOUT, "timed out", "the connection")


def say(message: dict[str, Any]) -> None:
    os.write(1, json.dumps(message).encode() + b"\n")


def is_private(folder: Path) -> bool:
    """Return whether a path is a folder that only this user can write to. Raises OSError if it is missing."""
    found = folder.lstat()
    return stat.S_ISDIR(found.st_mode) and found.st_uid == os.getuid() and not found.st_mode & 0o022


def make_private(folder: Path) -> None:
    """Create or verify a folder that only this user can write to, and check its free space."""
    try:
        folder.mkdir(0o700)
    except FileExistsError:
        if not is_private(folder):
            raise PermissionError(
                1, "it must be a folder that you own and that no other user can write to", str(folder)
            ) from None
    if shutil.disk_usage(folder).free < MIN_FREE_BYTES:
        raise OSError(errno.ENOSPC, f"less than {MIN_FREE_BYTES // 1_000_000} MB are free", str(folder))


def let_others_pass(folder: Path) -> None:
    """Let other users pass through splitbrain's folder, so that a server's user can reach its files.

    This is not done if the folder also has files that are not splitbrain's.
    """
    if all(entry.name.startswith("splitbrain-") for entry in folder.iterdir()):
        folder.chmod(folder.stat().st_mode | stat.S_IXGRP | stat.S_IXOTH)


def enter(folder: Path) -> FileIO:
    """Create and lock splitbrain's folder, and return the lock. Retry if another run deletes it meanwhile."""
    for _ in range(LOCK_RETRIES):
        with suppress(FileNotFoundError):
            make_private(folder)
            return lock(folder)
    raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(folder))


def lock(folder: Path) -> FileIO:
    """Take the exclusive lock of our folder. Closing the returned file releases it."""
    while True:
        file = FileIO(folder / LOCK, "a")
        fcntl.flock(file, fcntl.LOCK_EX)
        if os.fstat(file.fileno()).st_nlink:  # otherwise its last holder deleted it, and the lock is void
            return file
        file.close()


def claim(run: Path, mode: str) -> None:
    """Mark a run's folder as in use, by a lock that lasts until this process and its forks have ended.

    The lock also survives `exec`.
    """
    owner = os.open(run / OWNER, os.O_WRONLY | os.O_CREAT, 0o600)
    os.write(owner, mode.encode())
    fcntl.flock(owner, fcntl.LOCK_EX)
    os.set_inheritable(owner, True)


def read(archive: Path, digest: str) -> bytes:
    """Return the contents of the cached archive if they match `digest`, and otherwise b""."""
    with suppress(FileNotFoundError):
        content = archive.read_bytes()
        if hashlib.sha256(content).hexdigest() == digest:
            return content
    return b""


def receive(orders: FileIO, size: int, timeout: int = INPUT_TIMEOUT_SECONDS) -> bytes:
    """Return the archive as the controller sends it."""
    content = bytearray()
    while len(content) < size:
        part = orders.read(size - len(content))
        if not part:
            raise ConnectionAbortedError(errno.ECONNABORTED, "closed by the controller", "the connection")
        content += part
        signal.alarm(timeout)
    return bytes(content)
