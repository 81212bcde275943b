"""Reads a sweep's first run without faults, to choose each operation's starting states and competitors.

Two calls behave alike if their results differ only in values, and they have the same requests and kinds of
reply. An operation is swept in the first state in which it shows each behaviour. It is also swept at the last
call that succeeds as earlier ones did, before a result changes, such as the last of three seats.

The headings of the scenarios in the grid, and when an operation gets each:

    withdraw                 on a fresh key
    ship after create, pay   where its result, its requests or their replies first differ
    post after post, post    at the last call before a result changes, such as the third of three allowed
                             posts
    bill on the second node  if that node sends other requests
    bill, on a new cluster   if only the first call sends some write

Of the workload's calls, 24 on a key are replayed, and about 100 in all. Three rounds of a loop of reads are
steps, and 20 of a loop of writes. An operation gets up to 12 extra calls to reach a step that only some calls
have, as when numbers are fetched in blocks. Periodic tasks are heard for about 5 s at rest, or for 15 s if a
write is left unexplained.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..faults.trials import FIRST_TWO_NODES, FOLLOWS_OPERATION, NAMES_OTHER_KEY
from .aims import aims_at
from .baseline import Purpose, on_fresh_keys, reply_of
from .trials.labels.base import ANYTHING

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping, Sequence

    from ..faults.trials import MessagePoint
    from .baseline import BaselineCall
    from .calls import Calls
    from .declared import Declared
    from .grid import TrialOutline


class Way(NamedTuple):
    """A state in which to sweep an operation: the operation, and the calls that run before it.

    `limit` is set if this is the last call to succeed before a limit, such as taking the last seat. It is
    that call as it was seen without faults.
    """

    script: TrialOutline
    limit: BaselineCall | None = None


class Survey:
    """What a first run without faults showed: the states to sweep each operation in, and its competitors.

    If that run has no calls, each operation is swept on a fresh key only.
    """

    def __init__(
        self,
        calls: Calls,
        declared: Mapping[str, Declared],
        made: Sequence[BaselineCall] = (),
        *,
        is_thorough: bool = False,
    ) -> None:
        self._calls = calls
        self._declared = declared
        self._is_thorough = is_thorough
        self._made = made
        self._on_fresh_keys: dict[str, list[BaselineCall]] = defaultdict(list)
        for call in made:
            if call.purpose not in (Purpose.FIRST, Purpose.OWN_KEY):
                self._on_fresh_keys[call.name].append(call)

    @property
    def has_background(self) -> bool:
        """Whether some call may have left work to the background, as a request that it did not wait for.

        This is always true for a workload of background jobs.
        """
        return not self._made or any(
            aims_at(message, call.rest.like(message, is_awaited=False)) or NAMES_OTHER_KEY in message.marks
            for call in self._made
            for message in call.messages
            if not call.may_await(message)
        )

    # States

    def ways(self) -> list[Way]:
        """Return each operation with each starting state in which it is to be swept, an unused key first."""
        if not self._made:
            return [Way(script) for script in on_fresh_keys(self._calls, self._declared)]
        ways: dict[TrialOutline, Way] = {}
        for name in self._calls.names:
            own = self._on_fresh_keys[name]
            by_behaviour: dict[Hashable, BaselineCall] = {}
            for call in sorted(own, key=lambda call: len(call.way.before) * (call is not own[0])):
                by_behaviour.setdefault(self._behaviour(call), call)
            # A loop may grow with each call. Its longest run has the rounds of all the others.
            longest = max([*by_behaviour.values(), *own], key=_own_writes)
            ways |= {self._state(call): Way(call.way) for call in (*by_behaviour.values(), longest)}
        return list((ways | {self._state(call): Way(call.way, call) for call in self._at_limits()}).values())

    def _state(self, call: BaselineCall) -> TrialOutline:
        """Return what identifies the state in which a call began.

        That is the names of the earlier calls. If any of the calls takes a value, it also includes which of
        the workload's sample values were used.
        """
        has_values = any(map(self._calls.takes_value, (*call.way.before, call.name)))
        return call.way if has_values else replace(call.way, samples=())

    def _behaviour(self, call: BaselineCall) -> Hashable:
        messages = filter(call.may_cause, call.messages) if self._is_thorough else call.awaited
        return (
            call.name,
            call.result,
            frozenset(
                (message.kind, reply_of(message), message.may_write)
                for message in messages
                if message.names_key
                or not call.rest.like(message, is_awaited=call.may_await(message))
                or (message.may_write and call.may_await(message) and FOLLOWS_OPERATION in message.marks)
            ),
        )

    def _at_limits(self) -> Iterator[BaselineCall]:
        """Yield each call that was the last write before a limit was reached, such as taking the last seat.

        A limit shows when an operation that has written at least twice gets a result that it never had
        before.
        """
        seen = set()
        for call in self._made:
            own = [earlier for earlier in call.earlier if earlier.name == call.name]
            if call.effect in (earlier.effect for earlier in own) or sum(bool(one.writes) for one in own) < 2:
                continue
            last = next(earlier for earlier in reversed(call.earlier) if earlier.writes)
            change = last.name, last.result, call.name, call.result
            if change not in seen and not self._needs_only_one_call(call):
                seen.add(change)
                yield last

    def _needs_only_one_call(self, call: BaselineCall) -> bool:
        """Return whether a single earlier call is enough to give `call` its new result, as with a cache hit.

        If so, the new result doesn't mean that repeated calls have reached a limit.
        """
        on_fresh_key, *others = self._on_fresh_keys[call.name]
        names = {earlier.name for earlier in call.earlier}
        pairs = (one for one in others if one.purpose is Purpose.PAIR and one.script.before[-1] in names)
        return call.effect != on_fresh_key.effect and any(pair.effect == call.effect for pair in pairs)

    # Whether the operations did their work

    def needs_own_keys(self) -> tuple[str, MessagePoint] | None:
        """Return an operation and a write that it sends only on the workload's own keys, if there is one."""
        on_fresh_keys = {
            message.kind
            for call in self._made
            for message in (*call.record.messages, *call.record.others)
            if call.purpose is not Purpose.OWN_KEY and message.may_write
        }
        only_there = (
            (call.name, message.kind)
            for call in self._made
            for message in call.writes
            if call.purpose is Purpose.OWN_KEY and message.kind not in on_fresh_keys
            # Until slow timers have been heard, a write that changes no result may be a timer's.
            if not call.rest.has(message)
            and (self._is_thorough or call.result != self._on_fresh_keys[call.name][0].result)
        )
        return next(only_there, None)

    def refusal_of(self, name: str) -> str:
        """Say why an operation seems to have been refused every time, or return ""."""
        calls = self._on_fresh_keys[name]
        results = {call.record.result for call in calls}
        has_written = any(call.writes for call in calls)
        if not calls or not self._calls.has_results or name in self._calls.known_reads:
            return ""
        if name in self._declared and has_written:  # such as a failed login that is counted
            return ""
        if all(re.fullmatch(r"4\d\d", call.status) for call in calls):
            return f"always got the status {calls[0].status}"
        if results == {"false"}:
            return "always returned false"
        # A check that the user has vouched for, or that says true, has a right to change nothing.
        is_check = name in self._declared or results == {"true"}
        return "always had the same result, and never wrote" * (
            len(results) == 1 and not is_check and not has_written
        )

    # Rivals, and what runs afterwards

    def rivals_of(self, name: str) -> tuple[str, ...]:
        """Return the operations that are run concurrently with the operation `name`, to look for races."""
        if name in self._declared:
            return self._declared[name].rivals
        return tuple(other for other in self._calls.on_same_key(name) if self._calls.may_overlap(name, other))

    def rivals_on_other_keys(self, name: str) -> tuple[str, ...]:
        """Return the operations that also race with `name` from another key.

        Different keys may share data, such as a counter.
        """
        if not self._calls.has_several_keys(name):
            return ()
        writing = (
            rival for rival in self.rivals_of(name) if name in self._declared or not self._only_reads(rival)
        )
        return tuple(
            rival
            for rival in writing
            if self._calls.has_several_keys(rival) and self.are_related(name, rival)
        )

    def with_aftermath(self, way: TrialOutline) -> TrialOutline:
        """Add to a trial's outline the calls that run afterwards, to reveal the state that it has left."""
        name = way.operation
        if name in self._declared:
            # Final operations follow anyway, and only there has the system had time to catch up.
            finals = {call.f for call in self._calls.finals}.difference(self._calls.names)
            return replace(
                way, then=tuple(other for other in self._declared[name].then if other not in finals)
            )
        others = self._calls.on_same_key(name)
        reads = tuple(filter(self._only_reads, others))
        then = tuple(other for other in others if other not in reads)
        # A pool may hand out a broken connection once more, and a call with a value is not repeated.
        return replace(way, reads=reads, then=(*then, *filter(self._calls.takes_value, then[:1])))

    def are_related(self, name: str, other: str) -> bool:
        """Guess whether two operations affect each other.

        They do if one was seen to change the other's result, or if they use the same tables or keys.
        """
        if (
            name == other
            or name in self._declared
            or self._changes(name, other)
            or self._changes(other, name)
        ):
            return True
        own = self._touches(name)
        others = self._touches(other)
        return not own or not others or ANYTHING in own | others or not own.isdisjoint(others)

    def _touches(self, name: str) -> set[str]:
        """Return the tables and keys that an operation uses.

        Requests to a service that itself sends requests to others are not counted.
        """
        messages = [
            message
            for call in self._on_fresh_keys[name]
            for message in filter(call.may_cause, call.messages)
            if message.names_key or call.may_await(message) or not call.rest.has(message)
            if message.asked not in call.rest.services
        ]
        return {data for message in messages for data in message.touches}

    def _changes(self, earlier: str, name: str) -> bool:
        """Return whether running the operation `earlier` first changes the result of the operation `name`."""
        calls = self._on_fresh_keys[name]
        pairs = (call for call in calls if call.purpose is Purpose.PAIR and call.script.before[-1] == earlier)
        return any(call.record.result != calls[0].record.result for call in pairs)

    def _only_reads(self, name: str) -> bool:
        """Guess whether an operation only reads: others change its result, but it changes none of theirs."""
        if name in self._calls.known_reads:
            return True
        calls = [call for call in self._on_fresh_keys[name] if call.script.nodes == FIRST_TWO_NODES]
        if self._calls.takes_value(name) or any(call.record.outcome != "ok" for call in calls):
            return False
        others = self._calls.on_same_key(name)
        is_seen = any(self._changes(name, other) for other in others if not self._calls.takes_value(other))
        return not is_seen and any(self._changes(earlier, name) for earlier in others)


def _own_writes(call: BaselineCall) -> int:
    return sum(message.names_key or not call.rest.has(message) for message in call.writes)
