"""Handlers and verbs, so that a system reads like its paper.

A system is written as methods that are named after what calls them:

    on_TYPE(src, *fields)         a message of a peer
    serve_TYPE(request, *fields)  a request of a client
    when_NAME(*args)              a timer
    wrote_TYPE(*fields)           a record: when it is written, and again at each restart

The fields of a message are the parameters of its handler, by name; one named like a reserved word has an
underscore behind it here (`from_` is "from"). What doesn't fit these parameters never reaches the handler: a
client is told, a peer's message is dropped, and the first of its type noted.

The verbs are `send`, `answer`, `refuse`, `note`, `persist`, `timer` and `cancel`.

*A record's meaning stands in one place.* `persist` writes it and calls `wrote_TYPE`, which changes the
state, notes, answers and sets timers. A restart calls the same methods for the whole log, so recovery needs
no code of its own. Answers are not sent again then, but kept for a client that asks again.

*Waiting for the disk is the default.* What is sent, answered or noted waits for all records that were
written before, in this handler or any earlier one. `after=record` waits for an earlier one, `after=None`
for nothing. Timers never wait.

`Node` turns this into the events and effects of `contract.py`; `fields.py` reads the parameters of handlers.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple

from . import contract
from .contract import (
    SECOND,
    CancelTimer,
    Note,
    Now,
    Persist,
    Persisted,
    Received,
    Replace,
    Reply,
    Send,
    SetTimer,
    Started,
    TimerFired,
)
from .errors import MALFORMED_REQUEST, NOT_SUPPORTED, TEMPORARILY_UNAVAILABLE, error_body
from .fields import RESERVED, body_of, handlers_of, plain
from .json_text import encode, reread
from .outbox import ContractError

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from .contract import Body, Effect, Event, Json, Member
    from .fields import Handler


class _Newest:
    """The record written last, whichever that is."""


NEWEST = _Newest()

_new = tuple.__new__
"""Half the cost of calling the class of an effect, thousands of times a run."""


class Request(NamedTuple):
    """Who asked, under which number, and for what. JSON makes a list of it, which the verbs take too."""

    client: str
    msg_id: int
    type: str


class _Asked:
    """The newest request of a client: how many copies of it are unanswered, and the answer."""

    __slots__ = ("answer", "msg_id", "open")

    def __init__(self, msg_id: int) -> None:
        self.msg_id = msg_id
        self.open = 1
        self.answer: Body | None = None


ADMINISTRATOR = "admin"
"""How the names of administrators' sessions begin. Nobody else gets a token for one."""


