"""Makes the whole command for a `Step`, from the command by which the test was started."""

from __future__ import annotations

import shlex
from contextlib import suppress
from dataclasses import dataclass
from itertools import zip_longest
from math import ceil
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ...errors import UsageError
from ...steps import LEFT_OUT, Step, Then
from .parts import NextStep, command

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...spec.record import RunRecord

LONGER_FACTOR, LOAD_FACTOR = 3, 4
LEAST_SECONDS, LEAST_RATE, LEAST_CLIENTS = 30, 50, 5
"""The least that a step asks for. A multiple of a tiny value would again test too little."""
CHECK_SECONDS = 600
OF_A_PLAN = ("--faults", "--time-limit", "--fault-interval")
"""The options that a plan file replaces."""
OF_A_SEARCH = ("--bug", "--setting", "--workload", "--workload-option", "--property", "--max-staleness")
"""The options of `run` that say what is tested, and so go into a search of the same system."""


class Typed(NamedTuple):
    """A command as the user gave it: its name with its arguments, and each option with its value, if any."""

    words: tuple[str, ...]
    options: tuple[tuple[str, ...], ...] = ()

    def __str__(self) -> str:
        return command(*self.words, *(word for option in self.options for word in option))

    def value_of(self, flag: str) -> str:
        """Return the value of an option, or "" if it was not given."""
        return next((option[-1] for option in self.options if option[0] == flag), "")

    def without(self, flags: Collection[str]) -> Typed:
        """Return the command without some options."""
        return self._replace(options=tuple(option for option in self.options if option[0] not in flags))

    def changed(self, *words: object) -> Typed:
        """Return the command with other values for some options. `words` are flags and values in turn."""
        pairs = list(zip_longest(map(str, words[::2]), map(str, words[1::2]), fillvalue=LEFT_OUT))
        kept = self.without([flag for flag, _ in pairs]).options
        return self._replace(options=(*kept, *(pair for pair in pairs if pair[1] != LEFT_OUT)))


def longer(seconds: float) -> int:
    """Return a time limit that is clearly longer than `seconds`."""
    return max(LEAST_SECONDS, ceil(LONGER_FACTOR * seconds))


def next_step(step: Step, whole: object) -> NextStep:
    """Return a step with its command. If there is none, the text names the options to add."""
    if not whole and step.options:
        return NextStep(f"{step.text}: add {shlex.join(step.options)}")
    return NextStep(step.text, str(whole or ""))


@dataclass(frozen=True)
class Origin:
    """Where the verdict on a run or a history comes from. Any of it may be unknown."""

    run: str | None = None
    record: RunRecord | None = None
    replay: str | None = None
    typed: Typed | None = None
    """The command that has checked a file or replayed a run."""
    system: str = ""
    allowing: Sequence[str] = ()
    """The options that let a command load the user's code."""

    @staticmethod
    def record_of(run: str | None) -> RunRecord | None:
        """Return the record of a run, or None if it can't be read."""
        if run is None:
            return None
        from ...spec.record import stored_record
        from ...store.directory import RunDirectory

        with suppress(UsageError):
            return stored_record(RunDirectory(Path(run)))
        return None

    def on_run(self, name: str, *options: object) -> str:
        """Return a command that takes the run's folder, such as `report`."""
        return command(name, self.run, *options, *self.allowing)

    def repeating(self) -> str:
        """Return the command that repeats the run, or "" if there is none."""
        return f"{self.replay} {shlex.join(self.allowing)}".rstrip() if self.replay else ""

    def steps(self, steps: Iterable[Step]) -> list[NextStep]:
        """Return the steps with their commands."""
        return [next_step(step, self._command(step)) for step in steps]

    def _command(self, step: Step) -> object:
        if step.then is Then.NOTHING:
            return None
        if step.then is Then.SEARCH:
            return self.searching() or self.repeating()
        if step.then is Then.CHECK or not (self.run or self.replay):
            return self._checking(step)
        if step.then is Then.LONGER and self.typed and self.typed.words[0] == "replay":
            return self._with_more_time(self.typed)
        if step.then is Then.AGAIN and not step.options:
            return self.repeating()
        return self._running(step)

    def _checking(self, step: Step) -> Typed | None:
        typed = Typed(("check", self.run)) if self.run else self.typed
        if self.typed and self.typed.words[0] == "check":
            typed = self.typed
        if typed is None or step.then is Then.MORE_LOAD:
            return None
        if step.options:  # they are added, since an option such as --map may be given several times
            return typed._replace(options=(*typed.options, step.options))
        return self._with_more_time(typed) if step.then in (Then.CHECK, Then.LONGER) else typed

    @staticmethod
    def _with_more_time(typed: Typed) -> Typed:
        from ...support.durations import seconds_in

        given = seconds_in(typed.value_of("--time-limit")) or 0
        return typed.changed("--time-limit", max(CHECK_SECONDS, longer(given)))

    def _running(self, step: Step) -> object:
        """Return the run's own command, with the options changed that a step is about."""
        typed = self._run_command()
        if typed is None or self.record is None:
            return self.searching() if step.then is Then.SETTLE else None
        spec = self.record.spec
        if step.then is Then.MORE_LOAD:
            rate = max(LEAST_RATE, ceil(LOAD_FACTOR * spec.rate)) if spec.rate else LEFT_OUT
            return typed.changed("--rate", rate, "--concurrency", max(LEAST_CLIENTS, 2 * spec.concurrency))
        if step.then is Then.SETTLE:
            return self._settling(typed)
        if step.then is Then.LONGER and typed.value_of("--plan"):
            return self.searching()
        if step.then is Then.LONGER:
            return typed.changed("--time-limit", longer(spec.plan.limit or spec.plan.duration))
        return typed.changed(*step.options)

    def _settling(self, typed: Typed) -> object:
        """Return a run with longer faults. If there is no plan for that, a search repeats outages itself."""
        from ...store.recognise import FOLLOW_UP

        plan = Path(str(self.run), FOLLOW_UP)
        if plan.is_file():
            return typed.without(OF_A_PLAN).changed("--plan", plan)
        search = self.searching()
        if search is None:
            return self.repeating()
        return search.changed(
            *(word for flag in ("--faults", "--on") for word in (flag, typed.value_of(flag)))
        )

    def _run_command(self) -> Typed | None:
        """Return the command that makes the run anew, or None if that is not known."""
        record = self.record
        if record is None or not record.asked or record.spec.scenario:
            return None
        from ...spec.asked import options_of

        typed = Typed(("run", record.asked.system), tuple(options_of(record.asked, record.spec)))
        plan = typed.value_of("--plan")
        is_plan_gone = plan.endswith(".json") and not Path(plan).is_file()  # as those of a search are
        return None if is_plan_gone else typed

    def searching(self) -> Typed | None:
        """Return the command that searches the run's system, or None if it can't be searched."""
        record = self.record
        if record is None:
            return Typed(("explore", self.system)) if self.system else None
        if record.spec.endpoints or record.spec.scenario:
            return None
        if not record.asked:
            return Typed(("explore", record.spec.system)).changed(*["--bug", *record.spec.bugs][:2])
        from ...spec.asked import options_of

        options = (option for option in options_of(record.asked, record.spec) if option[0] in OF_A_SEARCH)
        return Typed(("explore", record.asked.system), tuple(options))

    @property
    def can_be_simulated(self) -> bool:
        """Whether a search of the run's system would be made in simulation."""
        record = self.record
        if record is None:
            return False
        return record.asked.can_be_simulated if record.asked else record.spec.on == "sim"
