"""A search on real processes, and a shrunk fault plan, as text.

`render_search` gives the verdict of a search. It shows the first *finding* (a set of failures that look
alike) with its evidence, or else what the passing runs have covered. `render_shrunk` tells what *shrinking*
has shown, which repeats a failed run with fewer and shorter faults.

A *suspicion* is an outage that one run could not prove. A *follow-up* repeats that run with more time, and
has *cleared* the suspicion if it passes. One that is still open comes with a command that would `settle` it.

A text is built from sections, which are lists of lines; `joined` puts a blank line between them.
"""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.checkers.values import listed

from ..faults.plan import MOVED, SERVED
from ..judging.remarks.disk_faults import describe_point
from ..judging.remarks.node_events import not_covered
from ..search.real.shrink_run import ShrinkStep, size_of
from ..shrink.files import CONTROL_RUNS
from ..spec.members import as_typed
from ..store.recognise import is_run
from ..support.server_settings import DISK, SPARE
from ..support.typed_json import to_json
from .documents import Json, typed
from .documents.searches import (
    FaultOfPlan,
    PlannedFaults,
    PlanSize,
    RealCoverage,
    RealFinding,
    RealSearch,
    Shrunk,
    Suspicion,
    UndecidedGroup,
)
from .explore import with_found
from .tested import not_tested_in_words
from .text import GAP, plural, printable, shorten, terminal_width, wrap
from .verdict import command_line, headline, joined

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .documents.verdict import StoredVerdict

MAX_FAULTS_LISTED = MAX_SEEDS_LISTED = MAX_PAIRS_LISTED = 5
MAX_SUMMARY_CHARS = 300
SHRINKING = (
    "Shrinking the failure: the test is repeated with fewer and shorter faults, to see which it needs."
)


def progress_line(*, seconds: float, runs: int, running: int, findings: int, seen: int) -> str:
    """Return the state of a search as one line."""
    return (
        f"{seconds:5.0f} s  {plural(runs, 'run')} done, {running} in progress  "
        f"{plural(seen, 'distinct behaviour')} seen  {plural(findings, 'finding')}"
    )


def render_search(
    verdict: RealSearch | Json, first: StoredVerdict | Json | None = None, *, is_foreign: bool = True
) -> str:
    """Return the verdict of a search, with the witness in `first`, the verdict of its first finding's run.

    `is_foreign` says that the nodes are not written for our runtime, so that a failure is shrunk on real
    processes. For any other system, the suggested command searches for the failure in simulation.
    """
    verdict = typed(RealSearch, verdict)
    width = terminal_width()
    head = headline(verdict, width)
    undecided, reports = _describe_undecided(verdict.undecided.reasons, width)
    for sentence in (*_describe_cleared_outages(verdict.suspicions), *verdict.remarks):
        undecided += wrap(sentence, width, GAP) if sentence not in verdict.reason else ()
    to_settle = [suspicion.settle for suspicion in verdict.suspicions if suspicion.settle]
    reports += [f"settle: {command}" for command in to_settle[:MAX_SEEDS_LISTED]]
    outages = [outage.run for outage in verdict.suspicions if outage.state == "cleared"]
    reports += [f"outage: {run}" for run in outages[:MAX_SEEDS_LISTED] if run]
    if not verdict.violations:
        sentences = _describe_coverage(verdict)
        if cut_off := verdict.cut_off:
            sentences.append(
                f"Not counted: {plural(cut_off, 'run')} that had not finished when the time was up."
            )
        if verdict.valid_run:
            reports = [*reports, command_line("valid", "report", verdict.valid_run)]
        if verdict.next_seed and not to_settle:
            reports.append(f"next:   add --seed {verdict.next_seed} to search on with other plans")
        limits = [line for sentence in sentences for line in wrap(sentence, width, GAP)]
        return joined([[*head, *limits, *undecided], reports])
    found, *others = verdict.violations
    also = []
    for finding in others:
        label = "Known:" if finding.known else "Also found:"
        also += wrap(f"{label} {_named(finding)}: {_brief(finding.summary)}", width, rest=GAP)
        also.append(command_line("report", "report", finding.run))
    return with_found(
        head,
        found,
        first,
        [_finding(found, width, is_foreign=is_foreign), also, [*undecided, *reports]],
        width,
    )


def _describe_cleared_outages(suspicions: Sequence[Suspicion]) -> list[str]:
    """Tell of the outages that a follow-up has cleared."""
    cleared = [suspicion for suspicion in suspicions if suspicion.state == "cleared"]
    if not cleared:
        return []
    sentence = (
        f"{plural(len(cleared), 'run')} had an outage, but passed in a later repetition. With "
        f"seed {cleared[0].seed}: {_brief(cleared[0].reason)}"
    )
    return [sentence]


