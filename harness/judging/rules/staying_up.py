"""Judges whether each server that its restart policy starts again stays up after the last fault.

An incarnation is one process of a node. It is short if it lasted less than the node's liveness timeout, the
time for which a node may fail to serve. With a timeout of 12 s:

- If incarnations of 1 s and 3 s came before it, the current one must last twice the longest, 6 s, or it may
  be one more of them. Until then there is an open doubt: the run is unknown, but more time could settle it.
- If at least three short incarnations have followed each other for 12 s, and the current one has not lasted
  either, the server is in a crash loop. That is a violation.

Some servers are recycled: they exit with status 0 after a number of requests or seconds. That is no crash
loop for a worker of jobs, or for a server that already exited before the faults. Most processes of any other
server must last half as long as an undisturbed one, or get half as many requests. The first fault comes too
soon to show how far that gets, so the process before it only gives a guess, and a control run decides.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import takewhile
from typing import TYPE_CHECKING

from ... import steps
from ...spec.control import Life
from ...verdict import Cause
from .excuses import excuse_of_the_rig, harm_behind_exit
from .exits import crash, never_came_up, never_worked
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
    from .facts import Facts, Span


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
    if _was_recycled(facts, node):
        return None

    short_incarnations = _last_short_incarnations(_exits_after_faults(facts, node), quiet, liveness_timeout)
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


def _exits_after_faults(facts: Facts, node: NodeRecord) -> list[IncarnationRecord]:
    """Return the processes that have exited since the last fault, and were replaced by a restart policy."""
    quiet = facts.after_faults
    return [life for life in node.lives if quiet is not None and life.restarts and life.end >= quiet.start]


def _clean_exits(facts: Facts, node: NodeRecord) -> list[IncarnationRecord]:
    """Return those of them that exited cleanly after some work, but none unless the last one did."""
    exits = _exits_after_faults(facts, node)
    if not exits or not _has_exited_after_work(facts, node, exits[-1]):
        return []
    return [each for each in exits if _has_exited_after_work(facts, node, each)]


def _was_recycled(facts: Facts, node: NodeRecord) -> bool:
    """Return whether a node's last exit was by design, as after a maximum number of jobs.

    Such exits are not a crash loop.
    """
    if _is_known_to_recycle(facts, node):
        return bool(_clean_exits(facts, node))
    return _gets_as_far(facts, node, _lives_in_control(facts, node) or [first_life(facts, node)])


def guessed_to_recycle(facts: Facts) -> list[NodeRecord]:
    """Return the servers that seem to exit by design, going only by their time before the first fault."""
    return [
        node
        for node in facts.nodes.values()
        if _clean_exits(facts, node) and not _is_known_to_recycle(facts, node)
        if _gets_as_far(facts, node, [first_life(facts, node)])
    ]


def has_ended_on_a_wrong_guess(facts: Facts) -> bool:
    """Return whether a run took exits for recycling, although its control shows that they are not."""
    return not all(_was_recycled(facts, node) for node in guessed_to_recycle(facts))


def _is_known_to_recycle(facts: Facts, node: NodeRecord) -> bool:
    exited_before_faults = any(life.restarts and life.end <= facts.before_faults.end for life in node.lives)
    return node.name in facts.jobs or exited_before_faults


def first_life(facts: Facts, node: NodeRecord) -> Life:
    """Return how far a node's first process got before the first fault."""
    first = node.lives[0]
    end = max(first.started, min(first.end, facts.before_faults.end))
    return Life(end - first.started, _requests_during(facts, node, first.started, end))


def _lives_in_control(facts: Facts, node: NodeRecord) -> list[Life]:
    """Return the first lives of a node and of its peers, since their parts may have changed."""
    lives = facts.control.first_lives if facts.control else {}
    roles = {member.name: member.role for member in facts.members}
    return [life for name, life in lives.items() if roles.get(name) == roles.get(node.name)]


def _gets_as_far(facts: Facts, node: NodeRecord, undisturbed: Sequence[Life]) -> bool:
    """Return whether most processes that exited cleanly got half as far as an `undisturbed` one.

    They may then have met a limit on their age or their requests. One process shows little, since the final
    operations bring many requests in a moment.
    """
    exits = _clean_exits(facts, node)
    least_time = MIN_SHARE_OF_FIRST_INCARNATION * min(life.duration for life in undisturbed)
    least_requests = max(1, MIN_SHARE_OF_FIRST_INCARNATION * min(life.requests for life in undisturbed))
    far_enough = sum(
        each.end - each.started >= least_time
        or _requests_during(facts, node, each.up or each.started, each.end) >= least_requests
        for each in exits
    )
    return 2 * far_enough > len(exits)


def _requests_during(facts: Facts, node: NodeRecord, start: int, end: int) -> int:
    track = facts.attempts.by_node.get(node.name)
    return 0 if track is None else len(track.invoked_during(start, end))


def _has_exited_after_work(facts: Facts, node: NodeRecord, incarnation: IncarnationRecord) -> bool:
    """Return whether a process did some work or passed its health check, and then exited cleanly."""
    worked = incarnation.up if node.up_when == "healthy" else facts.first_work(node.name, incarnation.started)
    return incarnation.obeyed and worked is not None and worked <= incarnation.end


def _object_to_crash_loop(facts: Facts, node: NodeRecord, last: IncarnationRecord, exits: str) -> Finding:
    grounds = Exit(node.name, last.started, last.end, is_loop=True)
    if never_worked(facts, node, last) and not excuse_of_the_rig(facts, grounds):
        return never_came_up(node, last, f"it {exits}")
    violation = crash(node.name, last.status, last.log, last.end, f"is in a crash loop: it {exits}")
    harm = harm_behind_exit(facts, node, last)
    excuse = Excuse(Cause.DID_NOT_SERVE, f"it may stop {harm.condition.value}") if harm else None
    return Charge(violation, grounds, excuse)
