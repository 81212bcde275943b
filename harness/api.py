"""`splitbrain.run`: the Python API behind the `run` subcommand."""

from __future__ import annotations

import inspect
import math
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Unpack

from .backends.capabilities import BACKENDS, is_simulated
from .backends.hosts.inventory import read_host, read_hosts
from .backends.netns.network import as_root
from .errors import UsageError, meant
from .judging.judge import judge
from .plugins.source_files import LOADING
from .runner.prepare import Prepared, RunOptions, prepare, prepare_again
from .runner.run import execute
from .servers.attached.settings import as_words
from .simulation.stored_run import execute_simulated
from .spec.members import arguments_as_settings, as_typed
from .store.directory import RunDirectory
from .support.child_process import call_in_child
from .support.guests import secrets_forgotten

if TYPE_CHECKING:
    import os
    from collections.abc import Mapping, Sequence

    from .runner.loop import Watcher
    from .spec.run_spec import RunSpec
    from .verdict import Verdict

POSITIVE = ("time_limit", "operation_timeout", "concurrency")
SERVER_OPTIONS = ("image", "program", "upgrade_to", "disk", "spare", "skip_idle", "load", "check", "without")
"""Options that are short for settings, as on the command line (`cli/builds.py`)."""
OF_A_RUNNING_SYSTEM = ("at", "begin", "end", "probe", "commands")
NOT_NEGATIVE = ("rate", "seed")


class RunKeywords(TypedDict, total=False):
    """The options of `splitbrain.run`, named after the command's flags. None means the default."""

    on: Literal["local", "netns", "ssh", "sim"] | None
    hosts: Sequence[str] | Path | None
    """Their names, or the file that lists them."""
    nodes: int | str | dict[str, int] | None
    settings: dict[str, Any] | Sequence[str] | None
    arguments: Sequence[str] | None
    """Those of a Maelstrom program, which follow `--` on the command line."""
    workload: str | None
    faults: Sequence[str] | None
    fault_interval: float | None
    plan: str | os.PathLike[str] | None
    time_limit: float | None
    rate: float | None
    concurrency: int | None
    operation_timeout: float | None
    seed: int | None
    bugs: Sequence[str] | None
    promises: Sequence[str] | None
    require: str | None
    image: str | None
    program: str | os.PathLike[str] | None
    upgrade_to: str | os.PathLike[str] | None
    disk: Literal["posix", "ext4"] | None
    spare: Sequence[str] | None
    skip_idle: float | str | None
    load: str | None
    check: str | None
    without: Sequence[str] | None
    at: str | Sequence[str] | None
    """The URLs of a system that is already running."""
    begin: dict[str, str] | None
    end: dict[str, str] | None
    probe: dict[str, str] | None
    """Its faults' shell commands, each by the fault's name."""
    commands: str | os.PathLike[str] | dict[str, dict[str, Any]] | None
    allow: Sequence[str] | None
    """It changes nothing: whatever a program's own call names is allowed."""


def run(
    system: str | type,
    *,
    store: str | os.PathLike[str] = "store",
    fail_fast: bool = False,
    **options: Unpack[RunKeywords],
) -> Verdict:
    """Deploy a system, inject faults while clients use it, and return the verdict of `splitbrain run`.

    Args:
        system: a name from `splitbrain systems`, "./file.py:Class", or a class at the top level of a file.
        store: the folder for the files of each run. `Verdict.run` is the directory of this one.
        fail_fast: check the run while it goes on, and stop it at the first violation.
        **options: every other flag of the command, with `_` for `-` (`RunKeywords`). `faults`, `bugs`,
            `promises` and `hosts` are lists of names, and `settings` is a dictionary.

    Raises:
        UsageError: an option is wrong, or the options do not fit together.
        HarnessError: the run could not be carried out, such as when the cluster never became ready.
    """
    with secrets_forgotten():
        verdict, _ = execute_run(prepare(run_options(system, options)), Path(store), fail_fast=fail_fast)
    return verdict


def run_options(system: str | type, options: Mapping[str, Any]) -> RunOptions:
    """Check the keywords of `run`, and return them as the command would give them. Raises UsageError."""
    given = {name: _converted(name, value) for name, value in options.items() if value is not None}
    if of_endpoints := {name: given.pop(name) for name in OF_A_RUNNING_SYSTEM if name in given}:
        given["settings"] = (*given.get("settings", ()), *as_words(of_endpoints))
    for name in SERVER_OPTIONS:
        if name in given:
            given["settings"] = (*given.get("settings", ()), f"server.{name}={given.pop(name)}")
    given["settings"] = (*given.get("settings", ()), *arguments_as_settings(given.pop("arguments", ())))
    given.pop("allow", None)
    return RunOptions(system if isinstance(system, str) else _reference(system), **given)


