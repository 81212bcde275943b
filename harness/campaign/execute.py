"""Carries a campaign out, or goes on with one that was cut short."""

from __future__ import annotations

import datetime as dt
import json
import shutil
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from time import monotonic, sleep
from typing import TYPE_CHECKING, Literal, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from ..compat.versions import version_of
from ..errors import UsageError
from ..plugins import registry
from ..plugins.revisions import revision_of
from ..store.directory import RunDirectory, move_run
from ..support.typed_json import from_json, load_json, load_text, to_json
from .cluster import WAIT, Cluster, ClusterLostError
from .journal import CAMPAIGNS, Journal, read_runs
from .plan import Plan, Test, read_plan
from .runs import Runs
from .schedule import Schedule
from .this_machine import ThisMachine

if TYPE_CHECKING:
    from collections.abc import Callable

    from .journal import Run

RECORD = "campaign.json"
MOST_KEPT = 100
"""Runs of each finding whose directories are kept: a frequent one would fill the disk by morning."""
STAMP = "%Y-%m-%dT%H-%M-%S"
"""Begins the name of a campaign's folder, so that names are in the order of time."""

SEEDS_A_DAY = 1_000_000
"""Seeds begin with the date, so that nights differ where each begins with an empty store, as in CI."""


class Record(Struct, frozen=True, kw_only=True):
    """What was decided when a campaign began."""

    version: Literal[1] = 1
    plan: str
    """The text of the plan."""
    source: str
    """Its file."""
    first: int
    """The first seed."""
    revisions: Mapping[str, str]
    """Of each system."""
    started: str
    ended: str | None = None


class Campaign(NamedTuple):
    """A campaign that can begin, or go on."""

    folder: Path
    store: Path
    record: Record
    plan: Plan
    tests: tuple[Test, ...]
    goes_on: bool
    remark: str = ""
    """Why it doesn't go on with one that was cut short."""

    @property
    def baseline(self) -> Path:
        """The file of what is expected of measurements, beside the plan."""
        return Path(self.record.source).with_suffix(".baseline.json")


def open_campaign(path: Path, store: Path, now: dt.datetime) -> Campaign:
    """Read a plan; return its last campaign if that was cut short, and a new one otherwise.

    One goes on only with the plan and the systems that it began with.

    Raises:
        UsageError: the plan can't be carried out.
    """
    plan, tests = read_plan(path)
    systems = {test.system: registry.find("systems", test.system).value for test in tests}
    revisions = {name: revision_of(system) for name, system in systems.items()}
    text, remark = load_text(path, "The plan"), ""
    first = int(f"{now:%Y%m%d}") * SEEDS_A_DAY if plan.seed is None else plan.seed
    last = last_campaign(path.stem, store)
    if last is not None:
        document = load_json(last / RECORD, "The record")
        version_of(document, 1, last / RECORD)
        record = from_json(Record, document, str(last / RECORD))
        if record.ended is None and record.plan == text and record.revisions == revisions:
            return Campaign(last, store, record, plan, tests, goes_on=True)
        if record.ended is None:
            changed = "its plan" if record.plan != text else "a system under test"
            remark = f"{last.name} was cut short, and {changed} has changed since, so it is not gone on with."
        if plan.seed is None:
            first = max(first, 1 + max((run.seed for run in read_runs(last)), default=0))
    record = Record(
        plan=text,
        source=str(path),
        first=first,
        revisions=revisions,
        started=now.isoformat(timespec="seconds"),
    )
    folder = store / CAMPAIGNS / f"{now:{STAMP}}-{path.stem}"
    return Campaign(folder, store, record, plan, tests, goes_on=False, remark=remark)


def last_campaign(name: str, store: Path) -> Path | None:
    """Return the folder of the newest campaign of a plan."""
    folders = [path.parent for path in (store / CAMPAIGNS).glob(f"*/{RECORD}")]
    return max((each for each in folders if each.name.split("-", 5)[5:] == [name]), default=None)


def conduct(
    campaign: Campaign,
    *,
    jobs: int,
    cluster: str | None = None,
    progress: Callable[[Schedule, Run | None], object],
    cluster_wait: float = WAIT,
    tell: Callable[[str], object] = lambda _: None,
) -> Schedule:
    """Carry out what is left of a campaign; an interrupt ends it in order, and it can go on later.

    Args:
        campaign: which one.
        jobs: processes that simulate on this machine.
        cluster: the address of a Dask scheduler whose workers do it instead.
        progress: is told of each run, and of none at first.
        cluster_wait: seconds to wait when the scheduler or its last worker is lost; then it ends as above.
        tell: gets a sentence when that happens.

    Raises:
        UsageError: its folder can't be written, or another process is at it.
        UndecidedError: the disk is full.
    """
    record, work = campaign.record, campaign.folder / "work"
    runs = Runs(campaign.tests, record.first, record.revisions, work)
    with (
        Journal(campaign.folder) as journal,
        ThisMachine(runs, jobs)
        if cluster is None
        else Cluster(runs, cluster, cluster_wait, tell) as machines,
    ):
        schedule = Schedule(campaign.tests, campaign.plan, machines.cores, machines.machines, monotonic)
        if not campaign.goes_on:
            keep_record(campaign)
        kept: Counter[str] = Counter()
        for run in read_runs(campaign.folder):
            schedule.over(run, before=True)
            kept.update(run.findings)
        clear(work)
        progress(schedule, None)
        try:
            while (simulated := schedule.turn()) is not None:
                carry_out = machines.simulated if simulated else machines.real
                for done in carry_out(schedule.numbers(simulated=simulated)):
                    kept.update(done.findings)
                    run = keep(campaign, done, often=any(kept[each] > MOST_KEPT for each in done.findings))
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


def keep(campaign: Campaign, run: Run, *, often: bool) -> Run:
    """Move the directory of a run into the store, where it is a run like any other.

    Its name follows from the run's number. So one that was moved, and whose line was never written because
    the campaign was killed right then, is replaced when that run is done again.

    Args:
        campaign: to which it belongs.
        run: one that is over.
        often: whether enough others show the same, so that its line will do.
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
    """Remove what is left of runs that were under way when the campaign ended.

    A real run outlives a campaign that is killed. It would disturb others, so it is waited for.
    """
    for path in work.glob("*/*/*/run.json"):
        while RunDirectory(path.parent).is_going_on():
            sleep(0.2)
    shutil.rmtree(work, ignore_errors=True)


def keep_record(campaign: Campaign) -> None:
    """Write the record of a campaign, replacing it whole.

    Raises:
        UsageError: it can't be written.
    """
    path = campaign.folder / RECORD
    try:
        new = path.with_name(f"{RECORD}.new")
        new.write_text(json.dumps(to_json(campaign.record), indent=1) + "\n", encoding="utf-8")
        new.replace(path)
    except OSError as error:
        raise UsageError(f"{path} can't be written: {error.strerror}.") from error
