"""Works out which failures a known finding covers, its scope (`findings/scope.py`), from its runs.

A finding is a set of failures that look alike. A known one has been accepted by the user, and covers the
failures within its `Scope`. `Marks` holds the user's known findings. A scope has four parts:

    symptoms       what the violations looked like
    needs          the faults that a run must have had. Each `Need` lists groups, of which one is enough.
                   A group holds the faults that can replace each other: a power cut is in the group "kill"
    consequences   other violations that followed in the same runs, and are covered with it
    settings       the configurations of its runs (`findings/configuration.py`)

A case is the description of a simulated run. The scope is tested by running changed copies of the finding's
cases.

A group is needed if each run of the finding had it, and none fails without it. Only simulation can show
the second part. Leaving a fault out also changes the timing, so each run is tried under several seeds. If no
single group is needed, the bug needs one of several, as a stale read needs a partition or a pause.

With few runs, it may be chance that all had one fault. New cases are therefore drawn with nothing but kills,
pauses or partitions, to see whether another fault does as well. They have the workloads and settings of the
finding's runs.

No run is used that today's code doesn't repeat exactly, since that code may have a second bug, which would
then count as known. A second bug that shows only in a changed case is still taken for the first.

Of real runs it is known only which faults came before the violation. Until such a finding is shrunk, any one
of those that its runs have in common will do.
"""

from __future__ import annotations

import datetime as dt
import re
import time
from contextlib import closing, suppress
from functools import cached_property
from itertools import combinations, islice
from typing import TYPE_CHECKING

from msgspec import structs

from ..errors import HarnessError, UndecidedError, UsageError
from ..judging.repeats.known_faults import without_faults
from ..simulation.check_case import assess
from ..simulation.repetition import repeat
from ..simulation.replay_file import read_replay
from ..simulation.simulate import simulate
from ..spec.record import read_record
from ..spec.resolve import resolve
from ..store.directory import RunDirectory
from ..store.findings.catalog import SMALLEST, findings
from ..store.findings.configuration import Configuration, configuration_of
from ..store.findings.fingerprint import all_fingerprints, broader_ids
from ..store.findings.grouping import Grouping
from ..store.findings.index import Index
from ..store.findings.known import Marks
from ..store.findings.marks import change_remark
from ..store.findings.outages import scope_of_outages
from ..store.findings.scope import Failure, Need, Scope, Settings, groups_of
from ..store.recognise import REPLAY
from .generate.cases import draw, surveyed
from .generate.space import Limits, Vocabulary, open_space

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from ..spec.run_spec import RunSpec
    from ..store.findings.catalog import Finding
    from ..store.findings.marks import Remark

RUNS_FOR_A_FAULT = 24
"""How many runs test whether a bug needs a fault."""
MAX_CASES = 8
"""At most this many of a bug's failed runs are varied to test whether the bug needs a fault."""
SUBSTITUTES = ("kill", "pause", "partition")
"""The faults that are each tried alone, in new cases, to see whether they show the bug too."""
LAST_TO_COVER_WHOLE_RUNS = (0, 10, 0)
"""Up to this release, a known finding covered all violations of a run, except for those of real servers."""


def marks_for_search(
    store: Path, also_known: Mapping[str, dt.date] | None = None, *, before: str | None = None
) -> Marks:
    """Load the user's marks on the findings of a store, so that a search can recognise known bugs.

    Each known finding has a scope, which says which failures it covers. The scope may be missing or
    incomplete if the finding is from an earlier release, was marked without the store, or is from a campaign
    file (`also_known`). It is then derived from the finding's stored runs, if there are any, and saved. Only
    runs from before the time `before` are used for that, since the later ones are still to be judged.

    Raises:
        UsageError: the known findings can't be understood, or the store can't be written.
    """
    marks = Marks.of_store(store).with_known(also_known or {})
    has_known_findings = any(map(marks.is_known, marks.remarks))  # `remarks` has an entry for each noted ID
    if not (store.is_dir() and has_known_findings):
        return marks
    with closing(Index(store)) as index:
        index.refresh(time.time_ns())
        found = findings(index, marks.today)
        grouping = Grouping(index, marks.today, before)
    for finding in found:
        # A finding that the user has merged into this one keeps its own ID and scope.
        for name in (finding.id, *finding.also):
            # The user may have made it known under the ID that an earlier release gave it.
            is_known = marks.is_known(name, finding.former_ids)
            is_due = is_known and not _is_complete(marks.scope_of(name))
            if is_due and (scope := _first_scope(finding, name, grouping, store)):
                change_remark(store, name, **scope._asdict())
    return Marks.of_store(store).with_known(also_known or {})


def _first_scope(finding: Finding, name: str, grouping: Grouping, store: Path) -> Scope | None:
    if finding.is_proved:
        return completed_scope(name, grouping, store, is_marked=True)
    scope = scope_of_outages(finding.nights)
    return scope and scope._replace(settings=(finding.scope or Scope()).settings or scope.settings)


