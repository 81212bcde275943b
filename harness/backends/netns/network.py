"""A private network on this machine: a bridge, and one network namespace per host.

    the machine | switch namespace:  bridge 10.0.0.254 --+-- veth -- eth0 10.0.0.1 | first host
                                                         +-- veth -- eth0 10.0.0.2 | second host

The namespaces are unnamed and separate from the machine's network. A namespace exists while a process is in
it or holds it open, and its devices, routes and firewall rules end with it. The kernel therefore cleans up
even after SIGKILL, and two networks never conflict.

Only the calling thread changes namespace. While a network is open, the thread is in the switch's namespace,
where it reaches all hosts and nothing else. Sockets and processes stay where they were created.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Self

from ...agent.namespaces import NETWORK, enter, leave
from ...errors import UsageError
from ...support.hash_seed import may_restart
from ...support.platforms import is_linux, needs_linux
from ...support.python import python_command
from ...support.subordinate_ids import with_subordinate_ids
from ..capabilities import NAMESPACES, NETNS, has

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

OURS = "/proc/thread-self/ns/net"
CONTROLLER = "10.0.0.254"
MAX_HOSTS = 253


class Network:
    """A private network with one network namespace for each of the `hosts`. Use it in one thread only.

    The hosts get the addresses 10.0.0.1, 10.0.0.2 and so on, except those that have one in `fixed`.
    """

    def __init__(self, hosts: Sequence[str], fixed: Mapping[str, str] | None = None) -> None:
        self._fixed = fixed = fixed or {}
        free = (address for number in count(1) if (address := f"10.0.0.{number}") not in fixed.values())
        self.addresses: Mapping[str, str] = {host: fixed.get(host) or next(free) for host in hosts}
        self._outside: int | None = None
        self._switch = -1
        self._hosts: dict[str, int] = {}
        self._here = -1
        """The namespace that this thread is in."""

    def __enter__(self) -> Self:
        self.open()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def open(self) -> None:
        """Create the network and enter the switch's namespace.

        Raises:
            UsageError: the machine or user lacks permission or support. The message has advice.
        """
        if len(self.addresses) > MAX_HOSTS:
            raise UsageError(f"--on netns supports at most {MAX_HOSTS} hosts.")
        self._outside = os.open(OURS, os.O_RDONLY)
        try:
            self._switch = _new_namespace()
            for host in self.addresses:
                self._hosts[host] = _new_namespace()
            self._go(self._switch)
            self._connect()
        except BaseException:
            self.close()
            raise

    def _connect(self) -> None:
        bridge = [
            "link set lo up",
            "link add switch type bridge",
            f"address add {CONTROLLER}/24 dev switch",
            "link set switch up",
        ]
        for number, namespace in enumerate(self._hosts.values(), start=1):
            bridge += [
                f"link add port{number} type veth peer name eth0 netns /proc/self/fd/{namespace}",
                f"link set port{number} master switch up",
            ]
        # Each fixed address may be of another network, and all are on the one bridge.
        routed = ("10.0.0.0/24", *self._fixed.values()) if self._fixed else ()
        routes = [f"route replace {address}" for address in routed]
        _ip([*bridge, *(f"{route} dev switch" for route in routes)], tuple(self._hosts.values()))
        for host, address in self.addresses.items():
            with self.inside(host):
                own = ["link set lo up", f"address add {address}/24 dev eth0", "link set eth0 up"]
                _ip([*own, *(f"{route} dev eth0" for route in routes)])

    @contextmanager
    def inside(self, host: str) -> Iterator[None]:
        """Enter a host's namespace for the block. Sockets and processes created in it stay there."""
        before = self._here
        self._go(self._hosts[host])
        try:
            yield
        finally:
            self._go(before)

    @contextmanager
    def linked_to_machine(self, device: str, address: str) -> Iterator[None]:
        """Let all of this machine reach the hosts during the block, through a new `device` with `address`.

        The machine forwards nothing that arrives there, so no other machine gets an answer from the hosts.
        """
        assert self._outside is not None
        link = f"link add uplink type veth peer name {device} netns /proc/self/fd/{self._outside}"
        _ip([link, "link set uplink master switch up"], [self._outside])
        try:
            self._go(self._outside)
            forwarding = Path("/proc/sys/net/ipv4/conf", device, "forwarding")
            if forwarding.read_text(encoding="ascii").strip() != "0":
                forwarding.write_text("0", encoding="ascii")
            without_ipv6 = f"link set {device} addrgenmode none"
            _ip([without_ipv6, f"address add {address}/24 dev {device}", f"link set {device} up"])
            self._go(self._switch)
            yield
        finally:
            # The kernel would remove the device too, but only some time after the network's end.
            self._go(self._switch)
            _ip(["link delete uplink"])

    def _go(self, namespace: int) -> None:
        enter(namespace, NETWORK)
        self._here = namespace

    def close(self) -> None:
        """Return to the original namespace. Namespaces without processes disappear. Idempotent."""
        if self._outside is None:
            return
        # A thread that could not create a namespace never left its own, and may not call setns.
        if not os.path.samestat(Path(OURS).stat(), os.fstat(self._outside)):
            self._go(self._outside)
        for namespace in (self._outside, self._switch, *self._hosts.values()):
            if namespace >= 0:
                os.close(namespace)
        self._outside = None
        self._switch = -1
        self._hosts.clear()


