"""Records the tapped messages of a cluster, and stops the one at which a fault is due.

Each request is labelled (`connections.py`), marked (`marks.py`) and recorded in one place: in the present
trial, among that trial's `others` if it names another trial's key, or else `between` the trials.

The driver says what is going on, in this order:

    start         the cluster is up
    prepare       our clients work for a trial from now on
    begin         its operation starts; messages go to its record, and its faults are armed
    turn_to       the rival starts or ends, or the calls that look at the result begin
    disarm        the faults that are left can't strike any more
    end           messages belong to no trial again
"""

from __future__ import annotations

import base64
import re
from collections import Counter
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...faults.trials import NAMES_OTHER_KEY, MessageFault, MessagePoint, Trial
from .connections import Connection, OpenRequest
from .labels.shapes import digest_of_reply
from .log import Message, RoleLink, Side, TrialLog, TrialRecord
from .marks import Marker
from .owners import NOBODY, Owners

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

MAX_REPEATS = 500
"""How often the same request is recorded in one trial. A worker that polls nonstop would fill the record."""
UNFINISHED_NS = SECOND // 5
"""Bytes that have not become a request after this long, without a fault, count as an unknown protocol."""


class Stopped(NamedTuple):
    """A message that is held back because a fault is due at it, until `Traffic.release` or `Traffic.drop`."""

    fault: MessageFault
    message: Message
    answer: Callable[..., None]