def completed_scope(
    finding: str, grouping: Grouping, store: Path, *, is_marked: bool = False, settings: Settings = None
) -> Scope | None:
    """Return the scope of a known finding, which says which later failures count as that finding.

    Parts that are missing from the stored scope are derived from the finding's stored runs. If it has no
    runs, the stored scope is returned as it is, or None.

    `is_marked` says that the finding was already marked as known. In earlier releases, a known finding
    covered all violations of its runs, so the scope then includes all violations of the runs from those
    releases. `settings` are the configurations that the user wants covered, in place of those of the runs.
    """
    scope = grouping.marks.scope_of(finding)
    if settings is not None:
        scope = (scope or Scope())._replace(settings=settings)
    if _is_complete(scope):
        return scope
    chosen = scope or Scope()
    failures = {
        path: failure
        for path, failure in _failures_of(finding, grouping).items()
        if chosen.covers(failure.settings)
    }
    if not failures:
        return scope
    covered_whole = [path for path in failures if is_marked and _was_covered_whole(store / path)]
    consequences = _consequences(finding, grouping, failures, covered_whole)
    if chosen.needs is None:
        settings = chosen.settings or _settings_of(
            failures, grouping.marks.mark_of(finding), store, is_marked=is_marked
        )
        failures = {
            path: failure
            for path, failure in failures.items()
            if Scope(settings=settings).covers(failure.settings)
        }
        chosen = _symptoms_and_needs(finding, failures, store)._replace(settings=settings)
    return chosen._replace(consequences=consequences)


def _settings_of(failures: Mapping[str, Failure], mark: Remark, store: Path, *, is_marked: bool) -> Settings:
    """Return the configurations that a finding was seen with, or None if a mark has to cover all.

    A mark that rests on runs of an earlier release keeps its meaning, and covers all. If a finding was marked
    without its store, the runs from before that moment are the ones that the user meant.
    """
    records = {path: RunDirectory(store / path).read("run.json") for path in failures}
    if is_marked:
        meant = [
            path for path in failures if dt.datetime.fromisoformat(records[path]["started"]) <= mark.marked_at
        ]
        seen = {failures[path].settings for path in meant or failures}
    else:
        seen = {
            _of_old_run(store / path) if failure.settings is None else failure.settings
            for path, failure in failures.items()
        }
    return None if None in seen else tuple(sorted(settings or () for settings in seen))


def _of_old_run(run: Path) -> Configuration | None:
    """Return the configuration of a run that did not record it, or None if its system can't be loaded."""
    with suppress(UsageError):
        spec = read_record(RunDirectory(run)).spec
        return configuration_of(resolve(spec).system, spec.settings)
    return None


def _is_complete(scope: Scope | None) -> bool:
    """Return whether the record of which failures a known finding covers (its scope) needs nothing more.

    Early releases stored no scope at all, or none of the violations that follow. A scope without settings is
    complete: it is from a release in which a mark covered all.
    """
    return scope is not None and scope.needs is not None and scope.consequences is not None


def _was_covered_whole(run: Path) -> bool:
    """Return whether a run was made by an old release, in which one known finding could cover a whole run.

    In those releases, the run's other violations then counted as known too.
    """
    release = RunDirectory(run).read("run.json").get("splitbrain", "")
    return tuple(map(int, re.findall(r"\d+", release)[:3])) <= LAST_TO_COVER_WHOLE_RUNS


def _failures_of(finding: str, grouping: Grouping) -> dict[str, Failure]:
    """Return the stored runs of a finding, as a map from each run's path to the violation that shows it."""
    failures: dict[str, Failure] = {}
    listed_under = grouping.of_id(finding)  # another ID, if it was merged or its runs were shrunk
    for path, failures_of_run in grouping.failures.items():
        if listed_under not in grouping.of_runs[path]:
            continue
        ids_before_merging = grouping.marks.findings_of(failures_of_run)
        for failure, name in zip(failures_of_run, ids_before_merging, strict=True):
            if name == finding:
                failures.setdefault(path, failure)
    return failures


def _consequences(
    finding: str, grouping: Grouping, paths: Iterable[str], covered_whole: Collection[str]
) -> tuple[str, ...]:
    """Return the other violations that followed from a finding in the runs at `paths`.

    The violations of a real server never count as following from each other.
    """
    names = set()
    for path in paths:
        leading, *others = grouping.failures[path]
        if grouping.marks.finding_of(leading) == finding:
            # Only a real server's finding has a long ID. It never covered other violations, in any release.
            is_of_server = bool(broader_ids(leading.finding))
            were_all_covered = path in covered_whole and not is_of_server
            names |= {other.as_consequence for other in others if other.may_follow or were_all_covered}
    return tuple(sorted(names))


