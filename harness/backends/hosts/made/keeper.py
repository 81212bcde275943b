"""The process in which lasting hosts live: `python -m ...keeper FOLDER COUNT bare|equipped LOCK`.

LOCK is the descriptor of the folder's lock. The keeper leaves its parent, starts the hosts, prints `READY` or
the reason why it could not, and closes its output. It removes the hosts when it gets SIGTERM.
"""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress
from pathlib import Path

from ....errors import UsageError
from .lasting import READY, LastingHosts
from .machines import BareMachines, EquippedMachines

MACHINES_NUMBER = 253
"""The last number of the machine's own address in the hosts' network."""


def keep(hosts: LastingHosts, count: int, kind: type[BareMachines]) -> None:
    """Start the hosts, and keep them until the process is interrupted."""
    addresses = [str(hosts.network[number]) for number in range(1, count + 1)]
    with (
        kind(hosts.folder, count, addresses) as machines,
        machines.network.linked_to_machine(hosts.device, str(hosts.network[MACHINES_NUMBER])),
    ):
        print(READY, flush=True)  # noqa: T201  for the command that waits
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, sys.stdout.fileno())
        os.dup2(nowhere, sys.stderr.fileno())
        while True:
            signal.pause()


def main() -> None:
    """Keep the hosts that the arguments describe, in a process that is nobody's child."""
    folder, count, kind, lock = sys.argv[1:]
    if os.fork():
        os._exit(0)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.write(int(lock), str(os.getpid()).encode())
    os.umask(0o022)  # the users of a host have to read its files
    try:
        with suppress(KeyboardInterrupt):
            keep(LastingHosts(Path(folder)), int(count), BareMachines if kind == "bare" else EquippedMachines)
    except (UsageError, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
