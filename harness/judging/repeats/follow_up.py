"""The longer repeat of a short simulated run, if it had an outage that it could not prove.

Most cases of a search can't prove that a system serves less than before. Their faults begin at once, so there
is nothing to compare with, and end soon. The follow-up of such a case has the same seed, settings and faults.
But it begins with some seconds without faults, has the network and the clients of an ordinary run, and checks
everything at the end. A fault under which the system did not serve lasts long enough for a proof.

`decide` asks for at most `MAX_FOLLOW_UPS` follow-ups, until one has no unproved outage. It then picks the
result by the first row that fits:

    the first run          the last follow-up                  result
    has no violation       has an outage or any violation      the follow-up
    has a violation        has an outage                       the first run, unless its violation is a known
                                                               finding and the follow-up has one too
    is explained (below)   any other                           the first run, with its outage cleared
    any                    was cut short, or lacked a fault    the first run, with its outage
    never recovered        any other                           the first run, with its outage
    recovered by itself    any other                           the first run, with its outage cleared

A simulation has no busy machine, so a run that never recovered did so by the system's own doing. It counts as
recovered only if the case explains its outage: it passes with clients that wait longer, or only standbys were
asked. A cleared outage is also explained if nobody was asked, or if crash points hit the final operations.
Any other counts against a search, unless it is shown to be very rare (`conclusion/suspicions.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import USUAL
from ...faults.plan import PlannedFault, delayed
from ...spec.run_spec import DEFAULT_OPERATION_TIMEOUT, with_faults
from ..outage_context import faults_with_an_outage, first_trouble
from ..rules.missed_claims import missed_claims
from ..rules.rates import spans_with_a_rise
from ..rules.thresholds import PROGRESS_INTERVAL
from .longer_faults import MAX_FOLLOW_UPS, long_enough_for_a_proof
from .longer_timeouts import with_longer_timeouts

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from ...spec.run_spec import RunSpec
    from ..rules.facts import Facts
    from .requests import JudgedRun

CALM_RATE = 40.0
CALM_SECONDS = 4.0
"""A follow-up begins with about 160 operations without a fault. That is enough to prove later that a tenth of
the operations fail."""


def follow_up(run: JudgedRun) -> RunSpec | None:
    """Return a longer case that can prove or clear a run's outage, or None if no case would tell more."""
    case, facts = run.made.case, run.assessment.facts
    # Longer timeouts are the last resort, and no pass can clear a failure that they have shown.
    has_had_longer_timeouts = case.later_timeout or facts.second_run.other_failure
    can_be_lengthened = case.operations is None and run.number < MAX_FOLLOW_UPS
    if not run.assessment.outage or has_had_longer_timeouts or not can_be_lengthened:
        return None
    longer = case if run.number else _with_calm_start(run)
    during = faults_with_an_outage(run.assessment.judgement)
    plan = long_enough_for_a_proof(longer.plan, during, facts.system.recovery, timing=facts.timing)
    longer = replace(longer, plan=plan)
    return None if longer == case else longer


def is_explained(run: JudgedRun) -> bool:
    """Return whether a run has missed a claim only because of whom its few clients have asked."""
    facts = run.assessment.facts
    return run.assessment.valid is True and (_has_asked_only_standbys(facts) or _has_asked_nobody(facts))


def _has_asked_only_standbys(facts: Facts) -> bool:
    """Return whether the clients that asked in vain were all at the control's standbys."""
    if (control := facts.control) is None:
        return False
    failures = [attempt for missed in missed_claims(facts) for attempt in missed.outage.failures]
    return bool(failures) and all(one.node in control.standbys.get(one.kind, ()) for one in failures)


