"""What a run against a running system still has to undo, in a file that outlives a SIGKILL.

An undo record is written before the run changes anything, and deleted when nothing of it is left. Its
process holds a lock on it, so a file without a lock is that of a run which has died.

It is `$XDG_STATE_HOME/splitbrain/visits/NAME.json`, with these fields:

    version              2
    guest                the name with which the run's tables and keys begin
    system, engine       the adapter that can remove the data or, for `splitbrain sql`, the engine
    endpoints, settings  the run's URLs and settings
    has_data, was_found  whether the run has data to remove, and whether any of that data was found
    undo                 the ending command of each fault that may still be on
    surroundings         the run's working folder and variables; absent in version 1

`NAME.keys` beside it lists the keys that the run has used, as one JSON string in each line.
"""

from __future__ import annotations

import json
import os
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from typing import IO, TYPE_CHECKING, Any

from ...errors import UsageError
from ...support.files import replace_file
from ...support.state import undo_folder
from ...support.surroundings import Surroundings

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

VERSION = 2
DATA_NAME = "guest"
"""The field of the file that holds `data_name`."""
CLEAN = "Run `splitbrain clean`, or see to it yourself and run `splitbrain clean --forget`."


@dataclass
class UndoRecord:
    """What one run has changed on a running system and must still undo. It holds no password.

    `data_name` is the prefix of the run's data, `system` is the adapter that can remove the data, and
    `settings` are the run's settings. A record of `splitbrain sql` has an `engine` instead of a `system`.
    `undo` has the ending command of each fault that may still be active, by the fault's ID.
    """

    data_name: str
    system: str
    endpoints: list[str]
    settings: dict[str, Any]
    has_data: bool = False
    undo: dict[str, dict[str, Any]] = field(default_factory=dict)
    version: int = VERSION
    engine: str = ""
    surroundings: Surroundings | None = field(default_factory=Surroundings.current)
    """The run's working folder and environment variables. None in a record of version 1."""
    was_found: bool = False
    """Whether it is certain that the endpoints lead to the run's data, as after a partial removal.

    If not, finding no data there is suspect.
    """

    def __post_init__(self) -> None:
        self._lock: IO[bytes] | None = None

    @property
    def _path(self) -> Path:
        return undo_folder() / f"{self.data_name}.json"

    @property
    def _keys_path(self) -> Path:
        return self._path.with_suffix(".keys")

    @property
    def pattern(self) -> str:
        """A wildcard pattern for the names of the run's tables or keys, to show in messages."""
        return f"{self.data_name}*" if self.engine else f"{self.data_name}_*"

    def claim(self) -> bool:
        """Take the lock, and return whether it was free. Raises OSError if the folder can't be written."""
        import fcntl  # Windows lacks it, and can report on a witness of `splitbrain sql`

        undo_folder().mkdir(0o700, parents=True, exist_ok=True)
        lock = self._path.with_suffix(".lock").open("ab")
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            lock.close()
            return False
        self._lock = lock
        return True

    def save(self) -> None:
        """Write the record to its file durably. Raises UsageError."""
        document = asdict(self) | {"version": VERSION}
        document[DATA_NAME] = document.pop("data_name")
        replace_file(
            self._path, json.dumps(document), "The list of what this run has to undo", is_private=True
        )

    def note_keys(self, keys: Iterable[str]) -> None:
        """Add durably to the list of the run's keys, before they are used. Raises OSError."""
        self._keys_path.touch(0o600)
        with self._keys_path.open("a", encoding="utf-8") as file:
            file.writelines(f"{json.dumps(key)}\n" for key in keys)
            file.flush()
            os.fsync(file.fileno())

    def forget_keys(self) -> None:
        """Delete the file that lists the run's keys, so that a partial list isn't taken as complete."""
        self._keys_path.unlink(missing_ok=True)

    def noted_keys(self) -> list[str] | None:
        """Return the keys that the run has listed, or None if it has no list, as in an earlier release."""
        try:
            return [json.loads(line) for line in self._keys_path.read_bytes().splitlines()]
        except (OSError, ValueError):
            return None

    def release(self) -> None:
        """Give up the lock. The file stays if anything is left to undo."""
        if self._lock is None:
            return
        if not (self.has_data or self.undo):
            self.forget_keys()
            self._path.unlink(missing_ok=True)
            self._path.with_suffix(".lock").unlink(missing_ok=True)
        self._lock.close()
        self._lock = None

    def faults_left(self) -> list[str]:
        """Return a sentence for each fault that has still to be ended."""
        return [
            f"The fault {fault} may still be on at {order['environment']['SPLITBRAIN_URL']}: "
            f"`{order['command']}` has yet to end it."
            for fault, order in self.undo.items()
        ]

    def data_left(self) -> list[str]:
        """Return a sentence on the data that has still to be removed, if there is any."""
        where = " and ".join(self.endpoints)
        return [f"The test's data, named {self.pattern}, may still be at {where}."] if self.has_data else []

    def what_is_left(self) -> list[str]:
        """Return sentences on the run's faults that were not ended and its data that was not removed."""
        return [*self.faults_left(), *self.data_left()]


def undo_records() -> Iterator[UndoRecord]:
    """Yield all of this user's undo records, including those of runs that are still going on.

    Raises:
        UsageError: a file is damaged, or of a later version.
    """
    for path in sorted(undo_folder().glob("*.json")):
        with suppress(FileNotFoundError):  # its run has just ended
            try:
                document = json.loads(path.read_bytes())
                if document["version"] > VERSION:
                    raise UsageError(f"{path} has version {document['version']}; upgrade splitbrain.")
                document["data_name"] = document.pop(DATA_NAME)
                stored = document.get("surroundings")
                yield UndoRecord(**document | {"surroundings": stored and Surroundings(**stored)})
            except (ValueError, KeyError, TypeError):
                raise UsageError(
                    f"{path} is damaged. It lists what a run has left; undo that, and delete it."
                ) from None


def notices() -> Iterator[str]:
    """Yield a message for each run that died without cleaning up: what it left, and how to undo that."""
    try:
        for record in undo_records():
            if record.claim():
                record.release()
                if left := record.what_is_left():
                    yield f"An earlier run did not clean up. {' '.join(left)} {CLEAN}"
    except (UsageError, OSError) as error:
        yield str(error)
