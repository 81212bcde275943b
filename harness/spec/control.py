"""`Control`: how a system refuses requests when nothing is wrong, as a run without faults has shown.

`judging/repeats/controls.py` derives it, and `judging/rules/usual_refusals.py` applies it. Errors are kept
without their numbers and names (`support.log_lines.kind_of`). Times are nanoseconds.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from msgspec import Struct

from ..support.typed_json import Count, Positive

ALL_KINDS = ""


CONFLICT = re.compile(r"conflict|abort|serializ|deadlock", re.IGNORECASE)


class Allowance(Struct, frozen=True, array_like=True):
    """What a node may need for so many `successes`: either this `duration`, or this many `refusals`."""

    successes: Positive
    duration: Count
    refusals: Count


class Limiter(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The refusals of nodes that take only a part of their load, as those with a rate limiter do."""

    errors: tuple[str, ...]
    free_kinds: tuple[str, ...]
    """The kinds of operation that were never refused, such as reads under a quota on writes."""
    allowances: Mapping[str, tuple[Allowance, ...]]
    """By kind of operation, and under `ALL_KINDS` for all that are not free."""
    interval: Count
    """The mean time between two successes of the whole system."""
    time_to_tell: Count
    """How long the usual load takes to exceed the allowance of a node that admits much less."""
    is_on_all_nodes: bool

    @property
    def has_only_conflicts(self) -> bool:
        """Whether all errors read like conflicts between clients, for which `Aborted` is meant."""
        return all(CONFLICT.search(error) for error in self.errors)


class Shards(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The refusals of nodes that take only their own keys."""

    errors: tuple[str, ...]
    owners: Mapping[str, tuple[str, ...]]
    """The nodes that served each key, by the name that `usual_refusals.use_of_key` gives it."""


class Life(Struct, frozen=True, array_like=True):
    """How far a process got before it exited, or before a fault or the end of the run came."""

    duration: Count
    requests: Count


class Control(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """What a run without faults has shown of the refusals and exits that a system has by design."""

    standbys: Mapping[str, tuple[str, ...]] = {}
    """By kind of operation, the nodes that refused it while others served."""
    serving: Mapping[str, Count] = {}
    """By kind of operation, how many nodes served it at the same time."""
    shards: Shards | None = None
    limiter: Limiter | None = None
    first_lives: Mapping[str, Life] = {}
    """The first process of each server. `judging/rules/staying_up.py` holds its later ones to that."""

    @property
    def has_usual_refusals(self) -> bool:
        """Whether nodes that serve also refuse requests."""
        return self.shards is not None or self.limiter is not None

    @property
    def changes_the_run(self) -> bool:
        """Whether a run would have gone otherwise with this knowledge. Conflicts need no slower reads."""
        return self.shards is not None or (self.limiter is not None and not self.limiter.has_only_conflicts)
