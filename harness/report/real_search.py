"""A search on real processes, and a shrunk fault plan, as text.

`render_search` gives the verdict of a search. It shows the first finding (a set of failures that look alike)
with its evidence, or else what the passing runs have covered. `render_shrunk` tells what shrinking has shown,
which repeats a failed run with fewer and shorter faults.

A suspicion is an outage that one run could not prove. A follow-up repeats that run with more time, and has
cleared the suspicion if it passes. One that is still open comes with a command that would `settle` it.

A text is built from sections, which are lists of lines; `joined` puts a blank line between them.
"""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.checkers.values import listed

from ..faults.plan import MOVED, SERVED, PlannedFault
from ..judging.remarks.disk_faults import describe_point
from ..judging.remarks.node_events import not_covered
from ..search.real.shrink_run import ShrinkStep, size_of
from ..search.shrink.files import CONTROL_RUNS
from ..spec.members import as_typed
from ..store.recognise import is_run
from ..support.server_settings import DISK, SPARE
from .explore import with_found
from .tested import not_tested_in_words
from .text import GAP, plural, printable, shorten, terminal_width, wrap
from .verdict import command_line, headline, joined

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..search.real.results import (
        PlanSize,
        RealCoverage,
        RealFinding,
        RealVerdict,
        Shrunk,
        SuspectedOutage,
        UndecidedRealGroup,
    )
    from ..store.stored_verdict import StoredVerdict

MAX_FAULTS_LISTED = MAX_SEEDS_LISTED = MAX_PAIRS_LISTED = 5
MAX_SUMMARY_CHARS = 300
SHRINKING = (
    "Shrinking the failure: the test is repeated with fewer and shorter faults, to see which it needs."
)


def progress_line(*, seconds: float, runs: int, running: int, findings: int, seen: int | None = None) -> str:
    """Return the state of a search as one line. With `seen`, it counts the nodes' behaviours too."""
    behaviours = "" if seen is None else f"{plural(seen, 'distinct behaviour')} seen  "
    done = f"{plural(runs, 'run')} done, {running} in progress"
    return f"{seconds:5.0f} s  {done}  {behaviours}{plural(findings, 'finding')}"


def render_search(
    verdict: RealVerdict,
    first: StoredVerdict | None = None,
    *,
    is_foreign: bool = True,
    verbose: bool = False,
) -> str:
    """Return the verdict of a search on real processes as text.

    `first` is the verdict of the run of its first finding, whose witness is shown. `is_foreign` says that the
    nodes are not written for splitbrain's runtime, so the suggested command shrinks the failure on real
    processes. Otherwise it searches for the failure in simulation. `verbose` adds what the nodes showed, and
    the pairs of faults that were not tried.
    """
    width = terminal_width()
    head = headline(verdict, width)
    limits = _describe_limits(verdict, width)
    places = _places_to_look(verdict)
    if not verdict.violations:
        tested = _describe_what_passed(verdict, width, verbose=verbose)
        return joined([[*head, *tested, *limits], [*places, *_commands_without_findings(verdict)]])
    found, *others = verdict.violations
    sections = [
        _finding(found, width, is_foreign=is_foreign),
        _describe_other_findings(others, width),
        [*limits, *places],
    ]
    return with_found(head, found, first, sections, width)


def _describe_limits(verdict: RealVerdict, width: int) -> list[str]:
    """Return the caveats of a search's verdict: undecided runs, outages that did not recur, and remarks."""
    lines: list[str] = []
    for group in verdict.undecided.reasons:
        lines += wrap(_describe_undecided(group), width, GAP)
    for sentence in (*_describe_cleared_outages(verdict.suspicions), *verdict.remarks):
        if sentence not in verdict.reason:
            lines += wrap(sentence, width, GAP)
    return lines


def _places_to_look(verdict: RealVerdict) -> list[str]:
    """Return the commands and folders with which a user can look into a search's unclear runs.

    Those are the runs without a verdict, those with an unproved outage, and those whose outage did not recur.
    """
    undecided = [group.run for group in verdict.undecided.reasons if group.run]
    lines = [
        command_line("report", "report", run) if is_run(Path(run)) else f"logs:   {run}" for run in undecided
    ]
    to_settle = [suspicion.settle for suspicion in verdict.suspicions if suspicion.settle]
    lines += [f"settle: {command}" for command in to_settle[:MAX_SEEDS_LISTED]]
    cleared_runs = [suspicion.run for suspicion in verdict.suspicions if suspicion.state == "cleared"]
    lines += [f"outage: {folder}" for folder in cleared_runs[:MAX_SEEDS_LISTED] if folder]
    return lines


