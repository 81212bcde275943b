"""Link policies: how faults cut, drop, delay or hold the lines on a directed link. Sans-IO.

A line passes the stages of `LinkPolicy` in this order:

    cut? -> struck? -> loss? -> duplicate? -> reorder? -> delay + jitter -> rate -> hold? -> delivered

Everything before the delay is decided when the line arrives; rate and hold when it leaves. From
this follow the rules that the faults rely on:

- A cut link delivers nothing, from the moment of the cut. Lines in flight are lost too.
- A held link delivers nothing until no fault holds it, then everything at once, in order.
- Order on a link is kept, jitter or not: a protocol line travels inside a TCP stream, which
  reorders packets out of the receiver's sight. A line that draws a small jitter waits for those
  before it; a duplicate follows its original.
- Only a reordered line leaves that order, and a duplicate if the policy has a `lateness`. Such a line is set
  aside, and then joins the link again. It can reach a later incarnation of its receiver, as a datagram can.
- The end of a fault is prompt: when a delay or a rate is lifted, waiting lines go by the new policy. A link
  that was throttled for ten seconds doesn't stay slow for a minute because of its backlog.
- Policies are kept by fault. Together they cut if any cuts and hold if any holds, loss and
  duplication happen independently (1 - (1-p)(1-q)), delays and jitters add, the lowest rate wins.

Randomness is drawn from a stream of the link's own, seeded by its name, so that a policy on one link
does not change what happens on another.
"""

from __future__ import annotations

import heapq
import itertools
import math
import random
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from splitbrain.systems.contract import SECOND

from .strikes import Striker, Strikers, Strikes, evidence_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

CLIENTS = "clients"
"""The name that stands for all clients as one end of a link."""

NEED_THE_QUEUE = frozenset({"delay", "hold", "strike"})
"""For these capabilities, a server's packets have to pass through the agent."""
LINK_CAPABILITIES = frozenset({"cut", "hold", "loss", "duplicate", "delay", "reorder", "strike"})
"""What `LinkPolicy.capabilities` can ask of a backend."""

MAX_QUEUED_BYTES = 64 * 1024 * 1024
"""Bytes that may wait on one link; a line that would exceed them is dropped."""

LEAST_LATENESS, USUAL_LATENESS = 0.002, 0.05
"""In seconds: the least by which a line is late, and the most if a policy doesn't say."""

Sink: TypeAlias = "Callable[[bytes], None]"
"""A function that delivers messages, as whole lines, at the receiving end of a link."""


@dataclass(frozen=True)
class LinkPolicy:
    """Says what happens to the messages that one node sends to another.

    `cut` drops every message, and `hold` keeps them all back until the fault ends. Each message is delayed by
    `delay` seconds, and by a random time of up to `jitter` seconds more. `rate` limits the link to that many
    bytes a second.

    `loss`, `duplicate` and `reorder` are the probabilities that a message is lost, sent twice, or overtaken
    by later ones. A copy or an overtaken message comes up to `lateness` seconds late. `strikes` makes the
    link lose a single message now and then, and break that message's connection, as the fault `lost-reply`
    does.
    """

    cut: bool = False
    hold: bool = False
    loss: float = 0.0
    duplicate: float = 0.0
    delay: float = 0.0
    jitter: float = 0.0
    rate: float | None = None
    reorder: float = 0.0
    strikes: Strikes | None = field(default=None, repr=False)  # stored traces hash the `repr` without it
    lateness: float = field(default=0.0, repr=False)  # as above

    @classmethod
    def of(cls, fields: Mapping[str, Any]) -> LinkPolicy:
        """Return the policy that `asdict` turned into these fields."""
        strikes = fields.get("strikes")
        return cls(**{**fields, "strikes": strikes and Strikes(**strikes)})

    @property
    def capabilities(self) -> tuple[str, ...]:
        """The capabilities that a backend needs in order to apply this policy."""
        asked = {**vars(self), "delay": self.delay or self.jitter or self.rate, "strike": self.strikes}
        return tuple(sorted(name for name in LINK_CAPABILITIES if asked[name]))

    @property
    def waits(self) -> bool:
        """Whether the policy makes messages arrive late: it has `hold`, `delay`, `jitter` or `rate`."""
        return bool(self.hold or self.delay or self.jitter or self.rate)

    @property
    def impairs(self) -> bool:
        """Whether the policy loses, holds back or slows messages.

        Duplicating and reordering don't count, since every protocol must tolerate them.
        """
        return bool(self.cut or self.loss or self.strikes or self.waits)


NO_POLICY = LinkPolicy()