def _converted(name: str, value: Any) -> Any:
    """Check an option, and return its value as the command line would give it."""
    known = [*RunKeywords.__annotations__, "store", "fail_fast"]
    if name not in known:
        raise UsageError(
            f"There is no option {name!r}{meant(name, known)}; the options are {', '.join(known)}."
        )
    if name == "on" and value not in BACKENDS:
        raise UsageError(f"`on` must be one of {', '.join(BACKENDS)}, not {value!r}.")
    if name in (*POSITIVE, *NOT_NEGATIVE):
        kinds = int if name in ("concurrency", "seed") else int | float
        if not isinstance(value, kinds) or not 0 <= value < math.inf or (name in POSITIVE and not value):
            whole = "whole " if kinds is int else ""
            least = "above 0" if name in POSITIVE else "of at least 0"
            raise UsageError(f"`{name}` must be a {whole}number {least}, not {value!r}.")
    return _as_typed(name, value)


def _as_typed(name: str, value: Any) -> Any:
    if name == "hosts" and isinstance(value, Path):
        return tuple(read_hosts(value))
    if name in ("spare", "without") and not isinstance(value, str):
        return ",".join(value)
    if name in ("faults", "bugs", "promises", "hosts"):
        names = [each.strip() for each in value.split(",")] if isinstance(value, str) else list(value)
        return (
            tuple(map(read_host, names))
            if name == "hosts"
            else tuple(each for each in names if each != "none")
        )
    if name in ("nodes", "settings") and isinstance(value, dict):
        pairs = tuple(as_typed({key: each}) for key, each in value.items())
        return ",".join(pairs) if name == "nodes" else pairs
    if name in ("nodes", "plan"):
        return str(value)
    return tuple(value) if isinstance(value, list) else value


def _reference(system: type) -> str:
    """Return the name by which other processes find a class."""
    module = inspect.getmodule(system)
    file = getattr(module, "__file__", None)
    if module is None or file is None or system not in vars(module).values():
        raise UsageError(f"{system!r} can't be run: give a name, or a class at the top level of a file.")
    return f"{module.__name__ if module.__package__ else Path(file).resolve()}:{system.__qualname__}"


def execute_run(
    prepared: Prepared,
    store: Path,
    watch: Watcher = lambda *_, **__: None,
    *,
    fail_fast: bool = False,
) -> tuple[Verdict, RunDirectory]:
    """Carry out a prepared run on its backend. `watch` is called as the run goes on."""
    file = Path(prepared.spec.system.rpartition(":")[0])
    if file in LOADING:  # each process of the run would load it, and so start a run of its own
        raise UsageError(
            f'{file} starts a run whenever it is loaded; put that under `if __name__ == "__main__":`.'
        )
    if prefix := as_root(prepared.spec.on, all_users=prepared.spec.is_of_compose_project):
        again = partial(_execute_again, prepared.spec, prepared.require, store, fail_fast=fail_fast)
        directory = RunDirectory(call_in_child(again, prefix=prefix))
        return judge(directory), directory
    carry_out = execute_simulated if is_simulated(prepared.spec.on) else execute
    return carry_out(prepared, store, datetime.now(UTC), watch, fail_fast=fail_fast)


def _execute_again(spec: RunSpec, require: str | None, store: Path, *, fail_fast: bool) -> Path:
    return execute_run(prepare_again(spec, require), store, fail_fast=fail_fast)[1].path


def describe(prepared: Prepared) -> str:
    """Summarise a prepared run in one line."""
    spec = prepared.spec
    settings = f" ({as_typed(spec.chosen_settings)})" if spec.chosen_settings else ""
    bugs = f" with the seeded bug {' and '.join(spec.bugs)}" if spec.bugs else ""
    planned = {entry.fault for entry in spec.plan.faults}
    asked = {name: plain for name in prepared.asked_faults if (plain := name.partition("@")[0]) in planned}
    faults = ", ".join(sorted({*asked, *planned.difference(asked.values())})) or "no faults"
    load = f"{spec.concurrency} clients, {faults}, {spec.plan.duration:g} s"
    if spec.plan.trials:
        load = f"the plan's trials ({len(spec.plan.trials)})"
    system = spec.system.replace(".toml:Servers", ".toml")
    nodes = "1 node" if len(spec.members) == 1 else f"{len(spec.members)} nodes"
    place = f"at {' and '.join(spec.endpoints.values())}" if spec.endpoints else f"{nodes} on {spec.on}"
    return f"{system}{bugs}{settings}: {place}, workload {spec.workload}, {load}, seed {spec.seed}"
