"""`Summary`, the verdict on many runs. Invalid outranks unknown, which outranks valid."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any, TypeVar

from msgspec import Struct
from msgspec.structs import replace

from splitbrain.checkers.result import Valid

from ...errors import HARNESS, MISSED, USAGE, exit_code_of
from ...steps import Step, Then
from ...store.run_journals import RunResult
from ...store.stored_verdict import Conclusion
from ...verdict import Cause, Verdict
from ..rules.objections import Doubt
from .doubts import doubts_about

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from .tally import Tally


class ManyRuns(Conclusion, frozen=True, kw_only=True, omit_defaults=True):
    """What the result of every command that makes many runs has."""

    valid: Valid
    reason: str
    runs: int
    valid_runs: int
    invalid_runs: int
    doubts: tuple[str, ...]
    causes: tuple[str, ...]
    interrupted: bool
    has_missed_a_bound: bool = False


AS_ABOVE = Step("follow the step below the verdict of that run", Then.NOTHING)
Stated = TypeVar("Stated", bound=ManyRuns)


class Summary(Struct, frozen=True, kw_only=True):
    """The verdict on many runs, with one sentence as its `reason`.

    `doubts` are the reasons for UNKNOWN. They are kept even if a violation makes the verdict INVALID.
    """

    valid: Valid
    reason: str
    runs: int
    doubts: tuple[Doubt, ...] = ()
    interrupted: bool = False
    valid_runs: int = 0
    invalid_runs: int = 0
    has_harness_error: bool = False
    has_usage_error: bool = False
    """Whether some test could not be run at all as the user has set it up."""
    has_missed_a_bound: bool = False

    @property
    def exit_code(self) -> int:
        """The exit code of a command that ends with this verdict."""
        if self.valid == "unknown" and (self.has_harness_error or self.has_usage_error):
            return HARNESS if self.has_harness_error else USAGE
        return exit_code_of(self.valid, has_missed_a_bound=self.has_missed_a_bound)

    def stated(self, kind: type[Stated], remark: str = "", /, **fields: Any) -> Stated:
        """Return a command's result, with this verdict and some `fields`. `remark` follows the reason."""
        causes = {doubt.cause.value for doubt in self.doubts} if self.valid == "unknown" else ()
        return kind(
            valid=self.valid,
            reason=f"{self.reason} {remark}".rstrip(),
            runs=self.runs,
            valid_runs=self.valid_runs,
            invalid_runs=self.invalid_runs,
            doubts=tuple(doubt.sentence for doubt in self.doubts),
            causes=tuple(sorted(causes)),
            steps=tuple(doubt.step for doubt in self.doubts[:1]) if self.valid == "unknown" else (),
            interrupted=self.interrupted,
            has_missed_a_bound=self.has_missed_a_bound,
            **fields,
        )


def conclude_runs(
    tally: Tally,
    *,
    passed: str = "",
    violated: str = "",
    bugs: Sequence[str] = (),
    doubts: Iterable[Doubt] = (),
    leading: Iterable[Doubt] = (),
    unit: str = "run",
) -> Summary:
    """Return the verdict on some runs.

    Args:
        tally: the counts and results of the runs.
        passed: the reason for a pass.
        violated: the reason if a run had a violation.
        bugs: the seeded bugs that the runs should have shown.
        doubts: reasons for UNKNOWN that only this command has.
        leading: further such reasons, which come first because they explain the others.
        unit: what the command calls a run, such as "trial".
    """
    all_doubts = (*leading, *doubts_about(tally, bugs, unit), *doubts)
    summary = summary_of(
        tally.runs,
        passed + about_cleared_outages(tally),
        violated if tally.findings else unrepeated_crash(tally),
        all_doubts,
        is_violated=bool(tally.findings or tally.crashes),
        interrupted=tally.interrupted,
    )
    return replace(summary, valid_runs=tally.valid_runs, invalid_runs=len(tally.findings))


