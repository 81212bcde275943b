"""Scenes that any kind of fault can play: alone, with another, or as the last."""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..kinds.disk import DiskError
from ..plan import PAST_RECOVERY_SECONDS
from ..steering import Timing
from .crashes import at_crash_points
from .planner import planned
from .scene import ALONE_SECONDS, Scene

if TYPE_CHECKING:
    from collections.abc import Collection

    from .planner import Planner

ALONE, MEETING, LOSS_OF_NODES = "single fault", "meeting of two faults", "loss of nodes"


def alone(planner: Planner, name: str, lasts: float) -> Scene:
    """Inject one fault, whose effect nothing can hide.

    If it can wait for a disk call, it strikes at one call after another. But in a cluster only those kills
    and power cuts do so that come at an odd turn of their kind. The others stay one outage, which tests that
    the other nodes serve and that the node catches up.
    """
    is_series = len(planner.cluster.nodes) == 1 or isinstance(planner.faults[name], DiskError)
    can_wait = name in planner.abilities.at_crash_points and planner.is_free(name)
    if can_wait and (is_series or planner.turns[name] % 2):
        return at_crash_points(planner, name, lasts)
    return timed(planner, name, lasts)


def timed(planner: Planner, name: str, lasts: float) -> Scene:
    """Inject one fault at a fixed time. The user's times for its kind take the place of `lasts`."""
    timing = planner.timings.get(name, Timing())
    is_first = not planner.turns[name]
    fault = planner.drawn(name, 0, timing.on or lasts, may_be_wild=True)
    more = round(planner.recovery + PAST_RECOVERY_SECONDS - lasts, 3)
    # Once for each kind, the run must be able to see that the other nodes don't serve.
    if is_first and planner.faults[name].makes_outage and planner.spare and more > 0 and not timing.on:
        fault = replace(fault, until_served=more)
    return Scene((fault,), ALONE, gap=timing.off)


def meeting(planner: Planner, names: Collection[str], met: Collection[frozenset[str]]) -> Scene | None:
    """Let two of the faults `names` overlap, if possible two that have not `met` yet.

    If the system can spare only one node, it need not serve meanwhile. Then one of the two must only keep a
    node away, since two faults that damage data could destroy more than any system can restore.
    """
    faults = planner.faults

    def can_meet(first: str, second: str) -> bool:
        one, other = faults[first], faults[second]
        is_mild = one.makes_outage or other.makes_outage or one.is_maintenance or other.is_maintenance
        # The second chooses a node that runs, if there is one.
        is_hidden = one.stops_nodes and not planner.is_cluster
        return one.overlaps and other.overlaps and (is_mild or planner.spare > 1) and not is_hidden

    pairs = [pair for pair in permutations(names, 2) if can_meet(*pair)]
    if not pairs:
        return None
    first, second = planner.random.choice([pair for pair in pairs if frozenset(pair) not in met] or pairs)
    lasts = planner.unit / 2 + ALONE_SECONDS
    # The first may have taken the leader, or the majority that could elect one.
    both = planner.drawn(first, 0, lasts), planner.drawn(second, ALONE_SECONDS, lasts, has_leader=False)
    return Scene(both, MEETING)


def loss_of_nodes(planner: Planner, name: str, each: float) -> Scene:
    """Take nodes for good, one after another, until the system can spare no more.

    `name` is a fault such as `crash-stop`, and `each` the time between two losses. If the system can spare
    none, the fault is still planned once, so that it can refuse.
    """
    rooms = [room._replace(spare=1) for room in planner.rooms for _ in range(room.spare)] or planner.rooms[:1]
    losses = []
    for turn, room in enumerate(rooms):
        target, parameters = planner.faults[name].draw(planner.random, room._replace(turn=turn))
        losses.append(planned(name, turn * each, (len(rooms) - turn) * each, target, **parameters))
    return Scene(tuple(losses), LOSS_OF_NODES)