def _describe_what_passed(verdict: RealVerdict, width: int, *, verbose: bool) -> list[str]:
    sentences = _describe_coverage(verdict, verbose=verbose)
    if cut_off := verdict.cut_off:
        sentences.append(f"Not counted: {plural(cut_off, 'run')} that had not finished when the time was up.")
    return [line for sentence in sentences for line in wrap(sentence, width, GAP)]


def _commands_without_findings(verdict: RealVerdict) -> list[str]:
    """Return the commands to suggest after a search that found nothing.

    Searching on is not suggested while an outage still has to be confirmed or cleared.
    """
    commands = []
    if verdict.valid_run:
        commands.append(command_line("valid", "report", verdict.valid_run))
    has_open_suspicion = any(suspicion.settle for suspicion in verdict.suspicions)
    if verdict.next_seed and not has_open_suspicion:
        commands.append(f"next:   add --seed {verdict.next_seed} to search on with other plans")
    return commands


def _describe_other_findings(findings: Sequence[RealFinding], width: int) -> list[str]:
    lines: list[str] = []
    for finding in findings:
        label = "Known:" if finding.known else "Also found:"
        lines += wrap(f"{label} {_named(finding)}: {_brief(finding.summary)}", width, rest=GAP)
        lines.append(command_line("report", "report", finding.run))
    return lines


def _describe_cleared_outages(suspicions: Sequence[SuspectedOutage]) -> list[str]:
    """Return a sentence on the runs that had an outage but passed when repeated, if there are any."""
    cleared = [suspicion for suspicion in suspicions if suspicion.state == "cleared"]
    if not cleared:
        return []
    sentence = (
        f"{plural(len(cleared), 'run')} had an outage, but passed in a later repetition. With "
        f"seed {cleared[0].seed}: {_brief(cleared[0].reason)}"
    )
    return [sentence]


def _describe_undecided(group: UndecidedRealGroup) -> str:
    """Say which runs had no verdict for one reason."""
    noun = "seeds" if group.runs > 1 else "seed"
    seeds = ", ".join(map(str, group.seeds[:MAX_SEEDS_LISTED]))
    return f"Undecided, {plural(group.runs, 'run')} ({noun} {seeds}): {_brief(group.reason)}"


def _finding(found: RealFinding, width: int, *, is_foreign: bool) -> list[str]:
    """Say how a finding was found and what shrinking has shown, and give the commands for it."""
    settings = f" and {as_typed(found.settings)}" if found.settings else ""
    how = f"after {found.found_after:.0f} s, with the workload {found.workload}{settings}"
    known = " The failure is marked as known, and the search found nothing new." if found.known else ""
    lines = wrap(f"Found: {_named(found)}, {how}.{known}", width)
    if shrunk := found.shrunk:
        run = shrunk.files[-1] if shrunk.repeated else found.run
        lines += render_shrunk(shrunk, "--shrink").splitlines()
        lines += [f"plan:   {shrunk.plan}"] if shrunk.plan else []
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


def _describe_coverage(verdict: RealVerdict, *, verbose: bool) -> list[str]:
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
    sentences += _not_reached(coverage, verbose=verbose)
    sentences += filter(None, [not_covered(coverage.assertions)])
    last = coverage.last_new_run
    # The runs have not exhausted the system if their second half still showed something new.
    more = ", so a longer search may find more" if 2 * last > verdict.runs else ""
    showed = f"The nodes showed {listed(seen)}. " if verbose else ""
    return [*sentences, f"{showed}Run {last} was the last to show something new{more}."]


def _not_reached(coverage: RealCoverage, *, verbose: bool) -> list[str]:
    missed = [f"No run that passed used the workload {name}." for name in coverage.workloads_not_reached]
    not_tested = coverage.not_tested
    unused = [
        *not_tested.faults,
        *(name for name, count in coverage.faults.items() if not count),
    ]
    others = not_tested_in_words(replace(not_tested, faults=tuple(dict.fromkeys(unused))))
    if verbose and (pairs := [" with ".join(pair) for pair in coverage.pairs_not_reached]):
        examples = ", ".join(pairs[:MAX_PAIRS_LISTED]) + (", ..." if len(pairs) > MAX_PAIRS_LISTED else "")
        missed.append(
            f"Some bugs need two faults together. Of {plural(coverage.pairs, 'such pair')}, the "
            f"search did not get to {len(pairs)} ({examples})."
        )
    return [others, *missed] if others else missed


