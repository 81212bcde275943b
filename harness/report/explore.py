"""Renders the progress line and the verdict of `splitbrain explore` in simulation.

As in `verdict.py`, the output has four parts: the verdict with its reason, the evidence, what limits the
verdict, and the commands to run next. Each is a list of lines, and `joined` puts a blank line between them.
There are two kinds of search in simulation:

    render_campaign   random runs, one for each seed
    render_crashes    one scenario, with a crash at each of its points in turn

The evidence of a failure is its witness, the few operations or events that contradict each other. A milestone
is an event that a good search should reach.
"""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

from ..search.extent import Reached
from ..search.verdict import article
from ..store.findings.titles import title_of
from ..store.stored_verdict import StoredVerdict
from ..support.documents import Json, typed
from .coverage import render_coverage
from .progress import LOG_LINE_SECONDS, LiveLine
from .tested import not_tested_in_words
from .text import GAP, plural, render_table, terminal_width, wrap
from .verdict import command_line, headline, indented, joined, with_witness

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..search.results import CrashVerdict, SimulatedVerdict, UndecidedRuns
    from ..store.evidence import StoredViolation

MAX_SEEDS_NAMED = 8
MAX_POINTS_NAMED = 5


class ExplorationLine(LiveLine):
    """The line on standard error while an exploration runs."""

    def campaign(self, *, runs: int, virtual: float, violations: int, seconds: float) -> None:
        """Show runs, virtual hours and violations after `seconds` of real time."""
        rate = runs / seconds if seconds > 0 else 0.0
        done = f"{plural(runs, 'run')}  {rate:,.1f} runs/s  {virtual:.2f} hours simulated"
        self.say(
            f"{seconds:6.1f} s  {done}  {plural(violations, 'violation')}", seconds, state=violations > 0
        )

    def pilots(self, seconds: float) -> None:
        """Show that the runs which prepare a search are still going on, if they are slow enough to notice."""
        if seconds >= LOG_LINE_SECONDS:
            self.say("Preparing the search: pilot runs show where it can crash the nodes", seconds)

    def points(self, *, tried: int, points: int, harmful: int, seconds: float) -> None:
        """Show at how many of a scenario's crash points a crash was tried, and how many of those failed."""
        self.say(
            f"{seconds:6.1f} s  {tried:,} of {plural(points, 'point')}  {harmful:,} failed",
            seconds,
            state=harmful > 0,
        )


def render_campaign(
    verdict: SimulatedVerdict,
    first: StoredVerdict | None = None,
    *,
    table: bool = False,
    verbose: bool = False,
) -> str:
    """Return the verdict of a simulated search as text.

    `first` is the verdict of its first failing run, whose witness is shown. `verbose` adds which expected
    events and protocol rules the runs reached, and `table` adds how often each rule ran under each fault.
    """
    width = terminal_width()
    head = headline(verdict, width)
    inner = width - len(GAP)
    limits = [*_describe_search(verdict, inner), *_describe_undecided(verdict.undecided, inner)]
    if verdict.unrepeated:
        limits += wrap(f"Violations that did not repeat: {_seeds(verdict.unrepeated)}.", inner)
    if verbose or not verdict.violations:
        limits += _milestones(verdict, inner, verbose=verbose)
    if verdict.valid is True:
        limits += _limits_of_a_pass(verdict, inner)
    coverage = render_coverage(verdict.coverage, table=table) if verbose or table else []
    if not verdict.violations:
        files = [run.file for run in verdict.undecided.seeds if run.file]
        commands = [command_line("repeat", "replay", file) for file in files[: None if verbose else 1]]
        if verdict.runs and not commands:
            unused = verdict.first_seed + verdict.runs
            commands = [f"next:   add --seed {unused} to search on without repeating runs"]
        if verdict.valid is True:
            measure = command_line("worth", "mutate", verdict.system)
            commands.append(f"{measure}   # which small mistakes a search would miss")
        return joined([[*head, *indented(limits)], coverage, commands])
    worst, *others = verdict.violations
    found = wrap(f"Found with {_seeds(worst.seeds, worst.runs)}.", width)
    for other in others:
        sentence = (
            f"Also found with {_seeds(other.seeds, other.runs)}: {title_of(other.found)}. {other.summary}"
        )
        found += wrap(sentence, width, rest=GAP)
        if other.file not in (None, worst.file):
            found.append(f"{GAP}splitbrain replay {shlex.quote(other.file)}")
    for known in verdict.known:
        found += wrap(f"Known: {known.finding}, in {plural(known.runs, 'run')}.", width, rest=GAP)
    return with_found(head, worst, first, [[*found, *limits], coverage, _commands(worst.file)], width)


def _limits_of_a_pass(verdict: SimulatedVerdict, width: int) -> list[str]:
    sentences = filter(None, (not_tested_in_words(verdict.not_tested), verdict.longest_outage))
    return [line for sentence in sentences for line in wrap(sentence, width)]