def conclude_series(verdicts: Sequence[Verdict]) -> Summary:
    """Return the overall verdict for a series of runs that all have to pass, as with `run --runs`."""
    counts = Counter(verdict.valid for verdict in verdicts)
    runs = len(verdicts)
    doubts = [
        Doubt(Cause.NOT_DECIDED, f"Run {number} of {runs} was UNKNOWN: {verdict.reason}", AS_ABOVE)
        for number, verdict in enumerate(verdicts, 1)
        if verdict.valid == "unknown"
    ]
    doubts += (
        Doubt(
            Cause.NOT_DECIDED,
            f"Run {number} of {runs} would be UNKNOWN without its violation: {doubt}",
            AS_ABOVE,
        )
        for number, verdict in enumerate(verdicts, 1)
        if verdict.valid is False and (doubt := doubt_beside_violations(verdict))
    )
    missed = sum(verdict.exit_code == MISSED for verdict in verdicts)
    summary = summary_of(
        runs,
        f"No violation in {runs} runs{f', but {missed} missed a bound' if missed else ''}.",
        f"{counts[False]} of {runs} runs had a violation.",
        doubts,
        is_violated=bool(counts[False]),
        interrupted=any(Cause.INTERRUPTED in verdict.causes for verdict in verdicts),
    )
    return replace(
        summary, valid_runs=counts[True], invalid_runs=counts[False], has_missed_a_bound=bool(missed)
    )


def doubt_beside_violations(verdict: Verdict) -> str:
    """Return why a failed run would not pass if its violations were all known findings, or ""."""
    return RunResult(system="", started="").with_verdict(verdict.stored).doubt


def about_known(runs: int, *, are_further: bool = False) -> str:
    """Return a sentence on how many runs failed only for findings that are marked as known, if any did."""
    noun = f"{'further ' * are_further}failed run{'s' * (runs > 1)}"
    return f"Known findings cover {runs:,} {noun}." if runs else ""


def about_cleared_outages(tally: Tally) -> str:
    """Return sentences for a passing verdict on the runs that had an outage, but passed when repeated.

    Each sentence has a leading space.
    """
    told = ""
    cleared = [suspicion for suspicion in tally.suspicions.values() if suspicion.state == "cleared"]
    if harsh := [suspicion.run for suspicion in cleared if suspicion.was_calmed]:
        told += (
            f" A harsh case failed: the run with seed {harsh[0].seed} had an outage under the settings and "
            "the load that the search drew, and passed only with the usual settings and a calm load."
        )
        told += f" So did {len(harsh) - 1:,} more." if harsh[1:] else ""
    lightened = (suspicion for suspicion in cleared if suspicion.had_less_load and not suspicion.was_calmed)
    if heavy := next(lightened, None):
        told += (
            f" A heavy load failed: the run with seed {heavy.run.seed} had an outage at {heavy.run.rate:g} "
            f"operations a second, and passed only at {heavy.follow_ups[-1].rate:g}."
        )
    if others := [run for run in tally.unexplained_outages if not heavy or run.seed != heavy.run.seed]:
        told += f" The run with seed {others[0].seed} had an outage that nothing explains."
    if known := sum(map(tally.is_known_outage, tally.suspicions.values())):
        told += f" A known finding covers the outage of {known:,} run{'s' * (known > 1)}."
    return told


def with_longest_outage(runs: Iterable[RunResult | None]) -> RunResult | None:
    """Return the passing run with the longest outage, or None. A tie goes to the lowest seed."""
    with_outage = (run for run in runs if run and run.excused_outage)
    return max(with_outage, key=lambda run: (run.excused_outage, -run.seed), default=None)


def about_longest_outage(runs: Iterable[RunResult | None]) -> str:
    """Return the longest outage of the runs that passed, with why it does not count, or ""."""
    run = with_longest_outage(runs)
    if run is None or run.excused_outage is None:
        return ""
    _, sentence = run.excused_outage
    where = f" on {run.backend}" if run.backend else ""
    return f"{sentence} ({run.system}{where}, seed {run.seed})"


def unrepeated_crash(tally: Tally) -> str:
    """Return a sentence on the first crash that did not recur when its run was repeated, or "".

    No run is stored for such a crash.
    """
    if not tally.crashes:
        return ""
    seed = min(tally.crashes)
    return f"A node crashed with seed {seed}, though not when that run was repeated: {tally.crashes[seed]}"


def summary_of(
    runs: int, passed: str, violated: str, doubts: Sequence[Doubt], *, is_violated: bool, interrupted: bool
) -> Summary:
    """Build an overall verdict: INVALID if `is_violated`, UNKNOWN if there are `doubts`, and otherwise VALID.

    Its reason is `violated`, the sentence of the first doubt, or `passed`, respectively.
    """
    valid: Valid = False if is_violated else "unknown" if doubts else True
    reason = violated if is_violated else doubts[0].sentence if doubts else passed
    return Summary(valid=valid, reason=reason, runs=runs, doubts=tuple(doubts), interrupted=interrupted)