def _counts(counts: Mapping[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in counts.items() if count)


def size_in_words(size: PlanSize, faults: Sequence[PlannedFault] = ()) -> str:
    """Say how large a plan is. A single fault is named, if `faults` has it."""
    if len(faults) == 1:
        return f"{faults[0].fault} for {faults[0].lasts:g} s in a test of {size.seconds:g} s"
    count = plural(size.faults, "fault") if size.faults else "no faults"
    return f"{count} in a test of {size.seconds:g} s"


def render_shrunk(shrunk: Shrunk, option: str = "--time-limit") -> str:
    """Describe the result of shrinking a plan. `option` is the flag that gives it more time."""
    if not shrunk.repeated:
        runs = plural(shrunk.runs, "run")
        return f"{shrunk.kind} did not recur in {runs}, so nothing was shrunk. Try a longer {option}."
    about_files = which_files(shrunk)
    has_power_cuts = bool(shrunk.on_ext4)  # only a plan with power cuts is tried on ext4
    if has_power_cuts and not about_files:
        about_files = f"No file's lost data was shown to cause the violation. A longer {option} may find one."
    lines = [
        _describe_reduction(shrunk, option),
        *_describe_failure_rates(shrunk),
        what_is_needed(shrunk),
        about_files,
        on_ext4(shrunk),
        *map(_fault, shrunk.faults[:MAX_FAULTS_LISTED]),
    ]
    if len(shrunk.faults) > MAX_FAULTS_LISTED:
        lines.append(f"  and {len(shrunk.faults) - MAX_FAULTS_LISTED} more")
    return "\n".join(filter(None, lines))


def _describe_reduction(shrunk: Shrunk, option: str) -> str:
    """Say how much smaller the plan became, and whether more time might help."""
    if shrunk.complete:
        outlook = "no smaller plan failed reliably"
    else:
        outlook = f"a longer {option} may find a smaller plan"
    effort = f"({plural(shrunk.runs, 'run')}; {outlook})"
    before = size_in_words(shrunk.before)
    if not shrunk.reduced:
        return f"Not reduced: {before} {effort}."
    return f"Shrunk from {before} to {size_in_words(shrunk.after, shrunk.faults)} {effort}."


def _describe_failure_rates(shrunk: Shrunk) -> Iterator[str]:
    """Say how often the original plan and the shrunk one have failed."""
    failed, tried = shrunk.original
    if tried and shrunk.reduced:
        yield f"The original plan of faults caused the violation in {failed} of {plural(tried, 'run')}."
    if shrunk.of:
        yield f"This plan causes the violation ({shrunk.kind}) in {shrunk.failed} of {shrunk.of} runs."
    else:
        yield (
            f"This plan caused the violation ({shrunk.kind}), but there was no time left to measure how "
            "often."
        )


def what_is_needed(shrunk: Shrunk) -> str:
    """Say that each fault of a shrunk plan matters, if that was shown."""
    if not shrunk.needs:
        return ""
    if len(shrunk.faults) == 1:
        return "Without the fault, the violation did not occur."
    return "Each of the faults matters: with any one left out, the violation did not occur."


def which_files(shrunk: Shrunk) -> str:
    """Return a sentence on which files have to lose unsynced data for a failure to occur, or ""."""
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
    """Return a sentence on whether a shrunk failure also shows on a disk like ext4, or "" if untried."""
    if not shrunk.on_ext4:
        return ""
    failed, tried = shrunk.on_ext4
    showed = f"It also showed in {failed} of" if failed else "It did not show in"
    return f"{showed} {plural(tried, 'run')} on a disk like ext4 with its default options (--disk ext4)."


def _fault(fault: PlannedFault) -> str:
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
    size = size_in_words(size_of(step.plan), step.plan.faults)
    disk = f" on {step.settings[DISK]}" if DISK in step.settings else ""
    if SPARE in step.settings:
        disk += f" with --spare {shlex.quote(step.settings[SPARE])}"
    outcome = "recurred" if step.failed else "did not recur"
    return f"run {step.number}: {size}{disk}: the violation {outcome}{f'. {step.other}' * bool(step.other)}"
