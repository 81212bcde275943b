"""Consistent hashing: where keys go, and which shards move when groups come and go."""

from __future__ import annotations

from collections import Counter
from random import Random

from splitbrain.checkers.protocols.placement import necessary_moves
from splitbrain.systems.sharded_kv.placement import SHARDS, shard_of, share_out

GROUPS = ["a", "b", "c", "d", "e"]


def test_keys_are_spread_evenly_over_the_ring():
    """DeCandia et al. 2007, 4.1 and 4.2: the hash of a key is its place on the ring."""
    loads = Counter(shard_of(f"k{number}") for number in range(12_000))
    assert len(loads) == SHARDS
    assert all(900 < load < 1100 for load in loads.values())


def test_equal_keys_have_one_shard_however_they_are_written():
    assert shard_of({"a": 1, "b": 2}) == shard_of({"b": 2, "a": 1})


def test_a_group_that_joins_takes_shards_and_no_others_move():
    """Karger et al. 1997, monotonicity: what moves, moves to the new one."""
    before = share_out([""] * SHARDS, GROUPS[:3])
    after = share_out(before, GROUPS[:4])
    assert {new for old, new in zip(before, after, strict=True) if old != new} == {"d"}
    assert Counter(after) == dict.fromkeys(GROUPS[:4], 3)


def test_of_a_group_that_leaves_only_its_own_shards_move():
    before = share_out([""] * SHARDS, GROUPS[:4])
    after = share_out(before, GROUPS[:3])
    assert {old for old, new in zip(before, after, strict=True) if old != new} == {"d"}


def test_shares_stay_even_with_as_few_moves_as_possible_whoever_comes_and_goes():
    """DeCandia et al. 2007, 6.2, strategy 3: each group has its equal share of the arcs at all times."""
    random = Random(1)
    owners = [""] * SHARDS
    for _ in range(300):
        groups = random.sample(GROUPS, random.randint(1, len(GROUPS)))
        before, owners = owners, share_out(owners, groups)
        loads = [owners.count(group) for group in groups]
        assert max(loads) - min(loads) < 2
        assert sum(loads) == SHARDS
        moved = sum(old != new for old, new in zip(before, owners, strict=True))
        assert moved == necessary_moves(before, groups)
