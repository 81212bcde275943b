"""Wraps a Maelstrom program as a system: an executable named by its path, or a bare `Program` class."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.checkers.isolation.level_names import BETWEEN, LevelError, level_named
from splitbrain.checkers.isolation.levels import CAUSAL, DEFAULT, SESSIONS
from splitbrain.systems.program import SIMULATION_SETTINGS, SIMULATION_VARIATIONS, Program
from splitbrain.systems.system import System, system_of
from splitbrain.systems.topology import Role, Up

from ..agent.programs.network import LATENCIES
from ..backends.capabilities import FOREIGN, ONE_WORKLOAD, OWN_FILES, STEPS, SUPERVISED, UNDESCRIBED
from ..errors import UsageError, meant
from ..plugins.registry import Plugin
from .topologies import TOPOLOGIES
from .workloads import (
    KEY_OPTIONS,
    SETTLE_SECONDS,
    WIDE_OPTIONS,
    Converging,
    LinKv,
    MaelstromWorkload,
    TxnListAppend,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from splitbrain.systems.contract import Json, Member

WORKLOADS = (
    *("lin-kv", "echo", "unique-ids", "broadcast", "g-set", "g-counter", "pn-counter"),
    *("txn-list-append", "txn-rw-register", "kafka"),
)

SETTINGS: Mapping[str, Json] = {
    "args": [],
    "latency": 0,
    "latency_dist": "constant",
    "topology": "grid",
    "consistency": DEFAULT,
    **KEY_OPTIONS,
    **WIDE_OPTIONS,
    "settle": SETTLE_SECONDS,
    "init_timeout": 10,
    **SIMULATION_SETTINGS,
}
"""`latency` is in milliseconds, as in Maelstrom; `settle` and `init_timeout` are in seconds."""

REPLY_TIMEOUT_SECONDS = 5.0
"""Seconds that Maelstrom's clients wait for a reply, except those of lin-kv."""


class ProgramSystem(System):
    """Nodes that all run one program. Its client and its properties follow from the workload."""

    splitbrain_capabilities: ClassVar[tuple[str, ...]] = (STEPS, FOREIGN, ONE_WORKLOAD, SUPERVISED)
    settings = SETTINGS
    variations = SIMULATION_VARIATIONS

    @classmethod
    def for_run(cls, workload: type, settings: Mapping[str, Json]) -> type[System]:
        """Return the system with the client, the properties and the defaults of a workload.

        Raises:
            UsageError: a setting has a value that can't be used.
        """
        settings = {**cls.settings, **settings}
        _check(settings)
        if not issubclass(workload, MaelstromWorkload):
            return cls
        timeout = (
            max(1.0, settings["latency"] / 100) if issubclass(workload, LinKv) else REPLY_TIMEOUT_SECONDS
        )
        levels = (
            _levels(settings["consistency"])
            if issubclass(workload, TxnListAppend)
            else cls.checked_properties
        )
        options = {name: settings[name] for name in workload.options if name in settings}
        defaults = {
            **cls.defaults,
            "operation_timeout": timeout,
            "workload_options": options,
            "end_under_faults": issubclass(workload, Converging),
        }
        return _subclass(
            cls,
            cls.name,
            client=workload.client,
            checked_properties=tuple(levels),
            defaults=defaults,
            skipped_gates=("operations-overlapped",),  # at Maelstrom's five operations a second, none do
        )


class Executable(ProgramSystem):
    """An executable. Nothing is known about it, so a run has no faults unless it asks for them."""

    splitbrain_capabilities = (*ProgramSystem.splitbrain_capabilities, OWN_FILES, UNDESCRIBED)
    path: ClassVar[Path]
    summary = "a program that speaks Maelstrom's protocol"
    recovery = 5.0
    defaults: ClassVar[Mapping[str, Json]] = {"faults": (), "time_limit": 10.0, "rate": 100.0}

    @staticmethod
    def serves(up: Up) -> bool:
        """Return whether the system has to serve, which it does only while all nodes are up.

        Nothing more is known of an executable. The user can ask for more with `--require availability>=...`.
        """
        return up.members.all

    @classmethod
    def members(
        cls, counts: Mapping[str, int] | None = None, settings: Mapping[str, Json] | None = None
    ) -> tuple[Member, ...]:
        """Return the members, named from n0 as in Maelstrom: programs rely on that name."""
        members = super().members(counts, settings)
        return tuple(each._replace(name=f"n{number}") for number, each in enumerate(members))


