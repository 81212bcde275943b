"""Hosts that outlive the command that made them: `splitbrain hosts create` and `remove`.

Each set of hosts has a folder in the user's state folder, with its keys and the hosts' files. It lives in a
process of its own (`keeper.py`), which holds a lock on that folder. The hosts' processes and their network
end with the keeper, however it ends, so a crash leaves only the folder and the hosts file.

The machine reaches a set through one device, `splitbrain0` or the like, with a network from the range that
RFC 2544 reserves for tests. The machine forwards nothing from that device, and the hosts have no route to any
other network.
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import signal
import subprocess
import time
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import TYPE_CHECKING

from ....errors import UndecidedError, UsageError, writing
from ....support.files import replace_file
from ....support.platforms import is_linux, needs_linux
from ....support.python import python_command
from ....support.state import state_folder
from ..inventory import NamedHost
from .sshd_hosts import host_names

if TYPE_CHECKING:
    from pathlib import Path

TEST_RANGE = IPv4Network("198.18.0.0/15")
NETWORKS = tuple(TEST_RANGE.subnets(new_prefix=24))
NEEDS = {
    "sshd": "openssh-server",
    "ssh": "openssh-client",
    "ip": "iproute2",
    "nft": "nftables",
    "unshare": "util-linux",
}
"""The programs that the hosts are made of, each with its Debian package."""
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
READY = "ready"
"""What the keeper prints once the hosts are up. Anything else says why they are not."""
STOP_SECONDS = 20.0
RETRY_SECONDS = 0.05


@dataclass(frozen=True)
class LastingHosts:
    """A set of hosts, known by its `folder`. The folder's name is the number of its network."""

    folder: Path

    @property
    def network(self) -> IPv4Network:
        return NETWORKS[int(self.folder.name)]

    @property
    def device(self) -> str:
        """The machine's end of the link to the hosts."""
        return f"splitbrain{self.folder.name}"

    @property
    def config(self) -> Path:
        """The file for `ssh -F`."""
        return self.folder / "config"

    @property
    def lock(self) -> Path:
        """The file that is locked while the hosts live. It holds the keeper's process ID."""
        return self.folder / "keeper"

    @property
    def listing(self) -> Path:
        """A link to the hosts file that was written for them."""
        return self.folder / "hosts-file"

    @property
    def hosts_file(self) -> Path | None:
        """The hosts file that was written for them, or None if it is gone or names other hosts by now."""
        with suppress(OSError):
            if self.is_named_in(self.listing):
                return self.listing.readlink()
        return None

    @property
    def name_for_removal(self) -> Path:
        """What `hosts remove` takes for them: their hosts file, or their folder if that file is gone."""
        return self.hosts_file or self.folder

    def is_named_in(self, file: Path) -> bool:
        """Return whether a hosts file names these hosts. Raises OSError if it can't be read."""
        setting = NamedHost("", config=str(self.config)).line().partition(" ")[2]
        return setting in file.read_text(encoding="utf-8", errors="replace")

    @property
    def is_up(self) -> bool:
        """Whether their keeper lives."""
        try:
            with self.lock.open("rb") as lock:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        except FileNotFoundError:
            pass
        return False

    def remove(self) -> None:
        """End the hosts, and delete their files. The hosts file is deleted too, if it names only them.

        Raises:
            UndecidedError: their keeper did not end.
        """
        deadline = time.monotonic() + STOP_SECONDS
        if self.is_up:
            with suppress(ProcessLookupError, ValueError):  # it has just ended, or has yet to start
                os.kill(int(self.lock.read_text(encoding="ascii")), signal.SIGTERM)
        while self.is_up:
            if time.monotonic() > deadline:
                raise UndecidedError(f"The hosts in {self.folder} did not stop in time; try again.")
            time.sleep(RETRY_SECONDS)
        if (file := self.hosts_file) is not None:
            lines = file.read_text(encoding="utf-8", errors="replace").splitlines()
            if lines == self.lines(len(lines)):
                file.unlink()
        with writing(self.folder):
            shutil.rmtree(self.folder)

    def lines(self, count: int) -> list[str]:
        """Return the lines of a hosts file that names `count` of these hosts."""
        return [NamedHost(name, config=str(self.config)).line() for name in host_names(count)]


