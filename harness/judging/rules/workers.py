"""Finds the workers of a job queue that ended jobs before the faults, and end none after them.

No client talks to a worker, so it can't refuse anything. It shows that it works by ending jobs. As with
other nodes, a standby may take the place of one that worked before.

An idle worker is a violation only if it must have had a turn: the others ended many jobs meanwhile, or no
worker ended any although clients were served. The run must also have waited for `job_timeout`, the time for
which a queue may hold a job back. Otherwise it is a doubt, which makes the run unknown.

`facts.jobs` has the times at which each worker ended its jobs, in order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.result import Violation
from splitbrain.checkers.values import listed

from ... import steps
from ...verdict import Cause
from .objections import Charge, Doubt, Finding, Silence, seconds
from .thresholds import MIN_JOBS_OF_OTHERS

if TYPE_CHECKING:
    from .facts import Facts


def idle_workers(facts: Facts, since: int) -> list[str]:
    """Return the workers that have ended no job since a time, unless standbys have taken their places."""
    working = {node for node, ends in facts.jobs.items() if ends[-1] >= since}
    at_first = {node for node, ends in facts.jobs.items() if ends[0] <= facts.before_faults.end}
    at_first -= facts.gone()
    if len(working) >= len(at_first):
        return []
    return sorted(at_first - working)


def judge_workers(facts: Facts) -> list[Finding]:
    """Return a violation or a doubt if some workers finished no job during the run's last wait for jobs."""
    if facts.ending.healed is None or facts.ending.final is None:
        return []
    since = facts.ending.final
    idle = idle_workers(facts, since)
    if not idle:
        return []
    last = max(facts.jobs[node][-1] for node in idle)
    by_others = sum(end >= since for ends in facts.jobs.values() for end in ends)
    summary = (
        f"{listed(idle)} finished no job after {seconds(last)}. In the {seconds(facts.now - since)} after "
        f"the faults, other workers finished {by_others:,}."
    )
    had_work = facts.attempts.all.first_served(since) is not None
    # If no worker ends any job, the idle ones have not just lost the jobs to faster ones.
    had_a_turn = by_others >= MIN_JOBS_OF_OTHERS or (by_others == 0 and had_work)
    if not had_a_turn or facts.now - max(since, facts.horizon) < facts.job_timeout:
        return [
            Doubt(
                Cause.DID_NOT_SERVE,
                f"{summary} That is too little evidence to call it a violation.",
                steps.MORE_TIME,
            )
        ]
    violation = Violation("IDLE", summary, {"nodes": idle, "time": last})
    return [Charge(violation, Silence(last, facts.now, idle))]
