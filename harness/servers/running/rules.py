"""Decides whether a fault that is the user's shell command had an effect, and so counts as tested.

A fault has a name, and several occurrences in a run. An occurrence took effect if its command succeeded,
and during it

    its probe gave another answer than just before (`running/commands.py` asks it), or
    operations failed that otherwise work, or
    operations worked that had been refused, as on a standby that is promoted, or
    operations hung, as on a server that is frozen.

Each of these may happen once by chance, or be left over from another fault. So a fault was tested only if
most of its occurrences took effect. The exception is one that can happen only once, such as a promotion: it
has no ending command, and the change that its first occurrence made has lasted.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from itertools import chain, groupby, pairwise, takewhile
from operator import attrgetter
from statistics import median
from typing import TYPE_CHECKING, Any

from msgspec import structs

from splitbrain.checkers.values import listed

from ...judging.rules.attempts import Track, commonest_errors
from ...judging.rules.excuses import excuse_of_the_rig
from ...judging.rules.facts import Span
from ...judging.rules.objections import Doubt, Excuse, Silence
from ...judging.rules.shares import Share, chance_of_rise
from ...judging.rules.thresholds import (
    ANSWERS_BESIDE_A_HANG,
    CLEAR_RISE,
    HANG_FACTOR,
    MIN_HANG,
    MIN_REFUSALS,
    MIN_WINDOW,
    SETTLE,
    STALL_FACTOR,
)
from ...steps import Step
from ...verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ...faults.occurrence import FaultRecord
    from ...judging.rules.attempts import Attempt
    from ...judging.rules.facts import Facts
    from ...verdict import SanityCheck

NOT_SEEN = (
    "Not seen, since splitbrain did not start the system: its crashes, its logs, and the individual nodes "
    "behind each URL."
)
MORE_TIME = (
    "The running system was expected to recover within {:g} s. If it may take longer, add --recovery S."
)
OUTPUT_SHOWN = 200


def with_what_clients_saw(facts: Facts) -> Facts:
    """Return the facts with `took_effect` decided for each command of a running system."""
    if not facts.is_running_system:
        return facts
    faults = [
        fault if fault.began is None else structs.replace(fault, took_effect=_took_effect(facts, fault))
        for fault in facts.faults
    ]
    return replace(facts, faults=faults)


def untested_commands(facts: Facts) -> set[str]:
    """Return the names of the user's command faults that too rarely had an effect to count as tested."""
    by_name = defaultdict(list)
    if facts.is_running_system:
        for fault in facts.faults:
            by_name[fault.fault].append(fault)
    return {
        name
        for name, occurrences in by_name.items()
        if not (_mostly_took_effect(occurrences) or _happened_once(facts, occurrences))
    }


def why_no_command_counts(fault: FaultRecord) -> str:
    """Return why one occurrence of a user's command fault had no effect, or "" for any other fault."""
    begun = _outcome(fault, "begin")
    if "code" not in begun:
        return ""
    if begun["code"] != 0:
        return f"its command ended with {begun['status']}: {begun['output'][-OUTPUT_SHOWN:]}".rstrip(": ")
    if begun.get("unsteady") or begun.get("changed"):
        return "clients noticed nothing, and its probe's answer changes without a fault"
    if "answer" in begun:
        return f"clients noticed nothing, and its probe's answer stayed `{begun['answer'][-OUTPUT_SHOWN:]}`"
    return "clients noticed nothing, and it has no probe that could show its effect"


def judge_endpoints(facts: Facts) -> Iterator[Doubt]:
    """Yield a doubt about the run if some endpoint never served an operation and mostly gave errors.

    A standby serves nothing either, but it is not reported, because its refusals are definite failures.
    """
    tracks = facts.attempts.by_node if facts.is_running_system and facts.attempts.all.last_served() else {}
    broken = {
        node: track
        for node, track in sorted(tracks.items())
        if len(track) >= MIN_REFUSALS and not track.last_served()
        if 2 * sum(attempt.status == "info" for attempt in track) > len(track)
    }
    if broken:
        errors = commonest_errors(attempt.error for track in broken.values() for attempt in track)
        usual = f" The commonest error: {errors[0][0]}." if errors else ""
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"No operation was ever served by {listed(list(broken))}.{usual}",
            Step("make that endpoint serve, or leave it out of --at"),
        )