def become_root(on: str = NETNS, *, all_users: bool = False) -> None:
    """Start this process anew as root of a user namespace, if its backend creates networks.

    Root skips this, and so does a program that calls us. Its runs are made in a child (`execute.py`).

    Raises:
        UsageError: the machine doesn't allow that. The message has advice.
    """
    prefix = as_root(on, all_users=all_users)
    if prefix and may_restart():
        main = getattr(sys.modules["__main__"].__spec__, "name", "splitbrain")
        command = python_command("-m", main.removesuffix(".__main__"), *sys.argv[1:], is_sent_path=False)
        os.execvp(prefix[0], [*prefix, *command])  # noqa: S606  no shell is wanted


def as_root(on: str = NETNS, *, all_users: bool = False) -> list[str]:
    """Return the command prefix that grants the right to create a backend's networks, if that is lacking.

    With `all_users` it also maps the subordinate IDs of the user, if there are any. Containers need them.

    Raises:
        UsageError: the machine doesn't allow that. The message has advice.
    """
    if not has(on, NAMESPACES):
        return []
    if not is_linux():
        raise needs_linux("--on netns")
    if os.geteuid() == 0:
        return []
    if all_users and with_subordinate_ids():
        return [*with_subordinate_ids(), "--net"]
    prefix = ["unshare", "--user", "--map-root-user", "--net"]
    try:
        subprocess.run([*prefix, "true"], capture_output=True, text=True, check=True)  # noqa: S603  as it says
    except FileNotFoundError:
        raise UsageError(
            "--on netns needs root or the command `unshare`; run as root, or install util-linux."
        ) from None
    except subprocess.CalledProcessError as error:
        raise UsageError(
            f"--on netns needs root on this machine ({error.stderr.strip()}); run as root, or allow user "
            "namespaces (kernel.unprivileged_userns_clone=1, "
            "kernel.apparmor_restrict_unprivileged_userns=0)."
        ) from None
    return prefix


def _new_namespace() -> int:
    """Move this thread into a new network namespace, and return a descriptor that keeps it alive."""
    try:
        leave(NETWORK)
    except OSError as error:
        raise UsageError(
            f"Network namespaces can't be created on this machine ({error.strerror}); run as root, start "
            "the container with --privileged, or use --on local."
        ) from None
    return os.open(OURS, os.O_RDONLY)


def _ip(commands: Sequence[str], descriptors: Sequence[int] = ()) -> None:
    """Run `ip` commands in this thread's namespace."""
    try:
        subprocess.run(
            ["ip", "-batch", "-"],  # noqa: S607  wherever the system has it
            input="\n".join(commands) + "\n",
            pass_fds=descriptors,
            capture_output=True,
            text=True,
            check=True,
        )
    except FileNotFoundError:
        raise UsageError("--on netns needs the command `ip`; install iproute2.") from None
    except subprocess.CalledProcessError as error:
        raise UsageError(f"The network for --on netns can't be set up: {error.stderr.strip()}") from None
