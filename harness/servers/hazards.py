"""Inspects a running system before the first write, and refuses the test if it could harm other users.

A *hazard* is a way in which our tables, keys or connections would affect others, such as a publication that
would include a new table. Each has a name, by which the system's owner can accept it.

A question asks the server about one hazard, and its answer is `Present`, `Absent` or `Unknown`. A hazard
counts as absent only if a reply proves that. So a question asks for something that an honest server always
returns, such as a count, and an error or an empty reply is unknown.

A run is refused if it could take more than three quarters of the free connections. If a hazard is unknown,
what follows depends on whether an ordinary account can ask about it:

    PostgreSQL      Refused: `publication`, `change-feed`, `event-trigger`, `connections`.
    MariaDB, MySQL  Refused: `maybe-replica`, `connections`, `quota`.
    Redis           Refused: `maybe-replica`, `memory-limit`. Only a remark: `connections`, `change-feed`.
    etcd            Only a remark: `quota`.
    MongoDB         Only a remark: `connections`, `change-feed`, `replica`.
    S3              Refused: `object-lock`. Only a remark: `bucket-replication`, `change-feed`, `undeletable`.

In these cases the test avoids the harm by itself, and needs no `--accept`:

- On PostgreSQL, with one endpoint and no faults, our tables are unlogged if a publication or slot would get
  them. Such a run says nothing about durability. If a crash or a failover empties the tables, we notice that,
  and the run is UNKNOWN.
- A replica of MariaDB, MySQL or Redis among the endpoints of a run is only read. The server is asked before
  each write.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypeAlias

from splitbrain.systems.shortening import beginning_of

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from .endpoints import Endpoint

OPTION = "--accept"
PUBLICATION, CHANGE_FEED, EVENT_TRIGGER = "publication", "change-feed", "event-trigger"
REPLICA, CONNECTIONS, QUOTA, MEMORY_LIMIT = "replica", "connections", "quota", "memory-limit"
OBJECT_LOCK, UNDELETABLE, BUCKET_REPLICATION = "object-lock", "undeletable", "bucket-replication"
MAYBE_REPLICA = "maybe-replica"
"""The name for `--accept` that allows a test of a server that may or may not be a replica.

Unlike `REPLICA`, it lets no write go to a server that is known to be one.
"""

MIB = 1 << 20
BASE_BYTES, BYTES_PER_OPERATION = 4 * MIB, 512
"""A generous estimate of the room that a run takes: its connections' buffers, and each key or revision."""
ERROR_CHARACTERS = 120
EMPTY = "the answer was empty or incomplete"


@dataclass(frozen=True)
class Present:
    """The answer that a test would harm other users of the system. `harm` is a clause that says how."""

    harm: str


@dataclass(frozen=True)
class Absent:
    """The answer that the server has shown that a test can't do the harm in question."""


@dataclass(frozen=True)
class Unknown:
    """The answer that it can't be told whether a test would do some harm.

    `reason` may be a driver's error, with a password in it.
    """

    reason: str


Answer: TypeAlias = Present | Absent | Unknown
Question: TypeAlias = "Callable[[], Answer]"
Ask: TypeAlias = "Callable[[str], Sequence[Sequence[Any]]]"
"""Returns the rows of a query."""


def answer_to(question: Question, *alternatives: Question) -> Answer:
    """Ask a server whether a test could do some harm, trying the `alternatives` while that stays unknown.

    An exception counts as `Unknown`. If all answers are unknown, the first is returned.
    """
    try:
        answer = question()
    except (LookupError, TypeError):  # a row, a field or a value is missing
        answer = Unknown(EMPTY)
    except Exception as error:  # noqa: BLE001  of any client library
        answer = Unknown(str(error) or type(error).__name__)
    if not isinstance(answer, Answer):
        answer = Unknown(EMPTY)  # type: ignore[unreachable]  # a user's question may return nothing
    if isinstance(answer, Unknown) and alternatives:
        other = answer_to(*alternatives)
        return answer if isinstance(other, Unknown) else other
    return answer


