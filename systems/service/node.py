"""`Service`: a node that runs an unmodified Python program. docs/programs.md is the guide."""

from __future__ import annotations

import importlib.util
import inspect
import os
import runpy
import sys
import threading
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn

from ..contract import SECOND, Now, TimerFired
from ..crash import describe_crash
from ..errors import CRASH, error_body
from ..library import Library, stand_ins
from ..node import NEWEST, Node
from ..program import TOLERATED
from .checks import check_service
from .describe import describe_bytes
from .system import complete_system

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Mapping, Sequence

    from ..contract import Body, Effect, Event, Json, Member
    from ..node import Request
    from ..runtime.config import Config
    from .child import Child
    from .process import Process

MIN_TIMER_NS = 1_000


class Service(Library):
    """A Python program with its own event loops, threads and sockets. Define `main` and `request`."""

    source: ClassVar[str | Path] = "."
    """The program's folder, relative to the file of this class. It comes first on `sys.path`."""

    packages: ClassVar[tuple[str, ...]] = ()
    """Installed packages that belong to the program. Like `source`, each incarnation imports them anew."""

    ports: ClassVar[Sequence[int | Sequence[int]]] = ()
    """For a program whose nodes all live on localhost: the port or ports of each node, in order."""

    nodes: ClassVar[int] = 3
    workloads: ClassVar[tuple[str, ...]] = ("register",)
    tolerates: ClassVar[tuple[str, ...]] = TOLERATED
    """Like `nodes` and `workloads`, the default of the `System` that this class is part of, or is alone."""

    def __init__(self, me: Member, members: Sequence[Member]) -> None:
        self.hosts = {each.name: f"10.0.0.{number}" for number, each in enumerate(members, 1)}
        """The IP address of each node."""
        self.__process: Process | None = None
        self.__child: Child | None = None
        self.__loop: asyncio.AbstractEventLoop | None = None
        self.__wake: int | None = None
        self.__attributes: set[str] = set()
        super().__init__(me, members)

    # What a subclass defines.

    def main(self) -> Any:
        """Run the program, or start it and return. May be a coroutine."""
        raise NotImplementedError

    def request(self, operation: dict[str, Json]) -> Any:
        """Carry out an operation, in a thread of its own; return the fields of the answer, if it has any.

        May be a coroutine: it then runs in the event loop of `main`, if that is one too. An exception leaves
        the outcome unknown. To report a definite failure, return {"type": "error", "code": ...}.
        """
        raise NotImplementedError

    def describe(self, data: bytes) -> str | Mapping[str, Json]:
        """Return the type of a message for stories, or its `type` and other fields."""
        return describe_bytes(data)

    # What a subclass uses.

    @property
    def host(self) -> str:
        """This node's IP address."""
        return self.hosts[self.name]

    def run_script(self, path: str | Path, *arguments: object, **environment: object) -> None:
        """Do what `NAME=VALUE python PATH ARGUMENTS` does. The path is relative to `source`."""
        file = (self.source_folder() / path).resolve()
        if not file.is_file():
            raise ImportError(f"{file} does not exist")
        _set_command_line(file, arguments, environment)
        if self.__process is None:
            sys.path.insert(0, str(file.parent))
            runpy.run_path(str(file), run_name="__main__")
        else:
            self.__process.modules.add_folder(file.parent)
            self.__process.modules.run_as_main(str(file))
        _finish()

    def run_module(self, name: str, *arguments: object, **environment: object) -> None:
        """Do what `NAME=VALUE python -m MODULE ARGUMENTS` does."""
        _set_command_line(name, arguments, environment)
        if self.__process is None:
            runpy.run_module(name, run_name="__main__", alter_sys=True)
            _finish()
        spec = importlib.util.find_spec(name)
        if spec is not None and spec.submodule_search_locations is not None:
            spec = importlib.util.find_spec(f"{name}.__main__")
        if spec is None or spec.origin is None:
            raise ImportError(f"there is no module {name!r} to run")
        self.__process.modules.run_as_main(spec.origin, spec)
        _finish()

    # The same in simulation and on processes.

    @classmethod
    def source_folder(cls) -> Path:
        """Return `source` as seen from the class that sets it, or else from the first to define `main`."""
        own = [each for each in cls.__mro__ if each is not Service]
        setting = [each for each in own if "source" in vars(each)]
        owner = setting[0] if setting else next((each for each in own[::-1] if "main" in vars(each)), cls)
        file = Path(getattr(sys.modules.get(owner.__module__), "__file__", None) or Path.cwd() / "file")
        # On a real node the class's file is in an archive, which knows the folder that it came from.
        archive = sys.modules.get("extensions")
        if hasattr(archive, "ORIGIN") and not file.exists():
            file = archive.ORIGIN / file.relative_to(archive.__path__[0])  # type: ignore[union-attr]  # it exists
        return (file.parent / Path(cls.source).expanduser()).resolve()

    @classmethod
    def prepare_nodes(cls) -> None:
        """Check the class.

        Raises:
            ExternalError: no node of this class can run.
        """
        check_service(cls, Service)

    @classmethod
    def complete_system(cls, system: Any) -> None:
        complete_system(system, cls)

    @classmethod
    def usual_size(cls) -> tuple[int | None, bool]:
        return len(cls.ports) or cls.nodes, bool(cls.ports) or cls.nodes != Service.nodes

    def run_main(self) -> None:
        """Call `main`, and keep its event loop running."""
        # The result tells, and not the method: measuring coverage wraps methods in plain functions.
        if inspect.iscoroutine(started := self.main()):
            _asyncio().run(self.__run_forever(started))

    async def __run_forever(self, main: Any) -> None:
        self.__loop = loop = _asyncio().get_running_loop()
        await main
        await loop.create_future()

    def run_request(self, operation: dict[str, Json]) -> Body:
        """Call `request` and return the body of the answer."""
        try:
            answer = self.request(operation)
            if inspect.iscoroutine(answer):
                loop, aio = self.__loop, _asyncio()
                answer = aio.run_coroutine_threadsafe(answer, loop).result() if loop else aio.run(answer)
            if not isinstance(answer, dict | None):
                raise TypeError(f"request returned {answer!r}, not a dict such as {{'value': 1}}")  # noqa: TRY301  reported alike
        except Exception as error:  # noqa: BLE001  whatever it is, the outcome is unknown
            return error_body(CRASH, describe_crash(error)[:300])
        return {"type": f"{operation['type']}_ok", **(answer or {})}

    # On processes.

    def launch(self, config: Config, disk: Path) -> int:
        """Start the program as a child; return the descriptor that its answers come on."""
        from .child import Child, real_hosts  # noqa: PLC0415  the simulator needs none of it

        self.hosts, self.__real_folder = real_hosts(config), disk / "files"
        self.__real_folder.mkdir(exist_ok=True)
        self.__child = Child(self, self.__real_folder)
        return self.__child.answers

    @property
    def folder(self) -> Path:
        """The program's working directory. It survives a kill, and what was synced survives a power cut."""
        return super().folder if self.process_folder is None else self.__real_folder

    def step(self, event: Event, now: Now) -> list[Effect]:
        if self.__child is None:
            return super().step(event, now)
        if type(event) is not TimerFired:
            return Node.step(self, event, now)
        self.effects = []
        for request, answer in self.__child.take_answers():
            self.reply(request, answer)
        return self.effects

    # In simulation.

    @property
    def process(self) -> Process:
        assert self.__process is not None
        return self.__process

    def started(self) -> None:
        if self.__child is not None:
            return
        with stand_ins.suspended():  # an import may draw random numbers
            from .process import Process  # noqa: PLC0415  a real node needs no greenlet

        def main() -> None:
            self.process.modules.add_folder(self.source_folder())
            self.run_main()

        self.__attributes = {*vars(self), "launching"}
        self.__process = Process(self, main)

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        if self.__child is not None:
            self.__child.ask(request, operation)
            return

        def serve() -> None:
            answer = self.run_request(operation)
            if not self.process.scheduler.killed:
                self.reply(request, answer)

        self.process.start_thread(
            threading.Thread(target=serve, name=f"request of {request.client}", daemon=True)
        )

    def on_library_bytes(self, src: str, body: Body) -> None:
        self.process.network.receive(src, body)

    def when_wake(self) -> None:
        self.__wake = None

    def end_step(self) -> None:
        if self.__child is not None:
            return
        now = self.clock.steady
        wake = self.process.run(now)
        # A timer that is early costs one idle step; moving it each time would cost more.
        if wake is not None and (self.__wake is None or wake < self.__wake):
            self.__wake = wake
            self.timer("wake", delay=max(wake - now, MIN_TIMER_NS) / SECOND)

    def read_clock(self, wait: int = 0) -> Now:
        """Return the process's clock, after the calling thread has slept for `wait` nanoseconds."""
        if self.__process is None:
            return self.clock
        now = self.__process.scheduler.read_clock(wait)
        return Now(now, self.clock.wall + now - self.clock.steady)

    def printed(self, line: bytes) -> None:
        """Take a line of the program's standard output."""
        self.process.output.log_line(line)

    def awaited_record(self) -> int | None:
        """Return the record of files that must be durable before a message leaves."""
        return self._wait(NEWEST)

    def owner_of(self, port: Any) -> str:
        """Return the node that a port on localhost stands for."""
        for name, own in zip(self.hosts, self.ports, strict=False):
            if port == own or (not isinstance(own, int) and port in own):
                return name
        return self.name

    def explain_load_failure(self, error: Exception) -> str:
        return f"{self.name} can't load its program under {sys.executable}: {describe_crash(error)}"

    def waiting_for(self) -> str:
        stack = "" if self.__process is None else self.__process.active_stack()
        return stack and f"It loops or waits at {stack}"

    def release_resources(self) -> None:
        def forget() -> None:
            self.__loop = None
            for name in vars(self).keys() - self.__attributes:
                delattr(self, name)

        try:
            if self.__process is not None and not self.__process.scheduler.killed:
                self.__process.kill(forget)
        finally:
            super().release_resources()


def _asyncio() -> Any:
    """Import asyncio on first use: every simulation imports this module, and that would take 30 ms."""
    return importlib.import_module("asyncio")


def _finish() -> NoReturn:
    """End as Python does after a script's last line: when all threads but daemons have ended."""
    while others := [
        each for each in threading.enumerate() if not each.daemon and each is not threading.current_thread()
    ]:
        others[0].join()
    sys.exit("the program ran to its end")


def _set_command_line(
    program: object, arguments: Sequence[object], environment: Mapping[str, object]
) -> None:
    sys.argv[:] = map(str, (program, *arguments))
    os.environ.update({name: str(value) for name, value in environment.items()})