class Node(contract.BaseNode):
    """A node made of handlers."""

    administration: Collection[str] = ()
    """The requests that administrators alone may make."""

    once = True
    """Whether a request that comes again is answered again, instead of being served again."""

    def __init__(self, me: Member, members: Sequence[Member]) -> None:
        super().__init__(me, members)
        self.clock = Now(0, 0)
        """The node's clock as this step began, in nanoseconds."""
        self.effects: list[Effect] = []
        self.random = Random(0)
        self.newest: int | None = None
        """The record written last in this life."""
        self.dropped: dict[str, int] = {}
        """How many messages of peers were dropped, by type."""
        self._replaying = False
        self._incarnation = self._ids = 0
        self._names = frozenset(each.name for each in members)
        self._timers: dict[str, tuple[Callable[..., None], tuple[Any, ...]]] = {}
        self._asked: dict[str, _Asked] = {}
        table = handlers_of(type(self))
        self._on, self._serve, self._wrote = table["on_"], table["serve_"], table["wrote_"]
        self.setup()

    # What a system defines, beside its handlers.

    def setup(self) -> None:
        """Make the state of a node that knows nothing yet."""

    def started(self) -> None:
        """Begin a life, after all records were replayed."""

    def synced(self, record: int) -> None:
        """Learn that this record and all before it are durable."""

    def end_step(self) -> None:
        """Do what is due after each event."""

    def before_message(self, src: str, body: Body) -> None:
        """Look at a peer's message before its handler does."""

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Serve a request that has no handler: `operation` is its body, without `msg_id`."""
        self.refuse(request, NOT_SUPPORTED, f"there is no operation {operation['type']!r}", after=None)

    def may_answer(self) -> bool:
        """Tell whether an answer that is known may be given again: it may stem from another node's log."""
        return True

    def surviving(self, started: Started) -> Sequence[Json]:
        """Return the records to replay: the whole ones. A torn one was never synced, so nobody knows it."""
        return started.records

    # Verbs.

    @property
    def now(self) -> float:
        """The node's own steady clock in seconds, as this step began."""
        return self.clock.steady / SECOND

    def of_role(self, role: str, group: str | None = None) -> tuple[str, ...]:
        """Return the names of a role's members, of one group if it is given."""
        return tuple(each.name for each in self.members if each.role == role and group in (None, each.group))

    def send(
        self, dest: str | Iterable[str], kind: str, /, *, after: int | _Newest | None = NEWEST, **fields: Json
    ) -> None:
        """Send a message to a member, or the same one to several."""
        # The verb that is used most, by far: what it would call stands here.
        body = {"type": kind, **(fields if RESERVED.isdisjoint(fields) else plain(fields))}
        wait = None if after is None else self._wait(after)
        if type(dest) is str:
            self.effects.append(_new(Send, (dest, body, wait)))
        else:
            self.effects.extend([Send(each, body, wait) for each in dest])

    def answer(
        self, request: Sequence[Json], /, *, after: int | _Newest | None = NEWEST, **fields: Json
    ) -> None:
        """Answer a request with its result."""
        self.reply(request, body_of(f"{request[2]}_ok", fields), after=after)

    def refuse(
        self,
        request: Sequence[Json],
        code: int,
        text: str,
        /,
        *,
        after: int | _Newest | None = NEWEST,
        **fields: Json,
    ) -> None:
        """Answer a request with an error (the codes stand in `errors.py`)."""
        self.reply(request, error_body(code, text, **fields), after=after)

    def redirect(self, request: Sequence[Json], leader: str | None = None) -> None:
        """Have a client ask again elsewhere, at the leader if it is known; nothing was done."""
        hint = {"leader": leader} if leader and leader != self.name else {}
        body = error_body(TEMPORARILY_UNAVAILABLE, f"{self.name} can't serve this now", **hint)
        self.reply(request, body, after=None)

    def reply(self, request: Sequence[Json], body: Body, /, *, after: int | _Newest | None = NEWEST) -> None:
        """Answer a request with a whole body, such as a state machine's.

        What was asked elsewhere, or in an earlier life, is not sent but kept for a client that asks here.

        Raises:
            ContractError: it was answered before.
        """
        client, msg_id, _ = request
        asked = self._asked.get(client)
        if self._replaying or asked is None or msg_id > asked.msg_id:
            if asked is None or msg_id > asked.msg_id:
                asked = self._asked[client] = _Asked(msg_id)
            if msg_id == asked.msg_id:
                asked.answer, asked.open = body, 0
            return
        if msg_id == asked.msg_id:
            if not asked.open:
                if asked.answer is not None or not self.once:
                    raise ContractError(f"{self.name} answers request {list(request)} twice")
                asked.answer = body  # whoever asked was told to try again, and may come back
                return
            asked.open -= 1
            # Who was told to try again may do so, and is served then.
            asked.answer = body if body.get("code") != TEMPORARILY_UNAVAILABLE else None
        self.effects.append(_new(Reply, (client, msg_id, body, self._wait(after))))

    def note(self, kind: str, /, *, after: int | _Newest | None = NEWEST, **fields: Json) -> None:
        """Tell the outside what one believes or did. It means nothing to the protocol."""
        told = fields if RESERVED.isdisjoint(fields) else plain(fields)
        wait = None if after is None else self._wait(after)
        self.effects.append(_new(Note, (kind, told, wait, self._replaying)))

    def persist(self, kind: str, /, **fields: Json) -> int:
        """Write a record, call `wrote_TYPE` with what it says, and return its number, for `after`.

        Raises:
            ContractError: records are being replayed, or the record doesn't fit its handler.
        """
        if self._replaying:
            raise ContractError(f"{self.name} writes {kind!r} while its log is replayed; do so in `started`")
        record = encode(body_of(kind, fields))
        number = self.newest = 0 if self.newest is None else self.newest + 1
        self.effects.append(_new(Persist, (number, kind, record)))
        self._take(reread(record))
        return number

    def replace_log(self, records: Iterable[tuple[str, Mapping[str, Json]]]) -> int:
        """Replace the whole log by records that lead to the present state; return the number of this write.

        Each is a type and its fields. Nothing is called: the state is what they say.
        """
        incarnation = [("life", {"number": self._incarnation})] if self._incarnation else []
        texts = [encode(body_of(kind, dict(fields))) for kind, fields in (*incarnation, *records)]
        number = self.newest = 0 if self.newest is None else self.newest + 1
        self.effects.append(Replace(number, texts))
        return number

    def start_over(self, records: Sequence[tuple[str, Mapping[str, Json]]]) -> int:
        """Forget everything and take over another node's log as one's own; return the number of the write."""
        number = self.replace_log(records)
        self._asked.clear()
        self.setup()
        self._replay([reread(encode(body_of(kind, dict(fields)))) for kind, fields in records])
        return number

    def timer(self, name: str, *args: Json, delay: float) -> None:
        """Call `when_NAME(*args)` after so many seconds. The same name and arguments again move it."""
        key = f"{name} {encode(args)}" if args else name
        self._timers[key] = getattr(self, f"when_{name}"), args
        self.effects.append(_new(SetTimer, (key, round(delay * SECOND))))

    def cancel(self, name: str, *args: Json) -> None:
        """Forget a timer, if it is set."""
        key = f"{name} {encode(args)}" if args else name
        if self._timers.pop(key, None) is not None:
            self.effects.append(CancelTimer(key))

    def new_id(self) -> str:
        """Return a name that no life of any node has used or will use."""
        if not self._ids:
            self.persist("life", number=self._incarnation + 1)
        self._ids += 1
        return f"{self.name}.{self._incarnation}.{self._ids}"

    def wrote_life(self, number: int) -> None:
        """Count the lives that gave names. A name leaves this node when its life is on disk."""
        self._incarnation = number

    def _wait(self, after: int | _Newest | None) -> int | None:
        if after is NEWEST:
            return self.newest
        if after is not None and (self.newest is None or after > self.newest):  # type: ignore[operator]  # a number
            raise ContractError(f"{self.name} waits for record {after}, which it never wrote")
        return after  # type: ignore[return-value]  # as above

    # From events to handlers.

    def step(self, event: Event, now: Now) -> list[Effect]:
        """Take an event to its handler and return the effects, in order."""
        self.clock = now
        self.effects = []
        kind = type(event)
        if kind is Received:
            src, body = event  # type: ignore[misc]  # it is a message
            if src not in self._names:
                self.receive_request(src, body)
            else:
                found = self._on.get(body["type"])
                fields = None if found is None else found.read(body)
                if fields is None:
                    self._drop(src, body, found)
                else:
                    self.before_message(src, body)
                    found.call(self, src, *fields)  # type: ignore[union-attr]  # with fields there is a handler
        elif kind is Persisted:
            self.synced(event.id)  # type: ignore[union-attr]  # it is a record's number
        elif kind is TimerFired:
            handler, args = self._timers.pop(event.name)  # type: ignore[union-attr]  # it is a timer
            handler(*args)
        else:
            assert isinstance(event, Started)
            self._recover(event)
        self.end_step()
        return self.effects

    def _drop(self, src: str, body: Body, handler: Handler | None) -> None:
        """Count a message that fits no handler, and note the first of its type."""
        kind = body["type"]
        self.dropped[kind] = self.dropped.get(kind, 0) + 1
        if self.dropped[kind] == 1:
            why = f"there is no on_{kind}" if handler is None else f"on_{kind} {handler.fields.explain(body)}"
            self.note("dropped", after=None, message=kind, src=src, why=why)

    def receive_request(self, client: str, body: Body) -> None:
        """Take what a client sent: whatever it is, a client can only ask."""
        if "msg_id" not in body:
            return  # nobody waits for an answer
        request = Request(client, body["msg_id"], body["type"])
        asked = self._asked.get(client)
        if asked is None or request.msg_id > asked.msg_id:
            self._asked[client] = _Asked(request.msg_id)
        elif request.msg_id < asked.msg_id:
            return  # its client has given it up and asked for something else since
        elif not self.once or not (asked.open or asked.answer):
            asked.open += 1
        else:
            if asked.answer and self.may_answer():
                self.effects.append(Reply(client, request.msg_id, asked.answer, self.newest))
            return
        if request.type in self.administration and not client.startswith(ADMINISTRATOR):
            self.refuse(request, NOT_SUPPORTED, f"{request.type} is for administrators", after=None)
            return
        operation = dict(body)
        del operation["msg_id"]
        found = self._serve.get(request.type)
        if found is None:
            self.serve_any(request, operation)
            return
        fields = found.read(operation)
        wrong = found.fields.explain(operation) if fields is None else found.fields.misfit(operation)
        if fields is None or wrong:
            self.malformed(request, f"{request.type} {wrong}")
            return
        found.call(self, request, *fields)

    def malformed(self, request: Request, why: str) -> None:
        """Refuse a request whose fields no handler takes."""
        self.refuse(request, MALFORMED_REQUEST, why, after=None)

    def _recover(self, event: Started) -> None:
        self.random = Random(f"{event.seed} {self.name}")
        self._replay(self.surviving(event))
        self.started()

    def _replay(self, records: Sequence[Json]) -> None:
        """Take what an earlier life, or another node, wrote down."""
        self._replaying = True
        for record in records:
            # Who asked for it then may ask again, and must not be served anew.
            request = record.get("request")
            asked = None if request is None else self._asked.get(request[0])
            if request is not None and (asked is None or request[1] > asked.msg_id):
                self._asked[request[0]] = _Asked(request[1])
            self._take(record)
        self._replaying = False

    def _take(self, record: Mapping[str, Json]) -> None:
        found = self._wrote.get(record["type"])
        fields = None if found is None else found.read(record)
        if fields is None:
            wrong = "has no handler" if found is None else found.fields.explain(record)
            raise ContractError(
                f"the record {record['type']!r} of {self.name} {wrong} (wrote_{record['type']})"
            )
        found.call(self, *fields)  # type: ignore[union-attr]  # with fields there is a handler


def serves_clients(node: type[contract.BaseNode]) -> bool:
    """Tell whether a node takes any request of clients."""
    if not issubclass(node, Node):
        return True  # it has no handlers to tell by
    return bool(handlers_of(node)["serve_"]) or node.serve_any is not Node.serve_any
