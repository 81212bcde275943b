"""Judges whether each server that its restart policy starts again stays up after the last fault.

An incarnation is one process of a node. It is short if it lasted less than the node's liveness timeout, the
time for which a node may fail to serve. With a timeout of 12 s:

- If incarnations of 1 s and 3 s came before it, the current one must last twice the longest, 6 s, or it may
  be one more of them. Until then there is an open doubt: the run is unknown, but more time could settle it.
- If at least three short incarnations have followed each other for 12 s, and the current one has not lasted
  either, the server is in a crash loop. That is a violation.

Some servers are recycled: they exit with status 0 after a number of requests or seconds. That is no crash
loop for a worker of jobs, or for a server that already exited before the faults. Most processes of any other
server must last half as long as the one before the faults, or get half as many requests.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import takewhile
from typing import TYPE_CHECKING

from ... import steps
from ...verdict import Cause
from .excuses import excuse_of_the_rig, harm_behind_exit
from .exits import crash, never_came_up, never_worked
from .facts import Facts, Span
from .objections import Charge, Doubt, Excuse, Exit, Finding, seconds
from .thresholds import (
    MAX_STAY_UP,
    MAX_WATCH,
    MIN_EXITS_OF_A_LOOP,
    MIN_SHARE_OF_FIRST_INCARNATION,
    OUTLIVE_FACTOR,
    SETTLE,
    WATCHED_SHARE,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...backends.incarnations import IncarnationRecord, NodeRecord


def stay_up_time(facts: Facts) -> int:
    """Return how long each node has to have been up at the end of a run."""
    return min(max(facts.recovery, SETTLE), MAX_STAY_UP)


def end_of_watch(facts: Facts, length: int) -> int:
    """Return until when a run of some length must go on, so that a late crash after a restart would show.

    If faults keep restarting a node, none of its processes gets old enough for its first periodic task. So of
    each role, one restarted process has to have lasted. With several nodes, one usually has by the end.
    """
    watch = min(round(WATCHED_SHARE * length), MAX_WATCH)
    ends: dict[str, list[int]] = defaultdict(list)
    for member in facts.members:
        restarted = facts.nodes[member.name].lives[1:] if member.name in facts.nodes else ()
        for life in restarted:
            if life.up is not None and life.end >= life.up + watch:
                ends[member.role].append(life.up + watch)
    return max((min(of_role) for of_role in ends.values() if of_role), default=0)


def judge_staying_up(facts: Facts, at_least: int) -> list[Finding]:
    """Return a violation for each server in a crash loop, and a doubt for each that may still be in one.

    A server must have been up for `at_least` nanoseconds, and for longer if it has recently exited.
    """
    if facts.after_faults is None:
        return []
    found = (
        _judge_node_staying_up(facts, node, facts.after_faults, at_least) for node in facts.nodes.values()
    )
    return [objection for objection in found if objection is not None]


def _judge_node_staying_up(facts: Facts, node: NodeRecord, quiet: Span, at_least: int) -> Finding | None:
    """Judge whether a server stays up after the faults, and return None if it does.

    A crash loop is a violation. If the current process is too young to tell, the result is a doubt that more
    time can settle.
    """
    has_stopped_for_good = node.name in facts.gone() or node.has_finished
    if not node.is_server or not node.lives or has_stopped_for_good:
        return None
    current = node.lives[-1]
    liveness_timeout = facts.liveness_timeout_of(node.name)
    is_first_process = current.started <= 0 and current.ended is None  # nodes first start before time 0
    if is_first_process and node.shows_readiness:
        return None  # it was ready when the run began, and nothing has happened to it
    restarted = [
        incarnation for incarnation in node.lives if incarnation.restarts and incarnation.end >= quiet.start
    ]
    if _was_recycled(facts, node, restarted):
        return None

    short_incarnations = _last_short_incarnations(restarted, quiet, liveness_timeout)
    longest_of_the_short = max(
        (_time_lived(incarnation, quiet) for incarnation in short_incarnations), default=0
    )
    needed = max(at_least, min(OUTLIVE_FACTOR * longest_of_the_short, liveness_timeout))
    has_stayed_up = current.ended is None and current.up is not None and facts.now - current.up >= needed
    if has_stayed_up:
        return None
    if len(short_incarnations) >= MIN_EXITS_OF_A_LOOP:
        first = short_incarnations[0]
        latest = short_incarnations[-1]
        looped_for = latest.end - max(first.started, quiet.start)
        if looped_for >= liveness_timeout and _has_had_its_time(facts, latest, liveness_timeout):
            how = f"exited {len(short_incarnations)} times in {seconds(looped_for)}"
            return _object_to_crash_loop(facts, node, latest, how)
    sentence = (
        f"The run ended before {node.name} had stayed up for {seconds(needed)}, so it may still be crashing."
    )
    return Doubt(Cause.DID_NOT_SERVE, sentence, steps.MORE_TIME, is_open=True)


def _time_lived(incarnation: IncarnationRecord, quiet: Span) -> int:
    """Return how long a process ran after the faults had ended, which was at the start of `quiet`."""
    return incarnation.end - max(incarnation.started, quiet.start)


def _last_short_incarnations(
    incarnations: Sequence[IncarnationRecord], quiet: Span, liveness_timeout: int
) -> list[IncarnationRecord]:
    """Return a node's latest processes that each ran for less than `liveness_timeout`, the oldest first."""
    latest_first = list(
        takewhile(
            lambda incarnation: _time_lived(incarnation, quiet) < liveness_timeout, reversed(incarnations)
        )
    )
    return latest_first[::-1]


