"""Leaves out the notes that an earlier restart of a node has repeated already.

A node that replays its log repeats a note for each record. If it never compacts that log, the notes of a run
grow with the square of its length. So in a long run, the notes at the start of a replay are compared with
those of earlier replays, in blocks. One note `repeats-omitted` stands for the blocks that are equal. Whatever
is new or different is kept, and so is the last note of each kind before it.

The built-in properties lose nothing by that. A user's property may want to see all that each restart
recovers, so a run with such a property keeps every note.
"""

from __future__ import annotations

from hashlib import blake2b
from itertools import groupby
from typing import TYPE_CHECKING

from .contract import Note

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .contract import Effect

OMITTED = "repeats-omitted"
NOTES_IN_A_BLOCK = 64


def without_known_repeats(effects: Iterable[Effect], known: set[str]) -> list[Effect]:
    """Return the effects of a node's start, without the notes that earlier restarts have already repeated.

    `known` has the digests of the notes of those restarts, and this start's digests are added to it.
    """
    effects = list(effects)
    notes = ((place, effect) for place, effect in enumerate(effects) if type(effect) is Note)
    # A replay may also set timers and send messages, which all stay.
    replay = next(
        (
            dict(group)
            for is_repeat, group in groupby(notes, lambda placed: _is_repeat(placed[1]))
            if is_repeat
        ),
        {},
    )
    places = list(replay)
    repeats = list(replay.values())
    digest = blake2b(digest_size=12)
    equal = 0
    for end in range(NOTES_IN_A_BLOCK, len(repeats) + 1, NOTES_IN_A_BLOCK):
        digest.update(ascii([note[:2] for note in repeats[end - NOTES_IN_A_BLOCK : end]]).encode())
        if digest.hexdigest() in known:  # it covers all blocks so far
            equal = end
        known.add(digest.hexdigest())
    if not equal:
        return effects
    last_of_kind = {replay[place].kind: place for place in places[:equal]}
    omitted = set(places[:equal]).difference(last_of_kind.values())
    kept = [effect for place, effect in enumerate(effects) if place not in omitted]
    kept.insert(places[0], Note(OMITTED, {"notes": len(omitted)}, None, again=True))
    return kept


def _is_repeat(note: Note) -> bool:
    return note.again and note.after is None
