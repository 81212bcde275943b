"""The scanner's cache of entry layouts, which lets it read similar entries without parsing them.

Removing the process, time, index, key and value from an entry leaves pieces of text with holes between
them. An entry with the same pieces, and the same member in each hole, has the same shape. The layouts form
a tree in which a node is a piece and the hole after it. Pieces are compared eight bytes at a time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.kernels.runtime import part

from ..columns import eight_bytes, filled, zeros
from .scan_values import COLON, SPACE

if TYPE_CHECKING:
    from ..columns import Column, Text

ROOT = NO_NODE = NO_HOLE = 0
_NODES, _WORDS, _SIBLINGS = 1 << 10, 1 << 13, 64
"""Limits on nodes, words in all pieces, and children of one node. Further layouts are not cached."""


class Layouts(NamedTuple):
    """By node: its first child, its next sibling, the length of its piece, its hole, and a leaf's shape."""

    child: Column
    sibling: Column
    length: Column
    hole: Column
    shape: Column
    begin: Column
    """Where the piece of each node begins in `words`."""
    words: Column
    nodes: Column
    """The number of nodes, at index 0."""
    found: Column
    """For each hole of the entry that was parsed last: what it holds, where it begins and where it ends."""


def no_layouts() -> Layouts:
    """Return a tree that has only its root."""
    child, sibling, length, hole, shape, begin = (zeros(_NODES + 1) for _ in range(6))
    return Layouts(child, sibling, length, hole, shape, begin, zeros(_WORDS), filled(1, 1), zeros(3 * 6))


@part
def follow(layouts: Layouts, node: int, text: Text, at: int) -> int:
    """Return the child of a node whose piece matches the text at `at`, or `NO_NODE`."""
    node = layouts.child[node]
    while node != NO_NODE and not _stands_at(layouts, node, text, at):
        node = layouts.sibling[node]
    return node


@part
def _stands_at(layouts: Layouts, node: int, text: Text, at: int) -> bool:
    """The text ends with a line feed, which is in no piece, so this never runs past its end."""
    word = layouts.begin[node]
    end = at + layouts.length[node]
    while end - at >= 8:
        if eight_bytes(text, at) != layouts.words[word]:
            return False
        at = at + 8
        word = word + 1
    return _up_to(text, at, end) == layouts.words[word]


@part
def _up_to(text: Text, at: int, end: int) -> int:
    """Return fewer than eight bytes."""
    return eight_bytes(text, at) & (1 << 8 * (end - at)) - 1


@part
def learn(layouts: Layouts, text: Text, at: int, end: int, holes: int, shape: int) -> None:
    """Add the layout of the entry that was parsed last, if there is room for it."""
    if (
        layouts.nodes[0] + holes >= _NODES
        or layouts.begin[layouts.nodes[0]] + (end - at) // 8 + holes >= _WORDS
    ):
        return
    node = ROOT
    for place in range(0, 3 * holes, 3):
        hole, begin = layouts.found[place], layouts.found[place + 1]
        if text[begin - 1] not in (SPACE, COLON):  # in EDN, what is in the hole could continue the name
            return
        node = _child(layouts, node, text, at, begin, hole)
        if node == NO_NODE:
            return
        at = layouts.found[place + 2]
    node = _child(layouts, node, text, at, end, NO_HOLE)
    if node != NO_NODE:
        layouts.shape[node] = shape


@part
def _child(layouts: Layouts, parent: int, text: Text, at: int, end: int, hole: int) -> int:
    """Return the child with a piece and a hole. If it is new, it becomes the last one."""
    node = layouts.child[parent]
    last = NO_NODE
    siblings = 0
    while node != NO_NODE:
        if (
            layouts.length[node] == end - at
            and layouts.hole[node] == hole
            and _stands_at(layouts, node, text, at)
        ):
            return node
        node, last, siblings = layouts.sibling[node], node, siblings + 1
    if siblings >= _SIBLINGS:
        return NO_NODE
    node = layouts.nodes[0]
    layouts.nodes[0] = node + 1
    layouts.length[node] = end - at
    layouts.hole[node] = hole
    if last == NO_NODE:
        layouts.child[parent] = node
    else:
        layouts.sibling[last] = node
    word = layouts.begin[node]
    while end - at >= 8:
        layouts.words[word] = eight_bytes(text, at)
        at = at + 8
        word = word + 1
    layouts.words[word] = _up_to(text, at, end)
    layouts.begin[node + 1] = word + 1
    return node