def present_if(condition: object, harm: str) -> Answer:
    """Return `Present(harm)` if the condition holds, and otherwise `Absent()`.

    Use it only for a server's reply that settles the question.
    """
    return Present(harm) if condition else Absent()


def accepts(accepted: Collection[str], hazard: str) -> bool:
    """Return whether the names of `--accept` cover a hazard."""
    return hazard in accepted or (hazard == MAYBE_REPLICA and REPLICA in accepted)


@dataclass
class Inspection:
    """Collects the ways in which a test could harm other users of one endpoint of a running system."""

    endpoint: Endpoint
    connections: int
    """The most connections that the test holds at a time."""
    operations: int = 0
    """About how many operations the test sends."""
    tests_durability: bool = False
    """Whether faults or replicas are tested, so that our data has to be logged like the owner's."""
    accepted: Collection[str] = ()
    remarks: list[str] = field(default_factory=list)
    """Sentences that are said before the first write, and again with the verdict."""
    warnings: list[str] = field(default_factory=list)
    """Sentences that matter only before the first write."""
    _refused: dict[str, str] = field(default_factory=dict)

    @property
    def is_refused(self) -> bool:
        """Whether a hazard has been found that was not accepted."""
        return bool(self._refused)

    def found(self, hazard: str, harm: str) -> None:
        """Note a hazard. `harm` is a clause that says what would happen."""
        if accepts(self.accepted, hazard):
            self.remarks.append(f"Accepted at {self.endpoint}: {harm}.")
        else:
            self._refused.setdefault(hazard, harm)

    def rule_out(self, hazard: str, what: str, question: Question, *alternatives: Question) -> Answer:
        """Refuse the command unless a hazard is shown to be absent. `what` follows "we can't tell"."""
        answer = answer_to(question, *alternatives)
        if isinstance(answer, Present):
            self.found(hazard, answer.harm)
        elif isinstance(answer, Unknown):
            name = MAYBE_REPLICA if hazard == REPLICA else hazard
            self.found(name, f"we can't tell {what} ({self._reason(answer)})")
        return answer

    def look_for(self, hazard: str, what: str, question: Question, *alternatives: Question) -> Answer:
        """Refuse the command if a hazard is present, and only make a remark if that is unknown.

        This is for what the system hides from its ordinary accounts, and what our small load seldom meets.
        """
        answer = answer_to(question, *alternatives)
        if isinstance(answer, Present):
            self.found(hazard, answer.harm)
        elif isinstance(answer, Unknown):
            self.remarks.append(f"Not checked at {self.endpoint}: {what} ({self._reason(answer)}).")
        return answer

    def _reason(self, answer: Unknown) -> str:
        reason = " ".join(self.endpoint.scrub(answer.reason).split())
        return beginning_of(reason, ERROR_CHARACTERS).rstrip(". ")

    def lack_of_connections(self, free: int, limit: str) -> Answer:
        """Return `Present` if the test may take over three quarters of the server's `free` connections.

        Otherwise return `Absent`. `limit` names the server's setting, for the message.
        """
        return present_if(
            4 * self.connections > 3 * free,
            f"we may hold {self.connections} connections, and {limit} leaves only {max(free, 0)} free",
        )

    def lack_of_room(self, free: int, limit: str, harm: str) -> Answer:
        """Return `Present` if the test's data may not fit into the `free` bytes, or else `Absent`."""
        needed = BASE_BYTES + BYTES_PER_OPERATION * self.operations
        return present_if(
            needed > free,
            f"we may need {needed / MIB:,.0f} MiB, only {max(free, 0) / MIB:,.1f} are free below {limit}, "
            f"and {harm}",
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


def announce(sentences: Iterable[str]) -> None:
    """Print warnings about a running system to stderr at once, while the user can still stop the test."""
    for sentence in dict.fromkeys(sentences):
        print(f"splitbrain: {sentence}", file=sys.stderr, flush=True)  # noqa: T201  also under the Python API


def hazards_in(words: Collection[str]) -> tuple[str, ...]:
    """Return the names in some values of `--accept`, each of which may be a list with commas."""
    return tuple(name.strip() for word in words for name in word.split(",") if name.strip())
