"""Keeps a store out of the repository that it lies in, by a `.gitignore` of its own."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import UsageError
from ..support.files import replace_file
from .recognise import is_run

if TYPE_CHECKING:
    from pathlib import Path

IGNORE_ALL = "# Written by splitbrain, so that Git ignores this store.\n*\n"
OWN_ENTRIES = (
    "campaigns",
    "findings",
    "findings.toml",
    "baseline.json",
    "index.sqlite*",
    "explored.jsonl",
    "conclusions.jsonl",
    "searches.jsonl",
    "pruned.jsonl",
    "lineage.json",
)


def ignore_in_git(store: Path) -> None:
    """Make a store if there is none, and have Git ignore it. Whoever writes there next reports any error.

    A new store is private to its user. A folder that holds anything else, as after `--store .`, is left
    alone: Git would miss the user's files.
    """
    file = store / ".gitignore"
    with suppress(OSError, UsageError):
        _make_private(store)
        if not file.exists() and is_store(store):
            replace_file(file, IGNORE_ALL)


def _make_private(store: Path) -> None:
    """Make a new store. Under sudo or in a container it belongs to the project's owner, who will read it."""
    with suppress(FileExistsError):
        store.mkdir(0o700, parents=True)
        around = store.resolve().parent.stat()
        if store.stat().st_uid == 0 and around.st_uid != 0:
            with suppress(OSError):  # in a user namespace that owner may have no ID
                os.chown(store, around.st_uid, around.st_gid)


def is_store(folder: Path) -> bool:
    """Return whether a folder was made as a store, or holds nothing but what a store does."""
    with suppress(OSError):
        if (folder / ".gitignore").read_bytes() == IGNORE_ALL.encode():
            return True
    return all(map(_belongs_to_store, folder.iterdir()))


def _belongs_to_store(entry: Path) -> bool:
    if any(map(entry.match, OWN_ENTRIES)):
        return True
    if not entry.is_dir():
        return False
    is_scratch = entry.match(".*-*")
    return is_scratch or not any(entry.iterdir()) or any(map(is_run, entry.iterdir()))
