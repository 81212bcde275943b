"""The catalog of a store's findings: its failed runs, grouped by symptom and counted.

A store is a folder of runs. A finding is a group of failures with one ID, such as `raft-lc-3f9a2c`. Findings
are not stored, so they stay right after a store is pruned, copied or edited. They are derived from:

    the index   SQLite tables (`index.py`). `runs` has a row for each run directory, and `totals` counts
                those rows. `others` counts the runs that left only a line in the journal of a search
    the marks   what the user has declared in `findings.toml`: that a finding is known, fixed, merged with
                another, or split. The entry of one finding there is a `Remark` (`marks.py`)
    the nights  what each campaign saw of a finding, such as "new" or "gone" (`nights.py`)

`failures.py` reads the index, and `states.py` decides what has become of a finding.
"""

from __future__ import annotations

import datetime as dt
import json
import shlex
import time
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import UsageError
from ...migrations.findings import current_id
from ..directory import RunDirectory
from ..recognise import REPLAY
from .failures import (
    RUNS_OF_THE_SAME_CASE,
    TOTALS_BY_SETTINGS,
    Count,
    Failures,
    UnderSettings,
    count_all_runs,
    read_failures,
    regroup,
    under_settings,
)
from .fingerprint import fingerprints
from .fixes import nights_of_this_branch
from .grouping import Grouping
from .index import Index
from .outages import KIND, TITLE, is_outage_id
from .scope import WITH
from .states import STATES, Sighting, decide_state
from .titles import best_title

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from .configuration import Configuration
    from .known import Marks
    from .marks import Remark
    from .nights import Night
    from .scope import Scope

SMALLEST = "findings"
"""The folder of a store with the smallest replay file of each finding that was shrunk."""


@dataclass(frozen=True, kw_only=True)
class Finding:
    """A group of failures that look like the same bug.

    Its paths can be typed on the command line as they are.
    """

    id: str
    system: str
    kind: str
    shape: str
    sentence: str
    """The summary of the violation in the run that is easiest to repeat."""
    state: str
    remark: Remark
    runs: int
    """In how many runs the finding was seen. Replays count only if nothing else has shown it."""
    of: int
    """How many runs there were with the same system, and the same seeded bugs."""
    first: Sighting
    last: Sighting
    bugs: tuple[str, ...]
    """The seeded bugs with which the finding was seen."""
    replay: Path
    """The smallest replay file, or the run directory that is easiest to repeat."""
    repeated: tuple[int, int] | None
    """How many real runs with the same seed and plan showed the finding, and how many there were.

    It is None if the replay is simulated, and so shows the finding each time.
    """
    also: tuple[str, ...] = field(default=())
    """The IDs of findings that were merged into this one."""
    nights: tuple[Night, ...] = ()
    """What each campaign or replay saw of the finding, the oldest first."""
    title: str = ""
    """The finding's symptom, such as "lost write"."""
    former_ids: tuple[str, ...] = ()
    """The IDs that earlier releases gave to the finding, if it is a crash."""
    newest: Path | None = None
    """The last stored run that showed the finding, which may be a replay."""
    under: tuple[UnderSettings, ...] = ()
    """Its frequency with each configuration that its system was tested with, the highest first."""
    settings: Configuration | None = None
    """The configuration of its `replay`, if that is known."""
    scope: Scope | None = None
    """What its mark covers, if it has one."""

    @property
    def is_simulated(self) -> bool:
        """Whether the finding is replayed in the simulator."""
        return self.repeated is None

    @property
    def is_proved(self) -> bool:
        """Whether the finding's runs have a violation, and not only an outage that they could not prove."""
        return self.kind != KIND

    @property
    def per_1000(self) -> float:
        """How many of 1,000 runs show the finding."""
        return 1000 * self.runs / max(self.of, self.runs)

    @property
    def command(self) -> str:
        """The command that replays the finding."""
        return shlex.join(["splitbrain", "replay", str(self.replay)])


