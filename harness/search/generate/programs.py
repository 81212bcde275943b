"""Slows generated cases down for a Python program whose timers may be seconds long.

Cases are drawn for systems with timeouts below a second. A run without faults shows how much slower a program
is. All times in its cases are multiplied by that factor, which is the setting `time_scale`.
"""

from __future__ import annotations

import math
from collections import Counter
from statistics import median
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import MILLISECOND, SECOND
from splitbrain.systems.external import OWN_SOCKETS
from splitbrain.systems.service.output import SHOW_OUTPUT

from ...backends.capabilities import any_can
from ...backends.sim.environment import EVEN
from ...errors import UndecidedError
from ...faults.plan import Plan
from ...maelstrom.workloads import Converging
from ...simulation.simulate import simulate
from ...spec.resolve import TIME_SCALE, scaled_recovery
from .distributions import draws

if TYPE_CHECKING:
    from ...backends.sim.environment import Environment
    from ...simulation.simulate import SimulatedOutcome
    from ...spec.run_spec import RunSpec
    from .space import Space

USUAL_START_SECONDS, USUAL_TIMER_SECONDS = 0.75, 0.5
"""The seconds that a system with `time_scale` 1 takes to serve its first operation, and its median timer."""

TIMER_RANGE_NS = range(20 * MILLISECOND, 10 * SECOND + MILLISECOND)
"""The timers that tell how slow a program is. Shorter ones only poll, and longer ones are keep-alives."""

UNSEEN_TIMER_SCALE, MAX_TIME_SCALE = 4, 32
LONGEST_START_SECONDS = 20.0
LONGEST_SETTLE_SECONDS = 25.0

PILOT_STEPS = 500
"""No further pilot run of a program begins once its pilot runs have taken this many steps in all.

Steps, unlike seconds, are the same on every machine.
"""

MAX_SERVICE_OPERATIONS = 80
"""The most operations in a case of a program with its own sockets.

Each takes milliseconds of processor time, and short runs try more faults per second.
"""


def measure_time_scales(space: Space, case: RunSpec) -> tuple[int, ...]:
    """Measure how slow a program is, and return the factors by which its cases may be slowed down.

    `case` is run without faults until the first write succeeds. The time that this takes gives the smallest
    factor. The program's timers may give a larger factor, though they may only be idle timeouts. A deadline
    that the program polls for shows in neither measurement, so the last factor is always at least
    `UNSEEN_TIMER_SCALE`.

    Raises:
        UndecidedError: no operation succeeded.
    """
    quiet = replace(
        case,
        plan=Plan(case.seed, duration=LONGEST_START_SECONDS, recovery=0.0),
        environment=EVEN,
        overrides=(),
        crash_points=(),
        settings=space.settings,
        rate=10.0,
        operation_timeout=2.0,
        patience=0.0,
    )
    outcome = simulate(
        quiet,
        space.resolve(quiet),
        trace=True,
        keep="entries",
        enough=lambda history, _notes: _first_write(history.lines) is not None,
    )
    _check_served(outcome, case.workload)
    assert outcome.trace is not None
    set_timers = (entry.fields for entry in outcome.trace.entries if entry.kind == "set-timer")
    timers = [delay / SECOND for name, delay, *_ in set_timers if name == "wake" and delay in TIMER_RANGE_NS]
    start = (_first_write(outcome.lines) or 0) / SECOND
    least = _power_of_two(start / USUAL_START_SECONDS)
    of_timers = max(least, _power_of_two(median(timers or [0]) / USUAL_TIMER_SECONDS))
    # A case draws one of these four, so half of the cases have the smallest.
    return least, least, of_timers, max(of_timers, UNSEEN_TIMER_SCALE)


def _check_served(outcome: SimulatedOutcome, workload: str) -> None:
    """Raise UndecidedError if no operation succeeded in a run without faults.

    Otherwise a wrong workload, or a mistake in `request`, would be reported as an outage of the program.
    """
    if outcome.aborted or any(line["type"] == "ok" for line in outcome.lines):
        return
    errors = Counter(str(line["error"]) for line in outcome.lines if line.get("error"))
    why = [f"{exited.node} {exited.status}" for exited in outcome.exits]
    why += [error for error, _ in errors.most_common(1)]
    raise UndecidedError(
        f"No operation of the workload {workload} succeeded in a run without faults, so nothing was "
        f"searched: {next(iter(why), 'none was answered')}. Is it the program's workload? "
        f"{SHOW_OUTPUT}=1 shows what the program logs."
    )