def _has_had_its_time(facts: Facts, latest: IncarnationRecord, liveness_timeout: int) -> bool:
    """Return whether a server in a crash loop has used up the time that it has to recover.

    That time is the liveness timeout, plus the extra time that the user grants with `--skip-idle`, for
    example so that a stale lock can expire. During the warm-up of a run the result is always True.
    """
    is_warming_up = facts.ending.warm is None
    return is_warming_up or latest.end - facts.horizon >= liveness_timeout


def _was_recycled(facts: Facts, node: NodeRecord, exits: Sequence[IncarnationRecord]) -> bool:
    """Return whether the last of some processes exited by design, as after a maximum number of jobs.

    Such exits are not a crash loop.
    """
    by_design = [each for each in exits if _has_exited_after_work(facts, node, each)]
    if not by_design or by_design[-1] is not exits[-1]:
        return False
    # A server that only passes health checks shows no work done. It counts as recycled only if it already
    # exited before the faults. One that listens on a port may also be compared with its first process.
    exited_before_faults = any(
        earlier.restarts and earlier.end <= facts.before_faults.end for earlier in node.lives
    )
    if node.name in facts.jobs or exited_before_faults:
        return True
    # One process shows little, since the final operations bring many requests in a moment.
    far_enough = sum(_got_as_far_as_at_first(facts, node, each) for each in by_design)
    return node.up_when == "listening" and 2 * far_enough > len(by_design)


def _has_exited_after_work(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> bool:
    """Return whether a process did some work, and then exited cleanly."""
    worked = facts.first_work(node.name, incarnation.started)
    return incarnation.obeyed and worked is not None and worked <= incarnation.end


def _got_as_far_as_at_first(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> bool:
    """Return whether a restarted process lived at least half as long as the node's first process had.

    It is also enough if it got half as many requests. The first process is measured only up to the first
    fault. If the result is True, the later process may have exited by design, at a limit on its age or its
    requests that the first one had not yet reached.
    """
    first = Span(node.lives[0].started, min(node.lives[0].end, facts.before_faults.end))
    if incarnation.end - incarnation.started >= MIN_SHARE_OF_FIRST_INCARNATION * (first.end - first.start):
        return True
    requests_during = facts.attempts.by_node[node.name].invoked_during
    requests = len(requests_during(incarnation.up or incarnation.started, incarnation.end))
    return requests >= MIN_SHARE_OF_FIRST_INCARNATION * len(requests_during(*first))


def _object_to_crash_loop(facts: Facts, node: NodeRecord, last: IncarnationRecord, exits: str) -> Finding:
    grounds = Exit(node.name, last.started, last.end, is_loop=True)
    if never_worked(facts, node, last) and not excuse_of_the_rig(facts, grounds):
        return never_came_up(node, last, f"it {exits}")
    violation = crash(node.name, last.status, last.log, last.end, f"is in a crash loop: it {exits}")
    harm = harm_behind_exit(facts, node, last)
    excuse = Excuse(Cause.DID_NOT_SERVE, f"it may stop {harm.condition.value}") if harm else None
    return Charge(violation, grounds, excuse)