def render_crashes(verdict: CrashVerdict, first: StoredVerdict | None = None) -> str:
    """Return as text the verdict of a search that tries a crash at each point of a scenario.

    `first` is the verdict of its first failing run, whose witness is shown.
    """
    width = terminal_width()
    head = headline(verdict, width)
    points_in_all = plural(verdict.points, "crash point")
    tried = f"Tried {verdict.tried:,} of {points_in_all} in {verdict.seconds:.1f} s."
    if not verdict.violations:
        return joined([[*head, f"{GAP}{tried}"]])
    rows = [
        {
            "node": violation.crash.node,
            "right after": f"{violation.crash.label} {violation.crash.ordinal}",
            "by": "power cut" if violation.crash.power else "kill",
            "violation": violation.kind,
        }
        for violation in verdict.violations[:MAX_POINTS_NAMED]
    ]
    left = len(verdict.violations) - len(rows)
    points = render_table(rows, list(rows[0])).split("\n")
    points += [f"and {plural(left, 'more point')}"] if left else []
    file, *others = verdict.files.values()
    commands = [*_commands(file), *(command_line("repeat", "replay", other) for other in others)]
    return with_found(head, verdict.violations[0], first, [[*points, tried], commands], width)


def with_found(
    head: Sequence[str],
    found: StoredViolation,
    run: StoredVerdict | None,
    rest: Sequence[Sequence[str]],
    width: int,
) -> str:
    """Return a search's verdict as text: the lines `head`, the violation `found`, and the sections `rest`.

    `run` is the verdict of a failing run. If it has a violation of the same kind, that violation is shown
    instead, with its witness.
    """
    run = run or StoredVerdict()
    of_its_kind = (violation for violation in run.violations if violation.kind == found.kind)
    return with_witness(head, next(of_its_kind, found), run.context, rest, width, title=run.title)


def _commands(file: str | None) -> list[str]:
    """Return the commands for a replay file, which lies in the directory of its run."""
    if not file:
        return []
    return [
        command_line("report", "report", Path(file).parent),
        command_line("repeat", "replay", file),
        command_line("shrink", "shrink", file),
    ]


def _describe_search(verdict: SimulatedVerdict, width: int) -> list[str]:
    seconds = verdict.virtual_hours * 3600
    simulated = f"{seconds / 3600:,.1f} hours" if seconds >= 3600 else f"{seconds:,.0f} s"
    runs, first = verdict.runs, verdict.first_seed
    sentence = f"The search made {plural(runs, 'run')}"
    if runs:
        sentence += f" (seed {first})" if runs == 1 else f" (seeds {first} to {first + runs - 1})"
    sentence += f" in {verdict.seconds:.1f} s"
    sentence += f" ({simulated} of simulated time)" if seconds >= 1 else ""
    if verdict.violations or not runs or verdict.extent is None:
        return wrap(f"{sentence}.", width)
    return wrap(f"{sentence}: {extent_in_words(verdict.extent)}", width)


def _seeds(seeds: Sequence[int], count: int = 0) -> str:
    """Name some seeds, as in "seeds 3, 7 and 5 more". `count` is how many there are, if not all are given."""
    more = max(count, len(seeds)) - min(MAX_SEEDS_NAMED, len(seeds))
    named = ", ".join(map(str, seeds[:MAX_SEEDS_NAMED]))
    return f"{'seed' if len(seeds) == 1 else 'seeds'} {named}{f' and {more:,} more' if more else ''}"


def extent_in_words(extent: Reached | Json) -> str:
    """Describe the coverage of a search without violations: cluster sizes, states and unused faults."""
    extent = typed(Reached, extent)
    sizes = ", ".join(
        f"{plural(count, 'run')} with {plural(int(nodes), 'node')}" for nodes, count in extent.nodes.items()
    )
    unused = extent.unused_faults
    left_out = f" Faults not used: {', '.join(unused)}." if unused else ""
    if "reorder" in unused:
        left_out += " Messages were never reordered: add `reorder` to the system's `tolerates` to try that."
    return f"{sizes}. {_states(extent)}{left_out}"


def _states(extent: Reached) -> str:
    if extent.states <= 1:
        return (
            "The search can't measure its coverage, since the nodes report too few events. If they are "
            "your code, call `self.note(...)` at their main steps."
        )
    states = f"The runs brought the nodes into {plural(extent.states, 'distinct state')}"
    if not extent.late_states:
        return f"{states}, and no new one after run {extent.last_new_state:,}."
    return (
        f"{states}. New ones were still appearing ({extent.late_states:,} in the second half, "
        f"the last in run {extent.last_new_state:,}), so a longer search may find more."
    )


def _describe_undecided(undecided: UndecidedRuns, width: int) -> list[str]:
    """Name the runs without a verdict, with the commonest reason."""
    if not undecided.runs:
        return []
    reasons = [run.reason for run in undecided.seeds]
    seeds = _seeds([run.seed for run in undecided.seeds], undecided.runs)
    commonest = max(reasons, key=reasons.count)
    return wrap(f"{plural(undecided.runs, 'run')} had no verdict ({seeds}): {commonest}", width)


def _milestones(verdict: SimulatedVerdict, width: int, *, verbose: bool) -> list[str]:
    """Return lines that name the expected events (milestones) which no run of a search has reached.

    An event is left out if the verdict's reason names it already. `verbose` adds how many runs reached each
    of the other events.
    """
    counts = verdict.milestones
    missed = [f"No run saw {article(name)}." for name, count in counts.items() if not count]
    sentences = [sentence for sentence in missed if sentence not in verdict.reason]
    if verbose and any(counts.values()):
        seen = ", ".join(f"{name} in {plural(count, 'run')}" for name, count in counts.items() if count)
        sentences.append(f"Seen: {seen}.")
    return wrap(" ".join(sentences), width) if sentences else []
