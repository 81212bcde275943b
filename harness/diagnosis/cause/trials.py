"""Repeats a run with one small alteration of the system's code, to see whether its violation goes away.

This is predicate switching (Zhang, Gupta and Gupta, 2006) and mutation-based fault localisation (Moon, Kim,
Kim and Yoo, 2014). A simulated run repeats exactly, so whatever differs is due to the alteration.
"""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from contextlib import suppress
from functools import partial
from time import process_time
from typing import TYPE_CHECKING, Any, NamedTuple

from ...backends.sim.watchdog import StuckError, time_limit
from ...errors import HarnessError
from ...simulation.check_case import assess
from ...simulation.simulate import simulate
from .alterations import alterations
from .horizon import Horizon

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import CodeType

    from ...runner.resolve import Resolved
    from ...runner.spec import RunSpec
    from ...simulation.simulate import Outcome
    from .alterations import Alteration
    from .probes import Probes
    from .sites import Site

ALWAYS = range(sys.maxsize)
"""The steps of an alteration that is a change of the code."""
LONGER, MORE_STEPS, MORE_SECONDS = 3, 300, 0.1
"""An altered run is given up when it takes so many times as long as the unaltered one, and so much more."""
SERVED = 0.8
"""A system still works if it serves this share of the operations that it did."""
SAID = ("process", "f", "key", "value")
"""The fields by which lines of two histories are compared."""


class Trial(NamedTuple):
    """An alteration at the site with that `number`, in some steps of a run; the first step is 1."""

    number: int
    code: CodeType
    site: Site
    alteration: Alteration
    steps: range = ALWAYS


class Behaviour(NamedTuple):
    """What a run did, as far as runs are compared."""

    kinds: tuple[str, ...]
    """Of its violations."""
    served: int
    """Operations that were ok."""
    effects: Counter[tuple[str, str]]
    """Messages and records by node and type; notes and lines of the history with what they say."""
    steps: int


class Subject:
    """A case that is run again and again, up to the virtual time `until` or its first crash."""

    def __init__(self, case: RunSpec, resolved: Resolved, probes: Probes, until: int | None) -> None:
        self._case, self._resolved, self._probes, self._until = case, resolved, probes, until
        self._horizon: Horizon
        self._most_steps = sys.maxsize
        began = process_time()
        self.usual = self._behaviour(self._simulate())
        self._most_steps = LONGER * self.usual.steps + MORE_STEPS
        self._most_seconds = LONGER * (process_time() - began) + MORE_SECONDS

    def possible(self, is_late: Callable[[], bool]) -> dict[Trial, list[int]]:
        """Return each alteration that would change something in the run, and the steps in which it would.

        If it is late, those found so far.
        """
        found: dict[tuple[int, Alteration], dict[int, None]] = defaultdict(dict)
        sites = self._probes.sites

        def see(number: int, value: Any, *parameters: Any) -> Any:
            for each in alterations(sites[number][1], value, parameters):
                found[number, each][self._horizon.step] = None
            return value

        with suppress(HarnessError), time_limit(is_late, "It took too long."), self._probes.installed(see):
            self._simulate()
        return {Trial(number, *sites[number], each): list(steps) for (number, each), steps in found.items()}

    def repeats(self) -> bool:
        """Tell whether idle probes leave the run as it was. An edited file or a changed global may not."""
        return self._run(lambda _number, value, *_parameters: value, None) == self.usual

    def altered(self, trial: Trial) -> Behaviour | None:
        """Run it with an alteration. Return None if that breaks the run, or makes it much longer."""

        def see(number: int, value: Any, *parameters: Any) -> Any:
            if number != trial.number or self._horizon.step not in trial.steps:
                return value
            return alterations(trial.site, value, parameters).get(trial.alteration, value)

        return self._run(see, trial.code)

    def is_cured_by(self, trial: Trial) -> bool:
        """Tell whether it has no violation with an alteration."""
        seen = self.altered(trial)
        return seen is not None and not seen.kinds

    def is_harmed_by(self, trial: Trial) -> bool:
        """Tell whether an alteration gives it a new kind of violation, or keeps it from serving."""
        seen, usual = self.altered(trial), self.usual
        return seen is None or not {*seen.kinds} <= {*usual.kinds} or seen.served < SERVED * usual.served

    def _run(self, see: Callable[..., Any], only: CodeType | None) -> Behaviour | None:
        for _ in range(2):  # the first time, a garbage collection may have used up the time
            try:
                is_late = partial(_is_past, process_time() + self._most_seconds)
                with time_limit(is_late, "The altered run took too long."):
                    with self._probes.installed(see, only):
                        outcome = self._simulate()
                    return self._behaviour(outcome) if outcome.steps <= self._most_steps else None
            except StuckError:
                continue
            except Exception:  # noqa: BLE001  altered code may hand anything to clients and checkers
                break
        return None

    def _simulate(self) -> Outcome:
        self._horizon = horizon = Horizon(self._until, self._most_steps)
        return simulate(
            self._case,
            self._resolved,
            census=True,
            prepare=horizon.prepare,
            interrupted=horizon.is_over,
            enough=lambda _history, _notes: False,
        )

    def _behaviour(self, outcome: Outcome) -> Behaviour:
        served = sum(each["type"] == "ok" for each in outcome.lines)
        effects = Counter(outcome.census)
        for node, notes in outcome.notes.items():
            effects.update((node, f"{each.kind} {each.fields}") for each in notes)
        effects.update((each["type"], repr([*map(each.get, SAID)])) for each in outcome.lines)
        return Behaviour(assess(self._resolved, outcome).kinds, served, effects, outcome.steps)


def _is_past(seconds: float) -> bool:
    return process_time() > seconds
