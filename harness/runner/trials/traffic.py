"""Labels the tapped messages of a cluster, gives them to the present trial, and stops the one it waits for.

The first data that a server sends after a request is taken for the reply.
"""

from __future__ import annotations

import base64
import re
from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ...backends.base import CLIENTS
from ...faults.trials import REPLY_HAS_DATA, REPLY_NAMES_KEY, REQUEST_NAMES_KEY, MessageFault
from ...spec.trial_log import Message, Side, TrialRecord, UnreadLink
from .labels.connection import ConnectionReader
from .owners import Owners

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

MAX_MESSAGES = 2_000
"""Of one trial, or of the idle cluster. A worker that polls without a pause would fill the record."""


class Stopped(NamedTuple):
    """A message at which a fault is due. It waits until `decide(passes=...)`."""

    fault: MessageFault
    message: Message
    decide: Callable[..., None]


@dataclass
class _Asked:
    """A request that has no reply yet."""

    message: Message
    owner: int | None
    recorded_in: TrialRecord | None = None
    fault: MessageFault | None = None
    """The fault that waits for its reply."""


@dataclass(eq=False)
class _Connection:
    node: str
    asker: str
    asked: str
    reader: ConnectionReader = field(default_factory=ConnectionReader)
    open: list[_Asked] = field(default_factory=list)
    owner: int | None = None
    """That of its latest request. A COMMIT names no key, and belongs to whoever the transaction does."""


