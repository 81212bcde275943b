"""A conviction by a history from anywhere is looked at again: does it rest on how the file was read?

What a file may mean instead is found by `checkers/readings.py`. Here it is tried, and the verdict names the
option that says so.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, Protocol

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.checkers.isolation.levels import LEVELS, OF_REGISTERS, REGISTERS, SEQUENTIAL, is_strong
from splitbrain.checkers.models.base import ModelMismatch
from splitbrain.checkers.readings import find_reading
from splitbrain.histories.errors import HistoryError
from splitbrain.histories.joined_runs import joined_runs
from splitbrain.histories.text_numbers import as_numbers
from splitbrain.histories.time_order import are_joined_logs, by_time, overlapping
from splitbrain.histories.unwritten import made_up, without_unwritten

from .. import registry
from ..errors import UsageError
from .readings import shown_beginning

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.checkers.beginnings import Beginning
    from splitbrain.checkers.budget import Budget
    from splitbrain.checkers.models import Model
    from splitbrain.checkers.result import CheckResult, Valid
    from splitbrain.histories import History

    from .deciding import Asked

WORK = 2_000_000
"""Configurations that another reading may cost; a history is convicted or cleared by far fewer."""
MANY = 10
"""So many different values that nobody wrote are no system's invention; so many operations are no example."""
STRANGE = {"garbage-read", "duplicate-elements"}
"""Anomalies of transactions that show what nobody wrote."""
TOLD = 30
"""So many operations show by their order whether a push and a pop are those of a queue."""
ALONE = (
    "The file tells of one client, and others may have written what it read: check their logs together, in"
    " one file or folder. If there was no other: say --order lines. Then"
)
JOINED = (
    "The file seems to hold one client's log behind another's, without time stamps, so nothing tells what"
    " happened first: give each event its `time`. If the lines are in the order of events: say --order lines."
    " Then"
)


class _Decide(Protocol):
    """Runs the checker of a data type, as `check.decide_history`."""

    def __call__(
        self, history: History, model: str, asked: Asked, budget: Budget, start: Beginning | None = None
    ) -> CheckResult: ...


def reconsider(
    convicted: CheckResult, history: History, model: str, asked: Asked, budget: Budget, *, decide: _Decide
) -> CheckResult:
    """Keep a verdict of invalid, unless the history's own file supports a reading that clears it."""
    made = registry.find("models", model).make()
    case = _Case(history, made, asked, budget, decide, _may_be_strange(convicted))
    suspect = convicted.violations[0].evidence.get("key") if convicted.violations else None
    try:
        unless = case.unless(suspect)
    except BudgetExceeded:
        return convicted
    if not unless:
        return convicted
    reason = f"{unless}: {convicted.reason}"
    return replace(convicted, valid="unknown", reason=reason, violations=(), certificate=None)


def confirm_by_time(
    passed: CheckResult, history: History, model: str, asked: Asked, budget: Budget, *, decide: _Decide
) -> CheckResult:
    """Keep a verdict of valid, unless the time stamps tell another order than the lines, which convicts."""
    try:
        timed = decide(by_time(history), model, asked, budget.part(WORK))
    except HistoryError:  # the time stamps contradict themselves
        return passed
    if timed.valid is not False:
        return passed
    reason = (
        "The history is valid in the order of its lines, and its time stamps tell another one: say --order"
        f" lines or --order time. By time: {timed.reason}"
    )
    return replace(passed, valid="unknown", reason=reason, certificate=None)


