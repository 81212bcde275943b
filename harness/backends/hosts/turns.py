"""Lets commands that test servers on the same hosts take turns.

A run claims its hosts only while it lasts, so another command could get them between two runs. A command
therefore starts a keeper (`turn_keeper.py`), which claims the hosts in the command's name until it ends. The
command's runs know that name from the variable `NAME`, in whichever process they are made.
"""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from subprocess import Popen

    from .inventory import NamedHost

NAME = "SPLITBRAIN_TURN"
WAIT_SECONDS = 1800.0
"""For how long a command waits for its turn. That is half of the time that a generated job has."""
RELEASE_SECONDS = 10.0

_keepers: dict[int, dict[frozenset[NamedHost], Popen[bytes]]] = {}
"""By the process ID of a command, its keeper for each set of hosts. A fork of the command has none."""


@contextmanager
def taking_turns(verb: str) -> Iterator[None]:
    """Be one command during the block, and give its hosts back at the end."""
    if os.getpid() in _keepers:
        yield
        return
    keepers = _keepers[os.getpid()] = {}
    outer = os.environ.get(NAME)
    machine = os.uname().nodename[:30] if hasattr(os, "uname") else ""
    os.environ[NAME] = outer or f"{verb[:10]}-{os.urandom(3).hex()} (process {os.getpid()} on {machine})"
    try:
        yield
    finally:
        del _keepers[os.getpid()]
        if outer is None:
            os.environ.pop(NAME, None)
        for keeper in keepers.values():
            _dismiss(keeper)


def command_name() -> str:
    return os.environ.get(NAME, "")


def has_waited_already() -> bool:
    """Return whether this process makes a run for a command in another one, which waits for the turn."""
    from ...support.kept_secrets import LENT

    return LENT in os.environ or (NAME in os.environ and os.getpid() not in _keepers)


def keep_turn(hosts: Sequence[NamedHost]) -> Popen[bytes] | None:
    """Have some hosts claimed until this command ends. Return their keeper if it is a new one."""
    keepers = _keepers.get(os.getpid())
    if keepers is None or not hosts or any(kept.issuperset(hosts) for kept in keepers):
        return None
    import pickle
    import subprocess

    from ...support.python import python_command

    keeper = keepers[frozenset(hosts)] = subprocess.Popen(  # noqa: S603  our own module
        python_command("-m", f"{__package__}.turn_keeper", is_sent_path=False),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,  # a run tells better what is wrong with a host
        start_new_session=True,  # after Ctrl-C the hosts are still needed for the teardown
    )
    assert keeper.stdin is not None
    pickle.dump(tuple(hosts), keeper.stdin)
    keeper.stdin.flush()
    return keeper


def wait_for_turn(hosts: Sequence[NamedHost]) -> None:
    """Do what `keep_turn` does, and wait until no other command uses the hosts.

    If a host can't be reached, or is still in use after `WAIT_SECONDS`, the first run will say so.
    """
    if (keeper := keep_turn(hosts)) is not None:
        assert keeper.stdout is not None
        while news := keeper.stdout.readline().decode(errors="replace").strip():
            print(news, file=sys.stderr, flush=True)  # noqa: T201  before any progress line


def _dismiss(keeper: Popen[bytes]) -> None:
    from subprocess import TimeoutExpired

    try:
        with suppress(BrokenPipeError):
            keeper.communicate(b"\n", RELEASE_SECONDS)
    except TimeoutExpired:  # a host doesn't answer, and its claim will end with its lease
        keeper.kill()
        keeper.communicate()
