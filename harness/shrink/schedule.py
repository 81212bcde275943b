"""Passes for a case that needs its network conditions: spell them out, and keep what of them matters."""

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
    """Make deviations from even conditions of all that the schedule did."""
    recorded = facts.outcome.recorded
    if recorded is None or (case.environment.network == Network() and case.environment.disk == Disk()):
        return
    usual = [each for each in recorded if not is_even(each)]
    environment = Environment(rates=case.environment.rates, boot=case.environment.boot)
    yield [
        with_overrides(replace(case, environment=replace(environment, boot=boot, disk=disk)), usual)
        # A spread of syncs is what makes boots uneven too: without it they may be another length.
        for boot, disk in (
            (EVEN.boot, Disk()),
            (environment.boot, Disk()),
            (environment.boot, case.environment.disk),
        )
    ]


def is_even(override: Override) -> bool:
    """Tell whether a deviation says what `EVEN` does anyway."""
    usual = EVEN.disk.sync if override.message.destination == DISK else EVEN.network.latency
    return override.delay == usual and override.copy is None


def by_link(case: RunSpec, facts: Facts) -> Steps:
    """Take out all deviations of a link."""
    del facts
    yield from thin_groups(
        case.overrides, lambda kept: with_overrides(case, kept), lambda each: each.message[:2]
    )


def by_type(case: RunSpec, facts: Facts) -> Steps:
    """Take out all deviations of a type of message."""
    del facts
    yield from thin_groups(
        case.overrides, lambda kept: with_overrides(case, kept), lambda each: each.message.type
    )


def one_by_one(case: RunSpec, facts: Facts) -> Steps:
    """Take out deviations in ever smaller stretches of time."""
    del facts
    yield from thin(case.overrides, lambda kept: with_overrides(case, kept))


def round_delays(case: RunSpec, facts: Facts) -> Steps:
    """Lose what is merely late, forget copies, and round delays to whole milliseconds."""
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
