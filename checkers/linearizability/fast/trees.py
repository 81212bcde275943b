"""Segment trees of maxima and union-find forests, stored in columns for kernels.

A tree keeps its row of numbers in the second half of its column.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import filled
from splitbrain.kernels.runtime import part

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

NOTHING = -1
"""Placeholder for a missing number; no number is smaller."""


@part
def tree_of(row: Column) -> Column:
    """Return the tree over a row."""
    tree = filled(2 * len(row), NOTHING)
    for place in range(len(row)):
        tree[len(row) + place] = row[place]
    for node in range(len(row) - 1, 0, -1):
        tree[node] = max(tree[2 * node], tree[2 * node + 1])
    return tree


@part
def change(tree: Column, place: int, number: int) -> None:
    """Change one number of the row."""
    node = place + (len(tree) >> 1)
    tree[node] = number
    while node > 1:
        number = max(number, tree[node ^ 1])
        node >>= 1
        if tree[node] == number:
            break
        tree[node] = number


@part
def greatest(tree: Column, begin: int, end: int) -> int:
    """Return the greatest number from `begin` up to but excluding `end`."""
    begin = begin + (len(tree) >> 1)
    end = end + (len(tree) >> 1)
    most = NOTHING
    while begin < end:
        most = max(most, tree[begin] if begin & 1 else NOTHING, tree[end - 1] if end & 1 else NOTHING)
        begin = (begin + 1) >> 1
        end = end >> 1
    return most


@part
def root(forest: Column, node: int) -> int:
    """Follow the links of a forest to a node that links to itself, and shorten the path."""
    while forest[node] != node:
        forest[node] = forest[forest[node]]
        node = forest[node]
    return node
