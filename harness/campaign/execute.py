"""Executes a campaign, or resumes one that was interrupted."""

from __future__ import annotations

import datetime as dt
import glob
import json
import shutil
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import closing
from pathlib import Path
from time import monotonic, sleep, time_ns
from typing import TYPE_CHECKING, Literal, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from ..compat.guided import remark_on_guided_campaign
from ..compat.versions import version_of
from ..plugins import registry
from ..plugins.revisions import revision_of
from ..store.directory import RunDirectory, move_run
from ..store.index import Index, Query
from ..support.typed_json import from_json, load_json, load_text, replace_file, to_json
from .changes import keep_changes
from .cluster import RECONNECT_SECONDS, Cluster, ClusterLostError
from .journal import CAMPAIGNS, Journal, read_runs
from .plan import Plan, Test, read_plan
from .retests import due_retests, replay_finding
from .runs import Runs
from .schedule import Schedule
from .this_machine import ThisMachine

if TYPE_CHECKING:
    from ..store.run_journals import Run

RECORD = "campaign.json"
MAX_RUNS_KEPT_PER_FINDING = 100
"""Maximum run directories kept for each finding. A frequent one would fill the disk overnight."""
MIN_RUNS_KEPT_PER_NIGHT = 3
STAMP = "%Y-%m-%dT%H-%M-%S"
"""Begins the name of a campaign's folder, so that names are in the order of time."""

SEEDS_A_DAY = 1_000_000
"""Seeds begin with the date, so that nights differ where each begins with an empty store, as in CI."""


class Record(Struct, frozen=True, kw_only=True):
    """The choices that were fixed when a campaign began."""

    version: Literal[1] = 1
    plan: str
    """The text of the plan."""
    source: str
    """The path of the plan."""
    first: int
    """The first seed."""
    revisions: Mapping[str, str]
    """The revision of each system."""
    started: str
    ended: str | None = None
    before: str | None = None
    """The name of the plan's campaign before this one."""


class Campaign(NamedTuple):
    """A campaign that is ready to start or resume."""

    folder: Path
    store: Path
    record: Record
    plan: Plan
    tests: tuple[Test, ...]
    goes_on: bool
    remark: str = ""
    """Why an interrupted campaign is not resumed."""

    @property
    def baseline(self) -> Path:
        """The path of the baseline file, beside the plan."""
        return Path(self.record.source).with_suffix(".baseline.json")


def open_campaign(path: Path, store: Path, now: dt.datetime) -> Campaign:
    """Read a plan, and return its last campaign if that was interrupted, or else a new one.

    A campaign is resumed only if its plan and systems are unchanged.

    Raises:
        UsageError: the plan can't be carried out.
    """
    plan, tests = read_plan(path)
    systems = {test.system: registry.find("systems", test.system).value for test in tests}
    revisions = {name: revision_of(system) for name, system in systems.items()}
    text, remark = load_text(path, "The campaign file"), ""
    first = int(f"{now:%Y%m%d}") * SEEDS_A_DAY if plan.seed is None else plan.seed
    last = last_campaign(path.stem, store)
    if last is not None:
        record = _read_record(last)
        if record.ended is None and record.plan == text and record.revisions == revisions:
            return Campaign(last, store, record, plan, tests, goes_on=True)
        if record.ended is None:
            changed = "its file" if record.plan != text else "a system under test"
            remark = f"{last.name} was interrupted, but is not resumed because {changed} has changed."
        if plan.seed is None:
            first = max(first, 1 + max((run.seed for run in read_runs(last)), default=0))
    if plan.guided:
        remark = f"{remark} {remark_on_guided_campaign(store / CAMPAIGNS)}".lstrip()
    started = now.isoformat(timespec="seconds")
    record = Record(
        plan=text,
        source=str(path),
        first=first,
        revisions=revisions,
        started=started,
        before=last.name if last else None,
    )
    folder = store / CAMPAIGNS / f"{now:{STAMP}}-{path.stem}"
    return Campaign(folder, store, record, plan, tests, goes_on=False, remark=remark)


def last_campaign(name: str, store: Path) -> Path | None:
    """Return the folder of the newest campaign of a plan."""
    folders = [path.parent for path in (store / CAMPAIGNS).glob(f"*/{RECORD}")]
    return max((each for each in folders if each.name.split("-", 5)[5:] == [name]), default=None)


def finished_before(store: Path, moment: str) -> list[Path]:
    """Return the folders of the campaigns that were summed up, and had ended before a moment."""
    folders = (path.parent for path in (store / CAMPAIGNS).glob("*/summary.json"))
    return [
        each
        for each in folders
        if (each / RECORD).is_file() and (_read_record(each).ended or moment) < moment
    ]


def _read_record(folder: Path) -> Record:
    document = load_json(folder / RECORD, "The record")
    version_of(document, 1, folder / RECORD)
    return from_json(Record, document, str(folder / RECORD))


