"""Says when a verdict needs a control run, and reads from that run why a system refuses requests.

A node may refuse because a fault has broken it, or by design: it is a standby, the key belongs to another
shard, or the load is above its limit. The moment before the first fault is too short to tell. A limiter's
bucket is still full then, and a shard has been asked for a few keys at most. So before a system is blamed for
its refusals, or they are excused, the same run is made without faults. A running system gets no
second run, since its owner has chosen how long it is loaded. There the time before the first fault is the
control.

What the control shows is stored, and the run is judged by it. If nodes that serve also refuse by design, the
run may have stopped too early, and its last reads were too fast. So it is made again, with that knowledge.

A server that keeps exiting cleanly may be recycled by design, or broken by its restart. The same run shows
how far its processes get when nothing disturbs them.

A system that stops serving without any fault explains nothing. If it comes back by itself, as one with a
quota for each minute does, nothing tells its outages from a fault's, and the verdict is UNKNOWN.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from dataclasses import replace
from math import ceil
from statistics import median
from typing import TYPE_CHECKING

from msgspec import UNSET, structs

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.checkers.result import Violation
from splitbrain.systems.contract import SECOND

from ...backends.capabilities import is_simulated
from ...backends.sim.environment import USUAL
from ...faults.plan import Plan
from ...spec.control import ALL_KINDS, Allowance, Control, Limiter, Shards
from ..closing import CLOSING, has_refusing_nodes
from ..gather import facts_of
from ..outage_context import CHECKS_OF_SERVICE, has_outage
from ..rules.attempts import FOREVER, Attempts
from ..rules.excuses import apply_excuses
from ..rules.keys import assumes_shards
from ..rules.objections import seconds
from ..rules.rates import spans_with_a_rise
from ..rules.roles import calm_spans, serving_at_once, standbys_of
from ..rules.service import judge_service
from ..rules.staying_up import first_life, guessed_to_recycle
from ..rules.thresholds import MIN_RECOVERIES, MIN_REFUSALS
from ..rules.usual_refusals import Progress, UsualRefusals, error_of, use_of_key
from ..second_runs import SecondRun
from .requests import Purpose, Request

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...spec.run_spec import RunSpec
    from ..rules.attempts import Attempt, Track
    from ..rules.facts import Facts
    from ..rules.judgement import Judgement
    from .requests import Requests

CHECKS_OF_REFUSALS = (LIVENESS, CLOSING, *CHECKS_OF_SERVICE)

LONGEST_SECONDS = 130.0
"""The length of a control in which a system must get the time to come back: two minutes and a bit."""
QUOTA_MARGIN = 3
"""So many times the answers rule a quota out. Twice would not, since it may be renewed during the control."""
MIN_SUCCESSES = 30
"""A limiter is held to its pace over this many successes at least, since fewer vary too much by chance."""
TIME_MARGIN, REFUSAL_MARGIN = 1.2, 1.5
"""A limiter may need this many times the time, or the refusals, that it needed without faults."""
LUCK = 16
"""A node that refuses at random may do so this many times as often in a row as it does on average.

That is exceeded once in nine million times.
"""
STRAY_SHARE = 0.01
"""A shard refuses at most this share of requests for keys that it serves at other times."""


def needs_control(spec: RunSpec, judgement: Judgement) -> bool:
    """Return whether a verdict depends on why nodes refuse or exit, and no control has shown that yet."""
    facts = judgement.facts
    has_own_operations = spec.plan.trials or not (spec.operations is None or spec.closing)
    if facts.control is not None or has_own_operations:
        return False
    failed = {check.checker for check in judgement.checks if check.valid is False}
    return bool(not failed and guessed_to_recycle(facts)) or _depends_on_refusals(spec, judgement, failed)


def _depends_on_refusals(spec: RunSpec, judgement: Judgement, failed: set[str]) -> bool:
    facts = judgement.facts
    if facts.has_load_command:
        return False
    if facts.ending.deaf_nodes or facts.ending.lost_locks:
        return False  # no design explains those
    if failed:
        return failed.issubset(CHECKS_OF_REFUSALS) and _has_refusals(facts)
    if has_outage(judgement, interrupted=False):
        return _has_refusals(facts)
    if spec.closing:
        return not facts.system.leaders and has_refusing_nodes(facts)
    return not (facts.is_brief or facts.is_safety_only) and (
        _assumes_standbys(facts) or assumes_shards(facts)
    )


def _is_refusal(attempt: Attempt) -> bool:
    """Return whether an operation failed by a node's own answer, and not by a timeout."""
    return attempt.status != "ok" and (attempt.status == "fail" or attempt.is_prompt)