def _describe_undecided(reasons: Sequence[UndecidedGroup], width: int) -> tuple[list[str], list[str]]:
    """Return a paragraph for each reason why runs decided nothing, and where a run of each is."""
    lines = []
    places = []
    for group in reasons:
        seeds = f"seed{'s' * (group.runs > 1)} {', '.join(map(str, group.seeds[:MAX_SEEDS_LISTED]))}"
        lines += wrap(f"Undecided, {plural(group.runs, 'run')} ({seeds}): {_brief(group.reason)}", width, GAP)
        if run := group.run:
            places.append(command_line("report", "report", run) if is_run(Path(run)) else f"logs:   {run}")
    return lines, places


def _finding(found: RealFinding, width: int, *, is_foreign: bool) -> list[str]:
    """Say how a finding was found and what shrinking has shown, and give the commands for it."""
    settings = f" and {as_typed(found.settings)}" if found.settings else ""
    how = f"after {found.found_after:.0f} s, with the workload {found.workload}{settings}"
    known = " The failure is marked as known, and the search found nothing new." if found.known else ""
    lines = wrap(f"Found: {_named(found)}, {how}.{known}", width)
    if shrunk := found.shrunk:
        # `files` has the shrunk plan, and then a failing run of it if the violation recurred.
        run = shrunk.files[1] if shrunk.repeated else found.run
        lines += [*render_shrunk(shrunk, "--shrink").splitlines(), f"plan:   {shrunk.files[0]}"]
    else:
        run = found.run
        words = ("shrink", run) if is_foreign else ("replay", run, "--on", "sim", "--search")
        lines.append(command_line("shrink", *words))
    return [
        *lines,
        command_line("repeat", "replay", run),
        command_line("report", "report", run, "--issue", "issue"),
    ]


def _named(finding: RealFinding) -> str:
    return f"{finding.title} ({finding.finding})" if finding.title else str(finding.finding)


def _brief(text: str) -> str:
    return printable(shorten(" ".join(text.split()), MAX_SUMMARY_CHARS))


def _describe_coverage(verdict: RealSearch) -> list[str]:
    """Return sentences on what a search without findings has tried and seen."""
    coverage = verdict.coverage
    if not coverage.workloads:
        return []
    varied = [f"{count} with a different {name}" for name, count in coverage.settings.items()]
    varied += [f"{coverage.heavy_load} under heavy load"] if coverage.heavy_load else []
    *smaller, largest = sorted(coverage.nodes, key=int)
    sizes = " or ".join([*smaller, plural(int(largest), "node")])
    workloads = [
        f"{plural(count, 'run')} of the workload {name}" for name, count in coverage.workloads.items()
    ]
    sentences = [f"What passed, on {sizes}: {listed(workloads)}."]
    if varied:
        sentences.append(f"Of these runs, the search made {listed(varied)}.")
    if coverage.fault_seconds:
        shortest, longest = coverage.fault_seconds
        sentences.append(
            f"Faults injected: {_counts(coverage.faults)}. Each lasted {shortest:.1f} to {longest:.1f} s."
        )
    if share := coverage.under_faults:
        sentences.append(f"A fault was active for {100 * share:.0f} % of the time.")
    seen = [
        f"{plural(coverage.log_line_kinds, 'kind')} of log line",
        f"{plural(coverage.error_kinds, 'kind')} of error",
        plural(coverage.leader_changes, "leader change"),
    ]
    if coverage.crash_points:
        sentences.append(
            f"The search found {plural(coverage.crash_points, 'kind')} of disk operation at which a "
            f"crash might lose data, and has tested a crash at {coverage.crash_points_hit} of them so far."
        )
    sentences += _not_reached(coverage)
    sentences += filter(None, [not_covered(coverage.assertions)])
    last = coverage.last_new_run
    # The runs have not exhausted the system if their second half still showed something new.
    more = ", so a longer search may find more" if 2 * last > verdict.runs else ""
    return [
        *sentences,
        f"The nodes showed {listed(seen)}. Run {last} was the last to show something new{more}.",
    ]


def _not_reached(coverage: RealCoverage) -> list[str]:
    missed = [f"No run that passed used the workload {name}." for name in coverage.workloads_not_reached]
    not_tested = coverage.not_tested
    unused = [
        *not_tested.faults,
        *(name for name, count in coverage.faults.items() if not count),
    ]
    others = not_tested_in_words(replace(not_tested, faults=tuple(dict.fromkeys(unused))))
    if pairs := [" with ".join(pair) for pair in coverage.pairs_not_reached]:
        examples = ", ".join(pairs[:MAX_PAIRS_LISTED]) + (", ..." if len(pairs) > MAX_PAIRS_LISTED else "")
        missed.append(
            f"Some bugs need two faults together. Of {plural(coverage.pairs, 'such pair')}, the "
            f"search did not get to {len(pairs)} ({examples})."
        )
    return [others, *missed] if others else missed


