"""The verdicts of `explore` (`search/verdict.py`, `search/real/verdict.py`), and the result of `shrink`.

`explore` searches for failures with many runs, and has three kinds of verdict:

    SimulatedSearch   random simulated runs, one for each seed
    CrashSearch       one simulated scenario, with a crash at each of its points in turn
    RealSearch        runs on real processes

`shrink` repeats a failed real run with ever smaller plans of faults (`Shrunk`). A finding is a set of
failures that look alike, and a known one has been accepted by the user.

These classes only declare the JSON fields that the reports read. Each verdict has `valid` and `reason` from
`Conclusion`.
"""

from __future__ import annotations

from msgspec import field

from . import Document
from .evidence import StoredViolation
from .verdict import Conclusion, NotTested


class Extent(Document, frozen=True, kw_only=True):
    """What a simulated search has covered: its runs by number of `nodes`, and the states reached."""

    nodes: dict[str, int] = {}
    states: int = 0
    late_states: int = 0
    """How many states only the second half of the runs reached."""
    last_new_state: int | None = None
    """The number of the last run that reached a new state."""
    unused_faults: tuple[str, ...] = ()


class RuleCoverage(Document, frozen=True, kw_only=True):
    """How often each protocol rule, note and expected event (milestone) occurred in a sample of `runs`.

    The counts are grouped by workload, and then by fault.
    """

    runs: int = 0
    milestones: dict[str, dict[str, dict[str, int]]] = {}
    rules: dict[str, dict[str, dict[str, int]]] = {}
    notes: dict[str, dict[str, dict[str, int]]] = {}
    unreached: tuple[str, ...] = ()


class ViolatedKind(StoredViolation, frozen=True, kw_only=True):
    """A kind of violation that a simulated search found, and the replay `file` of its first seed."""

    runs: int = 0
    seeds: tuple[int, ...] = ()
    file: str | None = None


class KnownFinding(Document, frozen=True, kw_only=True):
    """A known finding that showed in some runs."""

    finding: str
    runs: int


class UndecidedSeed(Document, frozen=True, kw_only=True):
    """A simulated run without a verdict."""

    seed: int
    reason: str
    file: str | None = None


class UndecidedGroup(Document, frozen=True, kw_only=True):
    """The runs that had no verdict for one reason, and the folder of one of them."""

    reason: str
    runs: int
    seeds: tuple[int, ...] = ()
    run: str | None = None


class Undecided(Document, frozen=True, kw_only=True):
    """The runs of a search that had no verdict."""

    runs: int = 0
    seeds: tuple[UndecidedSeed, ...] = ()
    reasons: tuple[UndecidedGroup, ...] = ()


class SimulatedSearch(Conclusion, frozen=True, kw_only=True):
    """The verdict of a search in simulation."""

    system: str
    runs: int
    first_seed: int
    seconds: float
    virtual_hours: float
    violations: tuple[ViolatedKind, ...] = ()
    known: tuple[KnownFinding, ...] = ()
    unrepeated: tuple[int, ...] = ()
    """The seeds whose violation did not show again when they were repeated."""
    undecided: Undecided = Undecided()
    longest_outage: str = ""
    not_tested: NotTested = NotTested()
    extent: Extent | None = None
    milestones: dict[str, int] = {}
    """For each event that a good search should reach, how many runs did."""
    coverage: RuleCoverage = RuleCoverage()


class CrashPoint(Document, frozen=True, kw_only=True):
    """A simulated crash of `node` right after its `ordinal`th action of the kind `after`.

    The node loses power if `power` is set, and is killed otherwise.
    """

    node: str
    after: str
    ordinal: int
    power: bool


class HarmfulCrash(StoredViolation, frozen=True, kw_only=True):
    """A violation that follows from a crash at one point."""

    crash: CrashPoint


class CrashSearch(Conclusion, frozen=True, kw_only=True):
    """The verdict of a search that crashes a node at each possible point of a scenario in turn.

    `files` has a replay file for each kind of violation.
    """

    points: int
    tried: int
    seconds: float
    violations: tuple[HarmfulCrash, ...] = ()
    files: dict[str, str] = {}


class PlanSize(Document, frozen=True, kw_only=True):
    """How many faults a plan has, and how long it lasts."""

    faults: float = 0
    seconds: float = 0


