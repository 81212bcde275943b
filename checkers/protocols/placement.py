"""Placement: groups have equally many shards, and no more of them move than that takes.

    balance             no group has two shards more than another one
    minimal movement    no other placement that is as even would have moved fewer (Karger et al. 1997 ask for
                        this of consistent hashing: "monotonicity")

Whoever places shards notes each new placement as `placed {groups, owners, before}`: the groups that take
part, and the owner of each shard now and before. A note says all that is needed to judge it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.promise import Broken, Promise

from .reading import UnreadableError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.systems.promise import Reads, Run

KIND = "BALANCE"


class Placement(Promise):
    """Balance and minimal movement, placement by placement."""

    name: ClassVar[str] = "placement"
    summary: ClassVar[str] = "groups have equally many shards, give or take one, and no others move"
    reads: ClassVar[Reads] = {"placed": {"groups": list, "owners": list, "before": list}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield placements that are uneven, or moved more shards than necessary."""
        for note in run.known("placed"):
            groups, owners, before = (note.fields[name] for name in ("groups", "owners", "before"))
            if not groups or not all(isinstance(each, str) for each in groups) or len(owners) != len(before):
                raise UnreadableError(note, "without names of `groups`, or not as many `owners` as `before`")
            loads = {group: owners.count(group) for group in groups}
            most, least = max(loads, key=loads.__getitem__), min(loads, key=loads.__getitem__)
            if sum(loads.values()) < len(owners):
                sentence = f"{note.node} placed shards on groups that don't take part."
                yield Broken(KIND, sentence, ((note, f"{', '.join(loads)} take part"),))
            elif loads[most] > loads[least] + 1:
                sentence = f"{note.node} gave {most} {loads[most]} shards, and {least} only {loads[least]}."
                yield Broken(KIND, sentence, ((note, "this is the new placement"),))
            moved = sum(old != new for old, new in zip(before, owners, strict=True))
            enough = necessary_moves(before, groups)
            if moved > enough:
                sentence = f"{note.node} moved {moved} shards, where {enough} would have been enough."
                yield Broken(KIND, sentence, ((note, "this is the new placement, and the one before"),))

    check_so_far = check


def necessary_moves(before: Sequence[str], groups: Sequence[str]) -> int:
    """Return how many shards have to move until these groups have equally many, give or take one.

    Each group keeps what it has up to an equal share. Where that leaves shards over, as many groups as there
    are of these keep one more.
    """
    share, larger = divmod(len(before), len(groups))
    loads = [list(before).count(group) for group in groups]
    return (
        len(before)
        - sum(min(load, share) for load in loads)
        - min(larger, sum(load > share for load in loads))
    )