def late_by(lateness: float, draw: float) -> int:
    """Return the nanoseconds by which a line is late, log-uniformly for a `draw` between 0 and 1.

    A stale answer does harm in the round after its own, and rounds last from milliseconds to seconds.
    """
    return round(LEAST_LATENESS * SECOND * math.pow(lateness / LEAST_LATENESS, draw))


def combine(policies: Iterable[LinkPolicy]) -> LinkPolicy:
    """Return the one policy that acts like all of them together.

    It cuts if any cuts and holds if any holds; loss, duplication and reordering happen independently
    (1 - (1-p)(1-q)), delays and jitters add, the lowest rate wins. Each fault strikes by its own rule
    (`Strikers`), so `strikes` tells only that one does.
    """
    kept = tuple(policies)
    if not kept:
        return NO_POLICY
    return LinkPolicy(
        cut=any(policy.cut for policy in kept),
        hold=any(policy.hold for policy in kept),
        loss=1.0 - math.prod(1.0 - policy.loss for policy in kept),
        duplicate=1.0 - math.prod(1.0 - policy.duplicate for policy in kept),
        delay=sum(policy.delay for policy in kept),
        jitter=sum(policy.jitter for policy in kept),
        rate=min((policy.rate for policy in kept if policy.rate is not None), default=None),
        reorder=1.0 - math.prod(1.0 - policy.reorder for policy in kept),
        strikes=next((policy.strikes for policy in kept if policy.strikes), None),
        lateness=max(policy.lateness for policy in kept),
    )


class Counts(NamedTuple):
    """Counters of lines on a link, by outcome. `lines` counts all that were admitted."""

    lines: int = 0
    dropped: int = 0
    lost: int = 0
    duplicated: int = 0
    delayed: int = 0
    held: int = 0
    reordered: int = 0


class _Waiting(NamedTuple):
    ready: int
    sink: Sink
    line: bytes


