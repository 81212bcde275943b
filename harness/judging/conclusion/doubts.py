"""The reasons why runs without a violation prove nothing.

They prove nothing if they don't repeat, were cut short, were mostly undecided, or missed a seeded bug. Nor do
they if a reply was malformed, while an outage is neither proved nor cleared (`suspicions.py`), if the check
of a run ran out of time, or if a mistake in a property kept one from being checked.

A store that refuses every read breaks no property, yet must not pass. One simulated run is too short and too
rough to show that, so all runs together get the sanity check `operations-completed` of a real one.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ... import steps
from ...causes import USUAL_STEPS, depth_of
from ...steps import Step, Then
from ...store.findings.outages import outage_id_of
from ...store.run_journals import MANY_RECURRENCES
from ...verdict import Cause
from ..rules.attempts import missing_beyond_chance
from ..rules.objections import Doubt
from .suspicions import OUTAGE_CAUSES, has_outage
from .tally import Undecided, by_reason

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...store.run_journals import RunResult
    from .tally import Tally

NONE_IN_TIME = "No run finished in time: raise --time-limit."
SEEDS_NAMED = 5
LEAST_VALID_SHARE = 0.1
"""If known findings fail runs, at least this share of the runs, or else `FEW_RUNS` of them, must pass.

When a known bug fails more runs than that, only the mildest ones are left to show a new bug.
"""
MAX_CALMED_SHARE = 0.1
"""The allowed share of runs whose outage went away only in a repeat with the usual settings.

A few harsh cases overload any system. If there are more, one of the settings is suspect.
"""
RUNS_FOR_RARE_OUTAGE, RUNS_FOR_EACH_OUTAGE = 1_000, 5_000
"""So many runs must pass to show that one unexplained outage is rare, and so many for each of several."""
OF_THE_TEST = frozenset({Cause.HARNESS_ERROR, Cause.INTERRUPTED, Cause.BEYOND_FAULT_MODEL})
"""The causes of UNKNOWN that are no doubt about the system. One run may have them, but not run after run."""
FEW_RUNS = 100
"""Fewer runs than this count as a small sample.

