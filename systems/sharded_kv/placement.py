"""Shard placement by consistent hashing with virtual nodes (DeCandia et al. 2007, "Dynamo").

Keys are hashed onto a ring (section 4.2). The ring is cut into fixed, equal arcs. Each arc is a virtual node:
a shard, owned by one group (section 6.2, strategy 3). So a key never changes its shard, and a shard moves as
a whole.

All groups have the same number of shards, give or take one. A group that joins takes shards from the others
until that holds again. The shards of a group that leaves go to the groups with the fewest. Nothing else moves
(Karger et al. 1997, monotonicity), whereas `hash(key) % groups` would move nearly every key.
"""

from collections.abc import Sequence
from hashlib import md5

from .. import Json
from ..contract import Member
from ..key_value import canonical

SHARDS = 12


def shard_of(key: Json) -> int:
    """Return the arc of the ring that a key is hashed to (4.1)."""
    point = md5(canonical(key).encode(), usedforsecurity=False).digest()
    return int.from_bytes(point) * SHARDS >> 128


def share_out(owners: Sequence[str], groups: Sequence[str]) -> list[str]:
    """Return who owns each shard when these groups share them evenly, moving no more than needed (6.2)."""
    shared = [owner if owner in groups else "" for owner in owners]
    while True:
        fullest = max(groups, key=shared.count)
        emptiest = min(groups, key=shared.count)
        if "" in shared:
            shared[shared.index("")] = emptiest
        elif shared.count(fullest) > shared.count(emptiest) + 1:
            shared[shared.index(fullest)] = emptiest
        else:
            return shared


def groups_of(members: Sequence[Member]) -> list[str]:
    """Return the groups of replicas that there are."""
    return list(dict.fromkeys(each.group for each in members if each.role == "replica"))


def first_map(members: Sequence[Member]) -> tuple[int, list[str], list[str]]:
    """Return the initial map's number, groups and owners, which every member can compute."""
    groups = groups_of(members)
    return 1, groups, share_out([""] * SHARDS, groups)