class _Case(NamedTuple):
    """A history that convicts its system if it is read as it was."""

    history: History
    model: Model
    asked: Asked
    budget: Budget
    decide: _Decide
    may_be_strange: bool
    """Whether something may have been read that nobody wrote."""

    def unless(self, suspect: object) -> str:
        """Say what else the file may mean, which would clear it; nothing if it can't.

        Raises:
            BudgetExceeded: the time or the memory is spent.
        """
        asked, history = self.asked, self.history
        if asked.order is None:
            if (
                len(history) >= MANY
                and len(set(history.process)) == 1
                and self.fits(without_unwritten(history), None)
            ):
                return ALONE
            if self._may_be_joined_logs():
                return JOINED
            runs = joined_runs(history)
            if runs and all(self.fits(run, None) or self.fits(run, self.begins(run)) for run in runs):
                return _of_runs(runs)
        of_values = ("initial", "numbers", "null") if self.may_be_strange else ()
        unstated = [name for name in ("order", *of_values) if not getattr(asked, name)]
        unstated += ["clocks"] if "order" in unstated else []
        unstated += [] if "fail" in dict(asked.words) else ["fail"]
        if asked.consistency is not None and self.model.name == "list-append" and "initial" in unstated:
            unstated.remove("initial")  # weaker levels of lists are decided without one
        reading = find_reading(
            # Read otherwise, the history may contradict itself at another key.
            history,
            unstated,
            lambda seen: self.begins(seen, suspect if seen is history else None),
            self.fits,
        )
        if reading is None:
            return (asked.model is None and self._of_another_type()) or self._not_as_told()
        certainly = "The history is valid" if reading.decided else "The history may be valid"
        return f"{certainly} if {reading.words}: say {reading.options}. Otherwise"

    def fits(self, seen: History, start: Beginning | None, consistency: str | None = None) -> Valid:
        """Judge the history under another reading."""
        asked = replace(self.asked, consistency=consistency or self.asked.consistency)
        try:
            return self.decide(seen, self.model.name, asked, self.budget.part(WORK), start).valid
        except UsageError:  # read so, the history is none of this data type, or the type has no such level
            return False

    def begins(self, seen: History, suspect: object = None) -> Beginning | None:
        """Return what the objects held at first, as far as the history shows it."""
        try:
            return shown_beginning(seen, self.model, self.asked, self.budget, suspect)
        except ModelMismatch:  # as above
            return None

    def _may_be_joined_logs(self) -> bool:
        """Tell whether the lines seem to be joined logs of clients whom nothing convicts but their order."""
        consistency = self.asked.consistency
        if (consistency in LEVELS and not is_strong(consistency)) or consistency in OF_REGISTERS:
            return False  # no order between clients was asked for
        if not are_joined_logs(self.history):
            return False
        anyhow = overlapping(self.history)
        start = self.begins(anyhow)
        has_level = self.model.dependencies or self.model.name in REGISTERS
        seen, level = (self.history, SEQUENTIAL) if has_level else (anyhow, None)
        starts = (None,) if start is None else (None, start)
        return any(self.fits(seen, each, level) is not False for each in starts)

    def _of_another_type(self) -> str:
        """Say so if the history is valid for another data type, since this one was only guessed."""
        guessed, history = self.model, self.history
        for name in guessed.alike:
            other: Model = registry.find("models", name).make()
            words = dict(zip(guessed.functions, other.functions, strict=True))
            renamed = [f"{f}={words[f]}" for f in history.functions if words.get(f, f) != f]
            if renamed and len(history) < TOLD:
                continue  # so few operations may fit by chance what their names deny
            seen = replace(history, functions=[words.get(f, f) for f in history.functions])
            if self._replace(model=other).fits(seen, None) is True:
                options = " ".join([f"--model {name}", *(f"--rename {each}" for each in renamed)])
                return (
                    f"The history is valid as {name}, not as {guessed.name}, and nothing tells which it"
                    f" is about: say {options}, or --model {guessed.name}. As the latter"
                )
        return ""

    def _not_as_told(self) -> str:
        """Say so if the file names other values where it writes than where it reads."""
        if (
            not self.may_be_strange
            or self.asked.numbers
            or self.model.name not in (*REGISTERS, "rw-register")
        ):
            return ""
        count = made_up(as_numbers(self.history))
        if count < MANY:
            return ""
        return (
            f"None of the {count:,} different values that were read had been written, so the file doesn't"
            " seem to tell what was written: log that as it is read. If it does: say --numbers exact. Then"
        )


def _may_be_strange(convicted: CheckResult) -> bool:
    """Tell whether something may have been read that nobody wrote.

    Only then can it have been there at first, or have been written in another form. Anomalies of transactions
    say so by name, which saves a million of them from being parsed.
    """
    found = {each.evidence.get("anomaly") for each in convicted.violations}
    return not found or None in found or not found.isdisjoint(STRANGE)


def _of_runs(runs: Sequence[History]) -> str:
    places = [run.invoke[0] if run.lines is None else run.lines[run.invoke[0]] for run in runs[1:]]
    where = f"{'line' if runs[0].lines else 'position'} {', '.join(map(str, places))}"
    return (
        f"The file seems to hold {len(runs)} runs, of which others begin at {where}: check them one by one."
        " If it is one run: say --order lines. Then"
    )
