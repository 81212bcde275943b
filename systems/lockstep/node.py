"""`Lockstep`: a node whose steps are taken by a program.

Starting a process costs as much as hundreds of steps, and a search starts dozens of nodes a second. So in
simulation, a program that declares itself reusable is kept when its node crashes or its run ends, and becomes
the next node that starts.
"""

from __future__ import annotations

import atexit
import fcntl
import inspect
import os
import shlex
import subprocess
import sys
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, ClassVar

from ..contract import Effect, Event, Json, Member, Now, Started
from ..external import OWN_PROCESS, External, ExternalError, uploaded
from .process import SHOWN_STDERR_LINES, UNANSWERED, Process
from .protocol import event_fields

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence


_IDLE: dict[tuple[Path, tuple[str, ...]], list[Process]] = {}
"""Reusable processes that no node uses, by folder and command."""


class Lockstep(External):
    """A node whose logic is a separate program, written in any language.

    The program reads one event at a time, such as a message or a timer, as a line from its standard input. It
    answers each by printing its effects, such as the messages to send. docs/reference/formats.md describes
    this lockstep protocol.

    Set `command` to the program, and `build` to a command that compiles it. A search runs `build` once in
    each of its parallel processes, so use a tool such as `make` that skips what is up to date. `splitbrain
    bisect` also uses `build`, to compile older commits. Your files that `command` names are uploaded to SSH
    hosts. An interpreter, or a program that is installed system-wide, has to exist there.
    """

    splitbrain_capabilities = (OWN_PROCESS,)

    command: ClassVar[tuple[str, ...]]
    """The program and its arguments. It runs in the folder of the file that sets this attribute."""

    build: ClassVar[tuple[str, ...]] = ()
    """A command that builds the program before the first node starts.

    It runs in the folder of the file that sets this attribute.
    """

    def __init__(self, me: Member, members: Sequence[Member]) -> None:
        super().__init__(me, members)
        self.random = Random(0)
        self._process: Process | None = None
        self._steps = 0

    @classmethod
    def prepare_nodes(cls) -> None:
        """Build the program and check that it speaks the protocol, once in this process.

        Raises:
            ExternalError: a command is missing or invalid, the build fails, or the program doesn't answer.
        """
        for name in ("command", "build"):
            value = getattr(cls, name, None)
            fits = isinstance(value, tuple | list) and all(isinstance(each, str) for each in value)
            if not fits or (name == "command" and not value):
                raise ExternalError(
                    f'`{name}` of {cls.__name__} must be a tuple of strings, such as ("./node",)'
                )
        _prepare(_owner(cls, "build"), _owner(cls, "command"))

    @classmethod
    def launch(cls, *, isolated: bool = True) -> Process:
        """Start a new process of the program.

        Raises:
            ExternalError: it can't be started, or doesn't speak the protocol.
        """
        with _locked(_folder(_owner(cls, "build" if cls.build else "command")), fcntl.LOCK_SH):
            return Process([uploaded(word) for word in cls.command], cls.command_folder(), isolated=isolated)

    @classmethod
    def command_folder(cls) -> Path:
        """Return the folder in which `command` runs."""
        return _folder(_owner(cls, "command"))

    def step(self, event: Event, now: Now) -> list[Effect]:
        """Pass an event to the program and return its effects.

        Raises:
            ExternalError: the program exited or gave an invalid answer.
        """
        if isinstance(event, Started):
            self.random.seed(f"{event.seed} {self.name}")
            self._process = self._acquire()
        self._steps += 1
        about = {
            "step": self._steps,
            "now": now.steady,
            "wall": now.wall,
            "random": self.random.getrandbits(31),
        }
        return self.exchange(event_fields(event, self.me, self.members) | about)

    def exchange(self, event: dict[str, Json]) -> list[Effect]:
        """Send the program one event in the lockstep protocol, and return the effects that it answers."""
        assert self._process is not None
        return self._process.step(event)

    def release_resources(self) -> None:
        """Keep the process for another node if it is reusable and between two steps; otherwise kill it."""
        process, self._process = self._process, None
        if process is not None:
            _retire(type(self), process)

    def waiting_for(self) -> str:
        """Return a sentence for a node that hangs, on which event its program has not answered."""
        if self._process is None:
            return ""
        return f"{self._process.name} has not answered {self._process.event_name()}. {UNANSWERED}"

    def _acquire(self) -> Process:
        idle = _idle(type(self))
        if idle:
            return idle.pop()
        self.launching = True
        try:
            return self.launch(isolated=self.process_folder is None)
        finally:
            self.launching = False


def _idle(node: type[Lockstep]) -> list[Process]:
    return _IDLE.setdefault((_folder(_owner(node, "command")), tuple(node.command)), [])


def _retire(node: type[Lockstep], process: Process) -> None:
    if process.reusable and process.open_event is None:
        _idle(node).append(process)
    else:
        process.kill()


@atexit.register
def _kill_idle() -> None:
    for processes in _IDLE.values():
        while processes:
            processes.pop().kill()


def _owner(node: type[Lockstep], attribute: str) -> type[Lockstep]:
    return next(each for each in node.__mro__ if attribute in vars(each))


@cache
def _folder(owner: type[Lockstep]) -> Path:
    """Return the folder of the file that defines a class.

    On a real node the class is loaded from an archive. The folder is then the original, or its uploaded copy.
    """
    folder = Path(inspect.getfile(owner)).parent
    shipped = sys.modules.get("extensions")
    if shipped is not None and hasattr(shipped, "ORIGIN") and folder.is_relative_to(shipped.__path__[0]):
        return Path(uploaded(Path(shipped.ORIGIN, folder.relative_to(shipped.__path__[0]))))
    return folder.resolve()


@cache
def _prepare(builder: type[Lockstep], runner: type[Lockstep]) -> None:
    _kill_idle()  # they may run an earlier build
    _build(builder)
    _retire(runner, runner.launch())


@cache
def _build(owner: type[Lockstep]) -> None:
    """Run the build command. Only the build tool knows the sources, so it decides what is up to date."""
    if not owner.build:
        return
    name = shlex.join(owner.build)
    folder = _folder(owner)
    try:
        with _locked(folder, fcntl.LOCK_EX):
            done = subprocess.run(  # noqa: S603  the user's own command
                owner.build,
                cwd=folder,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                check=False,
            )
    except OSError as error:
        raise ExternalError(f"`{name}` can't be started in {folder}: {error.strerror}") from None
    if done.returncode:
        output = "\n".join(done.stdout.decode(errors="replace").splitlines()[-SHOWN_STDERR_LINES:])
        raise ExternalError(f"`{name}` failed in {folder} with exit code {done.returncode}", output)


@contextmanager
def _locked(folder: Path, how: int) -> Iterator[None]:
    """Lock a folder, so that no worker process starts a program while another one builds it."""
    try:
        descriptor = os.open(folder, os.O_RDONLY)
    except OSError as error:
        raise ExternalError(f"the program's folder {folder} can't be opened: {error.strerror}") from None
    try:
        fcntl.flock(descriptor, how)
        yield
    finally:
        os.close(descriptor)
