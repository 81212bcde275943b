"""Shrinking passes that replace random network conditions by a list of delayed and lost messages.

Further passes then simplify the entries of that list, the case's `overrides`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.sim.environment import EVEN, Disk, Environment, Network
from ...backends.sim.overrides import DISK, Override
from ...simulation.edits import with_item
from .delta_debugging import Steps, first_failing

if TYPE_CHECKING:
    from ...spec.run_spec import RunSpec
    from .remove import Facts

MILLISECOND = 1_000_000


def spell_out(case: RunSpec, facts: Facts) -> Steps:
    """Try the case with constant latencies, and an explicit entry for each message that differed from them.

    Later passes can then remove these entries (`overrides`) one by one.
    """
    recorded = facts.outcome.recorded
    if recorded is None or (case.environment.network == Network() and case.environment.disk == Disk()):
        return
    usual = [override for override in recorded if not is_even(override)]
    environment = Environment(rates=case.environment.rates, boot=case.environment.boot)
    yield [
        replace(case, environment=replace(environment, boot=boot, disk=disk), overrides=tuple(usual))
        # Sync jitter also varies boot times, so boots may take another time without it.
        for boot, disk in (
            (EVEN.boot, Disk()),
            (environment.boot, Disk()),
            (environment.boot, case.environment.disk),
        )
    ]


def is_even(override: Override) -> bool:
    """Return whether an entry for a single message changes nothing: usual delay, and no duplicate."""
    usual = EVEN.disk.sync if override.message.destination == DISK else EVEN.network.latency
    return override.delay == usual and override.copy is None


def round_delays(case: RunSpec, _facts: Facts) -> Steps:
    """Turn delays into losses, remove duplicates, and round delays to whole milliseconds."""
    for number in range(len(case.overrides)):
        override = case.overrides[number]
        plainer = []
        if override.copy is not None:
            plainer.append(replace(override, copy=None))
        if override.delay is not None and override.message.destination != DISK:
            plainer.append(replace(override, delay=None, copy=None))
        if override.delay is not None:
            plainer += [
                replace(override, delay=-(-override.delay // unit) * unit)
                for unit in (100 * MILLISECOND, 10 * MILLISECOND, MILLISECOND)
                if override.delay % unit
            ]
        case = yield from first_failing(
            case, [with_item(case, "overrides", number, other) for other in plainer]
        )
