"""The inspection of a running system before the first write, and the refusal that follows from it.

A *hazard* is a way in which our tables, keys or connections would reach others, such as a publication that
would include a new table. Each has a name, by which the system's owner can accept it.
"""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeAlias

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence

    from .endpoints import Endpoint

Ask: TypeAlias = "Callable[[str], Sequence[Sequence[Any]]]"
"""Returns the rows of a query."""

OPTION = "--accept"
PUBLICATION, CHANGE_FEED, EVENT_TRIGGER = "publication", "change-feed", "event-trigger"
REPLICA, CONNECTIONS, QUOTA, MEMORY_LIMIT = "replica", "connections", "quota", "memory-limit"
OBJECT_LOCK, UNDELETABLE, BUCKET_REPLICATION = "object-lock", "undeletable", "bucket-replication"
LASTING = (PUBLICATION, OBJECT_LOCK)
"""The harm of these can't be undone, so an account that may not look for them is refused too."""

MIB = 1 << 20
BASE_BYTES, BYTES_PER_OPERATION = 4 * MIB, 512
"""A generous estimate of the room that a run takes: its connections' buffers, and each key or revision."""
ERROR_CHARACTERS = 120


@dataclass
class Inspection:
    """What a command is about to ask of one endpoint, and what stands against that."""

    endpoint: Endpoint
    connections: int
    """The most that we hold at a time."""
    operations: int = 0
    """About how many we send."""
    tests_durability: bool = False
    """Whether faults or replicas are tested, so that our data has to be logged like the owner's."""
    accepted: Collection[str] = ()
    remarks: list[str] = field(default_factory=list)
    _refused: dict[str, str] = field(default_factory=dict)

    @property
    def is_refused(self) -> bool:
        """Whether a hazard has been found that was not accepted."""
        return bool(self._refused)

    def found(self, hazard: str, harm: str) -> None:
        """Note a hazard. `harm` is a clause that says what would happen."""
        if hazard in self.accepted:
            self.remarks.append(f"Accepted at {self.endpoint}: {harm}.")
        else:
            self._refused.setdefault(hazard, harm)

    @contextmanager
    def looking_for(self, hazard: str, what: str) -> Iterator[None]:
        """Turn an error in the block into the statement that this account can't see `what`."""
        try:
            yield
        except Exception as error:  # noqa: BLE001  of any client library
            reason = " ".join(self.endpoint.scrub(error).split())[:ERROR_CHARACTERS].rstrip(". ")
            if hazard in LASTING:
                self.found(hazard, f"this account can't see {what} ({reason})")
            else:
                self.remarks.append(f"Not checked at {self.endpoint}: {what} ({reason}).")

    def check_connections(self, free: int, limit: str) -> None:
        """Note a hazard unless we leave a quarter of the `free` connections. `limit` names their setting."""
        if 4 * self.connections > 3 * free:
            self.found(
                CONNECTIONS,
                f"we may hold {self.connections} connections, and {limit} leaves only {max(free, 0)} free",
            )

    def check_room(self, hazard: str, free: int, limit: str, harm: str) -> None:
        """Note a hazard if our data may not fit into the `free` bytes below a limit."""
        needed = BASE_BYTES + BYTES_PER_OPERATION * self.operations
        if needed > free:
            self.found(
                hazard,
                f"we may need {needed / MIB:,.0f} MiB, only {max(free, 0) / MIB:,.1f} are free below "
                f"{limit}, and {harm}",
            )

    def conclude(self) -> list[str]:
        """Return the remarks for the verdict.

        Raises:
            UsageError: there is a hazard that was not accepted.
        """
        if self._refused:
            raise UsageError(
                f"Nothing was written to {self.endpoint}, because {', and '.join(self._refused.values())}; "
                f"if its owner accepts that, add {OPTION} {','.join(self._refused)}."
            )
        return self.remarks


def hazards_in(words: Collection[str]) -> tuple[str, ...]:
    """Return the names in some values of `--accept`, each of which may be a list with commas."""
    return tuple(name.strip() for word in words for name in word.split(",") if name.strip())
