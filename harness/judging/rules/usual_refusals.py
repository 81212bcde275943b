"""Sets aside the refusals that a system has also without faults, so that the other rules never see them.

A run without faults shows which those are (`spec/control.py`). There are two sorts:

- A shard refuses the keys of other shards. That is usual if the node has never served the key, unless every
  node has refused it. A key has moved once a node serves it that had refused it before.
- A limiter refuses a part of its load. That is usual while the node keeps up with what it did without faults:
  for a number of successes it needs no more time, or else no more refusals. The first holds for a rate
  limiter under any higher load, and the second under any lower one. Both count anew after a fault.

So a bug can't hide behind the words of such a refusal. A node that refuses its own key, or admits much less
than it did, has failures like any other.

Each operation is judged when it ends, by those before it. So a run under way and its verdict agree.
"""

from __future__ import annotations

from collections import defaultdict, deque
from functools import lru_cache
from operator import attrgetter
from typing import TYPE_CHECKING

from ...spec.control import ALL_KINDS
from ...support.log_lines import kind_of
from .attempts import FOREVER, READS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...spec.control import Allowance, Control, Limiter, Shards
    from .attempts import Attempt

_kind_of = lru_cache(maxsize=1024)(kind_of)


def error_of(attempt: Attempt) -> str:
    """Return the error of an operation, without what differs from one occurrence to the next."""
    return _kind_of(str(attempt.error))


def use_of_key(attempt: Attempt) -> str:
    """Return a name for reading or for changing an operation's key. More nodes may do the first."""
    return f"{'read' if attempt.kind in READS else 'change'} {attempt.key!r}"


class UsualRefusals:
    """Tells of each operation of a run, in the order of their ends, whether it is a usual refusal.

    `nodes` are those that take requests.
    """

    def __init__(self, control: Control, nodes: Collection[str]) -> None:
        self._keys = control.shards and _Ownership(control.shards, nodes)
        self._admission = control.limiter and _Admission(control.limiter)
        self.paced_from = FOREVER
        """From when on the clients stay below the limit, so that a limiter explains no further refusal."""

    def is_usual(self, attempt: Attempt) -> bool:
        if self._keys and self._keys.is_of_another_shard(attempt):
            return True
        if self._admission and attempt.invoked < self.paced_from:
            return self._admission.is_over_the_limit(attempt)
        return False

    def count_anew(self) -> None:
        """Take note that a fault has begun or ended."""
        if self._admission:
            self._admission.count_anew()

    def others_among(self, attempts: Iterable[Attempt], changes: Iterable[int] = ()) -> list[Attempt]:
        """Return the operations of a finished run that are no usual refusals. Faults changed at `changes`."""
        coming = deque(sorted(changes))
        others = []
        for attempt in sorted(attempts, key=attrgetter("ended", "completion")):
            while coming and coming[0] <= attempt.ended:
                coming.popleft()
                self.count_anew()
            if not self.is_usual(attempt):
                others.append(attempt)
        return others


class _Ownership:
    """Follows which nodes serve each key."""

    def __init__(self, shards: Shards, nodes: Collection[str]) -> None:
        self._errors = shards.errors
        self._nodes = set(nodes)
        self._owners = defaultdict[str, set[str]](set)
        self._owners.update((key, set(owners)) for key, owners in shards.owners.items())
        self._refusing = defaultdict[str, set[str]](set)

    def is_of_another_shard(self, attempt: Attempt) -> bool:
        key = use_of_key(attempt)
        owners = self._owners[key]
        refusing = self._refusing[key]
        if attempt.status == "ok":
            if attempt.last_node in refusing:
                owners.clear()
                refusing.remove(attempt.last_node)
            owners.add(attempt.last_node)
            return False
        if attempt.last_node in owners or error_of(attempt) not in self._errors:
            return False
        if attempt.last_node != attempt.node and not attempt.is_prompt:
            return False  # the client has moved on from a silent node, which may be the key's owner
        if attempt.status == "fail":  # otherwise the error may be that of a node which was asked before
            refusing.add(attempt.last_node)
        return not refusing >= self._nodes


class Progress:
    """The times of a node's successes, each with the number of refusals until then."""

    def __init__(self, start: int) -> None:
        self.refusals = 0
        self.marks = [(start, 0)]

    def succeed(self, time: int) -> None:
        self.marks.append((time, self.refusals))

    def exceeds(self, allowances: Sequence[Allowance], now: int) -> bool:
        """Return whether the latest successes have taken both longer and more refusals than they may."""
        for allowance in allowances:
            since, refusals = self.marks[-min(allowance.successes, len(self.marks))]
            if now - since > allowance.duration and self.refusals - refusals > allowance.refusals:
                return True
        return False


class _Admission:
    """Follows how much each node admits."""

    def __init__(self, limiter: Limiter) -> None:
        self._limiter = limiter
        self._progress: dict[tuple[str, str], Progress] = {}

    def count_anew(self) -> None:
        self._progress.clear()

    def is_over_the_limit(self, attempt: Attempt) -> bool:
        limiter = self._limiter
        is_ok = attempt.status == "ok"
        if attempt.kind in limiter.free_kinds or not (is_ok or error_of(attempt) in limiter.errors):
            return False
        keeps_up = True
        for kind in (ALL_KINDS, attempt.kind):
            progress = self._progress.setdefault((attempt.last_node, kind), Progress(attempt.ended))
            if is_ok:
                progress.succeed(attempt.ended)
            else:
                progress.refusals += 1
                keeps_up &= not progress.exceeds(limiter.allowances.get(kind, ()), attempt.ended)
        return keeps_up and not is_ok