class Traffic:
    """Records a cluster's intercepted messages in `log`, and holds back the one at which a fault is due.

    `roles` has the role of each node. `answer` tells the proxy that has intercepted a message whether to pass
    it on.
    """

    def __init__(
        self, log: TrialLog, roles: Mapping[str, str], now: Callable[[], int], answer: Callable[..., None]
    ) -> None:
        self._log = log
        self._roles = {**roles, CLIENTS: CLIENTS}
        self._now = now
        self._answer = answer
        self._connections: dict[tuple[str, int], Connection] = {}
        self._links: dict[tuple[str, str], RoleLink] = {}
        self._owners = Owners()
        self._marker = Marker()
        self._last_spoke: dict[str, int] = {}
        self._number: int | None = None
        """The number of the present trial."""
        self._calling: int | None = None
        """The trial for which our clients work."""
        self._key: Any = None
        """The current trial's key, to be masked in labels.

        A key of plain words would otherwise stay in them.
        """
        self._record: TrialRecord | None = None
        self._repeats: Counter[MessagePoint] = Counter()
        self._side: Side = "operation"
        self._sides_of: dict[Connection | str, set[Side]] = {}
        """For each node and connection, whether the trial's operation or its competitor has used it."""
        self._armed: list[MessageFault] = []
        """The faults of the present trial that have not struck, the next one first."""
        self._occurrences = 0
        """How many messages have matched the point of the next fault."""
        self._stopped: Stopped | None = None

    # What the driver asks

    @property
    def stopped(self) -> Stopped | None:
        return self._stopped

    @property
    def is_armed(self) -> bool:
        """Whether a fault still waits for its message."""
        return bool(self._armed)

    def has_spoken(self, node: str, since: int = -1) -> bool:
        """Return whether `node` has sent any request after the time `since`."""
        return self._last_spoke.get(node, -1) > since

    def unanswered(self) -> list[Message]:
        """Return the requests that wait for a reply, such as a blocking pop."""
        waiting = (request for connection in self._connections.values() for request in connection.open)
        return [request.message for request in waiting if request is not None]

    # What the driver says

    def start(self) -> None:
        """Note that the run's clock has begun. Whatever came while the nodes started gets the time 0."""
        for message in self._log.between:
            message.sent = 0
            message.answered = message.answered and 0
        self._last_spoke = dict.fromkeys(self._last_spoke, 0)
        for connection in self._connections.values():
            connection.last_sent = connection.last_sent and 0

    def prepare(self, number: int, trial: Trial) -> None:
        """Assign a trial's keys, and all that our clients send from now on, to that trial."""
        self._number = self._calling = number
        self._key = trial.operation.key
        self._marker.work_for(number)
        for call in trial.calls:
            self._owners.give(call.key or call.value, number)

    def begin(self, record: TrialRecord, faults: Sequence[MessageFault]) -> None:
        """Start to record messages in a trial's `record`, and to watch for those where `faults` are due."""
        self._record = record
        self._armed = list(faults)
        self._occurrences = 0
        self._side = "operation"
        self._sides_of = {}
        self._repeats.clear()
        self._marker.work_for(self._number)

    def count_anew(self) -> None:
        """Restart the count of messages that match the next fault, because the operation is called again."""
        self._occurrences = 0

    def turn_to(self, side: Side) -> None:
        """Attribute the messages from now on to the trial's operation, to its competitor, or to either."""
        self._side = side

    def disarm(self) -> None:
        self._armed.clear()

    def end(self) -> None:
        """End the current trial, so that further messages are recorded outside of any trial."""
        for connection in self._connections.values():
            if connection.last_sent is not None and self._now() - connection.last_sent > UNFINISHED_NS:
                self._give_up_waiting(connection)
        self._record = self._number = self._calling = None
        self._side = "operation"
        self._armed = []
        self._repeats.clear()
        self._marker.work_for(None)

    def hand_over_to_drain(self) -> None:
        """Prepare for the workload's final operations: inject no more faults in the current trial.

        The clients' further requests no longer count as the trial's own, but messages are still recorded with
        it.
        """
        self._calling = None
        self._armed = []

    @contextmanager
    def for_nobody(self, key: Any) -> Iterator[None]:
        """During the block, attribute client requests to no trial. `key` belongs to no trial from now on."""
        self._owners.give(key, NOBODY)
        calling, self._calling = self._calling, NOBODY
        try:
            yield
        finally:
            self._calling = calling

    def release(self, stopped: Stopped) -> None:
        """Let the stopped message go on."""
        self._stopped = None
        stopped.message.released = self._now()
        stopped.answer(passes=True)

    def drop(self, stopped: Stopped) -> None:
        """Lose the stopped message, and reset its connection."""
        self._stopped = None
        stopped.answer(passes=False)

    # What the taps say

    def heard(self, tapped: Mapping[str, Any]) -> None:
        """Process data that a proxy intercepted (`agent/network/tap.py`). Forward it if no fault is due."""
        name = tapped["node"], tapped["connection"]
        if "data" not in tapped:
            if name in self._connections:
                self._give_up_waiting(self._connections.pop(name))
            return
        if name not in self._connections:
            self._connections[name] = self._connect(tapped["peer"], tapped["node"])
        connection = self._connections[name]
        data = base64.b64decode(tapped["data"])
        take = self._take_reply if tapped["is_reply"] else self._take_request
        due = take(connection, data)
        self._note_if_unread(connection)
        answer = partial(self._answer, *name, is_reply=tapped["is_reply"])
        if due is None:
            answer(passes=True)
        else:
            self._stop(due, answer)

    def _connect(self, client: str, server: str) -> Connection:
        asker, asked = self._roles[client], self._roles[server]
        if (asker, asked) not in self._links:
            self._links[asker, asked] = RoleLink(asker=asker, asked=asked)
            self._log.links.append(self._links[asker, asked])
        return Connection(client, server, self._links[asker, asked])

    def _take_request(self, connection: Connection, data: bytes) -> OpenRequest | None:
        """Parse and record a client's data. Return the request if a fault must hit it now, or else None."""
        request = connection.request(data, self._now())
        if request is not None or connection.unread:
            self._last_spoke[connection.client] = self._now()
        if request is None:
            return None
        message = Message(
            asker=connection.link.asker,
            asked=connection.link.asked,
            label=self._without_key(request.label),
            node=connection.client,
            sent=self._now(),
            touches=sorted(map(self._without_key, request.touches)),
            lease=request.lease,
            may_write=request.may_write,
        )
        beside = None
        previous = None
        if request.continues and connection.latest is not None:
            beside, previous = connection.latest.owner, connection.latest.message
        if connection.client == CLIENTS:
            beside = self._calling
        opened = connection.latest = OpenRequest(message, self._owners.owner_of(request.values, beside))
        connection.open.append(opened)
        self._marker.mark_request(message, request, opened.owner, connection.server, previous)
        connection.link.unrecorded += 1
        self._file(opened, connection)
        opened.fault = self._fault_at(opened, by_reply=False)
        if opened.fault is not None and not opened.fault.strikes_reply:
            return opened
        return None

    def _take_reply(self, connection: Connection, data: bytes) -> OpenRequest | None:
        """Parse and record a server's data. Return the request whose reply a fault must hit now, or None."""
        due = None
        for opened, reply in connection.replies(data):
            message = opened.message
            if not opened.has_whole_reply:
                message.answered = self._now()
                message.reply = reply.summary
                message.shape = digest_of_reply(
                    reply.summary, reply.values if reply.body is None else reply.body
                )
                opened.has_whole_reply = reply.is_whole
            message.may_write &= not reply.changed_nothing
            named = self._owners.owner_of(reply.values, opened.owner)
            if opened.owner is None:
                opened.owner = named
            if opened.owner == self._number or not message.names_key:  # or else it stays in its own trial
                self._marker.mark_reply(message, reply, opened.owner)
                self._file(opened, connection)
            fault = opened.fault or self._fault_at(opened, by_reply=True)
            if due is None and self._armed and fault is self._armed[0]:
                due = opened
        return due

    def _without_key(self, name: str) -> str:
        if not isinstance(self._key, str) or not self._key:
            return name
        return re.sub(rf"(^\w+ |[:/]){re.escape(self._key)}(?=[:/;]|$)", r"\1?", name)

    def _file(self, opened: OpenRequest, connection: Connection) -> None:
        """Record a message with the current trial, or outside of any trial if there is none.

        A request that waits, as a blocking pop does, is moved to the trial in which it is answered.
        """
        message = opened.message
        record = self._record
        place = self._log.between
        if record is not None:
            place = record.others if NAMES_OTHER_KEY in message.marks else record.messages
            message.faults_before = record.struck - bool(message.fault)
        if opened.recorded_in is place:
            return
        self._repeats[message.kind] += 1
        if self._repeats[message.kind] > MAX_REPEATS and not message.names_key:
            return
        if opened.recorded_in is None:
            connection.link.unrecorded -= 1
        else:
            opened.recorded_in[:] = [other for other in opened.recorded_in if other is not message]
        opened.recorded_in = place
        message.side = self._side_of(connection)
        place.append(message)

    def _side_of(self, connection: Connection) -> Side:
        """Return whether a connection's message belongs to the trial's operation or to its competitor.

        While both run, a node or a connection that only one of them has used still counts as that one's.
        """
        for place in (connection.client, connection):
            sides = self._sides_of.setdefault(place, set())
            if self._side != "either":
                sides.add(self._side)
            elif len(sides) == 1:
                return next(iter(sides))
        return self._side

    def _fault_at(self, opened: OpenRequest, *, by_reply: bool) -> MessageFault | None:
        """Count a message, and return the trial's next fault if this is the message that it waits for."""
        if not self._armed or self._stopped is not None or opened.is_counted or opened.message.fault:
            return None
        point = self._armed[0].at
        message = opened.message
        if point.is_known_by_reply != by_reply or not message.counts_for(point):
            return None
        has_usual_head = any(shape.startswith(f"{message.reply}:") for shape in point.unlike or ())
        if has_usual_head and not opened.has_whole_reply:  # only its body will tell
            return None
        # The labels of a stored plan may have no digits.
        labels = (message.label, re.sub(r"\d+", "?", message.label))
        if (point.asker, point.asked) != (message.asker, message.asked) or point.label not in labels:
            return None
        self._occurrences += 1
        opened.is_counted = by_reply
        return self._armed[0] if self._occurrences == point.occurrence else None

    def _stop(self, due: OpenRequest, answer: Callable[..., None]) -> None:
        assert self._record is not None
        fault = self._armed.pop(0)
        self._record.struck += 1
        self._occurrences = 0
        due.fault = None
        due.message.fault = fault.fault
        self._stopped = Stopped(fault, due.message, answer)

    def _give_up_waiting(self, connection: Connection) -> None:
        record = self._record
        sent = connection.last_sent
        # A fault may cut a request in two.
        if record is not None and not record.struck and sent is not None and sent >= record.began:
            connection.give_up_waiting()
            self._note_if_unread(connection)

    def _note_if_unread(self, connection: Connection) -> None:
        link = connection.unread
        if link is not None and self._record is not None and link not in self._record.unread:
            self._record.unread.append(link)