def all_lasting_hosts() -> list[LastingHosts]:
    """Return the sets of hosts that this user has made and not removed, whether or not they are up."""
    try:
        folders = sorted(_home().iterdir())
    except (OSError, RuntimeError):
        return []
    return [LastingHosts(folder) for folder in folders if folder.name.isdecimal()]


def create(file: Path, count: int, *, bare: bool = False) -> LastingHosts:
    """Make `count` hosts, and name them in the new hosts file `file`. With `bare`, they have no Python.

    Raises:
        UsageError: the file exists, or this machine can't have such hosts.
    """
    _check_machine()
    if os.path.lexists(file):
        is_ours = any(hosts.hosts_file == file.resolve() for hosts in all_lasting_hosts())
        advice = f"Remove its hosts with `splitbrain hosts remove {file}`" if is_ours else "Delete it"
        raise UsageError(f"{file} exists already. {advice}, or name another file.")
    if not file.absolute().parent.is_dir():
        raise UsageError(f"{file} can't be written: there is no folder {file.parent}.")
    hosts = _claim_network()
    try:
        with hosts.lock.open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            hosts.listing.symlink_to(file.resolve())
            replace_file(file, "\n".join(hosts.lines(count)) + "\n")
            keeper = _start_keeper(hosts, count, lock.fileno(), bare=bare)
        _await_hosts(keeper)
    except BaseException:
        hosts.remove()
        raise
    return hosts


def _start_keeper(hosts: LastingHosts, count: int, lock: int, *, bare: bool) -> subprocess.Popen[str]:
    """Start the process in which the hosts live. It inherits the descriptor `lock`, and with it the lock."""
    words = [str(hosts.folder), str(count), "bare" if bare else "equipped", str(lock)]
    return subprocess.Popen(  # noqa: S603  this Python, and a module of ours
        python_command("-m", f"{__package__}.keeper", *words),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        cwd="/",
        env={**os.environ, "PATH": SYSTEM_PATH},
        pass_fds=[lock],
        start_new_session=True,
    )


def _await_hosts(keeper: subprocess.Popen[str]) -> None:
    said = keeper.communicate()[0].strip()
    if said != READY:
        raise UsageError(f"The hosts can't be made. {said}")


def hosts_of(file: Path) -> LastingHosts:
    """Return the hosts that were made for a hosts file, even if that has been moved or deleted since.

    Raises:
        UsageError: there are none.
    """
    made = all_lasting_hosts()
    for hosts in made:
        places = (hosts.listing.resolve(), hosts.folder.resolve())
        if hosts.is_named_in(file) if file.is_file() else file.resolve() in places:
            return hosts
    others = [str(hosts.hosts_file) for hosts in made if hosts.hosts_file]
    advice = f" It has made those of {', '.join(others)}." if others else ""
    raise UsageError(f"`splitbrain hosts create` has made no hosts of {file} for this user.{advice}")


def _home() -> Path:
    return state_folder() / "hosts"


def _check_machine() -> None:
    if not is_linux():
        raise needs_linux("`splitbrain hosts create`")
    if os.geteuid() != 0:
        raise UsageError("Only root can make hosts and log in to them; run this and your tests as root.")
    missing = [package for program, package in NEEDS.items() if not shutil.which(program, path=SYSTEM_PATH)]
    if missing:
        raise UsageError(f"The hosts need more programs: apt-get install {' '.join(missing)}")


def _claim_network() -> LastingHosts:
    """Make the folder of a new set of hosts, with a network for which the machine has no route yet."""
    command = ["ip", "-4", "-json", "route", "show", "table", "all"]
    printed = subprocess.run(command, capture_output=True, check=False, env={"PATH": SYSTEM_PATH}).stdout  # noqa: S603  as it says
    destinations = (route["dst"] for route in json.loads(printed or "[]"))
    routed = [IPv4Network(each, strict=False) for each in destinations if each != "default"]
    # A VPN covers the internet with a few wide routes, which are default routes in all but name.
    routed = [network for network in routed if network.subnet_of(TEST_RANGE)]
    with writing(_home()):
        _home().mkdir(parents=True, exist_ok=True)
        for number, network in enumerate(NETWORKS):
            if not any(map(network.overlaps, routed)):
                with suppress(FileExistsError):
                    (_home() / str(number)).mkdir(mode=0o700)  # its key gives root's rights
                    return LastingHosts(_home() / str(number))
    raise UsageError("The hosts need a free network in 198.18.0.0/15, but this machine uses all of them.")