class Trigger(Document, frozen=True, kw_only=True):
    """The event that starts a fault: a node's `effect`, such as a disk call.

    It counts only between the seconds `after` and `until`.
    """

    effect: str = ""
    where: dict[str, object] = {}
    after: float | None = None
    until: float | None = None


class FaultOfPlan(Document, frozen=True, kw_only=True):
    """One entry of a fault plan's file."""

    fault: str
    at: float | None = None
    lasts: float | None = field(default=None, name="for")
    target: str | tuple[str, ...] | None = None
    when: Trigger | None = None
    parameters: dict[str, object] = {}


class PlannedFaults(Document, frozen=True, kw_only=True):
    """The faults of a plan's file."""

    faults: tuple[FaultOfPlan, ...] = ()


class TellingFolder(Document, frozen=True, kw_only=True):
    """A node's saved data folder that is enough to reproduce a failure, without any fault.

    `request` is the request that a server refuses when it is started on that folder.
    """

    archive: str
    request: tuple[str, object, object] | None = None


class Shrunk(PlannedFaults, frozen=True, kw_only=True):
    """What shrinking a real run has shown. `faults` are those of the smallest plan that still fails.

    That plan was run `of` times to measure how reliably it fails, and failed `failed` times. `runs` counts
    all runs that the shrinking took.
    """

    kind: str = ""
    before: PlanSize = PlanSize()
    after: PlanSize = PlanSize()
    runs: int = 0
    failed: int = 0
    of: int = 0
    original: tuple[int, int] = (0, 0)
    """How many runs of the original plan failed, and how many were made."""
    complete: bool = False
    """Whether every smaller plan was tried."""
    reduced: bool = False
    """Whether the plan differs from the original."""
    repeated: bool = False
    """Whether the violation showed again at all."""
    needs: tuple[str, ...] | None = None
    """The faults without which the violation did not occur, if that was shown."""
    on_ext4: tuple[int, int] | None = None
    """How many runs failed on a milder disk that behaves like ext4, and how many were made."""
    harmful_files: tuple[str, ...] | None = None
    """Patterns of the files whose lost data causes it. Empty if no loss is needed, None if not known."""
    folders: dict[str, TellingFolder] = {}
    """The saved data folders that reproduce the failure, by node."""
    files: tuple[str, ...] = ()
    """The path of the shrunk plan if there is one, and then that of a failing run if it `repeated`."""
    plan: str | None = None
    """The path of the shrunk plan. None is written if the plan was not `reduced`."""


class RealFinding(StoredViolation, frozen=True, kw_only=True):
    """A finding of a search on real processes, and the `run` that shows it best."""

    finding: str
    run: str
    known: bool = False
    found_after: float = 0.0
    workload: str = ""
    settings: dict[str, object] = {}
    shrunk: Shrunk | None = None


class Suspicion(Document, frozen=True, kw_only=True):
    """An outage that a run could not prove. `settle` is a command that repeats the run to decide it."""

    seed: int
    state: str
    reason: str
    run: str | None = None
    settle: str | None = None


class RealCoverage(Document, frozen=True, kw_only=True):
    """What a search on real processes has covered: the options of its valid runs, and the behaviour seen."""

    workloads: dict[str, int] = {}
    workloads_not_reached: tuple[str, ...] = ()
    nodes: dict[str, int] = {}
    settings: dict[str, int] = {}
    heavy_load: int = 0
    faults: dict[str, int] = {}
    fault_seconds: tuple[float, ...] = ()
    """The lengths of the shortest and the longest fault."""
    under_faults: float | None = None
    """The share of the time in which a fault was on."""
    pairs: int = 0
    """How many pairs of faults could be tried together."""
    pairs_not_reached: tuple[tuple[str, ...], ...] = ()
    log_line_kinds: int = 0
    error_kinds: int = 0
    leader_changes: int = 0
    crash_points: int = 0
    crash_points_hit: int = 0
    assertions: dict[str, bool] = {}
    not_tested: NotTested = NotTested()
    last_new_run: int = 0
    """The number of the last run that showed something new."""


class RealSearch(Conclusion, frozen=True, kw_only=True):
    """The verdict of a search on real processes."""

    runs: int = 0
    cut_off: int = 0
    """The runs that had not finished when the time was up."""
    next_seed: int | None = None
    valid_run: str | None = None
    violations: tuple[RealFinding, ...] = ()
    suspicions: tuple[Suspicion, ...] = ()
    remarks: tuple[str, ...] = ()
    undecided: Undecided = Undecided()
    coverage: RealCoverage = RealCoverage()
