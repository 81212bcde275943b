"""Draws the fault plan of a case.

A plan follows a few recipes, each a fault with a target and an optional trigger. A recipe is drawn once and
used repeatedly with new times. If a bug needs the third leader to die right after its election, repeating
"kill the new leader" finds it, while ten unrelated faults rarely do. Faults begin within milliseconds of each
other or at any time, and last from milliseconds to seconds.

A few runs instead have few faults, which stay on long enough to check that the system still makes progress.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from ...errors import UsageError
from ...faults.base import Room
from ...faults.kinds.partition import SHAPES
from ...faults.plan import Plan, PlannedFault, Trigger
from ...faults.targets import check_target, minority, split_aim
from .distributions import Draws, Seed, draws
from .fault_sequences import draw_sequence, play
from .outages import outages, partly_connected

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...faults.base import Fault
    from ...faults.plan import Target
    from ...faults.targets import Cluster
    from .space import Space

DENSITIES = ((0.0, 0.3), (0.5, 1.0), (1.0, 3.0), (2.0, 3.0), (4.0, 1.0))
"""Weighted fault rates, in faults per second."""

STYLES = (("sequence", 5.0), ("scattered", 3.0), ("both", 2.0))
"""Weighted ways to time faults: relative to each other, independently, or both."""

RECIPES = ((1, 3.0), (2, 4.0), (3, 2.0), (5, 1.0))
"""How many different faults (`Recipe`) a case repeats, as pairs of a count and its weight."""

FAVOURED_SHAPES = {"leader-alone": 3.0, "one-way": 3.0}
"""The weights of the partition shapes that are drawn more often. All others have the weight 1."""

MOST_FAULTS = 16
SHORTEST, USUAL, MAX_FAULT_SECONDS = 0.005, 0.3, 3.0
"""The shortest, usual and longest seconds of a fault. One in four is shorter than usual."""

MOST_SKIPPED = 12
"""A trigger lets fewer effects than this pass before it fires."""

SLACK = 1.1
"""How long a case waits for progress after its last disruption, as a multiple of the liveness timeout."""


class Recipe(NamedTuple):
    """A fault with its target and trigger but without times, which a plan uses again and again.

    Its trigger lets fewer than `skips` matching effects pass before it fires.
    """

    fault: str
    target: Target
    parameters: Mapping[str, Any]
    when: Trigger | None
    skips: int


def draw_plan(space: Space, seed: Seed, cluster: Cluster, duration: float, *, patience: float | None) -> Plan:
    """Return the fault plan of a case.

    If `patience`, the liveness timeout, is given, the plan has few faults, which last longer than that.
    """
    these = draws(seed, "plan")
    lasting = patience is not None
    nodes = cluster.nodes
    names = [name for name, fault in space.faults.items() if fault.minimum_nodes <= len(nodes)]
    waiting = these.choice([0.0, 0.2, 0.4, 0.8]) if space.vocabulary.effects else 0.0
    wanted = these.weighted(RECIPES) if names else 0
    recipes = [
        _recipe(space, draws(seed, "recipe", number), cluster, names, waiting) for number in range(wanted)
    ]
    count = min(MOST_FAULTS, round(these.weighted(DENSITIES) * duration * these.uniform(0.5, 1.5)))
    if lasting:
        count = these.weighted([(0, 2.0), (1, 1.0), (2, 1.0)])
    # Faults that block progress often have to be present from startup.
    early = lasting and these.sometimes(0.5)
    # Most faults start at any time. The others follow the previous fault after a random gap.
    following = these.choice([0.0, 0.2, 0.6])
    gap = these.spread(0.002, 0.5)
    recovery = round(these.uniform(0.1, 0.3) * space.described.recovery, 3)
    faults: list[PlannedFault] = []
    style = "scattered" if lasting else these.weighted(STYLES)
    if recipes and style != "scattered":
        sequence = draw_sequence(draws(seed, "sequence"), recipes)
        faults = play(sequence, draws(seed, "play"), duration, nodes, partial(_aimed, space, cluster))
        count = 0 if style == "sequence" else count // 2
    at = these.uniform(0.0, 0.5 * duration)
    for number in range(count):
        own = draws(seed, "fault", number)
        at = at + own.expovariate(1 / gap) if own.sometimes(following) else own.uniform(0.0, duration)
        if lasting:
            at = own.uniform(0.0, 0.1 if early else 0.2 * duration)
        elif at > 0.95 * duration:
            at = own.uniform(0.0, 0.9 * duration)
        if recipes:
            recipe = own.choice(recipes)
            faults.append(_entry(recipe, own, 100 + number, round(at, 4), duration if lasting else None))
    if patience is not None:
        faults += partly_connected(space, seed, nodes, duration, duration - SLACK * patience)
    else:
        faults += outages(space, seed, nodes, duration)
    faults = _once(space, sorted(faults, key=lambda fault: fault.instant))
    return Plan(these.getrandbits(32), duration, recovery, tuple(faults))


def with_aims(space: Space, seed: Seed, plan: Plan, cluster: Cluster) -> Plan:
    """Return the plan with a target drawn for each fault that is limited to a role, as `kill@worker` is.

    In the result, such a fault has its plain name, `kill`. The other sources of faults in a case (crash
    points, `outages.py` and the network's rules) look faults up by their plain names, so they never use a
    limited fault.
    """
    faults = []
    for number, entry in enumerate(plan.faults):
        fault = space.aimed.get(entry.fault)
        own = draws(seed, "aim", number)
        if fault is None:
            faults.append(entry)
            continue
        room = room_of(cluster, own, wild=own.sometimes(0.4), clock_bound=space.described.clock_bound)
        with suppress(UsageError):  # in this case the role has one node, and so no links
            target, parameters = fault.draw(own, room)
            faults.append(
                replace(entry, fault=split_aim(entry.fault)[0], target=target, parameters=parameters)
            )
    return replace(plan, faults=tuple(faults))


def _aimed(space: Space, cluster: Cluster, recipe: Recipe, node: str) -> Recipe:
    """Return a copy of `recipe`, the description of a fault, that is aimed at `node`.

    If the fault has a trigger, the trigger waits for its effect on `node`. Otherwise the fault hits `node`,
    if that is a valid target for it.
    """
    if recipe.when is not None:
        return recipe._replace(when=replace(recipe.when, node=node))
    if space.faults[recipe.fault].name != "partition":
        aimed = recipe._replace(target=(node,))
    else:
        apart = {"groups": [[node], [other for other in cluster.nodes if other != node]]}
        kept = {name: recipe.parameters[name] for name in ("hold",) if name in recipe.parameters}
        aimed = recipe._replace(target=None, parameters={**apart, **kept})
    entry = PlannedFault(recipe.fault, recipe.fault, SHORTEST, 0.0, None, aimed.target, aimed.parameters)
    return aimed if possible(space.faults[recipe.fault], entry, cluster) else recipe


def _once(space: Space, faults: list[PlannedFault]) -> list[PlannedFault]:
    """Return `faults` with only the first of each kind whose repetitions would add up (`Fault.adds_up`)."""
    kept: list[PlannedFault] = []
    for fault in faults:
        repeated = any(earlier.fault == fault.fault for earlier in kept)
        if not (repeated and space.faults[fault.fault].adds_up):
            kept.append(fault)
    return kept


def _entry(recipe: Recipe, own: Draws, number: int, at: float, longest: float | None) -> PlannedFault:
    """Return a planned fault with the target and parameters of `recipe`, and a random duration.

    It starts at the second `at`, or when the recipe's trigger fires. If `longest` is given, the duration is
    between half of `longest` and all of it.
    """
    if longest is not None:
        lasts = own.uniform(0.5, 1.0) * longest
    else:
        lasts = own.spread(SHORTEST, USUAL) if own.sometimes(0.25) else own.spread(USUAL, MAX_FAULT_SECONDS)
    when = recipe.when
    if when is not None:
        # Arm the trigger early, or it would miss effects that happen once in a run.
        when = replace(
            when,
            after=round(own.random() * at, 4),
            skip=own.ordinal(recipe.skips) if own.sometimes(0.3) else 0,
        )
    return PlannedFault(
        id=f"{recipe.fault}-{number}",
        fault=recipe.fault,
        lasts=round(lasts, 4),
        at=at if when is None else None,
        when=when,
        target=recipe.target,
        parameters=recipe.parameters,
    )


def _recipe(space: Space, own: Draws, cluster: Cluster, names: list[str], waiting: float) -> Recipe:
    """Draw a fault with its target and parameters. With probability `waiting`, an effect triggers it."""
    name = own.weighted([(name, space.faults[name].search_weight) for name in names])
    fault = space.faults[name]
    triggered = own.sometimes(waiting)
    wild = own.sometimes(0.4)
    room = room_of(cluster, own, wild=wild, clock_bound=space.described.clock_bound)
    drawn = fault.draw(own, room)
    when, skips = _trigger(own, space, cluster) if triggered else (None, 0)
    particular = PARTICULAR.get(fault.name)
    target = _target(own, cluster, triggered=triggered) if own.sometimes(0.75) else drawn.target
    parameters = drawn.parameters if particular is None else particular(own, cluster)
    # Some faults reject some targets, and some parameters imply the target. A fault's own draw always fits.
    for aim, how in ((target, parameters), (None, parameters)):
        entry = PlannedFault(name, name, SHORTEST, None if when else 0.0, when, aim, how)
        if possible(fault, entry, cluster):
            return Recipe(name, aim, how, when, skips)
    return Recipe(name, drawn.target, drawn.parameters, when, skips)


def room_of(cluster: Cluster, own: Draws, *, wild: bool, clock_bound: float) -> Room:
    """Return the nodes that a random fault may hit, which are those of one randomly chosen role.

    A role may be chosen however few of its nodes the system can spare.
    """
    roles = list(dict.fromkeys(member.role for member in cluster.members))
    aim = own.choice(roles) if len(roles) > 1 else ""
    nodes = cluster.sets[aim] if aim else cluster.nodes
    return Room(cluster, aim, nodes, minority(len(nodes)), own.randrange(2), clock_bound, wild)


def possible(fault: Fault, entry: PlannedFault, cluster: Cluster) -> bool:
    """Return whether the target and the parameters of a planned fault are valid for it in this cluster."""
    try:
        check_target(entry, cluster)
        fault.with_parameters(entry).check(entry, cluster)
    except UsageError:
        return False
    return True


def _target(own: Draws, cluster: Cluster, *, triggered: bool) -> Target:
    nodes = cluster.nodes
    options: list[tuple[Target, float]] = [("one", 3.0), ("minority", 1.0), ("majority", 2.0), ("all", 3.0)]
    options += [(leader, 5.0) for leader in cluster.leaders]
    if len(cluster.sets) > 1:
        options += [(f"{many} of {name}", 2.0) for name in cluster.sets for many in ("one", "all")]
    options += [(None, 1.0), (tuple(own.sample(nodes, own.randint(1, len(nodes)))), 1.0)]
    if triggered:
        options += [("triggered", 6.0), ("others", 1.5)]
    elif cluster.leaders:
        options.append(("others", 0.5))
    return own.weighted(options)


def _trigger(own: Draws, space: Space, cluster: Cluster) -> tuple[Trigger, int]:
    """Draw a trigger, which starts a fault when a node has a certain effect, such as sending a vote.

    Returns the trigger, and an upper bound on how many matching effects it may let pass before it fires.
    """
    # The rare effects are the decisions: votes, truncations, snapshots.
    kind = own.weighted(
        [(candidate, candidate.runs * candidate.most**-0.5) for candidate in space.vocabulary.effects]
    )
    where = {name: own.choice(values) for name, values in kind.fields if own.sometimes(0.4)}
    node = own.weighted(
        [
            ("any", 6.0),
            (own.choice(cluster.leaders) if cluster.leaders else "any", 2.0),
            (own.choice(cluster.nodes), 1.0),
        ]
    )
    return Trigger(kind.effect, where, node), min(kind.most, MOST_SKIPPED)


def _partition(own: Draws, cluster: Cluster) -> dict[str, Any]:
    """Draw the parameters of a partition: a shape, which may cut off clients too, or single links."""
    nodes = cluster.nodes
    if own.sometimes(0.15):
        pairs = [[source, other] for source in nodes for other in nodes if source != other]
        return {"links": sorted(own.sample(pairs, own.randint(1, min(len(pairs), 2 * len(nodes)))))}
    shapes = [
        shape
        for shape, least in SHAPES.items()
        if least <= len(nodes) and (shape != "leader-alone" or cluster.leaders)
    ]
    parameters: dict[str, Any] = {
        "shape": own.weighted([(shape, FAVOURED_SHAPES.get(shape, 1.0)) for shape in shapes])
    }
    if parameters["shape"] == "one-way":
        parameters["direction"] = own.choice(["in", "out"])
    elif parameters["shape"] != "majorities-ring" and own.sometimes(0.2):
        parameters["clients"] = True
    if own.sometimes(0.4):
        parameters["hold"] = True
    return parameters


def _power_cut(own: Draws, _cluster: Cluster) -> dict[str, Any]:
    """Draw the parameters of a power cut: whether it tears a record."""
    tear = own.choice([None, True, False])
    return {} if tear is None else {"tear": tear}


PARTICULAR = {"partition": _partition, "power-cut": _power_cut}
"""By fault, a function that draws its parameters in place of the fault's own `draw`.

These faults have more variants than real runs have time to try.
"""
