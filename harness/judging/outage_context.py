"""What a search has to know in order to repeat a run in which the system did not serve.

A short run can often only suspect an outage: a check is undecided, or a sanity check on service has failed.
The verdict then records under which faults that was, and whether the machine was busy or the nodes refused at
once. From that the search decides whether and how to repeat the run with enough time for a proof.

    busy            how the machine was too busy, if it was
    outage.during   lists of ids of faults that were on together while the system did not serve
    outage.prompt   true if most failures were refusals that came at once, and so were no timeouts

The check `recovery` is about nodes that don't serve, and `readable` about keys.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, Any

from .. import sanity_checks
from ..verdict import Cause
from .rules.availability import DURING
from .rules.counted_attempts import back_at, counted_in
from .rules.facts import Facts, Span
from .rules.missed_claims import missed_claims
from .rules.of_checkers import RESTING_ON_SILENCE
from .rules.rates import spans_with_a_rise
from .rules.timeline import spans_to_serve

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult

    from .rules.attempts import Attempt
    from .rules.judgement import Judgement

CHECKS_OF_SERVICE = ("recovery", "readable")
SANITY_CHECKS_OF_SERVICE = ("served-during-faults", "served-after-faults", "served-while-healthy")


def outage_context(judgement: Judgement, *, interrupted: bool) -> dict[str, Any]:
    """Return the entries of a verdict's `context` that help a search to repeat a run with an unproved outage.

    `outage` says under which faults the outage happened, and `busy` how the test machine was overloaded. Each
    is left out if it doesn't apply.
    """
    facts = judgement.facts
    ending = facts.ending
    context: dict[str, Any] = {}
    slowing = (trouble.what for trouble in ending.all_troubles(facts.now) if trouble.kind != "shortage")
    if busy := next(slowing, ending.busy):
        context["busy"] = busy
    if has_outage(judgement, interrupted=interrupted):
        context["outage"] = {"during": faults_with_an_outage(judgement)}
        if _were_refused_at_once(facts):
            context["outage"]["prompt"] = True
    return context


def faults_with_an_outage(judgement: Judgement) -> list[list[str]]:
    """Return the ids of each set of faults under which the system served less than it claims."""
    during = [list(span.faults) for span in spans_with_a_rise(judgement.facts) if span.faults]
    if any(sanity_check.gate == DURING and not sanity_check.held for sanity_check in judgement.gates):
        for missed in missed_claims(judgement.facts):
            if missed.during and list(missed.during) not in during:
                during.append(list(missed.during))
    return during


def first_trouble(facts: Facts) -> int | None:
    """Return when the system first served less than it claims or failed more than usual, or else None.

    That is the first failed request of an outage that was too long, or the change of faults after which the
    rate of failures rose.
    """
    outage_starts = (missed.outage.failures[0].invoked for missed in missed_claims(facts))
    return min(chain(outage_starts, (span.changed for span in spans_with_a_rise(facts))), default=None)


def _were_refused_at_once(facts: Facts) -> bool:
    """Return whether most of a run's failed operations were refused at once, and did not time out.

    A busy machine can't explain such refusals. Only times in which the system had to serve are considered.
    Failures at a node that has not served since its restart don't count: it may still be reading its files.
    """
    must_serve_in = [(Span(span.start, span.end), span.nodes) for span in spans_to_serve(facts)]
    failures = [
        attempt
        for span, nodes in [(facts.before_faults, facts.nodes.keys()), *must_serve_in]
        for attempt in counted_in(facts, span, nodes)
        if not attempt.served
    ]
    if facts.ending.final is not None:
        final = facts.attempts.all.invoked_during(facts.ending.final, facts.now)
        failures += [attempt for attempt in final if not attempt.served and _is_back(facts, attempt)]
    return 2 * sum(attempt.is_prompt for attempt in failures) > len(failures)


def _is_back(facts: Facts, attempt: Attempt) -> bool:
    """Return whether an operation went to a node that had served again since the last fault hit it."""
    return back_at(facts, attempt.node, Span(attempt.invoked, attempt.ended)) < attempt.invoked


def has_outage(judgement: Judgement, *, interrupted: bool) -> bool:
    """Return whether a run has an outage that is no violation, because it was too short or has an excuse."""
    undecided = [check for check in judgement.checks if check.valid == "unknown"]
    failed = [
        sanity_check.gate
        for sanity_check in judgement.gates
        if not sanity_check.held and sanity_checks.is_about_service(sanity_check.gate)
    ]
    if interrupted:  # then the final operations are missing for no fault of the system
        undecided = [check for check in undecided if check.checker in (*CHECKS_OF_SERVICE, "crash")]
        failed = [sanity_check for sanity_check in failed if sanity_check in SANITY_CHECKS_OF_SERVICE]
    return bool(failed) or any(map(is_about_service, undecided))


def is_about_service(check: CheckResult) -> bool:
    """Return whether a check is undecided because something did not serve."""
    if check.valid != "unknown":
        return False
    blames_an_outage = check.cause in (Cause.DID_NOT_SERVE, Cause.BUSY_MACHINE)
    # These properties fail when a job or a health check is late. They have a cause if that was excused.
    is_excused_silence = check.checker in RESTING_ON_SILENCE and bool(check.cause)
    return check.checker in CHECKS_OF_SERVICE or blames_an_outage or is_excused_silence
