"""Keeps `sudo` usable for an agent that is about to enter a user namespace, where it no longer works."""

from __future__ import annotations

import os
import signal
from multiprocessing.connection import Connection, Pipe
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable

Argument = TypeVar("Argument")
Result = TypeVar("Result")


def in_this_namespace(work: Callable[[Argument], Result]) -> Callable[[Argument], Result]:
    """Return a function that has a fork of this process do `work`, and passes its OSError on.

    The fork ends when this process does.
    """
    ours, theirs = Pipe()
    if not os.fork():
        try:
            _serve(theirs, work)
        finally:
            os._exit(0)
    theirs.close()

    def ask(argument: Argument) -> Result:
        ours.send(argument)
        try:
            answer: Result | OSError = ours.recv()
        except EOFError:
            raise OSError("The process that runs sudo has ended.") from None
        if isinstance(answer, OSError):
            raise answer
        return answer

    return ask


def _serve(pipe: Connection, work: Callable[[Argument], Result]) -> None:
    signal.set_wakeup_fd(-1)
    # The controller and the guard wait for the ends of the agent's pipes.
    os.closerange(0, pipe.fileno())
    os.closerange(pipe.fileno() + 1, os.sysconf("SC_OPEN_MAX"))
    while True:
        argument = pipe.recv()
        try:
            pipe.send(work(argument))
        except OSError as error:
            pipe.send(error)