def excuse_of_a_lagging_replica(facts: Facts, violations: Sequence[Violation]) -> Excuse | None:
    """Return an excuse if all the violations of a check may be just a replica that lags.

    That is the case for a set that is complete on some endpoint. A running system makes no claim about how
    soon all its endpoints catch up.
    """
    if not all(violation.evidence.get("lags") for violation in violations):
        return None
    recovery = facts.system.recovery
    return Excuse(
        Cause.NOT_DECIDED,
        "a running system may take longer to catch up",
        Step("wait for longer", options=("--recovery", f"{3 * recovery:g}")),
        headline=f"A replica lags, and had not caught up after {recovery:g} s.",
    )


def remarks_on_limits(
    facts: Facts, checks: Sequence[CheckResult], sanity_checks: Sequence[SanityCheck]
) -> Iterator[str]:
    """Say what can't be seen of a running system, and how to give it more time if it was late."""
    yield NOT_SEEN
    was_late = any(
        sanity_check.gate.startswith("served-") and not sanity_check.held for sanity_check in sanity_checks
    )
    if facts.had_faults and (was_late or any(check.checker == "recovery" for check in checks)):
        yield MORE_TIME.format(facts.system.recovery)


# One fault.


def _mostly_took_effect(occurrences: Sequence[FaultRecord]) -> bool:
    if any(_outcome(each, "begin").get("code", 0) != 0 for each in occurrences):
        return False  # a command that fails on one member has left that member out
    return 2 * sum(bool(each.took_effect) for each in occurrences) > len(occurrences)


def _happened_once(facts: Facts, occurrences: Sequence[FaultRecord]) -> bool:
    """Return whether a fault's first occurrence at some endpoint made a change that was never undone."""
    by_nodes = defaultdict(list)
    for fault in occurrences:
        if _outcome(fault, "end").get("lasts"):
            by_nodes[fault.nodes].append(fault)
    for first, *later in by_nodes.values():
        answers = {_outcome(each, "begin").get("answer") for each in (first, *later)}
        has_lasted = _outcome(first, "begin").get("changed") and len(answers) == 1
        working = [track for track in _tracks(facts) if not _just_before(track, facts.now).failed]
        if first.took_effect and (has_lasted or any(_began_to_work(facts, first, each) for each in working)):
            return True
    return False


# One occurrence.


def _outcome(fault: FaultRecord, step: str) -> Mapping[str, Any]:
    outcomes = (seen.get("outcome", {}) for seen in fault.evidence if seen.get("step") == step)
    return next(outcomes, {})


def _took_effect(facts: Facts, fault: FaultRecord) -> bool:
    begun = _outcome(fault, "begin")
    if begun.get("code") != 0:
        return False  # it may have stopped half way
    if begun.get("changed") and not _does_probe_drift(facts, fault.fault):
        return True
    if facts.has_load_command:
        return _load_failed(facts, fault)
    signs = (_began_to_fail, _began_to_work, _hung)
    return any(sign(facts, fault, track) for track in _tracks(facts) for sign in signs)


def _does_probe_drift(facts: Facts, name: str) -> bool:
    """Return whether the probe of a kind of fault keeps giving new answers by itself, as an uptime does.

    It has then moved on between two occurrences, and no answer has ever come back.
    """
    begun = [_outcome(fault, "begin") for fault in facts.faults if fault.fault == name]
    asked = [(outcome["before"], outcome["answer"]) for outcome in begun if "before" in outcome]
    has_moved_on = any(answer != before for (_, answer), (before, _) in pairwise(asked))
    in_turn = [answer for answer, _ in groupby(chain(*asked))]
    return has_moved_on and len(set(in_turn)) == len(in_turn)


def _tracks(facts: Facts) -> list[Track]:
    """Return the clients' operations in groups: all together, by endpoint, and by kind and endpoint."""
    by_kind = [track for tracks in facts.tracks.values() for track in tracks.values()]
    return [facts.attempts.all, *facts.attempts.by_node.values(), *by_kind]