class LinkState:
    """One directed link. Times are integer nanoseconds of the caller's monotonic clock.

    `plain` is true while it has no policy and no backlog. The caller may then forward lines itself, and adds
    their number to `lines`.
    """

    def __init__(self, source: str, destination: str, seed: int) -> None:
        self.source = source
        self.destination = destination
        self.policy = NO_POLICY
        self.plain = True
        self.strikers = Strikers()
        self.lines = self.dropped = self.lost = 0
        self.duplicated = self.delayed = self.held = self.reordered = 0
        self._policies: dict[str, LinkPolicy] = {}
        self._queue: deque[_Waiting] = deque()
        self._late: list[tuple[int, int, Sink, bytes]] = []
        """A heap of the lines that are set aside, by when they join the link again."""
        self._numbers = itertools.count()
        self._latest_sink: Sink | None = None
        self._bytes = 0
        self._free_at = 0
        self._random = random.Random(f"{seed}:{source}>{destination}")

    @property
    def counts(self) -> Counts:
        return Counts(
            self.lines, self.dropped, self.lost, self.duplicated, self.delayed, self.held, self.reordered
        )

    @property
    def waiting(self) -> int:
        """How many lines wait on the link."""
        return sum(1 for entry in self._queue if entry.line)

    def lay(self, fault: str, policy: LinkPolicy, now: int) -> None:
        """Apply a fault's policy, replacing an earlier one of the same fault."""
        self._policies[fault] = policy
        self.strikers.lay(fault, (self.source, self.destination), policy.strikes)
        self._change(now)

    def lift(self, fault: str, now: int) -> bool:
        """Remove a fault's policy; return whether there was one."""
        if self._policies.pop(fault, None) is None:
            return False
        self._change(now)
        return True

    def _change(self, now: int) -> None:
        held_before = self.policy.hold
        self.policy = combine(self._policies.values())
        if not (self.policy.reorder or self.policy.duplicate):
            self._take_back(now, until=math.inf)
        if self.policy.cut:
            self._drop_waiting()
        latest = now + round((self.policy.delay + self.policy.jitter) * SECOND)
        self._queue = deque(entry._replace(ready=min(entry.ready, latest)) for entry in self._queue)
        if self.policy.hold and not held_before:
            self.held += self.waiting
        self.plain = self.policy == NO_POLICY and not self._queue

    def _drop_waiting(self) -> None:
        self.dropped += self.waiting
        self._queue = deque(entry for entry in self._queue if not entry.line)
        self._bytes = 0

    def admit(self, sink: Sink, line: bytes, now: int) -> Striker | None:
        """Accept one message, a whole line, for `sink`, and apply the link's faults to it.

        `take` hands it out when it is due. If a fault such as `lost-reply` drops it, that fault's `Striker`
        is returned, and the caller should reset the message's connection.
        """
        self.lines += 1
        policy = self.policy
        if policy.cut:
            self.dropped += 1
            return None
        if policy.strikes and (striker := self._strike(line, now)):
            return striker
        if policy.loss and self._random.random() < policy.loss:
            self.lost += 1
            return None
        self._latest_sink = sink
        if policy.reorder and self._random.random() < policy.reorder:
            self.reordered += 1
            self._set_aside(sink, line, now)
        else:
            self._enqueue(sink, line, now)
        if policy.duplicate and self._random.random() < policy.duplicate:
            self.duplicated += 1
            (self._set_aside if policy.lateness else self._enqueue)(sink, line, now)
        return None

    def _set_aside(self, sink: Sink, line: bytes, now: int) -> None:
        back = now + late_by(self.policy.lateness or USUAL_LATENESS, self._random.random())
        heapq.heappush(self._late, (back, next(self._numbers), sink, line))

    def _take_back(self, now: int, until: float) -> None:
        """Put back into the queue the reordered or duplicated messages that are due by `until`.

        If the link is cut at that moment, they are dropped.
        """
        while self._late and self._late[0][0] <= until:
            *_, sink, line = heapq.heappop(self._late)
            if CLIENTS not in (self.source, self.destination):  # two nodes have one connection at a time
                sink = self._latest_sink or sink
            if self.policy.cut:
                self.dropped += 1
            else:
                self._enqueue(sink, line, now)

    def _strike(self, line: bytes, now: int) -> Striker | None:
        link = (self.source, self.destination)
        is_reply = b'"in_reply_to"' in line
        # Between nodes no connection belongs to a message, so there is nothing to reset but for a reply.
        return self.strikers.strike(link, now, is_reply=is_reply) if is_reply or CLIENTS in link else None

    def _enqueue(self, sink: Sink, line: bytes, now: int) -> None:
        if self._bytes + len(line) > MAX_QUEUED_BYTES:
            self.dropped += 1
            return
        policy = self.policy
        seconds = policy.delay + (self._random.uniform(0.0, policy.jitter) if policy.jitter else 0.0)
        ready = now + round(seconds * SECOND)
        self._queue.append(_Waiting(ready, sink, line))
        self._bytes += len(line)
        self.delayed += bool(seconds or policy.rate)
        self.held += policy.hold
        self.plain = False

    def end(self, sink: Sink, now: int) -> None:
        """Call `sink(b"")` after all lines admitted so far. No policy drops this."""
        self._queue.append(_Waiting(now, sink, b""))
        self.plain = False

    def due(self) -> int | None:
        """Return when the next line leaves, None while nothing waits or all of it is held."""
        times = [back for back, *_ in self._late[:1]]
        if self._queue and not self.policy.hold:
            times.append(self._leaves(self._queue[0]))
        return min(times, default=None)

    def _leaves(self, entry: _Waiting) -> int:
        """Return when a queued message is delivered. A rate limit adds the time to send its bytes."""
        rate = self.policy.rate
        if rate is None:
            return entry.ready
        return max(entry.ready, self._free_at) + round(len(entry.line) * SECOND / rate)

    def take(self, now: int) -> list[tuple[Sink, bytes]]:
        """Remove and return what is due, in order; neighbours for the same sink are joined."""
        out: list[tuple[Sink, list[bytes]]] = []
        self._take_back(now, until=now)
        queue = self._queue
        while queue and not self.policy.hold:
            entry = queue[0]
            leaves = self._leaves(entry)
            if leaves > now:
                break
            queue.popleft()
            self._free_at = leaves
            self._bytes -= len(entry.line)
            if out and entry.line and out[-1][1][-1] and out[-1][0] == entry.sink:
                out[-1][1].append(entry.line)
            else:
                out.append((entry.sink, [entry.line]))
        self.plain = not queue and self.policy == NO_POLICY
        return [(sink, b"".join(lines)) for sink, lines in out]


def lift_all(links: Iterable[LinkState], fault: str, now: int) -> dict[str, Any]:
    """End a fault on these links, and return a report of the connections that it has broken."""
    lifted = [striker for link in links if link.lift(fault, now) for striker in link.strikers.lift(fault)]
    return evidence_of(lifted, now)


def total(links: Iterable[LinkState]) -> Counts:
    """Return the counters of these links, added up."""
    return Counts(*(sum(column) for column in zip(*(link.counts for link in links), strict=True)))