def _has_refusals(facts: Facts) -> bool:
    spans = [*calm_spans(facts), (facts.ending.final or FOREVER, FOREVER)]
    return any(_is_refusal(attempt) for span in spans for attempt in facts.attempts.all.within(*span))


def _assumes_standbys(facts: Facts) -> bool:
    """Return whether nodes are taken for standbys, although they may only have been slow to start."""
    first = facts.attempts.all.first_served()
    if facts.system.leaders or first is None or facts.before_faults.end - first.ended >= facts.recovery:
        return False
    return any(
        standbys_of(facts, kind) and track.last_refusals(facts.horizon, facts.now)
        for kind, tracks in facts.tracks.items()
        for track in tracks.values()
    )


def consult_control(spec: RunSpec, facts: Facts) -> Requests[SecondRun]:
    """Ask for the run of `spec` and `facts` without its faults, and return what that shows."""
    if spec.endpoints:
        return what_the_start_shows(facts)
    least = MIN_RECOVERIES * facts.recovery
    if recycled := guessed_to_recycle(facts):
        longest = max(facts.liveness_timeout_of(node.name) for node in recycled)
        # Whatever a process gathers until it exits, it gets the time to gather that again.
        duration = min(max(least, facts.now, 2 * longest) / SECOND, LONGEST_SECONDS)
        return what_it_shows((yield from _without_faults(spec, round(duration, 3))))
    is_about_roles = spec.closing or not any(map(_is_refusal, _of_serving_nodes(facts.attempts.all)))
    lasted = 0 if is_about_roles else facts.ending.final or facts.now
    duration = round(max(least / SECOND, min(lasted / SECOND, LONGEST_SECONDS)), 3)
    brief = None if is_about_roles else _past_the_last_answer(facts)
    if brief is not None and brief < duration:
        calm = yield from _without_faults(spec, brief)
        if _has_outlasted(calm, facts):
            return what_it_shows(calm)
    calm = yield from _without_faults(spec, duration)
    if duration < LONGEST_SECONDS and (_longest_refusal(calm) or (0, 0))[1] == FOREVER:
        calm = yield from _without_faults(spec, LONGEST_SECONDS)
    return what_it_shows(calm)


def _past_the_last_answer(facts: Facts) -> float | None:
    """Return how long a control must last if the whole system stopped serving for good, or else None.

    Only a quota does that by design, and it would run out after about as many operations again.
    """
    last = facts.attempts.all.last_served()
    if last is None or facts.now - last.ended <= facts.recovery:
        return None
    return round((facts.recovery + QUOTA_MARGIN * last.ended) / SECOND, 3)


def _has_outlasted(calm: Facts, facts: Facts) -> bool:
    """Return whether a control has refused nothing, and served far more than the run before it stopped."""
    served, before = (each.attempts.all.succeeded_during(0, FOREVER) for each in (calm, facts))
    return served >= QUOTA_MARGIN * before and not any(map(_is_refusal, _after_the_start(calm)))


def has_partial_refusals(facts: Facts) -> bool:
    """Return whether nodes that serve a kind of operation have also refused it, other than by an abort."""
    attempts = _of_serving_nodes(facts.attempts.all)
    return sum(_is_refusal(attempt) and not attempt.served for attempt in attempts) >= MIN_REFUSALS


def _without_faults(spec: RunSpec, duration: float) -> Requests[Facts]:
    """Return the facts of a run with the system, load and seed of `spec`, and nothing that disturbs it."""
    unset = ("tied_threads", "known_nodes", "later_timeout", "scenario", "closing", "brief", "steps")
    calm = structs.replace(
        spec,
        **dict.fromkeys(unset, UNSET),
        plan=Plan(spec.plan.seed, duration, 0.0),
        operations=None,
        crash_points=(),
        overrides=(),
        environment=USUAL if is_simulated(spec.on) else spec.environment,
    )
    made = yield Request(Purpose.CONTROL, calm)
    return facts_of(made.run, is_control=True)


def what_the_start_shows(facts: Facts) -> SecondRun:
    """Return what a run shows without a control, by its time before the first fault."""
    if facts.before_faults.end >= MIN_RECOVERIES * facts.recovery:
        return what_it_shows(facts)
    # Neither a limiter nor a shard refuses everything.
    has_stopped = any(
        isinstance(objection, Violation) for objection in apply_excuses(facts, judge_service(facts))
    )
    is_served_elsewhere = assumes_shards(facts, always=True)
    if has_stopped or not (spans_with_a_rise(facts) or is_served_elsewhere):
        return SecondRun()
    why = (
        f"The {seconds(facts.before_faults.end)} before the first fault are too short to show whether it "
        "refuses so by design, as a rate limiter or a shard does. To find out, give the run a --plan whose "
        f"first fault comes after {seconds(MIN_RECOVERIES * facts.recovery)}."
    )
    return SecondRun(unsettled=why)


