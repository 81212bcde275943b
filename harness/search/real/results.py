"""The results of a search on real processes (`verdict.py`), and of shrinking a run (`shrink_run.py`)."""

from __future__ import annotations

from typing import Any

from msgspec import UNSET, UnsetType

from ...faults.plan import PlannedFault
from ...judging.conclusion.summary import ManyRuns
from ...store.evidence import StoredViolation
from ...store.stored_verdict import NotTested
from ...support.documents import Document
from ..results import UndecidedGroup


class PlanSize(Document, frozen=True, kw_only=True):
    """How many faults a plan has, and how long it lasts."""

    faults: int = 0
    seconds: float = 0


class TellingFolder(Document, frozen=True, kw_only=True, omit_defaults=True):
    """A node's saved data folder that is enough to reproduce a failure, without any fault.

    `request` is the request that a server refuses when it is started on that folder.
    """

    archive: str
    request: tuple[str, object, object] | None = None


class Shrunk(Document, frozen=True, kw_only=True):
    """What shrinking a real run has shown. It is stored with the run, without the paths and the finding.

    The smallest plan that still fails was run `of` times to measure how reliably it fails, and failed
    `failed` times. `runs` counts all runs that the shrinking took.
    """

    kind: str = ""
    before: PlanSize = PlanSize()
    after: PlanSize = PlanSize()
    failed: int = 0
    of: int = 0
    runs: int = 0
    complete: bool = False
    """Whether every smaller plan was tried."""
    original: tuple[int, int] = (0, 0)
    """How many runs of the original plan failed, and how many were made."""
    reduced: bool = False
    """Whether the plan differs from the original."""
    on_ext4: tuple[int, int] | None = None
    """How many runs failed on a milder disk that behaves like ext4, and how many were made."""
    harmful_files: tuple[str, ...] | None = None
    """Patterns of the files whose lost data causes it. Empty if no loss is needed, None if not known."""
    folders: dict[str, TellingFolder] = {}
    """The saved data folders that reproduce the failure, by node."""
    repeated: bool = False
    """Whether the violation showed again at all."""
    interrupted: bool = False
    faults: tuple[PlannedFault, ...] = ()
    """Those of the smallest plan."""
    files: tuple[str, ...] = ()
    """The path of the shrunk plan if there is one, and then that of a failing run if it `repeated`."""
    other_runs: tuple[str, ...] = ()
    """The kept runs that showed another bug."""
    plan: str | None = None
    """The path of the shrunk plan. None is written if the plan was not `reduced`."""
    replay: str = ""
    """The command that repeats the failure."""
    needs: tuple[str, ...] | UnsetType = UNSET
    """The faults without which the violation did not occur, if that was shown."""
    finding: str = ""
    """The ID of the run's finding, which may have changed."""


class RealFinding(StoredViolation, frozen=True, kw_only=True, omit_defaults=True):
    """A finding of a search on real processes, and the `run` that shows it best."""

    kind: str
    summary: str
    title: str
    finding: str
    runs: int
    seeds: tuple[int, ...]
    found_after: float
    workload: str
    settings: dict[str, Any]
    run: str
    known: bool
    shrunk: Shrunk | None = None


class SuspectedOutage(Document, frozen=True, kw_only=True):
    """An outage that a run could not prove. `settle` is a command that repeats the run to decide it."""

    seed: int
    state: str
    reason: str
    follow_ups: int
    run: str | None
    settle: str | None


class UndecidedRun(Document, frozen=True, kw_only=True):
    """A run without a verdict, and its folder if that was kept."""

    seed: int
    reason: str
    run: str | None


class UndecidedRealGroup(UndecidedGroup, frozen=True, kw_only=True):
    """The runs that had no verdict for one reason, and the folder of one of them."""

    explained: bool
    run: str | None


class UndecidedRealRuns(Document, frozen=True, kw_only=True):
    """The runs of a search that had no verdict."""

    runs: int
    seeds: tuple[UndecidedRun, ...]
    reasons: tuple[UndecidedRealGroup, ...]


class NeverTested(NotTested, frozen=True, kw_only=True, omit_defaults=True):
    """What no valid run of a search has tested."""

    faults: tuple[str, ...]
    roles: dict[str, tuple[str, ...]]
    checks: tuple[str, ...]
    values: tuple[str, ...]
    can_add_values: bool


class RealCoverage(Document, frozen=True, kw_only=True):
    """What a search on real processes has covered: the options of its valid runs, and the behaviour seen."""

    workloads: dict[str, int]
    nodes: dict[str, int]
    settings: dict[str, int]
    heavy_load: int
    faults: dict[str, int]
    fault_seconds: tuple[float, ...]
    """The lengths of the shortest and the longest fault."""
    under_faults: float | None
    """The share of the time in which a fault was on."""
    occurrences: int
    pairs: int
    """How many pairs of faults could be tried together."""
    pairs_not_reached: tuple[tuple[str, ...], ...]
    workloads_not_reached: tuple[str, ...]
    log_line_kinds: int
    error_kinds: int
    crash_points: int
    crash_points_hit: int
    leader_changes: int
    assertions: dict[str, bool]
    not_tested: NeverTested
    left_out: dict[str, str]
    """The default faults that a host can't have, each with the reason."""
    last_new_run: int
    """The number of the last run that showed something new."""


class RealVerdict(ManyRuns, frozen=True, kw_only=True):
    """The verdict of a search on real processes."""

    system: str
    on: str | None
    bugs: tuple[str, ...]
    first_seed: int
    seconds: float
    jobs: int
    cut_off: int
    """The runs that had not finished when the time was up."""
    valid_run: str | None
    violations: tuple[RealFinding, ...]
    suspicions: tuple[SuspectedOutage, ...]
    remarks: tuple[str, ...]
    undecided: UndecidedRealRuns
    coverage: RealCoverage
    next_seed: int | None
    longest_outage: str = ""
    """That one of the `remarks` which tells of the longest outage of a run that passed."""
