"""Shrinker passes that turn random network conditions into explicit overrides, and minimise those."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..backends.sim.environment import EVEN, Disk, Environment, Network
from ..backends.sim.overrides import DISK
from ..simulation.edits import with_overrides
from .delta_debugging import Steps, thin, thin_groups

if TYPE_CHECKING:
    from ..backends.sim.overrides import Override
    from ..runner.spec import RunSpec
    from .remove import Facts

MILLISECOND = 1_000_000


def spell_out(case: RunSpec, facts: Facts) -> Steps:
    """Replace the random schedule by even conditions and explicit overrides."""
    recorded = facts.outcome.recorded
    if recorded is None or (case.environment.network == Network() and case.environment.disk == Disk()):
        return
    usual = [each for each in recorded if not is_even(each)]
    environment = Environment(rates=case.environment.rates, boot=case.environment.boot)
    yield [
        with_overrides(replace(case, environment=replace(environment, boot=boot, disk=disk)), usual)
        # Sync jitter also varies boot times, so boots may take another time without it.
        for boot, disk in (
            (EVEN.boot, Disk()),
            (environment.boot, Disk()),
            (environment.boot, case.environment.disk),
        )
    ]


def is_even(override: Override) -> bool:
    """Return whether an override only repeats the behaviour of `EVEN`."""
    usual = EVEN.disk.sync if override.message.destination == DISK else EVEN.network.latency
    return override.delay == usual and override.copy is None


def by_link(case: RunSpec, facts: Facts) -> Steps:
    """Remove all overrides of a link."""
    del facts
    yield from thin_groups(
        case.overrides, lambda kept: with_overrides(case, kept), lambda each: each.message[:2]
    )


def by_type(case: RunSpec, facts: Facts) -> Steps:
    """Remove all overrides of a message type."""
    del facts
    yield from thin_groups(
        case.overrides, lambda kept: with_overrides(case, kept), lambda each: each.message.type
    )


def one_by_one(case: RunSpec, facts: Facts) -> Steps:
    """Remove overrides in ever smaller chunks."""
    del facts
    yield from thin(case.overrides, lambda kept: with_overrides(case, kept))


def round_delays(case: RunSpec, facts: Facts) -> Steps:
    """Turn delays into losses, remove duplicates, and round delays to whole milliseconds."""
    del facts
    for number in range(len(case.overrides)):
        each = case.overrides[number]
        plainer = []
        if each.copy is not None:
            plainer.append(replace(each, copy=None))
        if each.delay is not None and each.message.destination != DISK:
            plainer.append(replace(each, delay=None, copy=None))
        if each.delay is not None:
            plainer += [
                replace(each, delay=-(-each.delay // unit) * unit)
                for unit in (100 * MILLISECOND, 10 * MILLISECOND, MILLISECOND)
                if each.delay % unit
            ]
        cases = [
            with_overrides(case, [*case.overrides[:number], other, *case.overrides[number + 1 :]])
            for other in plainer
        ]
        found = yield cases
        if found is not None:
            case = cases[found]
