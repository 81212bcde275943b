"""The table of all options and arguments that name a file to write, and the check that runs before any work.

`tests/cli/test_outputs.py` fails for a path that a command takes and that is in neither table.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import click

from ..errors import UsageError
from ..support import outputs

OF_A_CHECK = {"--certificate": outputs.CERTIFICATE, "--html": outputs.PAGE, "--dot": outputs.GRAPH}
OUTPUTS: dict[str, dict[str, outputs.Kind | None]] = {
    "bisect": {"--output": outputs.REPLAY_FILE},
    "bugs": {"--html": outputs.PAGE, "--results": None},
    "campaign": {"--junit": outputs.JUNIT},
    "check": {**OF_A_CHECK, "--junit": outputs.JUNIT},
    "ci": {"--output": None},
    "convert": {"out": None},
    "explain": {**OF_A_CHECK},
    "explore": {"--junit": outputs.JUNIT},
    "hosts create": {"file": None},
    "init": {"file": None},
    "replay": {"--output": outputs.REPLAY_FILE, "--svg": outputs.DIAGRAM},
    "report": {"--issue": None},
    "run": {"--junit": outputs.JUNIT},
    "runs pack": {"archive": None},
    "serve": {"--html": None},
    "shrink": {"--output": outputs.REPLAY_FILE.or_else(outputs.PLAN)},
    "sql": {"--html": outputs.PAGE},
}
"""By command, the kind of file that each replaces. With None, the command applies the rule by itself: it
takes only a new name, appends to a journal of its own, or fills a folder."""

INPUTS = frozenset(
    {
        "--allow",
        "--bin",
        "--case",
        "--commands",
        "--hosts",
        "--plan",
        "--program",
        "--reading",
        "--upgrade-to",
    }
    | {"--store", "certificate", "file", "files", "one", "other", "plan", "run", "runs", "failure"}
)
"""The other paths that commands take. A store is written to, but only under names of our own."""


def with_checked_outputs(command: click.Command) -> None:
    """Have a command check the files that it is to write as soon as all its arguments are known."""
    kinds = {flag: kind for flag, kind in OUTPUTS.get(command.name or "", {}).items() if kind}
    callback = command.callback
    if not kinds or callback is None or hasattr(callback, "checks_outputs"):
        return

    def checked(**given: Any) -> Any:
        meta = click.get_current_context().meta
        values = {
            each.opts[0]: given.get(each.name or "", meta.get(each.name or "")) for each in command.params
        }
        inputs = [path for flag in INPUTS & values.keys() for path in _paths_in(values[flag])]
        for flag, kind in kinds.items():
            for target in _paths_in(values[flag]):
                if any(_is_same(target, path) for path in inputs):
                    raise UsageError(f"{flag} would overwrite the input {target}; choose another name.")
                outputs.refuse_foreign(target, kind, flag)
        return callback(**given)

    vars(checked)["checks_outputs"] = True
    command.callback = checked


def _paths_in(value: object) -> list[Path]:
    return [
        Path(each)
        for each in (value if isinstance(value, tuple) else [value])
        if isinstance(each, str | Path)
    ]


def _is_same(one: Path, other: Path) -> bool:
    return os.path.isfile(one) and os.path.isfile(other) and one.samefile(other)  # noqa: PTH113  it never raises
