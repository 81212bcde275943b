"""The work of a campaign before its new runs: what earlier nights have found, or have left undone."""

from __future__ import annotations

from time import monotonic
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..backends.capabilities import SIM
from ..errors import HarnessError, HostsAwayError, UndecidedError, UsageError
from ..search.generate.space import open_space
from ..search.marked_seeds import MarkedSeeds
from ..store.findings.catalog import findings_of_store
from ..store.findings.marks import Remark, change_remark, read_remarks
from ..store.findings.nights import read_nights
from ..store.findings.scope import Scope
from .journal import read_runs
from .real_replays import Tried
from .record import read_record, read_summary
from .retests import due_retests, replay_finding
from .shrinking import shrink_findings

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..report.campaign_summary import Undone
    from ..store.findings.known import Marks
    from ..store.run_journals import RunResult
    from .absent_hosts import Absences
    from .execute import Campaign
    from .totals import TestCounts, Totals


def left_undone(campaign: Campaign, what: str) -> list[str]:
    """Return the findings or the keys of the tests for which the campaign before had no time to do `what`."""
    summary = read_summary(campaign.before)
    return [undone.name for undone in summary.undone if undone.what == what] if summary else []


def unsettled_outages(campaign: Campaign) -> Iterator[RunResult]:
    """Yield the runs with outages that the campaign before left unsettled, as the first runs of this one."""
    if campaign.before is None or not left_undone(campaign, "outage"):
        return
    try:
        if read_record(campaign.before).plan != campaign.record.plan:
            return  # its numbers are those of other tests
    except UsageError:
        return
    count = len(campaign.tests)
    latest = {run.number: run for run in read_runs(campaign.before) if run.backend != SIM}
    taken = [0] * count
    for run in latest.values():
        if run.follow_up and run.verdict == "unknown":
            test = run.number % count
            number = taken[test] * count + test
            seed = campaign.record.first + taken[test]
            taken[test] += 1
            yield replace(run, number=number, seed=seed, is_follow_up=False, machine_seconds=0.0, executed=())


def replay_findings(
    campaign: Campaign, absences: Absences, deadline: float, tell: Callable[[str], object]
) -> None:
    """Replay the findings of earlier nights, each in its share of the time until the monotonic `deadline`.

    Raises HostLostError if a host stays away.
    """
    waiting = due_retests(campaign)
    tried = Tried()
    while waiting:
        tried.deadline = monotonic() + (deadline - monotonic()) / len(waiting)
        try:
            night = replay_finding(campaign.store, waiting[0], campaign.folder.name, tell, tried)
        except HostsAwayError as error:
            absences.wait(error.away, error.away)
            continue
        if night:
            tell(f"{night.finding}: {night.words}")
        del waiting[0]


def repeat_marked_seeds(
    campaign: Campaign, marks: Marks, totals: Totals, deadline: float, tell: Callable[[str], object]
) -> None:
    """Look for a second bug behind each known finding of a simulated test (`search/marked_seeds.py`).

    A suspicion is added to the test in `totals`. The seeds of a mark that has none are marked now.
    """
    due = _due_seeds(campaign, marks, totals)
    left = left_undone(campaign, "seeds")
    # Each may take all the time that is left, since only a whole comparison counts.
    for seeds, tests in sorted(due, key=lambda each: each[0].finding not in left):
        tell(f"Checking that {seeds.finding} hides no other bug")
        unchecked = f"It could not be checked that the known finding {seeds.finding} hides no other bug."
        try:
            doubt = _compare_and_mark(campaign, seeds, deadline)
        except TimeoutError:
            doubt = f"{unchecked} The campaign had no time for that."
            for counts in tests:
                counts.unchecked_marks.append(seeds.finding)
        except (UsageError, UndecidedError, HarnessError) as error:
            doubt = f"{unchecked} {error}"
        for counts in tests:
            counts.suspected += filter(None, [doubt])


def _due_seeds(
    campaign: Campaign, marks: Marks, totals: Totals
) -> list[tuple[MarkedSeeds, list[TestCounts]]]:
    """Return the seeds of each known finding and configuration, with the tests that the mark covers."""
    if not any(map(marks.is_known, marks.remarks)):
        return []
    due: dict[tuple[object, ...], tuple[MarkedSeeds, list[TestCounts]]] = {}
    for finding in findings_of_store(campaign.store, without=campaign.folder.name):
        if not (finding.is_simulated and marks.is_known(finding.id)):
            continue
        for counts in totals.tests:
            test = counts.test
            if counts.name == finding.system and test.shares_machine and not (test.canary or test.bugs):
                settings = open_space(test.system, (), test.limits).settings
                seeds = MarkedSeeds.of(finding.id, marks, test.system, test.workload, settings)
                if (marks.scope_of(finding.id) or Scope()).covers(seeds.settings):
                    due.setdefault((finding.id, test.system, seeds.settings), (seeds, []))[1].append(counts)
    return list(due.values())


def _compare_and_mark(campaign: Campaign, seeds: MarkedSeeds, deadline: float) -> str:
    """Return why a second bug is suspected. If none is, the mark keeps its first and its latest outcomes."""
    stored = seeds.stored
    now = seeds.repeat(deadline) if stored else seeds.mark(deadline)
    if doubt := seeds.doubt(now, campaign.store):
        return doubt
    stored = [controls for controls in stored if controls.splitbrain == now.splitbrain]
    if not stored or stored[-1].outcomes != now.outcomes:
        marked = read_remarks(campaign.store).get(seeds.finding, Remark()).controls
        others = [controls for controls in marked if controls.settings != seeds.settings]
        change_remark(campaign.store, seeds.finding, controls=[*others, *stored[:1], now])
    return ""


def shrink_what_was_left(campaign: Campaign, deadline: float, tell: Callable[[str], object]) -> list[Undone]:
    """Shrink the findings for which the campaign before had no time, unless their replays have passed.

    Return the replays of the other bugs that this has met.
    """
    left = left_undone(campaign, "shrink")
    tonight = (night for night in read_nights(campaign.store) if night.campaign == campaign.folder.name)
    passed = {night.finding for night in tonight if night.change in ("gone", "not seen")}
    due = {name: None for name in left if name not in passed}
    return [each for each in shrink_findings(campaign, due, deadline, tell) if each.what == "replay"]