class Traffic:
    """The messages of one cluster. `roles` has each node's role, and `answer` answers a tap."""

    def __init__(self, roles: Mapping[str, str], now: Callable[[], int], answer: Callable[..., None]) -> None:
        self.owners = Owners()
        self.calling: int | None = None
        """The trial for which our clients work at the moment."""
        self.key: Any = None
        """That trial's key. One of plain words would otherwise stay in labels."""
        self.side: Side = "operation"
        self.armed: list[MessageFault] = []
        """The faults of the present trial that have not struck, the next one first."""
        self.stopped: Stopped | None = None
        self.last_spoke: dict[str, int] = {}
        self._roles, self._now, self._answer = {**roles, CLIENTS: CLIENTS}, now, answer
        self._connections: dict[tuple[str, int], _Connection] = {}
        self._number: int | None = None
        self._record: TrialRecord | None = None
        self._occurrences = 0
        self._users: dict[_Connection | str, Counter[Side]] = {}

    def follow(
        self, number: int | None, record: TrialRecord | None, faults: Sequence[MessageFault] = ()
    ) -> None:
        """Give the messages from now on to a trial, or to none."""
        self._number, self._record, self.armed = number, record, list(faults)
        self._occurrences, self.side, self._users = 0, "operation", {}

    def unanswered(self) -> list[Message]:
        """Return the requests that wait for a reply, such as a blocking pop."""
        return [asked.message for connection in self._connections.values() for asked in connection.open]

    def heard(self, tapped: Mapping[str, Any]) -> None:
        """Take a report of a tap (`agent/network/tap.py`), and answer it unless a fault is due."""
        name = tapped["node"], tapped["connection"]
        if "data" not in tapped:
            self._connections.pop(name, None)
            return
        if name not in self._connections:
            peer = tapped["peer"]
            self._connections[name] = _Connection(peer, self._roles[peer], self._roles[tapped["node"]])
        connection, data = self._connections[name], base64.b64decode(tapped["data"])
        if tapped["is_reply"]:  # noqa: SIM108  each branch acts
            due = self._reply(connection, data)
        else:
            due = self._request(connection, data)
        decide = partial(self._answer, *name, is_reply=tapped["is_reply"])
        if due is None:
            decide(passes=True)
            return
        assert self._record is not None
        fault = self.armed.pop(0)
        self._record.struck += 1
        self._occurrences, due.fault, due.message.fault = 0, None, fault.fault
        self.stopped = Stopped(fault, due.message, decide)

    def _request(self, connection: _Connection, data: bytes) -> _Asked | None:
        """Take a client's data. Return its request if a fault is due at that now."""
        request = connection.reader.request(data)
        if request is not None or connection.reader.unreadable:
            self.last_spoke[connection.node] = self._now()
        if request is None:
            self._note_if_unread(connection)
            return None
        presumed = None
        if connection.node == CLIENTS:
            presumed = self.calling
        elif request.continues:
            presumed = connection.owner
        connection.owner = self.owners.owner_of(data, presumed)
        message = Message(
            asker=connection.asker,
            asked=connection.asked,
            label=self._without_key(request.label),
            node=connection.node,
            sent=self._now(),
            touches=sorted(map(self._without_key, request.touches)),
            lease=request.lease,
        )
        asked = _Asked(message, connection.owner)
        connection.open.append(asked)
        if asked.owner is not None:
            message.marks.append(REQUEST_NAMES_KEY)
        if self._adopt(asked, connection):
            asked.fault = self._fault_at(message, by_reply=False)
        if asked.fault is not None and not asked.fault.strikes_reply:
            return asked
        return None

    def _without_key(self, name: str) -> str:
        if not isinstance(self.key, str) or not self.key:
            return name
        return re.sub(rf"(^\w+ |[:/]){re.escape(self.key)}(?=[:/;]|$)", r"\1?", name)

    def _reply(self, connection: _Connection, data: bytes) -> _Asked | None:
        """Take a server's data. Return the request that it answers, if a fault is due at that."""
        reply = connection.reader.reply(data)
        answered, connection.open = connection.open, []
        due = None
        for asked in answered:
            if self.stopped is not None and self.stopped.message is asked.message:
                connection.open.append(asked)  # the server has not seen it yet
                continue
            message = asked.message
            message.answered, message.reply = self._now(), reply.summary
            owner = self.owners.owner_of(data, asked.owner)
            if asked.owner is None and owner is not None:
                asked.owner = connection.owner = owner
                if owner == self._number:
                    message.marks.append(REPLY_NAMES_KEY)
            if not self._adopt(asked, connection):
                continue
            if reply.has_data:
                message.marks.append(REPLY_HAS_DATA)
            fault = asked.fault or self._fault_at(message, by_reply=True)
            if self.armed and fault is self.armed[0]:
                due = asked
        return due

    def _adopt(self, asked: _Asked, connection: _Connection) -> bool:
        """Record a message in the present trial, and return True, unless it belongs to another."""
        record = self._record
        if record is None or asked.owner not in (None, self._number):
            return False
        asked.message.faults_before = record.struck - bool(asked.message.fault)
        if asked.recorded_in is not record and len(record.messages) < MAX_MESSAGES:
            if asked.recorded_in is not None:  # a blocking pop belongs to the trial that answers it
                asked.recorded_in.messages.remove(asked.message)
            asked.recorded_in, asked.message.side = record, self._side_of(connection)
            record.messages.append(asked.message)
        return True

    def _side_of(self, connection: _Connection) -> Side:
        """While both sides run, a node or a connection that only one of them has used is still that one's."""
        for place in (connection.node, connection):
            users = self._users.setdefault(place, Counter())
            if self.side != "either":
                users[self.side] += 1
            elif len(users) == 1:
                return next(iter(users))
        return self.side

    def _fault_at(self, message: Message, *, by_reply: bool) -> MessageFault | None:
        """Count a message, and return the next fault if this is its point."""
        if not self.armed or self.stopped is not None:
            return None
        point = self.armed[0].at
        is_alike = (point.asker, point.asked, point.label) == (message.asker, message.asked, message.label)
        if not is_alike or point.is_known_by_reply != by_reply or point.only not in (None, *message.marks):
            return None
        self._occurrences += 1
        if self._occurrences != point.occurrence:
            return None
        return self.armed[0]

    def _note_if_unread(self, connection: _Connection) -> None:
        link = UnreadLink(connection.asker, connection.asked, connection.reader.unreadable)
        if link.protocol and self._record is not None and link not in self._record.unread:
            self._record.unread.append(link)
