"""Tells the user whether a command takes the working copy of the code, or the copy in a run."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import UsageError
from ..plugins.allowed_code import CODE
from ..search.replay.detect import is_replay_file
from ..store.directory import RunDirectory

if TYPE_CHECKING:
    from pathlib import Path

    from .console import Console


def say_which_code(
    path: Path, console: Console, *, as_it_was: bool = False, of_old_copy: bool = True
) -> None:
    """Say which copy of the user's code will be used for a run or a replay file, if it has any.

    A command that never runs the copy stored in a run sets `of_old_copy` to False. Nothing is then said if
    only that copy was found.
    """
    found = None
    with suppress(UsageError):  # the command says why it can't be read
        if (path / CODE).is_dir() and (path / "run.json").is_file():
            from ..spec.find_code import locate_code
            from ..spec.record import stored_record

            run = RunDirectory(path)
            record = stored_record(run)
            found = locate_code(record.spec, record.code, run.path, as_it_was=as_it_was)
        elif not as_it_was and is_replay_file(path):
            from ..simulation.replay_file import read_with_code

            found = read_with_code(path)[1]
    if found and found.sentence and (of_old_copy or not found.is_old_copy):
        console.say(found.sentence)


def say_if_no_revision(system: type, console: Console) -> None:
    """Say why the commit of a system in a Git checkout is not recorded, if it isn't."""
    from ..plugins.revisions import why_no_revision

    if why := why_no_revision(system):
        console.say(why)