def _counts(counts: Mapping[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in counts.items() if count)


def size_in_words(size: PlanSize, faults: Sequence[FaultOfPlan] = ()) -> str:
    """Say how large a plan is. A single fault is named, if `faults` has it."""
    if len(faults) == 1:
        return f"{faults[0].fault} for {faults[0].lasts:g} s in a test of {size.seconds:g} s"
    count = plural(int(size.faults), "fault") if size.faults else "no faults"
    return f"{count} in a test of {size.seconds:g} s"


def render_shrunk(shrunk: Shrunk | Json, option: str = "--time-limit") -> str:
    """Describe the result of shrinking a plan. `option` is the flag that gives it more time."""
    shrunk = typed(Shrunk, shrunk)
    kind = shrunk.kind
    runs = plural(shrunk.runs, "run")
    faults = shrunk.faults
    if not shrunk.repeated:
        return f"{kind} did not recur in {runs}, so the plan is unchanged. Try a longer {option}."
    further = f"a longer {option} may find a smaller plan"
    effort = f"({runs}; {'no smaller plan failed reliably' if shrunk.complete else further})"
    before = size_in_words(shrunk.before)
    after = size_in_words(shrunk.after, faults)
    failed, tried = shrunk.original
    lines = [
        f"Shrunk from {before} to {after} {effort}." if shrunk.reduced else f"Not reduced: {before} {effort}."
    ]
    if tried and shrunk.reduced:
        lines.append(
            f"The original plan of faults caused the violation in {failed} of {plural(tried, 'run')}."
        )
    lines.append(
        f"This plan causes the violation ({kind}) in {shrunk.failed} of {shrunk.of} runs."
        if shrunk.of
        else f"This plan caused the violation ({kind}), but there was no time left to measure how often."
    )
    # Only a plan with power cuts is tried on ext4.
    has_power_cuts = bool(shrunk.on_ext4)
    no_file = f"No file's lost data was shown to cause the violation. A longer {option} may find one."
    lines += filter(
        None,
        [
            what_is_needed(shrunk),
            which_files(shrunk) or (no_file if has_power_cuts else ""),
            on_ext4(shrunk),
            *map(_fault, faults[:MAX_FAULTS_LISTED]),
        ],
    )
    more = len(faults) - MAX_FAULTS_LISTED
    return "\n".join([*lines, f"  and {more} more"] if more > 0 else lines)


def what_is_needed(shrunk: Shrunk) -> str:
    """Say that each fault of a shrunk plan matters, if that was shown."""
    if not shrunk.needs:
        return ""
    if len(shrunk.faults) == 1:
        return "Without the fault, the violation did not occur."
    return "Each of the faults matters: with any one left out, the violation did not occur."


def which_files(shrunk: Shrunk) -> str:
    """Say whose lost data was shown to bring a failure about."""
    files = shrunk.harmful_files
    if files is None:
        return ""
    if not files:
        return "The violation also occurred when the disk lost nothing, so the server's sudden end is enough."
    names = listed([f"`{printable(pattern)}`" for pattern in files])
    return (
        f"The violation occurred when only {names} could lose unsynced data, and in none of {CONTROL_RUNS} "
        "runs in which no file could."
    )


def on_ext4(shrunk: Shrunk) -> str:
    """Say whether a shrunk failure also shows on the milder disk, if that was tried."""
    if not shrunk.on_ext4:
        return ""
    failed, tried = shrunk.on_ext4
    showed = f"It also showed in {failed} of" if failed else "It did not show in"
    return f"{showed} {plural(tried, 'run')} on a disk like ext4 with its default options (--disk ext4)."


def _fault(fault: FaultOfPlan) -> str:
    """Return the line of one fault, such as "  at 2 s, for 1.5 s: kill (n1)".

    A fault begins `at` a time, or `when` a trigger fires. A trigger with `follows` names a call on the disk.
    The triggers `SERVED` and `MOVED` belong to a fault that follows whichever node serves the clients.
    """
    target = fault.target
    when = fault.when
    named = target if isinstance(target, str) else ", ".join(target or ())
    parameters = (f"{name} {value}" for name, value in fault.parameters.items())
    details = ", ".join(filter(None, [named, *parameters]))
    moment = f"at {when.effect}" if when else f"at {fault.at:g} s"
    if when and "follows" in when.where:
        moment = describe_point(when.effect, when.where)
    if when and when.effect in (SERVED, MOVED):
        moves = "following the serving node" if when.effect == SERVED else "at some of its moves"
        return f"  from {when.after:g} s to {when.until:g} s, {moves}: {fault.fault}"
    line = f"  {moment}, for {fault.lasts:g} s: {fault.fault}"
    return f"{line} ({details})" if details else line


def render_shrink_step(step: ShrinkStep) -> str:
    """Return the line of progress for one run of a shrink."""
    if step.error:
        return f"run {step.number}: {step.error}"
    size = size_in_words(typed(PlanSize, size_of(step.plan)), typed(PlannedFaults, to_json(step.plan)).faults)
    disk = f" on {step.settings[DISK]}" if DISK in step.settings else ""
    if SPARE in step.settings:
        disk += f" with --spare {shlex.quote(step.settings[SPARE])}"
    outcome = "recurred" if step.failed else "did not recur"
    return f"run {step.number}: {size}{disk}: the violation {outcome}"
