"""What the path that a user gives to a replay stands for: a stored run, or a replay file."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ...errors import UsageError
from ...store.directory import without_latest
from ...store.recognise import SQL_SCRIPT, is_run, is_sql_witness
from ...support.typed_json import load_json
from .detect import is_replay_file

if TYPE_CHECKING:
    from pathlib import Path

RUN_FILES = ("run.json", "verdict.json", SQL_SCRIPT)
PLAN_SUFFIX = ".plan.json"


def what_to_replay(path: Path) -> Path:
    """Return the folder of the run that `path` stands for, or else `path` itself, as a replay file.

    A file of a run stands for the run, and a shrunk plan for the failing run that `shrink` kept beside it.

    Raises:
        UsageError: it is neither.
    """
    path = without_latest(path)
    folder = path.parent if path.name in RUN_FILES else path
    if path.name.endswith(PLAN_SUFFIX):
        folder = path.with_name(path.name.removesuffix(PLAN_SUFFIX) or path.name)
    if is_run(folder) or is_sql_witness(folder):
        return folder
    if path.is_dir():
        raise UsageError(f"{path} is not a run directory: it has no run.json.")
    if not path.exists():
        raise UsageError(f"{path} is neither a run directory nor a replay file: it does not exist.")
    if path.name in RUN_FILES:
        raise UsageError(
            f"{path} is not in a run directory. To use its plan, try `splitbrain run SYSTEM --plan`."
        )
    if _is_plan(path):
        raise UsageError(
            f"{path} is a plan of faults, which doesn't say what was tested. Replay the folder of a run that "
            "failed with it, or give the plan to `splitbrain run SYSTEM --plan`."
        )
    return path


def _is_plan(path: Path) -> bool:
    if path.is_file() and not is_replay_file(path):  # a pipe can be read only once
        with suppress(UsageError):
            document = load_json(path, "The file")
            return isinstance(document, dict) and {"faults", "duration"} <= document.keys()
    return False