def _power_of_two(slowness: float) -> int:
    return min(MAX_TIME_SCALE, 1 << round(math.log2(max(1, slowness))))


def _first_write(lines: Any) -> int | None:
    """Return when an operation first succeeded. Reads don't count: many programs serve them locally."""
    done = (line for line in lines if line["type"] == "ok" and line.get("applied", True))
    return next((line["time"] for line in done if line["f"] not in ("read", "get")), None)


def fit(space: Space, case: RunSpec, *, lasting: bool) -> RunSpec:
    """Return a case slowed down to suit a program's timers, with the options that its workload needs.

    Times are multiplied by a drawn factor, and the rate is divided by it, so the number of operations stays
    the same. `lasting` says that the case tests progress under long faults. Those faults must outlast the
    program's recovery time, so the case is then stretched by the same factor as the recovery time.
    """
    resolved = space.resolved[case.workload]
    given = space.settings.get(TIME_SCALE, 0)
    scales = (given,) if given else space.vocabulary.time_scales
    scale = draws(case.seed, "scale").choice(scales)
    # Whatever the pace of this case, the program is judged by the slowest scale that it may have.
    recovery = scaled_recovery(space.described, max(scales))
    factor = scaled_recovery(space.described, scale) / space.described.recovery if lasting else scale
    settings = {**case.settings, TIME_SCALE: max(scales)}
    if "attempt_timeout" in space.described.settings and "attempt_timeout" not in space.settings:
        settings["attempt_timeout"] = space.described.settings["attempt_timeout"] * scale
    every_node_reads = issubclass(resolved.workload, Converging)
    options = {**case.workload_options, **resolved.system.defaults.get("workload_options", {})}
    if "settle" in options and "settle" not in space.settings:
        # This is how long replicas get to converge before the final reads.
        options["settle"] = max(options["settle"], min(2 * recovery, LONGEST_SETTLE_SECONDS))
    timeout = round(case.operation_timeout * scale, 3)
    if resolved.workload.needs_every_answer:  # with a shorter one than its own, no silence would count
        timeout = max(timeout, resolved.system.defaults.get("operation_timeout", 0))
    rate = case.rate
    if any_can(resolved.classes.values(), OWN_SOCKETS):
        rate = min(rate, MAX_SERVICE_OPERATIONS / case.plan.duration)
    return replace(
        case,
        settings=settings,
        workload_options=options,
        concurrency=max(case.concurrency, len(case.members) if every_node_reads else 1),
        rate=round(rate / factor, 2),
        operation_timeout=timeout,
        patience=3 * recovery,
        plan=_scale_plan(case.plan, factor),
        environment=_scale_environment(case.environment, factor),
        crash_points=tuple(replace(point, lasts=round(point.lasts * scale)) for point in case.crash_points),
    )


def _scale_plan(plan: Plan, factor: float) -> Plan:
    def scaled(seconds: float) -> float:
        return round(seconds * factor, 6)

    faults = tuple(
        replace(
            fault,
            lasts=scaled(fault.lasts),
            at=fault.at and scaled(fault.at),
            when=fault.when and replace(fault.when, after=scaled(fault.when.after)),
        )
        for fault in plan.faults
    )
    return replace(plan, duration=scaled(plan.duration), recovery=scaled(plan.recovery), faults=faults)


def _scale_environment(environment: Environment, factor: float) -> Environment:
    if isinstance(environment.settles, int):
        environment = replace(environment, settles=round(environment.settles * factor))
    if adversary := environment.network.adversary:
        adversary = replace(
            adversary,
            rules=tuple(replace(rule, longest=round(rule.longest * factor)) for rule in adversary.rules),
            pause=round(adversary.pause * factor),
            until=round(adversary.until * factor),
        )
        environment = replace(environment, network=replace(environment.network, adversary=adversary))
    return environment