class _Replay(NamedTuple):
    """The file or run with which a finding is replayed.

    For a real run, `repeated` says how many runs with the same seed and plan showed the finding, and how many
    there were.
    """

    path: Path
    repeated: tuple[int, int] | None = None


def findings(index: Index, today: dt.date, *, without: str | None = None) -> list[Finding]:
    """Return the findings of a store, first those that need attention, then the most frequent.

    `without` is the name of a campaign whose records in `nights.jsonl` are ignored. A running campaign passes
    its own name, to compare its results with the earlier ones.

    Raises:
        UsageError: `findings.toml` can't be understood.
    """
    grouping = Grouping(index, today)
    marks = grouping.marks
    regroup(index, grouping)
    nights: dict[str, list[Night]] = {}
    for night in nights_of_this_branch(index.store):
        if night.campaign != without:
            nights.setdefault(grouping.of_id(night.finding), []).append(night)
    totals = count_all_runs(index)
    failures_by_finding = read_failures(index)
    by_settings = index.ask(TOTALS_BY_SETTINGS) if failures_by_finding else []
    found = []
    for name, failures in failures_by_finding.items():
        finding = _build_finding(
            index, failures, marks=marks, nights=nights.get(name, ()), totals=totals, today=today
        )
        found.append(replace(finding, under=under_settings(finding.system, failures.counts, by_settings)))
    found = _with_true_absences(found)
    # An outage that no run has proved is no violation, so only the nights know of its finding.
    for name in filter(is_outage_id, nights.keys() - failures_by_finding.keys()):
        outage = _build_outage_finding(index.store, nights[name], marks.mark_of(name), totals, today)
        if outage is not None:
            found.append(replace(outage, scope=marks.scope_of(name)))
    return sorted(found, key=lambda finding: (STATES.index(finding.state), -finding.per_1000, finding.id))


def _with_true_absences(found: Sequence[Finding]) -> list[Finding]:
    """Return the findings without the settings with which they only seem absent.

    A mark splits a finding by its settings, and the symptom did show with those of the other part.
    """
    seen = {
        (finding.id.partition(WITH)[0], under.settings)
        for finding in found
        for under in finding.under
        if under.runs
    }

    def is_true(finding: Finding, under: UnderSettings) -> bool:
        return bool(under.runs) or (finding.id.partition(WITH)[0], under.settings) not in seen

    return [replace(one, under=tuple(under for under in one.under if is_true(one, under))) for one in found]


def _build_finding(
    index: Index,
    failures: Failures,
    *,
    marks: Marks,
    nights: Sequence[Night],
    totals: Mapping[tuple[str, str], int],
    today: dt.date,
) -> Finding:
    """Build a `Finding` from its stored failures, the user's marks, and what campaigns have seen of it.

    `totals` has the number of all runs by system and seeded bugs, from which the finding's frequency follows.
    """
    name = failures.newest["finding"]
    system = failures.newest["system"]
    former_ids = _former_ids(index.store, failures.newest)
    remark = marks.mark_of(name, former_ids)
    merged_ids = tuple(sorted(other for other, mark in marks.remarks.items() if mark.same_as == name))

    # Prefer runs without a seeded bug, since only they show the real system.
    seen = [row for row in failures.counts if not row.bugs] or failures.counts
    originals = [row for row in seen if not row.is_replay] or seen
    failed_runs = sum(row.runs for row in originals)
    seeded_bug_sets = {row.bugs for row in originals}
    comparable_runs = sum(totals.get((system, bugs), 0) for bugs in seeded_bug_sets)
    earliest = min(originals, key=lambda row: row.first)
    latest = max(originals, key=lambda row: row.last)

    state = decide_state(remark, seen, nights, today, index.store)
    replay = _choose_replay(index, name, merged_ids, failures.easiest)
    settings = json.loads(failures.easiest["settings"])
    return Finding(
        id=name,
        system=system,
        kind=failures.easiest["cause"],
        shape=failures.newest["shape"],
        sentence=failures.easiest["sentence"],
        state=state,
        remark=remark,
        runs=failed_runs,
        of=max(failed_runs, comparable_runs),
        first=Sighting(earliest.first, earliest.revision),
        last=Sighting(latest.last, latest.revision),
        bugs=tuple(sorted({bug for row in originals for bug in row.bugs.split()})),
        replay=replay.path,
        repeated=replay.repeated,
        title=best_title(failures.titles).text,
        also=merged_ids,
        former_ids=former_ids,
        newest=index.store / failures.newest["path"],
        settings=None if settings is None else tuple(settings),
        scope=marks.scope_of(name),
        nights=tuple(nights),
    )


