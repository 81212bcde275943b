"""Ends a scenario on real processes. The test's result follows from the verdict in the run's folder."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import structs

from splitbrain.histories import build_history
from splitbrain.systems.contract import SECOND

from ...errors import UsageError
from ...execute import execute_run
from ...judging.checks import check_consistency
from ...judging.closing import CLOSING
from ...judging.context import first_seen
from ...judging.gather import history_of_workload
from ...judging.outage_context import is_about_service
from ...judging.repeats.requests import DEFAULT_TIMEOUT
from ...judging.rules.of_checkers import RESTING_ON_SILENCE
from ...report.run_page import write_report
from ...runner.prepare import prepare_again
from ...runner.signals import passing_interrupts_on
from ...spec.record import read_record
from ...spec.scenario import without_faults
from ...verdict import Cause, Verdict
from ...workloads.sets import SetWorkload
from ..arguments import odd_value_behind
from ..deploying import in_words
from ..driven_failures import IF_MEANT, about_repeat_without
from ..failures import Inconclusive, ViolationFound
from ..session_defaults import chosen_folder, failure_folder

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from splitbrain.checkers.result import CheckResult

    from ...backends.incarnations import NodeRecord
    from ...spec.resolve import Resolved
    from ..arguments import OddValue
    from .real_run import RealRun

FINAL_PHASE = "final-phase-completed"


class RealStore:
    """The folder in which the run of one scenario on real processes is stored.

    If the test has chosen no folder, a temporary one is made, which is kept only if the test fails.
    """

    def __init__(self, directory: Path | str | None) -> None:
        self.path = failure_folder(directory).absolute()
        self._is_temporary = chosen_folder(directory) is None

    def discard(self) -> None:
        """Remove the store if it is a temporary folder."""
        if self._is_temporary:
            shutil.rmtree(self.path, ignore_errors=True)


class RealEnding:
    """A finished and judged scenario on real processes, whose verdict becomes the test's result.

    With `closes`, the data is read back after the test's steps. If the test had faults that the system
    doesn't tolerate (`beyond`), what goes wrong only then fails nothing, and `trouble` has a sentence on it.
    But the same steps must then pass without those faults.
    """

    def __init__(
        self,
        run: RealRun,
        resolved: Resolved,
        store: RealStore,
        odd_values: Sequence[OddValue],
        *,
        closes: bool,
        beyond: Collection[str],
    ) -> None:
        __tracebackhide__ = True
        self._resolved = resolved
        self._store = store
        self._folder = run.finish(closes=closes)
        self._own_lines = run.own_lines
        self._has_answers = any(line["type"] == "ok" for line in self._own_lines)
        self._record = read_record(self._folder)
        self._verdict = replace(
            Verdict.from_json(self._folder.read("verdict.json")), run=str(self._folder.path)
        )
        self.trouble = ""
        self._about_repeat = ""
        if closes and beyond:
            self._set_the_ending_aside()
        if self.trouble and not self._verdict.violations:
            self._repeat_without(beyond)
        self.kinds = tuple(dict.fromkeys(violation.kind for violation in self._verdict.violations))
        if odd_values and self._verdict.valid is not True:
            self._blame_odd_values(odd_values)

    def _set_the_ending_aside(self) -> None:
        """Take what showed only after the test's steps out of the verdict, and tell it as `trouble`."""
        verdict = self._verdict
        late = [check for check in verdict.checks if self._is_of_the_ending(check)]
        if not late:
            return
        worst = min(late, key=lambda check: not check.violations)
        self.trouble = worst.violations[0].summary if worst.violations else worst.reason
        checks = [check for check in verdict.checks if check not in late]
        gates = [sanity_check for sanity_check in verdict.gates if sanity_check.gate != FINAL_PHASE]
        self._verdict = replace(verdict, checks=checks, gates=gates)

    def _repeat_without(self, beyond: Collection[str]) -> None:
        """Repeat the steps without some kinds of fault. Unless that passes, it takes the place of the run."""
        spec = self._record.spec
        ids = {fault.id for fault in spec.plan.faults if fault.fault in beyond}
        if not (kept := tuple(fault for fault in spec.plan.faults if fault.id not in ids)):
            return  # no other fault can have caused the trouble
        steps = without_faults(spec.scenario or (), ids)
        control = structs.replace(spec, plan=structs.replace(spec.plan, faults=kept), scenario=steps)
        with passing_interrupts_on():
            verdict, folder = execute_run(prepare_again(control), self._store.path)
        if verdict.valid is not True:
            self._verdict = verdict
            self._folder = folder
            self._record = read_record(folder)
            self._about_repeat = f"\n{about_repeat_without(beyond)}"

    def _is_of_the_ending(self, check: CheckResult) -> bool:
        if check.valid is False:
            return not self._showed_in_the_steps(check)
        return check.valid == "unknown" and (check.checker == CLOSING or is_about_service(check))

    def _blame_odd_values(self, odd_values: Sequence[OddValue]) -> None:
        """Raise `UsageError` if the run has failed because the adapter can't handle a value of the test."""
        __tracebackhide__ = True
        lines = map(json.loads, self._folder.history.read_text(encoding="utf-8").splitlines())
        if odd := odd_value_behind(lines, odd_values):
            self._store.discard()
            raise UsageError(str(odd))

    @property
    def nodes(self) -> Mapping[str, NodeRecord]:
        """The record of each node's incarnations, by node name, or {} if the run recorded no outcome."""
        return {node.name: node for node in self._record.outcome.nodes} if self._record.outcome else {}

    def require_pass(self) -> list[str]:
        """Fail unless the run is valid, or only gave a checker nothing to decide. Return any warnings.

        Raises:
            ViolationFound: a property was violated.
            Inconclusive: the verdict is unknown for another reason.
            UsageError: the adapter's own code has failed after the test's last step.
        """
        __tracebackhide__ = True
        if self.kinds:
            raise self._violation()
        undecided = [check for check in self._verdict.checks if check.valid is not True]
        for check in undecided:
            if check.checker == CLOSING and check.cause == Cause.SET_UP:
                raise UsageError(
                    f"{check.reason}\nThat was after the test's last step, in {self._folder.path}."
                )
        are_sanity_checks_held = all(sanity_check.held for sanity_check in self._verdict.gates)
        if not (are_sanity_checks_held and all(map(self._had_nothing_to_decide, undecided))):
            is_broken = any(check.checker == CLOSING for check in undecided)
            raise Inconclusive(f"{self._in_words()}\n{IF_MEANT}" if is_broken else self._in_words())
        self._store.discard()
        return [check.reason for check in undecided]

    def _had_nothing_to_decide(self, check: CheckResult) -> bool:
        if check.checker == CLOSING:
            return False
        is_of_empty_history = check.cause == Cause.NOT_DECIDED and not self._has_answers
        return is_of_empty_history or check.cause in ("", Cause.NOT_CHECKED)

    def keep_for_reading(self, error: BaseException) -> None:
        """Add the run's verdict and location as a note to the error with which its test has failed.

        Raises:
            ViolationFound: a property was violated too.
        """
        __tracebackhide__ = True
        if self.kinds:
            raise self._violation() from error
        # The test has failed, so a verdict that says VALID would mislead.
        details = self._where_it_is() if self._verdict.valid is True else self._in_words()
        error.add_note(f"The run violated no property of the system.\n{details}")

    def _violation(self) -> ViolationFound:
        text = self._in_words()
        if not any(map(self._showed_in_the_steps, self._verdict.checks)):
            text += f"\n{IF_MEANT}{self._about_added_elements()}"
        seed = self._record.spec.seed
        return ViolationFound(text, kinds=self.kinds, seed=seed, narrative=text, path=self._folder.path)

    def _about_added_elements(self) -> str:
        """Return a sentence that explains why a set has more elements than the test has added, or ""."""
        lines = self._folder.history.read_text(encoding="utf-8").splitlines()[len(self._own_lines) :]
        added = sum((line["type"], line["f"]) == ("ok", "add") for line in map(json.loads, lines))
        if not added or not issubclass(self._resolved.workload, SetWorkload):
            return ""
        return (
            f"\nsplitbrain added {added} of the elements after the block, to see that the nodes take writes."
        )

    def _showed_in_the_steps(self, check: CheckResult) -> bool:
        """Return whether a check's violation already shows in the test's own steps.

        Otherwise it shows only afterwards, when the harness ends the faults and reads the data back.
        """
        ending = self._record.outcome.ending if self._record.outcome else None
        if check.valid is not False or check.checker in (CLOSING, *RESTING_ON_SILENCE):
            return False
        if ending is None or ending.final is None:
            return True
        if check.checker in self._resolved.of_history:
            steps = history_of_workload(build_history(self._own_lines), self._resolved)
            return check_consistency(check.checker, self._resolved, steps, DEFAULT_TIMEOUT).valid is False
        times = [first_seen(found, self._verdict.context or {}) for found in check.violations]
        return not all(time is not None and time * SECOND >= ending.final for time in times)

    def _where_it_is(self) -> str:
        page, _ = write_report(self._folder)
        return f"run:    {self._folder.path}\npage:   {page}"

    def _in_words(self) -> str:
        page, _ = write_report(self._folder)
        return f"{in_words(self._verdict, self._record)}\npage:   {page}{self._about_repeat}"
