"""Applies all rules to the facts of a run, and collects their checks, sanity checks and remarks.

The rules return all that they object to, `excuses.apply_excuses` turns some of that into doubts, and only
then is the rest narrowed down, so that one bug gives one finding. Exits come first, since a crash explains
why nodes are silent. Then come whole nodes, single keys, rates of failure and short stalls. The objections of
a rule become one `CheckResult`: false if there is a violation among them, and unknown if there are only
doubts.

A sanity check is a condition without which a pass would mean nothing. A running system is one that somebody
else has started, so that only its clients see what happens. It has some rules of its own
(`parts.running_rules`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import chain
from typing import TYPE_CHECKING

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.checkers.result import CheckResult, Violation

from ... import parts, steps
from ...verdict import Aside, Cause, SanityCheck
from ..second_runs import ONLY_SLOW, RECOVERY
from .adapter_errors import judge_unread_replies
from .availability import remarks_on_slower_recoveries
from .cut_off import judge_cut_off
from .default_claims import remarks_on_default_claims
from .each_node import judge_each_node, remarks_on_usual_refusals
from .excuses import apply_excuses, may_refuse_by_design
from .exits import judge_exits
from .gaps import remarks_on_gaps
from .hits import remarks_on_what_was_not_tested
from .keys import final_reads_answered, judge_keys
from .missed_claims import judge_stalls
from .objections import Doubt, Excuse, Finding, Objection
from .of_checkers import findings_of_checker
from .rates import judge_rates, remarks_on_allowed_failures
from .sanity_checks import remarks_on_faults, sanity_checks
from .service import judge_service
from .staying_up import judge_staying_up, stay_up_time
from .unanswered import judge_unanswered
from .workers import judge_workers

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

    from .facts import Facts

CRASH_CHECK = "crash"
EXPLAINING_SILENCE = (CRASH_CHECK, LIVENESS)
"""The checks whose failure explains an outage. The outage is then not reported as a second finding."""
VIOLATIONS_SHOWN = 10


@dataclass(frozen=True)
class Judgement:
    """The checks, sanity checks and remarks of a run, from which `verdict.conclude` makes its verdict."""

    checks: list[CheckResult]
    gates: list[SanityCheck]
    remarks: list[str]
    facts: Facts
    """The facts as they were judged. For a running system they include the effects that its clients saw."""


def judge_facts(
    facts: Facts,
    checked: Sequence[CheckResult] = (),
    notes: Mapping[str, Sequence[NodeNote]] | None = None,
    *,
    excuses: Mapping[str, Excuse | None] | None = None,
    interrupted: bool = False,
) -> Judgement:
    """Judge a run's crashes, outages and sanity checks, and combine the results with those of the checkers.

    `checked` has the checkers' results for the run's history and for the nodes' `notes`. `excuses` are by
    checker, and are those that the facts alone don't show.
    """
    facts = parts.running_rules.with_what_clients_saw(facts) if facts.is_running_system else facts
    checks = [_result_of_checker(facts, check, (excuses or {}).get(check.checker)) for check in checked]
    exits = judge_exits(facts)
    checks = _with_crashes(facts, checks, exits.objections, interrupted=interrupted)

    all_sanity_checks = sanity_checks(facts, notes or {})
    if interrupted:
        checks += _check_interrupted_run(facts, checks)
    else:
        cut = facts.ending.cut
        all_sanity_checks.append(
            SanityCheck("final-phase-completed", held=not cut, observed=cut or "to its end")
        )
        checks += _check_recovery(facts, checks)
    all_sanity_checks += final_reads_answered(facts)
    all_sanity_checks = [
        sanity_check
        for sanity_check in all_sanity_checks
        if sanity_check.gate not in facts.system.skipped_gates
    ]

    if all(check.valid is not False for check in checks) and (unread := judge_unread_replies(facts)):
        checks.append(_result_of("replies", "operations", unread))

    remarks = [*exits.remarks, *_collect_remarks(facts, checks, all_sanity_checks, interrupted=interrupted)]
    return Judgement(checks, all_sanity_checks, remarks, facts)


def _collect_remarks(
    facts: Facts, checks: list[CheckResult], all_sanity_checks: list[SanityCheck], *, interrupted: bool
) -> list[str]:
    """Return the remarks on a run's faults, availability and coverage, which are shown below its verdict.

    Remarks on what was not tested are left out if the run has a violation.
    """
    remarks = remarks_on_faults(all_sanity_checks)
    if facts.is_running_system:
        remarks += parts.running_rules.remarks_on_limits(facts, checks, all_sanity_checks)
    if not any(check.valid is False for check in checks):
        remarks += remarks_on_default_claims(facts, checks, all_sanity_checks)
        remarks += remarks_on_slower_recoveries(facts, all_sanity_checks)
        remarks += [
            *remarks_on_what_was_not_tested(facts),
            *_remarks_on_the_machine(facts, all_sanity_checks),
        ]
    passes = all(check.valid is True for check in checks) and all(
        sanity_check.held for sanity_check in all_sanity_checks
    )
    if passes and not interrupted:  # in an interrupted run, failures may just not have been judged yet
        remarks += remarks_on_allowed_failures(facts)
        remarks += remarks_on_usual_refusals(facts)
        remarks += remarks_on_gaps(all_sanity_checks, facts.faults)
    return remarks


def _with_crashes(
    facts: Facts, checks: Sequence[CheckResult], exits: Sequence[Finding], *, interrupted: bool
) -> list[CheckResult]:
    """Return `checks` with one more result, which says whether any node crashed.

    The result for liveness is moved behind it, since a crash explains why a system stopped serving.
    """
    objections = apply_excuses(facts, exits)
    if not interrupted and not _violations(objections):
        objections += apply_excuses(facts, judge_staying_up(facts, stay_up_time(facts)))
    may_miss_exits = facts.is_running_system or any(node.has_hidden_children for node in facts.nodes.values())
    if may_miss_exits and not objections:  # don't claim that no node exited if we could not have seen it
        return list(checks)
    return [
        *(check for check in checks if check.checker != LIVENESS),
        _result_of(CRASH_CHECK, "exit status", objections, "No node exited unexpectedly."),
        *(check for check in checks if check.checker == LIVENESS),
    ]


def _remarks_on_the_machine(facts: Facts, all_sanity_checks: Sequence[SanityCheck]) -> list[str]:
    if not facts.ending.busy or all(sanity_check.held for sanity_check in all_sanity_checks):
        return []
    return [Aside(f"This may be due to the machine, and not to the system: {facts.ending.busy}.")]


def _check_recovery(facts: Facts, checked: Sequence[CheckResult]) -> list[CheckResult]:
    """Judge whether nodes, workers and keys work again after the faults. Leave out what had no objection.

    An outage doesn't count if clients that waited for longer were served. But that repeat must pass.
    """
    chosen: dict[str, Sequence[Objection]] = {}
    if not any(check.checker in EXPLAINING_SILENCE and check.valid is False for check in checked):
        # Excuses come before the choice. Otherwise an outage that has one would hide a later violation.
        rules = _ask_rules(facts, checked).items()
        chosen = _choose({rule: apply_excuses(facts, found) for rule, found in rules})
    second_run = facts.second_run
    by_design = may_refuse_by_design(facts)
    standing = {
        name: [] if second_run.withdraws(name) else apply_excuses(facts, objections, by_design)
        for name, objections in chosen.items()
        if objections
    }
    if second_run.doubt and not _violations(standing.get(RECOVERY, ())):
        standing[RECOVERY] = [Doubt(Cause.DID_NOT_SERVE, second_run.doubt, steps.SETTLE)]
    return [_result_of(name, "operations", objections, ONLY_SLOW) for name, objections in standing.items()]


def _ask_rules(facts: Facts, checked: Sequence[CheckResult]) -> dict[str, Iterable[Finding]]:
    """Return all that the rules of service object to, by what they look at."""
    endpoints = parts.running_rules.judge_endpoints(facts) if facts.is_running_system else ()
    # The property `workers-recover` asks the same as `judge_workers`, so only one of the two is applied.
    workers = judge_workers(facts) if all(check.checker != "workers-recover" for check in checked) else ()
    return {
        "nodes": chain(judge_service(facts), endpoints, workers, judge_unanswered(facts)),
        "keys": judge_keys(facts),
        "rates": judge_rates(facts),
        "rest": chain(judge_stalls(facts), judge_each_node(facts)),
    }


def _choose(by_rule: Mapping[str, Sequence[Objection]]) -> dict[str, Sequence[Objection]]:
    """Return the objections to report, by the name of their check.

    A node that serves nothing also refuses its keys, and either raises the rates. So the first says the most.
    """
    if outages := _violations(by_rule["nodes"]):
        return {RECOVERY: outages[:1]}
    nodes = by_rule["nodes"][:1]
    if _violations(by_rule["keys"]):
        return {RECOVERY: nodes, "readable": by_rule["keys"]}
    return {RECOVERY: [*nodes, *by_rule["rates"]] or by_rule["rest"], "readable": by_rule["keys"]}


def _violations(objections: Iterable[Objection]) -> list[Violation]:
    return [objection for objection in objections if isinstance(objection, Violation)]


def _check_interrupted_run(facts: Facts, checked: Sequence[CheckResult]) -> list[CheckResult]:
    """Return an undecided check if an interrupted run had an outage, and no violation that explains it."""
    doubts = [] if any(check.valid is False for check in checked) else list(judge_cut_off(facts))
    return [_result_of(RECOVERY, "operations", doubts)] if doubts else []


def _result_of(name: str, method: str, objections: Iterable[Objection], otherwise: str = "") -> CheckResult:
    objections = list(objections)
    if violations := _violations(objections):
        return CheckResult(name, False, method, violations[0].summary, violations[:VIOLATIONS_SHOWN])
    doubts = [objection for objection in objections if isinstance(objection, Doubt)]
    if not doubts:
        return CheckResult(name, True, method, otherwise)
    # Report a node that never came up first, and an open doubt (one that more time could settle) last: that
    # is often left over only because the run ended early for another doubt.
    doubt = min(doubts, key=lambda doubt: (doubt.cause is not Cause.NEVER_CAME_UP, doubt.is_open))
    return doubt.as_result(name, method)


def _result_of_checker(facts: Facts, check: CheckResult, excuse: Excuse | None) -> CheckResult:
    """Return the result of a checker whose violations have been judged like those of any rule."""
    if not check.violations:
        return check
    if facts.is_running_system:
        excuse = excuse or parts.running_rules.excuse_of_a_lagging_replica(facts, check.violations)
    objections = apply_excuses(facts, findings_of_checker(facts, check), excuse)
    if not (violations := _violations(objections)):
        undecided = _result_of(check.checker, check.method, objections)
        return replace(undecided, operations=check.operations, seconds=check.seconds)
    reason = check.reason
    for found, judged in zip(check.violations, violations, strict=True):
        reason = reason.replace(found.summary, judged.summary)
    return replace(check, reason=reason, violations=violations)