def _span(facts: Facts, fault: FaultRecord) -> Span:
    return Span(facts.injection_of(fault) or 0, facts.now if fault.cleared is None else fault.cleared)


def _undisturbed(facts: Facts, track: Track) -> list[Attempt]:
    """Return the attempts before all faults, and at the end of each recovery."""
    first, *later = facts.quiet
    spans = [
        Span(max(start, end - (SETTLE if end == facts.now else MIN_WINDOW)), end) for start, end in later
    ]
    return [attempt for span in (first, *spans) for attempt in track.within(*span)]


def _just_before(track: Track, time: int, count: int = MIN_REFUSALS) -> Share:
    return Share.among(track.within(0, time)[-count:])


def _began_to_fail(facts: Facts, fault: FaultRecord, track: Track) -> bool:
    span = _span(facts, fault)
    if _just_before(track, span.start).failed:
        return False  # an earlier fault may have left this behind
    usual = Share.among(_undisturbed(facts, track))
    during = Share.among(track.invoked_during(*span))
    # A restart may cost each connection just one operation. That stands out only where nothing else fails.
    never_fails = all(attempt.served for attempt in _undisturbed(facts, facts.attempts.all))
    if usual.total and never_fails and during.failed >= MIN_REFUSALS:
        return True
    # Where a role moves, an endpoint usually refuses, but it has served since it got the role.
    streak = Share.among(takewhile(attrgetter("served"), reversed(track.within(0, span.start))))
    return min(chance_of_rise(usual, during), chance_of_rise(streak, during)) < CLEAR_RISE


def _began_to_work(facts: Facts, fault: FaultRecord, track: Track) -> bool:
    span = _span(facts, fault)
    refused = track.within(0, span.start)
    if any(attempt.served for attempt in refused):
        return False  # then this is a recovery from an earlier fault
    return chance_of_rise(Share.among(track.invoked_during(*span)), Share.among(refused)) < CLEAR_RISE


def _hung(facts: Facts, fault: FaultRecord, track: Track) -> bool:
    """Return whether, during `fault`, an operation took far longer than usual or all of them stalled."""
    undisturbed = _undisturbed(facts, track)
    usual = [attempt.ended - attempt.invoked for attempt in undisturbed]
    if not usual:
        return False
    span = _span(facts, fault)
    typical = round(median(usual))
    unheard_of = max(MIN_HANG, HANG_FACTOR * max(usual))
    long = max(MIN_HANG + typical, STALL_FACTOR * typical)
    # The first operations also connect, so they are no sign of a habit.
    connected = min(attempt.ended for attempt in undisturbed)
    habit = [each for each in undisturbed if each.invoked >= connected and each.ended - each.invoked >= long]
    for attempt in track.invoked_during(*span):
        wait = Span(attempt.invoked, min(attempt.ended, span.end))
        if wait.end - wait.start < min(unheard_of, long) or _may_be_ours(facts, attempt.node, wait):
            continue
        meanwhile = track.within(wait.start + typical, wait.end - typical)
        stood_still = len(habit) < MIN_REFUSALS and not any(other.served for other in meanwhile)
        if stood_still or wait.end - wait.start >= unheard_of:
            return True
    return False


def _may_be_ours(facts: Facts, node: str, wait: Span) -> bool:
    """Return whether an operation's long `wait` may be due to an overload of this machine.

    It may be if the machine was overloaded, and too few answers came from other endpoints during the wait.
    """
    if not excuse_of_the_rig(facts, Silence(wait.start, wait.end)):
        return False
    meanwhile = facts.attempts.all.within(wait.start, wait.end - MIN_WINDOW)  # not those that woke with it
    return sum(other.node != node for other in meanwhile) < ANSWERS_BESIDE_A_HANG


def _load_failed(facts: Facts, fault: FaultRecord) -> bool:
    """Return whether the `--load` command failed during a fault, after it had passed just before.

    One failure is enough, because the command runs only a few times.
    """
    span = _span(facts, fault)
    runs = facts.attempts.all
    if _just_before(runs, span.start, 1).failed or not all(
        run.served for run in runs.within(*facts.quiet[0])
    ):
        return False
    return any(not run.served and run.ended >= span.start for run in runs.invoked_during(0, span.end))
