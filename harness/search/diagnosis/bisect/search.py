"""The bisection loop: runs the most informative revision, updates the probabilities, and repeats.

It begins with the bad revision, to measure the failure rate. In every other revision, runs that failed
elsewhere come first. If nothing relevant changed in between, one of them fails at once.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import chain, count, filterfalse, islice
from math import ceil
from time import monotonic
from typing import TYPE_CHECKING, Any, NamedTuple

from ....errors import HarnessError, UsageError
from ....judging.conclusion.summary import conclude_runs
from ....judging.conclusion.tally import Tally
from ....support.resources import workers
from ....support.workers import Job, Pool
from .revision_runs import Recording, RevisionRuns, Shown, is_drawn

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ....simulation.replay_file import Replay
    from .suspects import Suspects

DEFAULT_TIME = 600.0
MIN_CONFIDENCE = 0.99
"""Probability that a commit must reach before it is named."""
LEARNING_FAILURES = 5
"""Failures of the bad revision from which the rate is learnt."""
LEARNING_TIME_SHARE = 0.25
"""Share of the time limit for measuring that rate."""
NEARBY_RUNS = 8
"""How many variations of the replay are run on a revision, before randomly generated cases."""
MIN_RUNS_PER_TURN = 50
"""Minimum runs of a revision at a time. Switching to a revision takes about as long."""
MIN_REPORTED_PROBABILITY = 0.001
"""Commits with a lower probability are not reported."""
MAX_KNOWN_FAILURES = 6
"""The most cases that failed on other revisions, and are tried first on a new one."""
MAX_REFUSED_RUNS = 3
"""Number of runs that could not be carried out, after which a revision counts as broken."""
MAX_RUNS_WITHOUT_EVIDENCE = 50
"""A revision also counts as broken after this many runs in a row that neither pass nor show the failure."""


class Tested(NamedTuple):
    """The results for one revision. `reason` explains why it could not be run."""

    commit: str
    runs: int = 0
    failed: int = 0
    reason: str = ""


@dataclass(frozen=True)
class Answer:
    """The result of a bisection."""

    suspects: tuple[tuple[str, float], ...]
    """The commits that may have introduced the failure, with their probabilities, most likely first."""
    good: str
    """The good revision. As a suspect, it represents all older commits."""
    of: int
    """How many commits there were."""
    tested: tuple[Tested, ...]
    """The revisions that were run, the oldest first."""
    rate: float
    """The failure rate in revisions that have the bug."""
    seconds: float
    replay: Replay | None
    """A run that fails with the commit and not before it. None means the given replay."""
    is_real: bool = False
    """Whether the runs were on real processes, where one may pass although it has the bug."""

    @property
    def commit(self) -> str | None:
        """The commit that introduced the failure, if its probability is high enough."""
        first, chance = self.suspects[0]
        return first if chance >= MIN_CONFIDENCE and first != self.good else None


def likely_suspects(suspects: Suspects) -> tuple[tuple[str, float], ...]:
    """Return the commits that are worth reporting, with their probabilities, the likeliest first."""
    chances = sorted(zip(suspects.ids, suspects.chances(), strict=True), key=lambda pair: -pair[1])
    return tuple(pair for pair in chances if pair[1] >= MIN_REPORTED_PROBABILITY) or tuple(chances[:1])


@dataclass
class Bisection:
    """A search for the commit that introduced a failure. Revisions are known by their index in `suspects`.

    `wanted` are IDs of findings or kinds of violations. If the replay itself shows one of these kinds in the
    bad revision, only that finding counts. `progress` gets the number of runs, the number of commits that
    are still likely, and the elapsed seconds.
    """

    revision_runs: RevisionRuns
    suspects: Suspects
    wanted: set[str]
    seconds: float
    interrupted: Callable[[], bool]
    progress: Callable[[int, int, float], object]
    jobs: int | None = None

    def __post_init__(self) -> None:
        self._began = monotonic()
        self._near = filterfalse(is_drawn, count(1))
        self._drawn = filter(is_drawn, count(1))
        self._seen: dict[int, dict[int, bool]] = defaultdict(dict)
        """By revision and number of a run: whether it failed."""
        self._broken: dict[int, str] = {}
        """Why a revision can't be run."""
        self._passes: dict[int, Tally] = defaultdict(Tally)
        """By revision: its drawn runs that were valid."""
        self._known = [0]
        """The replay itself, and runs that failed somewhere, the newest last."""
        self._left = len(self.suspects.ids) - 1

    def find(self) -> Answer:
        """Search for at most `seconds`, and return the commits that most likely introduced the failure.

        Raises:
            UsageError: the bad revision doesn't show the failure, or it was introduced more than once.
        """
        self._learn()
        return self._answer(self._narrow_down())

    @contextmanager
    def _results(self, job: Job, numbers: Iterable[int]) -> Iterator[Iterator[tuple[int, Any]]]:
        """Make runs in new processes. In this one, the revisions would be loaded one over the other."""
        with Pool(job, workers(self.jobs)) as pool:
            yield pool.results(numbers)

    @property
    def _elapsed(self) -> float:
        return monotonic() - self._began

    def _learn(self) -> None:
        """Learn from the bad revision how often runs fail.

        Raises:
            UsageError: it can't be run, or none fails.
        """
        bad = len(self.suspects.ids) - 1
        self.revision_runs.tree.check_out(self.suspects.ids[bad])
        with self._results(self.revision_runs, [0]) as shown:
            itself = next(seen for _, seen in shown)
        if not self.wanted or self.wanted.intersection(itself.kinds):
            self.wanted = {itself.finding}
        until = self.seconds * LEARNING_TIME_SHARE
        self._run(bad, lambda failed, _: failed >= LEARNING_FAILURES or self._elapsed >= until, learning=True)
        if bad in self._broken:
            raise UsageError(f"{self.suspects.ids[bad][:12]} can't be run: {self._broken[bad]}")
        if self._failing(bad) is None:
            raise UsageError(
                f"{self.suspects.ids[bad][:12]} doesn't have the failure: the replay passes, and so do "
                f"{len(self._seen[bad]):,} similar runs. Name a failing revision with --bad."
            )

    def _narrow_down(self) -> int:
        """Run revisions until one commit is likely enough or time is up, and return the likeliest.

        Raises:
            UsageError: no single commit can have introduced the failure.
        """
        while True:
            chances = self.suspects.chances()
            best = chances.index(max(chances))
            if not chances[best]:
                raise UsageError(
                    "No single commit explains the failure: the failing revisions share no commit after the "
                    "good one. Name an older revision with --good."
                )
            self._left = sum(chance >= MIN_REPORTED_PROBABILITY for chance in chances)
            runs = max(MIN_RUNS_PER_TURN, ceil(2 / self.suspects.rate))
            if chances[best] >= MIN_CONFIDENCE:
                place = self._unconfirmed(best)
            else:
                place = self.suspects.telling(runs, without=self._broken)
            if place is None or self._over():
                return best
            self._run(place, partial(self._enough, place, runs))

    def _enough(self, place: int, runs: int, _failed: int, passed: int) -> bool:
        """Return whether to switch to another revision. Switching is slow: processes must start."""
        if self._over():
            return True
        if passed < runs or (passed - runs) % MIN_RUNS_PER_TURN:
            return False
        suspects = self.suspects
        return (
            max(suspects.chances()) >= MIN_CONFIDENCE or suspects.telling(runs, without=self._broken) != place
        )

    def _answer(self, best: int) -> Answer:
        chances = self.suspects.chances()
        ids = self.suspects.ids
        number = self._failing(best)
        return Answer(
            suspects=likely_suspects(self.suspects),
            good=ids[0],
            of=len(ids) - 1,
            tested=tuple(
                Tested(ids[place], len(seen), sum(seen.values()), self._broken.get(place, ""))
                for place, seen in sorted(self._seen.items())
            ),
            rate=self.suspects.rate,
            seconds=self._elapsed,
            replay=self._recorded(best, number) if number and chances[best] >= MIN_CONFIDENCE else None,
        )

    def _over(self) -> bool:
        return self.interrupted() or self._elapsed >= self.seconds

    def _failing(self, place: int) -> int | None:
        """Return the number of a run that failed in a revision, the replay itself if it did."""
        return min((number for number, failed in self._seen[place].items() if failed), default=None)

    def _unconfirmed(self, best: int) -> int | None:
        """Return the index of the commit `best` or of its parent, if that must still be run, or else None.

        Before a commit is blamed, the same run has to fail with it and pass without it, as evidence for the
        user.
        """
        before = self.suspects.before[best]
        number = self._failing(best)
        if best == 0 or best in self._broken:
            return None
        if number is None:
            return best
        if before in self._broken or number in self._seen[before]:
            return None
        self._known.append(number)
        return before

    def _run(self, place: int, enough: Callable[[int, int], bool], *, learning: bool = False) -> None:
        """Run cases with one revision until one fails or `enough` says to stop.

        With `learning`, a failure doesn't stop it. The cases that failed in other revisions come first, then
        variations of the replay, and then random ones. `enough` gets how many of the random ones failed and
        passed.
        """
        self.revision_runs.tree.check_out(self.suspects.ids[place])
        seen = self._seen[place]
        unseen = [number for number in dict.fromkeys([0, *reversed(self._known)]) if number not in seen]
        known = unseen[:MAX_KNOWN_FAILURES]
        waiting = {*known}
        failed = 0
        passed = 0
        without_evidence = 0
        numbers = chain(known, islice(self._near, NEARBY_RUNS), self._drawn)
        try:
            with self._results(self.revision_runs, numbers) as shown:
                for number, alone in shown:
                    result = self._with_doubts(place, number, alone)
                    waiting.discard(number)
                    fails = not self.wanted.isdisjoint((result.finding, *result.kinds))
                    if not result.reason:
                        seen[number] = fails
                    # Another failure may hide this one. In the bad revision, that only lowers the rate.
                    may_hide = result.objection and not (fails or learning)
                    if result.reason or may_hide:
                        without_evidence += 1
                        if self._gives_up(place, without_evidence, result):
                            return
                        continue
                    by_chance = number not in known and is_drawn(number)
                    without_evidence = 0
                    self.suspects.saw(place, fails=fails, by_chance=by_chance)
                    failed = failed + (by_chance and fails)
                    passed = passed + (by_chance and not fails)
                    if fails and number not in known:
                        self._known.append(number)
                    self.progress(sum(map(len, self._seen.values())), self._left, self._elapsed)
                    if (fails and not learning) or (enough(failed, passed) and not waiting):
                        return
        except HarnessError as error:
            self._broken[place] = str(error)

    def _with_doubts(self, place: int, number: int, shown: Shown) -> Shown:
        """Return a run's result, with an objection added if the revision's valid runs together prove nothing.

        A revision that refuses every read passes each run, whether or not it has the bug.
        """
        if shown.run is None or shown.objection or not is_drawn(number):
            return shown
        self._passes[place].add(shown.run)
        summary = conclude_runs(self._passes[place])
        return shown if summary.valid is True else shown._replace(objection=summary.reason)

    def _gives_up(self, place: int, runs: int, last: Shown) -> bool:
        """Return whether to stop running a revision whose last `runs` neither showed nor ruled out the bug.

        After too many such runs, the revision is recorded as one that can't be tested.
        """
        if runs < (MAX_RUNS_WITHOUT_EVIDENCE if self._seen[place] else MAX_REFUSED_RUNS):
            return self._over()
        self._broken[place] = last.reason or last.objection
        return True

    def _recorded(self, place: int, number: int) -> Replay:
        """Return a run of a revision as a replay."""
        self.revision_runs.tree.check_out(self.suspects.ids[place])
        with self._results(Recording(self.revision_runs), [number]) as recorded:
            replayed: Replay = next(recorded)[1]
            return replayed