def _has_asked_nobody(facts: Facts) -> bool:
    """Return whether no node that serves was asked after a fault.

    The few clients of a short case may all wait for requests that the fault has met, or be at followers that
    never serve anybody.
    """
    serving = {attempt.last_node for attempt in facts.attempts.all if attempt.served}
    missed = missed_claims(facts)
    if facts.ending.stuck or not (missed and serving) or any(claim.during for claim in missed):
        return False
    return all(
        failure.invoked < claim.interval.start or failure.last_node not in serving
        for claim in missed
        for failure in claim.outage.failures
    )


def was_only_hit_at_the_end(run: JudgedRun) -> bool:
    """Return whether a run served until its final operations, and a node then crashed at a crash point."""
    facts = run.assessment.facts
    final = facts.ending.final
    if final is None or first_trouble(facts) is not None:
        return False
    return any(time >= final for _, time in run.made.run.outcome.crashes)


def with_other_clients(run: JudgedRun) -> RunSpec | None:
    """Return the case of a run with clients that wait longer, or None if its own would be just the same.

    In a search's short cases, clients hardly ever lengthen their timeouts. In the repeat, from the first
    failures on, they act as in `splitbrain run`: they have the usual timeout, and lengthen it if the system
    is slow.

    If the system served all along, and only some requests failed, the clients get the whole liveness timeout
    at once. A pass with that timeout would also clear a proved rise in failures (`longer_timeouts.py`).
    """
    case, facts = run.made.case, run.assessment.facts
    timeout = round(as_on_processes(case, facts.system).operation_timeout * SECOND)
    if spans_with_a_rise(facts) and not missed_claims(facts):
        timeout = max(timeout, facts.liveness_timeout)
    if not run.made.is_exact or (timeout == round(case.operation_timeout * SECOND) and not case.brief):
        return None
    if facts.ending.stuck:  # an earlier change could keep the run from getting stuck at all
        since = (facts.ending.healed or 0) + facts.recovery
    else:
        since = max(0, (first_trouble(facts) or 0) - PROGRESS_INTERVAL)
    return with_longer_timeouts(replace(case, brief=UNSET), timeout=timeout, since=since)


def as_on_processes(case: RunSpec, system: type[System]) -> RunSpec:
    """Return the case changed so that its clients are like those of `splitbrain run`.

    They wait at least for the system's usual timeout, and the run makes all the final checks. Each node gets
    at least two clients, so that one can keep asking while the other waits with a longer timeout.
    """
    usual = system.defaults.get("operation_timeout", DEFAULT_OPERATION_TIMEOUT)
    clients = max(case.concurrency, 2 * len(system.served_by(case.members_of(system))))
    return replace(
        case, operation_timeout=max(case.operation_timeout, usual), concurrency=clients, brief=UNSET
    )


def _with_calm_start(run: JudgedRun) -> RunSpec:
    """Return a run's case with some seconds without faults at its start, and with the usual network.

    Crash points that were hit, and faults that followed a node's role, become faults at fixed times.
    """
    system = run.assessment.facts.system
    case = run.made.as_played or run.made.case
    # A crash point is tied to one action of a node, which would now come during the start without faults. So
    # each one that was hit becomes a fault at a fixed time.
    crashes = [
        PlannedFault(
            f"crash-point-{number}",
            "power-cut" if point.power else "kill",
            lasts=max(0.001, round(point.lasts / SECOND, 3)),
            at=round(time / SECOND, 3),
            target=(point.node,),
        )
        for number, (point, time) in enumerate(run.made.run.outcome.crashes, 1)
    ]
    start = system.recovery + CALM_SECONDS
    case = with_faults(case, [delayed(fault, start) for fault in (*case.plan.faults, *crashes)])
    duration = max([case.plan.duration + start, *(crash.planned_end + start for crash in crashes)])
    return replace(
        as_on_processes(case, system),
        plan=replace(case.plan, duration=round(duration, 3), recovery=system.recovery),
        environment=replace(USUAL, rates=case.environment.rates),
        overrides=(),
        crash_points=(),
        control=UNSET,  # it was made under another load
        rate=min(CALM_RATE, system.defaults.get("rate") or CALM_RATE),
    )