def what_it_shows(facts: Facts) -> SecondRun:
    """Return what a run's time before its first fault shows of why its nodes refuse."""
    if (longest := _longest_refusal(facts)) is not None and longest[1] < FOREVER:
        why = (
            f"Without any fault it also refused for {seconds(longest[1] - longest[0])}, and then served "
            "again, as a system with a quota does. To tell the two apart, lower --rate, or raise `recovery` "
            "above that time."
        )
        return SecondRun(control=Control(), unsettled=why)
    servers = [node for node in facts.nodes.values() if node.is_server and node.lives]
    lives = {node.name: first_life(facts, node) for node in servers}
    control = Control(shards=_shards(facts), first_lives=lives)
    if longest is None:
        control = structs.replace(control, limiter=_limiter(_without_usual_refusals(facts, control)))
    facts = _without_usual_refusals(facts, control)
    standbys = {kind: tuple(sorted(_standbys(facts, kind))) for kind in facts.tracks}
    serving = {kind: serving_at_once(facts, kind) for kind in facts.tracks}
    return SecondRun(control=structs.replace(control, standbys=standbys, serving=serving))


def _without_usual_refusals(facts: Facts, control: Control) -> Facts:
    others = UsualRefusals(control, facts.system.served_by(facts.members)).others_among(facts.attempts.all)
    return replace(facts, attempts=Attempts(others))


def _standbys(facts: Facts, kind: str) -> set[str]:
    """Return the nodes that served no operation of a kind in the end, unlike others.

    A node that served nothing at all counts even if it happened not to be asked for this kind.
    """
    idle = _refusing_lately(facts, facts.attempts.by_node) or set()
    refusing = _refusing_lately(facts, facts.tracks[kind])
    # A role that has moved leaves as many standbys as one that has not.
    return idle if refusing is None else max(refusing | idle, standbys_of(facts, kind), key=len)


