"""Finds the history files in the output directories of other test tools.

- Jepsen's and Maelstrom's store: `history.edn` beside logs and results.
- etcd's robustness tests: `operations.json` in a directory for each client, `client-1`, `client-2`, ...
- A log for each client: `client-1.jsonl`, `client-2.jsonl`, ... or `worker1.csv`, ... and no other history.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from .errors import Caveat, HistoryError

if TYPE_CHECKING:
    from pathlib import Path

NAMES = ("history.jsonl", "history.edn", "history.json", "history.csv", "history.txt")
"""Names of the history file, in order of preference."""
RESULTS = "results.edn"
"""What Jepsen writes beside a history."""
PACKED = ("", ".gz", ".xz", ".zst", ".bz2")
OF_CLIENTS = "client-*/operations.json"
WATCHES = "watch.json"
LOG_OF_CLIENT = re.compile(
    r"(client|worker|process|thread|session)[-_]?\w*(\.(?:jsonl|json|edn|csv|log|txt)\b.*)"
)
"""The name of a client's log. Checked alone, it would report other clients' writes as violations."""


def files_of(path: Path) -> list[Path]:
    """Return the history files in a directory, or `[path]` for a file.

    Raises:
        HistoryError: the directory contains no history.
    """
    if not path.is_dir():
        return [path]
    if found := _found(path):
        return found
    expected = f"expected a file such as {NAMES[1]} or {OF_CLIENTS}"
    raise HistoryError(str(path), None, f"the directory holds no history; {expected}")


def unread_beside(path: Path) -> list[str]:
    """Return a remark if the clients of an etcd report also recorded watches, which are not read."""
    clients = (
        [path.parent] if path.name == "operations.json" else path.glob("client-*") if path.is_dir() else []
    )
    count = sum((client / WATCHES).is_file() for client in clients)
    return (
        [Caveat(f"the events in {WATCHES} were not checked ({count} of the clients recorded some)")]
        if count
        else []
    )


def holds_history(path: Path) -> bool:
    """Return whether a directory is one history, rather than a collection of histories."""
    found = _found(path)
    return len(found) > 1 or (bool(found) and not _has_another(found[0]))


def _has_another(history: Path) -> bool:
    """Return whether the directory of a history has another file of the same format."""
    ending = f".{history.name.split('.')[1]}"
    endings = tuple(f"{ending}{packed}" for packed in PACKED)
    beside = {each.name for each in history.parent.iterdir() if each.name.endswith(endings)}
    return bool(beside - {f"history{each}" for each in endings} - {RESULTS})


def _found(path: Path) -> list[Path]:
    for name in NAMES:
        for ending in PACKED:
            if (path / f"{name}{ending}").is_file():
                return [path / f"{name}{ending}"]
    return sorted(path.glob(OF_CLIENTS)) or _logs_of_clients(path)


def _logs_of_clients(path: Path) -> list[Path]:
    """Return the logs of a folder that holds one for each client, and nothing else."""
    files = sorted(each for each in path.iterdir() if not each.name.startswith("."))
    named = [LOG_OF_CLIENT.fullmatch(each.name) for each in files]
    kinds = {each and each.groups() for each in named}
    return files if len(files) > 1 and len(kinds) == 1 and None not in kinds else []