All tries of an operation may then be in one run, whose faults let nothing succeed.
"""
BE_DETERMINISTIC = Step("make the nodes deterministic, and run it again")


def _step_for(causes: Sequence[str]) -> Step:
    """Return the step for runs that were unknown for some `causes`. A search draws its load by itself."""
    step = USUAL_STEPS[min(map(Cause, causes), key=depth_of, default=Cause.NOT_CHECKED)]
    return steps.MORE_TIME if step.then in (Then.MORE_LOAD, Then.SEARCH) else step


def doubts_about(tally: Tally, bugs: Sequence[str] = (), unit: str = "run") -> Iterator[Doubt]:
    """Yield the reasons why a set of runs can't pass even without a violation, the most basic one first.

    `bugs` are the seeded bugs that the runs should have shown, and `unit` is what the command calls a run.
    """
    counted = f"{tally.runs} {unit}{'' if tally.runs == 1 else 's'}"
    yield from _unrepeatable(tally, counted)
    yield from _malformed_replies(tally, counted)
    yield from _doubts_about_service(tally, counted)
    if tally.interrupted or not tally.runs:
        yield Doubt(Cause.INTERRUPTED, f"The search ended early, after {counted}.", steps.TO_ITS_END)
    yield from _outages(tally, counted)
    calmed = [suspicion.run for suspicion in tally.suspicions.values() if suspicion.was_calmed]
    if len(calmed) > max(1, MAX_CALMED_SHARE * tally.valid_runs):
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"{len(calmed):,} of {counted} kept having an outage with the settings that the search drew, so "
            f"one of the system's `variations` may stop it. With seed {calmed[0].seed}: {calmed[0].reason}",
            Step("find the setting that stops it in the report of that run, and correct it"),
        )
    undecided = {seed: why for seed, why in tally.undecided.items() if OUTAGE_CAUSES.isdisjoint(why.causes)}
    if undecided and 2 * len(undecided) > tally.runs - len(tally.findings):
        commonest = undecided[by_reason(undecided)[0][0]]
        yield Doubt(
            Cause.NOT_DECIDED,
            f"{len(undecided):,} of {counted} were inconclusive: {commonest.reason}",
            _step_for(commonest.causes),
        )
    if bugs and not tally.findings:
        yield Doubt(
            Cause.TESTED_TOO_LITTLE,
            f"The seeded bug {' and '.join(bugs)} was not found in {counted}.",
            Step("search for longer", Then.LONGER),
        )
    beside_violations = (Undecided.of(run) for run in tally.findings if run.causes and not has_outage(run))
    doubtful = [*undecided.values(), *beside_violations]
    recurrences = Counter(cause for why in doubtful for cause in why.suspicious)
    for cause, times in recurrences.most_common():
        if times > 1 or cause not in OF_THE_TEST:
            example = next(why.reason for why in doubtful if cause in why.suspicious)
            were = "was inconclusive for a" if times == 1 else "were inconclusive for one"
            sentence = f"{times:,} of {counted} {were} reason, which may hide a bug"
            yield Doubt(Cause.NOT_DECIDED, f"{sentence}: {example}", _step_for([cause]))
            break


def doubts_about_known_runs(known_runs: int, valid: int) -> Iterator[Doubt]:
    """Yield a reason for UNKNOWN if known findings failed so many runs that a new bug could go unseen.

    `known_runs` is the number of runs that failed for known findings, and `valid` the number that passed.
    """
    if valid < min(FEW_RUNS, LEAST_VALID_SHARE * (known_runs + valid)):
        yield Doubt(
            Cause.TESTED_TOO_LITTLE,
            f"Known findings failed {known_runs:,} of the runs, and {f'only {valid:,}' if valid else 'none'} "
            "passed, so a new bug could have gone unseen.",
            Step("fix them, or leave out the faults that they need"),
        )


def doubts_about_recurring(outages: Sequence[RunResult], counted: str, valid_runs: int) -> Iterator[Doubt]:
    """Yield a reason for UNKNOWN if runs had an unexplained outage that their follow-ups did not have.

    Elections are random, so a correct system is late now and then. That is believed only if there is evidence
    that it is very rare: from the `valid_runs` beside it, or from many repeats of its case.

    `counted` is the total number of runs in words, such as "200 runs", for the message.
    """
    if not outages:
        return
    first = max(outages, key=lambda run: run.recurrences or 0)
    if valid_runs >= RUNS_FOR_RARE_OUTAGE:
        is_rare = (first.recurrences or 0) < MANY_RECURRENCES
    else:
        is_rare = first.recurrences is not None and first.recurrences <= 1
    if is_rare and len(outages) <= max(1, valid_runs // RUNS_FOR_EACH_OUTAGE):
        return
    again = (
        "It came again when the case was repeated with other seeds"
        if first.recurrences
        else "A repeat passed"
    )
    yield Doubt(
        Cause.DID_NOT_SERVE,
        f"{len(outages):,} of {counted} had an outage that nothing explains. {again}, so it may be a bug "
        f"that shows only now and then. With seed "
        f"{first.seed}: {first.doubt or first.reason}{_as_findings(outages)}",
        Step("search for longer to prove it; only if such a delay is normal, raise `recovery`", Then.LONGER),
    )


def _outages(tally: Tally, counted: str) -> Iterator[Doubt]:
    if suspicions := [
        suspicion for suspicion in tally.open_suspicions if not tally.is_known_outage(suspicion)
    ]:
        run = suspicions[0].latest
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"{len(suspicions):,} of {counted} had an outage that was neither proved nor cleared. With seed "
            f"{run.seed}: {run.doubt or run.reason}{_as_findings(tally.markable_outages)}",
            steps.SETTLE,
        )
    outages = tally.unexplained_outages
    # A search lowers the load only if that had swamped the system. The verdict then names that load.
    if not (len(outages) == 1 and tally.suspicions[outages[0].seed].had_less_load):
        yield from doubts_about_recurring(outages, counted, tally.valid_runs)
    if known_runs := sum(map(tally.is_known_outage, tally.suspicions.values())):
        yield from doubts_about_known_runs(known_runs, tally.valid_runs)


def _as_findings(outages: Sequence[RunResult]) -> str:
    """Return a sentence that tells under which finding IDs `splitbrain findings` lists these outages.

    It has a leading space. The result is "" unless one of their runs is stored, since only a stored run makes
    a finding.
    """
    names = sorted({outage_id_of(run) for run in outages if run.where})
    if not names:
        return ""
    return f" `splitbrain findings` lists such outages as {' and '.join(names)}."


def _unrepeatable(tally: Tally, counted: str) -> Iterator[Doubt]:
    if tally.divergence:
        consequence = "they prove nothing" if tally.runs else "nothing was searched"
        yield Doubt(
            Cause.SET_UP, f"Runs can't be repeated, so {consequence}. {tally.divergence}", BE_DETERMINISTIC
        )
    if tally.stuck:
        why = f"{tally.stuck[:1].upper()}{tally.stuck[1:]}"
        step = steps.MORE_TIME if NONE_IN_TIME in why else steps.CORRECT_IT
        yield Doubt(Cause.INTERRUPTED, f"The search stopped after {counted}. {why}", step)
    if tally.unrepeated:
        seeds = sorted(tally.unrepeated)[:SEEDS_NAMED]
        yield Doubt(
            Cause.SET_UP,
            f"Runs are not deterministic: the violation of seed {', '.join(map(str, seeds))} did not recur "
            f"when repeated. It was: {tally.unrepeated[seeds[0]]}",
            BE_DETERMINISTIC,
        )


def _malformed_replies(tally: Tally, counted: str) -> Iterator[Doubt]:
    """Yield a reason for UNKNOWN if any run had a malformed reply. Even one such run shows a defect."""
    if seeds := [seed for seed, why in tally.undecided.items() if Cause.MALFORMED_REPLY in why.causes]:
        yield Doubt(
            Cause.MALFORMED_REPLY,
            f"{len(seeds):,} of {counted} had malformed replies. With seed {min(seeds)}: "
            f"{tally.undecided[min(seeds)].reason}",
            USUAL_STEPS[Cause.MALFORMED_REPLY],
        )


def _doubts_about_service(tally: Tally, counted: str) -> Iterator[Doubt]:
    if tally.outcomes and not tally.outcomes["ok"]:
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"In {counted} no operation succeeded, so nothing was tested: {tally.outcomes['fail']} failed, "
            f"{tally.outcomes['info']} had an unknown outcome.",
            Step("let the nodes answer, and run it again"),
        )
    elif never := sorted(missing_beyond_chance(tally.tried, tally.succeeded)):
        step = Step("let the system support that operation, or choose a workload without it")
        if tally.runs < FEW_RUNS:
            step = Step("that may be bad luck, so search for longer", Then.LONGER)
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"No {' or '.join(never)} succeeded in {sum(tally.tried[f] for f in never):,} tries, so a bug "
            f"could have gone unseen.",
            step,
        )