def executable_of(system: type[System]) -> Path | None:
    """Return the file that the user named in place of a system, if it is one."""
    return system.path if issubclass(system, Executable) else None


def find_executable(name: str) -> Plugin:
    """Return the system for the executable at the path `name`.

    An absolute path need not exist, so that an old run can be checked after its executable is gone.

    Raises:
        UsageError: the file can't be run.
    """
    path = Path(os.path.abspath(Path(name).expanduser()))  # noqa: PTH100  a link keeps its name
    if name != str(path) or path.is_dir():
        check_executable(path)
    system = of_executable(path)
    return Plugin(system.name, str(path), path, system)


def of_executable(path: Path) -> type[System]:
    """Return the system that wraps an executable."""
    name = re.sub(r"[^\w.-]+", "-", path.name).lstrip(".-") or "program"
    node = type("Executable", (Program,), {"__module__": __name__, "command": (str(path),)})
    bare = of_class(node)
    workloads = (*WORKLOADS, *System.workloads)
    return _subclass(
        Executable, name, path=path, roles={"server": Role(node, 5)}, client=bare.client, workloads=workloads
    )


def of_class(node: type[Program]) -> type[System]:
    """Return the system that wraps a bare `Program` class."""
    bare = system_of(node)
    own = {name: value for name, value in vars(bare).items() if name not in ("__dict__", "__weakref__")}
    settings = {**SETTINGS, "init_timeout": 30}
    return type(
        bare.__name__,
        (ProgramSystem,),
        {**own, "workloads": (*bare.workloads, *WORKLOADS), "settings": settings},
    )


def _subclass(base: type[System], name: str, **attributes: Any) -> type[System]:
    return type(base.__name__, (base,), {"__module__": base.__module__, "name": name, **attributes})


def check_executable(path: Path) -> None:
    """Raise `UsageError`, with advice, unless a file can be executed."""
    if not path.is_file():
        what = "is a folder" if path.is_dir() else "does not exist"
        raise UsageError(f"{path} {what}; name an executable, or a Python class as ./file.py:Class.")
    if not os.access(path, os.X_OK):
        raise UsageError(f"{path} is not executable; run `chmod +x {path}`.")
    try:
        with path.open("rb") as file:
            first = file.readline(256)
    except PermissionError:
        return  # a binary may be run without being read
    if first.startswith(b"#!"):
        if first.endswith(b"\r\n"):
            raise UsageError(f"{path} has Windows line endings, which break its #! line; convert them to LF.")
        interpreter = os.fsdecode(next(iter(first[2:].split()), b""))
        if not Path(interpreter).is_file():
            raise UsageError(f"{path} names the interpreter {interpreter!r} on line 1, which does not exist.")
    elif b"\0" not in first and not first.startswith(b"\x7fELF"):
        raise UsageError(
            f"{path} is not a binary, so it must begin with a line such as #!/usr/bin/env python3."
        )


def _check(settings: Mapping[str, Json]) -> None:
    _one_of("latency_dist", settings["latency_dist"], LATENCIES)
    _one_of("topology", settings["topology"], TOPOLOGIES)
    if not all(isinstance(each, str) and "\0" not in each for each in settings["args"]):
        raise UsageError("""The setting args takes a list of strings, such as '["--quorum", "2"]'.""")
    for name, least, most in (("latency", 0, 60_000), ("init_timeout", 0.1, 50), ("settle", 0, 25)):
        if not least <= settings[name] <= most:
            raise UsageError(f"The setting {name} must be from {least} to {most:,}, not {settings[name]}.")


def _levels(text: str) -> list[str]:
    """Return our names of the isolation levels in a list of Elle's names."""
    try:
        levels = [level_named(name.strip()) for name in text.split(",")]
    except LevelError as error:
        raise UsageError(str(error)) from error
    for level in levels:
        if level in BETWEEN or level == SESSIONS:
            nearest = BETWEEN[level].weaker if level in BETWEEN else CAUSAL
            raise UsageError(f"A run can't be checked for the level {level}; the nearest is {nearest}.")
    return levels


def _one_of(setting: str, value: str, known: Collection[str]) -> None:
    if value not in known:
        raise UsageError(
            f"There is no {setting} {value!r}{meant(value, known)}; known are {', '.join(known)}."
        )