def conduct(
    campaign: Campaign,
    *,
    jobs: int,
    cluster: str | None = None,
    progress: Callable[[Schedule, Run | None], object],
    cluster_wait: float = RECONNECT_SECONDS,
    tell: Callable[[str], object] = lambda _: None,
) -> Schedule:
    """Replay the open findings, and execute the remaining runs. After an interrupt it can resume.

    Args:
        campaign: the campaign.
        jobs: processes that simulate on this machine.
        cluster: the address of a Dask scheduler whose workers are used instead.
        progress: is called with None at the start, and then with each run.
        cluster_wait: seconds to wait for a lost scheduler or last worker, before stopping cleanly.
        tell: gets a message for each replay, and when the cluster is lost.

    Raises:
        UsageError: its folder can't be written, or another process is running it.
        UndecidedError: the disk is full.
    """
    record, work = campaign.record, campaign.folder / "work"
    runs = Runs(campaign.tests, record.first, record.revisions, work)
    with (
        Journal(campaign.folder) as journal,
        closing(
            Cluster(runs, cluster, cluster_wait, tell) if cluster is not None else ThisMachine(runs, jobs)
        ) as machines,
    ):
        if not campaign.goes_on:
            keep_record(campaign)
            before = campaign.folder.with_name(record.before) if record.before else None
            keep_changes({test.system for test in campaign.tests if not test.canary}, campaign.folder, before)
        clear(work)
        is_stopped = not _replay_findings(campaign, tell)
        schedule = Schedule(campaign.tests, campaign.plan, machines.cores, machines.machines, monotonic)
        kept = _kept_on_earlier_nights(campaign.store)
        for run in read_runs(campaign.folder):
            schedule.over(run, before=True)
            kept.update(run.findings)
        if is_stopped:
            schedule.stopped = True
            return schedule
        progress(schedule, None)
        try:
            while (simulated := schedule.turn()) is not None:
                carry_out = machines.simulated if simulated else machines.real
                for done in carry_out(schedule.numbers(simulated=simulated)):
                    kept.update(done.findings)
                    rarest = min((kept[finding] for finding in done.findings), default=0)
                    run = keep(campaign, done, often=rarest > MAX_RUNS_KEPT_PER_FINDING)
                    journal.append(run)
                    schedule.over(run)
                    progress(schedule, run)
        except KeyboardInterrupt:
            schedule.stopped = True
        except ClusterLostError as error:
            schedule.stopped, schedule.why_stopped = True, str(error)
        else:
            ended = dt.datetime.now(dt.UTC).isoformat(timespec="seconds")
            keep_record(campaign._replace(record=replace(record, ended=ended)))
    clear(work)
    return schedule


def _replay_findings(campaign: Campaign, tell: Callable[[str], object]) -> bool:
    """Replay the findings of earlier nights; return False if that is interrupted."""
    try:
        for due in due_retests(campaign):
            if night := replay_finding(campaign.store, due, campaign.folder.name, tell):
                tell(f"{night.finding}: {night.words}")
    except KeyboardInterrupt:
        return False
    return True


def _kept_on_earlier_nights(store: Path) -> Counter[str]:
    """Count the stored runs of each finding, but leave room for a few of this night's."""
    with closing(Index(store)) as index:
        index.refresh(time_ns())
        counts = index.count(Query(verdict="invalid"), "finding")
    most = MAX_RUNS_KEPT_PER_FINDING - MIN_RUNS_KEPT_PER_NIGHT
    return Counter({finding: min(count, most) for (finding,), count in counts.items()})


def keep(campaign: Campaign, run: Run, *, often: bool) -> Run:
    """Move the directory of a finished run into the store, or delete it if its finding is seen `often`.

    Its name follows from the run's number. So if the campaign is killed between the move and the journal
    line, the directory is replaced when that run is repeated.
    """
    if run.where is None:
        return run
    if often:
        shutil.rmtree(run.where, ignore_errors=True)
        return replace(run, where=None)
    name = f"{campaign.folder.name}-{run.number}-seed-{run.seed}"
    moved = move_run(RunDirectory(Path(run.where)), campaign.store, name)
    return replace(run, where=moved.path.relative_to(campaign.store).as_posix())


def clear(work: Path) -> None:
    """Remove the directories of runs that were in progress when the campaign ended.

    A real run outlives a killed campaign and would disturb new runs, so this waits for it. The workers of
    simulated runs outlive it too, and remove their own directories while this looks at them.
    """
    for path in glob.glob("*/*/*/run.json", root_dir=work):  # noqa: PTH207  Path.glob raises if a folder goes
        while RunDirectory((work / path).parent).is_going_on():
            sleep(0.2)
    shutil.rmtree(work, ignore_errors=True)


def keep_record(campaign: Campaign) -> None:
    """Write the record of a campaign atomically."""
    replace_file(campaign.folder / RECORD, json.dumps(to_json(campaign.record), indent=1) + "\n")
