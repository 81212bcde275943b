"""Runs the shrinker's candidates, in one process or several, to see which still fail.

Candidates are tried in order, and the first that fails is accepted. Workers try the next ones speculatively.
The accepted case and the number of counted runs don't depend on the number of workers.
"""

from __future__ import annotations

from collections import deque
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple, Self

from ...errors import HarnessError, UsageError
from ...simulation.check_case import assess
from ...simulation.repetition import check_case
from ...simulation.simulate import simulate
from ...spec.resolve import Resolved, resolve
from ...store.findings.fingerprint import fingerprint
from ...support.workers import Pool, WorkerDiedError
from .fairness import had_time_to_converge, has_enough_members, keeps_names

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ...judging.assessment import Assessment
    from ...spec.run_spec import RunSpec


class BudgetSpentError(Exception):
    """The runs or the time are used up."""


class Answer(NamedTuple):
    """Whether a candidate `fails` as wanted, and the IDs of the `symptoms` of all its violations."""

    fails: bool = False
    symptoms: tuple[str, ...] = ()


def symptoms_in(assessment: Assessment, resolved: Resolved) -> tuple[str, ...]:
    """Return the ID that each violation of a run would have as a finding of its own."""
    violations = assessment.violations
    return tuple(fingerprint(resolved.system.name, [violation]).id for violation in violations)


def try_case(case: RunSpec, resolved: Resolved, kind: str, finding: str = "") -> Answer:
    """Run a case, to see whether it shows that kind of violation (and finding). An unfair one shows none."""
    try:
        check_case(case, resolved)
        if not (keeps_names(case, resolved) and has_enough_members(case, resolved)):
            return Answer()
        outcome = simulate(case, resolved)
        if not had_time_to_converge(case, resolved, outcome):
            return Answer()
        assessment = assess(resolved, outcome)
    except (UsageError, HarnessError):
        return Answer()
    fails = kind in assessment.kinds and finding in ("", assessment.finding(resolved.system.name))
    return Answer(fails, symptoms_in(assessment, resolved))


class Trier:
    """Runs the shrinker's candidate cases to see which still fail, in this process or in workers.

    The candidates must use the same system, workload and faults as `origin`.

    Args:
        origin: the case whose names are resolved.
        kind: the violation to look for.
        finding: the required finding ID, if any.
        limit: the number of runs after which `BudgetSpentError` is raised, or None.
        spent: returns whether the time is used up.
        workers: the number of speculative processes. With 0, this process runs everything.
    """

    def __init__(
        self,
        origin: RunSpec,
        resolved: Resolved,
        kind: str,
        finding: str = "",
        *,
        limit: int | None,
        spent: Callable[[], bool],
        workers: int = 0,
    ) -> None:
        self.runs = 0
        self.by_symptom: dict[str, RunSpec] = {}
        """The first candidate that showed each symptom."""
        self._resolved = resolved
        self._wanted = kind, finding
        self._limit = limit
        self._spent = spent
        self._known: dict[str, Answer] = {}
        self._counted: set[str] = set()
        self._workers = workers
        self._pool = Pool(_CandidateRuns(origin, kind, finding), workers, longest=None)
        self._working: set[str] = set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        self._pool.__exit__()

    def first(self, cases: Iterable[RunSpec]) -> tuple[int, RunSpec] | None:
        """Return the index of the first case that fails, and the case.

        Raises:
            BudgetSpentError: runs or time are used up.
        """
        for number, (case, key) in enumerate(self._ahead(cases)):
            if self._spent():
                raise BudgetSpentError
            if key not in self._counted:
                if self._limit is not None and self.runs >= self._limit:
                    raise BudgetSpentError
                self.runs += 1
                self._counted.add(key)
            answer = self._answer(case, key)
            for symptom in answer.symptoms:
                self.by_symptom.setdefault(symptom, case)
            if answer.fails:
                return number, case
        return None

    def _ahead(self, cases: Iterable[RunSpec]) -> Iterator[tuple[RunSpec, str]]:
        """Yield cases in order, with their keys, while idle processes begin with the next ones."""
        waiting: deque[tuple[RunSpec, str]] = deque()
        source = iter(cases)
        while True:
            # Queue one more than there are workers, so that none is idle while a result is handled.
            waiting += [(case, repr(case)) for case in islice(source, self._workers + 1 - len(waiting))]
            self._collect(wait=False)
            for case, key in waiting:
                self._offer(case, key)
            if not waiting:
                return
            yield waiting.popleft()

    def _offer(self, case: RunSpec, key: str) -> None:
        if key not in self._known and key not in self._working and self._pool.offer(case):
            self._working.add(key)

    def _answer(self, case: RunSpec, key: str) -> Answer:
        if not self._workers and key not in self._known:
            self._known[key] = try_case(case, self._resolved, *self._wanted)
        while key not in self._known:
            self._offer(case, key)
            self._collect(wait=True)
        return self._known[key]

    def _collect(self, *, wait: bool) -> None:
        """Collect the available results. With `wait`, block until there is one."""
        try:
            for case, answer in self._pool.collect(None if wait else 0):
                key = repr(case)
                self._working.remove(key)
                self._known[key] = answer
        except WorkerDiedError as error:
            raise HarnessError(
                "A process that tried smaller cases died; was it killed, or out of memory?"
            ) from error


class _CandidateRuns(NamedTuple):
    """The worker task that runs candidates."""

    origin: RunSpec
    kind: str
    finding: str

    def prepare(self) -> Callable[[RunSpec], Answer]:
        return partial(try_case, resolved=resolve(self.origin), kind=self.kind, finding=self.finding)
