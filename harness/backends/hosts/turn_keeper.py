"""The process that holds the hosts of a command (`turns.py`), through an agent on each (`agent/turn.py`).

It is a process of its own, so that it renews the leases while the command computes. It reads the hosts from
standard input, and ends when more comes from there, or the command is gone. It prints for whom it waits, and
an empty line once the command may go on.
"""

from __future__ import annotations

import pickle
import select
import sys
from contextlib import closing
from functools import partial
from time import monotonic

from .admin import AdminTask
from .placement import CLAIM_SECONDS, STEP_SECONDS
from .ssh import find
from .turns import WAIT_SECONDS, command_name


class DismissedError(Exception):
    """The command has ended."""


def main() -> None:
    hosts, _ = find(list({host.name: host for host in pickle.load(sys.stdin.buffer)}.values()))  # noqa: S301  from our parent
    with closing(AdminTask(hosts, "turn", STEP_SECONDS)) as task:
        try:
            _hold(task)
        except DismissedError:
            remotes = [remote for remote in task.logins.remotes.values() if remote.failure is None]
            for remote in remotes:
                remote.pipe.write({"close": {}})
            while not all(remote.ended for remote in remotes):
                task.turn()


def _hold(task: AdminTask) -> None:
    task.log_in()
    machines = {said["machine"]: host for host, said in task.said.items() if "machine" in said}
    deadline = monotonic() + WAIT_SECONDS
    told = ""
    # All commands take the machines in the same order, so one of two gets them all.
    for _, host in sorted(machines.items()):
        while holder := _holder(task, host):
            news = f"Waiting for {holder}, which uses {host}." if monotonic() < deadline else ""
            if news != told:
                print(told := news, flush=True)  # noqa: T201  to the command
            _pause(task, CLAIM_SECONDS)
    print(flush=True)  # noqa: T201  as above
    _pause(task, float("inf"))


def _holder(task: AdminTask, host: str) -> str:
    """Try to take a host, and return who still uses it. That is nobody if the host doesn't answer."""
    if task.logins.remotes[host].ended:
        return ""
    task.ask({host: {"take": command_name()}}, partial(task.has_said, "taken"))
    taken = task.said[host].pop("taken", {})
    if taken.get("command"):
        return f"the command {taken['command']}"
    run, _, command = taken.get("run", "").partition(" of ")
    return f"the run {run}" if run and not (command and command_name().startswith(command)) else ""


def _pause(task: AdminTask, seconds: float) -> None:
    until = monotonic() + seconds
    while monotonic() < until:
        task.turn_and_renew()
        if select.select([sys.stdin], [], [], 0)[0]:
            raise DismissedError


if __name__ == "__main__":
    main()
