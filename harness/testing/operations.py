"""The objects that a test gets from its `Cluster` (`cluster.py`): operations, and choices of messages.

The cluster's history is a growing list of lines: one for each invocation, and one for each completion.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, TypedDict

from ..backends.base import CLIENTS
from ..errors import UsageError, meant

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from ..backends.sim.chosen_messages import Message

Names: TypeAlias = "str | Collection[str]"
"""One name, or several."""


class Operation:
    """A handle on an operation that a test has begun. Its `outcome` is None until the operation has ended."""

    def __init__(
        self, invocation: Mapping[str, Any], history: Callable[[], Sequence[Mapping[str, Any]]]
    ) -> None:
        self._invocation = invocation
        self._history = history
        self._next_line: int = invocation["index"] + 1
        self._completion: Mapping[str, Any] = {}

    @property
    def outcome(self) -> Literal["ok", "fail", "info"] | None:
        """How the operation ended: "ok", "fail" if it had no effect, or "info" if nobody knows."""
        return self.completion.get("type")

    @property
    def value(self) -> Any:
        """The operation's result if it is "ok", and otherwise None.

        A cas gives its pair of values if it swapped, and False if not. An acquire gives True if it has got
        the lock and has no other result, such as a token.
        """
        ending = self.completion
        if ending.get("type") != "ok":
            return None
        f = self._invocation["f"]
        if f in ("cas", "acquire") and ending.get("applied") is False:
            return False
        return True if f == "acquire" and ending["value"] is None else ending["value"]

    @property
    def error(self) -> Any:
        """Why the operation is not "ok", as its client recorded it."""
        return self.completion.get("error")

    def __repr__(self) -> str:
        state = {None: "open", "ok": f"ok {self.value!r}"}.get(self.outcome, f"{self.outcome}: {self.error}")
        return f"<{self}, {state}>"

    def __str__(self) -> str:
        operands = (self._invocation.get("key"), self._invocation["value"])
        return " ".join([self._invocation["f"], *(repr(part) for part in operands if part is not None)])

    @property
    def completion(self) -> Mapping[str, Any]:
        """The line of the history with which the operation ended, or {} while it is open.

        For maintainers: a process has one operation open at a time, so that is its next line.
        """
        history = () if self._completion else self._history()
        while not self._completion and self._next_line < len(history):
            line = history[self._next_line]
            self._next_line += 1
            if line["process"] == self._invocation["process"]:
                self._completion = line
        return self._completion


class Load:
    """The clients of `Cluster.keep_busy`.

    Each begins the next operation as soon as its last one has ended.
    """

    def __init__(
        self, invoke: Callable[..., Operation], operations: Iterable[Mapping[str, Any]], clients: int
    ) -> None:
        self.operations: list[Operation] = []
        """All operations that these clients have begun so far."""
        self._invoke = invoke
        self._remaining = iter(operations)
        self._clients = clients
        self._open: list[Operation] = []

    def has_idle_client(self) -> bool:
        """Return whether a client is free to begin its next operation."""
        self._open = [operation for operation in self._open if operation.outcome is None]
        return len(self._open) < self._clients

    def go_on(self) -> None:
        """Give each idle client its next operation."""
        while self.has_idle_client():
            arguments = next(self._remaining, None)
            if arguments is None:
                self._clients = 0  # no operations are left, so no client counts as idle any more
                return
            operation = self._invoke(**arguments)
            self._open.append(operation)
            self.operations.append(operation)


class MessageKeywords(TypedDict, total=False):
    """The keyword arguments that select messages in `hold`, `drop` and similar methods of `Cluster`.

    A message has to match all that are given. `source` and `dest` each name a node, a role or a group, or
    several. Answers to clients are selected only with `dest="clients"`. With `among`, both the sender and the
    receiver have to be among those nodes. `where` is a predicate that is called with the `Message`.
    """

    source: Names | None
    dest: Names | None
    among: Names | None
    where: Callable[[Message], object] | None


@dataclass(frozen=True)
class MessageChoice:
    """A predicate that selects messages by type, source and destination. `types` is None for any type."""

    types: Collection[str] | None
    sources: Collection[str]
    destinations: Collection[str]
    where: Callable[[Message], object] | None
    nodes: Collection[str]
    """All nodes of the cluster. Any other destination is a client."""

    def __call__(self, message: Message) -> bool:
        """Return whether a message is among those chosen."""
        dest = message.dest if message.dest in self.nodes else CLIENTS
        is_on_link = message.source in self.sources and dest in self.destinations
        has_type = self.types is None or message.type in self.types
        return is_on_link and has_type and (self.where is None or bool(self.where(message)))

    def __str__(self) -> str:
        words = [" and ".join(self.types or ["messages"])]
        for word, names in (("from", self.sources), ("to", self.destinations)):
            if set(names) != set(self.nodes):
                words.append(f"{word} {' and '.join(names)}")
        return " ".join([*words, "with a condition"] if self.where else words)


def listed(names: Names) -> list[str]:
    """Return one name or several as a list."""
    return [names] if isinstance(names, str) else list(names)


def members_named(names: Names, sets: Mapping[str, Sequence[str]]) -> tuple[str, ...]:
    """Return the nodes that `names` stand for. `sets` maps the name of each node, role and group to nodes.

    Raises:
        UsageError: a name is unknown.
    """
    for name in listed(names):
        if name not in sets:
            raise UsageError(
                f"The cluster has no node or role {name!r}{meant(str(name), sets)}; it has {', '.join(sets)}."
            )
    return tuple(dict.fromkeys(node for name in listed(names) for node in sets[name]))


def as_json(value: Any, name: str) -> Any:
    """Return a value after a round trip through JSON, so that it is the same when the run is replayed.

    Raises `UsageError` if it can't be written as JSON. The message calls the value `name`.
    """
    try:
        return json.loads(json.dumps(value, allow_nan=False))
    except (TypeError, ValueError) as error:
        raise UsageError(f"The {name} must be JSON, and not {value!r}.") from error
