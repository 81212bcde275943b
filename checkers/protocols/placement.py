"""Checks shard placement for balance and minimal movement.

    balance             no group has two shards more than another one
    minimal movement    no equally even placement would have moved fewer shards (Karger et al. 1997 require
                        this of consistent hashing: "monotonicity")

The node that places shards notes each new placement as `placed {groups, owners, before}`: the participating
groups, and the new and the previous owner of each shard. Each note can be checked by itself.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property

from .reading import UnreadableError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.systems.properties import Reads, Run

KIND = "BALANCE"


class Placement(Property):
    """Balance and minimal movement, placement by placement."""

    name: ClassVar[str] = "placement"
    summary: ClassVar[str] = "shard counts of groups differ by at most one, and no shard moves needlessly"
    reads: ClassVar[Reads] = {"placed": {"groups": list, "owners": list, "before": list}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield placements that are uneven, or moved more shards than necessary."""
        for note in run.known("placed"):
            groups, owners, before = (note.fields[name] for name in ("groups", "owners", "before"))
            if not groups or not all(isinstance(each, str) for each in groups) or len(owners) != len(before):
                raise UnreadableError(
                    note,
                    "with `groups` that are not a list of names, or with `owners` and `before` of "
                    "different lengths",
                )
            loads = {group: owners.count(group) for group in groups}
            most = max(loads, key=loads.__getitem__)
            least = min(loads, key=loads.__getitem__)
            if sum(loads.values()) < len(owners):
                sentence = f"{note.node} placed shards on groups that are not in the configuration."
                yield Broken(KIND, sentence, ((note, f"the groups are {', '.join(loads)}"),))
            elif loads[most] > loads[least] + 1:
                sentence = (
                    f"{note.node} gave {loads[most]} shards to {most}, but only {loads[least]} to {least}."
                )
                yield Broken(KIND, sentence, ((note, "this is the new placement"),))
            moved = sum(old != new for old, new in zip(before, owners, strict=True))
            enough = necessary_moves(before, groups)
            if moved > enough:
                sentence = f"{note.node} moved {moved} shards, where {enough} would have been enough."
                yield Broken(KIND, sentence, ((note, "the new placement and the previous one"),))

    check_so_far = check


def necessary_moves(before: Sequence[str], groups: Sequence[str]) -> int:
    """Return the fewest moves after which these groups have equally many shards, give or take one.

    Each group keeps its shards up to an equal share. If the division leaves a remainder, that many groups may
    keep one more.
    """
    share, larger = divmod(len(before), len(groups))
    loads = [list(before).count(group) for group in groups]
    kept = sum(min(load, share) for load in loads) + min(larger, sum(load > share for load in loads))
    return len(before) - kept
