"""Setup for simulating whole Python programs, such as Maelstrom programs, as nodes.

A system names such a program by its command. If that runs a Python script, directly or by its `#!` line, the
simulator can load the script into this process. `simulated_classes` then replaces the node's class with a
subclass of `MaelstromNode` that names the script. The hash seed is pinned, so that the program iterates over
its sets in the same order in each run.

A service (`WHOLE_PROGRAM`) is a Python program too, but its node class can be simulated as it is. A
`SUPERVISED` system has settings such as `args` and `latency`, which are meant for whatever runs its program.
"""

from __future__ import annotations

import os
import re
import sys
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.external import WHOLE_PROGRAM
from splitbrain.systems.program import Program
from splitbrain.systems.service.errors import Unsupported

from .. import parts
from ..backends.capabilities import SUPERVISED, any_can, can
from ..errors import UsageError
from ..plugins.allowed_code import admit_program
from ..support.hash_seed import MAX_HASH_SEED, SETTING, hash_seed_of, pin_hash_seed
from ..support.kept_secrets import revealed

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from splitbrain.systems.contract import BaseNode
    from splitbrain.systems.system import System

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

PYTHON = re.compile(r"python[\d.]*")


class _PythonScript(NamedTuple):
    """The script that a command runs, and the arguments that it gets."""

    path: Path
    arguments: tuple[str, ...]
    unbuffered: bool
    """Whether Python has the option `-u`."""


def _parse_command(command: Sequence[object]) -> _PythonScript | None:
    """Return the Python script that a command runs, or None if it runs something else."""
    program, *arguments = map(str, command)
    if PYTHON.fullmatch(Path(program).name) or program == sys.executable:
        return _parse_arguments_of_python(arguments)
    shebang = _read_shebang(program)
    if not any(PYTHON.fullmatch(Path(word).name) for word in shebang):
        return None
    return _PythonScript(Path(program).absolute(), tuple(arguments), unbuffered="-u" in shebang)


def _parse_arguments_of_python(arguments: Sequence[str]) -> _PythonScript | None:
    """Take the first argument that is no option as the script. Return None unless it is a file."""
    position = next((i for i, argument in enumerate(arguments) if not argument.startswith("-")), None)
    if position is None or not Path(arguments[position]).is_file():
        return None
    return _PythonScript(
        path=Path(arguments[position]).absolute(),
        arguments=tuple(arguments[position + 1 :]),
        unbuffered="-u" in arguments[:position],
    )


def _read_shebang(program: str) -> list[str]:
    """Return the words of a file's `#!` line, or none if it has no such line or can't be read."""
    try:
        with Path(program).open("rb") as file:
            first_line = file.readline(256)  # as much of a `#!` line as Linux reads
    except OSError:
        return []
    return os.fsdecode(first_line[2:]).split() if first_line.startswith(b"#!") else []


def programs_of(nodes: Iterable[type[BaseNode]]) -> list[type[Program]]:
    """Return the node classes that run a command which speaks Maelstrom's protocol."""
    return [node for node in nodes if issubclass(node, Program)]


def has_python_programs(system: type[System]) -> bool:
    """Return whether any node is a service or a Maelstrom program in Python."""
    nodes = [role.node for role in system.roles.values()]
    return any_can(nodes, WHOLE_PROGRAM) or any(map(_script_of, programs_of(nodes)))


def are_in_python(programs: Iterable[type[Program]]) -> bool:
    """Return whether all of these programs are Python scripts, which can be simulated."""
    return all(map(_script_of, programs))


def _script_of(node: type[BaseNode]) -> _PythonScript | None:
    """Return the Python script that a node class's `command` runs, if any."""
    command = getattr(node, "command", None)
    if not isinstance(command, tuple | list) or not command:
        return None
    return _parse_command(command)


def check_simulable_programs(system: type[System], settings: Mapping[str, Any]) -> None:
    """Check that a system's programs can be simulated, and pin the hash seed for them.

    Raises:
        UsageError: a program is not in Python, or was never allowed.
    """
    if can(system, SUPERVISED) and (executable := parts.executable_of(system)):
        admit_program(executable, settings.get("args", ()))  # raises unless the user has allowed it
    if not are_in_python(programs_of(role.node for role in system.roles.values())):
        raise UsageError(
            f"{system.name} can't be simulated, because it is not in Python: run it with --on local. If it "
            "speaks the lockstep protocol instead of Maelstrom's, name it as PATH:lockstep."
        )
    if not has_python_programs(system):
        return
    _check_settings(system, settings)
    pin_hash_seed(hash_seed_of(settings))


def _check_settings(system: type[System], settings: Mapping[str, Any]) -> None:
    """Raise `UsageError` if the simulator can't run a Python program with these settings."""
    maxima = {"preemption": 1, "split_reads": 1, "time_scale": 64, SETTING: MAX_HASH_SEED}
    for name, most in maxima.items():
        if not 0 <= settings.get(name, 0) <= most:
            raise UsageError(f"The setting {name} must be from 0 to {most}, not {settings[name]}.")
    if settings.get("latency") and can(system, SUPERVISED):
        raise UsageError("The simulator draws its own latencies; leave out `latency`, or run it --on local.")


def with_hash_seed(case: RunSpec, system: type[System]) -> RunSpec:
    """Return the case with an explicit setting for Python's hash seed, if the system has Python programs.

    The seed is 0, unless the case already sets it.
    """
    return replace(case, settings={SETTING: 0, **case.settings}) if has_python_programs(system) else case


def simulated_classes(case: RunSpec, resolved: Resolved) -> Mapping[str, type[BaseNode]]:
    """Return the node class of each role, with a simulated one in place of each Maelstrom program.

    Raises:
        UsageError: a program can't be simulated.
    """
    programs = programs_of(resolved.classes.values())
    if not programs and not any_can(resolved.classes.values(), WHOLE_PROGRAM):
        return resolved.classes
    check_simulable_programs(resolved.system, case.settings)
    return {
        role: _maelstrom_node(node, case, resolved) if node in programs else node
        for role, node in resolved.classes.items()
    }


def _maelstrom_node(node: type[BaseNode], case: RunSpec, resolved: Resolved) -> type[BaseNode]:
    """Return a node class that runs the script of `node` inside the simulator."""
    script = _script_of(node)
    assert script is not None  # `check_simulable_programs` refuses any other program
    arguments = script.arguments
    if can(resolved.system, SUPERVISED):
        arguments = (*arguments, *revealed(case.settings.get("args", ())))
    attributes = {
        "__module__": parts.MaelstromNode.__module__,
        "source": script.path.parent,
        "script": script.path,
        "arguments": arguments,
        "unbuffered": script.unbuffered,
        "setup_requests": parts.setup_requests(resolved, case),
    }
    return type(node.__name__, (parts.MaelstromNode,), attributes)


@contextmanager
def refusals_as_usage_errors() -> Iterator[None]:
    """Raise a `UsageError` if a program does something that the simulator does not support."""
    try:
        yield
    except Unsupported as refusal:
        raise UsageError(f"{refusal}.") from None