def _symptoms_and_needs(finding: str, failures: Mapping[str, Failure], store: Path) -> Scope:
    """Return a `Scope` that says what a finding's violations look like, and which faults the bug needs.

    `failures` maps the path of each of the finding's runs to its violation. If some of the runs can be
    simulated again, the needed faults are found by experiment. Otherwise they are guessed from the faults of
    the runs.
    """
    symptoms = tuple(sorted({failure.symptom for failure in failures.values()} - {""}))
    failed_under = [groups_of(failure.faults) for failure in failures.values()]
    simplest_first = sorted(failures, key=lambda path: len(failures[path].faults))
    # The finding's shrunk case comes first, if it has one.
    replays = [store / SMALLEST / f"{finding}.json", *(store / path / REPLAY for path in simplest_first)]
    seen = {failure.settings for failure in failures.values()}
    fitting = (
        case
        for case in _repeating(replays)
        if None in seen or configuration_of(resolve(case).system, case.settings) in seen
    )
    if cases := list(islice(fitting, MAX_CASES)):
        return Scope(symptoms, _Experiments(cases, failures.values(), failed_under).needs())
    # No case repeats, so none can be varied. If some run failed without faults, none is needed. Otherwise
    # any group that all runs share will do, or else any group of any run.
    if not all(failed_under):
        return Scope(symptoms, ())
    suspects = frozenset.intersection(*failed_under) or frozenset.union(*failed_under)
    return Scope(symptoms, (tuple(sorted(suspects)),))


def _repeating(replays: Iterable[Path]) -> Iterator[RunSpec]:
    """Yield the cases of those replay files that exist, and that still fail in the same way."""
    for path in replays:
        with suppress(UsageError, UndecidedError, HarnessError):  # its code may be gone, or not be allowed
            if path.is_file():
                replayed = read_replay(path)
                repeated = repeat(replayed)
                if repeated.same or repeated.assessment.kinds == replayed.expect.kinds:
                    yield repeated.case


class _Experiments:
    """Finds out which faults a finding needs, by running its failing cases without some of them."""

    def __init__(
        self, cases: Sequence[RunSpec], failures: Collection[Failure], failed_under: Iterable[frozenset[str]]
    ) -> None:
        self._cases = cases
        self._wanted = {(failure.finding, failure.symptom) for failure in failures}
        self._failed_under = set(failed_under)
        """The groups of faults of each run that has shown the finding, including the runs made here."""

    def needs(self) -> tuple[Need, ...]:
        """Return which faults the bug needs, as groups of interchangeable faults.

        Each item is one requirement, which any of its groups meets. If no single group is needed, the result
        is one requirement with as few groups as possible, or nothing.
        """
        for fault in SUBSTITUTES:
            self._try_alone(fault)
        groups = sorted(frozenset.union(*self._failed_under))
        needed = [(group,) for group in groups if self._is_needed((group,))]
        # A later run may have failed without a group that seemed to be needed.
        if needed := list(filter(self._was_always_met, needed)):
            # A power cut is in the group "kill" too, so needing both is the same as needing a power cut.
            return tuple(need for need in needed if need != ("kill",) or ("power-cut",) not in needed)
        choices = (need for size in range(2, len(groups) + 1) for need in combinations(groups, size))
        return tuple(islice(filter(self._is_needed, choices), 1))

    def _try_alone(self, fault: str) -> None:
        """Simulate new cases with no other fault than `fault`, to see whether it alone can trigger the bug.

        If a case shows the finding, its faults are added to `_failed_under`.
        """
        first = self._cases[0]
        is_shown = any(groups <= {fault} for groups in self._failed_under)
        if is_shown or fault not in resolve(first).system.tolerates:
            return
        with suppress(UsageError, UndecidedError, HarnessError):  # a single node can't be partitioned
            for seed in range(RUNS_FOR_A_FAULT):
                like = self._cases[seed % len(self._cases)]
                space = open_space(like.system, like.bugs, Limits(workload=like.workload, faults=(fault,)))
                case = draw(space.with_vocabulary(self._vocabulary).with_settings(like.settings), seed)
                if self._fails(case):
                    self._failed_under.add(groups_of(case.faults))
                    return

    @cached_property
    def _vocabulary(self) -> Vocabulary:
        return surveyed(self._cases[0].system, self._cases[0].bugs, Limits()).vocabulary

    def _was_always_met(self, need: Need) -> bool:
        """Return whether every run that has shown the finding had one of the kinds of fault in `need`."""
        return not any(groups.isdisjoint(need) for groups in self._failed_under)

    def _is_needed(self, need: Need) -> bool:
        """Return whether the bug shows only if a run has one of the kinds of fault in `need`.

        That is so if every failing run so far had such a fault, and the failing cases no longer show the bug
        when they are simulated without those faults.
        """
        if not self._was_always_met(need):
            return False
        for attempt in range(RUNS_FOR_A_FAULT):
            # Go through the cases with their own seeds, then with each seed plus 1, and so on.
            reseeds, place = divmod(attempt, len(self._cases))
            case = without_faults(self._cases[place], need)
            if self._fails(structs.replace(case, seed=case.seed + reseeds)):
                self._failed_under.add(groups_of(case.faults))
                return False
        return True

    def _fails(self, case: RunSpec) -> bool:
        resolved = resolve(case)
        violations = assess(resolved, simulate(case, resolved)).violations
        shown = all_fingerprints(resolved.system.name, violations)
        return any((found.id, found.symptom) in self._wanted for found in shown)
