"""`Ending`: when the phases of a run began, and how the last ones went."""

from __future__ import annotations

from typing import TypedDict

from msgspec import Struct

from ..backends.troubles import Trouble
from ..support.typed_json import Count


class Unanswered(Struct, frozen=True, forbid_unknown_fields=True):
    """The nodes or locks for which the end of a run asked in vain, from `start` to `end`."""

    names: tuple[str, ...]
    start: int
    end: int
    error: str = ""


class Ending(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """When each phase of a run began, and how the recovery and the final operations went."""

    warm: int | None = None
    """When the run stopped waiting for its nodes to get to work, so that faults could begin."""
    healed: int | None = None
    """From when on, after all faults, each node had to show that it serves. None if a fault did not end."""
    insisted: bool = False
    """Whether the clients kept sending after the faults until recovery could be judged.

    A plan may forbid that.
    """
    stuck: bool = False
    """Whether the run gave up waiting for the system to serve again."""
    starved: str = ""
    """An overload that counts for the whole run, as a clause. Releases up to 0.15.0 recorded no other."""
    troubles: tuple[Trouble, ...] = ()
    """What was wrong with the test set-up, and when."""
    busy: str = ""
    """A description of how this machine was too busy over the whole run, or "".

    Unlike `troubles`, it excuses no violation, but it may explain a failed sanity check.
    """
    final: int | None = None
    """When the final operations began."""
    cut: str = ""
    """Why the final operations were cut short or left out, or "" if they were not."""
    read_back: int | None = None
    """When the reads of every key began."""
    keys: Count = 0
    moves: tuple[int, ...] = ()
    """When the clients moved on to the next nodes, because there are more nodes than clients."""
    left_out: tuple[str, ...] = ()
    """The kinds of planned faults that never had their turn."""
    deaf_nodes: Unanswered | None = None
    """The nodes that answered on a new, direct connection before the faults, and not after them."""
    lost_locks: Unanswered | None = None
    """The locks that no client could acquire at the end, although none held them."""
    usual_nodes: tuple[str, ...] = ()
    """Obsolete, kept to read old records: the nodes that served before the first fault."""

    def all_troubles(self, now: int) -> tuple[Trouble, ...]:
        """Return `troubles` and `starved` alike, for a run that has lasted until `now`."""
        whole_run = [Trouble(kind="overload", start=0, end=now, what=self.starved)] if self.starved else []
        return (*self.troubles, *whole_run)


class EndingFields(TypedDict, total=False):
    """The fields of `Ending` that the phases of a run set as they go."""

    warm: int | None
    healed: int | None
    insisted: bool
    stuck: bool
    busy: str
    final: int
    cut: str
    read_back: int
    keys: int
    moves: tuple[int, ...]
    left_out: tuple[str, ...]
    deaf_nodes: Unanswered
    lost_locks: Unanswered