def _build_outage_finding(
    store: Path,
    nights: Sequence[Night],
    remark: Remark,
    totals: Mapping[tuple[str, str], int],
    today: dt.date,
) -> Finding | None:
    """Build the one finding that stands for all of a system's outages that were suspected but not proved.

    Returns None if none of the runs with those outages is stored any more. See `outages.py`.
    """
    with_stored_run = [
        (night, store / night.where) for night in nights if night.where and (store / night.where).is_dir()
    ]
    if not with_stored_run:
        return None
    newest, run = with_stored_run[-1]
    system = run.parent.name
    seen = [
        Count(
            finding=night.finding,
            bugs="",
            revision=night.revision,
            is_replay=0,
            runs=night.runs,
            first=night.started,
            last=night.started,
        )
        for night in nights
    ]
    runs = sum(night.runs for night in nights)
    return Finding(
        id=newest.finding,
        system=system,
        kind=KIND,
        shape="",
        sentence=newest.reason,
        state=decide_state(remark, seen, nights, today, store),
        remark=remark,
        runs=runs,
        of=max(runs, totals.get((system, ""), 0)),
        first=Sighting(nights[0].started, nights[0].revision),
        last=Sighting(nights[-1].started, nights[-1].revision),
        bugs=(),
        replay=run,
        repeated=(1, 1),
        nights=tuple(nights),
        title=TITLE,
    )


def _former_ids(store: Path, row: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the IDs that earlier releases gave to the crash in a run of the index."""
    if row["cause"] != "CRASH":
        return ()
    run = RunDirectory(store / row["path"])
    try:
        found = fingerprints(run.path.parent.name, run.read_verdict().found)
    except UsageError:  # it has just been pruned
        return ()
    return next((finding.former_ids for finding in found if finding.id == row["finding"]), ())


def findings_of_store(store: Path, *, without: str | None = None) -> list[Finding]:
    """Update the index of a store, and return the store's findings with their states as of today."""
    with closing(Index(store)) as index:
        index.refresh(time.time_ns())
        return findings(index, dt.datetime.now(dt.UTC).date(), without=without)


def _choose_replay(index: Index, name: str, merged_ids: Sequence[str], easiest: Mapping[str, Any]) -> _Replay:
    """Return the file or run from which the finding `name` is best replayed.

    That is its smallest shrunk replay file. If it has none, it is `easiest`, the run that is easiest to
    repeat.
    """
    ids = (name, *merged_ids)
    shrunk = [path for path in (index.store / SMALLEST).glob("*.json") if current_id(path.stem) in ids]
    shows_without_seeded_bug = not easiest["bugs"]
    if shows_without_seeded_bug:
        shrunk = [path for path in shrunk if not _has_seeded_bug(path)]
    if shrunk:
        return _Replay(min(shrunk, key=lambda path: path.stat().st_size))
    run = index.store / easiest["path"]
    if easiest["backend"] == "sim":
        replay_file = run / REPLAY
        return _Replay(replay_file if replay_file.is_file() else run)
    same_case = index.ask(RUNS_OF_THE_SAME_CASE, [easiest["path"]])
    all_runs = {row["path"] for row in same_case}
    runs_that_showed_it = {row["path"] for row in same_case if row["finding"] == name}
    return _Replay(run, repeated=(len(runs_that_showed_it), len(all_runs)))


def _has_seeded_bug(replay: Path) -> bool:
    with suppress(OSError, ValueError, LookupError, TypeError):  # `replay` says what is wrong with it
        return bool(json.loads(replay.read_bytes())["case"]["bugs"])
    return False