def _refusing_lately(facts: Facts, tracks: Mapping[str, Track]) -> set[str] | None:
    """Return the nodes that were asked in vain in the control's second half, or None if no node served."""
    start, end = facts.before_faults
    lately = {node: track.within((start + end) // 2, end) for node, track in tracks.items()}
    serving = {node for node, attempts in lately.items() if any(one.status == "ok" for one in attempts)}
    return {node for node, attempts in lately.items() if attempts} - serving if serving else None


def _of_serving_nodes(attempts: Iterable[Attempt]) -> list[Attempt]:
    """Leave out the operations of a kind that their node never served, as a standby doesn't."""
    attempts = list(attempts)
    served = {(attempt.node, attempt.kind) for attempt in attempts if attempt.status == "ok"}
    return [attempt for attempt in attempts if (attempt.node, attempt.kind) in served]


def _after_the_start(facts: Facts) -> list[Attempt]:
    """Return the operations before the first fault, from when the system must have started, by their ends."""
    attempts = _of_serving_nodes(facts.attempts.all.within(*facts.before_faults))
    return sorted((one for one in attempts if one.ended >= facts.recovery), key=lambda one: one.ended)


def _longest_refusal(facts: Facts) -> tuple[int, int] | None:
    """Return when the system refused all reads or all changes for longer than its `recovery`, if it did.

    Kinds that it never refused are left out. The end is `FOREVER` if it never served the others again.
    """
    refused: dict[bool, list[Attempt]] = defaultdict(list)
    spans = []
    attempts = _after_the_start(facts)
    kinds = {attempt.kind for attempt in attempts if _is_refusal(attempt)}
    for attempt in (attempt for attempt in attempts if attempt.kind in kinds):
        series = refused[use_of_key(attempt).startswith("read")]
        if _is_refusal(attempt):
            series.append(attempt)
        elif attempt.status == "ok":
            spans += [(series[0].invoked, attempt.ended)] if _outlasts_recovery(facts, series) else []
            series.clear()
    endless = [
        (series[0].invoked, FOREVER) for series in refused.values() if _outlasts_recovery(facts, series)
    ]
    return max(spans or endless, key=lambda span: span[1] - span[0], default=None)


def _outlasts_recovery(facts: Facts, refusals: Sequence[Attempt]) -> bool:
    return len(refusals) >= MIN_SUCCESSES and refusals[-1].ended - refusals[0].ended > facts.recovery


def _shards(facts: Facts) -> Shards | None:
    """Return the errors that nodes give only for keys which other nodes serve, and each key's owners."""
    end = facts.quiet[0].end if facts.had_faults else FOREVER  # the last reads ask each node for each key
    attempts = _of_serving_nodes(facts.attempts.all.within(0, end))
    owners = defaultdict[str, set[str]](set)
    for attempt in attempts:
        if attempt.status == "ok":
            owners[use_of_key(attempt)].add(attempt.last_node)
    foreign = Counter[str]()
    own = Counter[str]()
    for attempt in filter(_is_refusal, attempts):
        if attempt.ended >= facts.recovery and (nodes := owners.get(use_of_key(attempt))):
            (own if attempt.last_node in nodes else foreign)[error_of(attempt)] += 1
    errors = sorted(error for error, count in foreign.items() if own[error] <= STRAY_SHARE * count)
    if not errors:
        return None
    return Shards(errors=tuple(errors), owners={key: tuple(sorted(nodes)) for key, nodes in owners.items()})


def _limiter(facts: Facts) -> Limiter | None:
    """Return how nodes keep refusing a part of the requests for keys that they serve, if they do."""
    attempts = [attempt for attempt in _after_the_start(facts) if not _has_met_a_restart(facts, attempt)]
    served = {(attempt.last_node, use_of_key(attempt)) for attempt in attempts if attempt.status == "ok"}
    last_half = facts.before_faults.end // 2
    counts = Counter(
        error_of(attempt)
        for attempt in attempts
        if _is_refusal(attempt) and attempt.ended >= last_half and not attempt.is_adapters_mistake
        if (attempt.last_node, use_of_key(attempt)) in served
    )
    errors = tuple(sorted(error for error, count in counts.items() if count >= MIN_REFUSALS))
    if not errors:
        return None
    attempts = [one for one in attempts if one.status == "ok" or error_of(one) in errors]
    refusals = [attempt for attempt in attempts if attempt.status != "ok"]
    kinds = {refusal.kind for refusal in refusals}
    asked = Counter(attempt.kind for attempt in attempts)
    free = tuple(
        sorted(kind for kind, count in asked.items() if kind not in kinds and count >= MIN_SUCCESSES)
    )
    limited = [one for one in attempts if one.kind not in free and one.ended >= refusals[0].ended]
    nodes = {refusal.last_node for refusal in refusals}
    duration = max(1, limited[-1].ended - limited[0].ended)
    successes = max(1, len(limited) - len(refusals))
    in_a_recovery = successes * facts.recovery // (duration * len(nodes))
    pace = _allowance(limited, max(MIN_SUCCESSES, in_a_recovery))
    allowances = {
        kind: (_allowance([one for one in limited if one.kind == kind], 1),) for kind in sorted(kinds)
    }
    return Limiter(
        errors=errors,
        free_kinds=free,
        allowances={ALL_KINDS: (_allowance(limited, 1), pace), **allowances},
        interval=duration // successes,
        time_to_tell=max(
            pace.duration, min(pace.refusals * duration * len(nodes) // len(refusals), duration)
        ),
        is_on_all_nodes=nodes == {attempt.last_node for attempt in limited},
    )


def _has_met_a_restart(facts: Facts, attempt: Attempt) -> bool:
    """Return whether an operation's node was between two processes, as a recycled server often is."""
    node = facts.nodes.get(attempt.last_node)
    if node is None or not node.lives:
        return False
    life = node.lives[max(0, bisect_right(node.lives, attempt.ended, key=lambda each: each.started) - 1)]
    is_starting = life is not node.lives[0] and attempt.invoked <= (life.up or FOREVER)
    return is_starting or life.end <= attempt.ended


def _allowance(attempts: Sequence[Attempt], successes: int) -> Allowance:
    """Return what the nodes that refused some of `attempts` needed for so many successes, with a margin."""
    by_node: dict[str, Progress] = {}
    for attempt in attempts:
        progress = by_node.setdefault(attempt.last_node, Progress(attempt.ended))
        if attempt.status == "ok":
            progress.succeed(attempt.ended)
        else:
            progress.refusals += 1
    series = [[*one.marks, (attempts[-1].ended, one.refusals)] for one in by_node.values() if one.refusals]
    successes = min(successes, max(1, round(median(map(len, series))) // 2))
    spans = [
        (later[0] - first[0], later[1] - first[1])
        for marks in series
        for first, later in zip(marks, marks[min(successes, len(marks) - 1) :], strict=False)
    ]
    refusals = REFUSAL_MARGIN * max(count for _, count in spans)
    # A node's slowest times are those in which it was hardly asked, and say nothing about its limit.
    duration = TIME_MARGIN * median(time for time, _ in spans)
    if successes == 1:
        refusals = max(refusals, LUCK * sum(count for _, count in spans) / len(spans))
        duration = TIME_MARGIN * max(time for time, _ in spans)
    return Allowance(successes, round(duration), ceil(refusals) + 2 * MIN_REFUSALS)
