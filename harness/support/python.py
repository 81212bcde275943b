"""Starts child Pythons so that no file in the current folder can shadow a module.

`python -m` and `python -c` look there first, so an adapter named `redis.py` would stand in for the library.
The agent can't import this module. It starts its Pythons with `-I`, which has the same effect.
"""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

SAFE_PATH, SET_BY_US = "PYTHONSAFEPATH", "splitbrain"


def heed_environment() -> None:
    """Start the command again without Python's option `-E`, which pipx puts into its first line.

    With that option, Python would ignore the variables that pin the hash seed and that protect the workers.
    """
    options = sys.orig_argv[1 : -len(sys.argv)]
    if "-E" in options and os.name == "posix":
        options.remove("-E")
        words = [sys.executable, *options, *sys.orig_argv[-len(sys.argv) :]]
        os.execv(sys.executable, words)  # noqa: S606  this very command


def python_command(*words: str, is_sent_path: bool = True) -> list[str]:
    """Return the command that starts this Python with some options and arguments.

    Most children are sent our `sys.path` before they load the user's code. Any other keeps the current folder
    if this process imports from there too, as after `python -m`.
    """
    keeps_folder = not is_sent_path and os.path.realpath(os.curdir) in map(os.path.realpath, sys.path)
    return [sys.executable, *([] if keeps_folder else ["-P"]), *words]


@contextmanager
def safe_spawning() -> Iterator[None]:
    """During the block, keep `multiprocessing` workers from importing modules from the current folder.

    It sets an environment variable, since `multiprocessing` takes no options for Python. That is done only
    for the `splitbrain` command. A user's script keeps Python's default, by which `plugins/siblings.py`
    recognises the script's own folder.
    """
    if Path(sys.argv[0]).name == "splitbrain":
        os.environ.setdefault(SAFE_PATH, SET_BY_US)
    try:
        yield
    finally:
        end_safe_spawning()


def end_safe_spawning() -> None:
    """Unset `PYTHONSAFEPATH` if we set it, so that the programs under test don't inherit it.

    A worker calls this when it has started.
    """
    if os.environ.get(SAFE_PATH) == SET_BY_US:
        del os.environ[SAFE_PATH]
